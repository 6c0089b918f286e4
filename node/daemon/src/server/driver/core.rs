//! The controller's thread: takes inputs one after another, and carries out the effects.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use lockstep_base::clock::{Clock, thread_time};
use lockstep_base::moment::Moment;
use lockstep_consensus::runtime::{Event as GroupEvent, FatalError, Handle};
use lockstep_consensus::types::{Phase, Role};
use lockstep_model::cluster::command::{Command, RequestId, Signature, Submission};
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::controller::health::{Disk, Measured};
use lockstep_model::controller::{Controller, Effect, Halt, Input};
use lockstep_model::orders::ConnectionId;
use tokio::sync::{mpsc, oneshot, watch};

use super::board::Board;
use super::drills::DrillBoard;
use super::event_log::EventLog;
use super::freshness::{Freshness, Leadership};
use super::hand_over;
use super::handle::{CoreHandle, Message, Outgoing, Reply, SubmitError};
use super::log_lines::{log, warn_of_watchdog, without_quorum};
use super::metrics::Metrics;
use super::power::PowerMeter;
use super::proposer::Forwarder;
use super::report::{Cached, View};
use super::snapshots::{self, Schedule};
use super::submissions::Submissions;
use super::teller::Alerts;
use super::watchdog::{self, SelfFencing, Touch};
use super::{Silence, discarded, first_cib};
use crate::host::config::{Config, ControllerAddress, Timers};
use crate::host::fabric::FromController;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::priority;
use crate::server::import::Filter;

/// Maximum number of queued inputs.
const INBOX: usize = 4096;
/// Maximum number of queued proposals.
const OUTBOX: usize = 4096;
/// Time in which a controller whose disk has failed tells the others, before it ends.
const LAST_WORDS: Duration = Duration::from_millis(100);

/// What the core knows about its controller.
#[derive(Clone, Debug)]
pub(crate) struct About {
    /// This node's configuration.
    pub config: Config,
    /// The name of the cluster for people. `config` has the one in its certificates, which never changes.
    pub cluster_name: String,
    /// Id and address of this controller.
    pub me: ControllerAddress,
    /// The id of this process.
    pub incarnation: u64,
    pub clock: Clock,
    /// Whether the node has its machine to itself. In a trial it does not.
    pub is_machine: bool,
}

/// Why a core ended by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// The controller cannot continue.
    Unfit(String),
    /// This machine may not take part.
    Halted(Halt),
    /// The cluster removed this controller.
    Removed,
    /// Both controllers of a pair have gone on alone, and the log of the other one wins.
    Defeated,
}

impl From<String> for Ended {
    fn from(reason: String) -> Self {
        Self::Unfit(reason)
    }
}

/// Starts the thread. The returned channel closes when the core ends, with a reason if that was
/// unexpected. `past` has the events from before an import.
pub(crate) fn start(
    about: About,
    controller: Controller,
    group: Handle,
    mut group_events: Filter,
    past: Vec<Event>,
) -> std::io::Result<(CoreHandle, oneshot::Receiver<Option<Ended>>)> {
    let (inbox, messages) = mpsc::channel(INBOX);
    let (proposals, proposed) = mpsc::channel(OUTBOX);
    let (news, news_watch) = watch::channel(0);
    let (leadership, leadership_watch) = watch::channel(Leadership::none_yet(about.clock.unix_s()));
    let (is_leaving, leaving) = watch::channel(false);
    let events = EventLog::default();
    past.into_iter().for_each(|event| events.add(event));
    let handle = CoreHandle {
        inbox: inbox.clone(),
        events: events.clone(),
        news: news_watch.clone(),
        leaving,
        proposals: Arc::new(Mutex::new(Some(proposed))),
        freshness: Freshness {
            node: about.me.node.clone(),
            group: group.clone(),
            applied: news_watch,
            leadership: leadership_watch,
            clock: about.clock,
        },
        silence: Silence::default(),
        drills: DrillBoard::default(),
        board: Board::default(),
        others: Arc::default(),
        waits: true,
    };
    let runtime = tokio::runtime::Handle::current();
    let touch = handle.freshness.clone().keep_in_touch(inbox.downgrade());
    let alerts = Alerts::new(&about, &group);
    let core = Core {
        power: PowerMeter::new(&about.config)?,
        silence: handle.silence(),
        others: handle.others.clone(),
        watchdog: watchdog::of(&about.config, about.is_machine)?,
        touch: Touch::new(move || drop(runtime.spawn(touch))),
        began: about.clock.unix_s(),
        is_leaving,
        submissions: Submissions::new(about.me.id, about.incarnation),
        about,
        controller,
        group,
        runtime: tokio::runtime::Handle::current(),
        proposals,
        connections: BTreeMap::new(),
        metrics: Metrics::default(),
        events,
        news,
        leadership,
        milestones: Milestones::default(),
        configured_at: None,
        cached: Cached::default(),
        snapshots: Schedule::default(),
        offered_first_cib: false,
        is_starting_up: true,
        alerts,
        inbox: inbox.downgrade(),
    };
    let (ended, core_ended) = oneshot::channel();
    std::thread::Builder::new()
        .name("core".into())
        .spawn(move || drop(ended.send(core.run(messages).err())))?;
    tokio::spawn(async move {
        while let Some(event) = group_events.next().await {
            if inbox.send(Message::Group(event)).await.is_err() {
                return;
            }
        }
    });
    Ok((handle, core_ended))
}

