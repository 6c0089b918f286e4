//! Names of nodes and attributes, as operators and agents give them.

use crate::harness::{TestCluster, dummy, power};

#[test]
fn a_node_may_be_named_in_any_case() {
    let cluster = TestCluster::new(&["DB1"], &["DB2"], &(power("") + &dummy("pg", "")));
    for (line, says) in [
        ("crm_attribute -l reboot -N db1 -n pgsql-status -v STOP", ""),
        ("crm_attribute -l reboot -N db1 -n pgsql-status -G -q", "STOP"),
        (
            "attrd_updater -N db1 -n ping -U 5 && attrd_updater -N db1 -n ping -Q",
            r#"host="DB1" value="5""#,
        ),
        ("crm_standby -N db2 -v on && crm_standby -N Db2 -G", "value=on"),
        ("lockstep node online db2", "node DB2"),
        ("crm_failcount -N db1 -r pg -D", "on DB1"),
        ("crm_resource --ban -r pg -N db1", "cli-ban-pg-on-DB1"),
        ("crm_resource --clear -r pg -N db1", "cli-ban-pg-on-DB1"),
        ("crm_resource --cleanup -r pg -N db1", "on DB1"),
        ("crmadmin -S db1", "on DB1"),
        ("lockstep resource move pg db2 --force --wait", "prefers DB2"),
        ("lockstep resource restart pg db2", "restarted on DB2"),
        ("lockstep resource cleanup --node db2", ""),
        ("lockstep resource clear pg db2", "removed cli-prefer-pg"),
        ("lockstep constraint location pg db1", "location-pg-DB1"),
        ("lockstep node attribute set db2 rack 7 && lockstep node attribute get db2 rack", "7"),
        ("lockstep node standby db2 --wait", "node DB2"),
        ("lockstep node maintenance db2 && lockstep node ready db2", "node DB2 is managed"),
        ("lockstep drill --what db2", "DB2"),
        ("stonith_admin --fence db2 && stonith_admin --last db2", "DB2 last fenced"),
        ("lockstep node confirm-down db2 --force", "node DB2"),
        ("lockstep node shutdown db2", "node DB2 is already offline"),
    ] {
        cluster.ends(line, 0, says);
    }
}

#[test]
fn no_name_of_an_attribute_blocks_changes_of_the_configuration() {
    let cluster = TestCluster::new(&["n1"], &[], &dummy("db", ""));
    for name in ["a/b", "a b", "a.b", "master-pg:0"] {
        cluster.ok(&format!("crm_attribute -N n1 -n '{name}' -v 1"));
    }
    cluster.ok("lockstep resource disable db && lockstep resource enable db");
}

#[test]
fn the_last_command_of_crm_node_counts() {
    let cluster = TestCluster::new(&["n1"], &["n2"], "");
    cluster.ok("lockstep node shutdown n2 --wait");
    assert_eq!(cluster.ok("crm_node -l -p"), "n1\n");
    assert_eq!(cluster.ok("crm_node -p -l"), "1 n1 member\n2 n2 lost\n");
}
