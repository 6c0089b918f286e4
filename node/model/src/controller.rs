//! The controller: a state machine without I/O.
//!
//! [`Controller::step`] takes an input with the time, and returns effects. Every controller applies the log, reports the
//! digests of the graphs that it computed, and passes commands on to the leader. The leader also
//!
//! - announces itself to every executor, and learns which orders are under way there;
//! - decides about commands, and about what it observes: nodes that come and go, results, actions without a result.
//!   It does so [on a draft](lead::drafting), and proposes the changes;
//! - dispatches ready actions with its term. The graph and its progress are replicated, so a new leader sends all ready
//!   and unconfirmed actions of the *same* graph again, and executors answer with the results of those that they have
//!   already done;
//! - makes the next plan when one is due. That plan takes the actions along that are still under way.

mod absence;
pub mod alone;
mod announcements;
pub mod assignment;
mod boot_grace;
#[cfg(test)]
mod changed_agent_tests;
mod departure;
mod ending_executors;
#[cfg(test)]
mod engine_tests;
pub mod fencing;
pub mod forecast;
pub mod health;
mod invariants;
mod lead;
mod namesakes;
mod own_tenure;
mod sign_offs;
mod submissions;
mod suspension;
pub mod testing;
#[cfg(test)]
mod tests;
pub mod votes;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;

use lockstep_base::moment::Moment;

use crate::cluster::command::{Command, ControllerId, RequestId, Submission, VERSION};
use crate::cluster::event::{Event, What};
use crate::cluster::fencing::news::FencingNews;
use crate::cluster::plan::policy::Policy;
use crate::cluster::store::snapshot::SnapshotError;
use crate::cluster::store::{Committed, Outcome, Record, StoreError};
use crate::cluster::{self, Cluster, status};
use crate::executor::tenancy::{Host, Tenancy};
use crate::orders::tenure::{End, Tenant, Tenure};
use crate::orders::{Capacity, ConnectionId, FromExecutor, OrderKey, ToExecutor};
use absence::Absence;
use announcements::Soundings;
use boot_grace::FollowedTerms;
use departure::Leaving;
use ending_executors::Restarts;
use fencing::last_vote::Postponed;
use fencing::late_effects::LateEffects;
use fencing::resets::Countdowns;
use fencing::retry::Retries;
use fencing::succession::Succession;
use health::{Health, Measured, Observations};
use lead::Leading;
use lead::drafting::Drafting;
use lead::round::Cause;
use namesakes::Namesake;
use own_tenure::OwnTenure;
use sign_offs::PendingSignOff;

pub use absence::{PowerQuery, PowerStatus};
pub use alone::disk_guard::{DiskAct, DiskGuard, Promise};
pub use alone::guard::{Guard, GuardAct};
use alone::quorum_lost::QuorumLost;
pub use alone::quorum_lost::foresight::{PolicyEffect, foresee_policy};
pub use alone::quorum_lost::{Changed, Patience, WithoutQuorum};
pub use alone::take_over::Outlook;
pub use alone::take_over::{Basis, ByHand, TakeOverAnswer};
pub use alone::take_over::{CONFIRMATION_MS, NOT_SWITCHED_OFF};
pub use departure::EXECUTOR_ENDS_MS;
pub use departure::{Awaited, Departure};
pub use fencing::halves;
pub use lead::arrivals::Exclusion;
pub use lead::dispatch::{SandboxDispatch, SandboxOrder, Wait};
pub use lead::drafting::Interceptor;
pub use lead::hold_ups::HoldUp;
pub use lead::overdue::Overdue;
pub use lead::planning::Unready;
pub use lead::repeats::Repeated;
pub use own_tenure::Halt;

/// Pause before a digest or a version is reported again if it is not in the log yet, in
/// milliseconds.
const REPORT_AGAIN_MS: u64 = 300;

