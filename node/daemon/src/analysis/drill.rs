//! Drills: plays failures through before they happen, and predicts their outcome.
//!
//! A [`Baseline`] is a cluster with nothing left to do. [`Baseline::play`] copies it, lets the faults of a [`Scenario`]
//! strike, and carries out plans in virtual time, until no further plan is due. The steps of the leader, the waits of its
//! dispatcher, the choice of fence devices and the plans without a quorum are the real ones. Only the agents are
//! modelled: they succeed unless a check has found a defect, and take as long as they did last time.
//!
//! Nothing here does I/O or reads a clock.

mod durations;
pub mod impact;
mod play;
mod preview;
mod quorum;
pub mod reserve;
pub mod saved;
mod scenario;
mod services;
#[cfg(test)]
mod tests;
mod timeline;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::config::{NodeKind, ResolveError};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

pub use preview::preview;
pub use preview::preview_retirement;
pub use preview::preview_steps;
pub(crate) use preview::rehearse;
pub use scenario::Scenario;
pub use scenario::{AgentFailure, Fault, TimedFault};

use lockstep_model::checks;
use lockstep_model::cluster::Refusal;
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::cluster::sandbox::{self, Sandbox};
use lockstep_model::cluster::status;
use lockstep_model::cluster::view::Role;
use lockstep_model::controller::forecast::obstacle_to_fencing;
use lockstep_model::known_agents::Fact;
use lockstep_model::policy::{Engine, Replanner};

use super::replication::Replication;
use crate::api::types::{Drill, DrillConditions, LostService};
use play::Play;
use services::{Service, Services};

/// Why a drill cannot be played.
#[derive(Clone, Debug, thiserror::Error)]
pub enum DrillError {
    /// The engine refuses the configuration.
    #[error(transparent)]
    Config(#[from] ResolveError),
    /// The failure names something that cannot fail.
    #[error(
        "'{0}' is not an online machine, an attribute of machines (rack=7), a running service or a saved incident"
    )]
    Unknown(String),
    /// The engine has a bug.
    #[error("the engine failed on this CIB: please report it")]
    Engine,
}

/// The state of a cluster from which drills start.
pub struct Baseline {
    sandbox: Sandbox,
    /// The engine's view of the sandbox.
    observed: lockstep_engine::Cluster,
    services: Services,
    /// What checks have found, by node and service.
    defects: BTreeMap<(String, String), checks::Verdict>,
    /// The nodes of the replicas that their agents bar from promotion, by service. They stay so.
    barred: BTreeMap<String, BTreeSet<String>>,
    /// The services whose primaries confirm no write without a replica.
    synchronous: BTreeSet<String>,
    /// The voters that have shut down while the cluster settled.
    departed: BTreeSet<String>,
    conditions: DrillConditions,
    now: Timestamp,
}

impl Baseline {
    /// The cluster of a CIB, once it has done what is left to do. Without a status section, all nodes are started first.
    ///
    /// # Errors
    /// If the engine cannot plan for the CIB.
    pub fn new(
        mut cib: Document,
        now: Timestamp,
        conditions: DrillConditions,
    ) -> Result<Self, DrillError> {
        let is_cold = places::node_states(&cib).next().is_none();
        if is_cold {
            start_nodes(&mut cib, now);
        }
        let mut given = Self::unsettled(cib, now, conditions)?;
        if is_cold {
            given.services.expect_promotions(&Services::default());
        }
        catching(|| {
            let mut sandbox = Play::new(&given).into_settled()?;
            // Settling takes no time.
            sandbox.set_clock(now.seconds);
            let observed = lockstep_engine::Cluster::read(sandbox.cluster().cib(), now)?;
            let departed = quorum::departed(&given.conditions.voters, [&given.sandbox, &sandbox]);
            let mut services = Services::of(&observed.state);
            services.add_doubtful(&observed.state, sandbox.cluster());
            Ok(Self { services, sandbox, observed, departed, ..given })
        })
    }

    /// The cluster exactly as the CIB has it. What is left to do becomes part of each drill.
    pub(crate) fn unsettled(
        cib: Document,
        now: Timestamp,
        mut conditions: DrillConditions,
    ) -> Result<Self, DrillError> {
        catching(|| {
            let observed = lockstep_engine::Cluster::read(&cib, now)?;
            let state = &observed.state;
            if conditions.voters.is_empty() {
                let nodes = state.nodes.enumerate();
                for (id, node) in nodes.filter(|(_, node)| node.kind == NodeKind::Cluster) {
                    conditions.voters.insert(node.name.clone());
                    let is_silent = !state.node_states[id].online;
                    conditions.silent.extend(is_silent.then(|| node.name.clone()));
                }
            }
            // The controller of a node that has just left may still answer.
            let have_left =
                conditions.voters.iter().filter(|voter| status::has_left_in_order(&cib, voter));
            conditions.silent.extend(have_left.cloned());
            conditions.learn_from_status(&cib);
            let defects = checks::of_services(&cib);
            let replications = Replication::all(&cib, &observed, now);
            let barred = barred_replicas(&replications);
            let awaiting = replications.into_iter().filter(|it| it.has(Fact::AwaitsReplicas));
            let synchronous = awaiting.flat_map(|it| it.primitives).collect();
            // The plans of all drills differ little, so they share what the engine keeps.
            let policy = Arc::new(Replanner::default());
            let sandbox = Sandbox::new(cib, state, now, conditions.voters.len(), policy);
            let (services, departed) = (Services::of(state), BTreeSet::new());
            Ok(Self {
                services,
                defects,
                barred,
                synchronous,
                departed,
                sandbox,
                observed,
                conditions,
                now,
            })
        })
    }

