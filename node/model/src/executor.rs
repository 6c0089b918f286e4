//! The executor's state machine: decides which order runs when, and what is reported.
//!
//! [`Executor::step`] takes one input with the time and returns effects. The shell carries them out in this
//! order: write the records durably, then kill and start runs, then send messages. If the disk refuses the records,
//! it goes on, but lets each run fail that [needs the journal](StartRun::needs_journal).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use self::holdings::{Holdings, Recipient};
pub use self::record::Record;
pub use self::recovery::Orphan;
use self::tenancy::{Clearing, Tenancy};
use lockstep_base::process::Process;

use crate::orders::{
    Advice, AgentName, ConnectionId, FENCE, Fencing, FromExecutor, Operation, Order, OrderKey,
    OrderRefusal, Outcome, REMAINS, Report, Roles, ToExecutor, Work,
};

mod advice;
mod holdings;
mod invariants;
mod looks;
mod missing;
mod notifications;
mod preemption;
mod record;
mod recovery;
mod repeats;
mod roles;
mod runs;
pub mod tenancy;
#[cfg(test)]
mod tests;

/// Upper bound on queued orders. A graph's batch limit is far below.
const MAX_WAITING: usize = 65_536;

/// Results of this many transitions before the newest are remembered.
const TRANSITIONS_KEPT: u64 = 8;

/// Time after the appearance of a leader, in milliseconds. Then a restarted executor
/// asks about resources that an earlier one left running and that no plan asked about: they may not
/// be configured any more.
const LOOK_AFTER_MS: u64 = 5_000;

/// Time without a leader after which the term of the last one may be lost, in milliseconds. A leader that is still at
/// work has connected again by then.
const ORPHANED_AFTER_MS: u64 = 10_000;

/// One run of an agent, numbered by the core.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RunId(pub u64);

impl std::fmt::Display for RunId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// The identity of an executor's process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Name of the node.
    pub node: String,
    /// Number of the journal. Report sequences are counted within one journal.
    pub journal: u64,
    /// Number of the process: another one after each start.
    pub incarnation: u64,
}

/// Inputs of an executor.
#[derive(Debug)]
pub enum Input {
    /// A controller says something.
    Message { from: ConnectionId, message: ToExecutor },
    /// A connection is gone.
    Closed(ConnectionId),
    /// A run has a process group now.
    Started { run: RunId, process: Process },
    /// A run ended.
    Ended { run: RunId, outcome: Outcome },
    /// The time that [`Executor::next_wake_ms`] asked for may have come.
    Tick,
    /// The health check of a resource has begun to fail for this reason, or passes again.
    Checked { resource: String, failure: Option<String> },
    /// An agent recommends this. It comes before the end of the probe that has led to it.
    Advised(Advice),
}

/// Work for the shell, to be done in the order of the fields.
#[derive(Debug, Default, PartialEq)]
pub struct Effects {
    /// Records to write; they must be durable before anything else if [`Record::is_urgent`] holds
    /// for any.
    pub records: Vec<Record>,
    /// Services that have got new names, each as its old name and its new one.
    pub renames: Vec<(String, String)>,
    /// Runs to kill after that. Each still has to end with [`Input::Ended`].
    pub kills: Vec<RunId>,
    /// Runs to start after that.
    pub runs: Vec<StartRun>,
    /// Messages to send after that.
    pub messages: Vec<(ConnectionId, FromExecutor)>,
    /// Whether to end the process in order after that.
    pub leave: bool,
}

/// A run to start.
#[derive(Debug, PartialEq)]
pub struct StartRun {
    /// Its number, to come back in [`Input::Ended`].
    pub run: RunId,
    /// The order; empty for a later run of a recurring operation.
    pub order: String,
    pub operation: Operation,
    /// All devices to try in turn, if the operation is only the first of several ways to fence a
    /// node.
    pub fencing: Option<Fencing>,
}

impl StartRun {
    /// Whether the journal has to have its order. After a crash, nothing else would tell that the service runs.
    pub fn needs_journal(&self) -> bool {
        matches!(self.operation.task.as_str(), "start" | "promote" | "migrate_from")
    }
}

/// An order that this executor knows.
#[derive(Clone, Debug)]
enum KnownOrder {
    /// Waits or runs.
    UnderWay,
    /// Has ended, with this report.
    Done(Report),
}

/// A run that waits in a lane.
#[derive(Clone, Debug)]
struct Job {
    what: JobKind,
    queued_at_ms: u64,
    not_before_ms: u64,
}

