//! `corosync-cfgtool -R`: applies a `corosync.conf` that pcs, crmsh or an operator has changed.
//!
//! Machines that the file no longer lists stop being members. Those that it adds join when they are started. Each machine
//! applies links and token from its own copy of the file, and a new first address at its next start.

use std::path::Path;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{MemberAnswer, MemberText};
use lockstep_daemon::host::address::{self, IpVersion};
use lockstep_daemon::host::founding::QDEVICE;
use lockstep_daemon::host::founding::admission::check_growth;
use lockstep_daemon::host::founding::conf::Parsed;
use lockstep_daemon::host::founding::described::Described;
use lockstep_daemon::host::founding::members::FirstMembers;
use lockstep_daemon::host::settings::sysconfig;

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// Pause between two looks whether controllers have stopped or connected.
const AGAIN: Duration = Duration::from_millis(500);
/// Number of such looks: a connection may end or begin seconds after its controller.
const LOOKS: u32 = 20;

/// What a changed file asks for.
#[derive(Debug, PartialEq, Eq)]
struct Changes<'m> {
    /// Controllers of machines that the file no longer lists.
    removed: Vec<&'m MemberText>,
}

impl<'m> Changes<'m> {
    /// Compares the file with the members.
    fn of(listed: &FirstMembers, members: &'m [MemberText]) -> Result<Self, String> {
        let member = |node: &str| members.iter().find(|member| member.node == node);
        if listed.nodes.iter().any(|listed| member(&listed.node).is_none()) {
            check_growth(listed, |node| {
                member(node).is_some_and(|it| it.connected != Some(false))
            })?;
        }
        let nodes = members.iter().filter(|member| member.node != QDEVICE);
        let (removed, kept): (Vec<_>, Vec<_>) =
            nodes.partition(|member| listed.named(&member.node).is_none());
        if kept.is_empty() {
            return Err("corosync.conf lists no member of this cluster".into());
        }
        Ok(Self { removed })
    }
}

/// Says for each member that has another first address in the file when that takes effect.
fn new_addresses(listed: &FirstMembers, members: &[MemberText], version: IpVersion) -> Vec<String> {
    let remark = |MemberText { node, address: present, connected, .. }: &MemberText| {
        let wanted = address::resolve(&listed.named(node)?.address, version).ok()?;
        let when = if *connected == Some(false) {
            "when it is started".to_owned()
        } else {
            format!(
                "when it is restarted: `pcs cluster stop {node}`, then `pcs cluster start {node}`"
            )
        };
        (wanted.to_string() != *present)
            .then(|| format!("{node} moves from {present} to {wanted} {when}"))
    };
    members.iter().filter_map(remark).collect()
}

fn remove(live: &Live, member: &MemberText) -> Outcome {
    live.post::<MemberAnswer>(&format!("/v1/members/remove?who={}", member.id)).map(drop)
}

/// Applies the file.
pub(super) fn apply(live: &Live, conf: &Path) -> Outcome {
    output::print("Reloading corosync.conf...\n")?;
    let wrong = |error: String| {
        Failure::new(Exit::Error, format!("Could not reload configuration: {error}"))
    };
    let described = Described::read(conf).map_err(wrong)?;
    for remark in described.remarks().into_iter().chain(sysconfig::remarks()) {
        output::remark(&remark.to_string());
    }
    let Described { parsed: Parsed { conf, ip_version, .. }, members: listed, .. } = described;
    let mut answer = live.members()?;
    for remark in new_addresses(&listed, &answer.members, ip_version) {
        output::remark(&remark);
    }
    for _ in 0..LOOKS {
        let have_stopped = |changes: Changes<'_>| {
            changes.removed.iter().all(|member| member.connected == Some(false))
        };
        if Changes::of(&listed, &answer.members).is_ok_and(have_stopped) {
            break;
        }
        live.pause(AGAIN);
        answer = live.members()?;
    }
    for member in Changes::of(&listed, &answer.members).map_err(wrong)?.removed {
        if member.connected != Some(false) {
            let stop = format!("{} still runs: stop the cluster there first", member.node);
            return Err(wrong(stop));
        }
        remove(live, member)?;
    }
    if conf.device.is_none()
        && let Some(witness) = answer.members.iter().find(|member| member.node == QDEVICE)
    {
        remove(live, witness)?;
    }
    output::print("Done\n")
}

#[cfg(test)]
mod tests {
    use lockstep_daemon::host::founding::members::FirstMember;

    use super::*;

    fn listed(nodes: &[&str]) -> FirstMembers {
        let member = |(at, node): (usize, &&str)| FirstMember {
            id: at as u64 + 1,
            node: (*node).to_owned(),
            address: (*node).to_owned(),
        };
        FirstMembers {
            cluster: "shop".into(),
            nodes: nodes.iter().enumerate().map(member).collect(),
        }
    }

    fn members(nodes: &[&str]) -> Vec<MemberText> {
        let member = |(at, node): (usize, &&str)| MemberText {
            id: at as u64 + 1,
            node: (*node).to_owned(),
            address: format!("{node}:4748"),
            role: "voter".into(),
            connected: Some(true),
            refused: None,
            behind: None,
            snapshot: None,
        };
        nodes.iter().enumerate().map(member).collect()
    }

    #[test]
    fn who_is_no_longer_listed_is_removed() {
        let members = members(&["n1", "n2", "n3", QDEVICE]);
        let listed = listed(&["n1", "n2", "n4"]);
        let changes = Changes::of(&listed, &members).expect("a possible change");
        let removed: Vec<_> = changes.removed.iter().map(|member| member.node.as_str()).collect();
        assert_eq!(removed, ["n3"]);
    }

    #[test]
    fn a_new_first_address_is_not_said_to_be_in_force() {
        let mut listed = listed(&["10.0.0.1"]);
        listed.nodes[0].address = "10.1.0.1".into();
        let remarks = new_addresses(&listed, &members(&["10.0.0.1"]), IpVersion::Any);
        assert!(remarks.concat().contains("to 10.1.0.1:4748 when it is restarted"), "{remarks:?}");
        listed.nodes[0].address = "10.0.0.1".into();
        assert!(new_addresses(&listed, &members(&["10.0.0.1"]), IpVersion::Any).is_empty());
    }

    #[test]
    fn new_machines_cannot_outnumber_the_cluster() {
        let members = members(&["n1"]);
        assert!(Changes::of(&listed(&["n1", "n2"]), &members).is_ok());
        let refused =
            Changes::of(&listed(&["n1", "n2", "n3"]), &members).expect_err("two of three");
        assert!(refused.contains("n2, n3"), "{refused}");
    }

    #[test]
    fn members_that_do_not_run_count_as_new_machines() {
        let mut members = members(&["n1", "n2", "n3"]);
        members[2].connected = Some(false);
        assert!(Changes::of(&listed(&["n1", "n2", "n3", "n4"]), &members).is_ok());
        let five = listed(&["n1", "n2", "n3", "n4", "n5"]);
        let refused = Changes::of(&five, &members).expect_err("three of five");
        assert!(refused.contains("n3, n4, n5"), "{refused}");
    }
}
