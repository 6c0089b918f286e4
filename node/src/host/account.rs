//! Looks up users and their groups in the system's user database.

use std::process::Command;

use crate::model::acl::Person;

impl Person {
    /// The user with this id; `None` if the system has no such account.
    #[must_use]
    pub fn of_uid(uid: u32) -> Option<Self> {
        Some(Self { name: Self::name_of(uid)?, groups: groups(&uid.to_string())? })
    }

    /// The name of the user with this id. Groups take longer to look up.
    pub(crate) fn name_of(uid: u32) -> Option<String> {
        Some(id("-un", &uid.to_string())?.trim().to_owned())
    }

    /// The user with this name, which ACLs may restrict without an account on this machine.
    #[must_use]
    pub fn named(name: &str) -> Self {
        // `id` takes a number for a user id.
        let is_number = name.trim_start_matches('+').parse::<u64>().is_ok();
        let groups = (!is_number).then(|| groups(name)).flatten();
        Self { name: name.to_owned(), groups: groups.unwrap_or_default() }
    }
}

fn groups(user: &str) -> Option<Vec<String>> {
    let groups = id("-Gnz", user)?;
    Some(groups.split('\0').filter(|group| !group.is_empty()).map(str::to_owned).collect())
}

/// Asks `id`, which knows every source of accounts that the system is configured for.
fn id(what: &str, user: &str) -> Option<String> {
    let answer = Command::new("id").args([what, "--", user]).output().ok()?;
    answer.status.success().then(|| String::from_utf8(answer.stdout).ok())?
}