#[derive(Clone, Debug)]
enum JobKind {
    Order(Order),
    Repeat(RepeatKey),
    /// Ask about a resource that an earlier executor left running.
    Look(String),
}

/// Orders of one resource: one runs, the others wait.
#[derive(Clone, Debug, Default)]
struct Lane {
    running: Option<RunId>,
    waiting: VecDeque<Job>,
}

#[derive(Clone, Debug)]
struct Running {
    job: Job,
    resource: String,
    started_at_ms: u64,
    process: Option<Process>,
    /// Why it was ended early, if it was. Its result then no longer counts.
    cut: Option<Cut>,
    is_fence_agent: bool,
    /// Who was asked for an order. A later order may change who would be asked by the end of the run.
    recipient: Recipient,
}

/// The reason for which a run is ended early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cut {
    /// A later order has pre-empted it.
    Cancelled,
    /// It gives way to a notification, and runs again afterwards.
    Postponed,
}

/// Resource, task, interval.
type RepeatKey = (String, String, u64);

/// A recurring operation.
#[derive(Clone, Debug)]
struct Repeat {
    key: OrderKey,
    operation: Operation,
    /// The result that was last reported.
    last: Outcome,
    /// The duration of its latest run.
    took_ms: u64,
    /// Whether it still waits for its first run. Until then, `last` is only assumed.
    is_delayed: bool,
    /// While it is busy, only a symptom sets this.
    next_at_ms: u64,
    /// The earliest time to which a symptom can bring it forward.
    earliest_ms: u64,
    /// Until when a failure is not reported, because the service has ended in order and may be about to return.
    spared_until_ms: u64,
    /// The result that replaces a success while the health check fails.
    objection: Option<Outcome>,
    /// Whether it waits in its lane or runs.
    busy: bool,
}

/// The executor of one node.
#[derive(Clone, Debug)]
pub struct Executor {
    identity: Identity,
    tenancy: Option<Tenancy>,
    clearing: Option<Clearing>,
    term: u64,
    leader: Option<ConnectionId>,
    /// The time of the latest input while there was a leader, or else of the first input.
    led_at_ms: Option<u64>,
    /// The open connections to controllers.
    connections: BTreeSet<ConnectionId>,
    newest_transition: u64,
    ledger: BTreeMap<OrderKey, KnownOrder>,
    /// Orders without a quorum since a leader was last followed.
    alone: BTreeSet<OrderKey>,
    /// Whether the own controller has asked what runs since a leader was last followed.
    is_inventory_current: bool,
    lanes: BTreeMap<String, Lane>,
    running: BTreeMap<RunId, Running>,
    repeats: BTreeMap<RepeatKey, Repeat>,
    holdings: Holdings,
    roles: Roles,
    /// The advice that was reported in this term.
    advised: BTreeMap<AgentName, Advice>,
    /// The time to ask about resources that no plan asked about.
    look_at_ms: Option<u64>,
    /// When a resource was last reported that no plan had asked about.
    found_ms: Option<u64>,
    /// Reports that the leader has not acknowledged, by sequence.
    outbox: BTreeMap<u64, Report>,
    next_sequence: u64,
    acknowledged: u64,
    next_run: u64,
    waiting: usize,
}

impl Executor {
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The connection to the leader that is followed.
    pub fn leader(&self) -> Option<ConnectionId> {
        self.leader
    }

    /// The last report that the leader said is committed.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Records a new connection to a controller. It ends with [`Input::Closed`].
    pub fn opened(&mut self, connection: ConnectionId) {
        self.connections.insert(connection);
    }

    /// Whether an order has started or found a resource here, and neither a stop nor a boot has ended it. An executor that stops
    /// the services from before a fencing also counts those that may have been migrated here.
    pub fn may_run(&self, resource: &str) -> bool {
        self.holdings.runs(resource)
            || self.clearing.is_some() && self.expected().contains_key(resource)
    }

    /// Whether the end of this process would interrupt an order that does more than look at a service.
    pub fn is_at_work(&self) -> bool {
        let waiting = self.lanes.values().flat_map(|lane| &lane.waiting);
        let mut jobs = waiting.chain(self.running.values().map(|running| &running.job));
        jobs.any(|job| matches!(&job.what, JobKind::Order(order) if order.work.task() != "monitor"))
    }

    /// When the next recurring operation or delayed order is due.
    pub fn next_wake_ms(&self) -> Option<u64> {
        let repeats = self.repeats.values().filter(|r| !r.busy).map(|r| r.next_at_ms);
        let heads = self.lanes.values().filter(|lane| lane.running.is_none());
        let delayed = heads.filter_map(|lane| lane.waiting.front()).map(|job| job.not_before_ms);
        let in_the_way = self.lanes.values().filter_map(|lane| self.gives_way_at_ms(lane));
        repeats.chain(delayed).chain(in_the_way).chain(self.look_at_ms).min()
    }

