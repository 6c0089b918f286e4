//! Links between actions.
//!
//! Each link is in two linked lists: the links after its `first` action, and those before its
//! `then` action. The lists go from the newest to the oldest link, which is the order in which
//! [`crate::plan::settle`] visits them. Links that are added during a visit are not visited.

use std::num::NonZero;
use std::ops::{Index, IndexMut};

use super::Draft;
use crate::base::id::{ActionId, Id, Table};
use crate::plan::task::{Cause, Effects};

/// An ordering between two actions.
#[derive(Clone, Debug)]
pub struct Link {
    pub first: ActionId,
    pub then: ActionId,
    /// The effects; empty if the link is disabled.
    pub effects: Effects,
    /// The initial effects, which remain if the link is disabled.
    pub effects_of_first: Effects,
    /// Position of the cause: see [`Links::cause`].
    cause: u32,
    /// The next older link with the same `first`.
    pub(crate) older_after: Option<LinkId>,
    /// The next older link with the same `then`.
    pub(crate) older_before: Option<LinkId>,
}

/// Index of a link. It is nonzero, so that `Option<LinkId>` has the same size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(NonZero<u32>);

impl Id for LinkId {
    fn from_index(index: usize) -> Self {
        // Inputs are bounded far below 2^32 links (see `parse::Limits`).
        let number = u32::try_from(index + 1).ok().and_then(NonZero::new);
        LinkId(number.expect("fewer than 2^32 links"))
    }

    fn index(self) -> usize {
        self.0.get() as usize - 1
    }
}

/// All links in the order of creation.
#[derive(Clone, Debug, Default)]
pub struct Links {
    links: Table<LinkId, Link>,
    /// The heads of the lists of each action. Stored separately from the actions for faster access.
    /// Ends with the newest action that has a link.
    ends: Table<ActionId, Ends>,
    /// The causes of all links. Consecutive links with the same cause share one.
    causes: Vec<Cause>,
}

/// The newest links before and after an action.
#[derive(Clone, Copy, Debug, Default)]
struct Ends {
    before: Option<LinkId>,
    after: Option<LinkId>,
}

impl Links {
    /// An empty list with a capacity.
    #[must_use]
    pub fn with_capacity(capacity: usize) -> Self {
        Links {
            links: Table::with_capacity(capacity),
            ends: Table::new(),
            causes: Vec::with_capacity(capacity / 4),
        }
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.links.len()
    }

    /// Whether there are no links.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// The newest link before an action. [`Link::older_before`] leads to the others.
    #[must_use]
    pub fn newest_before(&self, then: ActionId) -> Option<LinkId> {
        self.ends(then).before
    }

    /// The newest link after an action. [`Link::older_after`] leads to the others.
    #[must_use]
    pub fn newest_after(&self, first: ActionId) -> Option<LinkId> {
        self.ends(first).after
    }

    /// Links before an action, newest first.
    pub fn before(&self, then: ActionId) -> impl Iterator<Item = LinkId> + '_ {
        std::iter::successors(self.newest_before(then), |id| self[*id].older_before)
    }

    /// Links after an action, newest first.
    pub fn after(&self, first: ActionId) -> impl Iterator<Item = LinkId> + '_ {
        std::iter::successors(self.newest_after(first), |id| self[*id].older_after)
    }

    /// The cause of a link.
    #[must_use]
    pub fn cause(&self, link: LinkId) -> &Cause {
        &self.causes[self[link].cause as usize]
    }

    fn ends(&self, action: ActionId) -> Ends {
        self.ends.get(action).copied().unwrap_or_default()
    }

    fn ends_mut(&mut self, action: ActionId) -> &mut Ends {
        while self.ends.len() <= action.index() {
            self.ends.push(Ends::default());
        }
        &mut self.ends[action]
    }

    fn add(&mut self, first: ActionId, then: ActionId, effects: Effects, cause: Cause) {
        let id = LinkId::from_index(self.links.len());
        let older_after = self.ends_mut(first).after.replace(id);
        let older_before = self.ends_mut(then).before.replace(id);
        if self.causes.last() != Some(&cause) {
            self.causes.push(cause);
        }
        self.links.push(Link {
            first,
            then,
            effects,
            effects_of_first: effects,
            cause: self.causes.len() as u32 - 1,
            older_after,
            older_before,
        });
    }

    /// Whether a link between the two actions has any of these effects. Walks both lists until the
    /// shorter one ends: a fencing action can have thousands of links, but its other actions have
    /// few.
    fn shares_effect(&self, first: ActionId, then: ActionId, effects: Effects) -> bool {
        let shares = |id: LinkId| {
            let link = &self[id];
            link.first == first && link.then == then && link.effects_of_first.intersects(effects)
        };
        self.after(first)
            .zip(self.before(then))
            .any(|(after, before)| shares(after) || shares(before))
    }
}

impl Index<LinkId> for Links {
    type Output = Link;
    fn index(&self, id: LinkId) -> &Link {
        &self.links[id]
    }
}

impl IndexMut<LinkId> for Links {
    fn index_mut(&mut self, id: LinkId) -> &mut Link {
        &mut self.links[id]
    }
}

/// Orders `then` after `first`. Returns whether a link was added.
///
/// No link is added without effects, from an action to itself, or if an existing link between the
/// two actions has *any* of the effects. In the last case, the other effects are lost as well, like
/// in Pacemaker's `order_actions`. Disabled links count as existing.
pub(crate) fn link(
    draft: &mut Draft,
    first: ActionId,
    then: ActionId,
    effects: Effects,
    cause: Cause,
) -> bool {
    let links = &mut draft.links;
    if effects.is_empty() || first == then || links.shares_effect(first, then, effects) {
        return false;
    }
    links.add(first, then, effects, cause);
    true
}
