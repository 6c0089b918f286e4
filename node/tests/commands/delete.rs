//! Commands that have to stop a resource first.

use crate::harness::{TestCluster, dummy};

#[test]
fn a_resource_is_stopped_in_order_before_it_is_deleted() {
    let started = r#"<meta_attributes id="m"><nvpair id="m-r" name="target-role" value="Started"/></meta_attributes>"#;
    let group = format!(r#"<group id="shop">{}{}</group>"#, dummy("db", started), dummy("web", ""));
    let cluster = TestCluster::new(&["n1"], &[], &group);
    cluster.ends("lockstep resource delete shop", 107, "--force");
    cluster.ends("lockstep resource delete shop --force", 0, "shop is deleted");
    assert!(!cluster.runs("db", "n1") && !cluster.runs("web", "n1"));
    // The plan with the stops still had the definitions.
    cluster.ok("for plan in $(seq 20); do lockstep history input $plan; done | grep 'target-role.*Stopped'");
}

#[test]
fn a_resource_that_does_not_stop_is_neither_deleted_nor_called_restarted() {
    let cluster = TestCluster::new(&["n1"], &[], &dummy("db", ""));
    cluster.ok("lockstep resource unmanage db");
    cluster.ends("lockstep resource delete db --force", 107, "not managed");
    cluster.ok("lockstep resource manage db && lockstep option set maintenance-mode=true --wait");
    cluster.ends("lockstep resource restart db", 1, "db did not stop");
    cluster.ends("lockstep resource delete db --force", 1, "db was not deleted");
    cluster.ok("lockstep resource show db");
    assert!(cluster.runs("db", "n1"));
}