    /// Takes one input. `now_ms` is a clock that never goes back.
    pub fn step(&mut self, now_ms: u64, input: Input) -> Effects {
        let mut effects = Effects::default();
        if self.leader.is_some() || self.led_at_ms.is_none() {
            self.led_at_ms = Some(now_ms);
        }
        match input {
            Input::Message { from, message } => self.hear(now_ms, from, message, &mut effects),
            Input::Closed(connection) => {
                self.connections.remove(&connection);
                if self.leader == Some(connection) {
                    self.leader = None;
                }
            }
            Input::Started { run, process } => {
                if let Some(running) = self.running.get_mut(&run) {
                    running.process = Some(process);
                    if let JobKind::Order(order) = &running.job.what {
                        effects.records.push(Record::Started { key: order.key, process });
                    }
                }
            }
            Input::Ended { run, outcome } => self.end_run(now_ms, run, outcome, &mut effects),
            Input::Checked { resource, failure } => {
                self.hear_of_check(now_ms, &resource, failure, &mut effects);
            }
            Input::Advised(advice) => self.pass_advice_on(advice, &mut effects),
            Input::Tick => {
                self.queue_due_repeats(now_ms);
                self.queue_due_looks(now_ms);
                let resources: Vec<String> = self.lanes.keys().cloned().collect();
                for resource in resources {
                    self.advance(now_ms, &resource, &mut effects);
                }
            }
        }
        self.tend_tenancy(now_ms, &mut effects);
        effects
    }

    fn hear(&mut self, now_ms: u64, from: ConnectionId, message: ToExecutor, out: &mut Effects) {
        match message {
            ToExecutor::Lead { term } => self.follow(now_ms, from, term, out),
            ToExecutor::Dismiss { term, why } if term >= self.term => self.dismiss(why, out),
            ToExecutor::Expect { term, services }
                if (term, Some(from)) == (self.term, self.leader) =>
            {
                self.set_expected(services.clone());
                out.messages.push((from, FromExecutor::Expecting(services)));
            }
            ToExecutor::Dismiss { .. } | ToExecutor::Expect { .. } => {}
            ToExecutor::Order { .. } | ToExecutor::Alone { .. } if self.is_dismissed() => {}
            ToExecutor::Order { term, order } => {
                let key = order.key;
                let refuse = |refusal| (from, FromExecutor::Refused { key, refusal });
                if term < self.term {
                    let followed = self.term;
                    out.messages.push(refuse(OrderRefusal::LowerTerm { followed }));
                } else if self.leader != Some(from) || term > self.term {
                    out.messages.push(refuse(OrderRefusal::NotFollowed));
                } else {
                    self.take(now_ms, from, order, out);
                }
            }
            ToExecutor::Alone { order }
                if order.work.task() == REMAINS
                    && self.leader.is_none_or(|leader| leader == from) =>
            {
                self.is_inventory_current = true;
                out.messages.push((from, FromExecutor::Report(self.inventory(order.key))));
            }
            // The controller has stopped everything in the inventory, and no leader has started anything since.
            ToExecutor::Alone { order: Order { work: Work::Leave, .. } }
                if self.is_inventory_current && self.leader.is_none_or(|leader| leader == from) =>
            {
                self.sign_off(Some(from), out);
            }
            ToExecutor::Alone { order } => {
                let may = may_alone(&order.work);
                // Orders of a leader may have undone the earlier result meanwhile. They cannot undo a fencing, and its
                // controller would ask in vain until its time limit.
                let key = order.key;
                let undone = order.work.task() != FENCE
                    && self.ledger.contains_key(&key)
                    && !self.alone.contains(&key);
                if may && !undone && self.leader.is_none_or(|leader| leader == from) {
                    self.alone.insert(key);
                    self.take(now_ms, from, self.with_arrival(order), out);
                } else {
                    let refusal = OrderRefusal::NotAlone;
                    out.messages.push((from, FromExecutor::Refused { key, refusal }));
                }
            }
            ToExecutor::Acknowledge { upto } => {
                // The leader knows of more reports than a journal that was restored from a backup.
                let is_restored =
                    self.tenancy.is_some() && self.leader() == Some(from) && upto < u64::MAX / 2;
                if upto > self.acknowledged && (upto < self.next_sequence || is_restored) {
                    self.acknowledge(upto);
                    out.records.push(Record::Acknowledged(upto));
                }
            }
        }
    }

