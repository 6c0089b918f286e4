//! `lockstep node shutdown`: moves a node's resources elsewhere, then stops Lockstep there.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::process::Process;
use lockstep_base::text::some_of;
use lockstep_daemon::api::types::{
    AttributeRequest, LifetimeText, MemberText, MembersAnswer, Status,
};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::attributes::{self, SHUTDOWN};
use lockstep_model::cluster::status::{Offline, has_left_in_order};
use lockstep_model::cluster::view::{left_behind, unstoppable};
use lockstep_model::edit::is_true;

use super::StateChangeArgs;
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, node_name};
use crate::cli::shared::{output, review};

/// Time for the controller to end after its node has left, in milliseconds.
const ENDS_WITHIN_MS: u64 = 30_000;
/// Pause between two queries.
const AGAIN: Duration = Duration::from_millis(50);

pub(super) fn run(node: &str, force: bool, then: &StateChangeArgs) -> Outcome {
    let live = then.changing.cluster()?;
    let members = live.members()?;
    let before = live.current_status()?;
    let node = node_name(&before, node);
    // The controller of a node that has just left is about to end.
    let has_left = |name: &str| {
        let mut nodes = before.nodes.iter();
        nodes.any(|known| known.name == name && !known.online)
    };
    let in_order =
        |name: &str| has_left(name) && live.cib().is_ok_and(|cib| has_left_in_order(&cib, name));
    let too_few = too_few_without(&members, &node, has_left, in_order).filter(|_| !force);
    if let Some(left) = &too_few {
        let danger = format!(
            "without {node}, {left}, which is not a majority: services will stop everywhere"
        );
        // Scripts that shut down a whole cluster node by node are not asked.
        live.confirm(&danger, force, Unattended::Proceeds)?;
    }
    let Some(known) = before.nodes.iter().find(|known| known.name == node) else {
        let text = if before.remote_nodes.iter().any(|remote| remote.name == node) {
            format!("{node} is a remote node: run `systemctl stop lockstep-executor` there")
        } else {
            format!("there is no node '{node}'")
        };
        return Err(Failure::new(Exit::NoSuch, text));
    };
    if !known.online {
        refuse_if_lost(&live.cib()?, &node)?;
        return output::print(&format!("node {node} is already offline\n"));
    }
    if let Some(danger) = live.cib().ok().and_then(|cib| danger_of_reset(cib, &node)) {
        live.confirm(&danger, force, Unattended::Proceeds)?;
    }
    let consent = Consent { outages: force || too_few.is_some(), ..Consent::to_all(force) };
    review::departure(&live, &node, false, consent)?;
    let request = AttributeRequest {
        node: node.clone(),
        name: SHUTDOWN.to_owned(),
        value: Some(Live::now().seconds.to_string()),
        lifetime: LifetimeText::Reboot,
    };
    let index = live.send(|client| client.set_attribute(&request))?.index;
    output::print(&format!(
        "node {node} is shutting down: its managed resources move elsewhere, then Lockstep stops there\n"
    ))?;
    if !then.waiting.wait {
        return Ok(());
    }
    let own = before.controller.node == node;
    let own = own.then(|| Process::of(before.controller.pid));
    // The queried controller may be on that node, and end with it.
    let mut left = running_on(&before, &node);
    let ended = live.until(index, &then.waiting.patience, false, |status| {
        left = running_on(status, &node);
        !is_online(status, &node)
    });
    match ended.and_then(|_| live.cib()) {
        Ok(cib) => check_departure(&cib, &node)?,
        Err(_) if before.controller.node == node && is_gone(&live) && left == 0 => {}
        Err(failure) => return Err(failure),
    }
    // It cannot be started again until its controller has ended.
    let clock = Clock::start();
    let is_there = || own.map_or_else(|| is_reached(&live, &node), Process::is_running);
    while is_there() {
        if clock.until_ms(ENDS_WITHIN_MS).is_zero() {
            let text = format!(
                "{node} has left, but its controller is still running: see `lockstep status`"
            );
            return Err(Failure::new(Exit::Timeout, text));
        }
        live.pause(AGAIN);
    }
    output::print(&format!("node {node} is shut down\n"))
}

/// Describes why the shutdown of a node may end with its reset or its fencing.
fn danger_of_reset(cib: Document, node: &str) -> Option<String> {
    let [for_now, for_good] = [attributes::transient, attributes::permanent]
        .map(|value| value(&cib, node, "maintenance").is_some_and(is_true));
    if for_now && !for_good {
        return Some(format!(
            "the maintenance of {node} ends with its shutdown, so services that stay there get it fenced: \
             run `lockstep node maintenance {node}` first"
        ));
    }
    let stuck = Vec::from_iter(unstoppable::at_shutdown(cib, node, Live::now()));
    (!stuck.is_empty()).then(|| {
        format!(
            "{node} cannot stop {}, for example because a service is blocked or unmanaged. Unless that changes, the \
             shutdown fails, and an armed watchdog resets the machine",
            some_of(&stuck)
        )
    })
}

