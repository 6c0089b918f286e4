//! Fencing when the controller that ordered it or the node that carries it out is lost, and unfencing.

use super::*;
use crate::controller::testing::loops::{runs_on, upgraded};
use crate::orders::Operation;
use crate::policy::Engine;

pub(super) const CIB: &str = r#"<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
    <node id="3" uname="n3"/></nodes><resources><primitive id="power" class="stonith" type="fence_x">
    <instance_attributes id="i"><nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
    </resources><constraints/></configuration><status/></cib>"#;

/// n3 is lost, and n1 is told to fence it.
fn fencing() -> Sim {
    let fence = [cluster_step("stonith", "n3", &[]), step("a_start_0", "n2", &[0])];
    let then = [step("a_start_0", "n2", &[])];
    fencing_with(&[&[], &fence, &then, &[]])
}

fn fencing_with(graphs: &[&[Step]]) -> Sim {
    let mut sim = Sim::new(graphs);
    sim.elect(2);
    sim.configure_as(CIB);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.power_off("n3");
    sim.pass_time(1_100);
    assert_eq!(sim.running_orders(), ["2:1"]);
    sim
}

#[test]
fn the_next_leader_waits_for_whoever_fences_and_believes_him() {
    let mut sim = fencing();
    sim.kill_controller(2);
    sim.elect(1);
    sim.pass_time(5_000);
    assert_eq!(sim.running_orders(), ["2:1"], "not twice");
    sim.end("n1", "2:1", 0);
    assert_eq!(sim.running_orders(), ["2:2"]);
    assert_eq!(sim.leading().cluster().fencings().iter().count(), 1);
}

#[test]
fn elections_do_not_prolong_the_pause_after_a_failed_fencing() {
    let fence = [cluster_step("stonith", "n3", &[])];
    let mut sim = fencing_with(&[&[], &fence, &fence]);
    sim.end("n1", "2:1", 1);
    sim.pass_time(600);
    sim.elect(1);
    assert!(sim.running_orders().is_empty());
    sim.pass_time(600);
    assert_eq!(sim.running_orders(), ["3:1"]);
}

