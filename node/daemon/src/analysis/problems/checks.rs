//! Problems that the checks of machines have found.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lockstep_engine::Severity;
use lockstep_model::checks::{self, Finding, OtherManager, Subject, Verdict, Wrapper};
use lockstep_model::cluster::{base_name, status};
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit;

use super::{Overview, Past, Problem, Seen, guests, listed};

const CHECK: &str = "lockstep check";

/// Adds one problem for each defect, with all nodes that have it.
pub(super) fn add(seen: &Seen<'_>, past: &Past, overview: &mut Overview) {
    let resources = seen.cluster.state.resources.iter().filter(|one| !one.removed);
    let configured: BTreeSet<&str> = resources.map(|one| one.config_id.as_str()).collect();
    // A report stays until the next check, also if its subject is gone.
    let is_current = |subject: &Subject| match subject {
        Subject::Service { resource } => configured.contains(base_name(resource)),
        Subject::Device { device, target } => {
            configured.contains(device.as_str()) && status::member_since(seen.cib, target).is_some()
        }
        Subject::Machine => true,
    };
    let mut by_subject: BTreeMap<Subject, Vec<(Verdict, Vec<String>)>> = BTreeMap::new();
    for (node, Finding { subject, verdict }) in checks::findings(seen.cib) {
        if !is_current(&subject) {
            continue;
        }
        if let Some(problem) = guests::problem(&subject, &verdict, node, past.now) {
            // The report of a lost host says nothing about the present.
            overview.problems.extend(status::has_connection(seen.cib, node).then_some(problem));
            continue;
        }
        if !verdict.is_defect() {
            continue;
        }
        let known = by_subject.entry(subject).or_default();
        match known.iter_mut().find(|(same, _)| *same == verdict) {
            Some((_, nodes)) => nodes.push(node.to_owned()),
            None => known.push((verdict, vec![node.to_owned()])),
        }
    }
    for (subject, verdicts) in by_subject {
        let described = verdicts
            .into_iter()
            .filter_map(|(verdict, nodes)| defect(seen, &subject, &verdict, nodes));
        overview.problems.extend(described);
    }
}

