//! Keeps remote nodes that are off out of the plans.
//!
//! The engine counts on each connection that it starts. So starts on all nodes would wait for probes on a node that is
//! off, until its connection has timed out on every member. But the engine does not connect to a node with the attribute
//! `shutdown`. Nothing is lost by that: a worker connects by itself, and a plan follows when it has joined.
//!
//! The same holds for a node that is leaving. Its worker only ends once it finds its connection stopped.

use lockstep_engine::action::Task;
use lockstep_engine::config::resolve;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::time::Timestamp;

use super::Connection;
use crate::cluster::attributes::{self, SHUTDOWN};
use crate::cluster::command::{Cleanup, CleanupOperation};
use crate::cluster::event::What;
use crate::cluster::life::{Life, Phase};
use crate::cluster::plans::action::resource;
use crate::cluster::plans::policy::{Reached, guarded};
use crate::cluster::{Cluster, status};
use crate::edit;

/// The transient attribute with the process of a worker whose connection was stopped for its shutdown. The leader removes
/// it if that worker stays.
pub(crate) const LEAVING: &str = "#leaving";

impl Cluster {
    /// Whether the worker of a remote node or guest is expected to end.
    #[doc(hidden)]
    pub fn is_leaving(&self, node: &str) -> bool {
        let process =
            attributes::transient(&self.cib, node, LEAVING).and_then(|it| it.parse().ok());
        process.is_some() && process == self.running_process(node)
    }

    fn running_process(&self, node: &str) -> Option<u64> {
        let life = self.lives.get(node).filter(|life| life.phase == Phase::Up);
        life.map(|life| life.tenant.process)
    }

    /// Shows a connection as stopped.
    pub(super) fn end_connection(&mut self, node: &str) {
        let shuts_down = attributes::shutdown_asked(&self.cib, node).is_some();
        self.show_as_remote(node);
        status::connection_ends(&mut self.cib, node);
        self.derived.remote_nodes = self.remote_nodes_in_force();
        if let Some(process) =
            self.running_process(node).filter(|_| shuts_down && self.is_remote(node))
        {
            attributes::set_transient(&mut self.cib, node, LEAVING, Some(&process.to_string()));
            self.allow_connection(node);
        }
    }

    /// Ends the wait for a worker that has gone. The next plan may start a guest again.
    pub(in crate::cluster) fn end_leaving(&mut self, node: &str, news: &mut Vec<What>) {
        if attributes::set_transient(&mut self.cib, node, LEAVING, None) {
            self.interrupt(&format!("node {node} left"), news);
        }
    }

    /// Whether an action starts the connection to a node that is off.
    pub(in crate::cluster) fn connects_in_vain(&self, action: &GraphAction) -> bool {
        action.to_task() == Task::Start && resource(action).is_some_and(|node| self.is_off(node))
    }

    /// Whether a remote node was removed, was fenced or has left, and has not joined since. A worker that leaves just ends
    /// when its connection has stopped. The cluster itself starts a guest.
    pub(in crate::cluster) fn is_off(&self, node: &str) -> bool {
        let has_left = || {
            !status::has_connection(&self.cib, node)
                && self.connection(node).is_none()
                && (self.is_idle(node) || self.is_left_alone(node))
        };
        let is_away = |life: &Life| match life.phase {
            Phase::Down | Phase::Fenced => true,
            Phase::Lost if has_left() => true,
            Phase::Lost | Phase::Up | Phase::Parked(_) => self.is_removed(node),
        };
        self.derived.remote_nodes.get(node) == Some(&Reached::Remote)
            && self
                .lives
                .get(node)
                .map_or_else(|| self.has_lives() && self.is_removed(node), is_away)
    }

    /// Whether an operator has asked that all services of a node stay as they are.
    pub(super) fn is_left_alone(&self, node: &str) -> bool {
        let services = self.known_services(node);
        !services.is_empty() && services == self.unmanaged_services(node)
    }

    /// Lets the engine connect to a node again, unless that is off or leaving.
    pub(super) fn allow_connection(&mut self, node: &str) {
        let is_away = self.is_off(node) || self.is_leaving(node);
        let shutdown = (is_away && !self.may_await_reconnect(node)).then_some("1");
        attributes::set_transient(&mut self.cib, node, SHUTDOWN, shutdown);
    }

    /// Whether `reconnect_interval` may keep a connection failed after its stop. The engine does not start it then. If its
    /// node were shutting down as well, each plan would fence that node again.
    fn may_await_reconnect(&self, node: &str) -> bool {
        self.has_connection_failed(node) && self.has_reconnect_interval(node)
    }

