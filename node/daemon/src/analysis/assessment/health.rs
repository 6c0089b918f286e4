//! Problems of machines that are half broken: their disks, their executors, and the paths between them.

use std::collections::BTreeSet;

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_model::cluster::nodes::cure_policy::CurePolicy;
use lockstep_model::cluster::nodes::unsteady;
use lockstep_model::cluster::status;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::health::{Disk, Path, STALL_MS, Survey};

use super::{Knowledge, controllers};
use crate::analysis::problems::Problem;

const WITHOUT_DISK: &str = "its controller has no vote, and no service can start there";
const LINKS: &str = "lockstep cluster links";

/// Adds one problem for each cause. It replaces the advice to start Lockstep on a machine where that cannot help.
pub(super) fn add(known: &Knowledge, all: &mut Vec<Problem>) {
    let health = &known.health;
    let disks = health.disks.iter().filter_map(|(node, disk)| of_disk(node, disk));
    let executors = health.executors.iter().map(|(node, words)| without_executor(node, words));
    let causes: Vec<Problem> = disks.chain(executors).collect();
    let broken = broken(health);
    for problem in all.iter_mut().filter(|problem| problem.starts_lockstep()) {
        let is_about_it = |cause: &&Problem| {
            cause.severity == Severity::Error
                && problem.nodes.iter().any(|it| cause.nodes.contains(it))
        };
        let runs = |node: &String| health.runs_behind_broken_path(node);
        let path = broken.as_ref().filter(|_| problem.nodes.iter().any(runs));
        if let Some(cause) = causes.iter().find(is_about_it).or(path) {
            problem.take_remedy_of(cause);
        }
    }
    let marked = unsteady::marked(&known.cib).chain(unsteady::marked_and_away(&known.cib));
    let dropping: BTreeSet<&str> =
        health.unsteady.iter().map(String::as_str).chain(marked).collect();
    let mut unexplained = health.flapping.clone();
    unexplained.retain(|(a, b)| !dropping.contains(a.as_str()) && !dropping.contains(b.as_str()));
    let found = causes
        .into_iter()
        .chain(broken)
        .chain(narrow(&health.narrow))
        .chain(flapping(&unexplained))
        .chain(dropping.into_iter().map(|node| dropping_out(known, node)))
        .chain(stopped(&health.stopped).filter(|_| known.no_quorum.is_none()));
    for problem in found {
        if !all.contains(&problem) {
            all.push(problem);
        }
    }
}

fn of_disk(node: &str, disk: &Disk) -> Option<Problem> {
    let seconds = STALL_MS / 1_000;
    let problem = match disk {
        Disk::Works => return None,
        Disk::Full => return Some(controllers::disk_full(node)),
        Disk::HasPaused => Problem::new(Severity::Warning, format!("The disk of {node} has paused"))
            .because(&format!("a write took more than {seconds} s within the last five minutes"))
            .advised(format!("look for backups, snapshots or overload of the storage of {node}")),
        Disk::Pauses => Problem::new(Severity::Error, format!("The disk of {node} does not answer"))
            .because(&format!("a write has been waiting for more than {seconds} s, so {WITHOUT_DISK}"))
            .advised(format!("wait for the end of a backup or a snapshot, or repair the storage of {node}")),
        Disk::Damaged(finding) => return Some(lost_log(node, finding)),
        Disk::Fails(error) => Problem::new(Severity::Error, format!("The disk of {node} cannot be written"))
            .because(&format!("{error}; its controller has no vote"))
            .advised(format!("repair the storage of {node}; `journalctl --dmesg` shows the kernel's errors. Then, there:"))
            .helped_by("systemctl restart lockstep"),
    };
    Some(problem.at(node))
}

pub(crate) fn lost_log(node: &str, finding: &str) -> Problem {
    Problem::new(Severity::Error, format!("The log of {node} is damaged"))
        .because(&format!("{finding}; its controller takes no part until a majority of the others has sent it their log"))
        .at(node)
        .advised(format!(
            "{node} returns by itself once the other controllers have a quorum without it. If too few of them have a \
             sound log, switch the machines with damaged logs off, and run `lockstep cluster take-over --force` on \
             another one. For that, and for a single controller, see \"Damaged files\" in restore.md"
        ))
}

