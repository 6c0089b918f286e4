//! Remote nodes and guests.
//!
//! Such a node is not a member. It takes part while its connection is started, which is a resource
//! like any other (`ocf:pacemaker:remote`, or an implicit one of a virtual machine or container).
//! The executor there connects to all controllers by itself, so no agent runs for the connection:
//! the leader writes to the log what it observes
//! ([`Command::Connection`](crate::cluster::command::Command::Connection)).
//!
//! The state of its services is known as long as its executor lives and the connection is not
//! stopped. After that, they are probed.

mod absence;
mod guests;

pub(crate) use absence::LEAVING;

use std::collections::BTreeMap;

use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, ElementId};

use crate::cluster::attributes::{self, SHUTDOWN};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::{expected_code, is_on, meta, resource};
use crate::cluster::plans::carried::Carried;
use crate::cluster::plans::policy::Reached;
use crate::cluster::probes::migrations;
use crate::cluster::probes::unasked::may_run;
use crate::cluster::{Cluster, Refusal, status};
use crate::orders::{AgentName, OrderKey, Outcome, Remains, Report, ResultCode, Status};

/// The interval of the monitor that is assumed for a connection without one, in milliseconds.
const ASSUMED_MS: u64 = 30_000;

/// The host of a connection, and the connection's recurring monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connection {
    /// The cluster node that holds the connection.
    pub host: String,
    /// The order that began the recurring monitor, and the interval in milliseconds.
    pub monitor: Option<(OrderKey, u64)>,
}

impl Cluster {
    /// Whether a node is reached through a connection that the cluster starts and stops.
    pub fn is_remote(&self, node: &str) -> bool {
        self.derived.remote_nodes.contains_key(node)
    }

    /// Whether a node has last joined as a remote node or guest, and is none any more. It is not a member until it joins
    /// again.
    pub(in crate::cluster) fn was_remote(&self, node: &str) -> bool {
        Feature::ForgetsFormerGuests.is_in(self.versions.level())
            && !self.is_remote(node)
            && status::is_remote_state(&self.cib, node)
            && status::listed(&self.cib, node).is_none()
    }

    /// The remote nodes and guests.
    pub(crate) fn remote_names(&self) -> impl Iterator<Item = &String> {
        self.derived.remote_nodes.keys()
    }

    /// The connection to a remote node or guest, if it is started.
    pub fn connection(&self, node: &str) -> Option<Connection> {
        self.connections(node).next()
    }

    /// Whether a probe of the connection to a node finds it on `host`. A cleanup leaves only a mark of it there.
    pub(crate) fn holds_connection(&self, host: &str, node: &str) -> bool {
        self.connection(node).map_or_else(
            || {
                self.has_lives()
                    && status::has_connection(&self.cib, node)
                    && status::history_or_trace(&self.cib, host, node)
                        .is_some_and(|it| status::is_trace(&self.cib, it))
            },
            |connection| connection.host == host,
        )
    }

    /// Whether another member than `host` has the connection to a node. The stop after its migration does not end it.
    fn has_moved(&self, node: &str, host: &str) -> bool {
        self.has_lives() && self.connections(node).any(|connection| connection.host != host)
    }

    fn connections(&self, node: &str) -> impl Iterator<Item = Connection> {
        let cib = &self.cib;
        let members = status::states(cib).filter(|(_, state)| status::is_member(cib, *state));
        members.filter_map(move |(host, _)| {
            let history = status::resource_history(cib, host, node)?;
            (self.presence_in(history).role() != Role::Stopped).then(|| Connection {
                host: host.to_owned(),
                monitor: recurring_monitor(cib, history),
            })
        })
    }

    /// The node in a container that the present plan starts on this host, if there is one: the plan
    /// also connects to that node.
    pub fn guest_to_begin(&self, container: &str, host: &str) -> Option<String> {
        let transition = self.transition.as_ref()?;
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
        let connection = launched.find(|launched| self.is_remote(&launched.id))?;
        Some(connection.id.clone())
    }

