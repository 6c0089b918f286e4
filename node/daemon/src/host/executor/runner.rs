//! Runs agents for the executor's core, and tells it how they ended.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::process::Process;
use lockstep_model::executor::{Input, Orphan, Record, RunId, StartRun};
use lockstep_model::orders::{
    FENCE, Operation, Order, OrderKey, Outcome, ResultCode, Status, Work,
};
use tokio::sync::{broadcast, mpsc};

use super::cancellation::{Agent, Cancel, Cancellable};
use super::container::Containers;
use super::failed_starts::FailedStarts;
use super::guests::GuestRun;
use super::leftovers::{self, Force, Leftovers};
use super::logins::Logins;
use super::offspring;
use super::shell::Event;
use super::survivors::Survivors;
use super::turns::Turns;
use crate::host::agent::{Agents, Pending, Run};

/// Number of starts that the checker may lag behind. It then only misses those that would end a finding early.
pub(super) const STARTS_KEPT: usize = 256;
/// Time limit for moving the processes of a renamed service.
const RENAME_TIME: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub(super) struct Runner {
    pub agents: Agents,
    pub containers: Containers,
    pub survivors: Survivors,
    pub failed_starts: FailedStarts,
    pub leftovers: Leftovers,
    pub logins: Logins,
    pub turns: Turns,
    /// Names each resource whose start has succeeded.
    pub started: broadcast::Sender<String>,
    /// The way to [`rename_in_turn`].
    pub renames: mpsc::UnboundedSender<(String, String)>,
    pub events: mpsc::Sender<Event>,
}

impl Runner {
    /// Starts a run. `began_at` is the time in seconds since the epoch.
    pub(super) fn start(
        &self,
        start: StartRun,
        force: Force,
        guest: Option<GuestRun>,
        began_at: i64,
    ) -> Cancel {
        let StartRun { run, order, operation, fencing } = start;
        if !order.is_empty() {
            let (resource, task) = (&operation.resource, &operation.task);
            tracing::info!(order, %resource, %task, agent = %operation.agent, "begins");
        }
        let (cancel, cancellable) = match operation.task.as_str() {
            FENCE => Cancellable::for_fencing(operation.kill_scope()),
            _ => Cancellable::new(operation.kill_scope()),
        };
        let (runner, agent, clock) = (self.clone(), cancellable.agent(), Clock::start());
        let ended = match fencing {
            Some(fencing) => {
                let (about, agent) = (self.about(run, &order, &agent), agent.clone());
                self.agents.fence_in_levels(fencing, about, move || agent.rests())
            }
            None => self.clone().operate(run, order.clone(), operation.clone(), agent.clone()),
        };
        let ended = match guest {
            Some(guest) => Box::pin(guest.attend(order.clone(), ended)),
            None => ended,
        };
        let ended = Box::pin(self.failed_starts.clone().attend(operation.clone(), ended));
        let ended = self.clone().in_turn(operation.clone(), force, ended);
        tokio::spawn(async move {
            let mut outcome = cancellable.ended(ended).await;
            if let Some(group) = agent.group().filter(|_| outcome.status == Status::Cancelled) {
                runner.survivors.note(&operation, group);
            }
            if let Some(process) = agent.process() {
                runner.failed_starts.ended(&operation, &order, process, &outcome);
            }
            outcome.began_at = began_at;
            runner.advise(&operation, &outcome).await;
            let Operation { resource, task, interval_ms, .. } = operation;
            let key = format!("{resource}_{task}_{interval_ms}");
            let (code, ms) = (outcome.code.0, clock.monotonic_ms());
            if order.is_empty() {
                tracing::debug!(key, code, ms, "repeated");
            } else {
                tracing::info!(order, key, code, ms, reason = outcome.reason, "ended");
            }
            if task == "start" && outcome.code.effective() == ResultCode::OK {
                let _ = runner.started.send(resource);
            }
            let _ = runner.events.send(Event::Input(Input::Ended { run, outcome })).await;
        });
        cancel
    }

    /// Tells the core what an agent recommends, after a probe. Where probes are forbidden, a start comes first.
    async fn advise(&self, operation: &Operation, outcome: &Outcome) {
        if matches!(operation.task.as_str(), "monitor" | "start")
            && operation.interval_ms == 0
            && matches!(outcome.status, Status::Done | Status::Timeout)
            && !outcome.is_unkillable()
            && let Some(advice) = self.agents.advice(&operation.agent).await
        {
            let _ = self.events.send(Event::Input(Input::Advised(advice))).await;
        }
    }

    /// Lets a run fail without its agent.
    pub(super) fn refuse(&self, start: &StartRun, outcome: Outcome) {
        tracing::warn!(order = start.order, reason = outcome.reason, "fails");
        let (events, run) = (self.events.clone(), start.run);
        tokio::spawn(async move { events.send(Event::Input(Input::Ended { run, outcome })).await });
    }

