//! The state and the work of a leader.
//!
//! This state is lost with the leadership, and the next leader does not need it: it queries the
//! executors, and the log contains the rest.

pub(super) mod arrivals;
pub(super) mod connections;
pub(super) mod delays;
pub(super) mod dispatch;
pub(super) mod drafting;
mod founding;
mod greetings;
pub(super) mod hold_ups;
pub(super) mod limits;
mod lost_entries;
mod migrations;
pub(super) mod open_orders;
pub(super) mod overdue;
pub(super) mod planning;
mod promotions;
mod renames;
pub(super) mod repeats;
pub(super) mod round;
mod strays;

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use self::arrivals::Arrivals;
use self::connections::Pending;
use self::delays::Delays;
use self::greetings::Greeting;
use self::migrations::{Expectation, Migrations};
use self::open_orders::{OpenOrder, Unanswered};
use self::overdue::PlannedRecoveries;
use self::repeats::Repeats;
use self::round::{Cause, Round};
use self::strays::ToldStrays;
use super::fencing::resets::Reset;
use super::health::Cures;
use super::{Controller, Effect, Joined, Peer, Settings, submit, tell};
use crate::cluster::command::{Command, ControllerId, NodeNews};
use crate::cluster::migrations::traces::{Origins, origins};
use crate::cluster::queries::former_relatives::FormerRelatives;
use crate::cluster::{Cluster, NodeRecord, status};
use crate::orders::tenure::{Progress, Services};
use crate::orders::{
    ConnectionId, FromExecutor, OrderKey, OrderRefusal, Report, SENT_FROM, ToExecutor, Work,
};

/// Time after which a report that was not applied counts as lost on its way to the log, in
/// milliseconds.
const REPORT_LOST_MS: u64 = 2_000;

/// Pause before an executor is asked again for reports that the leader could not take, in milliseconds.
const REFUSED_PAUSE_MS: u64 = 100;

/// An executor connects to a restarted controller within this time, in milliseconds: it tries at
/// least every 2.5 seconds, and gets two attempts.
const RECONNECTS_WITHIN_MS: u64 = 5_000;

/// What the leader knows about an executor.
#[derive(Clone, Debug, Default)]
struct Following {
    /// Whether the executor has reported its orders under way.
    standing: bool,
    /// Whether it has done so at all on its present connection.
    has_stood: bool,
    /// Its highest report about an order that belongs to no plan.
    unplanned: u64,
    /// The highest report that it sent.
    seen: u64,
    /// The highest proposed report.
    proposed: u64,
    /// Since when its reports have to be requested again.
    refused_ms: Option<u64>,
    /// Whether it has sent reports before it had joined.
    was_early: bool,
    /// Set while there are reports that have not been applied.
    behind: Option<Behind>,
    /// The services that it holds, once it has named them.
    services: Option<Services>,
    /// Whether its journal lacks reports of its machine's present boot.
    has_gone_back: bool,
    progress: Progress,
    greeting: Greeting,
    /// Whether it has followed a leader of a later term.
    has_later_term: bool,
    expectation: Expectation,
    is_dismissed: bool,
    /// Since when it has been waiting to join, because another node is being promoted.
    awaits_promotion_ms: Option<u64>,
    /// The latest order to rename a service, and when it was sent.
    rename: Option<(OrderKey, u64)>,
    /// Whether the present round has found its arrival or loss, which is decided next.
    proposed_change: bool,
}

/// Reports that are missing in the log although the executor sent later ones.
#[derive(Clone, Copy, Debug)]
struct Behind {
    /// The highest applied report.
    applied: u64,
    /// When that one was applied.
    since_ms: u64,
}

