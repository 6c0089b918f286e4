//! `lockstep check`, and what else tells that a machine could not take over.

use crate::harness::{TestCluster, agents_with, dummy, power};

/// An agent that runs nowhere but on n1, and whose validation fails while a file named after its node exists.
const AGENT: &str = r#"#!/bin/sh
here=${0%/*}/$OCF_RESKEY_CRM_meta_on_node
case $1 in
meta-data) echo '<resource-agent name="Picky"><parameters/><actions><action name="start"/></actions></resource-agent>' ;;
start) touch "$here.runs" ;;
stop) rm -f "$here.runs" ;;
monitor) [ -e "$here.runs" ] || exit 7 ;;
validate-all) [ ! -e "$here.broken" ] || { echo "ocf-exit-reason:the licence is missing" >&2; exit 5; } ;;
esac
"#;

#[test]
fn a_defect_of_the_standby_machine_is_a_warning_until_it_is_fixed_and_moves_nothing() {
    let agents = agents_with("Picky", AGENT);
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources>{}<primitive id="db" class="ocf" provider="test" type="Picky"/></resources><constraints>
        <rsc_location id="home" rsc="db" node="n1" score="100"/><rsc_location id="never" rsc="db" node="n3"
        score="-INFINITY"/></constraints></configuration><status/></cib>"#,
        power("")
    );
    let cluster = TestCluster::with_cib(&cib, &["n1", "n2", "n3"], &[], Some(agents.path()));
    let defect = |node: &str| agents.path().join(format!("resource.d/test/{node}.broken"));
    std::fs::write(defect("n3"), "").unwrap();
    cluster.until("lockstep status --check | grep survives");
    cluster.ends("lockstep check", 0, "survives the loss of any one machine");
    let plans = cluster.ok("lockstep history list");

    std::fs::write(defect("n2"), "").unwrap();
    cluster.ends("lockstep check", 1, "db would not start on n2: the licence is missing");
    cluster.until(&cluster.at(2, "lockstep status | grep 'does not survive the loss of n1'"));
    cluster.ends("lockstep drill --check", 1, "db stays down");
    assert_eq!(cluster.ok("lockstep history list"), plans);

    // Some agents start what they call invalid.
    std::fs::write(defect("n1"), "").unwrap();
    cluster.ends(
        "lockstep check",
        0,
        "db was not checked on n2: its agent finds it valid on no node",
    );
    std::fs::remove_file(defect("n1")).unwrap();
    cluster.ends("lockstep check --node n1", 1, "db would not start on n2");

    std::fs::remove_file(defect("n2")).unwrap();
    cluster.ends("lockstep check --node n2", 0, "survives the loss of any one machine");
    cluster.ends("lockstep check --node n9", 105, "no online node 'n9'");

    // A start disproves the finding, without another check.
    std::fs::write(defect("n2"), "").unwrap();
    cluster.ends("lockstep check", 1, "db would not start on n2");
    cluster.ok("lockstep resource move db n2 --force --wait");
    cluster.until("! lockstep status | grep 'would not start'");
}

#[test]
fn a_service_that_was_found_running_twice_is_a_warning_until_a_cleanup() {
    let cluster = TestCluster::new(&["n1"], &["n2"], &dummy("db", ""));
    let (first, second) = if cluster.runs("db", "n1") { ("n1", "n2") } else { ("n2", "n1") };
    std::fs::create_dir_all(cluster.local.agents_folder(second)).unwrap();
    std::fs::copy(cluster.state_file(first, "db"), cluster.state_file(second, "db")).unwrap();
    cluster.ok(&format!("crm_resource --refresh -r db -N {second}"));
    cluster
        .until(&format!("lockstep status | grep 'db was running twice: it was found on {second}'"));
    cluster.ok("lockstep resource wait");
    cluster.prints("lockstep resource log", "no failures");
    cluster.prints("lockstep status", "was running twice");
    cluster.ok("lockstep resource cleanup db --wait");
    cluster.omits("lockstep status", "was running twice");
}

#[test]
fn a_promotable_service_without_the_notifications_that_its_agent_takes_is_a_warning() {
    let agents = agents_with("Picky", &AGENT.replace(r#"name="start""#, r#"name="notify""#));
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/></nodes><resources>{}<clone id="caches"><meta_attributes id="m">
        <nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="cache" class="ocf" provider="test" type="Picky"/></clone></resources>
        <constraints/></configuration><status/></cib>"#,
        power("")
    );
    let cluster = TestCluster::with_cib(&cib, &["n1"], &[], Some(agents.path()));
    cluster.ends("lockstep check", 1, "cache may not replicate");
    let remedy = "lockstep resource update caches --option notify=true";
    cluster.prints("lockstep status", remedy);
    cluster.ok(remedy);
    cluster.omits("lockstep status", "may not replicate");
}
