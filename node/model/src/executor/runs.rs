//! Runs the jobs of each resource one after the other, and reports their results.

use super::holdings::{Answer, Recipient};
use super::{
    Cut, Effects, Executor, Job, JobKind, KnownOrder, Record, RepeatKey, RunId, Running, StartRun,
};
use crate::orders::tenure::Services;
use crate::orders::{
    Fencing, FromExecutor, MAY_ADOPT, Operation, Order, OrderKey, Outcome, RELEASED, Report,
    ResultCode, Status, Work,
};

/// Pause after which a job that has to wait gets another turn, in milliseconds.
const LATER_MS: u64 = 100;

/// What a job needs when its turn comes.
enum Turn {
    /// Run an agent.
    Run {
        /// The order's key; empty if this run does not answer an order.
        order: String,
        operation: Operation,
        /// All devices to try, if a node is to be fenced.
        fencing: Option<Fencing>,
        recipient: Recipient,
    },
    /// End the order with this outcome. It needs no agent.
    Finish(Outcome),
    /// Leave the cluster.
    Leave,
    /// Wait for jobs of other resources.
    Later,
    /// Drop the job. It became pointless while it waited.
    Drop,
}

impl Turn {
    /// A run that answers no order.
    fn unordered(operation: Operation, recipient: Recipient) -> Self {
        Self::Run { order: String::new(), operation, fencing: None, recipient }
    }
}

impl Executor {
    pub(super) fn enqueue(&mut self, resource: String, job: Job) {
        self.waiting += 1;
        let waiting = &mut self.lanes.entry(resource).or_default().waiting;
        waiting.insert(job.place_in(waiting), job);
    }

    /// Starts the next run of a lane, if it can start.
    pub(super) fn advance(&mut self, now_ms: u64, resource: &str, out: &mut Effects) {
        loop {
            let Some(lane) = self.lanes.get_mut(resource) else {
                return;
            };
            if lane.running.is_some() {
                return self.make_way(now_ms, resource, out);
            }
            let next = match lane.waiting.front() {
                None => {
                    self.lanes.remove(resource);
                    return;
                }
                // Orders keep their sequence, but monitors go on during a delay.
                Some(job) if job.not_before_ms > now_ms => {
                    lane.waiting.iter().position(|job| matches!(job.what, JobKind::Repeat(_)))
                }
                Some(_) => Some(0),
            };
            let Some(job) = next.and_then(|at| lane.waiting.remove(at)) else {
                return;
            };
            self.waiting -= 1;
            self.begin(now_ms, resource, job, out);
        }
    }

    /// Does what a job needs.
    fn begin(&mut self, now_ms: u64, resource: &str, job: Job, out: &mut Effects) {
        match (self.turn(&job), &job.what) {
            (Turn::Run { order, operation, fencing, recipient }, _) => {
                let run = RunId(self.next_run);
                self.next_run += 1;
                self.lanes.entry(resource.to_owned()).or_default().running = Some(run);
                let running = Running {
                    recipient,
                    job,
                    resource: resource.to_owned(),
                    started_at_ms: now_ms,
                    process: None,
                    cut: None,
                    is_fence_agent: operation.agent.class == "stonith",
                };
                self.running.insert(run, running);
                out.runs.push(StartRun { run, order, operation, fencing });
            }
            (Turn::Finish(outcome), JobKind::Order(order)) => self.finish(order, outcome, out),
            (Turn::Leave, JobKind::Order(order)) => {
                self.finish(order, done(), out);
                // The plan knew about all migrations. In maintenance it stops none, so the next tenure has to know, too.
                let expected = self.expected();
                self.set_expected(Services::new());
                self.sign_off(self.leader, out);
                self.set_expected(expected);
            }
            (Turn::Later, _) => {
                let not_before_ms = now_ms.saturating_add(LATER_MS);
                self.enqueue(resource.to_owned(), Job { not_before_ms, ..job });
            }
            (Turn::Drop | Turn::Finish(_) | Turn::Leave, _) => {}
        }
    }

