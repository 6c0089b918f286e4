//! The lines about the actions of a resource or node: one for each cause, then one for each order.

use super::super::{
    ActionExplanation, ActionName, Demand, Link, Obstacle, ResourceFact, Step, Wait, Why,
};
use super::listed;
use crate::plan::config::Role;
use crate::plan::task::Task;

/// One line for each cause with the actions that follow from it, and one for each other action that
/// some of them wait for. Facts that were already stated are shortened.
pub(super) fn lines(actions: &[ActionExplanation], was_told: impl Fn(&Why) -> bool) -> Vec<String> {
    let mut lines: Vec<Line<'_>> = Vec::new();
    for explained in actions {
        add(&mut lines, explained.cause(), &explained.action);
    }
    for explained in actions {
        for order in explained.orders() {
            add(&mut lines, order, &explained.action);
        }
    }
    let mut by_actions: Vec<(String, String)> = Vec::new();
    let mut told: Vec<&Why> = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let is_short = |fact: &Why| fact.brief() == fact.text();
        let mut facts = line.clause.facts.iter();
        let is_known = facts.all(|&fact| told.contains(&fact) || is_short(fact) || was_told(fact));
        told.extend(&line.clause.facts);
        let is_told = line.clause.cannot
            && lines[..at].iter().any(|earlier| earlier.clause.general == line.clause.general);
        let clause = match (line.clause.cannot, is_told) {
            (true, true) => "cannot happen, for the same reason".to_owned(),
            (true, false) => format!("cannot happen, {}", line.text(is_known)),
            (false, _) => line.text(is_known).to_owned(),
        };
        let actions = list(&line.actions);
        match by_actions.iter_mut().find(|(known, _)| *known == actions) {
            Some((_, clauses)) => *clauses += &format!("; {clause}"),
            None => by_actions.push((actions, clause)),
        }
    }
    by_actions.into_iter().map(|(actions, clauses)| format!("{actions}: {clauses}")).collect()
}

fn add<'a>(lines: &mut Vec<Line<'a>>, clause: Clause<'a>, action: &'a ActionName) {
    let is_same = |line: &&mut Line<'_>| {
        line.clause.cannot == clause.cannot
            && (line.clause.specific == clause.specific || line.clause.general == clause.general)
    };
    match lines.iter_mut().find(is_same) {
        Some(line) => {
            line.is_specific &= line.clause.specific == clause.specific;
            line.actions.push(action);
        }
        None => lines.push(Line { clause, is_specific: true, actions: vec![action] }),
    }
}

/// A clause with the actions that it is about.
struct Line<'a> {
    clause: Clause<'a>,
    /// Whether the specific clause is true of all actions.
    is_specific: bool,
    actions: Vec<&'a ActionName>,
}

impl Line<'_> {
    /// The clause; shortened if its facts are known.
    fn text(&self, is_known: bool) -> &str {
        let text = if self.is_specific { &self.clause.specific } else { &self.clause.general };
        if is_known { &text.brief } else { &text.full }
    }
}

/// A clause in full, and with facts in a few words.
#[derive(Clone, PartialEq, Eq)]
struct Text {
    full: String,
    brief: String,
}

/// A clause about an action.
struct Clause<'a> {
    /// Whether it is the reason why the action cannot happen.
    cannot: bool,
    /// With the name of its node.
    specific: Text,
    /// The same for actions on several nodes.
    general: Text,
    /// The facts in it.
    facts: Vec<&'a Why>,
}

impl Clause<'_> {
    fn plain(text: String) -> Self {
        Self::new(text.clone(), text)
    }

    fn new(specific: String, general: String) -> Self {
        let [specific, general] =
            [specific, general].map(|full| Text { brief: full.clone(), full });
        Self { cannot: false, specific, general, facts: Vec::new() }
    }
}

/// `a_stop_0 and a_start_0 on n1, n2`; actions on other nodes follow after a comma.
fn list(actions: &[&ActionName]) -> String {
    let mut by_name: Vec<(String, Vec<&str>)> = Vec::new();
    for action in actions {
        let cancels = if action.cancels { "cancelling " } else { "" };
        let name = format!("{cancels}{}", action.label);
        let node = action.node.as_deref();
        match by_name.iter_mut().find(|(known, _)| *known == name) {
            Some((_, nodes)) => nodes.extend(node),
            None => by_name.push((name, node.into_iter().collect())),
        }
    }
    let mut by_nodes: Vec<(Vec<&str>, Vec<String>)> = Vec::new();
    for (name, nodes) in by_name {
        match by_nodes.iter_mut().find(|(known, _)| *known == nodes) {
            Some((_, names)) => names.push(name),
            None => by_nodes.push((nodes, vec![name])),
        }
    }
    let each = by_nodes.into_iter().map(|(nodes, names)| {
        let on = if nodes.is_empty() { "" } else { " on " };
        format!("{}{on}{}", listed(&names, "and"), nodes.join(", "))
    });
    each.collect::<Vec<_>>().join(", ")
}

