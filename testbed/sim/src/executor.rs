//! An executor as a process: its core and its journal, with the wiring that its shell has around
//! them: records first, durably, then runs and messages.

use std::collections::{BTreeMap, VecDeque};

use lockstep_daemon::host::executor::journal::{Header, Journal, JournalError};
use lockstep_daemon::host::executor::tenancy::{HeldConfirmation, Tenancy};
use lockstep_daemon::host::executor::{Effects, Executor, Identity, Input, Record, StartRun};
use lockstep_daemon::host::fabric::ToController;
use lockstep_model::controller::Joined;
use lockstep_model::orders::tenure::Dismissal;
use lockstep_model::orders::{ConnectionId, Operation, Outcome, ToExecutor, Work};

use super::bugs::Bug;
use super::controller::CLUSTER;
use super::disk::Disk;
use super::grey::Grey;
use super::network::{End, LinkId, Parcel};
use super::runbooks::Unit;
use super::world::{Event, Machine, MachineId, Part, Process, World, note};

/// A journal longer than this is rewritten at a start, in bytes.
const COMPACT_FROM: u64 = 16 << 10;
/// A journal longer than this is rewritten while running, in bytes.
const COMPACT_RUNNING_FROM: u64 = 48 << 10;
/// Pause before a write to a full disk is tried again.
const DISK_RETRY_US: u64 = 200_000;
/// Number of such attempts before a start fails.
const DISK_RETRIES: u32 = 15;
/// Number of such pauses after which an executor ends whose write has not returned.
const STALL_LOOKS: u32 = 150;
/// Time after which an executor goes on without such a write, and the same if a start needs it, in microseconds.
const PATIENCE_US: u64 = 3_000_000;
const PATIENCE_OF_START_US: u64 = 25_000_000;

/// An executor that runs.
pub(super) struct ExecutorProcess {
    pub(super) core: Executor,
    journal: Journal<Disk>,
    /// Inputs that the core has not taken yet.
    pub(super) inbox: VecDeque<Input>,
    /// Effects whose records are being written into the journal.
    writing: Option<Effects>,
    confirmation: HeldConfirmation,
    /// Number of failed attempts in a row to write them.
    failures: u32,
    /// When the write has begun that a frozen disk holds.
    hangs_since_us: Option<u64>,
    /// Connections to controllers, by machine.
    pub(super) links: BTreeMap<MachineId, LinkId>,
    wakes_at: Option<u64>,
    /// The highest term that a leader named; what the check goes by is not what the core says.
    pub(super) heard_term: u64,
    /// The latest order for each resource, for a planted bug.
    ordered: BTreeMap<String, Operation>,
}

/// The memory of an executor.
pub(super) struct Suspended {
    core: Executor,
    links: Vec<LinkId>,
    heard_term: u64,
}

impl ExecutorProcess {
    fn new(core: Executor, journal: Journal<Disk>, heard_term: u64) -> Self {
        Self {
            core,
            journal,
            inbox: VecDeque::new(),
            writing: None,
            confirmation: HeldConfirmation::default(),
            failures: 0,
            hangs_since_us: None,
            links: BTreeMap::new(),
            wakes_at: None,
            heard_term,
            ordered: BTreeMap::new(),
        }
    }

    /// Its memory, unless it is in the middle of something.
    pub(super) fn suspended(&self) -> Option<Suspended> {
        let is_idle = self.inbox.is_empty() && self.writing.is_none() && !self.journal.is_behind();
        is_idle.then(|| Suspended {
            core: self.core.clone(),
            links: self.links.values().copied().collect(),
            heard_term: self.heard_term,
        })
    }
}