    /// Decides what a job needs now.
    fn turn(&self, job: &Job) -> Turn {
        let order = match &job.what {
            JobKind::Repeat(key) => {
                let Some(repeat) = self.repeats.get(key) else { return Turn::Drop };
                let mut operation = repeat.operation.clone();
                self.holdings.assign(&mut operation);
                return Turn::unordered(operation, Recipient::Final);
            }
            JobKind::Look(resource) => {
                let ask = |question| Turn::unordered(question, Recipient::Final);
                return self.holdings.question(resource).map_or(Turn::Drop, ask);
            }
            JobKind::Order(order) => order,
        };
        match &order.work {
            Work::Operate(_) if order.new_name().is_some() => Turn::Finish(done()),
            Work::Operate(operation) if self.holdings.missing.has_nothing_to_stop(operation) => {
                Turn::Finish(done())
            }
            Work::Operate(operation) => {
                let mut operation = operation.clone();
                match self.holdings.assign(&mut operation) {
                    recipient @ (Recipient::Holder | Recipient::Heir) => {
                        Turn::unordered(operation, recipient)
                    }
                    // A second call may follow.
                    Recipient::Final if self.holdings.fall_back(&mut operation.clone()) => {
                        Turn::unordered(operation, Recipient::Final)
                    }
                    recipient @ Recipient::Final => Turn::Run {
                        order: order.key.to_string(),
                        operation,
                        fencing: None,
                        recipient,
                    },
                    Recipient::Nobody => Turn::Finish(Outcome::error(
                        "its agent was changed since it was started: it has to be restarted",
                    )),
                }
            }
            // What they end was ended when they came.
            Work::Cancel { .. } | Work::Forget { .. } => Turn::Finish(done()),
            Work::Leave if self.has_news_for(job) => {
                Turn::Finish(Outcome::error("a service runs here that the plan did not know of"))
            }
            Work::Leave if self.is_looking() => Turn::Later,
            Work::Leave => Turn::Leave,
            Work::Fence(fencing) => match fencing.attempts().next() {
                Some(first) => Turn::Run {
                    order: order.key.to_string(),
                    operation: first.operation.clone(),
                    fencing: Some(fencing.clone()),
                    recipient: Recipient::Final,
                },
                None => Turn::Finish(Outcome::error("there is nothing to try")),
            },
        }
    }

    /// Takes in the outcome of a run, and starts the next one.
    pub(super) fn end_run(
        &mut self,
        now_ms: u64,
        run: RunId,
        mut outcome: Outcome,
        out: &mut Effects,
    ) {
        let Some(running) = self.running.remove(&run) else {
            return;
        };
        let Running { mut job, resource, started_at_ms, cut, recipient, .. } = running;
        if let Some(lane) = self.lanes.get_mut(&resource) {
            lane.running = None;
        }
        outcome.exec_ms = now_ms.saturating_sub(started_at_ms);
        outcome.queue_ms = started_at_ms.saturating_sub(job.queued_at_ms);
        if cut.is_none() && !outcome.has_found_service() && self.fall_back(&mut job) {
            self.ask_again(&resource, job);
            return self.advance(now_ms, &resource, out);
        }
        match &job.what {
            _ if cut == Some(Cut::Cancelled) => self.end_cancelled(&job, out),
            // A run that ended by itself before the kill has a result.
            _ if cut == Some(Cut::Postponed) && outcome.status == Status::Cancelled => {
                self.enqueue(resource.clone(), job);
            }
            JobKind::Order(order) => match recipient {
                Recipient::Final | Recipient::Nobody => {
                    self.repeat(now_ms, order, &outcome);
                    self.doubt_aliases(now_ms, order);
                    self.finish(order, self.holdings.judge(order, outcome), out);
                }
                Recipient::Holder => self.end_question(&resource, job, outcome, out),
                Recipient::Heir => self.end_adoption(&resource, job, outcome, out),
            },
            JobKind::Repeat(key) => self.end_repeat(now_ms, key, outcome, out),
            JobKind::Look(_) if self.holdings.is_overlooked(&resource, &outcome) => {}
            JobKind::Look(_) => match self.holdings.look(&resource, &outcome) {
                Answer::MayRun => {
                    self.found_ms = Some(now_ms);
                    self.report_remains(&resource, outcome, out);
                }
                Answer::IsGone => self.report_gone(&resource, out),
            },
        }
        self.advance(now_ms, &resource, out);
    }

