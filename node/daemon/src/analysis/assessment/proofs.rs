//! Tries the remedies of services that are down, before an operator sees them.

use std::borrow::Cow;
use std::cell::Cell;

use lockstep_engine::explain::Proposal;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;
use lockstep_model::command_line::CommandLine;

use super::{Assessment, Knowledge};
use crate::analysis::problems::{Problem, as_advice};
use crate::analysis::remedies::{Proof, prove};

/// The work for all trials of one assessment, in elements of the CIB that are planned for. A cluster of 50 services
/// gets about 40 plans.
const BUDGET: usize = 60_000;

/// Upper bound on the plans in a small cluster.
const MAX_PLANS: usize = 60;

impl Knowledge {
    /// Replaces remedies that do not help by those that do, the worst problem first, while the budget lasts.
    pub fn prove_remedies(&self, assessment: &mut Assessment) {
        let elements = self.cib.subtree(self.cib.root()).count();
        let plans_left = Cell::new((BUDGET / elements).min(MAX_PLANS));
        let has_time = || plans_left.replace(plans_left.get().saturating_sub(1)) > 0;
        let cib = self.without_removed_nodes();
        for problem in assessment.problems.iter_mut().filter(|one| one.has_untried_remedy) {
            if plans_left.get() == 0 {
                return;
            }
            let Some(id) = problem.resource.as_ref().or(problem.affects.first()).cloned() else {
                continue;
            };
            *problem = proved(problem.clone(), &id, &prove(&cib, self.now, &id, &has_time));
        }
    }

    /// No remedy may count on the return of a removed node.
    fn without_removed_nodes(&self) -> Cow<'_, Document> {
        let mut cib = Cow::Borrowed(&self.cib);
        self.past.listed_again.iter().for_each(|node| status::unlist(cib.to_mut(), node));
        cib
    }
}

fn proved(problem: Problem, resource: &str, proof: &Proof) -> Problem {
    let is_shown = |one: &Proposal| problem.command == Some(one.measure.command());
    let explain = CommandLine::new("lockstep explain -L").arg(resource);
    match (proof, proof.measures().first()) {
        (Proof::Alternatives(all), _) if all.iter().any(is_shown) => problem,
        (Proof::Alternatives(_), Some(first)) => {
            problem.advised(as_advice(&first.purpose)).helped_by(&first.measure)
        }
        (Proof::Steps(all), Some(first)) => {
            let advice = format!(
                "it takes {} steps, which `{explain}` lists. First, {}",
                all.len(),
                as_advice(&first.purpose)
            );
            problem.advised(advice).helped_by(&first.measure)
        }
        (Proof::NothingHelps, _) => {
            problem.advised("no single command helps. This shows all causes:").helped_by(explain)
        }
        _ => problem,
    }
}