/// What this controller has reached as leader, in microseconds since the epoch.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Milestones {
    /// It was elected.
    pub(super) leads_since_us: Option<u64>,
    /// It had applied everything that earlier leaders left, and took charge of the plan.
    pub(super) in_charge_since_us: Option<u64>,
    /// It gave an executor its first order.
    pub(super) first_order_us: Option<u64>,
}

/// The state of the thread.
pub(super) struct Core {
    pub(super) about: About,
    pub(super) controller: Controller,
    pub(super) group: Handle,
    pub(super) runtime: tokio::runtime::Handle,
    proposals: mpsc::Sender<Outgoing>,
    connections: BTreeMap<ConnectionId, mpsc::Sender<FromController>>,
    submissions: Submissions,
    pub(super) metrics: Metrics,
    pub(super) events: EventLog,
    news: watch::Sender<u64>,
    leadership: watch::Sender<Leadership>,
    pub(super) milestones: Milestones,
    /// Time of the latest change of the configuration, in seconds since the epoch.
    pub(super) configured_at: Option<i64>,
    pub(super) cached: Cached,
    snapshots: Schedule,
    offered_first_cib: bool,
    /// Whether the start-up may still give the cluster a configuration.
    is_starting_up: bool,
    watchdog: Option<SelfFencing>,
    touch: Touch,
    /// Start of this process, in seconds since the epoch.
    began: i64,
    is_leaving: watch::Sender<bool>,
    alerts: Alerts,
    power: PowerMeter,
    silence: Silence,
    others: Arc<OnceLock<Forwarder>>,
    /// Sends answers to the core itself. Weak, so that it does not keep the thread running.
    pub(super) inbox: mpsc::WeakSender<Message>,
}

impl Core {
    /// Runs until all senders are gone. An error is a reason to stop the process.
    fn run(mut self, mut messages: mpsc::Receiver<Message>) -> Result<(), Ended> {
        priority::raise_this_thread(priority::Duty::Watchdog);
        while let Some(message) = messages.blocking_recv() {
            match message {
                Message::Input(input) => {
                    if let Input::Tick = &input {
                        self.tend_watchdog();
                        let nodes = self.silence.answering(&self.group.status().members);
                        self.step(Input::Answering { nodes })?;
                    }
                    if let Input::Closed(connection) = &input {
                        self.connections.remove(connection);
                    }
                    self.is_starting_up &= !matches!(input, Input::ReleasePlans);
                    self.step(input)?;
                }
                Message::Opened(connection, executor, send) => {
                    self.connections.insert(connection, send);
                    self.step(Input::Joined { connection, executor })?;
                }
                Message::Group(event) => self.group_event(event)?,
                Message::Submit(command, signature, reply) => {
                    self.submit(command, signature, reply)?
                }
                Message::Forwarded(submission, reply) => self.take_forwarded(submission, reply)?,
                Message::Ask(question) => question(&View::new(&self)),
                Message::NotForwarded(request, reason) => self.decline(request, reason),
                Message::InTouch(asked_ms) => self.in_touch(asked_ms)?,
                Message::Leave(reply) => {
                    self.step(Input::Leave { node: self.about.me.node.clone() })?;
                    drop(reply.send(self.controller.departure().cloned()));
                }
                Message::IsWatchdogArmed(reply) => {
                    self.tend_watchdog();
                    let _ = reply.send(self.watchdog.as_ref().is_some_and(SelfFencing::is_armed));
                }
                Message::Timers(timers) => {
                    let Timers { node_lost_ms, quorum_lost_ms, .. } = timers;
                    self.step(Input::Timeouts { node_lost_ms, quorum_lost_ms })?;
                    self.about.config.timers = timers;
                }
            }
        }
        Ok(())
    }

