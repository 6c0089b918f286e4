//! Finds commands that change what the cluster does: they undo the causes in an explanation.

use std::borrow::Cow;

use super::{
    ActionName, Ban, Choice, Colocated, Condition, Demand, Explainer, Influence, Link, NodeFact,
    NodeVerdict, Obstacle, Remedy, ResourceExplanation, ResourceFact, Step, Why,
};
use crate::base::id::{ActionId, Id, NodeId, ResourceId};
use crate::cib::rule::Comparison;
use crate::plan::config::{OnFail, Role, Variant};

/// Upper bound on the remedies of one explanation.
const REMEDIES_SHOWN: usize = 6;

impl Explainer<'_> {
    /// The commands that would change the result, most likely first.
    pub(super) fn remedies(&self, explanation: &ResourceExplanation) -> Vec<Remedy> {
        let mut found = Remedies::default();
        let name = &explanation.resource;
        let needed = explanation.actions.iter().flat_map(|action| &action.needed);
        found.extend(self.interleaving(explanation));
        for why in &explanation.facts {
            found.undo(why, name, None);
        }
        let is_down = explanation.placed.is_empty();
        for node in &explanation.nodes {
            let matters = |why: &&Why| is_down || matches!(why, Why::Ban(Ban::Failures { .. }));
            for why in node.because.iter().filter(matters) {
                found.undo(why, name, Some(&node.node));
            }
        }
        let blocked = explanation.actions.iter().flat_map(|action| &action.blocked);
        for step in blocked.chain(needed) {
            if let Step::Fact(why @ (Why::Obstacle(_) | Why::Resource(_))) = step {
                found.undo(why, name, None);
            }
        }
        found.found.truncate(REMEDIES_SHOWN);
        found.found
    }

    /// A clone without `interleave` also restarts on nodes where the other clone does not.
    fn interleaving(&self, explanation: &ResourceExplanation) -> Option<Remedy> {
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
    ) -> Option<Remedy> {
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
        Some(remedy(&purpose, &["resource", "update", &then, "--option", "interleave=true"]))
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

/// A remedy whose command consists of these words after the program's name.
fn remedy(purpose: &str, words: &[&str]) -> Remedy {
    let words: Vec<_> = words.iter().map(|word| quoted(word)).collect();
    Remedy { purpose: purpose.to_owned(), command: format!("lockstep {}", words.join(" ")) }
}

/// A word of a command, as a shell takes it.
#[must_use]
pub fn quoted(word: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_alphanumeric() || "-_.:/@%+,=".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        Cow::Borrowed(word)
    } else {
        Cow::Owned(format!("'{}'", word.replace('\'', r"'\''")))
    }
}

#[derive(Default)]
struct Remedies {
    found: Vec<Remedy>,
    /// Whether one sets a node attribute. One node is enough as an example.
    names_attribute: bool,
    /// Whether one allows a node, likewise.
    allows_node: bool,
}

impl Remedies {
    fn extend(&mut self, remedy: Option<Remedy>) {
        let is_new = |remedy: &Remedy| {
            let mut known = self.found.iter();
            known.all(|known| known.command != remedy.command)
        };
        if let Some(remedy) = remedy.filter(is_new) {
            self.found.push(remedy);
        }
    }

    /// Adds a command, given by the words after the program's name.
    fn add(&mut self, purpose: &str, words: &[&str]) {
        self.extend(Some(remedy(purpose, words)));
    }

    fn clean_up(&mut self, resource: &str) {
        self.add("Once the cause is fixed", &["resource", "cleanup", resource]);
    }

    /// Adds what undoes a reason that concerns a resource, on a node if one is given.
    fn undo(&mut self, why: &Why, of: &str, node: Option<&str>) {
        match why {
            Why::Resource(fact) => self.undo_fact(fact, of),
            Why::Node(fact) => self.undo_state(fact, node),
            Why::Ban(ban) => self.undo_ban(ban, of, node),
            Why::Score(influence) => self.undo_influence(influence, of, node),
            Why::Obstacle(obstacle) => self.undo_obstacle(obstacle),
            Why::Need(Demand::Dragged { from, id, by, because, .. }) => {
                for why in because {
                    self.undo(why, by, Some(from));
                }
                self.add(
                    &format!(
                        "To stop {by} instead, set influence=false in colocation {id}; to let it run \
                         elsewhere, give it a finite score"
                    ),
                    &["config", "edit"],
                );
            }
            Why::Need(_) | Why::Said(_) => {}
        }
    }

