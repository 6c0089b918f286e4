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

#[test]
fn a_service_in_maintenance_can_leave_the_cluster_while_it_runs() {
    let resources = format!(
        r#"<group id="shop">{}{}</group><clone id="caches">{}</clone>{}"#,
        dummy("db", ""),
        dummy("web", ""),
        dummy("cache", ""),
        dummy("mail", "")
    );
    let cluster = TestCluster::new(&["n1"], &[], &resources);
    cluster.ends(
        "lockstep resource delete shop --keep-running",
        107,
        "lockstep node maintenance n1",
    );
    cluster.ok("lockstep node maintenance n1");
    for id in ["shop", "mail"] {
        cluster.ends(
            &format!("lockstep resource delete {id} --keep-running"),
            0,
            &format!("{id} is deleted"),
        );
    }
    cluster.ok("cibadmin --delete --xml-text '<clone id=\"caches\"/>' && lockstep resource wait; lockstep resource refresh caches");
    cluster.ok("lockstep node ready n1 --wait");
    assert!(["db", "web", "cache", "mail"].iter().all(|id| cluster.runs(id, "n1")));
    cluster.ends("lockstep resource refresh shop", 105, "shop");
}

#[test]
fn services_whose_ids_are_changed_are_back_without_waiting_for_a_monitor() {
    let cluster = TestCluster::new(&["n1"], &[], &dummy("base", ""));
    for (id, file) in [("disk", "first"), ("db", "second")] {
        cluster.ok(&format!(
            "lockstep resource create {id} ocf:lockstep:Dummy state=$PWD/{file} --op monitor.interval=1h --group shop --wait"
        ));
    }
    let change = |script: &str| {
        cluster.ok(&format!("lockstep config export | sed '{script}' > new.xml && lockstep config replace new.xml --force"));
    };
    let unforced =
        r#"lockstep config export | sed 's/"disk/"volume/g' | lockstep config replace -"#;
    cluster.ends(unforced, 107, "lockstep resource rename disk volume");
    change(r#"s/"disk/"volume/g; s/"db/"pg/g"#);
    cluster.ok("lockstep resource wait shop && test -e first -a -e second");
    cluster.prints("lockstep status", "All is well");

    // The stop of pg comes after the probe of the new first member, and before the stop of the old one.
    change(r#"s/"volume/"store/g"#);
    cluster.until("cibadmin -Q | grep -q store_start_0 && test -e first -a -e second");
}
