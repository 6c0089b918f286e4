//! Results of planned actions. Each unexpected one abandons its plan, and an interrupted action counts as failed.

use std::borrow::Cow;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::{fencings, monitors, progress};
use crate::cluster::event::What;
use crate::cluster::fencing::shared_disks::discount_late_pill;
use crate::cluster::levels::feature::Feature;
use crate::cluster::migrations::traces;
use crate::cluster::plans::action::{expected_code, instance};
use crate::cluster::refusal::Refusal;
use crate::cluster::status::recurring;
use crate::cluster::steps::migrations::settles_arrival;
use crate::cluster::steps::recording::{as_promotion, is_watching};
use crate::cluster::steps::results::{Ordered, announcement, self_reset};
use crate::cluster::{Cluster, status};
use crate::orders::{FENCE, OrderKey, Outcome, Report};

pub(super) fn report(
    cluster: &mut Cluster,
    node: &str,
    journal: u64,
    mut report: Report,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    cluster.count_report(node, journal, &report)?;
    if cluster.cib.has(Feature::FencesThroughDisks) {
        discount_late_pill(&cluster.cib, &cluster.plans, &mut report);
    }
    report.outcome.began_at = cluster.cib.time;
    status::bump(&mut cluster.cib.xml, "num_updates");
    if report.repeated {
        monitors::observe(cluster, node, &report, news);
    } else if let Some(ordered) = Ordered::find(&cluster.plans.transition, report.key) {
        result(cluster, node, &ordered, report.outcome, news);
    } else if let Some(late) = Ordered::find(&cluster.plans.previous, report.key) {
        record(cluster, node, &late, &report.outcome, news);
        cluster.interrupt(&format!("{} ended late", late.action.key), news);
    } else if report.task != FENCE || !cluster.cib.has(Feature::TakesOver) {
        progress::forget_for_probe(cluster, node, &report.resource, news);
        cluster.interrupt(&format!("{} of {} ended late", report.task, report.resource), news);
    }
    Ok(())
}

pub(super) fn give_up(
    cluster: &mut Cluster,
    key: OrderKey,
    reason: &str,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let ordered = Ordered::awaited(&cluster.plans, key)?;
    let outcome = Outcome { began_at: cluster.cib.time, ..Outcome::error(reason) };
    result(cluster, ordered.node(), &ordered, outcome, news);
    Ok(())
}

pub(super) fn fenced_itself(
    cluster: &mut Cluster,
    key: OrderKey,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let ordered = Ordered::awaited(&cluster.plans, key)?;
    let outcome = self_reset(&ordered, cluster.cib.time)?;
    result(cluster, ordered.node(), &ordered, outcome, news);
    Ok(())
}

pub(super) fn connection(
    cluster: &mut Cluster,
    key: OrderKey,
    outcome: Outcome,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let Ok(ordered) = Ordered::awaited(&cluster.plans, key) else {
        let node = cluster.nodes.lost_with_monitor(&cluster.cib, key)?;
        monitors::connection_lost(cluster, &node, news);
        return Ok(());
    };
    let node = ordered.connected_node()?;
    let cib = &mut cluster.cib;
    let succeeded = Feature::meaning(outcome.code, cib.level).0 == expected_code(&ordered.action);
    let task = ordered.action.to_task();
    let is_new =
        succeeded && task == Task::Start && status::connection_begins(&mut cib.xml, node, cib.time);
    if succeeded && task == Task::Stop {
        status::connection_ends(&mut cib.xml, node);
        cluster.nodes.remote = cib.remote_nodes_in_force();
    }
    result(
        cluster,
        ordered.node(),
        &ordered,
        Outcome { began_at: cluster.cib.time, ..outcome },
        news,
    );
    if is_new {
        cluster.interrupt(&format!("the connection to {node} is a new one"), news);
    }
    Ok(())
}

