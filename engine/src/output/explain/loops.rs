//! Explains loops of orderings in terms of the configuration.
//!
//! A loop in the graph passes through ordering points of groups, clones and sets. An operator can
//! only change its constraints. Between two of these, the explanation only has the relation of the
//! resources.

use super::chain::Reached;
use super::{Explainer, Link, LoopStep, LoopTie, Obstacle, OrderLoop, Why};
use crate::base::id::{ActionId, ResourceId};
use crate::output::listing::summary;
use crate::plan::config::Variant;
use crate::plan::draft::LinkId;
use crate::plan::task::Task;

/// An ordering in a loop.
struct Edge {
    then: Option<ResourceId>,
    first: Option<ResourceId>,
    tie: Link,
}

impl Explainer<'_> {
    /// All loops of orderings, without duplicates.
    #[must_use]
    pub fn loops(&self) -> Vec<OrderLoop> {
        let mut found: Vec<OrderLoop> = Vec::new();
        for actions in &self.order.loops {
            let told = self.order_loop(actions);
            if !found.contains(&told) {
                found.push(told);
            }
        }
        found
    }

    /// Whether an action is in the graph, but waits for something that never happens.
    #[must_use]
    pub fn is_stuck(&self, action: ActionId) -> bool {
        self.decided.transition.is_stuck(&self.order, action)
    }

    pub(super) fn is_change_stuck(&self, change: &summary::Change<'_>) -> bool {
        let mut all = self.draft().of(change.resource).iter().copied();
        all.any(|id| {
            let action = &self.draft().actions[id];
            action.key.interval_ms() == 0 && action.task != Task::Monitor && self.is_stuck(id)
        })
    }

    /// What a stuck action waits for.
    pub(super) fn stuck_input(&self, id: ActionId) -> Reached {
        let mut loops = self.order.loops.iter();
        let own = loops.find_map(|actions| {
            let at = actions.iter().position(|action| *action == id)?;
            Some((actions, at))
        });
        let next = match own {
            Some((actions, at)) if at == self.head(actions) => {
                let told = Obstacle::Loop(self.order_loop(actions));
                return Reached::Facts(vec![Why::Obstacle(told)]);
            }
            Some((actions, at)) => Some(actions[(at + 1) % actions.len()]),
            None => {
                let transition = &self.decided.transition;
                let mut awaited = transition.awaited(id);
                awaited.find(|first| self.synapse(*first).is_none() || self.is_stuck(*first))
            }
        };
        match next {
            Some(first) => Reached::Action(first, self.ordering(first, id)),
            None => Reached::Facts(Vec::new()),
        }
    }

    /// The position of the action that the explanation of a loop starts with.
    fn head(&self, actions: &[ActionId]) -> usize {
        let is_real = |id: &ActionId| !self.draft().actions[*id].pseudo;
        actions.iter().position(is_real).unwrap_or_default()
    }

    /// Why two actions are ordered: preferably a constraint, otherwise a rule.
    fn ordering(&self, first: ActionId, then: ActionId) -> Link {
        let links = &self.draft().links;
        let between = links.before(then).filter(|link: &LinkId| links[*link].first == first);
        let mut ties: Vec<Link> = between.map(|link| self.link(link)).collect();
        ties.sort_by_key(|tie| !matches!(tie, Link::Constraint { .. }));
        ties.into_iter().next().unwrap_or(Link::Member)
    }

    fn order_loop(&self, actions: &[ActionId]) -> OrderLoop {
        let head = self.head(actions);
        let actions = [&actions[head..], &actions[..head]].concat();
        let resource = |id: ActionId| self.draft().actions[id].resource;
        let next = actions.iter().cycle().skip(1);
        let edges = actions.iter().zip(next).map(|(&then, &first)| Edge {
            then: resource(then),
            first: resource(first),
            tie: self.ordering(first, then),
        });
        let mut steps: Vec<LoopStep> = Vec::new();
        let edges = self.relevant(edges.collect());
        for (at, edge) in edges.iter().enumerate() {
            let (Some(then), Some(first)) = (edge.then, edge.first) else {
                continue;
            };
            steps.push(self.step(then, first, LoopTie::Link(edge.tie.clone())));
            // The next one may be about another part of the same group.
            let next = edges[(at + 1) % edges.len()].then.unwrap_or(first);
            if self.config_name(first) != self.config_name(next) {
                steps.push(self.step(first, next, self.relation(first, next)));
            }
        }
        let tasks = actions.iter().map(|id| &self.draft().actions[*id].task);
        let stops = !tasks.clone().any(|task| matches!(task, Task::Start | Task::Promote));
        OrderLoop { steps, stops }
    }

    /// Constraints, and rules that order different resources. Auxiliary actions for resource sets
    /// are skipped: their follower then waits for their predecessor.
    fn relevant(&self, edges: Vec<Edge>) -> Vec<Edge> {
        let mut joined: Vec<Edge> = Vec::new();
        for edge in edges {
            match joined.last_mut() {
                Some(last) if last.first.is_none() => last.first = edge.first,
                _ => joined.push(edge),
            }
        }
        let is_relevant = |edge: &Edge| {
            let top = |id: Option<ResourceId>| id.map(|id| self.top_of(id));
            matches!(edge.tie, Link::Constraint { .. }) || top(edge.then) != top(edge.first)
        };
        if joined.iter().any(is_relevant) {
            joined.into_iter().filter(is_relevant).collect()
        } else {
            joined
        }
    }

    fn step(&self, resource: ResourceId, waits_for: ResourceId, tie: LoopTie) -> LoopStep {
        let [resource, waits_for] = [resource, waits_for].map(|id| self.config_name(id).to_owned());
        LoopStep { resource, waits_for, tie }
    }

    fn config_name(&self, id: ResourceId) -> &str {
        &self.state().resources[id].config_id
    }

    /// A resource and those that contain it, from the inside out.
    pub(super) fn containers(&self, id: ResourceId) -> impl Iterator<Item = ResourceId> + '_ {
        std::iter::successors(Some(id), |id| self.state().resources[*id].parent)
    }

    pub(super) fn top_of(&self, id: ResourceId) -> ResourceId {
        self.containers(id).last().unwrap_or(id)
    }

    /// The relation of two parts of the same group, clone or bundle.
    fn relation(&self, one: ResourceId, other: ResourceId) -> LoopTie {
        let around: Vec<ResourceId> = self.containers(other).collect();
        let Some(common) = self.containers(one).find(|id| around.contains(id)) else {
            return LoopTie::Part;
        };
        if common == one || common == other {
            return LoopTie::Part;
        }
        let kind = match self.state().resources[common].variant {
            Variant::Group(_) => "group",
            Variant::Bundle(_) => "bundle",
            Variant::Clone(_) | Variant::Primitive(_) => "clone",
        };
        LoopTie::Within { kind, id: self.config_name(common).to_owned() }
    }
}