/// The problem of the nodes that have found this; `None` if it is not a defect.
fn defect(
    seen: &Seen<'_>,
    subject: &Subject,
    verdict: &Verdict,
    nodes: Vec<String>,
) -> Option<Problem> {
    let on = listed(&nodes);
    let warning = |text: String| Problem::new(Severity::Warning, text);
    let fixed =
        |problem: Problem, how: &str| problem.advised(format!("{how}, then:")).helped_by(CHECK);
    let problem = match (subject, verdict) {
        (Subject::Service { resource }, Verdict::Fails { why, .. } | Verdict::NoAgent { why }) => {
            let id = base_name(resource);
            let problem = warning(format!("{id} would not start on {on}")).because(why).of(id);
            fixed(problem, &format!("fix that on {on}"))
        }
        (Subject::Service { resource }, Verdict::StartsAtBoot { unit }) => {
            warning(format!("{} also starts at boot on {on}", base_name(resource)))
                .because(&format!("{unit} is enabled, so it runs twice after a reboot"))
                .of(base_name(resource))
                .advised(format!("on {on}:"))
                .helped_by(CommandLine::new("systemctl disable").arg(unit))
        }
        (Subject::Service { resource }, Verdict::CatchesUp { unit }) => {
            catches_up(base_name(resource), &on, unit)
        }
        (Subject::Service { resource }, Verdict::Outlives { scope }) => {
            let id = base_name(resource);
            warning(format!("Processes of {id} have outlived its stop on {on}"))
                .because("they may hold its ports or its files. With lockstep-kill=true, the cluster kills them")
                .of(id)
                .advised(format!("`systemctl status {scope}` lists them. To end them, on {on}:"))
                .helped_by(CommandLine::new("systemctl stop").arg(scope))
        }
        (Subject::Service { resource }, Verdict::WarmsUp { why }) => {
            let id = base_name(resource);
            warning(format!("{id} does not answer yet on {on}"))
                .because(why)
                .of(id)
                .advised("wait: that counts as a failure once lockstep-health-warm-up has passed")
        }
        (Subject::Service { resource }, Verdict::Overdue { timeout_s }) => {
            overdue(base_name(resource), &on, *timeout_s)
        }
        (Subject::Service { resource }, Verdict::Unresolved { why, is_checked }) => {
            unresolved(base_name(resource), &on, why, *is_checked)
        }
        (Subject::Service { resource }, Verdict::DiskFills { folder, is_full }) => {
            disk_fills(base_name(resource), &on, folder, *is_full)
        }
        (Subject::Service { resource }, Verdict::Wraps(wrapper)) => {
            wraps(base_name(resource), &on, wrapper)
        }
        (Subject::Service { resource }, Verdict::CannotMigrate { to, why }) => {
            let to = listed(to);
            let problem = warning(format!("Guests cannot migrate from {on} to {to}"));
            fixed(problem.because(why).of(base_name(resource)), &format!("let {on} reach {to}"))
        }
        (Subject::Service { resource }, Verdict::LacksNotifications) => {
            let id = base_name(resource);
            let clone = edit::constrain::outermost(seen.cib, id);
            // An operator has decided, perhaps since the check.
            let is_set = |name| {
                let element = edit::resource(seen.cib, name);
                element.and_then(|e| edit::meta::get(seen.cib, e, "notify")).is_some()
            };
            if is_set(id) || is_set(&clone) {
                return None;
            }
            warning(format!("{id} may not replicate"))
                .because("its agent takes notifications, and notify is not set")
                .of(id)
                .advised("set it to true; or to false, if the agent does not need them:")
                .helped_by(
                    CommandLine::new("lockstep resource update")
                        .arg(&clone)
                        .arg("--option")
                        .arg("notify=true"),
                )
        }
        (Subject::Device { device, target }, Verdict::Fails { why, .. }) => {
            let problem = warning(format!("{device} would not fence {target} from {on}"));
            fixed(problem.because(why).of(device), "repair the device or its parameters")
        }
        (Subject::Device { device, target }, Verdict::SaysOff) => {
            let problem = warning(format!("{device} may switch another machine than {target}"))
                .because(&format!("it says that {target} is off, although {target} is online"));
            fixed(problem.of(device), "correct its address or its plug")
        }
        (_, Verdict::ClockDiffers { seconds }) => {
            let direction = if *seconds > 0 { "ahead of" } else { "behind" };
            let problem = warning(format!("The clock of {on} is wrong"))
                .because(&format!("it is {} s {direction} that of a controller", seconds.abs()));
            fixed(problem, "synchronise the clocks")
        }
        (_, Verdict::LittleSpace { folder, bytes }) => little_space(&on, folder, *bytes),
        (_, Verdict::CannotWrite { why }) => bad_disk(seen, &nodes, Some(why)),
        (_, Verdict::DiskPauses) => bad_disk(seen, &nodes, None),
        (_, Verdict::LostKeys { missing }) => lost_keys(&on, missing),
        (_, Verdict::OtherManager(other)) => other_manager(seen, &on, other)?,
        _ => return None,
    };
    Some(Problem { nodes, ..problem })
}

fn catches_up(id: &str, on: &str, unit: &str) -> Problem {
    Problem::new(Severity::Warning, format!("{id} would repeat its job after a move to {on}"))
        .because(&format!("{unit} has Persistent=true, and a machine only knows its own runs"))
        .of(id)
        .advised(format!("set Persistent=false on {on}, and run `systemctl daemon-reload`, then:"))
        .helped_by(CHECK)
}

fn overdue(id: &str, on: &str, timeout_s: u64) -> Problem {
    Problem::new(Severity::Warning, format!("{id} may hang on {on}"))
        .because("its monitor takes much longer than before")
        .of(id)
        .advised(format!("wait: the monitor fails once it has run for {timeout_s} s"))
}

fn unresolved(id: &str, on: &str, why: &str, is_checked: bool) -> Problem {
    let effect = if is_checked { "uses an earlier address" } else { "does not run" };
    Problem::new(Severity::Warning, format!("The health check of {id} {effect} on {on}"))
        .because(why)
        .of(id)
        .advised(format!("repair the name service of {on}, or give the check an IP address"))
}