/// The settings of a controller.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Name of the cluster.
    pub cluster: String,
    /// The id of this controller.
    pub id: ControllerId,
    /// The id of this process, which changes with each start.
    pub incarnation: u64,
    /// The id of its program. Only controllers with the same one have to compute the same graphs.
    pub build: u64,
    /// Number of voters, until [`Input::Members`] changes it.
    pub voters: usize,
    /// Time after which a disconnected executor counts as lost, in milliseconds.
    pub node_lost_ms: u64,
    /// Time that a starting cluster waits for known nodes that have not connected yet, in
    /// milliseconds.
    pub join_wait_ms: u64,
    /// Time that the leader waits for a result beyond the action's own timeout, in
    /// milliseconds.
    pub patience_ms: u64,
}

/// The identity of a connected executor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Joined {
    /// Name of its node.
    pub node: String,
    /// The id of its journal.
    pub journal: u64,
    /// The id of its process.
    pub incarnation: u64,
    /// The last report that it knows to be committed.
    pub acknowledged: u64,
    pub tenure: Tenure,
}

/// Inputs of a controller.
#[derive(Debug)]
pub enum Input {
    /// This controller became the leader, or no longer is.
    Role {
        /// Whether it leads.
        leads: bool,
        term: u64,
    },
    /// Whether there is a quorum, as far as this controller can tell: whether a leader is known.
    Quorum { has: bool },
    /// The next record of the log.
    Committed {
        index: u64,
        /// The encoded record.
        data: Vec<u8>,
    },
    /// The voters change from this entry of the log on.
    Members {
        /// The index of that entry.
        index: u64,
        voters: BTreeSet<ControllerId>,
    },
    /// The nodes whose controllers vote have changed. With this input, the shell undertakes to take the vote from
    /// [`Controller::voter_to_be_fenced`].
    VotingNodes { nodes: BTreeSet<String> },
    /// The index at which the only voter has taken over without fencing, or that this is over. It follows each
    /// [`Input::Members`].
    Apart { since: Option<u64> },
    /// The group has gone on by force at this index.
    Forced { index: u64 },
    /// A snapshot that replaces the state.
    Restore {
        /// The encoded state.
        data: Vec<u8>,
    },
    /// An executor connected.
    Joined { connection: ConnectionId, executor: Joined },
    /// An executor sent a message.
    Heard { connection: ConnectionId, message: FromExecutor },
    /// An executor reports the capacity of its machine.
    Capacity { node: String, capacity: Capacity },
    /// An executor's connection ended.
    Closed(ConnectionId),
    /// The latest record may not have been added to the log.
    NotProposed,
    /// A client or the shell of this controller has a command for the leader.
    Submit(Box<Submission>),
    /// Another controller has passed a command on.
    Forwarded(Box<Submission>),
    /// The shell has applied everything that a plan must respect. See [`Controller::without_plans`].
    ReleasePlans,
    /// The group's answer to [`Effect::PrepareTakeOver`], or its refusal of [`Effect::TakeOver`].
    TakeOver(TakeOverAnswer),
    /// An operator's confirmation while there is no quorum.
    ByHand(ByHand),
    /// Time has passed.
    Tick,
    /// The tenure of this machine's executor has ended, as its folder says.
    TenureEnded(End),
    /// This controller's own node is to leave the cluster. Later requests change nothing.
    Leave { node: String },
    /// The nodes whose controllers answer now. It comes before each tick.
    Answering { nodes: BTreeSet<String> },
    /// The answer to [`Effect::AskPower`].
    Power { query: PowerQuery, is_off: bool },
    /// New times after which a node, and the quorum, count as lost.
    Timeouts { node_lost_ms: u64, quorum_lost_ms: u64 },
    /// The limit for concurrent actions that a node has set for itself.
    ActionLimit { node: String, limit: Option<NonZeroU32> },
    /// The shell has found this out about its machine.
    Measured(Measured),
    /// The report of another controller.
    Health(Box<Health>),
}

