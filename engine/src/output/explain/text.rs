//! Renders explanations as sentences for people. [`reasons`] has the clause for each reason.

mod actions;
mod changes;
mod conditions;
pub(super) mod operations;
mod promotion;
mod reasons;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::{
    ActionExplanation, ActionName, Fate, Influence, Link, LoopTie, NodeExplanation, NodeVerdict,
    Obstacle, OrderLoop, Placed, ResourceExplanation, Step, Tie, Verdict, Wait, Why,
};
use crate::plan::config::Role;

impl ResourceExplanation {
    /// The whole explanation: a summary, general facts, the nodes, the actions, and remedies. What is
    /// the same for several nodes or actions is said once.
    #[must_use]
    pub fn text(&self) -> String {
        self.text_after(&mut BTreeSet::new())
    }

    /// The same after other explanations. Root causes that these have stated are shortened.
    fn text_after(&self, told: &mut BTreeSet<String>) -> String {
        let mut text = self.headline() + "\n";
        let mut item = |line: &str| {
            let _ = writeln!(text, "  {}", sentence(line));
        };
        for fact in &self.facts {
            item(&capitalized(fact));
        }
        let nodes: Vec<NodeVerdict> =
            self.nodes.iter().filter_map(|node| node.without(&self.facts)).collect();
        for (nodes, clause) in by_clause(&nodes) {
            item(&format!("{}: {clause}", nodes.join(", ")));
        }
        if !self.actions.is_empty() {
            text.push_str("Actions\n");
            let is_known = |why: &Why| self.facts.contains(why) || told.contains(&why.text());
            for line in actions::lines(&self.actions, is_known) {
                let _ = writeln!(text, "  {}", sentence(&line));
            }
            for step in self.actions.iter().flat_map(|one| one.needed.iter().chain(&one.blocked)) {
                if let Step::Fact(why) = step {
                    told.insert(why.text());
                }
            }
        }
        if !self.remedies.is_empty() {
            text.push_str("Remedies\n");
            for remedy in &self.remedies {
                let _ = writeln!(text, "  {}: {}", remedy.purpose, remedy.command);
            }
        }
        text
    }
}

/// Explanations of several resources, separated by empty lines. Each root cause is stated once.
#[must_use]
pub fn report<'a>(resources: impl IntoIterator<Item = &'a ResourceExplanation>) -> String {
    let mut told = BTreeSet::new();
    let each = resources.into_iter().map(|resource| resource.text_after(&mut told));
    each.collect::<Vec<_>>().join("\n")
}

/// Nodes with the same verdict and reasons, and the clause for them.
fn by_clause<'a>(nodes: impl IntoIterator<Item = &'a NodeVerdict>) -> Vec<(Vec<&'a str>, String)> {
    let mut found: Vec<(Vec<&str>, String)> = Vec::new();
    for node in nodes {
        let clause = node.clause();
        match found.iter_mut().find(|(_, known)| *known == clause) {
            Some((nodes, _)) => nodes.push(&node.node),
            None => found.push((vec![&node.node], clause)),
        }
    }
    found
}

/// `a`, `a and b`, `a, b and c`.
fn listed<T: AsRef<str>>(words: &[T], conjunction: &str) -> String {
    let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    match words.split_last() {
        Some((last, [])) => (*last).to_owned(),
        Some((last, others)) => format!("{} {conjunction} {last}", others.join(", ")),
        None => String::new(),
    }
}

impl NodeVerdict {
    /// The verdict without reasons that are already known; none if nothing is left to say.
    fn without(&self, known: &[Why]) -> Option<Self> {
        let mut verdict = self.clone();
        verdict.because.retain(|why| !known.contains(why));
        let is_known = verdict.because.is_empty() && !self.because.is_empty();
        match self.verdict {
            Verdict::Forbidden | Verdict::Unavailable | Verdict::NotLookedFor if is_known => None,
            _ => Some(verdict),
        }
    }

    /// `node: verdict and reasons`.
    #[must_use]
    pub fn text(&self) -> String {
        format!("{}: {}", self.node, self.clause())
    }

