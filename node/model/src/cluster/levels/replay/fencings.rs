//! Fencings. Each successful one counts, whatever its proof is.

use lockstep_engine::graph::GraphAction;

use super::{nodes, progress};
use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::access::let_in;
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::action::expected_code;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::attributes;
use crate::cluster::steps::fencing::{EndedFencing, operation_of};
use crate::orders::{OrderKey, Outcome};

/// Applies the result of a plan's fencing that the node `by` has carried out. Returns whether it has succeeded.
pub(super) fn ended(
    cluster: &mut Cluster,
    by: &str,
    (action, order): (&GraphAction, OrderKey),
    outcome: &Outcome,
    news: &mut Vec<What>,
) -> bool {
    let succeeded = Feature::meaning(outcome.code, cluster.cib.level).0 == expected_code(action);
    let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
        return succeeded;
    };
    let is_late = cluster.nodes.is_earlier_life(target, order)
        && (succeeded || cluster.cib.has(Feature::ForgetsEarlierLives));
    if succeeded && !is_late {
        cluster.fencing.failures.remove(target);
        let operation = operation_of(action);
        if operation.eq_ignore_ascii_case("on") && cluster.cib.has(Feature::LetsNodesIn) {
            let_in(&mut cluster.cib, target, order);
        } else {
            show_as_fenced(cluster, target, operation, news);
            if let Some(record) = cluster.nodes.records.get_mut(target) {
                record.online = false;
            }
            cluster.count_planned_fencing(target, action, &outcome.reason, news);
        }
    }
    cluster.record_fencing(by, target, EndedFencing { action, outcome, succeeded, is_late });
    succeeded
}

pub(super) fn switched_off(
    cluster: &mut Cluster,
    incarnation: u64,
    fencing: FencingRecord,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let node = fencing.target.clone();
    if cluster.nodes.record_of_process(&node, incarnation)?.online {
        nodes::lost(cluster, &node, incarnation, false, news)?;
    }
    if cluster.cib.has(Feature::EndsFencingLoops) {
        cluster.fencing.note_take_over(&cluster.cib, &node);
    }
    cluster.announce_switch_off(&fencing, news);
    show_as_fenced(cluster, &node, &fencing.action, news);
    cluster.record_switch_off(fencing, true, news);
    Ok(())
}

pub(super) fn confirm_down(
    cluster: &mut Cluster,
    node: String,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    cluster.expect_absence(&node)?;
    show_as_fenced(cluster, &node, "off", news);
    cluster.record_confirmation(node, news);
    Ok(())
}

fn show_as_fenced(cluster: &mut Cluster, node: &str, operation: &str, news: &mut Vec<What>) {
    let goes = !operation.eq_ignore_ascii_case("on");
    if goes && nodes::before_forgetting(cluster, node, news) {
        cluster.interrupt(&format!("the services of the fenced {node} may have migrated"), news);
    }
    cluster.cib.policy.record_fencing(&mut cluster.cib.xml, node, operation);
    if goes {
        attributes::take_back(&mut cluster.cib.xml, node, false);
        cluster.migrations.arrivals.retain(|(target, _), _| target != node);
        progress::remote_is_down(cluster, node);
    }
}
