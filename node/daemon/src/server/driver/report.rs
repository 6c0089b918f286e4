//! Builds a controller's status report.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::VERSION;
use lockstep_model::cluster::event::short;
use lockstep_model::cluster::plan::transition::{Progress, Transition};
use lockstep_model::cluster::versions::is_level_held;
use lockstep_model::controller::health::Survey;
use lockstep_model::controller::votes::{BeforeFencing, Promotion};
use lockstep_model::controller::{Exclusion, Outlook, halves};
use lockstep_model::orders::OrderKey;

use super::core::Core;
use super::metrics::Metrics;
use super::status::Draft;
use super::versions::version_of;
use crate::analysis::assessment::{Knowledge, Observation, OwnFacts, Whereabouts};
use crate::api::types::{
    ActionStatus, ControllerStatus, Leftover, PlanStatus, StateDigest, Status,
};
use crate::host::config::Config;

/// A cached answer of the engine, with the index that it applies to. Entries applied since then
/// invalidate it.
pub(super) struct AtIndex<T>(RefCell<Option<(u64, T)>>);

impl<T> Default for AtIndex<T> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}

impl<T: Clone> AtIndex<T> {
    fn get(&self, index: u64, ask: impl FnOnce() -> T) -> T {
        let mut known = self.0.borrow_mut();
        match &*known {
            Some((at, answer)) if *at == index => answer.clone(),
            _ => {
                let answer = ask();
                *known = Some((index, answer.clone()));
                answer
            }
        }
    }
}

/// Cached answers about the cluster that only change with the log.
#[derive(Default)]
pub(super) struct Cached {
    /// The copy that all requests share, so that their number does not burden the core.
    cib: AtIndex<Arc<Document>>,
    digest: AtIndex<String>,
    /// Resources and the nodes on which they run.
    whereabouts: AtIndex<Whereabouts>,
    /// A warning for clusters of two controllers, if one applies.
    half_cannot_go_on: AtIndex<Option<String>>,
}

/// Read access to the core.
pub struct View<'c> {
    pub(super) core: &'c Core,
}

impl<'c> View<'c> {
    pub(super) fn new(core: &'c Core) -> Self {
        Self { core }
    }

    /// The replicated state.
    pub fn cluster(&self) -> &Cluster {
        self.core.controller.cluster()
    }

    /// A copy of the CIB for another thread.
    pub(crate) fn shared_cib(&self) -> Arc<Document> {
        let cluster = self.cluster();
        self.core.cached.cib.get(cluster.index(), || Arc::new(cluster.cib().clone()))
    }

    pub(super) fn promotion(&self, learner: u64, node: &str, voters: usize) -> Promotion {
        self.core.controller.promotion(learner, node, voters)
    }

    pub(super) fn before_fencing(&self, voters: &BTreeMap<u64, String>) -> Option<BeforeFencing> {
        self.core.controller.before_fencing(voters)
    }

    pub(crate) fn voting_nodes(&self) -> &BTreeSet<String> {
        self.core.controller.voting_nodes()
    }

    pub(crate) fn needs_executor(&self) -> bool {
        self.core.controller.needs_executor()
    }

    pub(crate) fn has_to_end_executor(&self) -> bool {
        self.core.controller.has_to_end_executor()
    }

    /// Configuration and status of this node's partition; `None` while there is a leader.
    pub(crate) fn partition(&self) -> Option<Document> {
        self.core.controller.partition(self.now())
    }

    /// The facts that the core has. A witness has no executors.
    pub(super) fn own_facts(&self) -> OwnFacts {
        let mut facts = OwnFacts::of(&self.core.controller, &self.core.about.me.node, self.now());
        if !self.cluster().nodes().contains_key(&facts.node) {
            facts.unconnected.clear();
        }
        facts
    }

    pub(super) fn health(&self) -> Survey {
        self.core.controller.survey(self.now())
    }

    /// The present time, as the controllers agree on it.
    pub fn now(&self) -> Moment {
        self.core.now()
    }