/// A leader's state during one term.
#[derive(Debug)]
pub(super) struct Leading {
    pub(super) since_ms: u64,
    /// Whether everything committed in earlier terms has been applied.
    pub(super) has_read_log: bool,
    /// When the level of a new group was last proposed.
    pub(super) founded_ms: Option<u64>,
    /// Whether it has read the log, and the group has a level.
    pub(super) in_charge: bool,
    /// The latest plan that was found to be part of an endless circle.
    last_in_circle: Option<u64>,
    nodes: BTreeMap<String, Following>,
    pub(super) open_orders: BTreeMap<OrderKey, OpenOrder>,
    pub(super) unanswered: Unanswered,
    /// Actions on connections to remote nodes that are under way.
    pub(super) connections: BTreeMap<OrderKey, Pending>,
    /// Since when those without a result have been waiting, by their keys. The next plan continues the wait.
    pub(super) connecting_ms: BTreeMap<String, u64>,
    /// Since when the workers of these remote nodes are expected to end.
    pub(super) leaving_ms: BTreeMap<String, u64>,
    /// Nodes without a fence device that are expected to reset themselves.
    pub(super) resets: BTreeMap<OrderKey, Reset>,
    /// Nodes from which resources were migrated before the transition with this number, and that
    /// have not reported anything newer.
    origins: Option<(u64, Origins)>,
    /// When the last plan was made, or this leadership began.
    pub(super) planned_at_ms: u64,
    /// Whether this leader has made a plan.
    has_planned: bool,
    /// When something last happened that may affect the plan.
    pub(super) changed_at_ms: u64,
    /// When a failure expires after the plan with this number.
    expiry: (u64, Option<i64>),
    pub(super) repeats: Repeats,
    pub(super) recoveries: PlannedRecoveries,
    pub(super) former_relatives: FormerRelatives,
    pub(super) cures: Cures,
    pub(super) arrivals: Arrivals,
    told_strays: ToldStrays,
    /// Since when the next plan has been waiting for a node that is about to join.
    awaits_return_ms: Option<u64>,
    migrations: Migrations,
    pub(super) delays: Delays,
    /// Set while a plan is being carried out.
    pub(super) round: Option<Round>,
    /// The versions that controllers have announced since the members last changed.
    pub(super) announced: BTreeMap<ControllerId, u16>,
}

impl Following {
    /// Requests all unacknowledged reports again, after a pause.
    fn request_reports_again(&mut self, now_ms: u64) {
        self.standing = false;
        self.refused_ms.get_or_insert(now_ms);
    }

    /// Whether reports were lost on their way to the log, so that all unacknowledged ones have to
    /// be requested again.
    fn is_behind(&mut self, applied: u64, has_joined: bool, now_ms: u64) -> bool {
        let lost = match self.refused_ms {
            // The next plan waits for them.
            Some(_) if self.was_early && has_joined => true,
            // Also if a refused report got into the log in another way: it only counts once the
            // executor has answered.
            Some(refused_ms) => now_ms.saturating_sub(refused_ms) >= REFUSED_PAUSE_MS,
            None => self.is_stuck(applied, now_ms),
        };
        if lost {
            (self.refused_ms, self.was_early) = (None, false);
            self.proposed = 0;
            self.behind = Some(Behind { applied, since_ms: now_ms });
        }
        lost
    }

    /// Whether higher reports exist, but none has been applied for a long time.
    fn is_stuck(&mut self, applied: u64, now_ms: u64) -> bool {
        if self.seen <= applied {
            self.behind = None;
            return false;
        }
        let now = Behind { applied, since_ms: now_ms };
        let behind = self.behind.get_or_insert(now);
        if behind.applied != applied {
            *behind = now;
        }
        now_ms.saturating_sub(behind.since_ms) >= REPORT_LOST_MS
    }
}

impl Leading {
    pub(super) fn new(now_ms: u64) -> Self {
        Self {
            since_ms: now_ms,
            has_read_log: false,
            founded_ms: None,
            in_charge: false,
            last_in_circle: None,
            nodes: BTreeMap::new(),
            open_orders: BTreeMap::new(),
            unanswered: Unanswered::default(),
            connections: BTreeMap::new(),
            connecting_ms: BTreeMap::new(),
            leaving_ms: BTreeMap::new(),
            resets: BTreeMap::new(),
            origins: None,
            planned_at_ms: now_ms,
            has_planned: false,
            changed_at_ms: now_ms,
            expiry: (0, None),
            repeats: Repeats::default(),
            recoveries: PlannedRecoveries::default(),
            former_relatives: FormerRelatives::default(),
            cures: Cures::default(),
            arrivals: Arrivals::default(),
            told_strays: ToldStrays::default(),
            awaits_return_ms: None,
            migrations: Migrations::default(),
            delays: Delays::default(),
            round: None,
            announced: BTreeMap::new(),
        }
    }

