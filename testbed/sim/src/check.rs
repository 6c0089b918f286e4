//! The rules that must always hold, checked from outside the cluster.
//!
//! | rule | watched by |
//! |---|---|
//! | 1: what may run once is never active on two nodes | `services`: after every change of what really runs |
//! | 2: nothing of a lost node is recovered before it was fenced | `services`: at every start; `lives`: whenever the log ends a tenure |
//! | 3: what was acknowledged is never lost | `log`: every controller applies the same entries; `orders`: nothing is run twice |
//! | 4: executors check terms; one leader a term | `orders`, `log` |
//! | 5: all controllers have the same state and graphs | `log`: at every index, every plan, every snapshot |
//! | 6: after the faults, the cluster converges | `settled` |
//! | 7: losing the control plane ends nothing | `services`, in runs where nothing else is lost |
//! | 8: who is there follows the leader that there is | `returned`, when the faults are over |
//! | 9: no part contradicts itself | each part, after each input: `contradiction()` of executors, controllers and groups |
//! | 10: what a command has acknowledged has happened | `commands`: at each answer, and after each entry |
//! | 11: what `status` says is true | `status`: on every controller, every few seconds; its promises and remedies: [`super::aftermath`], `advice` |
//! | 12: orders and exclusions hold across plans | `overlaps`: whenever an agent begins |
//! | 13: the cluster makes progress, or says why not | `progress`: whenever it is idle, and during [`super::broken_agents`]; `time`: after wrong clocks |
//! | 15: no recovery waits without a reason | `waits`: at every plan |
//! | 16: no harm for a service that never ran | `never_ran`: whenever an agent begins on a machine that lacks its software |

mod advice;
mod commands;
mod lives;
mod log;
mod never_ran;
mod orders;
mod overlaps;
mod progress;
mod returned;
mod services;
mod settled;
mod status;
mod time;
mod waits;

use super::excuses::Excuses;
use super::status::Answers;
pub(super) use advice::says_to_wait;
pub(super) use commands::CommandChecks;
pub(super) use commands::RULE as COMMANDS_RULE;
pub(super) use lives::LifeChecks;
pub(super) use log::LogChecks;
pub(super) use orders::OrderChecks;
pub(super) use progress::{ProgressChecks, RULE as PROGRESS_RULE};
pub(super) use services::{NEVER_TWICE, primitive_of};
pub(super) use status::{RULE as STATUS_RULE, StatusChecks};
pub(super) use time::LatePlan;

/// Notes of the checks, for comparisons later in the run.
pub(super) struct Checks {
    advice: advice::AdviceChecks,
    pub(super) answers: Option<Answers>,
    pub(super) commands: CommandChecks,
    pub(super) excuses: Excuses,
    pub(super) late_plan: LatePlan,
    pub(super) lives: LifeChecks,
    pub(super) log: LogChecks,
    never_ran: never_ran::NeverRanChecks,
    pub(super) orders: OrderChecks,
    overlaps: overlaps::OverlapChecks,
    pub(super) progress: ProgressChecks,
    pub(super) status: StatusChecks,
    waits: waits::WaitChecks,
}

impl Checks {
    pub(super) fn new(compare_every: u64) -> Self {
        Self {
            advice: advice::AdviceChecks::default(),
            answers: None,
            commands: CommandChecks::default(),
            excuses: Excuses::default(),
            late_plan: LatePlan::default(),
            lives: LifeChecks::default(),
            log: LogChecks::new(compare_every),
            never_ran: never_ran::NeverRanChecks::default(),
            orders: OrderChecks::default(),
            overlaps: overlaps::OverlapChecks::default(),
            progress: ProgressChecks::default(),
            status: StatusChecks::default(),
            waits: waits::WaitChecks::default(),
        }
    }

    /// Forgets what came after this entry and this plan, because an operator gives that up. Returns those entries.
    pub(super) fn give_up_after(
        &mut self,
        index: u64,
        plan: u64,
    ) -> Vec<lockstep_model::cluster::command::Submission> {
        self.commands.give_up_after(index);
        self.answers = None;
        self.lives.give_up_after(index);
        self.orders.give_up_after(plan);
        self.log.give_up_after(index, plan)
    }
}
