//! Plans what a node without a quorum stops or demotes.

use std::borrow::Cow;
use std::collections::BTreeSet;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::Goal;
use super::steps::{Attempt, Steps};
use crate::cluster::attributes::{self, SHUTDOWN};
use crate::cluster::plan::action::{is_on, is_unfencing, resource};
use crate::cluster::plan::policy::{Policy, guarded};
use crate::cluster::queries::retirement;
use crate::cluster::view::unstoppable;
use crate::cluster::{Cluster, status};
use crate::edit::{nvpairs, option};
use crate::orders::tenure::Services;
use crate::orders::{Inventory, KnownRole, Roles};

/// What a controller without a quorum knows about its node, or about a worker.
pub(super) struct Situation<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) node: &'a str,
    /// The executor's answer, if it gave one.
    pub(super) inventory: Option<&'a Inventory>,
    pub(super) roles: &'a Roles,
    /// Whether resources may have stopped without the log's knowledge, for example by a boot.
    pub(super) is_log_outdated: bool,
}

impl Situation<'_> {
    /// The steps that the engine wants on this node. An error is the reason why the node has to be fenced.
    pub(super) fn plan(
        &self,
        policy: &dyn Policy,
        goal: Goal,
        attempt: Attempt,
        now: Moment,
    ) -> Result<Steps, String> {
        let Self { cluster, node, inventory, is_log_outdated, .. } = *self;
        // A controller may have missed the first configuration, under which its executor has started services.
        let runs_nothing = inventory.is_none_or(|inventory| inventory.running.is_empty());
        if !cluster.is_configured() && runs_nothing && goal == Goal::Leave
            || lets_services_run_on(cluster.cib()) && goal == Goal::Policy
        {
            return Ok(Steps::none(attempt));
        }
        let cib = Cow::Owned(seen_from(cluster, node, now));
        let mut cib = status::pacemaker::in_force(cib).into_owned();
        let time = Timestamp { seconds: now.at, offset: now.utc_offset };
        // The log may end before this node's first arrival.
        if goal == Goal::Leave || !cluster.nodes().contains_key(node) {
            let (id, _) = status::ensure_node(&mut cib, node);
            status::node_joined(&mut cib, &id, node, now.at, false);
        }
        if goal == Goal::Leave {
            shut_down_as_last_node(&mut cib, cluster, node, now);
        }
        let unblocked = inventory.map(|_| self.forget_blocked_stops(&mut cib, time));
        let running = inventory.iter().flat_map(|inventory| &inventory.running);
        for (resource, remains) in running.chain(unblocked.iter().flatten()) {
            cluster.assume_role(&mut cib, node, resource, remains, self.role_of(resource));
        }
        if goal == Goal::Policy {
            cib.set_attr(cib.root(), "have-quorum", "0");
            forget_lost_nodes(&mut cib, cluster);
            // The majority may have cleaned these up, and may be about to start what they would keep running here.
            unstoppable::forget_blocks(&mut cib, time, |on, _| on != node);
        }
        // The engine manages nothing without a fence device. The plans that have started services here had one.
        if (self.has_missed_plans() || !cluster.is_configured()) && lacks_fencing(&cib, time) {
            option::set(&mut cib, "fencing-enabled", "false");
        }
        let mut graph = policy.plan(&cib, cluster.planned(), time)?.graph;
        retirement::amend(&mut graph, cluster, policy, &cib, time);
        let has = |task| {
            let mut actions = graph.synapses.iter().map(|synapse| &synapse.action);
            actions.any(|it| it.to_task() == task && is_on(it, node) && !is_unfencing(it))
        };
        // The executor knows better than an outdated log.
        let trusted = inventory.filter(|_| is_log_outdated);
        // A reset for a failure from before the boot would repeat itself after each boot.
        let is_idle = trusted.is_some_and(|inventory| inventory.running.is_empty());
        if has(Task::Fence) && !is_idle {
            return Err("a failure on this node can only be recovered by fencing".into());
        }
        let again = Again::of(&graph);
        let mut steps = Steps::of(&graph, attempt, node, |action| again.is_less(action));
        // Only a probe tells the executor that a migration has arrived.
        let arriving =
            inventory.iter().flat_map(|it| &it.running).filter(|(_, it)| it.is_on_its_way());
        let may_have_arrived: BTreeSet<_> =
            arriving.filter(|_| goal == Goal::Policy).map(|(name, _)| name.clone()).collect();
        steps.probe_first(|resource| {
            trusted.is_some_and(|inventory| !inventory.running.contains_key(resource))
                || may_have_arrived.contains(resource)
        });
        steps.may_have_arrived = may_have_arrived;
        let leaves_service = inventory
            .is_some_and(|all| all.running.keys().any(|resource| !steps.has_stop_of(resource)));
        if leaves_service {
            steps.unstoppable = Vec::from_iter(unstoppable::on(&cib, node, time));
        }
        // A service that is unmanaged here may be managed for the others. They would count on this node's watchdog.
        let leaves_unknown_service = leaves_service && self.has_missed_plans();
        steps.is_blocked =
            goal == Goal::Leave && (!has(Task::Shutdown) && !is_idle || leaves_unknown_service);
        Ok(steps)
    }

    /// Lets the engine try blocked stops again. Returns their services, which may run even if the inventory lacks them.
    fn forget_blocked_stops(&self, cib: &mut Document, now: Timestamp) -> Services {
        let mut services = self.cluster.cib.unstopped_services(self.node);
        if !services.is_empty() {
            unstoppable::forget_blocks(cib, now, |on, name| {
                on == self.node && services.contains_key(name)
            });
        }
        services.retain(|name, _| status::failed_stops(cib).all(|it| it != (self.node, name)));
        services
    }

    pub(super) fn has_missed_plans(&self) -> bool {
        self.inventory.is_some_and(|all| all.newest_transition > self.cluster.planned())
    }

    /// The role from which a resource is taken down. A needless demotion does less harm than a missing one.
    fn role_of(&self, name: &str) -> KnownRole {
        let role = self.roles.get(name).copied().unwrap_or(KnownRole::Promoted);
        if self.cluster.cib.is_promotable(name) { role } else { KnownRole::Unpromoted }
    }
}

