//! Recoveries while an action of another service does not end.

use crate::harness::{TestCluster, agents_with, dummy, power};

/// A service whose stop lasts until the file `done` is beside its agent.
const SLOW: &str = r#"#!/bin/sh
state=${0%/*}/$OCF_RESKEY_CRM_meta_on_node
case $1 in
start) touch "$state" ;;
stop) touch "$state.stopping"; until [ -e "${0%/*}/done" ]; do sleep 0.1; done; rm -f "$state" ;;
monitor) [ -e "$state" ] || exit 7 ;;
meta-data) echo '<resource-agent name="Slow"><parameters/><actions/></resource-agent>' ;;
esac
"#;

#[test]
fn only_dependent_services_wait_for_a_slow_stop() {
    let place =
        |id, node| format!(r#"<rsc_location id="{id}-at" rsc="{id}" node="{node}" score="9"/>"#);
    let places = [place("db", "n1"), place("web", "n3"), place("app", "n3")].concat();
    let (device, web, app) = (power(""), dummy("web", ""), dummy("app", ""));
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="l" name="load-threshold" value="0%"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources>{device}{web}{app}<primitive id="db" class="ocf" provider="test" type="Slow"><operations>
        <op id="db-stop" name="stop" interval="0" timeout="1h"/></operations></primitive></resources>
        <constraints>{places}<rsc_order id="order" first="db" then="app" kind="Optional"/></constraints>
        </configuration><status/></cib>"#
    );
    let agents = agents_with("Slow", SLOW);
    let mut cluster = TestCluster::with_cib(&cib, &["n1"], &["n2", "n3"], Some(agents.path()));
    let runs = |cluster: &TestCluster, id| cluster.runs(id, "n1") || cluster.runs(id, "n2");
    cluster.ok("lockstep resource disable db");
    let stopping = agents.path().join("resource.d/test/n1.stopping");
    cluster.wait_until("the stop has begun", || stopping.exists());

    cluster.local.power_off("n3").unwrap();
    cluster.wait_until("web is recovered", || runs(&cluster, "web"));
    cluster.until("lockstep status | head -n 3 | grep 'app waits for the stop of db on n1, at most 3[0-9]* s more'");
    cluster.ok("lockstep resource restart web");
    cluster.ends("lockstep resource move app n2 --wait --timeout 1", 124, "the stop of db");
    assert!(!runs(&cluster, "app"));

    std::fs::write(agents.path().join("resource.d/test/done"), "").unwrap();
    cluster.wait_until("app is recovered", || runs(&cluster, "app"));
    cluster.ok("lockstep history replay --all");
}