/// Of two machines, the one that was just reset may be the next leader.
#[test]
fn a_new_leader_waits_for_the_only_node_that_can_fence_to_connect() {
    let mut sim = Sim::new(&[&[cluster_step("stonith", "n3", &[])], &[]]);
    sim.elect(0);
    sim.configure_as(&CIB.replace(r#"<node id="2" uname="n2"/>"#, ""));
    ["n1", "n3"].iter().for_each(|node| sim.boot(node, 1));
    sim.disconnect(|controller, node| controller == 2 && node == "n1");
    sim.elect(2);
    assert_eq!(Vec::from_iter(sim.reasons_to_wait()), ["the executor of n1 is not connected"]);
    sim.connect(2, "n1");
    sim.end("n1", "1:1", 0);
    let fencings = sim.leading().cluster().fencings().iter();
    assert_eq!(Vec::from_iter(fencings.map(|fencing| fencing.succeeded)), [true]);
}

#[test]
fn a_fencing_that_fails_after_its_target_has_restarted_is_not_held_against_it() {
    let mut sim = fencing();
    sim.boot("n3", 2);
    sim.end("n1", "2:1", 1);
    assert_eq!(sim.leading().cluster().failed_fencings().len(), 0);
}

/// The device's action is unknown then. So it is ordered again, and nothing is recovered before.
#[test]
fn fencing_that_was_lost_track_of_is_not_taken_for_done() {
    let fence = [cluster_step("stonith", "n3", &[]), step("a_start_0", "n2", &[0])];
    let mut sim = fencing_with(&[&[], &fence, &fence, &[step("a_start_0", "n2", &[])]]);
    sim.kill_controller(2);
    sim.power_off("n1");
    sim.elect(1);
    sim.pass_time(5_000);
    assert!(sim.runs("fence") && !sim.runs("start"));
    sim.end("n2", "2:1", 0);
    assert!(sim.runs("start"));
    sim.assert_equal_states();
}

/// One that is cut off its disks only hears of it, and ends.
#[test]
fn a_process_that_survives_its_fencing_never_joins_again() {
    let fence = [cluster_step("stonith", "n3", &[])];
    let mut sim = Sim::new(&[&fence, &[]]);
    sim.elect(0);
    sim.configure_as(CIB);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.end("n1", "1:1", 0);
    let is_online = |sim: &Sim| sim.leading().cluster().nodes()["n3"].online;
    sim.pass_time(60_000);
    assert!(!is_online(&sim));
    sim.boot("n3", 2);
    assert!(is_online(&sim));
}

/// Another node would register itself with the disk, and the target would run without it.
fn with_unfencing() -> Sim {
    let cib = CIB.replace(
        "<instance_attributes",
        r#"<meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes>
        <instance_attributes"#,
    );
    let disk = r#"<clone id="disks"><primitive id="disk" class="ocf" provider="x" type="y"/></clone></resources>"#;
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(&cib.replace("</resources>", disk));
    sim.upgrade();
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim
}

#[test]
fn a_node_that_returns_after_a_failed_fencing_is_unfenced_again() {
    let mut sim = with_unfencing();
    sim.play();
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(1_100);
    let (by, order) = sim.fencing_of("n3").expect("it is fenced");
    (0..3).for_each(|controller| sim.connect(controller, "n3"));
    sim.end_with(&by, &order, Outcome::new(ResultCode(1), Status::Timeout, ""));
    sim.pass_time(1_100);
    sim.play();
    let latest = sim.leading().cluster().fencings().iter().next_back().unwrap().clone();
    assert_eq!((&*latest.target, &*latest.action, latest.succeeded), ("n3", "on", true));
}

#[test]
fn a_node_that_returns_after_a_fencing_without_a_result_is_unfenced_again() {
    let mut sim = with_unfencing();
    sim.play();
    let unfencings = |sim: &Sim| {
        let all = sim.leading().cluster().fencings().iter();
        all.filter(|it| (&*it.target, &*it.action, it.succeeded) == ("n3", "on", true)).count()
    };
    let before = unfencings(&sim);
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(1_100);
    let (by, _) = sim.fencing_of("n3").expect("it is fenced");
    (0..3).for_each(|controller| sim.connect(controller, "n3"));
    sim.power_off(&by);
    for _ in 0..3 {
        sim.pass_time(1_100);
        sim.play();
    }
    assert_eq!(unfencings(&sim), before, "the device may still act");
    for _ in 0..180 {
        sim.pass_time(1_000);
        sim.play();
    }
    assert_eq!(unfencings(&sim), before + 1);
}

/// db runs on n1, and web on n3.
fn with_services() -> Sim {
    let services = r#"<primitive id="db" class="ocf" provider="x" type="y"/><primitive id="web" class="ocf" provider="x" type="y">
        <meta_attributes id="wm"><nvpair id="wi" name="is-managed" value="true"/></meta_attributes></primitive></resources>"#;
    let places = r#"<constraints><rsc_location id="d" rsc="db" node="n1" score="100"/>
        <rsc_location id="w" rsc="web" node="n3" score="100"/></constraints>"#;
    let mut sim = with_unfencing();
    let cib = sim.leading().cluster().cib().to_xml();
    sim.configure_as(&cib.replace("</resources>", services).replace("<constraints/>", places));
    sim.play();
    sim
}

#[test]
fn a_node_that_cannot_be_unfenced_holds_up_no_other_one() {
    let mut sim = with_services();
    sim.power_off("n3");
    sim.pass_time(1_100);
    sim.play();
    sim.boot("n3", 2);
    let pass = |sim: &mut Sim| {
        for _ in 0..5 {
            sim.play_failing(|_, it| it.parameter("action") == Some("on"));
            sim.pass_time(1_000);
        }
    };
    pass(&mut sim);
    assert_eq!(runs_on(&sim, "web").len(), 1, "it prefers n3");
    sim.propose(Command::Fail { node: "n1".into(), resource: "db".into() });
    pass(&mut sim);
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    sim.pass_time(60_000);
    sim.play();
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    sim.assert_equal_states();
}

#[test]
fn a_node_without_a_device_for_its_unfencing_holds_up_no_other_one() {
    let provides = r#"<nvpair id="p" name="provides""#;
    let disabled = format!(r#"<nvpair id="t" name="target-role" value="Stopped"/>{provides}"#);
    for (old, new) in [(provides, disabled.as_str()), ("n1 n2 n3", "n1 n2")] {
        let mut sim = with_services();
        sim.power_off("n3");
        sim.pass_time(1_100);
        sim.play();
        let cib = sim.leading().cluster().cib().to_xml();
        assert!(cib.contains(old), "{cib}");
        sim.configure_as(&cib.replace(old, new));
        sim.play();
        sim.boot("n3", 2);
        let pass = |sim: &mut Sim, seconds| {
            for _ in 0..seconds {
                sim.pass_time(1_000);
                sim.play();
            }
        };
        pass(&mut sim, 5);
        assert_eq!(runs_on(&sim, "web").len(), 1, "{new}");
        assert_ne!(runs_on(&sim, "web"), ["n3"], "{new}");
        sim.configure_as(&cib);
        pass(&mut sim, 60);
        assert_eq!(runs_on(&sim, "web"), ["n3"], "{new}");
    }
}

#[test]
fn a_node_with_a_service_is_not_fenced_while_it_may_still_be_unfenced() {
    let mut sim = with_services();
    let cib = sim.leading().cluster().cib().to_xml();
    sim.configure_as(
        &cib.replace(r#"name="is-managed" value="true""#, r#"name="is-managed" value="false""#),
    );
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(1_100);
    let (by, order) = sim.fencing_of("n3").expect("it is fenced");
    sim.end(&by, &order, 1);
    (0..3).for_each(|controller| sim.connect(controller, "n3"));
    sim.pass_time(1_100);
    while sim.play_one_but("n3") {}
    sim.pass_time(200);
    assert_eq!(sim.fencing_of("n3").expect("it is being unfenced").0, "n3");
    sim.disconnect(|_, node| node == "n3");
    let is_off =
        |_: &str, it: &Operation| it.task == "fence" && it.parameter("action") != Some("on");
    let is_fenced = |sim: &Sim| sim.find_agent(is_off).is_some();
    sim.pass_time(55_000);
    assert!(!is_fenced(&sim));
    sim.pass_time(10_000);
    assert!(is_fenced(&sim));
}

#[test]
fn an_unfencing_waits_while_a_slow_device_may_still_act() {
    let mut sim = with_unfencing();
    sim.play();
    sim.power_off("n3");
    sim.pass_time(9_000);
    sim.play();
    sim.boot("n3", 2);
    while sim.play_one_but("n3") {}
    sim.elect(1);
    sim.pass_time(5_000);
    assert_eq!(sim.fencing_of("n3"), None);
    sim.pass_time(5_000);
    assert!(sim.fencing_of("n3").is_some());
}

#[test]
fn no_other_node_takes_over_the_unfencing_of_a_silent_one() {
    let mut sim = with_unfencing();
    while sim.play_one_but("n3") {}
    let ordered = sim.fencing_of("n3").expect("it is unfenced");
    assert_eq!(ordered.0, "n3");
    sim.disconnect(|_, node| node == "n3");
    for leader in [0, 1] {
        sim.elect(leader);
        sim.pass_time(200);
        assert!(sim.leading().under_way().all(|(key, _)| key.to_string() != ordered.1));
        assert!(sim.reasons_to_wait().contains("the executor of n3 is not connected"));
    }
}

#[test]
fn a_node_that_only_itself_can_unfence_is_asked_again() {
    let mut sim = with_unfencing();
    let fails = |sim: &mut Sim, outcome: Outcome| {
        while sim.play_one_but("n2") {}
        let (by, order) = sim.fencing_of("n2").expect("it is unfenced");
        sim.end_with(&by, &order, outcome);
        while sim.play_one_but("n2") {}
        by
    };
    let no_disk = || Outcome::new(ResultCode(1), Status::Done, "no disk");
    assert_eq!(fails(&mut sim, no_disk()), "n2");
    sim.pass_time(1_100);
    let refused = Outcome::not_supported("only n2 itself can do that");
    assert_ne!(fails(&mut sim, refused), "n2", "the agent may work from there");
    for _ in 0..5 {
        assert_eq!(fails(&mut sim, no_disk()), "n2");
        sim.pass_time(60_000);
    }
    assert_eq!(fails(&mut sim, Outcome::new(ResultCode::OK, Status::Done, "")), "n2");
    assert_eq!(sim.leading().cluster().failed_fencings().len(), 0);
}

#[test]
fn no_limit_holds_back_a_fencing() {
    let mut plan = graph(&["n2", "n3"].map(|node| cluster_step("stonith", node, &[])));
    plan.attributes.batch_limit = "1".into();
    let mut sim = Sim::with(vec![Scripted::new(vec![plan]) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(CIB);
    ["n1", "n2", "n3"].iter().for_each(|node| sim.boot(node, 1));
    assert_eq!(sim.leading().under_way().count(), 2);
}

#[test]
fn a_fenced_node_is_not_a_member() {
    let mut sim = upgraded(CIB);
    sim.play_but("");
    sim.power_off("n2");
    sim.play_but("");
    assert_eq!(sim.fenced, ["n2"]);
    let members = crate::cluster::status::members(sim.leading().cluster().cib());
    assert_eq!(Vec::from_iter(members), ["n1", "n3"]);
}

#[test]
fn a_leader_leaves_its_own_fencing_to_its_successor_but_not_for_long() {
    for is_succeeded in [true, false] {
        let mut sim = Sim::machines(3);
        sim.configure_as(CIB);
        sim.run(2_000);
        let leader = sim.leader.unwrap();
        let own = format!("n{}", leader + 1);
        let nodes = BTreeSet::from(["n1", "n2", "n3"].map(str::to_owned));
        sim.deliver(leader, Input::Answering { nodes });
        let (name, value) = ("terminate".to_owned(), Some("true".to_owned()));
        sim.propose(Command::SetAttribute {
            node: own.clone(),
            name,
            value,
            lifetime: Lifetime::Transient,
        });
        assert_eq!(sim.fencing_of(&own), None);
        if is_succeeded {
            sim.elect((leader + 1) % 3);
        } else {
            sim.pass_time(1_000);
        }
        assert!(sim.fencing_of(&own).is_some());
    }
}

#[test]
fn a_node_completes_a_fencing_before_it_leaves() {
    let mut sim = fencing_with(&[
        &[],
        &[cluster_step("stonith", "n3", &[]), cluster_step("do_shutdown", "n1", &[])],
        &[],
    ]);
    assert_eq!(Vec::from_iter(sim.reasons_to_wait()), ["n1 has other actions to carry out first"]);
    sim.end("n1", "2:1", 0);
    assert!(sim.dispatched.iter().any(|(_, order)| order.to_string() == "2:2"));
}
