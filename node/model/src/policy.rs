//! Connects the replicated state to the engine.
//!
//! No other module of the controllers calls the engine's passes. [`Engine`] implements [`Policy`].
//! Real controllers use [`Replanner`], which reuses results for the next plan. [`admit`] checks a
//! configuration before it is proposed.

mod admission;
mod capacity;
mod clones;
mod environment;
pub mod fence_devices;
mod outlook;
mod requested;
pub mod strategy;
pub mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use lockstep_engine::config::{ResolveError, Variant, may_have_connections, resolve};
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::{Document, names};
use lockstep_engine::record::{OperationResult, record_fencing, record_operation};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Input, Planner, encode, plan};

use crate::cluster::plan::policy::{ActionResult, Planned, Policy, Reached, guarded};
use crate::cluster::plan::prospects::Prospects;
use crate::cluster::status;

pub use admission::outside_own_schema;
pub use admission::{Admitted, LACKS_FENCING, NotAdmitted, Note, admit, lacks_fencing, unusable};
pub use outlook::next_nodes;

/// The value of `crm-debug-origin` for results that Lockstep writes.
const ORIGIN: &str = "lockstep";
/// The message for a bug in the engine.
const FAILED: &str = "the engine failed on this CIB: please report it";

/// The engine itself.
#[derive(Clone, Copy, Debug, Default)]
pub struct Engine;

impl Policy for Engine {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        planned(transition, cib, || Ok(plan(&Input { cib, now })?.graph))
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        let node = &result.node;
        let resource = action.primitive.as_ref().map(|primitive| &*primitive.id);
        let result = OperationResult {
            rc: result.rc,
            op_status: result.op_status,
            expected_rc: result.expected_rc,
            exit_reason: result.exit_reason.clone(),
            // An operation that has not ended has no call number yet.
            call_id: (result.op_status == -1).then_some(-1),
            transition: result.transition_key.clone(),
            last_rc_change: result.last_rc_change,
            exec_time_ms: result.exec_ms,
            queue_time_ms: result.queue_ms,
            origin: ORIGIN.to_owned(),
            restart_for: result.restart_for.clone(),
        };
        // The only error is an action without a resource or node, which has no history.
        record_or_forget(cib, node, resource, |cib| {
            let _ = record_operation(cib, action, &result);
        });
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        // If this fails, the node is fenced again.
        guarded(|| record_fencing(cib, node, operation, ORIGIN));
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        if !may_have_connections(cib) {
            return BTreeMap::new();
        }
        // The list of nodes does not depend on the time, so the controllers may ask at different
        // times.
        let resolved = guarded(|| resolve(cib, Timestamp::utc(0)).ok()).flatten();
        let Some((_, roster)) = resolved else {
            return BTreeMap::new();
        };
        let resources = &roster.resources;
        let reached = resources.iter().filter_map(|connection| {
            let node = &roster.nodes[connection.connection_to?];
            let parent = connection.parent.map(|parent| &resources[parent].variant);
            let reached = match (connection.launcher, parent) {
                (None, _) => Reached::Remote,
                (Some(_), Some(Variant::Bundle(_))) => Reached::Container,
                (Some(_), _) => Reached::Guest,
            };
            Some((node.name.clone(), reached))
        });
        reached.collect()
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        let ample = || Some(capacity::ample_nodes(&Cluster::read(cib, now).ok()?, arrivals));
        guarded(ample).flatten().unwrap_or_default()
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        // Most clusters have none, and their recoveries should not wait for this answer.
        let configuration = cib.child(cib.root(), "configuration").into_iter();
        let mut elements = configuration.flat_map(|all| cib.descendants(all));
        let is_mentioned =
            elements.any(|one| cib.attr_by(one, names::NAME) == Some("allow-migrate"));
        let resolved = is_mentioned.then(|| guarded(|| resolve(cib, Timestamp::utc(0)).ok())?);
        let Some((_, roster)) = resolved.flatten() else {
            return BTreeSet::new();
        };
        let migratable = roster.resources.iter().filter(|resource| {
            let is_single = resource.parent.is_none_or(|parent| {
                let parent = &roster.resources[parent];
                matches!(parent.variant, Variant::Group(_)) && parent.parent.is_none()
            });
            resource.meta.allow_migrate
                && resource.agent().is_some()
                && !resource.remote_connection
                && is_single
        });
        migratable.map(|resource| resource.id.clone()).collect()
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        guarded(|| clones::independent(cib, now)).flatten().unwrap_or_default()
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        guarded(|| outlook::comes_to_rest(cib, now)).unwrap_or(false)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        guarded(|| outlook::prospects(cib, now)).flatten().unwrap_or_default()
    }
}

/// Computes the graph of a transition.
fn planned(
    transition: u64,
    cib: &Document,
    make: impl FnOnce() -> Result<Graph, ResolveError>,
) -> Result<Planned, String> {
    let planned = guarded(|| {
        let mut graph = make().map_err(|error| error.to_string())?;
        graph.attributes.transition_id = transition;
        requested::add_resets_without_resources(&mut graph, cib);
        requested::add_fencing(&mut graph, cib);
        requested::add_pending_requests(&mut graph, cib);
        let digest = encode::digest(&graph).0;
        Ok(Planned { graph, digest })
    });
    planned.unwrap_or_else(|| Err(FAILED.to_owned()))
}

/// The engine with results kept from the last plan. It makes the same plans faster, so controllers
/// agree however long each of them has been running.
#[derive(Debug, Default)]
pub struct Replanner {
    planner: Mutex<Planner>,
}

#[deny(clippy::missing_trait_methods)]
impl Policy for Replanner {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        planned(transition, cib, || {
            let input = Input { cib, now };
            let again = guarded(|| {
                let mut planner = self.planner.lock().unwrap_or_else(PoisonError::into_inner);
                // Removed from its place, so that a state left behind by a panic is not used again.
                let mut kept = std::mem::take(&mut *planner);
                let graph = kept.plan(&input).cloned();
                *planner = kept;
                graph
            });
            // A bug in the kept results must not prevent plans.
            again.unwrap_or_else(|| Ok(plan(&input)?.graph))
        })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        Engine.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        Engine.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        Engine.remote_nodes(cib)
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        Engine.ample_nodes(cib, now, arrivals)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        Engine.migratable(cib)
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        Engine.independent_clones(cib, now)
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        Engine.comes_to_rest(cib, now)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        Engine.prospects(cib, now)
    }
}

/// Records a result. If that fails, deletes the resource's history, so that the resource is probed.
fn record_or_forget(
    cib: &mut Document,
    node: &str,
    resource: Option<&str>,
    record: impl FnOnce(&mut Document),
) {
    if guarded(|| record(cib)).is_none()
        && let Some(resource) = resource
    {
        status::forget_resource(cib, node, resource);
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn a_result_that_the_engine_cannot_record_is_looked_up() {
        let text = br#"<cib><configuration/><status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
            <lrm_resource id="db"><lrm_rsc_op id="db_last_0" operation="stop"/></lrm_resource>
            <lrm_resource id="vip"><lrm_rsc_op id="vip_last_0" operation="start"/></lrm_resource>
            </lrm_resources></lrm></node_state></status></cib>"#;
        let mut cib = Document::parse(text, &Limits::default()).expect("a document");
        record_or_forget(&mut cib, "n1", Some("db"), |_| panic!("a bug"));
        assert_eq!(status::resource_history(&cib, "n1", "db"), None);
        assert!(status::resource_history(&cib, "n1", "vip").is_some());
    }
}