    /// A probe at the possible target of a migration names the source: agent or parameters may have
    /// changed since, and the configured agent would not find the resource.
    pub(super) fn add_origin(
        &mut self,
        work: &mut Work,
        node: &str,
        transition: u64,
        cluster: &Cluster,
    ) {
        let Work::Operate(operation) = work else {
            return;
        };
        if operation.task != "monitor" || operation.interval_ms > 0 {
            return;
        }
        let known = self.origins.take_if(|known| known.0 == transition);
        let known = known.unwrap_or_else(|| (transition, origins(cluster.cib())));
        let place = (operation.resource.clone(), node.to_owned());
        if let Some(source) = known.1.get(&place) {
            let origin = (SENT_FROM.to_owned(), source.clone());
            operation.parameters.push(origin);
        }
        self.origins = Some(known);
    }

    /// Extends all time limits by `pause_ms`, during which this controller was suspended: the
    /// others were not silent.
    pub(super) fn grant(&mut self, pause_ms: u64) {
        self.since_ms = self.since_ms.saturating_add(pause_ms);
        for order in self.open_orders.values_mut() {
            order.grant(pause_ms);
        }
    }

    /// Discards the state of an executor whose connection began or ended.
    pub(super) fn executor_changed(&mut self, node: &str, cluster: &Cluster, now: Moment) {
        self.nodes.remove(node);
        self.arrivals.forget(node);
        self.interrupt_orders(node, cluster.transition(), now);
    }

    /// Records another query for the orders under way.
    pub(super) fn awaits_standing(&mut self, node: &str) {
        self.nodes.entry(node.to_owned()).or_default().standing = false;
    }

    /// Whether an executor has reported its orders under way.
    pub(super) fn stands(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(|following| following.standing)
    }

    fn services_of(&self, node: &str) -> Option<&Services> {
        self.nodes.get(node)?.services.as_ref()
    }

    /// Records that an executor is dismissed. Returns whether that is new.
    fn dismisses(&mut self, node: &str) -> bool {
        !std::mem::replace(&mut self.nodes.entry(node.to_owned()).or_default().is_dismissed, true)
    }

    /// Whether the arrival or loss of a node is about to be decided.
    pub(super) fn is_changing(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(|following| following.proposed_change)
    }

    /// Follows a command that the draft has got.
    pub(super) fn applied(&mut self, command: &Command, cluster: &Cluster, now_ms: u64) {
        let is_news = !matches!(
            command,
            Command::Plan { .. }
                | Command::Overtake { .. }
                | Command::Digest { .. }
                | Command::Understands { .. }
                | Command::HoldAttribute { .. }
        );
        if is_news {
            self.changed_at_ms = now_ms;
        }
        self.delays.applied(command, now_ms);
        match command {
            Command::Lead { .. } => {
                self.has_read_log = true;
                self.since_ms = now_ms;
            }
            Command::Plan { .. } | Command::Overtake { .. } => {
                self.planned_at_ms = now_ms;
                self.has_planned = self.has_read_log;
            }
            Command::Life { node, news: NodeNews::Doubt { .. } } => self.doubted(node, now_ms),
            Command::BeginEpoch { .. } => self.greet_strangers_again(cluster, now_ms),
            Command::Understands { controller, version } => {
                self.announced.insert(*controller, *version);
            }
            Command::NodeLost { node, .. }
            | Command::Life { node, news: NodeNews::Hello { .. } | NodeNews::Unseen { .. } } => {
                if let Some(following) = self.nodes.get_mut(node) {
                    following.proposed_change = false;
                }
                self.unanswered.forget_node(node);
            }
            _ => {}
        }
    }
}