    /// This node's configuration file.
    pub fn config(&self) -> Config {
        self.core.about.config.clone()
    }

    /// The counters of this process.
    pub(crate) fn metrics(&self) -> Metrics {
        self.core.metrics.clone()
    }

    /// The time for the engine.
    pub fn time(&self) -> Timestamp {
        let Moment { at, utc_offset, .. } = self.now();
        Timestamp { seconds: at, offset: utc_offset }
    }

    /// What an assessment needs from the core.
    pub(super) fn knowledge(&self) -> Knowledge {
        let now = self.now();
        self.core.events.read(|events| Knowledge::of(&self.core.controller, events.iter(), now))
    }

    /// The digest of the whole state.
    pub fn digest(&self) -> StateDigest {
        let index = self.cluster().index();
        let digest =
            self.core.cached.digest.get(index, || hex::encode(self.cluster().freeze().digest()));
        StateDigest { index, digest }
    }

    /// Whether another machine waits to become this node.
    pub(super) fn is_name_taken(&self, node: &str) -> bool {
        self.core.controller.exclusions().get(node) == Some(&Exclusion::NameIsTaken)
    }

    pub(super) fn connected(&self) -> Vec<String> {
        self.core.controller.connected().map(str::to_owned).collect()
    }

    pub(super) fn is_connected(&self, node: &str) -> bool {
        self.core.controller.is_connected(node)
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.core.controller.departure().is_some()
    }

    /// Whether this controller leads.
    pub(super) fn leads(&self) -> bool {
        self.core.milestones.leads_since_us.is_some()
    }

    /// Everything that `lockstep status` shows.
    pub fn status(&self) -> Status {
        self.status_draft().complete()
    }

    /// The same, with the engine's part left to another thread.
    pub(crate) fn status_draft(&self) -> Draft {
        let (cluster, controller) = (self.cluster(), &self.core.controller);
        let mut status = self.brief_status();
        if let Some((plan, transition)) = status.plan.as_mut().zip(cluster.transition()) {
            plan.actions = self.actions(transition);
        }
        let now = self.now();
        let read = || Whereabouts::later(cluster.cib().clone(), now);
        let cached = || self.core.cached.whereabouts.get(cluster.index(), read);
        let observation =
            Observation::with_cache(controller, &self.core.about.me.node, now, cached);
        Draft { status, observation }
    }

    /// The status without nodes, resources and actions. Its cost does not grow with the cluster.
    pub(crate) fn brief_status(&self) -> Status {
        let cluster = self.cluster();
        let diverged = cluster.agreement().diverged().iter().map(|(controller, divergence)| {
            let text = format!(
                "plan {}: computed {}, the others {}",
                divergence.transition,
                short(&divergence.digest),
                short(&divergence.majority)
            );
            (*controller, text)
        });
        let set_aside = cluster.panics(self.now().at).filter(|panic| panic.is_set_aside);
        Status {
            cluster: self.core.about.cluster_name.clone(),
            controller: self.controller(),
            epoch: cluster.epoch().to_string(),
            configured: cluster.is_configured(),
            configured_at: self.core.configured_at,
            level: Some(cluster.versions().level()),
            level_held: is_level_held(self.cluster().cib()),
            versions: self.versions_of_voters(),
            nodes: Vec::new(),
            remote_nodes: Vec::new(),
            resources: Vec::new(),
            plan: cluster.transition().map(|transition| self.plan(transition)),
            wanted: cluster.wanted().filter(|_| self.core.will_plan()).map(str::to_owned),
            diverged: diverged.collect(),
            set_aside: set_aside.map(|panic| panic.what.clone()).collect(),
            fencing: cluster.fencings().iter().map(Into::into).collect(),
            behind: None,
            no_quorum: self.no_quorum(),
            warnings: {
                let warning =
                    self.core.cached.half_cannot_go_on.get(cluster.index(), || self.cannot_go_on());
                warning.into_iter().collect()
            },
            headline: None,
            amiss: None,
            reserve: None,
        }
    }