/// What the shell has to do.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Add this record to the log of the own group, or answer with [`Input::NotProposed`].
    Propose(Record),
    /// Pass this on to the leader.
    Forward(Box<Submission>),
    /// Send a message to an executor.
    Tell { connection: ConnectionId, message: ToExecutor },
    /// Whether this controller may lead.
    Eligible(bool),
    /// Report an event.
    Event(Event),
    /// An order was sent.
    Dispatched {
        order: OrderKey,
        /// Its operation key.
        key: String,
        /// The node whose executor got it.
        node: String,
    },
    /// No device can fence a node: wait until its own watchdog must have reset it.
    AwaitsReset {
        node: String,
        /// The time to wait, in milliseconds.
        wait_ms: u64,
    },
    /// Two machines claim to be the same node; the later one gets no orders.
    TwoMachines { node: String },
    /// The progress of `no-quorum-policy` on this node has changed.
    WithoutQuorum(WithoutQuorum),
    /// This controller begins to apply `no-quorum-policy` to a worker or a remote node.
    StopsWorker { node: String },
    /// Ask the group whether this controller may continue without those that it cannot reach.
    PrepareTakeOver { basis: Basis },
    /// These nodes are being switched off, to continue without them.
    FencesToTakeOver { nodes: Vec<String> },
    /// Confirm to the group that these controllers are off, so that it can continue without them.
    TakeOver {
        /// The id of the attempt from [`TakeOverAnswer::Prepared`].
        attempt: u64,
        /// The controllers that were switched off.
        ended: BTreeSet<ControllerId>,
    },
    /// This controller does not continue without the others for now.
    NotTakenOver { reason: String },
    /// A request will never take effect, and may be submitted again.
    Declined { request: RequestId, why: &'static str },
    /// The leader has given an order that the ledger does not allow.
    BeyondLimit { order: OrderKey },
    /// The decision about a request is committed.
    Answered {
        request: RequestId,
        /// The index of its entry in the log.
        index: u64,
        outcome: Result<(), cluster::Refusal>,
    },
    /// Ask fence devices whether a silent machine is off, and answer with [`Input::Power`].
    AskPower(PowerQuery),
    /// End the connection to an executor.
    Close(ConnectionId),
    /// Send a report to all other controllers.
    TellHealth(Box<Health>),
    /// Transfer the lead to the controller of this node.
    HandOver { to: String, why: &'static str },
    /// Have a leader elected with a higher term than this one, which the executor of that node remembers.
    SkipTerm { term: u64, node: String },
}

/// Why a controller has to stop.
#[derive(Debug, thiserror::Error)]
pub enum ControllerError {
    /// An entry of the log cannot be applied.
    #[error(transparent)]
    Entry(#[from] StoreError),
    /// A snapshot cannot be restored.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The other controllers use commands that this version does not understand.
    #[error(
        "the controllers are at version {level} of their commands, this one knows them up to {knows}: \
         upgrade it and start it again"
    )]
    TooOld {
        /// The version that the others understand.
        level: u16,
        /// The version that this controller understands.
        knows: u16,
    },
}

/// An executor's connection.
#[derive(Clone, Debug)]
struct Peer {
    connection: ConnectionId,
    executor: Joined,
}

impl Peer {
    fn tenant(&self) -> Tenant {
        let Joined { journal, incarnation: process, tenure, .. } = self.executor;
        Tenant { journal, process, tenure: Some(tenure) }
    }
}