impl World {
    pub(super) fn start_executor(&mut self, machine: MachineId) {
        if self.greys.has(Grey::NoExecutor(machine)) || self.is_witness(machine) {
            return;
        }
        let state = &self.machines[machine];
        let is_needed = state.unit == Unit::Running
            || state.unit == Unit::Stopping
                && state.controller.as_ref().is_some_and(|own| own.core.needs_executor());
        if !state.on || state.executor.is_some() || !is_needed {
            return;
        }
        if self.has_tenure_ended(machine) || self.machines[machine].left {
            return;
        }
        if self.greys.has_frozen_journal(machine)
            || self.greys.has_read_only_journal(machine)
            || self.awaits_admission(machine)
        {
            return self.after(500_000, Event::StartExecutor(machine));
        }
        self.machines[machine].lives[Part::Executor as usize] += 1;
        let process = self.process(machine, Part::Executor);
        let name = self.machines[machine].name.clone();
        let unix_us = self.date(machine) as u64 * 1_000_000 + self.now % 1_000_000;
        let mut fresh = Header { cluster: CLUSTER.into(), node: name.clone(), journal: unix_us };
        let state = &self.machines[machine];
        let (mut folder, host) = (state.journal_disk.clone(), state.host());
        let dispensable = state.tenancy.as_ref().and_then(|it| it.dispensable_journal(host));
        fresh.journal = dispensable.unwrap_or(unix_us);
        // No crash may look like damage.
        let may_put_aside = state.has_damaged_journal && dispensable.is_some();
        let cleared =
            if may_put_aside { Journal::put_aside_if_damaged(&mut folder) } else { Ok(()) };
        let (mut journal, records) = match cleared.and_then(|()| Journal::open(folder, fresh)) {
            Ok(opened) => opened,
            Err(JournalError::Io { .. }) => {
                self.machines[machine].journal_disk.lose_process();
                self.after(500_000, Event::StartExecutor(machine));
                return;
            }
            Err(error) => {
                let what = format!("the executor of {name} cannot read its journal: {error}");
                return self.violate("3 (nothing acknowledged is lost)", what);
            }
        };
        let heard_term = highest_term(&records);
        let identity =
            Identity { node: name, journal: journal.header().journal, incarnation: unix_us };
        let (mut core, recovered, orphans) = Executor::recover(identity, records);
        if std::mem::take(&mut self.machines[machine].booted) {
            core.after_boot();
        }
        core.take_up(self.machines[machine].tenancy.clone(), host);
        for orphan in orphans {
            self.kill_run(machine, orphan.process);
        }
        let written = journal.append(&recovered.records, true).and_then(|()| {
            if journal.size() > COMPACT_FROM { journal.compact(&core.checkpoint()) } else { Ok(()) }
        });
        if written.is_err() {
            // As a process that ends with an error and is started again.
            self.machines[machine].journal_disk.lose_process();
            self.after(500_000, Event::StartExecutor(machine));
            return;
        }
        note!(
            self,
            "executor n{} starts, life {}, {} orders interrupted",
            machine + 1,
            process.life,
            recovered.records.len()
        );
        self.store_tenancy(machine, core.tenancy().cloned());
        self.machines[machine].executors_since_loss.push(unix_us);
        self.machines[machine].executors_since_boot.push(unix_us);
        self.machines[machine].executor = Some(ExecutorProcess::new(core, journal, heard_term));
        self.dial_controllers(process);
        self.doom_executor(process);
    }

    /// Lets an executor go on from a snapshot. Its connections have ended meanwhile.
    pub(super) fn resume_executor(&mut self, machine: MachineId, suspended: Suspended) {
        let Suspended { core, links, heard_term } = suspended;
        let Identity { node, journal, incarnation } = core.identity().clone();
        let state = &mut self.machines[machine];
        let header = Header { cluster: CLUSTER.into(), node, journal };
        let (journal, _) = Journal::open(state.journal_disk.clone(), header).expect("a sound copy");
        state.lives[Part::Executor as usize] += 1;
        state.executors_since_boot.push(incarnation);
        state.executor = Some(ExecutorProcess::new(core, journal, heard_term));
        for link in links {
            self.executor_takes(machine, Input::Closed(ConnectionId(link)));
        }
        self.dial_controllers(self.process(machine, Part::Executor));
    }

    fn dial_controllers(&mut self, executor: Process) {
        for controller in 0..self.scenario.controllers {
            let wait = self.random.below(10_000);
            self.after(wait, Event::Dial(executor, controller));
        }
    }

    fn store_tenancy(&mut self, machine: MachineId, tenancy: Option<Tenancy>) {
        let stored = &mut self.machines[machine].tenancy;
        *stored = tenancy.or(stored.take());
    }

    fn executor(&mut self, machine: MachineId) -> Option<&mut ExecutorProcess> {
        self.machines[machine].executor.as_mut()
    }

    pub(super) fn executor_connected(&mut self, machine: MachineId, to: MachineId, link: LinkId) {
        let Some(executor) = self.executor(machine) else {
            return;
        };
        executor.links.insert(to, link);
        executor.core.opened(ConnectionId(link));
        let identity = executor.core.identity();
        let joined = Joined {
            node: identity.node.clone(),
            journal: identity.journal,
            incarnation: identity.incarnation,
            acknowledged: executor.core.acknowledged(),
            tenure: executor.core.tenancy().expect("a started executor has a tenure").tenure,
        };
        self.executor_joins(to, link, joined);
    }