    fn versions_of_voters(&self) -> BTreeMap<String, u16> {
        let (members, me) = (self.core.group.status().members, self.core.about.me.id);
        let versions = self.versions();
        let named = members.voters.iter().filter_map(|id| {
            let version = version_of(*id, me, &members, Some(&versions))?;
            let name = members.names.get(id).cloned();
            Some((name.unwrap_or_else(|| format!("controller {id}")), version))
        });
        named.collect()
    }

    /// Whether half of the controllers could not continue without the others.
    fn cannot_go_on(&self) -> Option<String> {
        let members = self.core.group.status().members;
        let names = members.voters.iter().filter_map(|id| members.names.get(id));
        let names: Vec<&str> = names.map(String::as_str).collect();
        halves::warning(self.cluster().cib(), self.time(), &names)
    }

    /// How many controllers are missing, and what is done about it; `None` while there is a leader.
    pub(super) fn no_quorum(&self) -> Option<String> {
        let group = self.core.group.status();
        if group.leader.is_some() {
            return None;
        }
        let voters = group.members.voters.len();
        let name = |id| match group.members.names.get(id) {
            Some(name) => name.clone(),
            None => format!("controller {id}"),
        };
        // A controller that follows another leader, or cannot write, casts no vote. But it is not missing.
        let heard = self.health().heard;
        let missing = group.missing.keys().map(name).filter(|node| !heard.contains(node));
        let missing: Vec<String> = missing.collect();
        let answering = voters.saturating_sub(missing.len());
        let needed = voters / 2 + 1;
        let mut said = vec![if answering < needed {
            let verb = if answering == 1 { "answers" } else { "answer" };
            format!(
                "{needed} of {voters} controllers are needed, but only {answering} {verb} (missing: {})",
                missing.join(", ")
            )
        } else {
            "there is no leader yet".to_owned()
        }];
        said.extend(self.core.controller.on_lost_quorum());
        said.extend(self.core.controller.policy_without_quorum(self.now()));
        let is_worker = |node: &&str| group.members.names.values().all(|name| name != node);
        if self.core.controller.connected().any(|node| is_worker(&node)) {
            said.push("the state of services on workers is not known".to_owned());
        }
        Some(said.join("; "))
    }

    /// How this controller can get a quorum, if its voters have halves.
    pub(super) fn outlook(&self) -> Outlook {
        self.core.controller.outlook()
    }

    fn controller(&self) -> ControllerStatus {
        let Core { about, controller, group, milestones, .. } = self.core;
        let group = group.status();
        let named = |id: u64| group.members.names.get(&id).cloned();
        ControllerStatus {
            id: about.me.id,
            node: about.me.node.clone(),
            pid: std::process::id(),
            role: group.role.to_string(),
            leader: group.leader,
            leader_node: group.leader.and_then(named),
            term: group.term,
            commit: group.commit,
            applied: controller.cluster().index(),
            in_charge: controller.is_in_charge(),
            disk_full: group.disk_full,
            peers: group.peers.iter().map(|peer| (peer.id, peer.connected)).collect(),
            leads_since_us: milestones.leads_since_us,
            in_charge_since_us: milestones.in_charge_since_us,
            first_order_us: milestones.first_order_us,
            strangers: group.network.strangers,
            version: Some(VERSION),
        }
    }

