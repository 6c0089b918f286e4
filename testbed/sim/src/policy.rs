//! The engine of the controllers: the real one, or one that a planted bug asks in the wrong way.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use lockstep_consensus::random::Random;
use lockstep_engine::encode;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::{Document, Rewriter};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::cluster::plan::prospects::Prospects;
use lockstep_model::policy::{Engine, Replanner};

use super::bugs::Bug;
use super::world::MachineId;

/// A machine's date, for a policy that should not look at it.
#[derive(Clone, Debug, Default)]
pub struct SharedClock(Arc<AtomicI64>);

impl SharedClock {
    pub fn set(&self, at: i64) {
        self.0.store(at, Ordering::Relaxed);
    }
}

/// Runs in which the controllers share their plans, per thousand.
const SHARING: u64 = 900;

/// The plans of a run by their inputs, so that each is computed once.
/// In the other runs, every controller plans with its own kept results, and their digests have to agree.
#[derive(Clone, Debug, Default)]
pub struct SharedPlans(Arc<Mutex<BTreeMap<PlanInput, Result<Planned, String>>>>);

/// The number of a plan, its time with the zone, and the CIB.
type PlanInput = (u64, i64, i32, Arc<str>);

impl SharedPlans {
    /// The empty store of a run, if its seed says that plans are shared.
    pub(crate) fn of(seed: u64) -> Option<Self> {
        Random::new(seed ^ 0x05a4_ed00).per_mille(SHARING).then(Self::default)
    }
}

/// The policy of a machine's controller.
pub fn of(
    bug: Option<Bug>,
    machine: MachineId,
    clock: &SharedClock,
    plans: Option<SharedPlans>,
) -> Box<dyn Policy> {
    match bug {
        Some(Bug::LocalClock) => Box::new(LocalClock(clock.clone())),
        Some(Bug::StartBeforeFencing) => Box::new(Changed(without_waiting_for_fencing)),
        Some(Bug::ForgetPromotion) => Box::new(ForgetfulOfPromotion),
        Some(Bug::UnstablePlan) if machine == 0 => Box::new(Changed(in_another_order)),
        _ => Box::new(Sharing { bug, ..Sharing::new(Replanner::default(), plans) }),
    }
}

/// Takes a plan from another controller that has had exactly the same input.
pub(crate) struct Sharing<P> {
    own: P,
    plans: Option<SharedPlans>,
    inputs: Mutex<Rewriter>,
    bug: Option<Bug>,
}

impl<P> Sharing<P> {
    pub(crate) fn new(own: P, plans: Option<SharedPlans>) -> Self {
        Self { own, plans, inputs: Mutex::default(), bug: None }
    }
}

#[deny(clippy::missing_trait_methods)]
impl<P: Policy> Policy for Sharing<P> {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        let plan = || self.own.plan(cib, transition, now);
        let Some(SharedPlans(plans)) = &self.plans else {
            return plan();
        };
        let text = self.inputs.lock().unwrap_or_else(PoisonError::into_inner).write(cib);
        let input = (transition, now.seconds, now.offset, text);
        let mut plans = plans.lock().unwrap_or_else(PoisonError::into_inner);
        let mut planned = plans.entry(input).or_insert_with(plan).clone()?;
        if self.bug == Some(Bug::NoPlanAfterDeletion) {
            let graphs = plans.values().flatten().map(|earlier| &earlier.graph);
            let previous = graphs.filter(|graph| graph.attributes.transition_id + 1 == transition);
            if previous.flat_map(|graph| &graph.synapses).any(|one| one.action.task == "delete") {
                planned.graph.synapses.clear();
            }
        }
        Ok(planned)
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.own.record(cib, action, result);
        if self.bug == Some(Bug::DoubtAbsence) {
            doubt_absences(cib);
        }
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.own.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        self.own.remote_nodes(cib)
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        self.own.ample_nodes(cib, now, arrivals)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        self.own.migratable(cib)
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        self.own.independent_clones(cib, now)
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        self.own.comes_to_rest(cib, now)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        self.own.prospects(cib, now)
    }
}

/// Turns each "not installed" into an error, after which the service may run. A cleanup of version 0.1 read it so.
fn doubt_absences(cib: &mut Document) {
    let is_absence = |entry: &_| cib.attr(*entry, "rc-code") == Some("5");
    for entry in Vec::from_iter(cib.descendants(cib.root()).filter(is_absence)) {
        cib.set_attr(entry, "rc-code", "1");
        cib.set_attr(entry, "op-status", "0");
    }
}

/// Plans with the machine's own clock.
struct LocalClock(SharedClock);

impl Policy for LocalClock {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        let seconds = self.0.0.load(Ordering::Relaxed);
        Engine.plan(cib, transition, Timestamp { seconds, ..now })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        Engine.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        Engine.record_fencing(cib, node, operation);
    }
}

/// Writes each reload down as Pacemaker does.
struct ForgetfulOfPromotion;

impl Policy for ForgetfulOfPromotion {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        Changed(without_limits).plan(cib, transition, now)
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        let mut action = action.clone();
        if action.key.contains("_reload-agent_") {
            "reload-agent".clone_into(&mut action.task);
        }
        Engine.record(cib, &action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        Engine.record_fencing(cib, node, operation);
    }
}

/// Makes something else of the engine's graphs.
struct Changed(fn(&mut Graph));

impl Policy for Changed {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        let mut graph = Engine.plan(cib, transition, now)?.graph;
        self.0(&mut graph);
        let digest = encode::digest(&graph).0;
        Ok(Planned { graph, digest })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        Engine.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        Engine.record_fencing(cib, node, operation);
    }
}

/// Lets the ledger grant every claim. It would make a wrong plan harmless otherwise, and no check would be tried.
fn without_limits(graph: &mut Graph) {
    for action in graph.synapses.iter_mut().map(|synapse| &mut synapse.action) {
        let limit = match action.task.as_str() {
            "start" => "CRM_meta_clone_max",
            "promote" => "CRM_meta_promoted_max",
            _ => continue,
        };
        action.attributes.retain(|(name, _)| name != limit);
        action.attributes.push((limit.to_owned(), u32::MAX.to_string()));
        action.attributes.sort();
    }
}

fn without_waiting_for_fencing(graph: &mut Graph) {
    without_limits(graph);
    let is_fencing =
        |action: &GraphAction| action.task == "stonith" || action.task.starts_with("stonith_");
    let fencing: Vec<bool> =
        graph.synapses.iter().map(|synapse| is_fencing(&synapse.action)).collect();
    for synapse in &mut graph.synapses {
        synapse.inputs.retain(|input| !fencing.get(*input as usize).copied().unwrap_or(false));
    }
}

fn in_another_order(graph: &mut Graph) {
    let ids: Vec<u32> = graph.synapses.iter().map(|s| s.action.id).collect();
    if let [.., a, b] = ids.as_slice() {
        let last = graph.synapses.len() - 1;
        graph.synapses[last].action.id = *a;
        graph.synapses[last - 1].action.id = *b;
    }
}