impl Controller {
    /// Handles a message from an executor.
    pub(super) fn heard(
        &mut self,
        now: Moment,
        connection: ConnectionId,
        message: FromExecutor,
        out: &mut Vec<Effect>,
    ) {
        match message {
            FromExecutor::SignedOff(said) => self.executor_leaves(now, connection, said),
            _ if self.heard_of_fencing(now, &message, out)
                || self.heard_of_worker(now, connection, &message)
                || self.heard_without_quorum(now, &message) => {}
            _ => self.heard_as_leader(now, connection, message, out),
        }
    }

    fn heard_as_leader(
        &mut self,
        now: Moment,
        connection: ConnectionId,
        message: FromExecutor,
        out: &mut Vec<Effect>,
    ) {
        let has_won = self.has_won();
        let peer = self.nodes_by_connection.get(&connection).and_then(|node| self.peers.get(node));
        let (Some(leading), Some(peer)) = (&mut self.leading, peer) else {
            return;
        };
        let node = peer.executor.node.clone();
        let following = leading.nodes.entry(node.clone()).or_default();
        if let FromExecutor::Refused { key, .. } = message {
            self.late_effects.refused(connection, key);
        }
        match message {
            FromExecutor::Holds { services, progress } => {
                (following.services, following.progress) = (Some(services), progress);
                following.greeting.renew();
                following.has_gone_back =
                    self.cluster.nodes.has_gone_back(&node, peer.tenant(), progress.reported);
            }
            FromExecutor::Expecting(services) => following.expectation.confirm(services),
            _ if leading.arrivals.intercepts(&node, &message) => {}
            // It follows a later leader, which Raft will report. Or the log has lost that term.
            FromExecutor::Standing { term, .. } if term > self.term => {
                following.has_later_term = true;
                following.request_reports_again(now.monotonic_ms);
                out.extend(has_won.then_some(Effect::SkipTerm { term, node }));
            }
            // The answer is for an earlier term of this controller, and lacks the orders that were sent in that term
            // afterwards.
            FromExecutor::Standing { term, .. } if term < self.term => {}
            // An acknowledgement would hide the gap in its journal.
            FromExecutor::Standing { .. }
                if following.has_gone_back && !knows(&self.cluster, &peer.executor) =>
            {
                following.request_reports_again(now.monotonic_ms);
            }
            FromExecutor::Standing { under_way, reports, .. } => {
                (following.standing, following.has_stood) = (true, true);
                for key in under_way {
                    let action = self.cluster.transition().and_then(|plan| plan.action_of(key));
                    let waited_ms = action.map_or(0, |it| leading.unanswered.take(&node, it, now));
                    let order = || OpenOrder::found(node.clone(), now).after(waited_ms);
                    leading.open_orders.entry(key).or_insert_with(order);
                }
                // A journal from a backup would number its next reports like those that the log has already.
                let Joined { journal, acknowledged, .. } = peer.executor;
                let known = reports.last().map_or(acknowledged, |report| report.sequence);
                if self
                    .cluster
                    .nodes()
                    .get(&node)
                    .is_some_and(|it| it.journal == journal && it.applied > known)
                {
                    self.acknowledge(&node, out);
                }
                for report in reports {
                    self.pass_on(now, &node, report, out);
                }
            }
            FromExecutor::Report(report) => self.pass_on(now, &node, report, out),
            FromExecutor::Refused { key, refusal } => match refusal {
                // Without this word of the executor, two groups with different logs could take it from each other.
                OrderRefusal::LowerTerm { followed }
                    if key == OrderKey::NONE && followed > self.term =>
                {
                    out.push(Effect::SkipTerm { term: followed, node });
                }
                OrderRefusal::LowerTerm { .. } | OrderRefusal::NotAlone => {}
                OrderRefusal::NotFollowed => {
                    following.standing = false;
                    leading.open_orders.remove(&key);
                    out.push(tell(connection, ToExecutor::Lead { term: self.term }));
                }
                // The next tick tries again.
                OrderRefusal::Full => drop(leading.open_orders.remove(&key)),
                OrderRefusal::Superseded { newest } => {
                    let reason = format!("{node} already saw orders of transition {newest}");
                    out.push(submit(now, Command::GiveUp { key, reason }));
                }
            },
            FromExecutor::Unused | FromExecutor::SignedOff(_) => {}
        }
    }

