//! Makes plans in several passes.
//!
//! Each pass is a module that reads the results of earlier ones. [`Cluster`] runs them in this
//! order:
//!
//! 1. [`config`] reads the configuration.
//! 2. [`state`] reads the observed state from the status section.
//! 3. [`constraint`] reads the constraints.
//! 4. [`assign`] assigns resources to nodes, and chooses their roles.
//! 5. [`act`] creates the actions that lead to these roles, and [`relate`] orders them.
//! 6. [`settle`] decides which actions are required and which can run.
//! 7. [`graph`] selects the actions that are carried out.
//!
//! The other modules contain what several passes use: [`world`] (their common input), [`score`],
//! [`task`] and [`draft`] (the actions under construction). [`Planner`] plans repeatedly for the
//! same cluster, and [`rearrange`] finds migrations that improve it. `lib.rs` defines the public names.

pub mod act;
pub mod assign;
pub mod config;
pub mod constraint;
pub(crate) mod draft;
pub mod graph;
mod planner;
pub mod rearrange;
pub(crate) mod relate;
pub(crate) mod score;
pub mod settle;
pub mod state;
pub mod task;
pub mod world;

use std::collections::BTreeSet;

use crate::base::time::Timestamp;
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::Document;
use act::ActCache;
use assign::Placement;
use config::{Config, ResolveError};
use constraint::Constraints;
use graph::{Graph, Transition};
use score::Ledger;
use state::State;
use world::World;

pub use planner::Planner;

/// The input of a plan.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    /// Configuration and observed state.
    pub cib: &'a Document,
    /// The time for which the plan is made.
    pub now: Timestamp,
}

/// A plan with the decisions that led to it.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The actions to carry out, and their order.
    pub graph: Graph,
    /// The decisions that the graph is based on.
    pub decided: Decided,
    /// Messages about the input, in the order found.
    pub diagnostics: Vec<Diagnostic>,
}

/// All decisions for a cluster, without the attributes of actions in the graph.
#[derive(Clone, Debug)]
pub struct Decided {
    pub constraints: Constraints,
    /// The node and role of every resource.
    pub placement: Placement,
    /// All actions, with their verdicts and the reasons.
    pub transition: Transition,
}

impl Decided {
    /// Adds the attributes of actions, and returns the graph with diagnostics about parameters.
    /// Document, cluster and time must be the same as for the decisions.
    #[must_use]
    pub fn describe(
        &self,
        cib: &Document,
        cluster: &Cluster,
        now: Timestamp,
    ) -> (Graph, Vec<Diagnostic>) {
        let world = cluster.world(cib, &self.constraints, now);
        graph::describe(world, &self.placement, &self.transition)
    }
}

/// Makes a plan.
///
/// # Errors
/// If the configuration is invalid.
pub fn plan(input: &Input<'_>) -> Result<Plan, ResolveError> {
    Ok(Cluster::read(input.cib, input.now)?.plan(input.cib, input.now))
}

/// The configuration and observed state of a cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub config: Config,
    pub state: State,
}

impl Cluster {
    /// Reads a cluster from a CIB.
    ///
    /// # Errors
    /// If the configuration is invalid.
    pub fn read(cib: &Document, now: Timestamp) -> Result<Cluster, ResolveError> {
        let (config, roster) = config::resolve(cib, now)?;
        let state = state::unpack(cib, &config, roster, now);
        Ok(Cluster { config, state })
    }

    /// Makes a plan for this cluster.
    #[must_use]
    pub fn plan(&self, cib: &Document, now: Timestamp) -> Plan {
        self.complete(cib, now, self.decide(cib, now))
    }

    /// Adds the graph and the diagnostics of all passes to the decisions.
    fn complete(&self, cib: &Document, now: Timestamp, decided: Decided) -> Plan {
        let (graph, described) = decided.describe(cib, self, now);
        let diagnostics = [
            &self.config.diagnostics,
            &self.state.diagnostics,
            &decided.constraints.diagnostics,
            &decided.placement.diagnostics,
            &decided.transition.draft.diagnostics,
            &described,
        ];
        let diagnostics = diagnostics.into_iter().flatten().cloned().collect();
        Plan { graph, decided, diagnostics }
    }

    /// Runs all passes except the one that writes the graph.
    #[must_use]
    pub fn decide(&self, cib: &Document, now: Timestamp) -> Decided {
        self.decide_into(cib, now, Ledger::default())
    }

    /// Like [`Cluster::decide`], and records all score changes in the ledger for `explain`.
    #[must_use]
    pub fn decide_with_ledger(&self, cib: &Document, now: Timestamp) -> Decided {
        self.decide_into(cib, now, Ledger::recording())
    }

    fn decide_into(&self, cib: &Document, now: Timestamp, ledger: Ledger) -> Decided {
        let constraints = constraint::unpack(cib, &self.config, &self.state, now);
        self.decide_within(constraints, cib, now, ledger, &mut ActCache::default())
    }

    fn decide_within(
        &self,
        constraints: Constraints,
        cib: &Document,
        now: Timestamp,
        ledger: Ledger,
        cache: &mut ActCache,
    ) -> Decided {
        let world = self.world(cib, &constraints, now);
        let placement = assign::assign_into(world, ledger);
        let draft = act::act_with_cache(world, &placement, cache);
        let settled = settle::settle(world, &placement, draft);
        let transition = graph::select(world, &placement, settled);
        Decided { constraints, placement, transition }
    }

    /// The input of the passes after [`constraint`].
    #[must_use]
    pub fn world<'a>(
        &'a self,
        document: &'a Document,
        constraints: &'a Constraints,
        now: Timestamp,
    ) -> World<'a> {
        World { document, config: &self.config, state: &self.state, constraints, now }
    }

    /// The ids of all resources, and their names in histories.
    #[must_use]
    pub fn resource_names(&self) -> BTreeSet<&str> {
        let ids = self.state.resources.iter().map(|resource| resource.id.as_str());
        let history =
            self.state.resource_states.iter().filter_map(|state| state.history_id.as_deref());
        ids.chain(history).collect()
    }
}