fn result(
    cluster: &mut Cluster,
    node: &str,
    ordered: &Ordered,
    outcome: Outcome,
    news: &mut Vec<What>,
) {
    let expected = record(cluster, node, ordered, &outcome, news);
    let Some(plan) = &mut cluster.plans.transition else { return };
    plan.confirm(ordered.synapse, expected);
    let (done, reason) = announcement(node, ordered, outcome, expected);
    news.push(done);
    let Cluster { cib, nodes, fencing, .. } = cluster;
    let gives_up = !expected
        && cib.has(Feature::GivesUpFencing)
        && fencing.gives_up_fencing(cib, nodes, &ordered.action);
    if gives_up && cib.has(Feature::FencesOnRequest) {
        fencing.withdraw_request(cib, nodes, &ordered.action);
    }
    if expected || gives_up {
        cluster.advance(news);
    } else {
        cluster.interrupt(&reason, news);
    }
}

/// Writes a result to the status. Returns whether it is the expected one.
fn record(
    cluster: &mut Cluster,
    node: &str,
    ordered: &Ordered,
    outcome: &Outcome,
    news: &mut Vec<What>,
) -> bool {
    let (action, cib) = (&ordered.action, &mut cluster.cib);
    let success = Feature::meaning(outcome.code, cib.level).0 == expected_code(action);
    let is_late = cluster.nodes.is_earlier_life(node, ordered.order);
    match (action.kind, action.to_task(), instance(action)) {
        (GraphActionKind::Cluster, Task::Fence, _) => {
            return fencings::ended(cluster, node, (action, ordered.order), outcome, news);
        }
        (GraphActionKind::Cluster, Task::Shutdown, _)
            if success && !(is_late && cib.has(Feature::IgnoresLateShutdowns)) =>
        {
            status::node_is_expected_down(&mut cib.xml, node);
        }
        (GraphActionKind::Resource, ..)
            if is_late && (success || cib.has(Feature::ForgetsEarlierLives)) => {}
        (_, Task::Delete | Task::LrmDelete, Some(resource)) if success => {
            status::forget_resource(&mut cib.xml, node, resource);
        }
        (GraphActionKind::Resource, Task::Cancel, Some(resource)) if success => {
            recurring::forget(&mut cib.xml, node, resource, &action.key);
        }
        (GraphActionKind::Resource, _, Some(resource)) => {
            let needs_history = history_needed_since(action, success).is_some_and(|it| cib.has(it));
            if !needs_history || status::is_role_known(cib, node, resource) {
                record_entry(cluster, (node, resource), ordered, outcome, success);
            }
        }
        _ => {}
    }
    success
}

/// The feature from which on a result is dropped if it would be the only entry of its history.
fn history_needed_since(action: &GraphAction, success: bool) -> Option<Feature> {
    match action.to_task() {
        Task::Reload | Task::ReloadAgent if success => Some(Feature::ReloadsKeepRoles),
        Task::Notify => Some(Feature::ProbesAfterCleanup),
        Task::Monitor if success && is_watching(action) => Some(Feature::ProbesAfterCleanup),
        _ => None,
    }
}

fn record_entry(
    cluster: &mut Cluster,
    (node, resource): (&str, &str),
    Ordered { action, order, .. }: &Ordered,
    outcome: &Outcome,
    success: bool,
) {
    let Cluster { cib, plans, migrations, .. } = cluster;
    let task = action.to_task();
    if task == Task::MigrateTo {
        migrations.expect_arrival(action);
    } else if settles_arrival(action, outcome.code) {
        migrations.arrivals.remove(&(node.to_owned(), resource.to_owned()));
    }
    let promotion =
        as_promotion(cib, node, resource, action).filter(|_| cib.has(Feature::ReloadsKeepRoles));
    let recorded = promotion.map_or(Cow::Borrowed(action), Cow::Owned);
    cib.record(&recorded, &cib.reported_result(node, action, *order, outcome));
    if task == Task::MigrateTo {
        traces::forget_earlier_arrivals(&mut cib.xml, node, resource);
    }
    if success && task == Task::Stop {
        traces::forget_if_complete(&mut cib.xml, node, resource, order.transition);
    }
    if !success {
        plans.count_failure(cib, (node, resource), action, outcome);
    }
}