    /// The present time, as the controllers agree on it.
    pub(super) fn now(&self) -> Moment {
        self.controller.agreed(self.about.clock.moment())
    }

    fn step(&mut self, input: Input) -> Result<(), Ended> {
        let now = self.about.clock.moment();
        let (began, planned) = (self.about.clock.elapsed(), self.controller.computed_plan());
        let (is_record, is_snapshot) =
            (matches!(input, Input::Committed { .. }), matches!(input, Input::Restore { .. }));
        let effects = self.controller.step(now, input).map_err(|error| error.to_string())?;
        let took = self.about.clock.elapsed().saturating_sub(began);
        // A leader computes a plan before its record, and the others with it.
        let has_planned = self.controller.computed_plan() > planned && !is_snapshot;
        if has_planned {
            self.metrics.planning.add(took);
        }
        if has_planned || is_record {
            self.snapshots.add(took);
        }
        for effect in effects {
            self.carry_out(effect);
        }
        if let Some(halt) = self.controller.halt() {
            return Err(Ended::Halted(halt));
        }
        if let Some(defeat) = self.controller.defeat() {
            let (config, cib) = (&self.about.config, self.controller.cluster().cib());
            discarded::keep(&defeat, cib, &config.data_dir, self.now().at)?;
            return Err(Ended::Defeated);
        }
        if self.controller.departure().is_some() {
            self.is_leaving.send_if_modified(|was| !std::mem::replace(was, true));
        }
        if self.controller.is_in_charge() {
            let now_us = self.about.clock.unix_us();
            self.milestones.in_charge_since_us.get_or_insert(now_us);
        }
        if self.controller.is_in_charge() && !self.controller.cluster().is_configured() {
            self.give_first_cib()?;
        }
        Ok(())
    }

    /// Feeds or disarms the watchdog, if that is due.
    fn tend_watchdog(&mut self) {
        if let Some(watchdog) = &mut self.watchdog {
            self.touch.start_if_needed(watchdog, self.controller.cluster());
            warn_of_watchdog(watchdog.tick(&self.controller, self.about.clock.monotonic_ms()));
        }
    }

    /// Resets the watchdog's timer, if the cluster trusts this node.
    fn in_touch(&mut self, asked_ms: u64) -> Result<(), Ended> {
        let Some(watchdog) = &mut self.watchdog else {
            return Ok(());
        };
        let commands = watchdog.in_touch(&self.controller, asked_ms).unwrap_or_else(|error| {
            warn_of_watchdog(Err(error));
            Vec::new()
        });
        commands.into_iter().try_for_each(|command| self.submit_own(command))
    }