    /// Submits a report, unless it is already in the log or on its way there.
    fn pass_on(&mut self, now: Moment, node: &str, report: Report, out: &mut Vec<Effect>) {
        let (Some(peer), Some(leading)) = (self.peers.get(node), &mut self.leading) else {
            return;
        };
        let Some(following) = leading.nodes.get_mut(node) else {
            return;
        };
        // Until it has joined, it may be a copy of the machine. What that stops or misses says nothing about the node.
        if !knows(&self.cluster, &peer.executor) {
            following.was_early = true;
            following.request_reports_again(now.monotonic_ms);
            return;
        }
        let journal = peer.executor.journal;
        let record = self.cluster.nodes().get(node).filter(|record| record.journal == journal);
        let applied = record.map_or(peer.executor.acknowledged, |record| record.applied);
        following.seen = following.seen.max(report.sequence);
        if !report.key.is_planned() {
            following.unplanned = following.unplanned.max(report.sequence);
        }
        if report.sequence <= applied {
            // An acknowledgement was lost, or another copy of the journal has used the number.
            let message = ToExecutor::Acknowledge { upto: applied };
            out.push(tell(peer.connection, message));
        } else if report.sequence > following.proposed {
            following.proposed = report.sequence;
            let command = Command::Report { node: node.to_owned(), journal, report };
            out.push(submit(now, command));
        }
    }

    /// Does everything that a leader can do after these causes.
    pub(super) fn lead(&mut self, now: Moment, causes: &[Cause], out: &mut Vec<Effect>) {
        let is_due = self.leading.as_ref().is_some_and(|it| it.has_read_log && !it.in_charge);
        let takes_charge = is_due && !self.awaits_level(now, out);
        let Some(leading) = &mut self.leading else {
            return;
        };
        leading.in_charge |= takes_charge;
        let goes_on = |round: &Round| {
            let plan = self.cluster.transition();
            plan.is_some_and(|plan| causes.iter().all(|cause| round.survives(*cause, now, plan)))
        };
        leading.round = leading.round.take().filter(goes_on);
        if !leading.in_charge || !self.eligible {
            return;
        }
        if leading.round.is_none() {
            return self.full_round(now, out);
        }
        for cause in causes {
            if let Cause::Result(key) = cause
                && let Some(round) = self.leading.as_mut().and_then(|it| it.round.take())
            {
                self.dispatch(now, round, Some(*key), out);
            }
        }
        if causes.iter().any(|cause| matches!(cause, Cause::Result(_))) {
            self.watch_connections(now, out);
        }
    }

    fn full_round(&mut self, now: Moment, out: &mut Vec<Effect>) {
        self.inspections += self.cluster.nodes().len() as u64;
        self.watch_arrivals(now, out);
        self.watch_present_nodes(now, out);
        self.watch_absent_nodes(now, out);
        self.watch_open_orders(now, out);
        self.watch_connections(now, out);
        self.watch_resets(now, out);
        self.watch_delays(now, out);
        self.watch_leaving(now, out);
        self.watch_migrations(out);
        self.order_renames(now, out);
        self.dispatch_all(now, out);
        self.plan_if_due(now, out);
    }