    /// Plays a failure to its end.
    ///
    /// # Errors
    /// If the engine cannot plan for a state on the way.
    pub fn play(&self, scenario: &Scenario) -> Result<Drill, DrillError> {
        catching(|| Play::new(self).run(scenario))
    }

    /// The online cluster nodes that could not be fenced, each with the reason. Without any device nothing runs, which
    /// is a problem of its own.
    pub(crate) fn unfenceable(&self) -> BTreeMap<String, String> {
        let (options, state) = (&self.observed.config.options, &self.observed.state);
        let members: Vec<&str> = status::members(self.cib()).collect();
        if !options.fencing_enabled || !state.have_fencing || members.len() < 2 {
            return BTreeMap::new();
        }
        let obstacle = |node: &str| {
            Some((node.to_owned(), obstacle_to_fencing(self.sandbox.cluster(), node)?))
        };
        // A node only announces its watchdog when it is back.
        let cluster = self.sandbox.cluster();
        let by_itself = cluster.counts_on_watchdogs().is_some() || cluster.has_shared_disks();
        let is_judged = |node: &&str| !by_itself || status::is_expected(self.cib(), node);
        members.into_iter().filter(is_judged).filter_map(obstacle).collect()
    }

    /// Why a service has nothing but its primary and barred replicas; `None` if it has more, or no such replica.
    fn why_unreplicated(&self, service: &Service) -> Option<String> {
        let barred = self.barred.get(&service.name).filter(|_| service.role() == Role::Promoted)?;
        let instances = service.instances.iter().map(|((node, _), role)| (node, *role));
        let (unsound, sound): (Vec<_>, Vec<_>) =
            instances.partition(|(node, role)| *role < Role::Promoted && barred.contains(*node));
        (sound.len() == 1 && !unsound.is_empty()).then(|| {
            format!("its agent bars it from promotion on {}", listed(unsound.iter().map(|it| it.0)))
        })
    }

    fn cib(&self) -> &Document {
        self.sandbox.cluster().cib()
    }

    /// The machines that can be lost, witnesses last. A guest is not a machine: it fails as a service.
    fn machines(&self) -> Vec<&str> {
        let state = &self.observed.state;
        let is_up =
            |id: &&_| state.node_states[**id].online && state.nodes[**id].kind != NodeKind::Guest;
        let mut machines: Vec<&str> = state
            .nodes_by_name
            .iter()
            .filter(is_up)
            .map(|id| state.nodes[*id].name.as_str())
            .collect();
        let nodes: BTreeSet<&str> = state.nodes.iter().map(|node| node.name.as_str()).collect();
        let answering = self.conditions.voters.difference(&self.conditions.silent);
        machines.extend(answering.map(String::as_str).filter(|voter| !nodes.contains(voter)));
        machines
    }
}

fn barred_replicas(all: &[Replication]) -> BTreeMap<String, BTreeSet<String>> {
    let services = all.iter().flat_map(|it| {
        let nodes = BTreeSet::from_iter(it.barred().map(|replica| replica.node.clone()));
        it.primitives.iter().map(move |id| (id.clone(), nodes.clone()))
    });
    services.collect()
}

/// The services that would stay down if only these nodes went on, and all others counted as switched off.
///
/// # Errors
/// If the engine cannot plan for the CIB.
pub fn lost_in_take_over(
    mut cib: Document,
    remaining: &BTreeSet<String>,
    now: Timestamp,
) -> Result<Vec<LostService>, DrillError> {
    cib.set_attr(cib.root(), "have-quorum", "1");
    let conditions = DrillConditions { voters: remaining.clone(), ..DrillConditions::default() };
    let baseline = Baseline::unsettled(cib, now, conditions)?;
    let nodes = baseline.observed.state.nodes.iter().filter(|it| it.kind != NodeKind::Guest);
    let gone = nodes.map(|it| it.name.as_str()).filter(|it| !remaining.contains(*it));
    catching(|| Play::new(&baseline).without(gone))
}

/// The CIB that a cluster would have after its configuration was replaced by that of `new`.
pub fn with_configuration(cib: &Document, new: &Document) -> Document {
    try_configuration(cib, new).unwrap_or_else(|_| cib.clone())
}

/// The same, or why the cluster would refuse that configuration.
pub fn try_configuration(cib: &Document, new: &Document) -> Result<Document, Refusal> {
    sandbox::reconfigured(cib, new, Arc::new(Engine))
}

fn start_nodes(cib: &mut Document, now: Timestamp) {
    cib.set_attr(cib.root(), "have-quorum", "1");
    for name in status::node_names(cib) {
        let id = status::node_id(cib, &name).unwrap_or_default();
        status::node_joined(cib, &id, &name, now.seconds, true);
    }
}

/// Turns a panic into an error: a state that never happened must not stop a controller.
fn catching<T>(work: impl FnOnce() -> Result<T, DrillError>) -> Result<T, DrillError> {
    guarded(work).unwrap_or(Err(DrillError::Engine))
}

/// Names in a sentence: `n1, n2 and n3`. A long list ends with the number of the others.
pub fn listed<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> String {
    const MOST: usize = 6;
    let mut names: Vec<String> = names.into_iter().map(|name| name.as_ref().to_owned()).collect();
    if names.len() > MOST {
        let others = names.split_off(MOST - 1);
        names.push(format!("{} more", others.len()));
    }
    lockstep_base::text::listed(&names)
}

/// A duration for people, not more precise than a prediction is.
pub fn duration_text(ms: u64) -> String {
    match ms {
        ..9_950 => {
            let tenths = ((ms + 50) / 100).max(1);
            format!("{}.{} s", tenths / 10, tenths % 10).replace(".0", "")
        }
        9_950..600_000 => format!("{} s", (ms + 500) / 1000),
        _ => format!("{} min", ms / 60_000),
    }
}