    fn has_connection_failed(&self, node: &str) -> bool {
        let cib = &self.cib;
        let histories =
            status::states(cib).filter_map(|(host, _)| status::resource_history(cib, host, node));
        let mut entries = histories.flat_map(|history| status::entries(cib, history));
        entries.any(|entry| entry.has_failed())
    }

    /// A connection may have it from a template, or by reference.
    fn has_reconnect_interval(&self, node: &str) -> bool {
        let cib = &self.cib;
        let mut settings =
            edit::section(cib, "resources").into_iter().flat_map(|all| cib.descendants(all));
        // Asking the engine takes long in a large cluster.
        if !settings.any(|pair| cib.attr(pair, "name") == Some("reconnect_interval")) {
            return false;
        }
        let resolved = guarded(|| resolve(cib, Timestamp::utc(self.clock)).ok()).flatten();
        resolved.is_some_and(|(_, roster)| {
            roster.resources.iter().any(|it| it.id == node && it.meta.reconnect_interval_ms > 0)
        })
    }

    /// Lets members connect again that have waited in vain for a worker, once that is known to be off or back.
    pub(in crate::cluster) fn forgive_starts(&mut self, node: &str, news: &mut Vec<What>) {
        if self.derived.remote_nodes.get(node) == Some(&Reached::Remote)
            && (self.is_off(node) || self.running_process(node).is_some())
            && self.connection(node).is_none()
            && self.has_connection_failed(node)
            && !self.has_reconnect_interval(node)
        {
            let operation = Some(CleanupOperation { task: "start".into(), interval_ms: 0 });
            let what = Cleanup { resource: Some(node.into()), operation, ..Cleanup::default() };
            // It is only refused if nothing is left of the connection.
            let _ = self.cleanup(&what, news);
        }
    }

    /// Takes a remote node that is off out of the plans, as soon as its connection needs no recovery.
    pub(in crate::cluster) fn leave_out_if_off(&mut self, node: &str, news: &mut Vec<What>) {
        if !self.is_off(node) {
            return;
        }
        let connection = self.connection(node);
        if let Some(Connection { host, .. }) = &connection {
            let history = status::resource_history(&self.cib, host, node);
            if history.is_some_and(|history| status::final_failure(&self.cib, history).is_some()) {
                return;
            }
            // Nothing has failed, and no monitor would find out before its interval is over.
            status::forget_resource(&mut self.cib, host, node);
        }
        self.allow_connection(node);
        let is_awaited = self.transition.as_ref().is_some_and(|plan| {
            plan.graph.synapses.iter().any(|synapse| self.connects_in_vain(&synapse.action))
        });
        if connection.is_some() || is_awaited {
            self.interrupt(&format!("{node} is off"), news);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::controller::testing::Sim;

    /// Only n1 and n3 may connect to n4, which `db` prefers.
    fn configured() -> Sim {
        let mut sim = Sim::machines(3);
        sim.configure_as(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <template id="unused" class="ocf" provider="pacemaker" type="remote"><instance_attributes id="i">
              <nvpair id="r" name="reconnect_interval" value="1h"/></instance_attributes></template>
            <primitive id="power" class="stonith" type="fence_x"/>
            <primitive id="n4" class="ocf" provider="pacemaker" type="remote"/>
            <primitive id="db" class="ocf" provider="p" type="Dummy"/></resources><constraints>
            <rsc_location id="a" rsc="n4" node="n3" score="9"/><rsc_location id="b" rsc="n4" node="n2" score="-INFINITY"/>
            <rsc_location id="c" rsc="db" node="n4" score="9"/></constraints></configuration></cib>"#,
        );
        sim.run(3_000);
        sim
    }

    fn gets_its_service(sim: &mut Sim) -> bool {
        sim.run(5_000);
        sim.services.contains(&("n4".into(), "db".into()))
    }

    #[test]
    fn a_remote_node_that_was_lost_with_its_host_returns_without_a_cleanup() {
        let mut sim = configured();
        sim.add_worker();
        assert!(gets_its_service(&mut sim));
        sim.cut_power(&[2, 3]);
        sim.run(40_000);
        assert!(sim.fenced.contains(&"n4".into()));
        assert!(super::status::members(sim.leading().cluster().cib()).eq(["n1", "n2"]));
        sim.run_executor(3);
        assert!(gets_its_service(&mut sim));
    }

    #[test]
    fn a_worker_may_first_join_after_all_members_have_given_up() {
        let mut sim = configured();
        sim.run(60_000);
        sim.add_worker();
        assert!(gets_its_service(&mut sim));
    }
}
