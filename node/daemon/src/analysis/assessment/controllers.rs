//! Problems of the controllers: a lost quorum, silence, full disks, certificates.

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_model::cluster::status::member_since;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::Outlook;
use lockstep_model::controller::health::Survey;

use super::{Knowledge, Placement, QuorumDevice, Voters, level};
use crate::analysis::problems::{self, Past, Problem};
use crate::api::types::{ResourceStatus, Status};

/// The time within which the controller of a node answers once its executor has joined, in seconds.
const FOLLOWS_WITHIN_S: i64 = 10;

/// A certificate is renewed when a third of its lifetime is left. With as little as this left,
/// renewal must have failed for a long time.
const CERTIFICATE_SHORT_S: i64 = 14 * 24 * 60 * 60;

/// Adds the problems that the controllers know of besides the log.
pub(super) fn add(known: &Knowledge, all: &mut Vec<Problem>) {
    match (&known.no_quorum, &known.behind) {
        (Some(why), _) => all.push(no_quorum(known, why)),
        // A controller without a vote holds no elections, so it keeps its last leader in mind.
        (None, Some(_)) if lost_majority_at(&known.voters).is_some() => {
            let missing = listed(&Vec::from_iter(known.voters.silent.keys().cloned()));
            all.push(no_quorum(
                known,
                &format!("no majority of the voters answers (missing: {missing})"),
            ));
        }
        (None, Some(why)) => all.push(behind(why)),
        (None, None) => {}
    }
    for facts in &known.facts {
        let space = match &facts.free_space {
            _ if facts.disk_full => Some(disk_full(&facts.node)),
            Some((folder, bytes)) if facts.is_short_of_space() => {
                Some(problems::little_space(&facts.node, folder, *bytes))
            }
            _ => None,
        };
        let expiry = facts.certificate_left.and_then(|left| certificate(&facts.node, left));
        let keys = facts.lost_keys.as_ref().map(|path| problems::lost_keys(&facts.node, path));
        let refused = facts.refused.iter().map(|(node, why)| no_connection(node, why));
        for problem in space.into_iter().chain(expiry).chain(keys).chain(refused) {
            if !all.contains(&problem) {
                all.push(problem);
            }
        }
    }
}

fn no_quorum(Knowledge { voters, outlook, facts, health, .. }: &Knowledge, why: &str) -> Problem {
    let problem = Problem::new(Severity::Error, "NO QUORUM").because(why);
    let problem = voters.errors.iter().fold(problem, |problem, (node, error)| {
        problem.continued(&format!("; {}", unreachable(node, error)))
    });
    let (since, nodes) = (lost_majority_at(voters), voters.silent.keys().cloned().collect());
    let problem = Problem { since, nodes, ..problem };
    if facts.iter().any(|facts| facts.disk_full) {
        return problem.advised("free some space: the cluster then continues by itself");
    }
    // The others run, so that neither a start nor a take-over would help.
    if let Some(leader) = &health.leader {
        return problem.continued(&format!("; {leader} leads the others")).advised(
            "repair the network: the cluster works, and only this node is cut off from its leader",
        );
    }
    let without_vote = Vec::from_iter(health.without_vote().cloned());
    if !without_vote.is_empty() {
        let nodes = listed(&without_vote);
        return problem.advised(format!(
            "repair the storage of {nodes}, and start Lockstep where it has ended"
        ));
    }
    // Confirmations only help half of the voters.
    let is_too_few =
        voters.silent.len() * 2 > voters.count && *outlook == Outlook::NeedsConfirmation;
    with_way_to_quorum(problem, if is_too_few { Outlook::NeedsOthers } else { *outlook })
}

fn behind(why: &str) -> Problem {
    Problem::new(Severity::Warning, "This status may be out of date")
        .because(why)
        .advised("ask again in a moment, or on another node")
}

/// When the controller fell silent whose vote the majority needed; `None` if a majority still seems to answer.
fn lost_majority_at(voters: &Voters) -> Option<i64> {
    let mut times: Vec<i64> = voters.silent.values().copied().collect();
    times.sort_unstable();
    times.get(voters.count.saturating_sub(voters.count / 2 + 1)).copied()
}

