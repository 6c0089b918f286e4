//! What controllers, the API and the tools ask the replicated state. Its parts have the answers.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::cib::connections::Connection;
use super::command::{Command, Epoch, NodeNews};
use super::decide::expiry::next_expiry;
use super::fencing::cause::{BeforeFencing, before};
use super::fencing::devices::{Configured, disabled_fence_devices, fence_devices};
use super::fencing::loops::Streak;
use super::fencing::records::{FencingRecord, Fencings};
use super::fencing::requests::RequestResult;
use super::migrations::arrivals::being_sent_as;
use super::migrations::traces::assume_arrived;
use super::nodes::NodeRecord;
use super::nodes::removal::{Obstacle, Recognition, Restriction};
use super::occupancy::Occupancy;
use super::plan::action::{is_on, meta};
use super::plan::agreement::Agreement;
use super::plan::history::{Endings, History};
use super::plan::orders::Order;
use super::plan::policy::{Policy, Reached};
use super::plan::transition::Transition;
use super::safety::life::Life;
use super::status::{self, base_name, fencing_request};
use super::versions::Versions;
use super::{Cluster, Leadership};
use crate::orders::tenure::{Progress, Services};
use crate::orders::{OrderKey, Report};
use crate::sbd::Announcement;

impl Cluster {
    /// Says what may run on a node.
    pub(crate) fn occupancy(&self) -> Occupancy<'_> {
        let Self { cib, plans, nodes, migrations, claims, .. } = self;
        Occupancy { cib, plans, nodes, migrations, ledger: &claims.ledger }
    }

    /// Configuration and status.
    pub fn cib(&self) -> &Document {
        &self.cib
    }

    /// Whether there has been a configuration; before that, there is nothing to plan.
    pub fn is_configured(&self) -> bool {
        self.cib.is_configured
    }

    /// The index of the latest record of the log, or change of the voters.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The latest known leader.
    pub fn leadership(&self) -> Option<Leadership> {
        self.leadership
    }

    /// All nodes that ever had an executor here.
    pub fn nodes(&self) -> &BTreeMap<String, NodeRecord> {
        &self.nodes.records
    }

    /// The latest transition.
    pub fn transition(&self) -> Option<&Transition> {
        self.plans.transition.as_ref()
    }

    /// Number of plans so far, which is also the number of the latest.
    pub fn planned(&self) -> u64 {
        self.plans.planned
    }

    /// The reason for a new plan, if one is due.
    pub fn wanted(&self) -> Option<&str> {
        self.plans.wanted.as_deref()
    }

    /// The highest number of consecutive fencing failures of a node.
    pub fn fencing_failures(&self) -> u32 {
        self.fencing.failures.values().copied().max().unwrap_or(0)
    }

    /// The same, by node.
    pub fn failed_fencings(&self) -> &BTreeMap<String, u32> {
        &self.fencing.failures
    }

    /// The latest fencings and their results.
    pub fn fencings(&self) -> &Fencings {
        &self.fencing.history
    }

    /// Digests of graphs, and controllers that have diverged.
    pub fn agreement(&self) -> &Agreement {
        &self.plans.agreement
    }

    /// The saved inputs of earlier plans.
    pub fn history(&self) -> &History {
        &self.plans.history
    }

    /// How the transitions with saved inputs ended; the latest one is still missing.
    pub fn endings(&self) -> &Endings {
        &self.plans.endings
    }

    /// The versions of commands that the controllers understand.
    pub fn versions(&self) -> &Versions {
        &self.versions
    }

    /// The synapses of the latest plan that are ordered or due, and have no result, in ascending order.
    pub fn under_way(&self) -> impl Iterator<Item = u32> {
        self.plans.under_way()
    }

    /// Whether this is a draft whose entry has a plan. The log takes one in each entry.
    pub(crate) fn has_uncommitted_plan(&self) -> bool {
        self.plans.new_input.is_some()
    }

    /// The orders that a saved plan has given.
    pub fn orders_of(&self, plan: u64) -> Vec<Order> {
        self.plans.orders_of(plan)
    }

    /// The version of the configuration.
    pub fn epoch(&self) -> Epoch {
        status::epoch(&self.cib)
    }

    /// The last part of a `transition-key`, which identifies the cluster in 36 characters.
    pub fn uuid(&self) -> &str {
        &self.cib.uuid
    }

    /// Whether a device can take a node's storage, and leave its machine running.
    pub fn fences_storage(&self) -> bool {
        fence_devices(&self.cib, &self.plans).iter().any(|device| device.unfences)
    }

    /// Whether a request to fence a node is pending.
    pub fn is_fencing_requested(&self, node: &str) -> bool {
        fencing_request::find(&self.cib, node).is_some()
    }

    /// The result of the latest request to fence a node that has ended.
    pub fn request_result(&self, node: &str) -> Option<&RequestResult> {
        self.fencing.request_results.get(node)
    }

    /// Whether a node takes part and no plan fences it. A plan that fences it counts until the next
    /// one, even if it was abandoned, because the leader may still be waiting for the node.
    pub fn is_trusted(&self, node: &str) -> bool {
        self.nodes.is_online(node) && !self.plans.is_to_be_fenced(node)
    }

    /// Number of controllers that vote.
    pub fn voter_count(&self) -> usize {
        self.voters
    }

    /// A name in use that differs from this one only in case. The engine and fence devices take both for one node.
    pub fn other_spelling(&self, node: &str) -> Option<String> {
        let removed =
            self.nodes.removals.keys().filter(|name| self.nodes.was_removed_cut_off(name));
        let mut names = self.nodes.records.keys().chain(removed);
        names.find(|name| *name != node && name.eq_ignore_ascii_case(node)).cloned()
    }

    /// Whether a node has last joined from another machine than this one.
    pub fn has_other_machine(&self, node: &str, machine: u64) -> bool {
        let tenure = self.nodes.lives.get(node).and_then(|life| life.tenant.tenure);
        tenure.is_some_and(|tenure| tenure.machine != machine)
    }

    /// The command for an operator's confirmation that a node is down. It does not apply to a later tenure.
    pub fn confirmation(&self, node: String) -> Command {
        match self.nodes.lives.get(&node).map(|life| life.tenant.process) {
            Some(process) => Command::Life { node, news: NodeNews::ConfirmedDown { process } },
            None => Command::ConfirmFenced { node },
        }
    }

    /// The node in a container that the present plan starts on this host, if there is one: the plan
    /// also connects to that node.
    pub fn guest_to_begin(&self, container: &str, host: &str) -> Option<String> {
        let transition = self.plans.transition.as_ref()?;
        let mut ready = transition.ready().map(|ready| transition.action(ready));
        ready.find(|action| {
            let primitive = action.primitive.as_ref();
            is_on(action, host)
                && action.task == "start"
                && primitive.is_some_and(|it| it.id == container)
        })?;
        let all = transition.graph.synapses.iter();
        let launched = all.filter(|synapse| meta(&synapse.action, "container") == Some(container));
        let mut launched = launched.filter_map(|synapse| synapse.action.primitive.as_ref());
        let connection = launched.find(|launched| self.nodes.is_remote(&launched.id))?;
        Some(connection.id.clone())
    }

    /// All restrictions, by name.
    pub fn restrictions(&self) -> BTreeMap<String, Restriction> {
        let names = self.nodes.removals.keys();
        names.filter_map(|node| Some((node.clone(), self.nodes.restriction(node)?))).collect()
    }

    /// Whether the configuration, the status or an earlier removal has this name.
    pub fn knows_node(&self, node: &str) -> bool {
        self.nodes.records.contains_key(node)
            || status::node_id(&self.cib, node).is_some()
            || self.nodes.is_removed(node)
    }

    /// Judges the machine with this key that claims to be a node.
    pub fn recognition(&self, node: &str, key: [u8; 32]) -> Recognition {
        match self.nodes.restriction(node) {
            Some(Restriction::Key(only)) if only == key => Recognition::Known,
            Some(Restriction::Key(_) | Restriction::Closed) => Recognition::Removed,
            Some(Restriction::Process(_)) => Recognition::Leaving,
            None if self.knows_node(node) => Recognition::Known,
            None => Recognition::Unknown,
        }
    }

    /// The command that admits a joining machine, if its name needs one. `replaces` says whether the machine takes the
    /// place of another one.
    pub fn admission(&self, node: &str, key: [u8; 32], replaces: bool) -> Option<Command> {
        let is_needed = replaces || self.nodes.removals.contains_key(node);
        is_needed.then(|| Command::AdmitNode { node: node.to_owned(), key })
    }

    /// The resources that may already run, because their starts are under way.
    pub fn being_started(&self) -> BTreeSet<String> {
        let primitives = self.plans.open_starts().filter_map(|start| start.primitive.as_ref());
        primitives.map(|primitive| base_name(&primitive.id).to_owned()).collect()
    }

    /// The cluster's time, in seconds since the epoch.
    pub(crate) fn time(&self) -> i64 {
        self.cib.time
    }

    pub(crate) fn policy(&self) -> &dyn Policy {
        &*self.cib.policy
    }

    pub(crate) fn withholding_device(&self, node: &str, enabled: &[Configured]) -> Option<String> {
        self.fencing.withholding_device(&self.cib, &self.plans, node, enabled)
    }

    /// Finds the saved inputs from which a fencing was planned.
    pub fn before(&self, fencing: &FencingRecord) -> BeforeFencing {
        before(&self.plans, fencing)
    }

    pub(crate) fn fence_devices(&self) -> Vec<Configured> {
        fence_devices(&self.cib, &self.plans)
    }

    /// A disabled device whose outlet may feed a node.
    pub(crate) fn disabled_outlet(&self, node: &str) -> Option<String> {
        let mut disabled = disabled_fence_devices(&self.cib, &self.plans);
        disabled.find(|it| it.is_outlet() && it.can_fence(node)).map(|it| it.id)
    }

    /// Whether a node is kept out of the cluster until an operator admits it.
    pub fn is_held(&self, node: &str) -> bool {
        self.fencing.is_held(node)
    }

    /// Each node's latest streak of fencings.
    pub fn fencing_streaks(&self) -> impl Iterator<Item = (&str, &Streak)> {
        self.fencing.fencing_streaks()
    }

    pub(crate) fn is_about_to_be_held(&self, node: &str) -> bool {
        self.fencing.is_about_to_be_held(&self.cib, node)
    }

    /// The fenced nodes on which a resource may have arrived since, each with that resource.
    pub fn receivers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.occupancy().receivers()
    }

    /// The services that hold a claim on a node because a migration may bring them there, even if it is down or fenced.
    pub fn arrivals_on<'c>(&'c self, node: &'c str) -> impl Iterator<Item = &'c str> {
        self.occupancy().arrivals_on(node)
    }

    /// The time in milliseconds within which a node is off once it is no longer trusted. `None` if
    /// it has not announced a watchdog since it last started.
    pub fn off_within_ms(&self, node: &str) -> Option<u64> {
        self.cib.off_within_ms(node)
    }

    /// Whether the latest plan has a node fenced, and that is not done.
    pub fn is_to_be_fenced(&self, node: &str) -> bool {
        self.plans.is_to_be_fenced(node)
    }

    /// The nodes that [are to be fenced](Self::is_to_be_fenced).
    pub fn to_be_fenced(&self) -> impl Iterator<Item = &str> {
        self.plans.to_be_fenced()
    }

    /// Whether a fence device with shared disks is configured.
    pub fn has_shared_disks(&self) -> bool {
        self.cib.has_shared_disks()
    }

    /// What a node has announced about its disks since it last started.
    pub fn disk_announcement(&self, node: &str) -> Option<Announcement> {
        self.cib.disk_announcement(node)
    }

    /// The numbers of lost plans are skipped, as far as executors have told of them.
    pub(crate) fn next_plan_number(&self) -> u64 {
        self.plans.planned.max(self.nodes.epoch.last_known_plan()).saturating_add(1)
    }

    pub(crate) fn is_behind(&self, node: &str, journal: u64, progress: Progress) -> bool {
        self.nodes.is_behind(&self.plans, node, journal, progress)
    }

    /// The life of a node; `None` if it has never joined.
    pub fn life(&self, node: &str) -> Option<&Life> {
        self.nodes.lives.get(node)
    }

    /// Whether a service may be running on a node.
    pub fn may_run_services(&self, node: &str) -> bool {
        self.occupancy().may_run_services(node)
    }

    /// The configured ids of the services that may run on a node, from the order to start them until they have stopped.
    pub fn claimed_services(&self, node: &str) -> BTreeSet<String> {
        self.claims.ledger.services_on(node).map(|it| status::base_name(it).to_owned()).collect()
    }

    /// The same for all nodes, of the services that `is_wanted` accepts.
    pub fn claimed_services_by_node(
        &self,
        is_wanted: impl Fn(&str) -> bool,
    ) -> BTreeMap<&str, BTreeSet<&str>> {
        let mut all: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (service, nodes) in self.claims.ledger.places() {
            let id = status::base_name(service);
            if is_wanted(id) {
                nodes.for_each(|node| _ = all.entry(node).or_default().insert(id));
            }
        }
        all
    }

    /// Whether a service could run twice if a new machine joined under this name.
    pub fn is_name_in_use(&self, node: &str) -> bool {
        self.occupancy().is_name_in_use(node)
    }

    /// Whether a node that may run services keeps its name and its place in the configuration until it is fenced.
    pub fn is_guarded(&self, node: &str) -> bool {
        self.occupancy().is_guarded(node)
    }

    /// The services whose latest operation on a node has failed without showing that they are stopped.
    pub fn doubtful_services(&self, node: &str) -> Services {
        self.cib.doubtful_services(node)
    }

    /// Whether a node is reached through a connection that the cluster starts and stops.
    pub fn is_remote(&self, node: &str) -> bool {
        self.nodes.is_remote(node)
    }

    /// Whether a node is a guest, or the container of a bundle.
    pub fn runs_in_resource(&self, node: &str) -> bool {
        self.nodes.remote.get(node).is_some_and(|how| *how != Reached::Remote)
    }

    /// The connection to a remote node or guest, if it is started.
    pub fn connection(&self, node: &str) -> Option<Connection> {
        self.cib.connection(node)
    }

    /// Remote nodes with a started connection but without an executor, with the connection's
    /// monitor: its order, and the interval in milliseconds.
    pub fn lost_connections(&self) -> impl Iterator<Item = (&str, (OrderKey, u64))> {
        self.nodes.lost_connections(&self.cib)
    }

    /// Whether the worker of a remote node or guest is expected to end.
    pub fn is_leaving(&self, node: &str) -> bool {
        self.nodes.is_leaving(&self.cib, node)
    }

    /// Whether a node was removed, and no machine has joined under its name since.
    pub fn is_removed(&self, node: &str) -> bool {
        self.nodes.is_removed(node)
    }

    /// The restriction on a name. Without one, every certificate for the name is accepted.
    pub fn restriction(&self, node: &str) -> Option<Restriction> {
        self.nodes.restriction(node)
    }

    /// Whether a node was a remote node or guest, and its connection is deleted and stopped. Its executor may still be
    /// connected, but no plan has anything for it.
    pub fn is_former_remote(&self, node: &str) -> bool {
        self.nodes.is_former_remote(&self.cib, node)
    }

    /// Why a node has to stay in the configuration; `None` if no service can be running there.
    pub fn obstacle_to_removal(&self, node: &str) -> Option<Obstacle> {
        self.occupancy().obstacle_to_removal(node)
    }

    pub(crate) fn is_other_order(&self, node: &str, report: &Report) -> bool {
        self.plans.is_other_order(node, report)
    }

    pub(crate) fn is_going_round(&self) -> bool {
        self.plans.is_going_round(&self.cib)
    }

    pub(crate) fn next_expiry(&self, now: Timestamp) -> Option<i64> {
        next_expiry(&self.cib, now)
    }

    pub(crate) fn assume_arrived(&self, cib: &mut Document, node: &str) {
        assume_arrived(&self.cib, &self.plans, cib, node)
    }

    pub(crate) fn being_sent_as(&self, node: &str, name: &str) -> Option<String> {
        being_sent_as(&self.plans, node, name)
    }

    pub(crate) fn unclear_leaver<'a>(&self, action: &'a GraphAction) -> Option<&'a str> {
        self.migrations.unclear_leaver(&self.plans, &self.nodes, action)
    }
}