    /// The verdict and its reasons, without the node's name.
    #[must_use]
    pub fn clause(&self) -> String {
        let sum = joined(&self.because, ", ");
        let because = joined(&self.because, "; ");
        // Empty if all reasons are known already.
        let followed = |reasons: &str| match reasons {
            "" => String::new(),
            _ => format!(": {reasons}"),
        };
        let part = match &self.part {
            Some(part) => format!("{part}: "),
            None => String::new(),
        };
        let score = self.score.map(|score| score.to_string());
        let score = score.as_deref().unwrap_or("none");
        // "No preference" is only worth mentioning where a score is listed.
        let why = match self.because[..] {
            [] | [Why::Score(Influence::NoPreference)] => String::new(),
            _ => format!(" ({part}{sum})"),
        };
        match &self.verdict {
            Verdict::Chosen => match &self.part {
                Some(part) => {
                    let placed = list(&self.placed);
                    let of = match &self.placed[..] {
                        [only] if only.resource == *part => String::new(),
                        _ => format!(" of {part}"),
                    };
                    format!("has {placed}; the score{of} there is {score}{}", followed(&sum))
                }
                None => format!("chosen with score {score}{}", followed(&sum)),
            },
            Verdict::Kept => match &self.part {
                Some(_) => {
                    let placed = list(&self.placed);
                    format!("keeps {placed}{}", followed(&because))
                }
                None => {
                    let because = followed(&because);
                    format!("stays there regardless of its score ({score}){because}")
                }
            },
            Verdict::Forbidden => format!("cannot run it: {part}{because}"),
            Verdict::Unavailable => format!("cannot be used: {because}"),
            Verdict::Unwanted => {
                let sum = followed(&format!("{part}{sum}"));
                format!("avoided, with a negative score ({score}){sum}")
            }
            Verdict::Less { than, score: more } => {
                format!("possible with score {score}{why}; {than} has {more}")
            }
            Verdict::Equal { to, by } => {
                format!("possible with score {score}{why}, the same as {to}; {}", by.text(to))
            }
            Verdict::NotLookedFor => format!("not considered: {part}{because}"),
            Verdict::AllElsewhere { max: 1 } => {
                "possible, but the only instance is elsewhere".to_owned()
            }
            Verdict::AllElsewhere { max } => {
                format!("possible, but all {max} instances are elsewhere")
            }
        }
    }
}

impl Tie {
    fn text(self, chosen: &str) -> String {
        match self {
            Tie::Current => format!("it already runs on {chosen}"),
            Tie::FewerResources { chosen: few, other: more } => {
                format!("{chosen} had fewer resources at that point ({few} against {more})")
            }
            Tie::Capacity => format!("{chosen} had more free capacity"),
            Tie::Name => format!("{chosen} comes first by name"),
            Tie::Spread => format!("{chosen} was first in the order of nodes at that point"),
        }
    }
}

impl ActionExplanation {
    /// The whole explanation of the action.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = sentence(&format!("{}{}", self.action.text(), self.fate.text()));
        text.push('\n');
        let paragraphs = [
            ("  Needed ", chain(&self.needed, &[])),
            ("  Cannot happen ", chain(&self.blocked, &[])),
        ];
        for (title, reasons) in paragraphs {
            if !reasons.is_empty() {
                let _ = writeln!(text, "{title}{}", sentence(&reasons));
            }
        }
        for wait in &self.waits_for {
            let _ = writeln!(text, "  After {}", sentence(&wait.text()));
        }
        text
    }
}

impl Fate {
    fn text(self) -> &'static str {
        match self {
            Fate::Done => " is carried out",
            Fate::Marked => " is an ordering point, which needs no execution",
            Fate::NotNeeded => " is not needed",
            Fate::Blocked => " is needed, but cannot happen",
            Fate::Untouched => " is needed, but the cluster may not act on its resource",
        }
    }
}

/// All reasons from the nearest to the root: `because …, because …`. Known failures are shortened.
fn chain(steps: &[Step], known: &[Why]) -> String {
    let mut text = String::new();
    let mut after_fact = false;
    for step in steps {
        let clause = match step {
            Step::Action { action, tie, cannot: false } => {
                format!("because of {}{}", action.text(), tie.suffix())
            }
            Step::Action { action, tie, .. } => {
                format!("because {} cannot happen{}", action.text(), tie.suffix())
            }
            Step::Fact(why) => {
                let text = if known.contains(why) { why.brief() } else { why.text() };
                let because = if after_fact { "" } else { "because " };
                format!("{because}{text}")
            }
        };
        let separator = match (text.is_empty(), after_fact) {
            (true, _) => "",
            (false, true) => "; ",
            (false, false) => ", ",
        };
        after_fact = matches!(step, Step::Fact(_));
        text.push_str(separator);
        text.push_str(&clause);
    }
    text
}

impl Wait {
    fn text(&self) -> String {
        self.action.text() + &self.ties()
    }

    /// The reasons for the order, in brackets.
    fn ties(&self) -> String {
        let mut ties: Vec<String> = self.ties.iter().map(Link::text).collect();
        ties.retain(|tie| !tie.is_empty());
        match ties[..] {
            [] => String::new(),
            _ => format!(" ({})", ties.join("; ")),
        }
    }
}