    fn group_event(&mut self, event: GroupEvent) -> Result<(), Ended> {
        match event {
            GroupEvent::Committed(committed) => {
                let index = committed.index;
                self.step(Input::Committed { index, data: committed.data.to_vec() })?;
                self.news.send_replace(index);
                self.snapshot_if_due(index);
                Ok(())
            }
            GroupEvent::Restore { index, data, .. } => {
                // The group's initial state contains no cluster.
                if !data.is_empty() {
                    self.step(Input::Restore { data: data.to_vec() })?;
                    self.snapshots.begin(index, Duration::ZERO);
                }
                self.news.send_replace(index);
                Ok(())
            }
            GroupEvent::Role(role) => {
                let leads = role.role == Role::Leader;
                tracing::debug!(role = %role.role, leader = role.leader, term = role.term, "role");
                self.milestones = Milestones {
                    leads_since_us: leads.then(|| self.about.clock.unix_us()),
                    ..Milestones::default()
                };
                let has = role.leader.is_some();
                self.alerts.led(has, &self.runtime);
                let now = self.about.clock.unix_s();
                self.leadership.send_if_modified(|leadership| leadership.changes(has, now));
                self.step(Input::Role { leads, term: role.term })?;
                self.step(Input::Quorum { has })
            }
            GroupEvent::Members { index, members } => {
                tracing::info!(voters = ?members.voters, learners = ?members.learners, "members");
                if let Phase::Forced { index } = members.phase {
                    self.step(Input::Forced { index })?;
                }
                let since = members.apart_since();
                self.step(Input::Members { index, voters: members.voters })?;
                self.step(Input::Apart { since })
            }
            GroupEvent::Removed => Err(Ended::Removed),
            GroupEvent::DiskFull => {
                tracing::error!("the disk is full: nothing is acknowledged until there is space");
                Ok(())
            }
            GroupEvent::DiskOk => {
                tracing::info!("the disk has space again; nothing was lost");
                Ok(())
            }
            GroupEvent::Fatal(error) => {
                if let FatalError::Store(error) = &error {
                    self.step(Input::Measured(Measured::Disk(Disk::Fails(error.to_string()))))?;
                    #[expect(
                        clippy::disallowed_methods,
                        reason = "other threads send the report before the process ends"
                    )]
                    std::thread::sleep(LAST_WORDS);
                }
                Err(error.to_string().into())
            }
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Propose(record) => self.send_out(Outgoing::ToLog(record)),
            Effect::Forward(submission) => self.send_out(Outgoing::ToLeader(submission)),
            Effect::Declined { request, why } => self.decline(request, why.to_owned()),
            Effect::BeyondLimit { order } => tracing::error!(
                %order,
                "the leader has ordered one instance too many: please send a `lockstep report`"
            ),
            Effect::Tell { connection, message } => {
                let message = FromController::Executor(message);
                let sent =
                    self.connections.get(&connection).map(|send| send.try_send(message).is_ok());
                if sent == Some(false) {
                    // The executor does not keep up. Without its queue, the connection ends; the
                    // executor then reconnects and receives everything again.
                    self.connections.remove(&connection);
                }
            }
            Effect::Eligible(eligible) => {
                if !eligible {
                    tracing::error!(
                        "this controller has DIVERGED from the others: it will not lead"
                    );
                }
                let group = self.group.clone();
                self.runtime.spawn(async move { group.set_eligible(eligible).await });
            }
            Effect::Event(event) => self.note_event(event),
            Effect::Dispatched { order, key, node } => {
                let now_us = self.about.clock.unix_us();
                self.milestones.first_order_us.get_or_insert(now_us);
                let plan = order.transition;
                tracing::info!(plan, order = %order, key, node, "ordered");
            }
            Effect::AwaitsReset { node, wait_ms } => tracing::warn!(
                node,
                wait_ms,
                "no device can fence this node: waiting until its watchdog has reset it"
            ),
            Effect::TwoMachines { node } => tracing::error!(
                node,
                "two machines say that they are this node, and the second one gets nothing to do: \
                 remove its /var/lib/lockstep, and have it join under a name of its own"
            ),
            Effect::WithoutQuorum(fate) => {
                let has_watchdog = self.watchdog.as_ref().is_some_and(SelfFencing::is_in_use);
                without_quorum(&fate, has_watchdog, self.controller.departure().is_some());
                if let Some(watchdog) = &mut self.watchdog {
                    warn_of_watchdog(watchdog.take(&self.controller, &fate));
                }
            }
            Effect::AskPower(query) => {
                self.runtime.spawn(self.power.clone().ask(query, self.inbox.clone()));
            }
            Effect::Close(connection) => drop(self.connections.remove(&connection)),
            Effect::TellHealth(report) => {
                let request = PeerRequest::Health(report);
                for answer in self.others.get().into_iter().flat_map(|all| all.ask_all(&request)) {
                    self.runtime.spawn(super::health::hear_in_return(answer, self.inbox.clone()));
                }
            }
            Effect::HandOver { to, why } => {
                hand_over::to_node(&to, why, &self.group, &self.runtime)
            }
            Effect::SkipTerm { term, node } => {
                hand_over::beyond_term(term, &node, &self.group, &self.runtime)
            }
            Effect::PrepareTakeOver { basis } => self.prepare_take_over(basis),
            Effect::TakeOver { attempt, ended } => self.take_over(attempt, ended),
            Effect::FencesToTakeOver { nodes } => tracing::error!(
                nodes = nodes.join(" "),
                "quorum LOST: fencing the missing controllers, to continue without them"
            ),
            Effect::StopsWorker { node } => {
                tracing::warn!(node, "no quorum: applying no-quorum-policy to a worker");
            }
            Effect::NotTakenOver { reason } => {
                tracing::error!(reason, "this node cannot go on without the others yet");
            }
            Effect::Answered { request, index, outcome } => {
                let answer = outcome.map(|()| index).map_err(SubmitError::Refused);
                let since = self.submissions.answer(request, answer);
                if let Some(since) = since.filter(|_| request.controller == self.about.me.id) {
                    let took = self.about.clock.elapsed().saturating_sub(since);
                    self.metrics.changing.add(took);
                }
            }
        }
    }

    /// Counts, announces and logs an event.
    fn note_event(&mut self, event: Event) {
        self.metrics.count(&event.what);
        // If this controller did not see the change, it was earlier than everything else it knows.
        if matches!(event.what, What::Configured { .. }) || self.configured_at.is_none() {
            self.configured_at = Some(event.at);
        }
        self.alerts.tell(&event, &self.controller);
        let event = Event { what: event.what.abridged(), ..event };
        log(&event, self.began);
        self.events.add(event);
    }

    fn send_out(&mut self, outgoing: Outgoing) {
        let Err(error) = self.proposals.try_send(outgoing) else {
            return;
        };
        // The queue is closed while the controller ends.
        if !self.proposals.is_closed() {
            tracing::warn!("too many proposals are queued");
        }
        match error.into_inner() {
            Outgoing::ToLog(_) => {
                let effects = self.controller.step(self.about.clock.moment(), Input::NotProposed);
                effects.into_iter().flatten().for_each(|effect| self.carry_out(effect));
            }
            Outgoing::ToLeader(submission) => {
                if let Some(request) = submission.request {
                    self.decline(request, "too many requests are queued".into());
                }
            }
        }
    }

    fn submit(
        &mut self,
        command: Command,
        signature: Signature,
        reply: Reply,
    ) -> Result<(), Ended> {
        let request = self.submissions.add(reply, self.about.clock.elapsed());
        let submission = Submission::request(self.now().at, request, command);
        self.step(Input::Submit(Box::new(Submission { signature, ..submission })))
    }

    /// Submits a command for which no client waits.
    fn submit_own(&mut self, command: Command) -> Result<(), Ended> {
        self.step(Input::Submit(Box::new(Submission::new(self.now().at, command))))
    }

    fn take_forwarded(&mut self, submission: Box<Submission>, reply: Reply) -> Result<(), Ended> {
        match submission.request {
            Some(request) => self.submissions.remember(request, reply, self.about.clock.elapsed()),
            // Its sender repeats it until the log has it.
            None => drop(reply.send(Ok(0))),
        }
        self.step(Input::Forwarded(submission))
    }

    fn decline(&mut self, request: RequestId, reason: String) {
        self.submissions.answer(request, Err(SubmitError::NotProposed(reason)));
    }

    /// Whether the cluster has a configuration, or is about to get one without an operator. Otherwise no plan follows.
    pub(super) fn will_plan(&self) -> bool {
        self.controller.cluster().is_configured()
            || self.is_starting_up
            || self.about.config.first_cib.is_some()
    }

    /// Gives a new cluster the CIB that its operator provided in a file.
    fn give_first_cib(&mut self) -> Result<(), Ended> {
        if std::mem::replace(&mut self.offered_first_cib, true) {
            return Ok(());
        }
        first_cib::command(&self.about).map_or(Ok(()), |command| self.submit_own(command))
    }

    fn snapshot_if_due(&mut self, index: u64) {
        if !self.snapshots.is_due(index, self.group.status().log_bytes) {
            return;
        }
        let began = thread_time();
        let state = self.controller.cluster().freeze();
        self.snapshots.begin(index, thread_time().saturating_sub(began));
        self.runtime.spawn(snapshots::offer(self.group.clone(), index, state));
    }
}