/// The state machine of one controller.
pub struct Controller {
    settings: Settings,
    policy: Arc<dyn Policy>,
    /// The committed state. While the leader [decides](lead::drafting), its draft stands here instead.
    cluster: Cluster,
    /// Time of its first step.
    started_ms: Option<u64>,
    last_step_ms: Option<u64>,
    /// What this machine's clocks showed at the latest step. Decisions use the [agreed](Self::agreed) date.
    clock: Moment,
    term: u64,
    leading: Option<Leading>,
    drafting: Option<Drafting>,
    interceptor: Option<Interceptor>,
    may_plan: bool,
    /// The requests of this controller that have no answer, each with the term in which it was sent.
    requests: BTreeMap<RequestId, u64>,
    /// Connected executors, by node.
    peers: BTreeMap<String, Peer>,
    nodes_by_connection: BTreeMap<ConnectionId, String>,
    /// The last reported capacities of machines.
    capacities: lead::limits::Capacities,
    /// Additional machines that claim to be one of these nodes.
    namesakes: Vec<Namesake>,
    /// The executors whose connections have ended, by node.
    absences: BTreeMap<String, Absence>,
    /// Whether the cluster was running while this process was.
    followed: FollowedTerms,
    /// Whether it may lead.
    eligible: bool,
    /// When the digest of the latest graph was last proposed.
    digest_reported_ms: Option<u64>,
    /// The highest version of commands that it understands.
    version: u16,
    /// When that version was last proposed.
    version_reported_ms: Option<u64>,
    soundings: Soundings,
    /// This controller's own node, if the controller manages it without a quorum.
    own_node: Option<String>,
    own: OwnTenure,
    /// The sign-offs that this controller has heard and the log lacks, by node.
    sign_offs: BTreeMap<String, PendingSignOff>,
    /// The nodes whose controllers answer.
    answering: BTreeSet<String>,
    patience: Patience,
    /// Whether this process has ever known a leader.
    has_had_quorum: bool,
    /// Its state while there is no quorum.
    quorum_lost: Option<QuorumLost>,
    /// Its state while its node leaves.
    leaving: Option<Leaving>,
    /// Commands about nodes that were switched off without a quorum. They are proposed once this
    /// controller leads.
    switched_off: Vec<Command>,
    aimed_at: alone::take_over::AimedAt,
    /// The nodes whose controllers vote, if the shell has named them.
    voting_nodes: BTreeSet<String>,
    /// The index of the latest take-over by force that the group has told of, or 0.
    forced_at: u64,
    observations: Observations,
    /// This and the next four are the waits before fencings. They outlast terms, or elections could prolong them for ever.
    late_effects: LateEffects,
    retries: Retries,
    postponed: Postponed,
    succession: Succession,
    restarts: Restarts,
    countdowns: Countdowns,
    inspections: u64,
}

impl Controller {
    /// A controller with an empty state, before it has read the log.
    pub fn new(settings: Settings, policy: Arc<dyn Policy>) -> Self {
        let cluster = Cluster::new(&settings.cluster, settings.voters, Arc::clone(&policy));
        Self {
            settings,
            policy,
            cluster,
            started_ms: None,
            last_step_ms: None,
            clock: Moment::default(),
            term: 0,
            leading: None,
            drafting: None,
            interceptor: None,
            may_plan: true,
            requests: BTreeMap::new(),
            peers: BTreeMap::new(),
            nodes_by_connection: BTreeMap::new(),
            capacities: lead::limits::Capacities::default(),
            namesakes: Vec::new(),
            absences: BTreeMap::new(),
            followed: FollowedTerms::default(),
            eligible: true,
            digest_reported_ms: None,
            version: VERSION,
            version_reported_ms: None,
            soundings: Soundings::default(),
            own_node: None,
            own: OwnTenure::default(),
            sign_offs: BTreeMap::new(),
            answering: BTreeSet::new(),
            patience: Patience::default(),
            has_had_quorum: false,
            quorum_lost: None,
            leaving: None,
            switched_off: Vec::new(),
            aimed_at: BTreeMap::new(),
            voting_nodes: BTreeSet::new(),
            forced_at: 0,
            observations: Observations::default(),
            late_effects: LateEffects::default(),
            retries: Retries::default(),
            postponed: Postponed::default(),
            succession: Succession::default(),
            restarts: Restarts::default(),
            countdowns: Countdowns::default(),
            inspections: 0,
        }
    }

    /// Enables `no-quorum-policy` for the controller's own node.
    #[must_use]
    pub fn on_node(mut self, node: &str, patience: Patience) -> Self {
        self.own_node = Some(node.to_owned());
        self.patience = patience;
        self.on_machine(node)
    }

    /// Names the controller's machine. The controller leaves together with an executor of that name.
    #[must_use]
    pub fn on_machine(mut self, node: &str) -> Self {
        self.own.node = Some(node.to_owned());
        self
    }

    /// Says what tells the controller's machine from a copy of its disk, and from its earlier boots.
    #[must_use]
    pub fn on_host(mut self, host: Host) -> Self {
        self.own.host = Some(host);
        self
    }