    /// Determines the remote nodes of the configuration, and marks their entries.
    pub(in crate::cluster) fn find_remote_nodes(&mut self) {
        self.derived.remote_nodes = self.remote_nodes_in_force();
        self.derived.machines = self.find_machines();
        for node in self.derived.remote_nodes.keys() {
            if status::listed(&self.cib, node).is_some() {
                status::ensure_remote_node(&mut self.cib, node);
            }
        }
    }

    /// The remote nodes, according to the group's level. One whose connection was deleted counts until that has stopped.
    pub(in crate::cluster) fn remote_nodes_in_force(&self) -> BTreeMap<String, Reached> {
        if !Feature::Connections.is_in(self.versions.level()) {
            return BTreeMap::new();
        }
        let deleted = status::with_deleted_connection(&self.cib);
        let deleted = deleted.map(|node| (node.to_owned(), Reached::Remote));
        deleted.chain(self.policy.remote_nodes(&self.cib)).collect()
    }

    /// Settles what was left open for remote nodes whose connections have ended without a stop, with their hosts for
    /// example.
    pub(in crate::cluster) fn settle_connections(&mut self, news: &mut Vec<What>) {
        for node in Vec::from_iter(self.derived.remote_nodes.keys().cloned()) {
            self.renew_failures_if_lost(&node);
            if let Some(connection) = self.connection(&node) {
                let is_lost = self.lives.get(&node).is_some_and(|life| life.phase == Phase::Lost);
                if is_lost && self.is_guarded(&node) {
                    // Only this failure makes the engine fence the node, so it must not expire.
                    status::renew_failure(&mut self.cib, &connection.host, &node, self.clock);
                }
                if is_lost && connection.monitor.is_none() {
                    // It was lost during maintenance.
                    self.connection_lost(&node, news);
                }
                // Its connection has failed, and is yet to be stopped.
                if self.is_off(&node) && !self.is_removed(&node) {
                    attributes::set_transient(&mut self.cib, &node, SHUTDOWN, None);
                }
            } else if self.is_connection_deleted(&node) {
                self.show_deleted_connection(&node);
            } else if self.is_off(&node) || !self.is_removed(&node) {
                self.allow_connection(&node);
            }
        }
    }

    /// Shows a service as running on the remote node to which it was sent, if that migration has failed or was given up
    /// halfway. The engine only does that for targets that are members. An open inquiry may yet find that it has stayed.
    pub(in crate::cluster) fn show_unfinished_arrivals(&mut self, carried: &[Carried]) {
        if self.derived.remote_nodes.is_empty() || self.additions.arrivals.is_empty() {
            return;
        }
        let origins = migrations::origins(&self.cib);
        let goes_on = |name: &str| {
            let mut actions = carried.iter().map(Carried::action);
            actions.any(|it| it.to_task() == Task::MigrateFrom && resource(it) == Some(name))
        };
        let is_over = |source: &String, name: &str| {
            status::last_change_failed(&self.cib, source, name)
                || migrations::has_sent(&self.cib, source, name) && !goes_on(name)
        };
        let unfinished = self.arrivals().filter(|(target, name, _)| {
            let source = origins.get(&((*name).to_owned(), (*target).to_owned()));
            self.is_remote(target)
                && self.may_run_services(target)
                && !self.inquiries.contains_key(*name)
                && source.is_some_and(|source| is_over(source, name))
        });
        let unfinished = unfinished
            .map(|(target, resource, sent)| (target.to_owned(), resource.to_owned(), sent));
        for (target, resource, sent) in unfinished.collect::<Vec<_>>() {
            self.show_as_running(&target, &resource, &sent);
        }
    }

    /// Whether a node's connection was deleted, and has yet to stop.
    pub(in crate::cluster) fn is_connection_deleted(&self, node: &str) -> bool {
        status::with_deleted_connection(&self.cib).any(|deleted| deleted == node)
    }