    /// Ends the executors of removed nodes that a controller no longer admits, as `daemon::listener` has them do.
    pub(super) fn refuse_removed_executors(&mut self, by: MachineId) {
        for machine in 0..self.machines.len() {
            let state = &self.machines[machine];
            let (Some(controller), Some(executor)) =
                (&self.machines[by].controller, &state.executor)
            else {
                continue;
            };
            // All machines have the same key.
            let restriction = controller.core.cluster().restriction(&state.name);
            let incarnation = executor.core.identity().incarnation;
            let is_refused = restriction.is_some_and(|only| !only.admits(&[0; 32], incarnation));
            // An outdated state may lack a later admission.
            if is_refused && executor.links.contains_key(&by) && self.is_up_to_date(by) {
                note!(self, "executor n{} is refused, and ends", machine + 1);
                self.end_process(machine, Part::Executor, true);
            }
        }
    }

    pub(super) fn controller_gone(&mut self, machine: MachineId, link: LinkId) {
        let Some(executor) = self.executor(machine) else {
            return;
        };
        executor.links.retain(|_, known| *known != link);
        let is_alone = executor.links.is_empty();
        if is_alone && self.bug == Some(Bug::StopWithoutControllers) {
            let services: Vec<_> = self.machines[machine].services.keys().cloned().collect();
            for service in services {
                self.deactivate(machine, &service, "no controller is left");
            }
        }
        self.executor_takes(machine, Input::Closed(ConnectionId(link)));
    }

    pub(super) fn controller_says(
        &mut self,
        machine: MachineId,
        link: LinkId,
        mut message: ToExecutor,
    ) {
        if self.greys.has(Grey::EndingExecutor(machine))
            && matches!(message, ToExecutor::Order { .. })
        {
            return;
        }
        let bug = self.bug;
        let Some(executor) = self.executor(machine) else {
            return;
        };
        match &mut message {
            ToExecutor::Lead { term } => {
                if bug == Some(Bug::ForgetJournal) && *term > executor.heard_term {
                    forget(executor);
                }
                executor.heard_term = executor.heard_term.max(*term);
                if bug == Some(Bug::SkipTermCheck) {
                    *term = executor.heard_term;
                }
            }
            ToExecutor::Order { term, order } => {
                let (said, heard) = (*term, executor.heard_term);
                if let Work::Operate(operation) = &order.work {
                    let resource = operation.resource.clone();
                    executor.ordered.insert(resource, operation.clone());
                }
                if bug == Some(Bug::SkipTermCheck) {
                    let from = ConnectionId(link);
                    let message = ToExecutor::Lead { term: heard };
                    executor.inbox.push_back(Input::Message { from, message });
                    *term = heard;
                }
                let key = order.key;
                self.checks.orders.arrives(machine, key, said, heard);
            }
            ToExecutor::Alone { order } => {
                let own = self.links.get(&link).map(|link| link.ends[1].machine);
                if let Err((rule, what)) = self.checks.orders.arrives_alone(machine, own, order) {
                    self.violate(rule, what);
                }
            }
            ToExecutor::Dismiss { why, .. } => {
                note!(self, "executor n{} is dismissed: {why:?}", machine + 1);
                if *why == Dismissal::StopServices {
                    self.checks.orders.dismissed(self.process(machine, Part::Executor));
                }
            }
            ToExecutor::Acknowledge { .. } | ToExecutor::Expect { .. } => {}
        }
        let from = ConnectionId(link);
        self.executor_takes(machine, Input::Message { from, message });
    }

    /// The planted bug: the agent that is configured now does it.
    pub(super) fn as_configured(&self, machine: MachineId, operation: &mut Operation) {
        let executor = self.machines[machine].executor.as_ref();
        let ordered = executor.and_then(|executor| executor.ordered.get(&operation.resource));
        if let Some(ordered) = ordered {
            operation.agent = ordered.agent.clone();
            operation.parameters = ordered.parameters.clone();
        }
    }

    pub(super) fn executor_takes(&mut self, machine: MachineId, input: Input) {
        if let Some(executor) = self.executor(machine) {
            executor.inbox.push_back(input);
        }
        self.pump_executor(machine);
    }

