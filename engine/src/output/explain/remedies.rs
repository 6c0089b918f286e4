//! Finds commands that change what the cluster does: they undo the causes in an explanation.

mod further;
mod measure;
mod undo;

pub use measure::{Measure, Proposal, Weight, quoted};

use super::{ActionName, Ban, Explainer, Link, Remedy, ResourceExplanation, Step, Why};
use crate::base::id::{ActionId, Id, NodeId, ResourceId};
use crate::plan::config::Variant;
use undo::Undoing;

/// Upper bound on the remedies of one explanation.
const REMEDIES_SHOWN: usize = 6;

impl Explainer<'_> {
    /// The commands that would change the result, most likely first.
    pub(super) fn remedies(&self, explanation: &ResourceExplanation) -> Vec<Remedy> {
        let mut undoing = Undoing::default();
        self.undo_causes(explanation, explanation.placed.is_empty(), &mut undoing);
        let shown = undoing.found.into_iter().take(REMEDIES_SHOWN);
        shown.map(|one| Remedy { command: one.measure.command(), purpose: one.purpose }).collect()
    }

    /// Adds the measures against the causes in an explanation. Without `all_nodes`, only failures
    /// count among the reasons against nodes.
    fn undo_causes(&self, explanation: &ResourceExplanation, all_nodes: bool, found: &mut Undoing) {
        let name = &explanation.resource;
        if let Some((purpose, measure)) = self.interleaving(explanation) {
            found.add(Weight::Configures, &purpose, measure);
        }
        for why in &explanation.facts {
            found.undo(why, name, None);
        }
        for node in &explanation.nodes {
            let matters = |why: &&Why| all_nodes || matches!(why, Why::Ban(Ban::Failures { .. }));
            for why in node.because.iter().filter(matters) {
                found.undo(why, name, Some(&node.node));
            }
        }
        let blocked = explanation.actions.iter().map(|action| &action.blocked);
        for steps in blocked.chain(explanation.actions.iter().map(|action| &action.needed)) {
            // Facts are about the last action before them.
            let mut subject = name;
            for step in steps {
                match step {
                    Step::Action { action, .. } => {
                        subject = action.subject.as_ref().unwrap_or(name)
                    }
                    Step::Fact(why @ (Why::Obstacle(_) | Why::Resource(_))) => {
                        found.undo(why, subject, None);
                    }
                    Step::Fact(_) => {}
                }
            }
        }
    }

    /// A clone without `interleave` also restarts on nodes where the other clone does not.
    fn interleaving(&self, explanation: &ResourceExplanation) -> Option<(String, Measure)> {
        explanation.actions.iter().find_map(|explained| {
            let steps = explained.needed.iter().chain(&explained.blocked);
            let mut then = &explained.action;
            for step in steps {
                let Step::Action { action: first, tie, .. } = step else {
                    continue;
                };
                if matches!(tie, Link::Constraint { .. })
                    && let Some(remedy) = self.interleaves(explanation, then, first)
                {
                    return Some(remedy);
                }
                then = first;
            }
            None
        })
    }

    fn interleaves(
        &self,
        explanation: &ResourceExplanation,
        then: &ActionName,
        first: &ActionName,
    ) -> Option<(String, Measure)> {
        let [then, first] = [then, first].map(|action| self.clone_of(action));
        let (then, first) = (then?, first?);
        let Variant::Clone(settings) = &self.state().resources[then].variant else {
            return None;
        };
        if then == first || settings.interleave {
            return None;
        }
        let elsewhere = self.acting_on(first);
        let nodes = explanation.actions.iter().filter_map(|action| action.action.node.as_ref());
        let mut nodes = nodes.filter(|node| !elsewhere.contains(node));
        nodes.next()?;
        let (then, first) = (self.name(then), self.name(first));
        let purpose = format!(
            "{then} waits for every instance of {first}. To wait only for the one on the same node"
        );
        Some((purpose, Measure::Update { resource: then, option: "interleave", value: "true" }))
    }

    /// The clone whose instance has an action, or that has it itself.
    fn clone_of(&self, action: &ActionName) -> Option<ResourceId> {
        let id = ActionId::from_index(usize::try_from(action.number).ok()?.checked_sub(1)?);
        let resource = self.draft().actions[id].resource?;
        match self.state().resources[resource].variant {
            Variant::Clone(_) => Some(resource),
            _ => self.collective_of(resource),
        }
    }

    /// The nodes where the primitives in a resource have necessary actions.
    fn acting_on(&self, resource: ResourceId) -> Vec<String> {
        let primitives = self.primitives(resource).into_iter();
        let actions = primitives.flat_map(|id| self.draft().of(id).iter());
        let needed = actions.map(|&id| &self.draft().actions[id]);
        let nodes = needed.filter(|action| !action.optional && action.key.interval_ms() == 0);
        let mut nodes: Vec<NodeId> = nodes.filter_map(|action| action.node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.into_iter().map(|node| self.node_name(node)).collect()
    }
}
