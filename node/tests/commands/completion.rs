//! Resources that are configured without operations.

use crate::harness::{TestCluster, agents_with, power};

/// Each call notes its timeout beside the agent. The resource `job` leaves nothing that a monitor could find.
const AGENT: &str = r#"#!/bin/sh
here=${0%/*}
state=$here/$OCF_RESOURCE_INSTANCE.$OCF_RESKEY_CRM_meta_on_node
echo "$1 $OCF_RESOURCE_INSTANCE $OCF_RESKEY_CRM_meta_timeout" >>"$here/calls"
case $1 in
start) [ "$OCF_RESOURCE_INSTANCE" = job ] || touch "$state" ;;
stop) rm -f "$state" ;;
monitor) [ -e "$state" ] || exit 7 ;;
meta-data) echo '<resource-agent name="Bare"><parameters/><actions><action name="start" timeout="90s"/>
    <action name="stop" timeout="2min"/><action name="monitor" interval="1s"/></actions></resource-agent>' ;;
esac
"#;

#[test]
fn a_bare_resource_gets_its_agents_timeouts_and_monitor_and_a_one_shot_action_runs_once() {
    let bare = |id| format!(r#"<primitive id="{id}" class="ocf" provider="test" type="Bare"/>"#);
    let resources = [power(""), bare("db"), bare("job")].concat();
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/></nodes><resources>{resources}</resources><constraints/></configuration><status/></cib>"#
    );
    let agents = agents_with("Bare", AGENT);
    let cluster = TestCluster::with_cib(&cib, &["n1"], &[], Some(agents.path()));
    let file = |name: &str| agents.path().join("resource.d/test").join(name);
    let calls = |call: &str| {
        std::fs::read_to_string(file("calls")).unwrap_or_default().matches(call).count()
    };
    cluster.until("lockstep status | grep 'job may not run on n1'");
    cluster.wait_until("db is monitored", || calls("monitor db") > 2);

    std::fs::remove_file(file("db.n1")).unwrap();
    cluster.wait_until("db is recovered", || file("db.n1").exists());
    assert_eq!(["start db 90000", "stop db 120000", "start job"].map(calls), [2, 1, 1]);

    cluster.ok("lockstep resource update job --op monitor.enabled=false --wait");
    cluster.omits("lockstep status", "may not run");
    cluster.omits("cibadmin --query --scope configuration", "timeout");
    assert_eq!(calls("start job"), 1);

    cluster.ok(&format!("sed -i s/2min/3min/ {}", file("Bare").display()));
    cluster.ok("lockstep resource refresh db --wait && lockstep resource disable db --wait");
    assert_eq!(calls("stop db 180000"), 1);
}
