//! Cause chains: follows an action from its nearest reason back to the root cause.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::{Explainer, Link, Step, Why};
use crate::base::id::ActionId;
use crate::plan::draft::LinkId;
use crate::plan::settle::Via;
use crate::plan::task::Became;
use crate::plan::task::Cause;

/// What is behind an action that is needed, or blocked: another action, or facts.
pub(super) enum Reached {
    /// Another action that is needed, or blocked, as well.
    Action(ActionId, Link),
    /// Another action that is blocked.
    Cannot(ActionId, Link),
    Facts(Vec<Why>),
}

/// The question that a chain answers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Question {
    WhyNeeded,
    WhyBlocked,
}

/// Number of links of a chain that are named before its last one. Naming all links for every action
/// of a long chain would take quadratic time and space.
const LINKS_SHOWN: usize = 32;

/// An action, with the question about it.
type Asked = (ActionId, Question);

/// The last action of each long chain that has been followed, by the actions on its way.
#[derive(Default)]
pub(super) struct Ends(Mutex<BTreeMap<Asked, Asked>>);

impl Ends {
    fn known(&self) -> MutexGuard<'_, BTreeMap<Asked, Asked>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An action on the way to a root cause.
struct Path {
    asked: Asked,
    /// Number of links from the first action.
    length: usize,
    /// Position of the previous path in the list, and the link between the two actions.
    from: Option<(usize, Link)>,
}

impl Explainer<'_> {
    /// Follows reasons until one ends in facts. The most likely reason is tried first. The others
    /// are needed where actions only require each other.
    pub(super) fn chain(&self, id: ActionId, question: Question) -> Vec<Step> {
        let mut paths = vec![Path { asked: (id, question), length: 0, from: None }];
        let mut waiting = vec![0];
        let mut seen = BTreeSet::new();
        let mut first = None;
        while let Some(position) = waiting.pop() {
            let Path { mut asked, length, .. } = paths[position];
            if !seen.insert(asked) {
                continue;
            }
            first = first.or((position > 0).then_some(position));
            if length > LINKS_SHOWN {
                asked = self.ends.known().get(&asked).copied().unwrap_or(asked);
            }
            let reached = match asked {
                (at, Question::WhyNeeded) => self.demands(at),
                (at, Question::WhyBlocked) => vec![self.obstacle(at)],
            };
            let mut next = Vec::new();
            for one in reached {
                let (to, tie) = match one {
                    Reached::Facts(facts) => {
                        let mut steps = self.steps(&paths, position, asked);
                        steps.extend(facts.into_iter().map(Step::Fact));
                        return steps;
                    }
                    Reached::Action(to, tie) => ((to, asked.1), tie),
                    Reached::Cannot(to, tie) => ((to, Question::WhyBlocked), tie),
                };
                next.push(paths.len());
                paths.push(Path { asked: to, length: length + 1, from: Some((position, tie)) });
            }
            waiting.extend(next.into_iter().rev());
        }
        first.map_or_else(Vec::new, |position| self.steps(&paths, position, paths[position].asked))
    }

    /// The steps to the path at a position. `end` is the last action of the chain.
    fn steps(&self, paths: &[Path], mut position: usize, end: Asked) -> Vec<Step> {
        let mut steps: Vec<Step> = Vec::new();
        if paths[position].length > LINKS_SHOWN {
            let (action, cannot) = (self.action_name(end.0), end.1 == Question::WhyBlocked);
            steps.push(Step::Action { action, tie: Link::Rule("at the end of the chain"), cannot });
        }
        while let Some((from, tie)) = &paths[position].from {
            let Path { asked: asked @ (at, question), length, .. } = paths[position];
            position = *from;
            if length > LINKS_SHOWN {
                self.ends.known().insert(asked, end);
                continue;
            }
            let cannot = question == Question::WhyBlocked;
            // Of an ordering point and the member that blocks it, only the member is shown.
            match steps.last_mut() {
                Some(Step::Action { tie: member, cannot: true, .. })
                    if cannot && *member == Link::Member && self.draft().actions[at].pseudo =>
                {
                    *member = tie.clone();
                }
                _ => steps.push(Step::Action {
                    action: self.action_name(at),
                    tie: tie.clone(),
                    cannot,
                }),
            }
        }
        steps.reverse();
        steps
    }

    /// The first change of an action's verdict to this one.
    pub(super) fn verdict_on(&self, id: ActionId, change: Became) -> Option<Reached> {
        let verdict = self.index.verdicts.get(&id)?.iter().find(|one| one.change == change)?;
        let tie = match verdict.via {
            Via::Link(link) => self.link(link),
            Via::Colocation(index) => {
                let colocation = &self.decided.placement.colocations[index as usize];
                Link::Colocation(colocation.id.clone())
            }
        };
        Some(Reached::Action(verdict.because, tie))
    }

    pub(super) fn link(&self, id: LinkId) -> Link {
        match self.draft().links.cause(id) {
            Cause::Constraint(id) => {
                Link::Constraint { kind: self.kind_of_constraint(id), id: id.to_string() }
            }
            Cause::Rule(rule) => Link::Rule(rule),
        }
    }
}
