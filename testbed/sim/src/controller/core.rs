//! Wires the controller's core: what it hears, when it has time for that, and its effects.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_consensus::types;
use lockstep_daemon::host::fabric::FromController;
use lockstep_model::cluster::event::What;
use lockstep_model::controller::{Basis, Effect, Input, Joined};
use lockstep_model::orders::{ConnectionId, FENCE, FromExecutor, ToExecutor, Work};

use super::super::bugs::Bug;
use super::super::moments;
use super::super::network::{End, LinkId, Parcel};
use super::super::world::{Event, MachineId, Part, World, note};

impl World {
    pub(in super::super) fn core_tick(&mut self, machine: MachineId) {
        let (now, measured) = (self.now, self.measure(machine));
        let lines = self.machines[machine].controller.iter().flat_map(|it| it.lines.keys());
        let nodes = lines.chain([&machine]).map(|at| self.machines[*at].name.clone()).collect();
        let Some(controller) = self.controller(machine) else {
            return;
        };
        controller.inbox.extend(measured);
        controller.inbox.extend([Input::Answering { nodes }, Input::Tick]);
        controller.passed_on.retain(|_, passed| now <= passed.until_us);
        self.promote_learners(machine);
        self.take_vote_if_due(machine);
        self.record_new_address(machine);
        self.continue_start_up(machine);
        self.pump_core(machine);
        self.refuse_removed_executors(machine);
        self.keep_in_touch(machine);
        self.watch_departure(machine);
    }

    /// Gives the core what waits for it.
    pub(in super::super) fn pump_core(&mut self, machine: MachineId) {
        if self.stands_still(machine, Part::Controller) {
            let wait = self.still_until(machine, Part::Controller) - self.now;
            let process = self.process(machine, Part::Controller);
            if self.lives(process) {
                self.after(wait + 1, Event::CoreWake(process));
            }
            return;
        }
        loop {
            let now = self.now;
            let Some(controller) = self.controller(machine) else {
                return;
            };
            if controller.busy_until > now {
                return;
            }
            let Some(input) = controller.inbox.pop_front() else {
                return;
            };
            self.step_core(machine, input);
        }
    }

    pub(super) fn step_core(&mut self, machine: MachineId, input: Input) {
        if let Input::Tick = input {
            self.tend_watchdog(machine);
        }
        self.note_input(machine, &input);
        let moment = self.moment(machine);
        let Some(controller) = self.controller(machine) else {
            return;
        };
        controller.clock.set(moment.at);
        let index = match &input {
            Input::Committed { index, .. } => Some(*index),
            _ => None,
        };
        let restored = match &input {
            Input::Restore { data } => Some(data.clone()),
            _ => None,
        };
        let is_of_log = matches!(
            input,
            Input::Committed { .. } | Input::Members { .. } | Input::Restore { .. }
        );
        let effects = match controller.core.step(moment, input) {
            Ok(effects) => effects,
            Err(error) => {
                let what = format!("controller {} cannot go on: {error}", machine + 1);
                return self.violate("robustness", what);
            }
        };
        let core = &controller.core;
        if let Some(rule) = if is_of_log { core.contradiction() } else { core.own_contradiction() }
        {
            let what = format!("controller {}: {rule}", machine + 1);
            self.violate("9 (no part contradicts itself)", what);
        }
        if let Some(data) = restored {
            self.check_restored(machine, &data);
        }
        if let Some(index) = index {
            self.check_applied(machine, index, &effects);
            self.snapshot_if_due(machine, index);
        }
        for effect in effects {
            self.carry_out(machine, effect);
        }
        if let Some(halt) = self.controller(machine).and_then(|controller| controller.core.halt()) {
            self.halt(machine, halt);
        }
    }