impl Link {
    fn text(&self) -> String {
        match self {
            Link::Constraint { kind, id } => format!("{kind} {id}"),
            Link::Rule(rule) => (*rule).to_owned(),
            Link::Colocation(id) if id.starts_with('#') => "they belong together".to_owned(),
            Link::Colocation(id) => format!("colocation {id}"),
            Link::Member => String::new(),
        }
    }

    fn suffix(&self) -> String {
        match self.text() {
            text if text.is_empty() => text,
            text => format!(" ({text})"),
        }
    }
}

impl OrderLoop {
    /// `a waits for b (order x), and b waits for a (group g), so neither can start`.
    #[must_use]
    pub fn text(&self) -> String {
        let steps = self.steps.iter().map(|step| {
            let tie = match &step.tie {
                LoopTie::Link(link) => link.suffix(),
                LoopTie::Within { kind, id } => format!(" ({kind} {id})"),
                LoopTie::Part => " (one is part of the other)".to_owned(),
            };
            format!("{} waits for {}{tie}", step.resource, step.waits_for)
        });
        let steps: Vec<String> = steps.collect();
        let which = if steps.len() == 2 { "neither" } else { "none of them" };
        let what = if self.stops { "stop" } else { "start" };
        let list = match steps.split_last() {
            Some((last, [])) => last.clone(),
            Some((last, others)) => format!("{}, and {last}", others.join(", ")),
            None => String::new(),
        };
        format!("{list}, so {which} can {what}")
    }

    /// The command that breaks the loop; `None` if no constraint is in it.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        let mut constraints = self.constraints();
        constraints.dedup();
        Some(match constraints[..] {
            [] => return None,
            [only] => format!("lockstep constraint delete {only}"),
            _ => format!(
                "lockstep constraint delete ID, where ID is one of {}",
                constraints.join(", ")
            ),
        })
    }

    /// The ids of the constraints in the loop.
    #[must_use]
    pub fn constraints(&self) -> Vec<&str> {
        let ids = self.steps.iter().filter_map(|step| match &step.tie {
            LoopTie::Link(Link::Constraint { id, .. }) => Some(id.as_str()),
            _ => None,
        });
        ids.collect()
    }
}

impl Step {
    /// The loop of orderings that this step is about.
    #[must_use]
    pub fn order_loop(self) -> Option<OrderLoop> {
        match self {
            Step::Fact(Why::Obstacle(Obstacle::Loop(order_loop))) => Some(order_loop),
            _ => None,
        }
    }
}

impl ActionName {
    /// `action on node`.
    #[must_use]
    pub fn text(&self) -> String {
        let cancels = if self.cancels { "cancelling " } else { "" };
        match &self.node {
            Some(node) => format!("{cancels}{} on {node}", self.label),
            None => format!("{cancels}{}", self.label),
        }
    }
}

impl NodeExplanation {
    /// The whole explanation.
    #[must_use]
    pub fn text(&self) -> String {
        let able = if self.usable { "can run resources" } else { "cannot run resources" };
        let mut text = format!("{} ({}) {able}.\n", self.node, self.kind);
        for fact in &self.facts {
            let _ = writeln!(text, "  {}", sentence(&capitalized(fact)));
        }
        if !self.running.is_empty() {
            let _ = writeln!(text, "  Active there: {}.", self.running.join(", "));
        }
        if !self.placed.is_empty() {
            let _ = writeln!(text, "  Planned there: {}.", list(&self.placed));
        }
        if !self.actions.is_empty() {
            text.push_str("Actions\n");
            for line in actions::lines(&self.actions, |why| self.facts.contains(why)) {
                let _ = writeln!(text, "  {}", sentence(&line));
            }
        }
        text
    }
}

/// `a, b (Promoted)`.
fn list(placed: &[Placed]) -> String {
    let each = placed.iter().map(|one| format!("{}{}", one.resource, role_suffix(one.role)));
    each.collect::<Vec<_>>().join(", ")
}

fn role_suffix(role: Role) -> &'static str {
    match role {
        Role::Promoted => " (promoted)",
        Role::Unpromoted => " (unpromoted)",
        Role::Unknown | Role::Stopped | Role::Started => "",
    }
}

fn joined(because: &[Why], separator: &str) -> String {
    let each: Vec<String> = because.iter().map(Why::text).collect();
    each.join(separator)
}

/// The clause with a capital letter, unless it begins with a name.
fn capitalized(why: &Why) -> String {
    const WORDS: [&str; 8] = ["no", "it", "its", "the", "there", "fencing", "ticket", "promotion"];
    let text = why.text();
    let first = text.split(' ').next().unwrap_or_default();
    if !WORDS.contains(&first) {
        return text;
    }
    let (initial, rest) = text.split_at(1);
    initial.to_uppercase() + rest
}

/// Ends a text with a full stop.
fn sentence(text: &str) -> String {
    format!("{text}.")
}