    /// Gives the core what waits for it, one after the other.
    pub(super) fn pump_executor(&mut self, machine: MachineId) {
        let process = self.process(machine, Part::Executor);
        if self.stands_still(machine, Part::Executor) {
            let wait = self.still_until(machine, Part::Executor) - self.now;
            if self.lives(process) {
                self.after(wait + 1, Event::ExecutorWake(process, 0));
            }
            return;
        }
        let now_ms = self.monotonic_us(machine) / 1_000;
        loop {
            let Some(executor) = self.executor(machine) else {
                return;
            };
            if executor.writing.is_some() {
                return;
            }
            let Some(input) = executor.inbox.pop_front() else {
                break;
            };
            let effects = executor.core.step(now_ms, input);
            let contradiction = executor.core.contradiction();
            if let Some(rule) = contradiction {
                let what = format!("the executor of n{}: {rule}", machine + 1);
                self.violate("9 (no part contradicts itself)", what);
            }
            let Machine { executor: Some(executor), tenancy, .. } = &mut self.machines[machine]
            else {
                return;
            };
            let is_stored = executor.core.tenancy().is_none_or(|own| Some(own) == tenancy.as_ref());
            if effects.records.is_empty() && is_stored && !executor.journal.is_behind() {
                self.executor_does(machine, effects);
                continue;
            }
            let durable = effects.records.iter().any(Record::is_urgent);
            executor.writing = Some(effects);
            let delay = 100 + self.random.below(if durable { 2_000 } else { 100 });
            let delay = delay * self.machines[machine].disk_slowness;
            self.after(delay, Event::JournalWritten(process));
            return;
        }
        self.sleep_executor(machine);
    }

    /// Has the core woken when it wants to be.
    fn sleep_executor(&mut self, machine: MachineId) {
        let process = self.process(machine, Part::Executor);
        let now_ms = self.monotonic_us(machine) / 1_000;
        let Machine { executor: Some(executor), tenancy, .. } = &mut self.machines[machine] else {
            return;
        };
        let is_behind = executor.journal.is_behind()
            || executor.core.tenancy().is_some_and(|own| Some(own) != tenancy.as_ref());
        let catch_up_ms = is_behind.then(|| (now_ms + 1).next_multiple_of(1_000));
        let Some(at) = executor.core.next_wake_ms().into_iter().chain(catch_up_ms).min() else {
            return;
        };
        if executor.wakes_at == Some(at) {
            return;
        }
        executor.wakes_at = Some(at);
        let wait = self.local(machine, at.saturating_sub(now_ms) * 1_000 + 1_000);
        self.after(wait, Event::ExecutorWake(process, at));
    }

    pub(super) fn executor_wakes(&mut self, process: Process, at: u64) {
        if !self.lives(process) {
            return;
        }
        let Some(executor) = self.executor(process.machine) else {
            return;
        };
        if at != 0 {
            if executor.wakes_at != Some(at) {
                return;
            }
            executor.wakes_at = None;
        }
        self.executor_takes(process.machine, Input::Tick);
    }

    pub(super) fn journal_written(&mut self, process: Process) {
        if !self.lives(process) {
            return;
        }
        let machine = process.machine;
        if self.greys.has_frozen_journal(machine) {
            return self.journal_hangs(process);
        }
        let (disk, is_read_only) = (
            self.machines[machine].journal_disk.clone(),
            self.greys.has_read_only_journal(machine),
        );
        let Machine { executor: Some(executor), tenancy, .. } = &mut self.machines[machine] else {
            return;
        };
        let Some(effects) = executor.writing.take() else {
            return;
        };
        executor.hangs_since_us = None;
        let can_go_on =
            executor.core.tenancy().is_none_or(|own| own.may_wait_for_disk(tenancy.as_ref()));
        let may_wait = effects.runs.iter().any(StartRun::needs_journal)
            && (executor.failures > 0 || !executor.journal.is_behind());
        disk.set_read_only(is_read_only);
        let written = executor.journal.record(&effects.records, || executor.core.checkpoint());
        disk.set_read_only(false);
        if is_read_only && !can_go_on
            || written.is_err() && may_wait && executor.failures < DISK_RETRIES
        {
            executor.writing = Some(effects);
            return self.write_again(process, DISK_RETRIES, "the disk cannot be written");
        }
        executor.failures = 0;
        self.summary.full_disks += u64::from(written.is_err());
        if executor.journal.size() > COMPACT_RUNNING_FROM {
            let checkpoint = executor.core.checkpoint();
            // The long journal is as good, until there is room for the short one.
            let _ = executor.journal.compact(&checkpoint);
        }
        let tenancy = executor.core.tenancy().filter(|_| !is_read_only).cloned();
        self.store_tenancy(machine, tenancy);
        self.executor_does(machine, effects);
        self.pump_executor(machine);
    }