fn lacks_fencing(cib: &Document, now: Timestamp) -> bool {
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok()).flatten();
    read.is_some_and(|read| !read.state.have_fencing)
}

/// Configuration and status with this node online. The others may have declared it lost, but it is
/// running, and so are its resources.
pub(super) fn seen_from(cluster: &Cluster, node: &str, now: Moment) -> Document {
    let mut cib = cluster.cib().clone();
    let record = cluster.nodes().get(node);
    if let Some(record) = record.filter(|record| !record.online) {
        status::node_joined(&mut cib, &record.id, node, now.at, false);
    }
    cluster.assume_arrived(&mut cib, node);
    cib
}

/// Without a quorum, a lost node cannot be fenced. The stops of its resources would never happen, and would hold back
/// those that are ordered after them here.
fn forget_lost_nodes(cib: &mut Document, cluster: &Cluster) {
    for (name, record) in cluster.nodes() {
        if status::is_missing(cib, name) && !cluster.is_remote(name) {
            status::node_left(cib, &record.id, name, true);
        }
    }
}

/// Makes `node` the last node of its cluster, and asks it to shut down. Its stops then depend neither on other nodes
/// nor on `no-quorum-policy`.
fn shut_down_as_last_node(cib: &mut Document, cluster: &Cluster, node: &str, now: Moment) {
    attributes::set_transient(cib, node, SHUTDOWN, Some(&now.at.max(1).to_string()));
    for other in status::node_names(cib) {
        let id = status::node_id(cib, &other);
        if let Some(id) = id.filter(|_| other != node && !cluster.is_remote(&other)) {
            status::node_left(cib, &id, &other, true);
        }
    }
}

/// Whether `no-quorum-policy` certainly lets services run. If rules or several values are involved,
/// the engine decides.
pub(super) fn lets_services_run_on(cib: &Document) -> bool {
    let mut said = false;
    for set in places::option_sets(cib) {
        let policies = nvpairs::in_set(cib, set)
            .filter(|pair| cib.attr(*pair, "name") == Some("no-quorum-policy"));
        for pair in policies {
            let runs_on = matches!(cib.attr(pair, "value"), Some("freeze" | "ignore"));
            if !runs_on || cib.child(set, "rule").is_some() {
                return false;
            }
            said = true;
        }
    }
    said
}

/// Resources that a graph starts or promotes anywhere. Stopping or demoting them first would be the
/// first half of a move or restart, and without a quorum the second half never happens.
struct Again<'a> {
    started: BTreeSet<&'a str>,
    promoted: BTreeSet<&'a str>,
}

impl<'a> Again<'a> {
    fn of(graph: &'a Graph) -> Self {
        let with = |tasks: &[Task]| {
            let actions = graph.synapses.iter().map(|synapse| &synapse.action);
            let up = actions.filter(|action| tasks.contains(&action.to_task()));
            up.filter_map(resource).collect()
        };
        Self {
            started: with(&[Task::Start, Task::MigrateTo, Task::MigrateFrom]),
            promoted: with(&[Task::Promote]),
        }
    }

    /// Whether an action stops or demotes something permanently.
    fn is_less(&self, action: &GraphAction) -> bool {
        let again = match action.to_task() {
            Task::Stop => &self.started,
            Task::Demote => &self.promoted,
            _ => return false,
        };
        resource(action).is_some_and(|resource| !again.contains(resource))
    }
}
