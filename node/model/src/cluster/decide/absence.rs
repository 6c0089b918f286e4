//! Keeps remote nodes that are off out of the plans.
//!
//! The engine counts on each connection that it starts. So starts on all nodes would wait for probes on a node that is
//! off, until its connection has timed out on every member. But the engine does not connect to a node with the attribute
//! `shutdown`. Nothing is lost by that: a worker connects by itself, and a plan follows when it has joined.
//!
//! The same holds for a node that is leaving. Its worker only ends once it finds its connection stopped.

use crate::cluster::Cluster;
use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::cib::connections::Connection;
use crate::cluster::command::{Cleanup, CleanupOperation};
use crate::cluster::event::What;
use crate::cluster::nodes::remote::LEAVING;
use crate::cluster::plan::policy::Reached;
use crate::cluster::status::{self, attributes};

impl Cluster {
    /// Shows a connection as stopped.
    pub(super) fn end_connection(&mut self, node: &str) {
        let shuts_down = attributes::shutdown_asked(&self.cib, node).is_some();
        self.nodes.show_as_remote(&mut self.cib, node);
        status::connection_ends(&mut self.cib.xml, node);
        self.nodes.remote = self.cib.remote_nodes_in_force();
        if let Some(process) =
            self.nodes.running_process(node).filter(|_| shuts_down && self.nodes.is_remote(node))
        {
            attributes::set_transient(&mut self.cib.xml, node, LEAVING, Some(&process.to_string()));
            self.allow_connection(node);
        }
    }

    /// Ends the wait for a worker that has gone. The next plan may start a guest again.
    pub(super) fn end_leaving(&mut self, node: &str, news: &mut Vec<What>) {
        if attributes::set_transient(&mut self.cib.xml, node, LEAVING, None) {
            self.interrupt(&format!("node {node} left"), news);
        }
    }

    /// Lets the engine connect to a node again, unless that is off or leaving.
    pub(super) fn allow_connection(&mut self, node: &str) {
        let is_away = self.occupancy().is_off(node) || self.nodes.is_leaving(&self.cib, node);
        let shutdown = (is_away && !self.cib.may_await_reconnect(node)).then_some("1");
        attributes::set_transient(&mut self.cib.xml, node, SHUTDOWN, shutdown);
    }

    /// Lets members connect again that have waited in vain for a worker, once that is known to be off or back.
    pub(super) fn forgive_starts(&mut self, node: &str, news: &mut Vec<What>) {
        if self.nodes.remote.get(node) == Some(&Reached::Remote)
            && (self.occupancy().is_off(node) || self.nodes.running_process(node).is_some())
            && self.cib.connection(node).is_none()
            && self.cib.has_connection_failed(node)
            && !self.cib.has_reconnect_interval(node)
        {
            let operation = Some(CleanupOperation { task: "start".into(), interval_ms: 0 });
            let what = Cleanup { resource: Some(node.into()), operation, ..Cleanup::default() };
            // It is only refused if nothing is left of the connection.
            let _ = self.cleanup(&what, news);
        }
    }

    /// Takes a remote node that is off out of the plans, as soon as its connection needs no recovery.
    pub(super) fn leave_out_if_off(&mut self, node: &str, news: &mut Vec<What>) {
        if !self.occupancy().is_off(node) {
            return;
        }
        let connection = self.cib.connection(node);
        if let Some(Connection { host, .. }) = &connection {
            let history = status::resource_history(&self.cib, host, node);
            if history.is_some_and(|history| status::final_failure(&self.cib, history).is_some()) {
                return;
            }
            // Nothing has failed, and no monitor would find out before its interval is over.
            status::forget_resource(&mut self.cib.xml, host, node);
        }
        self.allow_connection(node);
        let is_awaited = self.plans.transition.as_ref().is_some_and(|plan| {
            plan.graph
                .synapses
                .iter()
                .any(|synapse| self.occupancy().connects_in_vain(&synapse.action))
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
    fn no_start_waits_for_a_guest_that_is_lost_during_its_deletion() {
        let cib = |resources: &str| {
            format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
                <primitive id="power" class="stonith" type="fence_x"/>{resources}</resources><constraints/></configuration></cib>"#
            )
        };
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib(
            r#"<primitive id="vm" class="ocf" provider="p" type="Dummy"><meta_attributes id="m">
            <nvpair id="g" name="remote-node" value="n4"/></meta_attributes></primitive>
            <clone id="c"><primitive id="db" class="ocf" provider="p" type="Dummy"/></clone>"#,
        ));
        sim.add_worker();
        assert!(gets_its_service(&mut sim));
        sim.durations_ms.insert("stop", 5_000);
        sim.configure_as(&cib(""));
        sim.run(1_000);
        sim.cut_power(&[3]);
        sim.run(10_000);
        sim.configure_as(&cib(r#"<primitive id="web" class="ocf" provider="p" type="Other"/>"#));
        sim.run(20_000);
        let running = sim.services.iter().map(|(_, name)| name).filter(|it| *it != "power");
        assert_eq!(Vec::from_iter(running), ["web"], "{:?}", sim.reasons_to_wait());
    }

    #[test]
    fn a_worker_may_first_join_after_all_members_have_given_up() {
        let mut sim = configured();
        sim.run(60_000);
        sim.add_worker();
        assert!(gets_its_service(&mut sim));
    }
}