/// Adds the remedy to the problem of a lost quorum.
fn with_way_to_quorum(problem: Problem, outlook: Outlook) -> Problem {
    match (outlook, problem.nodes.clone().as_slice()) {
        (Outlook::TakesOver, _) => {
            problem.advised("wait: the cluster continues by itself once the missing machines are fenced")
        }
        (Outlook::NeedsConfirmation, [node]) => problem
            .helped_by(CommandLine::new("lockstep node confirm-down").arg(node))
            .advised(format!("start Lockstep on {node}, or repair the network or its fencing; or, if {node} is certainly off:")),
        (Outlook::NeedsConfirmation, nodes @ [_, ..]) => problem.helped_by("systemctl start lockstep").advised(format!(
            "if {} are certainly off, run `lockstep node confirm-down` for each of them. \
             Otherwise repair the network or their fencing, or on the missing machines:",
            listed(nodes)
        )),
        _ => problem.helped_by("systemctl start lockstep").advised(
            "if Lockstep runs on a missing machine, `lockstep status` there says why it takes no part. \
             If the missing machines are lost for good, `lockstep cluster take-over --force` on a remaining node continues without them. \
             Without --force, it says what would stay down. \
             What they decided last is lost, and if one still runs, services run twice. Otherwise repair the network, or on the missing machines:",
        ),
    }
}

/// `n2 at 10.0.0.2:4748: No route to host (is that TCP port open?)`.
fn unreachable(node: &str, (address, error): &(String, String)) -> String {
    format!("{node} at {address}: {error} (if Lockstep runs there, open that TCP port)")
}

/// The problem of a node that the leader waits for.
pub(super) fn awaited(
    node: &str,
    left_s: u64,
    starting: &[String],
    placement: &Placement,
    voters: &Voters,
) -> Problem {
    let is_only_there = |one: &&ResourceStatus| {
        let has_promoted = one.active.iter().any(|active| active.role == "promoted");
        let mut serving =
            one.active.iter().filter(|active| !has_promoted || active.role == "promoted");
        !one.active.is_empty() && serving.all(|active| active.node == node)
    };
    let there = placement.resources.iter().filter(is_only_there).map(|one| one.id.clone());
    let mut affects = Vec::from_iter(there);
    let severity =
        if affects.is_empty() && starting.is_empty() { Severity::Warning } else { Severity::Error };
    let end = match left_s {
        0 => "a majority of the controllers has recorded its loss".to_owned(),
        _ => format!("counts as lost in {left_s} s"),
    };
    let mut cause =
        format!("its executor does not answer, and nothing is started until it does, or {end}");
    // An operator who reads "down" may start the service by hand.
    if !affects.is_empty() && voters.answers(node) {
        cause.push_str(". Its machine is on, so its services probably still run");
        affects.clear();
    }
    affects.extend_from_slice(starting);
    let problem =
        Problem::new(severity, format!("The cluster waits for {node}")).because(&cause).at(node);
    let problem = Problem { affects, ..problem };
    // Once the time is over, it depends on the other controllers.
    if left_s == 0 {
        problem
    } else {
        problem.advised("wait: the cluster then continues by itself")
    }
}

pub(super) fn keeps_ending(node: &str) -> Problem {
    Problem::new(Severity::Error, format!("The executor of {node} keeps ending"))
        .because("each end holds up all recovery. If that goes on, and fencing is enabled, the node counts as lost")
        .at(node)
        .advised(format!("repair the executor of {node}: its log is executor.log in the data folder"))
}

fn no_connection(node: &str, why: &str) -> Problem {
    let text = format!("no connection with the controller of {node}: {why}");
    Problem::new(Severity::Error, text).at(node).helped_by("lockstep cluster members")
}

pub(super) fn certificate(node: &str, left_s: i64) -> Option<Problem> {
    let text = match left_s {
        ..=0 => format!("The certificate of {node} has expired"),
        1..CERTIFICATE_SHORT_S => format!(
            "The certificate of {node} expires in {} days, and could not be renewed",
            left_s / 86_400
        ),
        _ => return None,
    };
    let problem = Problem::new(Severity::Error, text).at(node).helped_by("lockstep cluster renew");
    Some(problem.advised(format!("on {node}, this renews it, or says what prevents it:")))
}

pub(super) fn disk_full(node: &str) -> Problem {
    Problem::new(Severity::Error, format!("The disk of {node} is full"))
        .because("its controller confirms nothing until there is space")
        .at(node)
        .helped_by("df -h")
        .advised(format!("free some space on {node}. This shows its file systems:"))
}

/// Problems of a controller itself and of its connections to the others.
pub fn of_controller(status: &Status) -> Vec<Problem> {
    let mut found = Vec::new();
    let node = &status.controller.node;
    if status.controller.disk_full {
        found.push(disk_full(node));
    }
    for (controller, why) in &status.diverged {
        let text = format!("controller {controller} has diverged and cannot lead");
        found.push(
            Problem::new(Severity::Error, text)
                .because(why)
                .advised("restart it: it then copies the state of the others"),
        );
    }
    for what in &status.set_aside {
        found.push(
            Problem::new(Severity::Error, format!("{what} is set aside"))
                .because("it meets a bug in Lockstep on each controller that has tried it")
                .helped_by("lockstep report")
                .advised("the cluster goes on without it. Please send us this:"),
        );
    }
    if !status.configured {
        found.push(
            Problem::new(Severity::Notice, "The cluster is new").because("it has no services yet").advised(
                "add machines with `lockstep cluster token`, and services with `lockstep resource create`",
            ),
        );
    }
    found.extend(level::held_back(status));
    let warnings = status.warnings.iter();
    found.extend(warnings.map(|text| Problem::new(Severity::Warning, text.clone())));
    found
}