    /// Lets a run begin once no check is in its way.
    fn in_turn(
        self,
        operation: Operation,
        force: Force,
        run: Pending<Outcome>,
    ) -> Pending<Outcome> {
        Box::pin(async move {
            let _turn = self.turns.for_action(operation.clone()).await;
            match operation.task.as_str() {
                "stop" => {
                    leftovers::stop(
                        &operation,
                        run,
                        force,
                        (self.agents, self.leftovers, self.logins),
                    )
                    .await
                }
                _ => run.await,
            }
        })
    }

    fn operate(
        self,
        run: RunId,
        order: String,
        operation: Operation,
        agent: Agent,
    ) -> Pending<Outcome> {
        Box::pin(async move {
            let call = |operation| self.call(operation, self.about(run, &order, &agent));
            let resource = operation.resource.clone();
            let needs_logins = operation.may_launch();
            let outcome = tokio::select! {
                outcome = self.survivors.carry_out(operation, call, || agent.group()) => outcome,
                never = self.logins.follow(&resource, || agent.process()), if needs_logins => never,
            };
            if needs_logins {
                tokio::spawn(self.clone().order_sessions(resource));
            }
            outcome
        })
    }

    /// Keeps a shutdown from ending the daemons that an agent has left in login sessions.
    async fn order_sessions(self, resource: String) {
        for session in self.logins.in_use(&resource).await.keys() {
            self.agents.order_session(session).await;
        }
    }

    /// Gives a service's new name to the notes about its processes.
    pub(super) fn rename(&self, old: &str, new: &str) {
        self.logins.rename(old, new);
        self.failed_starts.rename(old, new);
        self.survivors.rename(old, new);
        // The receiver lives as long as a sender.
        let _ = self.renames.send((old.to_owned(), new.to_owned()));
    }

    fn about(&self, run: RunId, order: &str, agent: &Agent) -> Run {
        let (events, agent) = (self.events.clone(), agent.clone());
        let started = move |group| {
            let process = Process::of(group);
            offspring::mark(process);
            agent.started(process);
            // A full queue only loses what helps to clean up after a crash.
            let _ = events.try_send(Event::Input(Input::Started { run, process }));
        };
        Run { order: order.to_owned(), started: Box::new(started) }
    }

    /// Calls an agent. A container that is a node of its own is furnished first.
    fn call(&self, operation: Operation, about: Run) -> Pending<Outcome> {
        if !self.containers.is_asked_for(&operation) {
            return self.agents.run(operation, about);
        }
        let (agents, containers) = (self.agents.clone(), self.containers.clone());
        Box::pin(async move {
            match containers.furnish(operation).await {
                Ok(operation) => agents.run(operation, about).await,
                Err(outcome) => outcome,
            }
        })
    }
}

/// Starts the task that renames what agents have left. It keeps the order, because a name may pass to another service.
pub(super) fn rename_in_turn(agents: Agents) -> mpsc::UnboundedSender<(String, String)> {
    let (send, mut renames) = mpsc::unbounded_channel::<(String, String)>();
    tokio::spawn(async move {
        while let Some((old, new)) = renames.recv().await {
            if tokio::time::timeout(RENAME_TIME, agents.rename(&old, &new)).await.is_err() {
                tracing::warn!(old, new, "systemd does not answer: the scopes keep the old name");
            }
        }
    });
    send
}

/// The operations that a journal has begun and not ended, each with its order, by the process groups of their agents.
pub(super) fn operations_by_group(records: &[Record]) -> BTreeMap<u32, (OrderKey, Operation)> {
    let mut open = BTreeMap::new();
    for record in records {
        match record {
            Record::Began(Order { key, work: Work::Operate(operation) }) => {
                open.insert(*key, (None, operation));
            }
            Record::Started { key, process } => {
                open.entry(*key).and_modify(|(group, _)| *group = Some(process.id));
            }
            Record::Ended(report) if !report.repeated => {
                open.remove(&report.key);
            }
            _ => {}
        }
    }
    open.into_iter().filter_map(|(key, (group, it))| Some((group?, (key, it.clone())))).collect()
}

/// Ends what an earlier executor started and did not see end: its result is unknown, and it must
/// not change the resource while that is found out.
pub(super) fn kill_orphans(
    orphans: &[Orphan],
    operations: &BTreeMap<u32, (OrderKey, Operation)>,
    survivors: &Survivors,
    failed_starts: &FailedStarts,
) {
    for Orphan { process, scope } in orphans {
        if process.kill_agent(*scope) {
            tracing::warn!(group = process.id, "ended what an earlier executor left running");
        }
        if let Some((order, operation)) = operations.get(&process.id) {
            survivors.note(operation, process.id);
            failed_starts.note(operation, &order.to_string(), *process);
        }
    }
}
