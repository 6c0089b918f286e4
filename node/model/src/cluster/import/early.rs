//! The rules of the levels 2 to 5, as far as users' data depends on them.
//!
//! These levels have no lives and no guards. The engine has read their CIBs without corrections.

use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::tail::FIRST_LEVEL;
use crate::cluster::command::{Command, Lifetime, NodeNews, Submission};
use crate::cluster::decide::configuration::{patch, replace};
use crate::cluster::decide::planning::announcement;
use crate::cluster::event::What;
use crate::cluster::migrations::duplicates;
use crate::cluster::plan::dependence::Input;
use crate::cluster::plan::transition::Transition;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes};
use crate::cluster::{Applied, Cluster, Migrations};
use crate::edit;
use crate::orders::{Report, ResultCode};

/// The level that has brought requests for fencing, holds of nodes, and marks for migrations.
const LAST: u16 = 5;

/// Drops what today's steps have noted, and these levels did not know.
pub(super) fn drop_later_state(cluster: &mut Cluster) {
    let arrivals = std::mem::take(&mut cluster.migrations.arrivals);
    cluster.migrations = Migrations { arrivals, ..Migrations::default() };
    cluster.ticket_holders.clear();
    for life in cluster.nodes.lives.values_mut() {
        life.is_cut_off = false;
        // No record has said what a node leaves behind, and a fencing has not kept its services out.
        if !life.phase.is_open() {
            life.phase = Phase::Down;
        }
    }
}

pub(super) fn apply(cluster: &mut Cluster, entry: Submission, news: &mut Vec<What>) {
    let level = cluster.versions.level();
    match entry.command.clone() {
        command @ (Command::ReplaceConfig { .. } | Command::PatchConfig { .. }) => {
            configure(cluster, &command, news);
        }
        Command::Preset if !cluster.cib.is_configured => {
            edit::defaults::set(&mut cluster.cib.xml, "resource-stickiness", "1");
        }
        Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient }
            if level < LAST && name == attributes::TERMINATE =>
        {
            cluster.write_attribute(node, name, value, Lifetime::Transient, news);
        }
        Command::Plan { transition, utc_offset } if transition == cluster.plans.planned + 1 => {
            plan(cluster, transition, utc_offset, news);
        }
        Command::Plan { .. } => {}
        Command::Life { node, news: NodeNews::Hello { tenant, .. } } => {
            join(cluster, &node, tenant.process, entry, news);
        }
        Command::Report { node, report, .. } if is_shutdown(cluster, &node, &report) => {
            if apply_as_today(cluster, entry, news) {
                status::node_is_expected_down(&mut cluster.cib.xml, &node);
            }
        }
        Command::NodeLost { node, clean: true, .. } => leave(cluster, &node, entry, news),
        // The history of changes had no entry for a rolling restart.
        Command::Rollout { .. } => {
            let changelog = cluster.changelog.clone();
            apply_as_today(cluster, entry, news);
            cluster.changelog = changelog;
        }
        _ => _ = apply_as_today(cluster, entry, news),
    }
}

/// Applies an entry at the present index. Returns whether it was accepted.
pub(super) fn apply_as_today(
    cluster: &mut Cluster,
    entry: Submission,
    news: &mut Vec<What>,
) -> bool {
    let Applied { outcome, events } = cluster.apply(cluster.index, entry);
    news.extend(events.into_iter().map(|event| event.what));
    outcome.is_ok()
}

/// A departure has kept the whole history of its node, or at the first level none of it.
fn leave(cluster: &mut Cluster, node: &str, entry: Submission, news: &mut Vec<What>) {
    let before = cluster.cib.xml.clone();
    if !apply_as_today(cluster, entry, news) {
        return;
    }
    let (level, cib) = (cluster.versions.level(), &mut cluster.cib.xml);
    let Some(state) = status::find_state(cib, node) else { return };
    if let Some(history) = cib.child(state, "lrm") {
        cib.remove(history);
    }
    let history = status::find_state(&before, node).and_then(|state| before.child(state, "lrm"));
    if let Some(history) = history.filter(|_| level > FIRST_LEVEL) {
        cib.copy_from(&before, history, state);
    }
}

/// Changes the configuration, even if the cluster loses track of a service by that.
pub(super) fn configure(cluster: &mut Cluster, command: &Command, news: &mut Vec<What>) {
    let (original, has_watchdogs) =
        (cluster.original_for(command), cluster.cib.has_noted_watchdogs());
    let changed = match command {
        Command::ReplaceConfig { expected, cib } => replace(&mut cluster.cib, *expected, cib),
        Command::PatchConfig { expected, patch: diff } => patch(&mut cluster.cib, *expected, diff),
        _ => return,
    };
    if let (Ok(()), Some(original)) = (changed, original) {
        cluster.adopt_configuration(has_watchdogs, Vec::new());
        cluster.announce_configuration(news);
        cluster.record_change(original);
        cluster.complete_removals(news);
        cluster.note_watchdogs();
    }
}

/// Each process of an executor has begun with a clean slate, whatever had become of the one before.
fn join(cluster: &mut Cluster, node: &str, process: u64, entry: Submission, news: &mut Vec<What>) {
    let life = cluster.nodes.lives.get(node);
    if life.is_some_and(|life| life.tenant.process != process || !life.phase.is_open())
        && !cluster.fencing.is_held(node)
        && !cluster.nodes.is_removed(node)
    {
        cluster.nodes.lives.remove(node);
    }
    let had_state = status::find_state(&cluster.cib, node).is_some();
    apply_as_today(cluster, entry, news);
    // A remote node has got its state with its connection.
    if let Some(state) = status::find_state(&cluster.cib, node)
        .filter(|_| !had_state && cluster.nodes.is_remote(node))
    {
        cluster.cib.xml.remove(state);
    }
}

/// Whether a report confirms the last order of a node. It was not expected any more from then on.
fn is_shutdown(cluster: &Cluster, node: &str, report: &Report) -> bool {
    cluster.plans.action_of(report.key).is_some_and(|action| action.to_task() == Task::Shutdown)
        && report.outcome.code == ResultCode::OK
        && !cluster.nodes.is_earlier_life(node, report.key)
}

fn plan(cluster: &mut Cluster, number: u64, utc_offset: i32, news: &mut Vec<What>) {
    let is_last = cluster.versions.level() == LAST;
    let reason = cluster.plans.begin_next(number);
    let now = Timestamp { seconds: cluster.cib.time, offset: utc_offset };
    if is_last {
        cluster.suspect_removed_arrivals();
        cluster.nodes.hide_excuses_of_lost_nodes(&mut cluster.cib);
    }
    let (input, planned) =
        (cluster.plans.inputs.share(&cluster.cib), cluster.cib.plan(number, now));
    let record = cluster.saved_plan(now, reason, input, &planned);
    news.push(announcement(&record, &planned));
    cluster.plans.retire(&cluster.cib, record);
    let Ok(planned) = planned else { return };
    let Cluster { cib, plans, nodes, migrations, fencing, index, .. } = cluster;
    if is_last {
        duplicates::mark(&mut cib.xml, &planned.graph, &migrations.inquiries);
    }
    let input = Input { cib, now, policy: &*cib.policy };
    plans.transition =
        Some(Transition::of_plan(number, *index, now, planned, Some(input), Vec::new()));
    if is_last {
        fencing.note_planned_fencings(cib, plans, nodes);
    }
    cluster.advance(news);
}