/// Adds controllers that do not answer, and what that means. A node that is gone has a problem already, which then
/// includes it. So has the path to a controller that others hear.
pub(super) fn add_silent(problems: &mut Vec<Problem>, voters: &Voters, health: &Survey) {
    let silent = voters.silent.iter().filter(|(node, _)| !health.heard.contains(*node));
    let answering = voters.count.saturating_sub(silent.clone().count());
    let Some(spare) = answering.checked_sub(voters.count / 2 + 1) else {
        // There is no quorum, which is a problem of its own.
        return;
    };
    let mut consequence = format!("{answering} of {} controllers answer", voters.count);
    if spare == 0 {
        consequence += ", and one more failure stops the cluster";
    }
    for (node, since) in silent {
        let same =
            |problem: &&mut Problem| problem.resource.is_none() && problem.nodes.iter().eq([node]);
        match problems.iter_mut().find(same) {
            Some(problem) => {
                problem.text += &format!("; {consequence}");
                if spare == 0 {
                    problem.severity = problem.severity.max(Severity::Warning);
                }
            }
            None => {
                let error = voters.errors.get(node).map(|error| unreachable(node, error));
                let problem = silent_controller(node, &consequence)
                    .continued(&error.map_or_else(String::new, |error| format!("; {error}")));
                let problem = match voters.device.as_ref().filter(|device| device.node == *node) {
                    Some(device) => at_device(problem, device),
                    None => problem,
                };
                problems.push(Problem { since: Some(*since), ..problem });
            }
        }
    }
}

/// The online nodes whose controllers have lost their votes, and do not answer. Half of a pair is left like that.
pub(super) fn silent_learners(known: &Knowledge) -> Vec<Problem> {
    let has_had_time = |node: &&String| {
        member_since(&known.cib, node)
            .is_some_and(|since| known.now.seconds.saturating_sub(since) >= FOLLOWS_WITHIN_S)
    };
    let silent = known.voters.silent_learners.iter().filter(has_had_time);
    let consequence = "it has no vote until it is back, and cannot take over";
    silent.map(|node| silent_controller(node, consequence)).collect()
}

fn silent_controller(node: &str, consequence: &str) -> Problem {
    Problem::new(Severity::Warning, format!("The controller of {node} does not answer"))
        .because(consequence)
        .at(node)
        .helped_by("systemctl restart lockstep")
        .advised(format!("on {node}:"))
}

/// Corrects the advice to start a machine without a controller. The CIB does not say which nodes have one.
pub(super) fn name_units(problems: &mut [Problem], voters: &Voters, past: &Past) {
    let is_worker =
        |node: &String| !voters.controllers.is_empty() && !voters.controllers.contains(node);
    for problem in problems.iter_mut().filter(|problem| problem.starts_lockstep()) {
        let [node] = &problem.nodes[..] else { continue };
        let take_over = past.left_behind_by(node).filter(|_| problem.since.is_some());
        *problem = match take_over {
            _ if !is_worker(node) => continue,
            Some(fencing) => left_behind(node, fencing.at),
            None => problem.clone().helped_by("systemctl start lockstep-executor"),
        };
    }
}

/// A controller without which the cluster went on by force.
fn left_behind(node: &str, at: i64) -> Problem {
    let problem = Problem::new(Severity::Warning, format!("{node} is no longer a controller"))
        .because("the cluster went on without it by force. With their old data, such machines can form a second cluster, and run all services twice")
        .at(node)
        .advised(format!("keep {node} off the network until its /var/lib/lockstep is deleted; keep the data of its services. It can join as a new machine after:"))
        .helped_by(CommandLine::new("lockstep cluster remove").arg(node));
    Problem { since: Some(at), ..problem }
}

/// The problem of a quorum device that has never been reached.
pub(super) fn device_without_vote(voters: &Voters) -> Option<Problem> {
    let device = voters.device.as_ref().filter(|device| device.is_unreached)?;
    let problem = Problem::new(Severity::Warning, "The quorum device has no vote")
        .because(&format!("it does not answer at {}", device.address));
    Some(at_device(problem, device))
}

fn at_device(problem: Problem, device: &QuorumDevice) -> Problem {
    let (host, port) = device.address.rsplit_once(':').unwrap_or_default();
    problem
        .advised(format!("on {host}, the host of the quorum device, open TCP port {port}, or:"))
        .helped_by("systemctl restart corosync-qnetd")
}
