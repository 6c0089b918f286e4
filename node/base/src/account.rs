//! Looks up users and their groups in the system's user database.

use std::collections::BTreeSet;
use std::process::Command;

/// Accounts that no ACL restricts, as under Pacemaker. Only they may act as another user.
const PRIVILEGED: [&str; 2] = ["root", "hacluster"];

/// A user whose access to the configuration ACLs may limit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Person {
    /// Name of the account.
    pub name: String,
    /// Groups that it is in.
    pub groups: Vec<String>,
}

impl Person {
    /// Whether ACLs never restrict this user.
    #[must_use]
    pub fn is_privileged(&self) -> bool {
        is_privileged(&self.name)
    }

    /// The user with this id; `None` if the system has no such account.
    #[must_use]
    pub fn of_uid(uid: u32) -> Option<Self> {
        Some(Self { name: Self::name_of(uid)?, groups: groups(&uid.to_string())? })
    }

    /// The name of the user with this id. Groups take longer to look up.
    pub fn name_of(uid: u32) -> Option<String> {
        // Agents are root, and each of their changes would start a process.
        if uid == 0 {
            return Some("root".to_owned());
        }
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

/// Whether ACLs never restrict the user with this name.
#[must_use]
pub fn is_privileged(user: &str) -> bool {
    PRIVILEGED.contains(&user)
}

/// The users who have been added to a group, or have it as their primary one.
pub fn members(group: &str) -> BTreeSet<String> {
    let getent = |arguments: &[&str]| {
        let answer = Command::new("getent").args(arguments).output();
        answer.map(|answer| String::from_utf8_lossy_owned(answer.stdout)).unwrap_or_default()
    };
    members_in(&getent(&["group", group]), &getent(&["passwd"]))
}

fn members_in(group: &str, users: &str) -> BTreeSet<String> {
    let [_, _, number, added] = Vec::from_iter(group.trim().split(':'))[..] else {
        return BTreeSet::new();
    };
    let primary = users.lines().filter(|user| user.split(':').nth(3) == Some(number));
    let primary = primary.filter_map(|user| user.split(':').next());
    added.split_terminator(',').chain(primary).map(str::to_owned).collect()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_has_added_members_and_primary_ones() {
        let users = "root:x:0:0::/:\nhawk:x:7:110::/:\n";
        assert_eq!(
            Vec::from_iter(members_in("haclient:x:110:ha1adm,bob\n", users)),
            ["bob", "ha1adm", "hawk"]
        );
        assert!(
            members_in("haclient:x:7:\n", users).is_empty() && members_in("", users).is_empty()
        );
    }
}