    fn undo_fact(&mut self, fact: &ResourceFact, of: &str) {
        match fact {
            ResourceFact::TargetRole { role: Role::Stopped, of: whole } => {
                let whole = whole.as_deref().unwrap_or(of);
                self.add(&format!("To let {whole} run again"), &["resource", "enable", whole]);
            }
            ResourceFact::Unmanaged => {
                self.add(&format!("To have {of} managed again"), &["resource", "manage", of]);
            }
            ResourceFact::MaintenanceResource => self.add(
                "To end the maintenance",
                &["resource", "update", of, "--option", "maintenance=false"],
            ),
            ResourceFact::MaintenanceCluster => {
                self.add("To end the maintenance", &["option", "unset", "maintenance-mode"]);
            }
            ResourceFact::MaintenanceNode { node } => {
                self.add("To end the maintenance", &["node", "ready", node]);
            }
            ResourceFact::StopAll => {
                self.add("To start all resources", &["option", "unset", "stop-all-resources"]);
            }
            ResourceFact::Frozen { ticket } => {
                self.add("To release it", &["ticket", "grant", ticket]);
            }
            ResourceFact::StopImpossible { operation }
            | ResourceFact::OperationBans { operation }
            | ResourceFact::OperationBansEverywhere { operation }
            | ResourceFact::Failed {
                operation,
                on_fail: Some(OnFail::Block | OnFail::Stop | OnFail::Ban),
            } => self.clean_up(&operation.resource),
            ResourceFact::Blocked => self.clean_up(of),
            _ => {}
        }
    }

    fn undo_state(&mut self, fact: &NodeFact, node: Option<&str>) {
        let Some(node) = node else {
            return;
        };
        match fact {
            NodeFact::Standby => {
                self.add(&format!("To use {node} again"), &["node", "online", node]);
            }
            NodeFact::Maintenance => {
                self.add(&format!("To use {node} again"), &["node", "ready", node]);
            }
            NodeFact::StandbyAfter { .. } => {
                self.add("Once the cause is fixed", &["resource", "cleanup", "--node", node])
            }
            _ => {}
        }
    }

    fn undo_ban(&mut self, ban: &Ban, of: &str, node: Option<&str>) {
        match ban {
            Ban::Ticket { ticket, standby: true, .. } => {
                self.add("To end the standby of the ticket", &["ticket", "activate", ticket]);
            }
            Ban::Ticket { ticket, .. } => {
                self.add("To allow it in this cluster", &["ticket", "grant", ticket]);
            }
            Ban::Failures { last, .. } => {
                self.clean_up(last.as_ref().map_or(of, |last| &last.resource));
            }
            Ban::ExclusiveDiscovery { by } => {
                let unmet = by.iter().flat_map(|constraint| &constraint.unmet);
                let mut settings = unmet.filter_map(setting);
                let is_new = !std::mem::replace(&mut self.names_attribute, true);
                if let (Some((name, value)), Some(node), true) = (settings.next(), node, is_new) {
                    self.add(
                        &format!("To allow it on {node}"),
                        &["node", "attribute", "set", node, name, value],
                    );
                }
            }
            Ban::NotOptedIn => {
                let is_new = !std::mem::replace(&mut self.allows_node, true);
                if let Some(node) = node.filter(|_| is_new) {
                    let words = ["constraint", "location", of, node, "--score", "0"];
                    self.add(&format!("To allow it on {node}"), &words);
                }
            }
            _ => {}
        }
    }

    fn undo_influence(&mut self, influence: &Influence, of: &str, node: Option<&str>) {
        match influence {
            Influence::Colocation(Colocated { with, because, .. })
            | Influence::Together { with, because, .. } => {
                for why in because {
                    self.undo(why, with, node);
                }
            }
            Influence::Wish { of: dependent, because, .. } => {
                for why in because {
                    self.undo(why, dependent, node);
                }
            }
            Influence::Location { id, score, .. } if score.is_minus_infinite() => {
                let purpose = format!("To allow it on {}", node.unwrap_or("more nodes"));
                if id.starts_with("cli-") {
                    self.add(&purpose, &["resource", "clear", of])
                } else {
                    self.add(&purpose, &["constraint", "delete", id])
                }
            }
            _ => {}
        }
    }

    fn undo_obstacle(&mut self, obstacle: &Obstacle) {
        match obstacle {
            Obstacle::NoNode { resource, facts, nodes } => {
                for why in facts {
                    self.undo(why, resource, None);
                }
                self.undo_verdicts(nodes, resource);
            }
            Obstacle::TooFew { of: Choice::Resources(members), .. } => {
                for (member, because) in members {
                    for why in because {
                        self.undo(why, member, None);
                    }
                }
            }
            Obstacle::TooFew { of: Choice::Instances { clone, nodes, .. }, .. } => {
                self.undo_verdicts(nodes, clone);
            }
            Obstacle::NotPromotable { resource } => self.add(
                "If its agent can be promoted",
                &["resource", "update", resource, "--option", "promotable=true"],
            ),
            Obstacle::Loop(order_loop) => {
                if let Some(command) = order_loop.remedy() {
                    let purpose = "To break the loop".to_owned();
                    self.extend(Some(Remedy { purpose, command }));
                }
            }
            _ => {}
        }
    }

    fn undo_verdicts(&mut self, nodes: &[NodeVerdict], resource: &str) {
        for node in nodes {
            for why in &node.because {
                self.undo(why, resource, Some(&node.node));
            }
        }
    }
}

/// The value of a node attribute that would fulfil a condition, if there is only one.
fn setting(condition: &Condition) -> Option<(&str, &str)> {
    match condition {
        Condition::Attribute {
            name, comparison: Comparison::Equal, value: Some(value), ..
        } => Some((name, value)),
        _ => None,
    }
}