    /// Follows a leader, unless it was deposed, and tells it where things stand here.
    fn follow(&mut self, now_ms: u64, from: ConnectionId, term: u64, out: &mut Effects) {
        if term > self.term {
            self.term = term;
            // The new leader may have an older log.
            self.advised.clear();
            out.records.push(Record::Term(term));
        }
        let mut reports = Vec::new();
        if term == self.term {
            self.leader = Some(from);
            self.cancel_take_over(out);
            self.alone.clear();
            self.is_inventory_current = false;
            self.plan_looks(now_ms);
            self.send_services(from, out);
            reports = self.unacknowledged();
        } else if self
            .led_at_ms
            .is_some_and(|at_ms| now_ms.saturating_sub(at_ms) >= ORPHANED_AFTER_MS)
        {
            let refusal = OrderRefusal::LowerTerm { followed: self.term };
            out.messages.push((from, FromExecutor::Refused { key: OrderKey::NONE, refusal }));
        }
        let under_way = self.ledger.iter().filter(|(_, e)| matches!(e, KnownOrder::UnderWay));
        let under_way = under_way.map(|(key, _)| *key).collect();
        out.messages.push((from, FromExecutor::Standing { term: self.term, under_way, reports }));
    }

    fn acknowledge(&mut self, upto: u64) {
        self.acknowledged = self.acknowledged.max(upto);
        self.next_sequence = self.next_sequence.max(self.acknowledged + 1);
        self.outbox = self.outbox.split_off(&(self.acknowledged + 1));
    }

    /// Decides about an order from a controller that may give one.
    fn take(&mut self, now_ms: u64, from: ConnectionId, order: Order, out: &mut Effects) {
        let key = order.key;
        let refuse = |refusal| (from, FromExecutor::Refused { key, refusal });
        match self.ledger.get(&key) {
            Some(KnownOrder::Done(report)) => {
                out.messages.push((from, FromExecutor::Report(report.clone())));
            }
            Some(KnownOrder::UnderWay) => {}
            // This holds also without a leader: a controller that missed the latest plans would
            // stop the resources that it knows of, take the node for quiet and disarm its watchdog,
            // while one that it never heard of runs on and is recovered elsewhere. Fencing is let
            // through: nothing in it was decided by knowledge of services.
            None if key.transition < self.newest_transition && order.work.task() != FENCE => {
                let newest = self.newest_transition;
                out.messages.push(refuse(OrderRefusal::Superseded { newest }));
            }
            None if self.waiting >= MAX_WAITING => {
                out.messages.push(refuse(OrderRefusal::Full));
            }
            None => self.begin_order(now_ms, order, out),
        }
    }

    /// Journals an order, and queues it.
    fn begin_order(&mut self, now_ms: u64, order: Order, out: &mut Effects) {
        let key = order.key;
        if key.transition > self.newest_transition {
            self.newest_transition = key.transition;
            self.trim_ledger();
            self.holdings.forget_absent(key.transition);
        }
        self.ledger.insert(key, KnownOrder::UnderWay);
        out.records.push(Record::Began(order.clone()));
        self.holdings.expect_arrival(&order);
        self.preempt(&order.work, out);
        let delay_ms = match &order.work {
            Work::Operate(operation)
                if operation.interval_ms > 0 && operation.start_delay_ms > 0 =>
            {
                return self.delay_first_run(now_ms, &order, operation, out);
            }
            Work::Operate(operation) => operation.start_delay_ms,
            _ => 0,
        };
        let resource = order.work.resource().to_owned();
        let job = Job {
            what: JobKind::Order(order),
            queued_at_ms: now_ms,
            not_before_ms: now_ms.saturating_add(delay_ms),
        };
        if matches!(&job.what, JobKind::Order(Order { work: Work::Leave, .. })) {
            self.look_now(now_ms, out);
        }
        self.enqueue(resource.clone(), job);
        self.advance(now_ms, &resource, out);
    }

    fn trim_ledger(&mut self) {
        let oldest = self.newest_transition.saturating_sub(TRANSITIONS_KEPT);
        self.ledger
            .retain(|key, entry| key.transition >= oldest || matches!(entry, KnownOrder::UnderWay));
        self.alone.retain(|key| key.transition >= oldest);
    }
}

/// Whether a controller without a quorum may order this: to do less here, to check what runs, or to switch off those
/// with whom it would have one.
fn may_alone(work: &Work) -> bool {
    matches!(work.task(), "stop" | "demote" | "monitor" | FENCE)
}
