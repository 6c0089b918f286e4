//! Keeps the connection to a remote node in line with the life of that node.

use crate::cluster::Cluster;
use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::cib::connections::Connection;
use crate::cluster::event::What;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes, base_name};
use crate::orders::{AgentName, OrderKey, Outcome, Remains, Report, ResultCode};

/// The interval of the monitor that is assumed for a connection without one, in milliseconds.
const ASSUMED_MS: u64 = 30_000;

impl Cluster {
    /// Settles what was left open for remote nodes whose connections have ended without a stop, with their hosts for
    /// example.
    pub(super) fn settle_connections(&mut self, news: &mut Vec<What>) {
        for node in Vec::from_iter(self.nodes.remote.keys().cloned()) {
            self.renew_failures_if_lost(&node);
            if let Some(connection) = self.cib.connection(&node) {
                let is_lost = self.nodes.is_in_phase(&node, &Phase::Lost);
                if is_lost && self.occupancy().is_guarded(&node) {
                    // Only this failure makes the engine fence the node, so it must not expire.
                    status::renew_failure(
                        &mut self.cib.xml,
                        &connection.host,
                        &node,
                        self.cib.time,
                    );
                }
                if is_lost && connection.monitor.is_none() {
                    // It was lost during maintenance.
                    self.connection_lost(&node, news);
                }
                // Its connection has failed, and is yet to be stopped.
                if self.occupancy().is_off(&node) && !self.nodes.is_removed(&node) {
                    attributes::set_transient(&mut self.cib.xml, &node, SHUTDOWN, None);
                }
            } else if self.cib.is_connection_deleted(&node) {
                self.show_deleted_connection(&node);
            } else if self.occupancy().is_off(&node) || !self.nodes.is_removed(&node) {
                self.allow_connection(&node);
            }
        }
    }

    /// Forgets the absent guests that were deleted together with all their services. No monitor would report their loss,
    /// so all starts would wait for their probes. The plan still stops their machines.
    pub(super) fn forget_deleted_guests(&mut self) {
        let absent = self.nodes.absent().filter(|node| self.nodes.was_remote(&self.cib, node));
        let connected =
            absent.filter_map(|it| Some((it.to_owned(), self.cib.connection(it)?.host)));
        let connected = Vec::from_iter(connected);
        if connected.is_empty() {
            return;
        }
        let configured = self.nodes.configured_or_implied(&self.cib);
        for (guest, host) in connected {
            let open = self.cib.open_histories(&guest);
            if open.iter().all(|(service, _)| !configured.contains(base_name(service))) {
                status::forget_resource(&mut self.cib.xml, &host, &guest);
                status::remote_is_fenced(&mut self.cib.xml, &guest, self.cib.time);
            }
        }
    }

    /// Lets any member hold a deleted connection. Without it, the engine knows neither the node nor its services.
    fn show_deleted_connection(&mut self, node: &str) {
        let mut hosts =
            status::states(&self.cib).filter(|(_, it)| status::is_member(&self.cib, *it));
        let Some(host) = hosts.find(|(host, _)| !self.nodes.is_remote(host)) else { return };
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

    /// The executor of a remote node is disconnected: its connection has failed, and the engine
    /// decides what follows.
    pub(in crate::cluster) fn connection_lost(&mut self, node: &str, news: &mut Vec<What>) {
        let Some(Connection { host, monitor }) = self.cib.connection(node) else { return };
        if let Some(monitor) = monitor.or_else(|| self.assume_monitor(&host, node)) {
            self.observe(&host, &loss_of_connection(node, monitor, self.cib.time), news);
        }
    }

    /// Records a monitor that can report the loss of a node, unless an operator wants that left alone. None may be
    /// configured, or maintenance has ended it. The engine would count on such a node for ever.
    fn assume_monitor(&mut self, host: &str, node: &str) -> Option<(OrderKey, u64)> {
        let history = status::resource_history(&self.cib, host, node)?;
        if self.nodes.lives.get(node)?.phase != Phase::Lost
            || status::final_failure(&self.cib, history).is_some()
            || self.occupancy().unmanaged_services(host).contains_key(node)
            || self.occupancy().is_left_alone(node)
        {
            return None;
        }
        let parameters = vec![("CRM_meta_interval".to_owned(), ASSUMED_MS.to_string())];
        let agent = status::agent_of(&self.cib, history)?;
        let monitor = Remains { task: "monitor".to_owned(), agent, parameters };
        let key = OrderKey { transition: self.plans.planned, action: 0 };
        let result = self.cib.assumed_success(host, key, ResultCode::OK.0);
        self.record_remaining(host, node, &monitor, key, &result);
        Some((key, ASSUMED_MS))
    }
}

/// What the monitor of a connection would report after the loss of its node.
pub(in crate::cluster) fn loss_of_connection(
    node: &str,
    (key, interval_ms): (OrderKey, u64),
    at: i64,
) -> Report {
    let outcome = Outcome { began_at: at, ..Outcome::error("Lost connection to remote executor") };
    let (resource, task) = (node.to_owned(), "monitor".to_owned());
    Report { sequence: 0, key, repeated: true, resource, task, interval_ms, outcome }
}
