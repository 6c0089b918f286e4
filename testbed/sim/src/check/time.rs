//! Checks that the time of plans is right once the clocks are.

use lockstep_model::cluster::command::{Command, Lifetime};
use lockstep_model::cluster::plan::transition::Transition;

use super::super::world::{Event, Phase, World};
use super::progress::RULE;

/// How far the time of a plan may be wrong, in seconds, once the clocks have been right for this many microseconds.
const TOLERANCE_S: i64 = 15;
const AGREED_US: u64 = 5_000_000;

/// A plan that a run has to make after its clocks are right. Most clusters settle too soon to make one by themselves.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum LatePlan {
    #[default]
    Unwanted,
    Wanted,
    /// An operator has made a change at this date.
    AskedAt(i64),
}

impl World {
    fn has_agreed_time(&self) -> bool {
        !matches!(self.phase, Phase::Settling | Phase::Trouble)
            && self.now > self.damage.clocks_right_us + AGREED_US
    }

    /// The complaint about a plan whose time is in the future.
    pub(super) fn time_ahead(&self, plan: &Transition) -> Option<String> {
        let ahead_s = plan.now.seconds - self.true_date();
        (self.has_agreed_time() && ahead_s > TOLERANCE_S)
            .then(|| format!("all clocks are right, and plan {} is {ahead_s} s ahead", plan.number))
    }

    /// Takes the next step towards the late plan, on a cluster that has settled. Returns whether the run may end.
    pub(super) fn follow_late_plan(&mut self) -> bool {
        match self.checks.late_plan {
            LatePlan::Unwanted => return true,
            LatePlan::Wanted if self.has_agreed_time() => self.ask_for_late_plan(),
            LatePlan::Wanted => {}
            LatePlan::AskedAt(date) => self.check_late_plan(date),
        }
        false
    }

    fn ask_for_late_plan(&mut self) {
        let Some(leader) = self.leader() else { return };
        let command = Command::SetAttribute {
            node: self.machines[leader].name.clone(),
            name: "late".into(),
            value: Some("true".into()),
            lifetime: Lifetime::Permanent,
        };
        let change = self.want(command, true);
        self.after(1, Event::ClientAgain(change));
        self.checks.late_plan = LatePlan::AskedAt(self.true_date());
        self.phase = Phase::Healed { until: self.now + self.scenario.settle_us };
    }

    fn check_late_plan(&mut self, asked_at: i64) {
        self.checks.late_plan = LatePlan::Unwanted;
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let plan = leader.and_then(|leader| leader.core.cluster().transition());
        let wrong = plan.and_then(|plan| {
            let behind_s = asked_at - plan.now.seconds;
            let behind = (behind_s > TOLERANCE_S).then(|| {
                format!("all clocks are right, and plan {} is {behind_s} s behind", plan.number)
            });
            behind.or_else(|| self.time_ahead(plan))
        });
        if let Some(what) = wrong {
            self.violate(RULE, what);
        }
    }
}
