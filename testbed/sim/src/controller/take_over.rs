//! Asks the group whether this controller may go on without the others, as the daemon does.

use lockstep_consensus::group::takeover::{NoTakeOver, Prepared};
use lockstep_consensus::group::{Input as GroupInput, Rejection};
use lockstep_model::controller::{Input, TakeOverAnswer};
use lockstep_model::orders::{
    ConnectionId, FromExecutor, Order, Outcome, Report, ResultCode, Status,
};

use super::super::world::{Event, MachineId, Part, World};
use super::Open;

impl World {
    /// Asks; not at once, because core and group are different threads.
    pub(super) fn ask_to_take_over(
        &mut self,
        machine: MachineId,
        ask: impl FnOnce(u64) -> GroupInput,
    ) {
        let id = self.number();
        let Some(controller) = self.controller(machine) else {
            return;
        };
        controller.open.insert(id, Open::TakeOver);
        let process = self.process(machine, Part::Controller);
        self.after(50, Event::GroupInput(process, ask(id)));
    }

    /// The group has told who must not run.
    pub(super) fn take_over_prepared(&mut self, machine: MachineId, prepared: Prepared) {
        let named = |id: u64| (id, format!("n{id}"));
        let answer = TakeOverAnswer::Prepared {
            attempt: prepared.attempt,
            absent: prepared.absent.into_iter().map(named).collect(),
        };
        self.answer_core(machine, answer);
    }

    /// The group does not want it.
    pub(super) fn take_over_refused(&mut self, machine: MachineId, rejection: &Rejection) {
        let answer = match rejection {
            Rejection::TakeOver(NoTakeOver::LeftTo { .. }) => TakeOverAnswer::LeftToAnother,
            rejection => TakeOverAnswer::Refused { reason: rejection.to_string() },
        };
        self.answer_core(machine, answer);
    }

    /// The planted bug: no machine is switched off, and the controller hears that it was.
    pub(super) fn pretend_to_fence(
        &mut self,
        machine: MachineId,
        connection: ConnectionId,
        order: &Order,
    ) {
        let report = Report {
            sequence: 0,
            key: order.key,
            repeated: false,
            resource: order.work.resource().to_owned(),
            task: order.work.task().to_owned(),
            interval_ms: 0,
            outcome: Outcome::new(ResultCode::OK, Status::Done, ""),
        };
        if let Some(controller) = self.controller(machine) {
            controller
                .inbox
                .push_back(Input::Heard { connection, message: FromExecutor::Report(report) });
        }
    }

    fn answer_core(&mut self, machine: MachineId, answer: TakeOverAnswer) {
        if let Some(controller) = self.controller(machine) {
            controller.inbox.push_back(Input::TakeOver(answer));
        }
    }
}