    fn plan(&self, transition: &Transition) -> PlanStatus {
        let agreement = self.cluster().agreement();
        let voters = &self.core.group.status().members.voters;
        // A former member may have reported its digest earlier.
        let reported: Vec<_> = agreement
            .digests(transition.number)
            .filter(|(controller, _)| voters.contains(controller))
            .collect();
        let controllers = |equal: bool| {
            let wanted = reported.iter().filter(|(_, d)| (*d == transition.digest) == equal);
            wanted.map(|(controller, _)| *controller).collect()
        };
        let state = match &transition.aborted {
            Some(_) => "abandoned",
            None if transition.is_over() => "complete",
            None => "running",
        };
        PlanStatus {
            transition: transition.number,
            digest: hex::encode(transition.digest),
            state: state.to_owned(),
            abandoned: transition.aborted.clone(),
            actions: Vec::new(),
            equal: controllers(true),
            different: controllers(false),
            voters: voters.len(),
            leftover: self.cluster().leftover().map(|left| Leftover {
                index: left.index,
                resources: Vec::from_iter(left.resources),
                nodes: Vec::from_iter(left.nodes),
            }),
        }
    }

    /// The actions that the leader holds back, by their orders, with the reasons; on other controllers, none.
    fn waiting(&self) -> BTreeMap<String, String> {
        let waiting = self.core.controller.waiting(self.now()).into_iter();
        waiting.map(|(order, why)| (order.to_string(), why.to_string())).collect()
    }

    fn actions(&self, transition: &Transition) -> Vec<ActionStatus> {
        let ready: BTreeSet<u32> = transition.ready().collect();
        let begun = self.begun(transition);
        let sent: BTreeSet<OrderKey> =
            self.core.controller.under_way().map(|(key, _)| key).collect();
        let waiting = self.waiting();
        let synapses = (0u32..).zip(&transition.graph.synapses);
        let real = synapses.filter(|(_, s)| s.action.kind != GraphActionKind::Pseudo);
        let described = real.map(|(at, synapse)| {
            let order = transition.order_of(at);
            let progress = match transition.progress(at) {
                Progress::Done => "done",
                Progress::Failed => "failed",
                Progress::Waiting if sent.contains(&order) => "sent",
                Progress::Waiting if ready.contains(&at) => "ready",
                Progress::Waiting => "waiting",
            };
            let order = order.to_string();
            let cause = transition.withheld().get(&at).map(|cause| transition.action(*cause));
            let depends = cause.map(|cause| format!("{} has to end first", cause.key));
            let held = depends.or_else(|| waiting.get(&order).cloned());
            let inherited = transition.inherited(at).map(|running| running.since);
            ActionStatus {
                order,
                key: synapse.action.key.clone(),
                node: synapse.action.node.as_ref().map(|node| node.name.clone()),
                progress: progress.to_owned(),
                since: begun
                    .get(&at)
                    .map(|begun| inherited.unwrap_or(*begun))
                    .filter(|_| held.is_none()),
                held,
            }
        });
        described.collect()
    }

    /// The earliest time at which each action could begin: when the last action before it ended, or
    /// when the plan was made.
    fn begun(&self, transition: &Transition) -> BTreeMap<u32, i64> {
        let under_way: Vec<u32> = self.cluster().under_way().collect();
        if under_way.is_empty() {
            return BTreeMap::new();
        }
        let ended = self.core.events.ended(transition);
        let ended = |synapse: u32| ended.get(&transition.action(synapse).id).copied();
        // When everything before a synapse was done. An ordering point can have thousands of inputs, and as many
        // followers, so each is looked at once.
        let mut since: BTreeMap<u32, i64> = BTreeMap::new();
        let mut entered: BTreeSet<u32> = BTreeSet::new();
        let mut open = under_way.clone();
        while let Some(&at) = open.last() {
            let inputs = transition.graph.synapses[at as usize].inputs.iter().copied();
            if entered.insert(at) {
                let is_open = |input: &u32| ended(*input).is_none() && !entered.contains(input);
                open.extend(inputs.filter(is_open));
                continue;
            }
            open.pop();
            if !since.contains_key(&at) {
                let times = inputs.filter_map(|input| ended(input).or(since.get(&input).copied()));
                let latest = times.fold(transition.now.seconds, i64::max);
                since.insert(at, latest);
            }
        }
        since.retain(|synapse, _| under_way.binary_search(synapse).is_ok());
        since
    }
}