    /// Says what the folder of this machine's executor contains as the controller starts.
    #[must_use]
    pub fn with_tenancy(mut self, stored: Option<&Tenancy>) -> Self {
        self.own.open_at_start = stored.filter(|it| it.end.is_none()).map(|it| it.tenure);
        self
    }

    /// Makes it behave like a program that understands commands up to version `knows`, in a group
    /// whose founders understood them up to `founded`.
    #[must_use]
    pub fn of_versions(mut self, founded: u16, knows: u16) -> Self {
        self.version = knows;
        self.cluster = self.cluster.founded_at(founded);
        self
    }

    /// Keeps it from making plans until [`Input::ReleasePlans`].
    #[must_use]
    pub fn without_plans(mut self) -> Self {
        self.may_plan = false;
        self
    }

    /// The replicated state, as far as it is committed.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Whether it leads, and has applied everything committed earlier.
    pub fn is_in_charge(&self) -> bool {
        self.leading.as_ref().is_some_and(|leading| leading.in_charge)
    }

    /// Orders without a result.
    pub fn under_way(&self) -> impl Iterator<Item = (OrderKey, &str)> {
        let open_orders = self.leading.iter().flat_map(|leading| &leading.open_orders);
        open_orders.map(|(key, order)| (*key, order.node.as_str()))
    }

    /// The nodes whose controllers vote.
    pub fn voting_nodes(&self) -> &BTreeSet<String> {
        &self.voting_nodes
    }

    /// Whether a node's executor is connected.
    pub fn is_connected(&self, node: &str) -> bool {
        self.peers.contains_key(node)
    }

    /// The nodes whose executors are connected.
    pub fn connected(&self) -> impl Iterator<Item = &str> {
        self.peers.keys().map(String::as_str)
    }

    /// How often it has looked at a node, an open order or an action as leader. This measures its work without a clock.
    pub fn inspections(&self) -> u64 {
        self.inspections
    }

    /// Handles one input.
    pub fn step(&mut self, now: Moment, input: Input) -> Result<Vec<Effect>, ControllerError> {
        self.clock = now;
        let now = self.agreed(now);
        self.started_ms.get_or_insert(now.monotonic_ms);
        self.wake(now);
        let mut out = Vec::new();
        let mut cause = Cause::Other;
        match input {
            Input::Role { leads, term } => self.take_role(now, leads, term, &mut out),
            Input::Quorum { has } => {
                if has && self.leading.is_none() {
                    self.followed.follows(self.term);
                }
                if has {
                    // The earlier reports did not reach the log.
                    self.digest_reported_ms = None;
                    self.version_reported_ms = None;
                }
                self.quorum(now, has, &mut out);
            }
            Input::Committed { index, data } => cause = self.commit(now, index, &data, &mut out)?,
            Input::Members { index, voters } => {
                if let Some(draft) = self.drafting.as_mut().and_then(Drafting::draft) {
                    draft.set_voters(index, voters.clone());
                }
                self.cluster.set_voters(index, voters);
                if let Some(leading) = &mut self.leading {
                    leading.announced.clear();
                }
            }
            Input::VotingNodes { nodes } => self.voting_nodes = nodes,
            Input::Forced { index } => self.forced_at = index,
            Input::Apart { since } => {
                self.set_apart(since, now);
                return Ok(out);
            }
            Input::Restore { data } => {
                let name = &self.settings.cluster;
                self.cluster = Cluster::restore(name, &data, Arc::clone(&self.policy))?;
                // Only another leader sends a snapshot, which may have the answers.
                self.requests.clear();
                self.step_down_if_drafting(&mut out);
            }
            Input::Joined { connection, executor } => {
                self.joined(now, Peer { connection, executor }, &mut out);
            }
            Input::Closed(connection) => self.closed(now, connection),
            Input::Capacity { node, capacity } => {
                self.capacities.measured.insert(node, capacity);
            }
            Input::Heard { connection, message } => {
                if let FromExecutor::Report(_) = message {
                    cause = Cause::Nothing;
                }
                self.heard(now, connection, message, &mut out);
            }
            Input::NotProposed => {
                self.not_proposed(now, &mut out);
                return Ok(out);
            }
            Input::Submit(submission) => {
                cause = Cause::Nothing;
                out.push(Effect::Forward(submission));
            }
            Input::Forwarded(submission) => {
                cause = Cause::Nothing;
                out.extend(self.enqueue(*submission));
            }
            Input::ReleasePlans => self.may_plan = true,
            Input::TakeOver(answer) => self.hear_of_take_over(now, answer, &mut out),
            Input::ByHand(said) => self.hear_operator(now, said),
            Input::TenureEnded(end) => self.own_tenure_ended(now, end),
            Input::Leave { node } => self.begin_departure(&node, now),
            Input::Answering { nodes } => return Ok(self.look_around(now, nodes)),
            Input::Power { query, is_off } => self.hear_of_power(now, &query, is_off),
            Input::Timeouts { node_lost_ms, quorum_lost_ms } => {
                self.settings.node_lost_ms = node_lost_ms;
                self.patience.lost_ms = quorum_lost_ms;
            }
            Input::ActionLimit { node, limit } => {
                _ = self.capacities.own_limits.insert(node, limit)
            }
            Input::Measured(measured) => self.measured(now, measured, &mut out),
            Input::Health(report) => return Ok(Vec::from_iter(self.hear_of_health(now, *report))),
            Input::Tick => {
                self.tell_health(now, &mut out);
                self.excuse_absences(now);
                self.countdowns.update(&self.cluster, now);
                self.late_effects.watch(&self.cluster, now);
                self.cure(now, &mut out);
                self.announce_machine(now, &mut out);
                self.announce_spared(now, &mut out);
                self.depart(now, &mut out);
                self.dismiss_without_plan(&mut out);
                self.act_for_workers(now, &mut out);
            }
        }
        self.understands(self.cluster.versions().level())?;
        self.act(now, cause, &mut out);
        Ok(out)
    }

