//! Checks that controllers agree, and that nothing is lost.
//!
//! Records every reported state and graph, and every acknowledged change.

use std::collections::BTreeMap;

use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;

#[cfg(test)]
mod tests;

/// A contradiction to a safety rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// Two controllers have different states after the same entries.
    #[error("rule 5: at index {index}, controllers {} and {} have different states", .controllers[0], .controllers[1])]
    States {
        /// Index of the last entry that both had applied.
        index: u64,
        controllers: [u64; 2],
    },
    /// Two controllers have different graphs under one number.
    #[error("rule 5: plan {transition} is different on controllers {} and {}", .controllers[0], .controllers[1])]
    Graphs {
        /// Number of the plan.
        transition: u64,
        controllers: [u64; 2],
    },
    /// The cluster itself reports that a controller has diverged.
    #[error("rule 5: controller {controller} has diverged: {how}")]
    Diverged {
        controller: u64,
        /// The cluster's own description.
        how: String,
    },
    /// An acknowledged change is not there.
    #[error("rule 3: the acknowledged {mark} is not on controller {controller}")]
    Lost {
        /// The controller that lacks it.
        controller: u64,
        /// The node attribute that the change had set.
        mark: String,
    },
    /// A configuration is older than one that was acknowledged.
    #[error(
        "rule 3: controller {controller} has epoch {epoch}, and {acknowledged} was acknowledged"
    )]
    Older {
        /// The controller that has it.
        controller: u64,
        /// The epoch that it has.
        epoch: u64,
        /// The highest epoch that was acknowledged.
        acknowledged: u64,
    },
}

/// A digest that must be the same on every controller.
#[derive(Clone, Debug)]
struct Told {
    first: u64,
    digest: String,
    /// Whether a second controller told it as well; if not, nothing was compared.
    again: bool,
}

/// All digests and acknowledged changes so far.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// Digests of states, by index.
    states: BTreeMap<u64, Told>,
    /// Digests of graphs, by number of the plan.
    graphs: BTreeMap<u64, Told>,
    /// Node attributes that acknowledged changes have set.
    marks: Vec<String>,
    /// The highest epoch that was acknowledged.
    epoch: u64,
}

impl Ledger {
    /// A controller told the digest of its state.
    ///
    /// # Errors
    /// If another one told a different one for the same index.
    pub fn state(&mut self, controller: u64, index: u64, digest: &str) -> Result<(), Violation> {
        match first_other(&mut self.states, index, controller, digest) {
            None => Ok(()),
            Some(other) => Err(Violation::States { index, controllers: [other, controller] }),
        }
    }

    /// A controller told the digest of its graph.
    ///
    /// # Errors
    /// If another one told a different one for the same plan.
    pub fn graph(
        &mut self,
        controller: u64,
        transition: u64,
        digest: &str,
    ) -> Result<(), Violation> {
        match first_other(&mut self.graphs, transition, controller, digest) {
            None => Ok(()),
            Some(other) => Err(Violation::Graphs { transition, controllers: [other, controller] }),
        }
    }

    /// A change was acknowledged, together with the epoch that it made.
    pub fn acknowledged(&mut self, mark: String, epoch: u64) {
        self.marks.push(mark);
        self.epoch = self.epoch.max(epoch);
    }

    /// Number of changes that were acknowledged.
    #[must_use]
    pub fn changes(&self) -> usize {
        self.marks.len()
    }

    /// Numbers of states and of graphs whose digest at least two controllers told.
    #[must_use]
    pub fn compared(&self) -> (usize, usize) {
        let compared = |told: &BTreeMap<u64, Told>| told.values().filter(|t| t.again).count();
        (compared(&self.states), compared(&self.graphs))
    }

    /// A controller told its configuration, which must have all that was acknowledged.
    ///
    /// # Errors
    /// If it has not.
    pub fn nothing_lost(&self, controller: u64, cib: &Document) -> Result<(), Violation> {
        let epoch = status::number(cib, "epoch");
        if epoch < self.epoch {
            return Err(Violation::Older { controller, epoch, acknowledged: self.epoch });
        }
        let pairs = cib.descendants(cib.root()).filter(|e| cib.name(*e) == "nvpair");
        let names: std::collections::BTreeSet<_> =
            pairs.filter_map(|e| cib.attr(e, "name")).collect();
        match self.marks.iter().find(|mark| !names.contains(mark.as_str())) {
            None => Ok(()),
            Some(mark) => Err(Violation::Lost { controller, mark: mark.clone() }),
        }
    }
}

/// Notes a digest; returns the controller that told another one before.
fn first_other(
    all: &mut BTreeMap<u64, Told>,
    key: u64,
    controller: u64,
    digest: &str,
) -> Option<u64> {
    let told = all.entry(key).or_insert_with(|| Told {
        first: controller,
        digest: digest.to_owned(),
        again: false,
    });
    told.again |= told.first != controller;
    (told.digest != digest).then_some(told.first)
}