    /// Lets connected nodes join, and asks for reports that were lost.
    fn watch_present_nodes(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        for (node, peer) in &self.peers {
            if leading.arrivals.is_waiting(node) {
                continue;
            }
            // Avoid cloning the name: this runs for every node on every tick.
            let following = match leading.nodes.get_mut(node) {
                Some(following) => following,
                None => leading.nodes.entry(node.clone()).or_default(),
            };
            let Peer { executor, connection, .. } = peer;
            let record = self.cluster.nodes().get(node);
            let applied = record.map_or(executor.acknowledged, |record| record.applied);
            let has_joined = record.is_some_and(|record| is_of(record, executor));
            if following.is_behind(applied, has_joined, now.monotonic_ms) {
                out.push(tell(*connection, ToExecutor::Lead { term: self.term }));
            }
            following.compare_greeting(&self.cluster, peer);
            if !following.proposed_change
                && !following.awaits_promotion(&self.cluster, executor, now.monotonic_ms)
                && let Some(command) = arrival(&self.cluster, peer, following)
                    .or_else(|| following.doubt(&self.cluster, peer))
            {
                following.proposed_change = true;
                out.push(submit(now, command));
            }
        }
    }

    /// The awaited nodes whose executors are not connected to this leader, each with the time at which it counts as lost.
    fn absent_nodes(&self) -> Vec<(String, u64)> {
        let Some(leading) = &self.leading else {
            return Vec::new();
        };
        let appears_within_ms =
            appears_within_ms(self.followed.saw_cluster_at_work(), &self.settings);
        let appears_until_ms =
            (self.started_ms.unwrap_or_default()).saturating_add(appears_within_ms);
        let patience_ms = self.settings.node_lost_ms;
        // While another controller was leader, an absence here did no harm, and there was no need to reconnect.
        let reconnects_until_ms = |node: &str| {
            let least_ms = if self.may_be_connecting(node) { RECONNECTS_WITHIN_MS } else { 0 };
            leading.since_ms.saturating_add(least_ms.max(patience_ms / 2))
        };
        let lost_at_ms = |node: &str| {
            if self.peers.contains_key(node) {
                // An executor that may not join is not the process with which its node is online.
                return leading.arrivals.lost_at_ms(node, patience_ms);
            }
            Some(match self.absences.get(node) {
                Some(absence) if absence.is_off() || self.cluster.is_leaving(node) => {
                    absence.since_ms
                }
                Some(absence) => absence.lost_at_ms(patience_ms).max(reconnects_until_ms(node)),
                None => appears_until_ms.max(reconnects_until_ms(node)),
            })
        };
        let online = self.cluster.nodes().iter().filter(|(_, record)| record.online);
        let awaited = online
            .map(|(node, _)| node.as_str())
            .chain(self.cluster.occupancy().doubtful_absences());
        awaited.filter_map(|node| Some((node.to_owned(), lost_at_ms(node)?))).collect()
    }

    /// Whether a node's machine may run, so that its executor is about to connect. After a repair of the network, votes
    /// arrive first. So a leader whom too few controllers answer owes its lead to one that seems silent.
    fn may_be_connecting(&self, node: &str) -> bool {
        self.is_answering(node) || self.voting_nodes.contains(node) && !self.hears_majority()
    }

    /// A node that may have stopped services without a quorum, or has followed lost plans. The plan in force starts
    /// nothing until the log says what runs there.
    pub(super) fn node_with_news(&self) -> Option<String> {
        let leading = self.leading.as_ref()?;
        let has_news = |(node, peer): &(&String, &Peer)| {
            let record = self.cluster.nodes().get(*node).filter(|it| is_of(it, &peer.executor));
            record.is_some_and(|record| {
                leading.nodes.get(*node).is_none_or(|it| {
                    !it.has_stood
                        || it.unplanned > record.applied
                        || it.greeting == Greeting::Differs
                        || self.cluster.nodes.epoch.is_stranger(node)
                })
            })
        };
        let is_at_work = |(key, _): &(&OrderKey, &OpenOrder)| !key.is_planned();
        let at_work = leading.open_orders.iter().find(is_at_work).map(|(_, it)| it.node.as_str());
        self.peers
            .iter()
            .find(has_news)
            .map(|(node, _)| node.as_str())
            .or(at_work)
            .or_else(|| self.node_ahead(leading, self.clock))
            .map(str::to_owned)
    }

    /// The nodes without which this leader makes no plan, each with the seconds until it counts as lost.
    pub fn awaited_nodes(&self, now: Moment) -> BTreeMap<String, u64> {
        let left_s = |at_ms: u64| at_ms.saturating_sub(now.monotonic_ms).div_ceil(1_000);
        self.absent_nodes().into_iter().map(|(node, at_ms)| (node, left_s(at_ms))).collect()
    }