impl ActionExplanation {
    /// Why the action happens or not. For what is needed and cannot happen, only the obstacle.
    fn cause(&self) -> Clause<'_> {
        if !self.blocked.is_empty() {
            return Clause { cannot: true, ..self.chain(&self.blocked) };
        }
        Clause::plain(match &self.needed[..] {
            [Step::Fact(Why::Need(Demand::Moves { to, .. })), rest @ ..] => {
                let expired = rest.iter().find_map(|step| match step {
                    Step::Fact(why @ Why::Resource(ResourceFact::FailureExpired { .. })) => {
                        Some(why.text())
                    }
                    _ => None,
                });
                match expired {
                    Some(expired) => format!("because it moves to {to}: {expired}"),
                    None => format!("because it moves to {to}"),
                }
            }
            [Step::Fact(Why::Obstacle(Obstacle::NoNode { .. })), ..] => {
                "because there is no node for it".to_owned()
            }
            [Step::Fact(Why::Need(Demand::ShallBe { role, .. }))] => match role {
                Role::Promoted => "because it was chosen for promotion".to_owned(),
                _ => "because it is assigned to that node".to_owned(),
            },
            needed => return self.chain(needed),
        })
    }

    /// The nearest reason behind another resource's action, and the root cause.
    fn chain<'a>(&'a self, steps: &'a [Step]) -> Clause<'a> {
        let mut hops: Vec<Hop<'_>> = Vec::new();
        let mut facts = Vec::new();
        for step in steps {
            match step {
                Step::Action { action, tie, cannot } => {
                    let is_own = action.subject == self.action.subject && hops.is_empty();
                    let last = hops.last_mut().filter(|last| last.cannot == *cannot);
                    match last {
                        // The member says more than the group or clone that it belongs to.
                        Some(last) if *tie == Link::Member => last.action = action,
                        Some(last) if last.action.subject == action.subject => {}
                        _ if is_own => {}
                        _ => hops.push(Hop { action, tie, cannot: *cannot }),
                    }
                }
                Step::Fact(why) => facts.push(why),
            }
        }
        // What an ordering needs some of is named with the reason.
        if let Some(Step::Fact(Why::Obstacle(Obstacle::TooFew { .. }))) = steps.last() {
            hops.pop();
        }
        let [specific, general] = [None, self.action.node.as_deref()].map(|same| {
            let [full, brief] = [Why::text, Why::brief].map(|text| {
                let facts: Vec<String> = facts.iter().map(|why| text(why)).collect();
                because(&hops, &facts, same)
            });
            Text { full, brief }
        });
        Clause { cannot: false, specific, general, facts }
    }

    /// The actions of other resources that this one waits for. What a resource does with itself, and
    /// the order within a group, goes without saying.
    fn orders(&self) -> Vec<Clause<'_>> {
        let mut by_tie: Vec<(String, Vec<&ActionName>)> = Vec::new();
        for wait in self.waits_for.iter().filter(|wait| wait.matters()) {
            let ties = wait.ties();
            match by_tie.iter_mut().find(|(known, _)| *known == ties) {
                Some((_, actions)) => actions.push(&wait.action),
                None => by_tie.push((ties, vec![&wait.action])),
            }
        }
        let orders = by_tie.into_iter().map(|(ties, actions)| {
            let node = &self.action.node;
            let specific = format!("after {}{ties}", list(&actions));
            let is_local = node.is_some() && actions.iter().all(|one| one.node == *node);
            let general = if is_local {
                let names: Vec<&str> = actions.iter().map(|one| one.label.as_str()).collect();
                format!("after {} on the same node{ties}", listed(&names, "and"))
            } else {
                specific.clone()
            };
            Clause::new(specific, general)
        });
        orders.collect()
    }
}

impl Wait {
    /// Whether the order follows from a constraint or from another resource or node.
    fn matters(&self) -> bool {
        let is_configured = |tie: &Link| matches!(tie, Link::Constraint { .. });
        self.ties.iter().any(is_configured) || !(self.within || self.marked)
    }
}

/// The nearest action on the way, and the facts at its end. `--action` names every step.
fn because(hops: &[Hop<'_>], facts: &[String], same: Option<&str>) -> String {
    let root = if hops.len() > 1 { "in the end because" } else { "because" };
    let mut clauses = Vec::new();
    clauses.extend(hops.first().map(|hop| format!("because {}", hop.text(same))));
    if !facts.is_empty() {
        clauses.push(format!("{root} {}", facts.join("; ")));
    } else if let [_, .., last] = hops {
        clauses.push(format!("{root} {}", last.text(same)));
    }
    if clauses.is_empty() {
        clauses.push("because it restarts".to_owned());
    }
    clauses.join(", ")
}

/// Another resource's action on the way to a cause.
struct Hop<'a> {
    action: &'a ActionName,
    tie: &'a Link,
    cannot: bool,
}

impl Hop<'_> {
    /// `api restarts on n3 (order api-then-agent)`; without the node if it is this one.
    fn text(&self, same: Option<&str>) -> String {
        let ActionName { subject, task, node, label, event, .. } = self.action;
        let tie = self.tie.suffix();
        let words = match (self.cannot, task) {
            (false, _) => *event,
            (true, Task::Start | Task::Started) => Some("cannot start"),
            (true, Task::Stop | Task::Stopped) => Some("cannot stop"),
            (true, Task::Promote | Task::Promoted) => Some("cannot be promoted"),
            (true, Task::Demote | Task::Demoted) => Some("cannot be demoted"),
            (true, Task::Fence) => Some("cannot be fenced"),
            _ => None,
        };
        match (subject, words) {
            (Some(subject), Some(words)) => {
                let on = node.as_deref().filter(|node| node != subject && Some(*node) != same);
                let on = on.map_or_else(String::new, |node| format!(" on {node}"));
                format!("{subject} {words}{on}{tie}")
            }
            _ if self.cannot => format!("{label} cannot happen{tie}"),
            _ => format!("of {label}{tie}"),
        }
    }
}