    /// Whether an action stops a deleted connection while its node may run services. The engine does not wait for the
    /// fencing of that node, and no later plan would know it.
    pub(crate) fn abandons_services(&self, action: &GraphAction) -> bool {
        action.to_task() == Task::Stop
            && resource(action).is_some_and(|node| {
                self.is_remote(node)
                    && self.is_connection_deleted(node)
                    && self.may_run_services(node)
                    && self.is_guarded(node)
                    && !self.is_idle(node)
            })
    }

    /// Lets any member hold a deleted connection. Without it, the engine knows neither the node nor its services.
    fn show_deleted_connection(&mut self, node: &str) {
        let mut hosts =
            status::states(&self.cib).filter(|(_, it)| status::is_member(&self.cib, *it));
        let Some(host) = hosts.find(|(host, _)| !self.is_remote(host)) else { return };
        let host = host.0.to_owned();
        drop(hosts);
        let agent = AgentName {
            class: "ocf".to_owned(),
            provider: Some("pacemaker".to_owned()),
            kind: "remote".to_owned(),
        };
        let connection = Remains { task: "start".to_owned(), agent, parameters: Vec::new() };
        self.show_as_running(&host, node, &connection);
    }

    /// A connection was started, stopped or checked by the leader.
    pub(in crate::cluster) fn connection_ended(
        &mut self,
        key: OrderKey,
        mut outcome: Outcome,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let Some((synapse, action)) = self.awaited(key) else {
            return self.check_failed(key, news);
        };
        let (Some(host), Some(connection)) = (&action.node, &action.primitive) else {
            return Err(Refusal::Superseded);
        };
        outcome.began_at = self.clock;
        let node = connection.id.clone();
        let succeeded = self.meaning(outcome.code).0 == expected_code(&action);
        let is_new = match action.to_task() {
            Task::Start if succeeded => {
                // A connection that has ended with its host goes on, but the node may have booted since this plan.
                let life = self.lives.get(&node);
                let is_later_tenure = life.is_some_and(|life| key.transition <= life.joined_after);
                self.end_earlier_connections(&node, &host.name);
                self.begin_connection(&node) || is_later_tenure
            }
            Task::Stop if self.stays_connected(&node) => false,
            Task::Stop if succeeded && !self.has_moved(&node, &host.name) => {
                self.end_connection(&node);
                false
            }
            _ => false,
        };
        let host = host.name.clone();
        self.result(&host, synapse, &action, key, outcome, news);
        if is_new {
            // Before anything is started there, the next plan probes the node.
            self.interrupt(&format!("the connection to {node} is a new one"), news);
        } else if action.to_task() == Task::Stop {
            self.forgive_starts(&node, news);
            self.leave_out_if_off(&node, news);
        }
        Ok(())
    }

    /// Returns whether the connection is a new one. Then the node's history only keeps the marks of what may run there:
    /// no plan would probe a resource that has been removed since.
    fn begin_connection(&mut self, node: &str) -> bool {
        let open = self.open_histories(node);
        let is_new = status::connection_begins(&mut self.cib, node, self.clock);
        for (resource, agent) in open.iter().filter(|_| is_new) {
            status::suspect(&mut self.cib, node, resource, agent);
        }
        is_new
    }

    /// The resources that may run on a node, by their histories or marks.
    pub(in crate::cluster) fn open_histories(&self, node: &str) -> Vec<(String, AgentName)> {
        let (cib, level) = (&self.cib, self.versions.level());
        let state = status::find_state(cib, node).filter(|_| self.has_lives());
        let histories = state.into_iter().flat_map(|state| status::histories(cib, state));
        let open =
            histories.filter(|(_, it)| status::is_trace(cib, *it) || may_run(cib, *it, level));
        let open =
            open.filter_map(|(name, it)| Some((name.to_owned(), status::agent_of(cib, it)?)));
        open.collect()
    }

    /// A recurring check of a connection failed; `order` began it.
    fn check_failed(&mut self, key: OrderKey, news: &mut Vec<What>) -> Result<(), Refusal> {
        let mut lost = self.lost_connections();
        let found = lost.find(|(_, monitor)| monitor.0 == key);
        let node = found.map(|(node, _)| node.to_owned());
        drop(lost);
        self.connection_lost(&node.ok_or(Refusal::Superseded)?, news);
        Ok(())
    }

