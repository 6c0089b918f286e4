//! Removes the words of agents from what a controller knows, for users who may not read the configuration.
//!
//! An agent may quote a parameter whose name does not mark it as a secret. The words are removed before the assessment,
//! so no problem can repeat them.

use lockstep_model::checks;
use lockstep_model::cluster::event::cut_exit_reason;
use lockstep_model::cluster::migrations::marks;
use lockstep_model::controller::NOT_SWITCHED_OFF;

use super::Knowledge;
use crate::analysis::problems::ONLY_FOR_ROOT;
use crate::api::types::Status;

impl Knowledge {
    pub(crate) fn forget_exit_reasons(&mut self) {
        if let Some(name) = self.cib.find_name("exit-reason") {
            for entry in Vec::from_iter(self.cib.subtree(self.cib.root())) {
                self.cib.remove_attr(entry, name);
            }
        }
        marks::forget_exit_reasons(&mut self.cib);
        checks::replace_exit_reasons(&mut self.cib, ONLY_FOR_ROOT);
        self.past.forget_exit_reasons();
        let repeated = self.facts.iter_mut().flat_map(|facts| &mut facts.repeated);
        repeated.flat_map(|action| &mut action.failure).for_each(cut_exit_reason);
        // The drills were played earlier, on the whole CIB.
        for problem in self.drilled.iter_mut().flat_map(|drilled| &mut drilled.problems) {
            problem.text.truncate(problem.headline);
        }
    }
}

impl Status {
    /// The same for a status that has no assessment yet.
    pub(crate) fn forget_exit_reasons(&mut self) {
        let abandoned = self.plan.iter_mut().flat_map(|plan| &mut plan.abandoned);
        abandoned.chain(&mut self.wanted).for_each(cut_exit_reason);
        for fencing in &mut self.fencing {
            if !fencing.succeeded || fencing.device.is_some() {
                fencing.detail.clear();
            }
        }
        if let Some(why) = &mut self.no_quorum
            && let Some(at) = why.find(NOT_SWITCHED_OFF)
        {
            why.truncate(at + NOT_SWITCHED_OFF.len());
        }
    }
}