    pub(super) fn carry_out(&mut self, machine: MachineId, effect: Effect) {
        self.check_unharmed(machine, &effect);
        match effect {
            Effect::Propose(record) => self.propose(machine, &record),
            Effect::Forward(submission) => self.forward(machine, &submission),
            Effect::Declined { request, .. } if request.controller == machine as u64 + 1 => {
                self.client_refused(request);
            }
            Effect::Declined { request, why } => self.answer_forwarded(machine, request, Some(why)),
            Effect::BeyondLimit { order } => {
                let what = format!("the ledger does not allow the order {order}");
                self.violate("9 (no part contradicts itself)", what);
            }
            Effect::AskPower(query) => self.ask_for_power(machine, query),
            Effect::TellHealth(report) => self.tell_health(machine, &report),
            Effect::HandOver { to, why } => self.hand_over(machine, &to, why),
            Effect::SkipTerm { term, node } => {
                note!(self, "controller {} skips term {term} of {node}", machine + 1);
                if let Some(controller) = self.controller(machine) {
                    controller.group.skip_term(term);
                }
            }
            Effect::Close(connection) => self.after(1, Event::HangUp(connection.0)),
            Effect::Tell { connection, message: ToExecutor::Alone { order } }
                if self.bug == Some(Bug::TakeOverUnfenced) && order.work.task() == FENCE =>
            {
                self.pretend_to_fence(machine, connection, &order);
            }
            Effect::Tell { connection, message } => {
                if let ToExecutor::Order { order, .. } | ToExecutor::Alone { order } = &message
                    && order.work == Work::Leave
                    && let Some(link) = self.links.get(&connection.0)
                {
                    self.note_leave_order(machine, link.ends[0].machine);
                }
                let parcel = Parcel::FromController(FromController::Executor(message));
                self.send(connection.0, End::Callee, parcel);
            }
            Effect::Eligible(eligible) => {
                if let Some(controller) = self.controller(machine) {
                    controller.eligible = eligible;
                }
                self.set_eligible(machine);
            }
            Effect::Event(event) => {
                if let What::Planned { .. } = event.what {
                    // Planning takes a moment; larger clusters take longer.
                    let most = 2_000 + 500 * self.machines.len() as u64;
                    let busy = self.random.below(most);
                    let process = self.process(machine, Part::Controller);
                    self.hold_up_core(process, busy);
                }
                if let What::Diverged { controller, transition } = event.what {
                    let what = format!("controller {controller} diverged in plan {transition}");
                    self.violate("5 (all controllers agree)", what);
                }
                if self.is_leader(machine) {
                    note!(self, "[{}] {}", event.index, event.what);
                    self.call_operator(machine, &event.what);
                }
                if let What::NodeRemoved { node } = &event.what {
                    self.node_is_removed(node, event.index);
                }
                if let What::Released { resource, node } = &event.what {
                    self.end_released_service(node, resource, event.index);
                }
                if let What::Cleaned { resource, node } = event.what
                    && self.is_leader(machine)
                    && let Some(target) = self.machine_of(&node)
                {
                    self.passes(moments::Moment::CleanUp, target, Some(resource));
                }
            }
            Effect::WithoutQuorum(fate) => self.without_quorum(machine, &fate),
            Effect::PrepareTakeOver { basis } => {
                let basis = match basis {
                    Basis::Fencing => types::Basis::Fencing,
                    Basis::Force => types::Basis::Force,
                    Basis::Trust => types::Basis::Trust,
                };
                let ask = move |id| GroupInput::PrepareTakeOver { id, basis };
                self.ask_to_take_over(machine, ask);
            }
            Effect::TakeOver { attempt, ended } => {
                self.summary.take_overs += 1;
                self.damage.is_taking_over = true;
                note!(self, "controller {} takes over", machine + 1);
                let ask = |id| GroupInput::TakeOver { id, attempt, ended };
                self.ask_to_take_over(machine, ask);
            }
            Effect::FencesToTakeOver { nodes } => {
                self.passes(moments::Moment::TakeOver, machine, None);
                note!(self, "controller {} has {nodes:?} fenced", machine + 1);
            }
            Effect::StopsWorker { node } => {
                note!(self, "controller {} applies no-quorum-policy to {node}", machine + 1);
            }
            Effect::NotTakenOver { reason } => {
                note!(self, "controller {} stays alone: {reason}", machine + 1);
            }
            Effect::AwaitsReset { node, wait_ms } => {
                note!(self, "{node} has {wait_ms} ms to reset itself");
            }
            Effect::TwoMachines { node } => {
                note!(self, "controller {} sees {node} twice", machine + 1);
            }
            Effect::Dispatched { order, key, node } => {
                self.check_order_is_committed(machine, order, &node);
                note!(self, "controller {} orders {order} {key} of {node}", machine + 1);
            }
            Effect::Answered { request, outcome, .. } => {
                self.answer_forwarded(machine, request, None);
                if request.controller == machine as u64 + 1 {
                    self.client_answered(request, &outcome);
                    self.start_up_hears(machine, request, &outcome);
                }
            }
        }
    }

    /// An executor's greeting arrives.
    pub(in super::super) fn executor_joins(
        &mut self,
        machine: MachineId,
        link: LinkId,
        executor: Joined,
    ) {
        self.core_hears(machine, Input::Joined { connection: ConnectionId(link), executor });
    }

    pub(in super::super) fn executor_says(
        &mut self,
        machine: MachineId,
        link: LinkId,
        message: FromExecutor,
    ) {
        self.core_hears(machine, Input::Heard { connection: ConnectionId(link), message });
    }

    pub(in super::super) fn executor_gone(&mut self, machine: MachineId, link: LinkId) {
        self.core_hears(machine, Input::Closed(ConnectionId(link)));
    }

    pub(in super::super) fn core_hears(&mut self, machine: MachineId, input: Input) {
        if let Some(controller) = self.controller(machine) {
            controller.inbox.push_back(input);
        }
        self.pump_core(machine);
    }

    pub(super) fn snapshot_if_due(&mut self, machine: MachineId, index: u64) {
        let every = self.scenario.snapshot_entries;
        let id = self.number();
        let Some(controller) = self.controller(machine) else {
            return;
        };
        if index.saturating_sub(controller.snapshot_at) < every {
            return;
        }
        controller.snapshot_at = index;
        let data = controller.core.cluster().snapshot();
        self.summary.snapshots += 1;
        if let Err(what) = self.checks.log.state(machine, index, &data) {
            self.violate("5 (all controllers agree)", what);
        }
        self.passes(moments::Moment::Snapshot, machine, None);
        let process = self.process(machine, Part::Controller);
        let data = data.into();
        let input = GroupInput::Snapshot { id, index, data };
        self.after(50, Event::GroupInput(process, input));
    }
}
