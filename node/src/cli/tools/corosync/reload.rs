//! `corosync-cfgtool -R`: applies a `corosync.conf` that pcs, crmsh or an operator has changed.
//!
//! Machines that the file no longer lists stop being members. Those that it adds join when they are started. Each machine
//! applies links and token from its own copy of the file, and a new first address at its next start.

use std::path::Path;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::MemberText;
use lockstep_daemon::host::address::{self, IpVersion};
use lockstep_daemon::host::founding::conf::Parsed;
use lockstep_daemon::host::founding::described::Described;
use lockstep_daemon::host::founding::members::FirstMembers;
use lockstep_daemon::host::founding::{QDEVICE, unlisted};
use lockstep_daemon::host::settings::sysconfig;

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// Pause between two looks whether controllers have stopped or connected.
const AGAIN: Duration = Duration::from_millis(500);
/// Number of such looks: a connection may end or begin seconds after its controller.
const LOOKS: u32 = 20;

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
    live.send(|client| client.remove_controller(member.id)).map(drop)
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
        let have_stopped = |removed: Vec<&MemberText>| {
            removed.iter().all(|member| member.connected == Some(false))
        };
        if unlisted::members(&listed, &answer.members).is_ok_and(have_stopped) {
            break;
        }
        live.pause(AGAIN);
        answer = live.members()?;
    }
    for member in unlisted::members(&listed, &answer.members).map_err(wrong)? {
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

    #[test]
    fn a_new_first_address_is_not_said_to_be_in_force() {
        let remarks = |address: &str| {
            let node = FirstMember { id: 1, node: "n1".into(), address: address.into() };
            let listed = FirstMembers { cluster: "shop".into(), nodes: vec![node] };
            let member = MemberText {
                id: 1,
                node: "n1".into(),
                address: "10.0.0.1:4748".into(),
                role: "voter".into(),
                connected: Some(true),
                refused: None,
                behind: None,
                snapshot: None,
                version: None,
            };
            new_addresses(&listed, &[member], IpVersion::Any).concat()
        };
        assert!(remarks("10.1.0.1").contains("to 10.1.0.1:4748 when it is restarted"));
        assert_eq!(remarks("10.0.0.1"), "");
    }
}