fn refuse_if_lost(cib: &Document, node: &str) -> Outcome {
    if Offline::of(cib, node) == Offline::Lost {
        let text = format!("{node} is lost, and may still run services: see `lockstep status`");
        return Err(Failure::new(Exit::Error, text));
    }
    Ok(())
}

/// Fails unless an offline node has left in order. Names the unmanaged services that stay there.
fn check_departure(cib: &Document, node: &str) -> Outcome {
    refuse_if_lost(cib, node)?;
    if Offline::of(cib, node) == Offline::Fenced {
        let text = format!(
            "{node} was fenced before it had shut down, and may start again: see `lockstep status`"
        );
        return Err(Failure::new(Exit::Error, text));
    }
    let left = left_behind::all(cib).into_iter().filter(|left| left.node == node);
    let services = Vec::from_iter(left.map(|left| left.service.to_owned()));
    if !services.is_empty() {
        output::remark(&format!("warning: {node} may still run {}", some_of(&services)));
    }
    Ok(())
}

/// Whether the node has a controller that this one can reach.
fn is_reached(live: &Live, node: &str) -> bool {
    let answer: Result<MembersAnswer, Failure> = live.members();
    answer.is_ok_and(|answer| {
        let mut members = answer.members.iter();
        members.any(|member| member.node == node && member.connected == Some(true))
    })
}

/// Describes how many controllers would be left without the node, if those could not continue. Half of them can,
/// unless all the others of four or more have left in order.
fn too_few_without(
    members: &MembersAnswer,
    node: &str,
    has_left: impl Fn(&str) -> bool,
    has_left_in_order: impl Fn(&str) -> bool,
) -> Option<String> {
    let all = members.members.iter();
    let voters: Vec<_> =
        all.filter(|member| ["leader", "voter"].contains(&member.role.as_str())).collect();
    let votes = voters.iter().any(|member| member.node == node);
    let here =
        voters.iter().filter(|member| member.connected != Some(false) && !has_left(&member.node));
    let left = here.filter(|member| member.node != node).count();
    let is_stopped = |member: &&&MemberText| member.node == node || has_left_in_order(&member.node);
    let is_half_stopped =
        || voters.len() > 2 && voters.iter().filter(is_stopped).count() * 2 >= voters.len();
    let is_too_few = votes
        && left > 0
        && (left * 2 < voters.len() || (left * 2 == voters.len() && is_half_stopped()));
    is_too_few.then(|| format!("only {left} of {} controllers would remain", voters.len()))
}

pub(super) fn is_online(status: &Status, node: &str) -> bool {
    status.all_nodes().any(|known| known.name == node && known.online)
}

pub(super) fn running_on(status: &Status, node: &str) -> usize {
    let runs = status.resources.iter().filter(|resource| resource.role_on(node).is_some());
    runs.count()
}

fn is_gone(live: &Live) -> bool {
    live.status().is_err_and(|failure| failure.exit == Exit::Unavailable)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(connected: &[Option<bool>]) -> MembersAnswer {
        let members = (1..).zip(connected).map(|(id, connected)| {
            serde_json::json!({"id": id, "node": format!("n{id}"), "address": "", "role": "voter",
                "connected": connected, "refused": null, "behind": null, "snapshot": null})
        });
        let answer = serde_json::json!({"controller": 1, "leader": 1, "term": 1, "changing": false,
            "disk_full": false, "members": members.collect::<Vec<_>>()});
        serde_json::from_value(answer).expect("it is an answer")
    }

    #[test]
    fn a_majority_is_not_shut_down_by_mistake() {
        let (me, here, gone) = (None, Some(true), Some(false));
        let left = |connected: &[Option<bool>], node: &str, has_left: &str| {
            too_few_without(
                &members(connected),
                node,
                |name| name == has_left,
                |name| name == has_left,
            )
        };
        assert_eq!(left(&[me, here, here], "n2", ""), None);
        let said = Some("only 1 of 3 controllers would remain".to_owned());
        assert_eq!(left(&[me, here, gone], "n2", ""), said);
        assert_eq!(left(&[me, here, here], "n2", "n3"), said);
        // Half of four do not fence the others, who have left in order.
        let said = Some("only 2 of 4 controllers would remain".to_owned());
        assert_eq!(left(&[me, here, here, here], "n2", "n4"), said);
        assert_eq!(left(&[me, here, here, gone], "n2", ""), None);
        // A node without a vote takes nothing away.
        assert_eq!(left(&[me, here, gone], "w1", ""), None);
        // One of two continues, and an operator who shuts the last one down wants that.
        assert_eq!(left(&[me, here], "n2", ""), None);
        assert_eq!(left(&[me, gone], "n1", ""), None);
    }
}