    /// Does everything that is due after an input.
    fn act(&mut self, now: Moment, cause: Cause, out: &mut Vec<Effect>) {
        self.fill_places(now, out);
        self.watch_own_tenure(now);
        self.check_eligible(out);
        self.report_digest(now, out);
        self.announce_version(now, out);
        self.propose_sign_offs(now, out);
        self.act_without_quorum(now, out);
        self.route_submissions(out);
        self.draft_next_entry(now, cause, out);
    }

    /// Records which controllers answer, and acts on the machines that do not.
    fn look_around(&mut self, now: Moment, answering: BTreeSet<String>) -> Vec<Effect> {
        self.set_answering(answering);
        let queries = self.due_power_queries(now).into_iter().map(Effect::AskPower);
        queries.chain(self.connections_to_release(now).into_iter().map(Effect::Close)).collect()
    }

    fn take_role(&mut self, now: Moment, leads: bool, term: u64, out: &mut Vec<Effect>) {
        let led = self.leading.is_some() && self.term == term;
        self.term = term;
        if !leads || !led {
            self.step_down(out);
        }
        if leads && !led {
            self.begin_to_lead(now, out);
            self.drafting = Some(Drafting::begin(term, out));
            self.propose_switched_off(now, out);
            out.push(submit(now, Command::Lead { controller: self.settings.id, term }));
        }
    }

    /// Starts a leader's work from nothing but the log. Executors answer with their orders and reports.
    fn begin_to_lead(&mut self, now: Moment, out: &mut Vec<Effect>) {
        self.leading = Some(Leading::new(now.monotonic_ms));
        for peer in self.peers.values() {
            out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
        }
    }

    /// Applies the next record of the log.
    fn commit(
        &mut self,
        now: Moment,
        index: u64,
        data: &[u8],
        out: &mut Vec<Effect>,
    ) -> Result<Cause, StoreError> {
        let record = Record::decode(data)?;
        let is_own = self.drafting.is_some() && record.term() == self.term;
        let draft = self.drafting.as_mut().filter(|_| is_own).and_then(Drafting::draft);
        match self.cluster.commit(index, record, draft)? {
            Committed::Void => return Ok(Cause::Nothing),
            Committed::Lead { term } => self.decline_requests_before(term, out),
            Committed::Piece => {}
            Committed::Entry(outcome) => self.follow_entry(now, index, outcome, is_own, out),
        }
        if is_own {
            self.own_record_is_committed(now, out);
        } else {
            self.step_down_if_drafting(out);
        }
        Ok(Cause::Nothing)
    }

