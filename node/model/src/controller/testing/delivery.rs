//! Delivers messages, log entries and ticks.

use super::Sim;
use crate::cluster::command::Submission;
use crate::cluster::store::Record;
use crate::controller::{Effect, Input, WithoutQuorum};
use crate::executor::Input as ExecutorInput;

/// Interval between two ticks of a controller, in milliseconds.
const TICK_MS: u64 = 100;

/// Upper limit for messages at one moment, to detect endless exchanges.
const MOST_PARCELS: usize = 10_000;

/// A message or proposal on its way.
pub(super) enum Parcel {
    Effect(usize, Effect),
    ToController(usize, Input),
    ToExecutor(String, ExecutorInput),
}

impl Sim {
    /// Lets time pass in ticks. Returns the effects except commands, which controllers repeat.
    pub fn pass_time(&mut self, milliseconds: u64) -> Vec<Effect> {
        let ticks = (0..milliseconds).step_by(TICK_MS as usize);
        let effects = ticks.flat_map(|passed| self.stand_still(TICK_MS.min(milliseconds - passed)));
        effects
            .filter(|effect| !matches!(effect, Effect::Propose(_) | Effect::Forward(_)))
            .collect()
    }

    /// Lets time pass at once. Returns the effects.
    pub fn stand_still(&mut self, milliseconds: u64) -> Vec<Effect> {
        self.now_ms += milliseconds;
        let tick = |node: &String| Parcel::ToExecutor(node.clone(), ExecutorInput::Tick);
        self.mail.extend((0..self.members.len()).map(|at| Parcel::ToController(at, Input::Tick)));
        self.mail.extend(self.nodes.keys().map(tick));
        self.settle()
    }

    /// Gives a controller an input. Returns the effects.
    pub fn deliver(&mut self, controller: usize, input: Input) -> Vec<Effect> {
        self.mail.push_back(Parcel::ToController(controller, input));
        self.settle()
    }

    pub fn step_node(&mut self, node: &str, input: ExecutorInput) {
        self.mail.push_back(Parcel::ToExecutor(node.into(), input));
        self.settle();
    }

    /// Delivers messages until there are none left. Returns the effects of all controllers.
    pub(super) fn settle(&mut self) -> Vec<Effect> {
        let mut effects = Vec::new();
        for _ in 0..MOST_PARCELS {
            if !self.log_is_slow || self.mail.is_empty() {
                (0..self.members.len()).for_each(|at| self.apply_log(at));
            }
            match self.mail.pop_front() {
                Some(Parcel::Effect(from, effect)) => match self.stub_answer(&effect) {
                    Some(answer) => self.mail.push_back(Parcel::ToController(from, answer)),
                    None => {
                        // Reports go out all the time, and have tests of their own.
                        if !matches!(effect, Effect::TellHealth(_)) {
                            effects.push(effect.clone());
                        }
                        self.carry_out(from, effect);
                    }
                },
                Some(Parcel::ToController(at, input)) => self.step_controller(at, input),
                Some(Parcel::ToExecutor(node, input)) => self.step_executor(&node, input),
                None => return effects,
            }
        }
        panic!("controllers and executors talk without end");
    }

    fn apply_log(&mut self, at: usize) {
        while let Some(data) = self.log.get(self.members[at].applied).cloned() {
            self.members[at].applied += 1;
            let index = self.members[at].applied as u64;
            self.step_controller(at, Input::Committed { index, data });
        }
    }

    fn step_controller(&mut self, at: usize, input: Input) {
        let now = self.now();
        let Some(controller) = &mut self.members[at].controller else { return };
        let effects = controller.step(now, input).expect("a well-formed log");
        self.mail.extend(effects.into_iter().map(|effect| Parcel::Effect(at, effect)));
    }

    fn carry_out(&mut self, from: usize, effect: Effect) {
        match effect {
            Effect::Propose(record) => self.handle_proposal(from, &record),
            Effect::Forward(submission) => self.forward(from, submission),
            Effect::HandOver { to, .. } => self.hand_overs.push((from, to)),
            Effect::BeyondLimit { order } => panic!("the ledger does not allow {order}"),
            Effect::Tell { connection, message } => {
                if let Some((_, node)) = self.links.get(&connection) {
                    let input = ExecutorInput::Message { from: connection, message };
                    self.mail.push_back(Parcel::ToExecutor(node.clone(), input));
                }
            }
            Effect::Eligible(eligible) => drop(self.eligible.insert(from, eligible)),
            Effect::Event(event) if Some(from) == self.leader => self.events.push(event.what),
            Effect::Dispatched { order, .. } => self.dispatched.push((from, order)),
            Effect::Close(connection) => {
                if let Some((_, node)) = self.links.get(&connection).cloned() {
                    self.close_links(|at, other| at == from && other == node);
                    self.connect(from, &node);
                }
            }
            Effect::SkipTerm { term, .. } => drop(self.skipped_terms.insert(term)),
            Effect::TwoMachines { node } => self.seen_twice.push(node),
            Effect::WithoutQuorum(WithoutQuorum::FenceSelf(why)) => self.fence_reasons.push(why),
            Effect::PrepareTakeOver { .. } if self.has_machines() => self.prepare_take_over(from),
            _ => {}
        }
    }

    fn handle_proposal(&mut self, from: usize, record: &Record) {
        if !self.is_running(from) || self.log_swallows {
            return;
        }
        if self.log_refuses {
            self.mail.push_back(Parcel::ToController(from, Input::NotProposed));
        } else if self.leader == Some(from) {
            self.log.push(record.encode());
        }
    }

    fn forward(&mut self, from: usize, submission: Box<Submission>) {
        if let Some(leader) = self.leader.filter(|_| self.is_running(from)) {
            self.mail.push_back(Parcel::ToController(leader, Input::Forwarded(submission)));
        }
    }

    fn step_executor(&mut self, name: &str, input: ExecutorInput) {
        let Some(node) = self.nodes.get_mut(name).filter(|node| !node.has_exited) else { return };
        let effects = node.executor.step(self.now_ms, input);
        node.journal.extend(effects.records);
        for run in effects.runs {
            node.started.push((run.order.clone(), run.operation.clone()));
            node.running.push((run, self.now_ms));
        }
        for (connection, message) in effects.messages {
            if let Some((controller, _)) = self.links.get(&connection) {
                let input = Input::Heard { connection, message };
                self.mail.push_back(Parcel::ToController(*controller, input));
            }
        }
        if effects.leave && self.has_machines() {
            self.exit_executor(name);
        }
    }
}
