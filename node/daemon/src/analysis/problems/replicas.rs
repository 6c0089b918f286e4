//! Replicas that run, and whose agents bar them from promotion.

use lockstep_engine::Cluster;
use lockstep_engine::Severity;
use lockstep_engine::config::Role;
use lockstep_engine::explain::{Measure, Remedy};
use lockstep_engine::id::ResourceId;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::Score;
use lockstep_model::cluster::{attributes, status};
use lockstep_model::command_line::CommandLine;
use lockstep_model::known_agents::Fact;

use super::{Overview, Past, Problem, Seen, down, listed};
use crate::analysis::replication::{Fitness, Replica, Replication};

/// Time for a new replica to connect, beyond the interval of the monitor that rates it, in seconds.
const CONNECT_S: i64 = 15;

/// The score that an operator gives by hand. With a lower one, `lockstep-postgresql` would wait for a second copy.
const BY_HAND: &str = "2000";

pub(super) fn add(seen: &Seen<'_>, past: &Past, now: Timestamp, overview: &mut Overview) {
    for replication in Replication::all(seen.cib, seen.cluster, now) {
        // No monitor renews the scores during maintenance.
        let mut parts = down::parts(seen, replication.clone);
        parts.retain(|id| !seen.cluster.state.resources[*id].removed);
        if parts.iter().all(|id| down::is_wanted(seen, *id)) {
            overview.problems.extend(problem(seen, past, now, &replication, &parts));
        }
    }
}

fn problem(
    seen: &Seen<'_>,
    past: &Past,
    now: Timestamp,
    replication: &Replication,
    parts: &[ResourceId],
) -> Option<Problem> {
    let Replication { name, primaries, .. } = replication;
    let barred = Vec::from_iter(replication.barred());
    let nodes = Vec::from_iter(barred.iter().map(|it| it.node.clone()));
    let is_new = |node: &String| has_new_role(seen.cib, replication, node, now.seconds);
    let is_early = primaries.iter().any(is_new) || !nodes.is_empty() && nodes.iter().all(is_new);
    let problem = if replication.has_one_copy() {
        let has_room = parts.len() > replication.primitives.len();
        if barred.is_empty() && !(has_room && replication.has(Fact::AwaitsReplicas)) {
            return None;
        }
        let is_early = is_early || down::is_starting(seen, replication.clone);
        let (severity, yet) =
            if is_early { (Severity::Warning, " yet") } else { (Severity::Error, "") };
        Problem::new(severity, format!("{name} has no sound replica{yet}"))
            .because(&verdicts(&barred))
            .continued(&format!(
                ". If {} fails, no other node takes over; and writes that need a replica wait",
                listed(primaries)
            ))
    } else if barred.is_empty() {
        return None;
    } else {
        let (severity, yet) =
            if is_early { (Severity::Notice, " yet") } else { (Severity::Warning, "") };
        Problem::new(severity, format!("{name} cannot be promoted on {}{yet}", listed(&nodes)))
            .because(&verdicts(&barred))
    };
    let since = barred.iter().filter_map(|it| past.barred_since(&it.attribute)).min();
    let problem = match replication.primitives.first().filter(|_| !nodes.is_empty()) {
        Some(id) => problem
            .advised(format!("repair the replication. On {}, this shows the log:", listed(&nodes)))
            .helped_by(CommandLine::new("journalctl -t").arg(id)),
        None => problem
            .advised("this shows why no replica runs:")
            .helped_by(CommandLine::new("lockstep explain -L").arg(name)),
    };
    Some(Problem { nodes, since, ..problem.of(name) })
}

/// `its agent gives it the promotion score -1000 on n2, and none on n3`.
fn verdicts(barred: &[&Replica]) -> String {
    let each = barred.chunk_by(|one, other| one.score == other.score).map(|alike| {
        let nodes = listed(&Vec::from_iter(alike.iter().map(|it| it.node.clone())));
        match alike[0].score {
            Some(score) => format!("the promotion score {score} on {nodes}"),
            None => format!("no promotion score on {nodes}"),
        }
    });
    match Vec::from_iter(each).as_slice() {
        [] => "only its primary runs".to_owned(),
        all => format!("its agent gives it {}", all.join(", and ")),
    }
}

/// Whether the instance on a node has got its role so recently that its agent may not have rated the replicas since.
fn has_new_role(cib: &Document, replication: &Replication, node: &str, now: i64) -> bool {
    let histories =
        replication.primitives.iter().filter_map(|id| status::resource_history(cib, node, id));
    let changes = histories
        .flat_map(|history| cib.children(history))
        .filter(|it| matches!(cib.attr(*it, "operation"), Some("start" | "promote" | "demote")));
    let ends = changes.filter_map(|entry| {
        let number = |name| cib.attr(entry, name)?.parse::<i64>().ok();
        Some(number("last-rc-change")?.saturating_add(number("exec-time").unwrap_or(0) / 1000))
    });
    let grace_s = (replication.score_age_s(cib) + CONNECT_S).unsigned_abs();
    ends.max().is_some_and(|at| now.abs_diff(at) <= grace_s)
}

/// The remedy of a resource whose agent lets no instance be promoted, and will not change that by itself.
pub fn remedy(cib: &Document, cluster: &Cluster, id: ResourceId, now: Timestamp) -> Option<Remedy> {
    let resources = &cluster.state.resources;
    let around = |id| std::iter::successors(Some(id), |id| resources[*id].parent);
    let mut all = Replication::all(cib, cluster, now).into_iter();
    let replication = all.find(|it| around(id).last() == around(it.clone).last())?;
    let Replication { name, primaries, replicas, clone, .. } = &replication;
    let is_stuck = replication.has(Fact::PrimaryRates)
        || replicas.iter().any(|it| it.score.is_some_and(Score::is_negative));
    if !primaries.is_empty()
        || !is_stuck
        || replicas.iter().any(|it| it.fitness == Fitness::Sound || it.score == Some(Score::ZERO))
        || resources[*clone].meta.target_role == Some(Role::Unpromoted)
    {
        return None;
    }
    // A replica without a score has joined since the last primary rated the others.
    let best = replicas.iter().rev().max_by_key(|it| (it.score.is_none(), it.score))?;
    let on = &best.node;
    let purpose = match best.score {
        Some(_) => format!(
            "Bring back a node with the current data of {name}. Or, to go on with the data on {on}, and lose what it lacks"
        ),
        None => format!(
            "Compare the copies of {name}. Only if {on} has the most recent data, allow its promotion"
        ),
    };
    let (node, name) = best.attribute.clone();
    // A transient score would hide the permanent ones that the agent sets later.
    let is_permanent = attributes::transient(cib, &node, &name).is_none()
        && (best.score.is_some() || replication.has(Fact::PrimaryRates));
    let transient = !is_permanent;
    let measure = Measure::SetAttribute { node, name, value: BY_HAND.to_owned(), transient };
    Some(Remedy { purpose, command: measure.command() })
}