fn disk_fills(id: &str, on: &str, folder: &str, is_full: bool) -> Problem {
    let (severity, state, room) = if is_full {
        (Severity::Error, "full", "no")
    } else {
        (Severity::Warning, "nearly full", "little")
    };
    Problem::new(severity, format!("The disk of {id} is {state} on {on}"))
        .because(&format!("{folder} has {room} room left"))
        .of(id)
        .advised(format!("free some space on {on}, or enlarge the disk. This shows what is left:"))
        .helped_by(CommandLine::new("df -h --output=size,avail,iavail").arg(folder))
}

fn wraps(id: &str, on: &str, wrapper: &Wrapper) -> Problem {
    let problem = if wrapper.failed.is_empty() {
        Problem::new(Severity::Warning, format!("The monitor of {id} cannot fail on {on}"))
    } else {
        let failed = listed(&wrapper.failed);
        Problem::new(
            Severity::Error,
            format!("{failed} has failed on {on}, and {id} is not recovered"),
        )
    };
    problem.because(&wrapper.reason()).of(id).advised(wrapper.advice())
}

/// `None` during a migration, in which both managers run and neither acts.
fn other_manager(seen: &Seen<'_>, on: &str, other: &OtherManager) -> Option<Problem> {
    let is_in_maintenance = status::option(seen.cib, "maintenance-mode").is_some_and(edit::is_true);
    if other.is_migrating && is_in_maintenance {
        return None;
    }
    let (state, advice) = if other.is_running {
        // Pacemaker stops the services that it manages when it ends.
        (
            "runs",
            format!("on {on}, set Pacemaker's own maintenance-mode with crm_attribute, and then:"),
        )
    } else {
        (
            "is enabled",
            format!(
                "go on with `lockstep migrate back`; or install lockstep-tools on {on}; or there:"
            ),
        )
    };
    let problem =
        Problem::new(Severity::Error, format!("A second cluster manager {state} on {on}"))
            .because(&format!(
                "{} of the real Pacemaker must not run beside Lockstep",
                listed(&other.units)
            ))
            .advised(advice)
            .helped_by("systemctl disable --now pacemaker corosync");
    Some(problem)
}

/// The problem of executors whose disks refuse with this error, or do not answer.
fn bad_disk(seen: &Seen<'_>, nodes: &[String], error: Option<&str>) -> Problem {
    let on = listed(nodes);
    let is_online = nodes.iter().any(|node| status::has_connection(seen.cib, node));
    let if_online = |text| if is_online { text } else { "" };
    let watched = if_online(". Its services are still watched, and can be moved");
    let Some(error) = error else {
        return Problem::new(Severity::Error, format!("The disk of {on} does not answer"))
            .because(&format!("no service can start there{watched}"))
            .advised(format!(
                "wait for the end of a backup or a snapshot, or repair the storage of {on}"
            ));
    };
    let standby = if_online(". If that takes long, put it into standby");
    Problem::new(Severity::Error, format!("No service can start on {on}"))
        .because(&format!("its disk cannot be written: {error}{watched}"))
        .advised(format!("free some space on {on}, or repair its storage{standby}"))
}

/// A running node whose keys are gone, together with their spare.
pub(crate) fn lost_keys(node: &str, missing: &Path) -> Problem {
    Problem::new(Severity::Error, format!("{node} has lost its keys"))
        .because(&format!(
            "there is no {}, so Lockstep cannot start there again",
            missing.display()
        ))
        .at(node)
        .advised("put that folder back; or remove the node, and let it join again")
}

pub(crate) fn little_space(node: &str, folder: &str, bytes: u64) -> Problem {
    Problem::new(Severity::Warning, format!("The disk of {node} is nearly full"))
        .because(&format!("{} MiB are left for {folder}", bytes >> 20))
        .at(node)
        .helped_by(CommandLine::new("df -h").arg(folder))
        .advised(format!("free some space on {node}. This shows the file system:"))
}
