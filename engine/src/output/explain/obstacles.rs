//! Finds what blocks an action, and why a resource has no node.

use super::chain::Reached;
use super::names::AnyOf;
use super::{
    Ban, Choice, Explainer, Link, NodeFact, NodeVerdict, Obstacle, ResourceFact, Verdict, Why,
};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::config::Variant;
use crate::plan::draft::Action;
use crate::plan::draft::fencing;
use crate::plan::state::topology;
use crate::plan::task::rules;
use crate::plan::task::{Became, Key, Reason, Task};

impl Explainer<'_> {
    /// The obstacle to an action.
    pub(super) fn obstacle(&self, id: ActionId) -> Reached {
        if self.is_stuck(id) {
            return self.stuck_input(id);
        }
        let action = &self.draft().actions[id];
        if action.runnable {
            return Reached::Facts(self.not_carried_out(action));
        }
        let special = self.not_promotable(action).or_else(|| self.too_few(id));
        if let Some(why) = special.or_else(|| self.not_live(action)) {
            return Reached::Facts(vec![why]);
        }
        if let Some(reached) = self.verdict_on(id, Became::Unrunnable) {
            return reached;
        }
        if matches!(action.reason.as_deref(), Some(Reason::NoQuorum | Reason::QuorumFreeze))
            && let Some(why) = self.no_quorum()
        {
            return Reached::Facts(vec![why]);
        }
        let members = self.member_actions(id, |member| !member.runnable);
        if let Some(&member) = members.first() {
            return Reached::Action(member, Link::Member);
        }
        let rule = match action.task {
            Task::Promote => rules::PROMOTION,
            _ => rules::MONITOR,
        };
        if (action.key.interval_ms() > 0 || action.task == Task::Promote)
            && let Some(start) = self.start_before(action)
        {
            let rule = Link::Rule(rule);
            return Reached::Action(start, rule);
        }
        Reached::Facts(self.obstacles(action))
    }

    /// Whether an action changes a role that its resource cannot have.
    fn not_promotable(&self, action: &Action) -> Option<Why> {
        let changes_role =
            matches!(action.task, Task::Promote | Task::Promoted | Task::Demote | Task::Demoted);
        let resource = action.resource.filter(|_| changes_role)?;
        let is_promotable = self.state().resources[resource].promotable;
        let has_promotable = || self.primitives(resource).iter().any(|&id| self.is_promotable(id));
        (!is_promotable && !has_promotable())
            .then(|| Why::Obstacle(Obstacle::NotPromotable { resource: self.name(resource) }))
    }

    fn is_promotable(&self, resource: ResourceId) -> bool {
        self.state().resources[resource].promotable
    }

    /// Why a resource that can migrate is stopped and started instead: one that it is ordered with
    /// does not migrate.
    fn not_live(&self, action: &Action) -> Option<Why> {
        let migrates = matches!(action.task, Task::MigrateTo | Task::MigrateFrom);
        let resource = action.resource.filter(|_| migrates)?;
        let own = [Task::Start, Task::Stop];
        let own = own.iter().filter_map(|task| self.draft().newest(resource, task, None));
        let mut verdicts = own.filter_map(|id| self.verdict_on(id, Became::Unmigrateable));
        verdicts.find_map(|reached| {
            let Reached::Action(first, tie) = reached else {
                return None;
            };
            let other = self.draft().actions[first].resource.filter(|&other| other != resource)?;
            Some(Why::Obstacle(Obstacle::NotLive { of: self.name(other), tie: Box::new(tie) }))
        })
    }

    /// Why a helper action cannot happen: an ordering needs more resources than can start.
    fn too_few(&self, helper: ActionId) -> Option<Why> {
        let inputs = self.draft().runnable_inputs.get(&helper)?;
        if inputs.counted >= inputs.required {
            return None;
        }
        let links = &self.draft().links;
        let order = links.before(helper).find_map(|link| match self.link(link) {
            Link::Constraint { id, .. } => Some(id),
            _ => None,
        });
        let of = match self.some_before(helper)? {
            AnyOf::Instances(clone) => Choice::Instances {
                clone: self.name(clone),
                option: match &self.state().resources[clone].variant {
                    Variant::Clone(clone) if clone.min.is_some() => "clone-min",
                    _ => "require-all",
                },
                nodes: self.nodes_without(clone),
            },
            AnyOf::Members(members) => {
                let each = members.into_iter().map(|id| (self.name(id), self.why_not_started(id)));
                Choice::Resources(each.collect())
            }
        };
        Some(Why::Obstacle(Obstacle::TooFew {
            order: order.unwrap_or_default(),
            needed: inputs.required,
            runnable: inputs.counted,
            of,
        }))
    }

    /// The nodes that have no instance of a clone.
    fn nodes_without(&self, clone: ResourceId) -> Vec<NodeVerdict> {
        let nodes = self.state().nodes_by_name.iter();
        let verdicts = nodes.map(|&node| self.verdict(clone, node));
        verdicts.filter(|node| !matches!(node.verdict, Verdict::Chosen | Verdict::Kept)).collect()
    }

    /// Why a resource does not start: it has no node, or waits for another resource. What that one
    /// waits for is not followed, because orderings can form loops.
    fn why_not_started(&self, resource: ResourceId) -> Vec<Why> {
        if self.places(resource, None).is_empty() {
            return match self.no_node(resource) {
                Why::Obstacle(Obstacle::NoNode { facts, .. }) if !facts.is_empty() => facts,
                why => vec![why],
            };
        }
        let starts = self.primitives(resource).into_iter();
        let start = starts.filter_map(|id| self.draft().newest(id, &Task::Start, None));
        let blocked = start.filter(|&id| !self.draft().actions[id].runnable);
        let awaited = blocked.filter_map(|id| self.verdict_on(id, Became::Unrunnable));
        let awaited = awaited.filter_map(|reached| match reached {
            Reached::Action(first, tie) | Reached::Cannot(first, tie) => {
                Some(Why::Obstacle(Obstacle::Awaits {
                    action: self.action_name(first),
                    tie: Box::new(tie),
                }))
            }
            Reached::Facts(_) => None,
        });
        awaited.take(1).collect()
    }

    /// The start that a monitor or a promotion depends on, if it cannot happen.
    fn start_before(&self, action: &Action) -> Option<ActionId> {
        let key = Key::once(action.resource?, Task::Start);
        let start = self.draft().on_node(&key, action.node?)?;
        (!self.draft().actions[start].runnable).then_some(start)
    }

    fn obstacles(&self, action: &Action) -> Vec<Why> {
        let resource = action.resource;
        let managed = resource.is_none_or(|id| self.draft().resource[id].managed);
        let mut found = Vec::new();
        if let Some(resource) = resource.filter(|_| !managed) {
            found.push(Why::Obstacle(Obstacle::MayNotTouch { resource: self.name(resource) }));
            found.extend(self.unmanaged(resource));
        }
        match (action.node, resource) {
            (Some(node), _) if found.is_empty() => {
                found.extend(self.cannot_act(node));
                let guest = topology::guest_launcher(self.state(), node).is_some();
                if guest && !fencing::possible(self.world, self.draft(), node) {
                    let node = self.node_name(node);
                    found.push(Why::Obstacle(Obstacle::HostCannotBeFenced { node }));
                }
            }
            (None, Some(resource)) if found.is_empty() => found.push(self.no_node(resource)),
            _ => {}
        }
        if let (Some(resource), true) = (resource, managed)
            && self.draft().resource[resource].node.is_none()
            && action.task == Task::Start
        {
            found = vec![self.no_node(resource)];
        }
        if found.is_empty() && matches!(action.task, Task::Promote | Task::Promoted) {
            found.extend(resource.and_then(|id| self.promotions(id)));
        }
        if found.is_empty() {
            let reason = action.reason.as_ref().map(|reason| reason.text(self.world));
            found.push(Why::Said(
                reason.unwrap_or_else(|| "an action that it depends on cannot happen".to_owned()),
            ));
        }
        found
    }

    /// Why a node cannot execute an action; empty if it can.
    fn cannot_act(&self, node: NodeId) -> Vec<Why> {
        let unusable = self.unusable(node);
        let first = (!unusable.is_empty())
            .then(|| Why::Obstacle(Obstacle::NodeCannotAct { node: self.node_name(node) }));
        first.into_iter().chain(unusable).collect()
    }

    /// Why an action that is needed and runnable is not in the graph.
    fn not_carried_out(&self, action: &Action) -> Vec<Why> {
        match (action.resource, action.node) {
            (Some(resource), _) if !self.draft().resource[resource].managed => {
                let mut found =
                    vec![Why::Obstacle(Obstacle::MayNotTouch { resource: self.name(resource) })];
                found.extend(self.unmanaged(resource));
                found
            }
            (_, Some(node)) => {
                let mut found = self.cannot_act(node);
                if self.draft().node[node].unclean {
                    let obstacle = self.no_fencing(node);
                    found.extend(obstacle.map(|why| Why::Node(NodeFact::CannotFence { why })));
                }
                if found.is_empty() {
                    found.push(Why::Obstacle(Obstacle::NodeCannotAct {
                        node: self.node_name(node),
                    }));
                }
                found
            }
            (Some(resource), None) => vec![self.no_node(resource)],
            (None, None) => vec![Why::Said("it has neither a resource nor a node".to_owned())],
        }
    }

    /// Why a resource lost the node that it had been assigned to.
    pub(super) fn no_peer(&self, resource: ResourceId) -> Option<Why> {
        let given_up = &self.decided.transition.given_up;
        let given_up = given_up.iter().find(|one| one.resource == resource)?;
        let first = self.draft().actions[given_up.first].resource?;
        Some(Why::Ban(Ban::NoPeer {
            of: self.name(first),
            order: match self.link(given_up.via) {
                Link::Constraint { id, .. } => Some(id),
                _ => None,
            },
        }))
    }

    /// Why no node was found for a resource, in general or node by node.
    pub(super) fn no_node(&self, resource: ResourceId) -> Why {
        if let Some(why) = self.no_peer(resource) {
            return why;
        }
        let mut facts = self.facts(resource);
        let surplus = self.removed(resource, false);
        facts.retain(|why| {
            *why == surplus
                || matches!(
                    why,
                    Why::Resource(
                        ResourceFact::TargetRole { .. }
                            | ResourceFact::StopAll
                            | ResourceFact::Removed { .. }
                            | ResourceFact::OperationBansEverywhere { .. }
                    )
                )
        });
        let nodes = self.state().nodes_by_name.iter();
        let nodes = match facts[..] {
            [] => nodes.map(|&node| self.verdict(resource, node)).collect(),
            _ => Vec::new(),
        };
        Why::Obstacle(Obstacle::NoNode { resource: self.name(resource), facts, nodes })
    }
}