    /// Lets an executor wait for a frozen disk, and then go on without it.
    fn journal_hangs(&mut self, process: Process) {
        let (machine, now) = (process.machine, self.now);
        let Machine { executor: Some(executor), tenancy, .. } = &mut self.machines[machine] else {
            return;
        };
        let waited_us = now - *executor.hangs_since_us.get_or_insert(now);
        let can_go_on =
            executor.core.tenancy().is_some_and(|own| own.may_wait_for_disk(tenancy.as_ref()));
        let gives_up = |effects: &mut Effects| {
            let starts = effects.runs.iter().any(StartRun::needs_journal);
            can_go_on && waited_us >= if starts { PATIENCE_OF_START_US } else { PATIENCE_US }
        };
        let Some(effects) = executor.writing.take_if(gives_up) else {
            return self.write_again(process, STALL_LOOKS, "the disk has not answered");
        };
        if !executor.journal.is_behind() {
            // The write that hangs may still reach the disk.
            let _ = executor.journal.append(&effects.records, false);
        }
        executor.journal.fall_behind();
        executor.failures = 0;
        self.executor_does(machine, effects);
        self.pump_executor(machine);
    }

    /// Tries a write later, or ends the executor after this many attempts.
    fn write_again(&mut self, process: Process, attempts: u32, why: &str) {
        let machine = process.machine;
        let Some(executor) = self.executor(machine) else { return };
        if executor.failures < attempts {
            executor.failures += 1;
            return self.after(DISK_RETRY_US, Event::JournalWritten(process));
        }
        note!(self, "executor n{} stops: {why}", machine + 1);
        self.end_process(machine, Part::Executor, true);
        let wait = 200_000 + self.random.below(1_000_000);
        self.after(wait, Event::StartExecutor(machine));
    }

    fn executor_does(&mut self, machine: MachineId, mut effects: Effects) {
        if let Machine { executor: Some(executor), tenancy, .. } = &mut self.machines[machine]
            && let own @ Some(_) = executor.core.tenancy()
        {
            executor.confirmation.screen(&mut effects.messages, own, tenancy.as_ref());
        }
        for run in effects.kills {
            self.cancel_run(machine, run);
        }
        let is_behind = self.executor(machine).is_some_and(|it| it.journal.is_behind());
        for start in effects.runs {
            if is_behind && start.needs_journal() {
                let (run, outcome) = (start.run, Outcome::unrecorded("the disk refuses"));
                let executor = self.executor(machine).into_iter();
                executor.for_each(|it| {
                    it.inbox.push_back(Input::Ended { run, outcome: outcome.clone() })
                });
                continue;
            }
            if is_behind {
                let executor = self.process(machine, Part::Executor);
                self.checks.orders.is_unrecorded(executor, &start.order);
            }
            self.begin_run(machine, start);
        }
        for (connection, message) in effects.messages {
            let parcel = Parcel::ToController(ToController::Executor(message));
            self.send(connection.0, End::Caller, parcel);
        }
        if effects.leave {
            self.executor_leaves(machine);
        }
    }

    /// Crashes in the middle of writing the journal: only the first `changes` changes of the disk
    /// happen.
    pub(super) fn journal_until_death(&mut self, machine: MachineId, changes: u64) {
        let disk = self.machines[machine].journal_disk.clone();
        let Some(executor) = self.executor(machine) else {
            return;
        };
        if let Some(effects) = executor.writing.take() {
            disk.die_after(changes);
            let is_written =
                executor.journal.record(&effects.records, || executor.core.checkpoint()).is_ok();
            let tenancy =
                executor.core.tenancy().filter(|_| is_written && changes % 2 == 1).cloned();
            self.store_tenancy(machine, tenancy);
        }
    }
}

fn highest_term(records: &[Record]) -> u64 {
    let terms = records.iter().filter_map(|record| match record {
        Record::Term(term) => Some(*term),
        _ => None,
    });
    terms.max().unwrap_or(0)
}

/// The planted bug: everything but the counters of reports is forgotten.
fn forget(executor: &mut ExecutorProcess) {
    let kept = executor.core.checkpoint().into_iter().filter(|record| {
        !matches!(record, Record::Began(_) | Record::Newest(_) | Record::Started { .. })
    });
    let identity = executor.core.identity().clone();
    // Results that the leader has are not told again, and not remembered.
    let upto = executor.core.acknowledged();
    let kept = kept.filter(|record| match record {
        Record::Ended(report) => report.sequence > upto,
        _ => true,
    });
    let (core, _, _) = Executor::recover(identity, kept.collect());
    executor.core = core;
}