/// `note` is the file that names the machine on which the controller has last run.
pub(crate) fn copied_log(node: &str, note: &std::path::Path) -> Problem {
    Problem::new(Severity::Error, format!("This machine may be a copy of {node}"))
        .because("its data folder was last used under another product UUID, and a copy must not give a quorum")
        .at(node)
        .advised(format!(
            "{node} goes on by itself once the other controllers have a quorum without it. If they cannot, and the \
             earlier machine is off for good, delete {} and restart Lockstep here",
            note.display()
        ))
}

fn without_executor(node: &str, last_words: &str) -> Problem {
    Problem::new(Severity::Error, format!("The executor of {node} does not start"))
        .because(last_words)
        .at(node)
        .advised(format!(
            "repair the executor of {node}: its log is executor.log in the data folder"
        ))
}

fn broken(health: &Survey) -> Option<Problem> {
    let problem = of_paths(&health.broken, "The network is broken")?;
    let cause = if health.one_way.is_empty() {
        "the controllers run, but their calls to each other fail".to_owned()
    } else {
        let (from, to): (BTreeSet<_>, BTreeSet<_>) = health.one_way.iter().cloned().unzip();
        let [from, to] = [from, to].map(|nodes| listed(&Vec::from_iter(nodes)));
        format!(
            "calls from {from} to {to} fail, and work the other way, so a firewall may block them"
        )
    };
    Some(
        problem
            .because(&cause)
            .advised("repair the network: check routes and firewalls. This shows the addresses:"),
    )
}

fn narrow(paths: &BTreeSet<Path>) -> Option<Problem> {
    let problem = of_paths(paths, "Large packets are lost")?;
    Some(
        problem
            .because("small ones arrive, so the machines seem well, but the services' longer transfers can hang")
            .advised("repair the network: give interfaces, switches and tunnels the same MTU. This shows the addresses:"),
    )
}

fn flapping(paths: &BTreeSet<Path>) -> Option<Problem> {
    Some(
        of_paths(paths, "The network keeps dropping out")?
            .because(
                "connections lost many packets or broke repeatedly, and no single machine is the cause",
            )
            .advised("repair the network: look for lost packets. This shows the addresses:"),
    )
}

/// `WHAT between n1 and n2, and between n1 and n3`.
fn of_paths(paths: &BTreeSet<Path>, what: &str) -> Option<Problem> {
    paths.first()?;
    let pairs = Vec::from_iter(paths.iter().map(|(a, b)| format!("between {a} and {b}")));
    let problem = Problem::new(Severity::Warning, format!("{what} {}", pairs.join(", and ")));
    let nodes: BTreeSet<&String> = paths.iter().flat_map(|(a, b)| [a, b]).collect();
    Some(nodes.into_iter().fold(problem, |problem, node| problem.at(node)).helped_by(LINKS))
}

fn dropping_out(known: &Knowledge, node: &str) -> Problem {
    let cib = &known.cib;
    let advice = "repair the network: look for lost packets, and for pauses of the machine";
    let problem = Problem::new(Severity::Warning, format!("{node} keeps dropping out"))
        .at(node)
        .because("its connections lost many packets or broke repeatedly")
        .advised(advice);
    let state = if unsteady::is_emptied(cib, node) {
        "is in standby"
    } else if unsteady::is_relieved(cib, node) {
        "only keeps its instances of clones and what cannot move, and is promoted last,"
    } else if CurePolicy::of(cib) == CurePolicy::Warn {
        return problem.continued("; it stays in use, because of cure-policy=warn");
    } else if unsteady::marked_and_away(cib).any(|away| away == node) {
        "will be avoided after its return,"
    } else if !status::has_connection(cib, node) {
        return problem;
    } else if unsteady::marked(cib).all(|marked| marked != node) {
        return problem.continued("; it keeps its services for now");
    } else {
        return problem
            .continued("; it stays in use, because of maintenance, or a service that is unmanaged or cannot move");
    };
    problem
        .continued(&format!(", so it {state} until it has been steady for five minutes"))
        .advised(format!("{advice}. To use it again at once:"))
        .helped_by(CommandLine::new("lockstep node online").arg(node))
}

fn stopped(nodes: &BTreeSet<String>) -> Option<Problem> {
    nodes.first()?;
    let names = listed(&Vec::from_iter(nodes.iter().cloned()));
    let problem = Problem::new(
        Severity::Notice,
        format!("Services were stopped or demoted on {names}"),
    )
    .because(
        "there was no quorum within the last five minutes, and no-quorum-policy asked for that",
    );
    Some(nodes.iter().fold(problem, |problem, node| problem.at(node)))
}