    /// Lets a monitor that has missed its service use the parameters of the start from now on, if it may.
    fn fall_back(&mut self, job: &mut Job) -> bool {
        let monitor = match &mut job.what {
            JobKind::Order(Order { work: Work::Operate(operation), .. }) => Some(operation),
            JobKind::Repeat(key) => self.repeats.get_mut(key).map(|repeat| &mut repeat.operation),
            JobKind::Order(_) | JobKind::Look(_) => None,
        };
        monitor.is_some_and(|monitor| self.holdings.fall_back(monitor))
    }

    /// After a stop, monitors the resources that have taken the same service for their own. That happens if an id is
    /// changed, and the stop of the old one has to wait for the probe of the new one.
    fn doubt_aliases(&mut self, now_ms: u64, order: &Order) {
        if order.work.task() != "stop" {
            return;
        }
        let aliases = self.holdings.aliases_of(order.work.resource());
        if !aliases.is_empty() {
            self.hasten_monitors(now_ms, |monitor| aliases.contains(&monitor.resource));
        }
    }

    /// Takes in what the agent that once started a resource answered to a probe.
    fn end_question(&mut self, resource: &str, job: Job, outcome: Outcome, out: &mut Effects) {
        let was_held = self.holdings.holds(resource);
        match (self.holdings.look(resource, &outcome), &job.what) {
            (Answer::MayRun, JobKind::Order(order)) => {
                self.finish(order, self.answer(order, &outcome), out);
                self.report_remains(resource, outcome, out);
            }
            // The earlier service is gone. Now the configured agent is asked.
            _ => {
                if was_held {
                    self.report_gone(resource, out);
                }
                self.ask_again(resource, job);
            }
        }
    }

    /// Takes in what the configured agent answered about a service that another one holds.
    fn end_adoption(&mut self, resource: &str, mut job: Job, outcome: Outcome, out: &mut Effects) {
        if let JobKind::Order(order) = &mut job.what
            && let Work::Operate(probe) = &mut order.work
        {
            if outcome.has_found_service() {
                self.holdings.adopt(probe);
                self.finish(order, outcome.clone(), out);
                // The journal learns the new holder from this.
                return self.report_remains(resource, outcome, out);
            }
            probe.parameters.retain(|(name, _)| name != MAY_ADOPT);
        }
        self.ask_again(resource, job);
    }

    /// Lets a job have the next turn, for another agent.
    fn ask_again(&mut self, resource: &str, job: Job) {
        self.waiting += 1;
        self.lanes.entry(resource.to_owned()).or_default().waiting.push_front(job);
    }

    /// Records that an order ended.
    pub(super) fn finish(&mut self, order: &Order, outcome: Outcome, out: &mut Effects) {
        let interval_ms = match &order.work {
            Work::Operate(operation) => operation.interval_ms,
            _ => 0,
        };
        let what = (order.work.subject(), order.work.task().to_owned(), interval_ms);
        let report = self.report(order.key, false, what, outcome, out);
        self.holdings.note(order, &report);
        if let Some(new) = order.new_name() {
            let old = order.work.resource();
            let role = self.roles.remove(old);
            if new != RELEASED {
                self.roles.extend(role.map(|role| (new.to_owned(), role)));
                out.renames.push((old.to_owned(), new.to_owned()));
            }
        }
        self.settle_arrival(order, report.outcome.code);
        self.ledger.insert(order.key, KnownOrder::Done(report));
    }

    /// Journals a result and sends it to the leader.
    pub(super) fn report(
        &mut self,
        key: OrderKey,
        repeated: bool,
        (resource, task, interval_ms): RepeatKey,
        outcome: Outcome,
        out: &mut Effects,
    ) -> Report {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        let report = Report { sequence, key, repeated, resource, task, interval_ms, outcome };
        self.note_role(&report);
        self.outbox.insert(sequence, report.clone());
        out.records.push(Record::Ended(report.clone()));
        let message = FromExecutor::Report(report.clone());
        out.messages.extend(self.leader.map(|leader| (leader, message)));
        report
    }
}

fn done() -> Outcome {
    Outcome::new(ResultCode::OK, Status::Done, "")
}