    fn follow_entry(
        &mut self,
        now: Moment,
        index: u64,
        Outcome { events, answers, fencing_news, beyond_limit }: Outcome,
        is_own: bool,
        out: &mut Vec<Effect>,
    ) {
        // A leader has heard them as it decided.
        if !is_own {
            self.follow_fencings(now, &fencing_news);
        }
        self.postponed.forget_ended(&self.cluster);
        for Event { what, .. } in &events {
            self.followed.follow(what);
            self.own.follow(what, &self.cluster, &self.settings);
            if let What::Planned { .. } = what {
                self.digest_reported_ms = None;
            }
        }
        out.extend(events.into_iter().map(Effect::Event));
        out.extend(beyond_limit.into_iter().map(|order| Effect::BeyondLimit { order }));
        for (request, outcome) in answers {
            self.requests.remove(&request);
            if self.soundings.applied(request, &self.settings) {
                self.version_reported_ms = None;
            }
            out.push(Effect::Answered { request, index, outcome });
        }
    }

    fn follow_fencings(&mut self, now: Moment, news: &[FencingNews]) {
        self.late_effects.follow(news, &self.cluster, now);
        self.retries.follow(news, &self.cluster, now.monotonic_ms);
    }

    /// Time for messages to and from an executor, in milliseconds: the option `cluster-delay`.
    fn patience_ms(&self) -> u64 {
        let said_ms = status::interval_ms(self.cluster.cib(), "cluster-delay");
        said_ms.filter(|ms| *ms > 0).unwrap_or(self.settings.patience_ms)
    }

    fn acknowledge(&self, node: &str, out: &mut Vec<Effect>) {
        let (Some(peer), Some(record)) = (self.peers.get(node), self.cluster.nodes().get(node))
        else {
            return;
        };
        if record.journal == peer.executor.journal {
            let upto = record.applied;
            out.push(tell(peer.connection, ToExecutor::Acknowledge { upto }));
        }
    }

    /// A controller that has diverged from the majority must not lead.
    fn check_eligible(&mut self, out: &mut Vec<Effect>) {
        let diverged = self.cluster.agreement().diverged().get(&self.settings.id);
        // An earlier process of this controller may have diverged; the present one has to report
        // its own digests first.
        let eligible = diverged.is_none();
        if eligible != self.eligible {
            self.eligible = eligible;
            out.push(Effect::Eligible(eligible));
        }
    }

    /// Reports the digest of the latest graph until it is in the log.
    fn report_digest(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(transition) = self.cluster.transition() else {
            return;
        };
        let Settings { id, incarnation, build, .. } = self.settings;
        let number = transition.number;
        if self.cluster.agreement().has_reported(number, id, incarnation) {
            return;
        }
        if !is_report_due(&mut self.digest_reported_ms, now) {
            return;
        }
        let digest = transition.digest;
        let command =
            Command::Digest { transition: number, controller: id, incarnation, build, digest };
        out.push(submit(now, command));
    }
}

/// Whether a report that is not in the log yet is due again. If so, `last` becomes now.
fn is_report_due(last: &mut Option<u64>, now: Moment) -> bool {
    let due = last.is_none_or(|last| now.monotonic_ms.saturating_sub(last) >= REPORT_AGAIN_MS);
    if due {
        *last = Some(now.monotonic_ms);
    }
    due
}

fn tell(connection: ConnectionId, message: ToExecutor) -> Effect {
    Effect::Tell { connection, message }
}

/// Has the leader decide about a command, whether that is this controller or another one.
fn submit(now: Moment, command: Command) -> Effect {
    Effect::Forward(Box::new(Submission::new(now.at, command)))
}
