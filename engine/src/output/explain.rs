//! Explains a plan: why a resource runs on one node and not on another, why an action happens or
//! cannot happen.
//!
//! Nothing is decided or guessed here. The passes record their reasons while they plan: score
//! changes in the ledger, notes on operation histories, the first reason for an action
//! ([`crate::plan::task::Need`]), and which action changed the verdict on another one
//! ([`crate::plan::settle::VerdictChange`]). [`Explainer`] puts these records together.

mod actions;
mod causes;
mod chain;
mod demands;
mod failures;
mod index;
mod lookup;
mod loops;
mod names;
mod nodes;
mod obstacles;
mod packing;
mod placement;
mod promotion;
mod remedies;
mod rules;
mod text;
mod trail;
mod types;

pub use lookup::Unknown;
pub use remedies::{Measure, Proposal, Weight, quoted};
pub use text::report;
pub use types::*;

use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::base::time::Timestamp;
use crate::cib::parse::Document;
use crate::output::listing::summary;
use crate::plan::config::{Replica, Role, Variant};
use crate::plan::draft::Draft;
use crate::plan::graph::Order;
use crate::plan::rearrange::Rearrangement;
use crate::plan::state::State;
use crate::plan::world::World;
use crate::plan::{Cluster, Decided};
use chain::Ends;
use index::Index;
use trail::Trails;

/// Answers questions about one plan.
pub struct Explainer<'a> {
    world: World<'a>,
    decided: &'a Decided,
    trails: Trails<'a>,
    index: Index<'a>,
    ends: Ends,
    /// The order in which the graph can be executed.
    order: Order,
    /// Filled when the first node is explained.
    by_node: std::sync::OnceLock<nodes::ByNode>,
    /// Filled when room is first looked for.
    room: std::sync::OnceLock<Rearrangement>,
}

impl<'a> Explainer<'a> {
    /// Explains what [`Cluster::decide_with_ledger`] decided. Without a ledger there are no reasons
    /// for scores.
    #[must_use]
    pub fn new(
        cluster: &'a Cluster,
        cib: &'a Document,
        decided: &'a Decided,
        now: Timestamp,
    ) -> Explainer<'a> {
        let world = cluster.world(cib, &decided.constraints, now);
        let trails = Trails::new(world, &decided.placement.ledger);
        let (index, order) = (Index::new(world, decided), decided.transition.order());
        Explainer {
            world,
            decided,
            trails,
            index,
            ends: Ends::default(),
            order,
            by_node: std::sync::OnceLock::new(),
            room: std::sync::OnceLock::new(),
        }
    }

    /// Explains a resource, on all nodes or only on one.
    #[must_use]
    pub fn resource(&self, id: ResourceId, only: Option<NodeId>) -> ResourceExplanation {
        let nodes = self.state().nodes_by_name.iter().copied();
        let nodes = nodes.filter(|&node| only.is_none_or(|only| only == node));
        let changes = summary::changes(self.world, self.draft(), id);
        let mut explanation = ResourceExplanation {
            resource: self.name(id),
            kind: self.kind(id),
            changes: changes
                .iter()
                .map(|change| Change {
                    resource: self.name(change.resource),
                    verb: change.verb,
                    from: change.from.map(|node| self.node_name(node)),
                    to: change.to.map(|node| self.node_name(node)),
                    roles: (change.role, change.next_role),
                    blocked: !change.runnable || self.is_change_stuck(change),
                })
                .collect(),
            placed: self.placed(id),
            facts: self.facts(id),
            nodes: nodes.map(|node| self.verdict(id, node)).collect(),
            actions: self.actions_of(id, only),
            remedies: Vec::new(),
        };
        explanation.remedies = self.remedies(&explanation);
        explanation
    }

    /// Explains the outermost resources that an action changes, or that run nowhere.
    pub fn unsettled(&self) -> impl Iterator<Item = ResourceExplanation> + '_ {
        let is_settled = |id| {
            !self.placed(id).is_empty()
                && summary::changes(self.world, self.draft(), id).is_empty()
                && self.actions_of(id, None).is_empty()
        };
        self.top().filter(move |id| !is_settled(*id)).map(|id| self.resource(id, None))
    }

    /// Explains those of them that an action changes. Each of the others would cost a verdict for each node.
    pub fn changing(&self) -> impl Iterator<Item = ResourceExplanation> + '_ {
        let changes = |id: &ResourceId| {
            !summary::changes(self.world, self.draft(), *id).is_empty()
                || !self.actions_of(*id, None).is_empty()
        };
        self.top().filter(changes).map(|id| self.resource(id, None))
    }

    /// Resources that are not part of another one, in the order of the configuration.
    pub fn top(&self) -> impl Iterator<Item = ResourceId> + '_ {
        self.state().top.iter().copied()
    }

    pub fn all_resources(&self) -> impl Iterator<Item = ResourceId> + use<> {
        self.state().resources.ids()
    }

    pub fn all_nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        self.state().nodes.ids()
    }

    /// Every action that was considered, including those that are not in the graph.
    pub fn all_actions(&self) -> impl Iterator<Item = ActionId> + use<> {
        self.draft().actions.ids()
    }

    fn kind(&self, id: ResourceId) -> String {
        let resource = &self.state().resources[id];
        match &resource.variant {
            Variant::Primitive(agent) => match &agent.provider {
                Some(provider) => format!("{}:{provider}:{}", agent.class, agent.agent),
                None => format!("{}:{}", agent.class, agent.agent),
            },
            Variant::Group(_) => "group".to_owned(),
            Variant::Clone(clone) if clone.promotable => "promotable clone".to_owned(),
            Variant::Clone(_) => "clone".to_owned(),
            Variant::Bundle(_) => "bundle".to_owned(),
        }
    }

    /// Where the primitives in a resource will run.
    fn placed(&self, id: ResourceId) -> Vec<Placed> {
        let primitives = self.primitives(id);
        let placed = primitives.into_iter().filter_map(|primitive| {
            let drafted = &self.draft().resource[primitive];
            let node = drafted.node?;
            Some(Placed {
                resource: self.name(primitive),
                node: self.node_name(node),
                role: drafted.next_role,
            })
        });
        placed.filter(|placed| placed.role != Role::Stopped).collect()
    }

    /// The primitives in a resource, in the order of the configuration.
    fn primitives(&self, id: ResourceId) -> Vec<ResourceId> {
        let mut found = Vec::new();
        self.collect_primitives(id, &mut found);
        found
    }

    fn collect_primitives(&self, id: ResourceId, found: &mut Vec<ResourceId>) {
        let resource = &self.state().resources[id];
        match &resource.variant {
            Variant::Primitive(_) => found.push(id),
            Variant::Group(_) | Variant::Clone(_) => {
                for &child in &resource.children {
                    self.collect_primitives(child, found);
                }
            }
            Variant::Bundle(bundle) => {
                found.extend(bundle.replicas.iter().flat_map(Replica::parts));
            }
        }
    }

    fn state(&self) -> &'a State {
        self.world.state
    }

    fn draft(&self) -> &'a Draft {
        &self.decided.transition.draft
    }

    /// A resource's name as users know it: instances of an anonymous clone share one.
    fn name(&self, id: ResourceId) -> String {
        self.state().resources[id].printable_id().to_owned()
    }

    fn node_name(&self, node: NodeId) -> String {
        self.state().nodes[node].name.clone()
    }
}
