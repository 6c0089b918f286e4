//! Changes a device that gives nodes their storage, with the real engine.

use crate::cluster::command::{Command, Lifetime};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{runs_on, upgraded};
use crate::orders::{Outcome, ResultCode, Status, fencing_report};

/// The device runs on n1. `db` and `web` prefer n2, and only `db` needs storage.
fn cib(name: &str, value: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="device" class="stonith" type="fence_scsi">
          <meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes>
          <instance_attributes id="i"><nvpair id="v" name="{name}" value="{value}"/></instance_attributes>
        </primitive>
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
          <meta_attributes id="w"><nvpair id="r" name="requires" value="quorum"/></meta_attributes>
        </primitive></resources><constraints>
        <rsc_location id="a" rsc="device" node="n1" score="100"/><rsc_location id="b" rsc="db" node="n2" score="100"/>
        <rsc_location id="c" rsc="web" node="n2" score="100"/></constraints></configuration><status/></cib>"#
    )
}

fn running(cib: &str) -> Sim {
    let mut sim = upgraded(cib);
    sim.play_but("");
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
    sim
}

#[test]
fn a_change_only_unfences_the_nodes_whose_access_it_concerns() {
    // The engine unfences the node that runs a changed device in any case.
    for (name, before, after, unfenced) in [
        ("devices", "/a", "/a,/b", &["n1", "n2", "n3"][..]),
        ("pcmk_host_map", "n1:1;n2:2;n3:3", "n1:1;n2:2;n3:4", &["n1", "n3"]),
        ("pcmk_host_list", "n1 n2 n3", "n1 n2 n3 n4", &["n1"]),
        ("power_timeout", "10", "20", &["n1"]),
        ("password", "old", "new", &["n1"]),
    ] {
        let mut sim = running(&cib(name, before));
        let earlier = sim.leading().cluster().fencings().iter().count();
        sim.configure_as(&cib(name, after));
        sim.play_but("");
        let latest = sim.leading().cluster().fencings().iter().skip(earlier);
        let mut latest = Vec::from_iter(latest.map(|record| record.target.as_str()));
        latest.sort_unstable();
        assert_eq!(latest, unfenced, "{name}");
    }
}

#[test]
fn a_busy_node_that_cannot_be_unfenced_holds_up_no_service() {
    let mut sim = running(&cib("devices", "/a"));
    sim.configure_as(&cib("devices", "/b"));
    for _ in 0..100 {
        sim.play_failing(|_, it| it.task == "fence" && it.parameter("plug") == Some("n2"));
        sim.pass_time(100);
    }
    assert!(matches!(&runs_on(&sim, "db")[..], [node] if node != "n2"));
    assert_eq!(runs_on(&sim, "web").len(), 1);
    for _ in 0..7 {
        sim.play_but("");
    }
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
}

/// The device `by` fences it.
fn lose_n2(sim: &mut Sim, by: &str) {
    sim.play_but("");
    sim.power_off("n2");
    sim.services.retain(|(node, _)| node != "n2");
    sim.pass_time(5_000);
    let (node, order) = sim.fencing_of("n2").expect("a fencing");
    let report = fencing_report("off", "n2", by);
    sim.end_with(&node, &order, Outcome::new(ResultCode::OK, Status::Done, report));
}

#[test]
fn a_cut_off_does_not_count_once_a_later_plan_may_have_undone_it() {
    let mut sim = running(&cib("devices", "/a"));
    sim.play_but("");
    sim.disconnect(|_, node| node == "n2");
    sim.pass_time(5_000);
    let (fencer, order) = sim.fencing_of("n2").expect("a fencing");
    sim.disconnect(|_, node| node == fencer);
    let report = fencing_report("off", "n2", "device");
    sim.end_with(&fencer, &order, Outcome::new(ResultCode::OK, Status::Done, report));

    (0..3).for_each(|controller| sim.connect(controller, "n2"));
    sim.pass_time(5_000);
    sim.end("n3", &order, 1);
    sim.pass_time(100);
    (0..3).for_each(|controller| sim.connect(controller, &fencer));
    let cluster = sim.leading().cluster();
    let mut fencings = cluster.fencings().iter();
    assert!(fencings.any(|it| it.target == "n2" && it.action == "reboot" && it.succeeded));
    assert!(cluster.may_run_services("n2"));
}

#[test]
fn no_other_device_gives_back_what_a_disabled_one_has_taken() {
    let spare = r#"<primitive id="spare" class="stonith" type="fence_apc"/></resources>"#;
    let enabled = cib("devices", "/a").replace("</resources>", spare);
    let role = r#"<nvpair id="t" name="target-role" value="Stopped"/><nvpair id="p""#;
    let disabled = enabled.replace(r#"<nvpair id="p""#, role);
    for (by, is_let_in) in [("device", false), ("spare", true)] {
        let mut sim = running(&enabled);
        lose_n2(&mut sim, by);
        sim.configure_as(&disabled);
        sim.play_but("");
        sim.boot("n2", 9);
        sim.play_but("");
        assert_eq!(runs_on(&sim, "db").len(), 1, "{by}");
        assert_eq!(runs_on(&sim, "db") == ["n2"], is_let_in, "{by}");
        sim.configure_as(&enabled);
        sim.play_but("");
        assert_eq!(runs_on(&sim, "db"), ["n2"], "{by}");
    }
}

#[test]
fn the_device_that_has_cut_a_node_off_is_not_asked_whether_it_serves_it() {
    let mut sim = running(&cib("devices", "/a"));
    lose_n2(&mut sim, "device");
    sim.play_but("");
    sim.boot("n2", 9);
    for _ in 0..20 {
        sim.play_failing(|_, it| {
            it.task == "fence" && it.parameter("pcmk_host_check") != Some("none")
        });
        sim.pass_time(100);
    }
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
}

#[test]
fn an_attribute_that_selects_other_storage_unfences_its_node() {
    let rule = r#"<rule id="u"><expression id="e" attribute="site" operation="eq" value="b"/></rule><nvpair id="v""#;
    for (site, unfenced) in [("a", &[][..]), ("b", &["n3"])] {
        let mut sim = running(&cib("devices", "/b").replace(r#"<nvpair id="v""#, rule));
        let earlier = sim.leading().cluster().fencings().iter().count();
        let (node, name, value) = ("n3".into(), "site".into(), Some(site.into()));
        sim.commit(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent });
        sim.play_but("");
        let latest = sim.leading().cluster().fencings().iter().skip(earlier);
        assert_eq!(Vec::from_iter(latest.map(|it| it.target.as_str())), unfenced);
    }
}
