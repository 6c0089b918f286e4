//! Metrics that only a controller has: speed, progress and problems.

use super::Seen;
use super::page::{Family, Page};
use crate::server::driver::metrics::BOUNDS_S;

#[expect(clippy::cast_precision_loss, reason = "metrics are floating point")]
fn real(number: u64) -> f64 {
    number as f64
}

fn yes(is: bool) -> f64 {
    f64::from(u8::from(is))
}

pub(super) fn write(page: &mut Page, seen: &Seen) {
    write_problems(page, seen);
    write_reserve(page, seen);
    write_capacities(page, seen);
    write_controller(page, seen);
    write_members(page, seen);
    write_totals(page, seen);
}

/// Which controller this is, and the problems of its cluster.
fn write_problems(page: &mut Page, Seen { status, .. }: &Seen) {
    let mut info = Family::default();
    let labels = [
        ("cluster", status.cluster.as_str()),
        ("node", &status.controller.node),
        ("version", env!("CARGO_PKG_VERSION")),
    ];
    info.add(labels, 1.0);
    page.gauges("lockstep_info", "Name and version of this controller", info);

    let mut problems = Family::default();
    for severity in ["error", "warning", "notice"] {
        let found = status.amiss.iter().flatten();
        let count = found.filter(|one| one.severity == severity).count();
        problems.add([("severity", severity)], real(count as u64));
    }
    let help = "Problems of the cluster, by severity";
    page.gauges("lockstep_troubles", help, problems);
    let down = status.resources.iter().filter(|resource| resource.down).count();
    let help =
        "Resources that should run, do not, and will not by themselves, or that lack their primary";
    page.gauge("lockstep_resources_down", help, real(down as u64));
}

/// The results of the drills of single machines.
fn write_reserve(page: &mut Page, Seen { status, .. }: &Seen) {
    let Some(reserve) = &status.reserve else {
        return;
    };
    let (mut survived, mut recovery) = (Family::default(), Family::default());
    for machine in &reserve.machines {
        let labels = [("machine", machine.node.as_str())];
        survived.add(labels, yes(machine.survived));
        recovery.add(labels, real(machine.recovery_ms) / 1000.0);
    }
    let help = "Whether the cluster would survive the loss of this machine";
    page.gauges("lockstep_drill_survived", help, survived);
    let help =
        "Predicted time from the loss of this machine until the last interrupted service is back";
    page.gauges("lockstep_drill_recovery_seconds", help, recovery);
}

#[expect(clippy::cast_precision_loss, reason = "metrics are floating point")]
fn write_capacities(page: &mut Page, Seen { status, .. }: &Seen) {
    let (mut total, mut used) = (Family::default(), Family::default());
    for node in status.all_nodes() {
        for capacity in &node.capacities {
            let labels = [("node", node.name.as_str()), ("capacity", &capacity.name)];
            total.add(labels, capacity.total as f64);
            used.add(labels, capacity.used as f64);
        }
    }
    page.gauges("lockstep_node_capacity", "A utilization attribute of a node", total);
    let help = "The part of a node's capacity that its active resources need";
    page.gauges("lockstep_node_capacity_used", help, used);
}

fn write_controller(page: &mut Page, Seen { status, certified_until, longest_delay, .. }: &Seen) {
    let controller = &status.controller;
    let gauges = [
        ("lockstep_leader", "Whether this controller leads", yes(controller.role == "leader")),
        (
            "lockstep_longest_delay_seconds",
            "The longest delay of a heartbeat in the last five minutes",
            longest_delay.as_secs_f64(),
        ),
        ("lockstep_term", "The term of the leader", real(controller.term)),
        ("lockstep_committed_index", "The last committed log entry", real(controller.commit)),
        (
            "lockstep_applied_index",
            "The last log entry applied by this controller",
            real(controller.applied),
        ),
        (
            "lockstep_disk_full",
            "Whether changes wait for space on the disk",
            yes(controller.disk_full),
        ),
        (
            "lockstep_diverged",
            "Controllers that computed another plan than the majority",
            real(status.diverged.len() as u64),
        ),
    ];
    for (name, help, value) in gauges {
        page.gauge(name, help, value);
    }
    if let Some(until) = certified_until.and_then(|until| u64::try_from(until).ok()) {
        let help = "When this node's certificate expires, in seconds since 1970";
        page.gauge("lockstep_certificate_expires_seconds", help, real(until));
    }
}

/// The other controllers, as this one sees them.
fn write_members(page: &mut Page, Seen { members, .. }: &Seen) {
    let mut connected = Family::default();
    let mut behind = Family::default();
    for member in &members.members {
        let labels = [("member", member.node.as_str())];
        if let Some(is) = member.connected {
            connected.add(labels, yes(is));
        }
        if let Some(entries) = member.behind {
            behind.add(labels, real(entries));
        }
    }
    let help = "Whether this controller can reach the other one";
    page.gauges("lockstep_member_connected", help, connected);
    let help = "Log entries that a controller has not confirmed, according to the leader";
    page.gauges("lockstep_member_behind_entries", help, behind);
}

/// What has happened since this controller started.
fn write_totals(page: &mut Page, Seen { metrics, .. }: &Seen) {
    let results = |pairs: [(&str, u64); 2]| {
        let mut family = Family::default();
        for (result, count) in pairs {
            family.add([("result", result)], real(count));
        }
        family
    };
    let help = "Completed actions of plans, by whether they had the expected result";
    let actions = results([("done", metrics.done), ("failed", metrics.failed)]);
    page.counters("lockstep_actions_total", help, actions);
    let help = "Ended plans, by whether they were completed or replaced by another plan";
    let plans = results([("completed", metrics.completed), ("abandoned", metrics.abandoned)]);
    page.counters("lockstep_plans_total", help, plans);
    page.counter("lockstep_elections_total", "Elected leaders", real(metrics.leaders));
    page.counter("lockstep_nodes_lost_total", "Lost nodes", real(metrics.lost));
    for (name, help, durations) in [
        ("lockstep_plan_seconds", "Time to make a plan", &metrics.planning),
        (
            "lockstep_change_seconds",
            "Time until a change submitted to this controller was applied",
            &metrics.changing,
        ),
    ] {
        page.durations(name, help, &BOUNDS_S, &durations.within, durations.sum_s);
    }
}