    /// Remote nodes with a started connection but without an executor, with the connection's
    /// monitor: its order, and the interval in milliseconds.
    pub fn lost_connections(&self) -> impl Iterator<Item = (&str, (OrderKey, u64))> {
        let nodes = self.derived.remote_nodes.keys();
        let lost = nodes.filter(|node| !self.nodes.get(*node).is_none_or(|known| known.online));
        lost.filter_map(|node| Some((node.as_str(), self.connection(node)?.monitor?)))
    }

    /// The synapse and action of an order of the present transition that has no result yet.
    pub(in crate::cluster) fn awaited(&self, key: OrderKey) -> Option<(u32, GraphAction)> {
        let transition = self.transition.as_ref()?;
        let synapse = transition.find(key).filter(|synapse| transition.is_open(*synapse))?;
        Some((synapse, transition.action(synapse).clone()))
    }

    /// The executor of a remote node is disconnected: its connection has failed, and the engine
    /// decides what follows.
    pub(in crate::cluster) fn connection_lost(&mut self, node: &str, news: &mut Vec<What>) {
        let Some(Connection { host, monitor }) = self.connection(node) else { return };
        let Some((key, interval_ms)) = monitor.or_else(|| self.assume_monitor(&host, node)) else {
            return;
        };
        let mut outcome = Outcome::error("Lost connection to remote executor");
        outcome.began_at = self.clock;
        let failure = Report {
            sequence: 0,
            key,
            repeated: true,
            resource: node.to_owned(),
            task: "monitor".into(),
            interval_ms,
            outcome,
        };
        self.observe(&host, &failure, news);
    }

    /// Records a monitor that can report the loss of a node, unless an operator wants that left alone. None may be
    /// configured, or maintenance has ended it. The engine would count on such a node for ever.
    fn assume_monitor(&mut self, host: &str, node: &str) -> Option<(OrderKey, u64)> {
        let history = status::resource_history(&self.cib, host, node)?;
        if self.lives.get(node)?.phase != Phase::Lost
            || status::final_failure(&self.cib, history).is_some()
            || self.unmanaged_services(host).contains_key(node)
            || self.is_left_alone(node)
        {
            return None;
        }
        let parameters = vec![("CRM_meta_interval".to_owned(), ASSUMED_MS.to_string())];
        let agent = status::agent_of(&self.cib, history)?;
        let monitor = Remains { task: "monitor".to_owned(), agent, parameters };
        let key = OrderKey { transition: self.planned(), action: 0 };
        let result = self.assumed_success(host, key, ResultCode::OK.0);
        self.record_remaining(host, node, &monitor, key, &result);
        Some((key, ASSUMED_MS))
    }

    /// The released levels only mark a node's state once its connection has started.
    pub(in crate::cluster) fn show_as_remote(&mut self, node: &str) {
        if self.has_lives() && self.is_remote(node) {
            status::show_as_remote(&mut self.cib, node);
        }
    }

    /// A remote node was fenced, or a guest ended with its host resource.
    pub(in crate::cluster) fn remote_is_down(&mut self, node: &str) {
        if self.is_remote(node) {
            self.show_as_remote(node);
            status::remote_is_fenced(&mut self.cib, node, self.clock);
            self.derived.remote_nodes = self.remote_nodes_in_force();
        }
    }
}

/// The outcome of checking or awaiting a connection.
pub fn outcome_of(connected: bool) -> Outcome {
    if connected {
        Outcome::new(ResultCode::OK, Status::Done, "")
    } else {
        Outcome::new(ResultCode::NOT_RUNNING, Status::Done, "Remote connection inactive")
    }
}

fn recurring_monitor(cib: &Document, history: ElementId) -> Option<(OrderKey, u64)> {
    status::entries(cib, history).find_map(|entry| {
        let (interval_ms, key) = (entry.interval_ms()?, entry.key()?);
        let repeats = interval_ms > 0 && entry.task() == "monitor";
        repeats.then_some((key.order, interval_ms))
    })
}