    /// The online members whose executors have not been connected to this controller for some time.
    pub fn unconnected_nodes(&self, now: Moment) -> Vec<String> {
        const PATIENCE_MS: u64 = 10_000;
        let is_unconnected = |node: &&String| {
            let since_ms = self.absent_since_ms(node).or(self.started_ms);
            let joined_at = status::member_since(self.cluster.cib(), node);
            !self.peers.contains_key(*node)
                && !self.cluster.is_remote(node)
                && since_ms.is_some_and(|ms| now.monotonic_ms.saturating_sub(ms) >= PATIENCE_MS)
                && joined_at.is_some_and(|at| {
                    now.at.saturating_sub(at).saturating_mul(1_000) >= PATIENCE_MS as i64
                })
        };
        self.cluster.nodes().keys().filter(is_unconnected).cloned().collect()
    }

    /// Declares nodes lost that have been absent for too long.
    fn watch_absent_nodes(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let mut absent = self.absent_nodes();
        absent.retain(|(node, _)| self.sign_off_command(node).is_none());
        let Some(leading) = &mut self.leading else {
            return;
        };
        for (node, lost_at_ms) in absent {
            let NodeRecord { incarnation, online, .. } = self.cluster.nodes()[&node];
            let following = leading.nodes.entry(node.clone()).or_default();
            if now.monotonic_ms >= lost_at_ms && !following.proposed_change {
                following.proposed_change = true;
                let command = if online {
                    Command::NodeLost { node, incarnation, clean: false }
                } else {
                    Command::Life { node, news: NodeNews::Unseen { process: incarnation } }
                };
                out.push(submit(now, command));
            }
        }
    }
}

/// Whether the log contains the arrival of an executor's present process.
fn knows(cluster: &Cluster, executor: &Joined) -> bool {
    cluster.nodes().get(&executor.node).is_some_and(|record| is_of(record, executor))
}

/// Whether a node takes part with this process of its executor.
fn is_of(record: &NodeRecord, executor: &Joined) -> bool {
    record.online && record.incarnation == executor.incarnation
}

/// The command that lets an executor join, if the log lacks it. The executor names its services first.
fn arrival(cluster: &Cluster, peer: &Peer, following: &Following) -> Option<Command> {
    let (Joined { node, acknowledged, .. }, tenant) = (&peer.executor, peer.tenant());
    let services = following.services.as_ref()?;
    let is_known = knows(cluster, &peer.executor)
        && cluster.life(node).is_some_and(|life| life.tenant == tenant);
    if is_known || cluster.is_removed(node) {
        return None;
    }
    let forgotten = following.has_gone_back.then(|| cluster.occupancy().known_services(node));
    let services = forgotten.into_iter().flatten().chain(services.clone()).collect();
    let news = NodeNews::Hello { tenant, acknowledged: *acknowledged, services };
    Some(Command::Life { node: node.clone(), news })
}

/// Time that a node has to connect to a controller that has started and never saw it. While the cluster is at work
/// all machines have started, so only the connection is missing. But a machine may also pause at that moment.
fn appears_within_ms(is_cluster_at_work: bool, settings: &Settings) -> u64 {
    let connects_ms = if is_cluster_at_work { RECONNECTS_WITHIN_MS } else { u64::MAX };
    connects_ms.min(settings.join_wait_ms).max(settings.node_lost_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::testing::settings;

    #[test]
    fn a_machine_may_pause_while_a_controller_starts() {
        let quick = settings(1);
        assert_eq!(appears_within_ms(true, &quick), RECONNECTS_WITHIN_MS);
        assert_eq!(appears_within_ms(false, &quick), quick.join_wait_ms);
        let patient = Settings { node_lost_ms: 30_000, ..quick };
        assert_eq!(appears_within_ms(true, &patient), 30_000);
        assert_eq!(appears_within_ms(false, &patient), 30_000);
    }
}
