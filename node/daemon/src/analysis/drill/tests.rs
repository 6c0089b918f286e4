//! Drills that depend on more than the engine: half-broken machines, corrections of its input, and a lost quorum.

use lockstep_engine::parse::Limits;
use lockstep_model::cluster::nodes::unsteady::UNWRITABLE;
use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::reserve::Drilled;
use super::*;

const NOW: Timestamp = Timestamp::utc(1_800_000_000);

/// `db` runs on n1, and could run on the worker n4. `web` runs there, and could run anywhere.
fn settled() -> Sandbox {
    baseline("", DrillConditions::default()).sandbox
}

/// The same with further resources.
fn baseline(resources: &str, conditions: DrillConditions) -> Baseline {
    let nodes = String::from_iter((1..=4).map(|n| format!("<node id='{n}' uname='n{n}'/>")));
    let text = format!(
        "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>
        <nodes>{nodes}</nodes><resources><primitive id='power' class='stonith' type='fence_test'/>
        <primitive id='db' class='ocf' provider='test' type='Agent'>
          <meta_attributes id='m'><nvpair id='m1' name='is-managed' value='yes'/></meta_attributes>
          <operations><op id='op' name='monitor' interval='5s'/></operations></primitive>
        <primitive id='web' class='ocf' provider='test' type='Agent'/>{resources}</resources><constraints>
        <rsc_location id='l1' rsc='db' node='n1' score='1'/><rsc_location id='l2' rsc='db' node='n2' score='-INFINITY'/>
        <rsc_location id='l3' rsc='db' node='n3' score='-INFINITY'/><rsc_location id='l4' rsc='web' node='n4' score='1'/>
        </constraints></configuration><status/></cib>"
    );
    Baseline::new(parse(&text), NOW, conditions).unwrap()
}

fn parse(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

/// The machines whose loss is not survived, if these controllers do not hear the worker.
fn fatal(sandbox: &Sandbox, deaf: &[&str]) -> Vec<String> {
    let conditions = DrillConditions {
        voters: ["n1", "n2", "n3"].map(str::to_owned).into(),
        unheard: deaf.iter().map(|node| ((*node).to_owned(), ["n4".to_owned()].into())).collect(),
        ..DrillConditions::default()
    };
    let drilled = Drilled::play(sandbox.cluster().cib().clone(), NOW, conditions).unwrap().unwrap();
    drilled.reserve.machines.into_iter().filter(|it| !it.survived).map(|it| it.node).collect()
}

#[test]
fn a_node_is_lost_with_the_last_controller_that_hears_it() {
    let sandbox = settled();
    assert_eq!(fatal(&sandbox, &["n2"]), [""; 0]);
    assert_eq!(fatal(&sandbox, &["n1", "n2"]), [""; 0], "no service needs both n3 and n4");
    assert_eq!(fatal(&sandbox, &["n2", "n3"]), ["n1"]);
}

#[test]
fn a_busy_node_with_a_bad_disk_is_no_reserve() {
    let mut sandbox = settled();
    sandbox.set_attribute("n4", UNWRITABLE, Some("true"));
    assert_eq!(fatal(&sandbox, &[]), ["n1"]);
}

#[test]
fn an_unmanaged_service_may_still_work_after_a_failed_monitor() {
    for code in [ResultCode::NOT_RUNNING, ResultCode::UNKNOWN_ERROR] {
        let mut sandbox = settled();
        sandbox.configure(&parse(&sandbox.cluster().cib().to_xml().replace("\"yes\"", "\"no\"")));
        sandbox.observe("n1", "db", 5_000, Outcome::new(code, Status::Done, ""));
        assert_eq!(fatal(&sandbox, &[]), ["n1"], "{code:?}");
    }
}

fn play(baseline: &Baseline, what: &str) -> Drill {
    baseline.play(&baseline.scenario(what).unwrap()).unwrap()
}

#[test]
fn a_worker_follows_the_policy_without_a_quorum() {
    let voters = ["n1", "n2", "n3"].map(str::to_owned).into();
    let drill = play(&baseline("", DrillConditions { voters, ..Default::default() }), "n2,n3");
    assert_eq!(Vec::from_iter(drill.lost.iter().map(|it| &it.service)), ["db", "web"]);
}

#[test]
fn a_primary_that_would_come_back_empty_gives_way_to_a_replica() {
    let redis = "<clone id='caches'>
        <meta_attributes id='p'><nvpair id='p1' name='promotable' value='true'/></meta_attributes>
        <primitive id='cache' class='ocf' provider='heartbeat' type='redis'><operations>
        <op id='c' name='monitor' interval='5s' role='Promoted'/></operations></primitive></clone>";
    let baseline = baseline(redis, DrillConditions::default());
    let (primary, _) = baseline.services.named("cache").unwrap().main_instance().unwrap();
    let drill = play(&baseline, "service:cache");
    assert_ne!(drill.interrupted[0].node, *primary, "{drill:?}");
}

#[test]
fn a_lost_guest_is_looked_for_and_does_not_wait_for_other_services() {
    let guest =
        "<primitive id='vm' class='ocf' provider='test' type='Agent'><meta_attributes id='v'>
        <nvpair id='v1' name='allow-migrate' value='true'/></meta_attributes></primitive>";
    let operations_ms = [("web_start_0", 15_000), ("vm_monitor_0", 700), ("vm_start_0", 1_000)];
    let operations_ms = operations_ms.map(|(key, ms)| (key.to_owned(), ms)).into();
    let conditions = DrillConditions { operations_ms, ..DrillConditions::default() };
    let mut cib = baseline(guest, conditions.clone()).cib().clone();
    lockstep_model::edit::constrain::locate(&mut cib, "vm", "n4", "100");
    let drill = play(&Baseline::new(cib, NOW, conditions).unwrap(), "n4");
    let [vm, web] = &drill.interrupted[..] else { panic!("{drill:?}") };
    assert_eq!([&vm.service, &web.service], ["vm", "web"]);
    assert!(vm.phases.iter().any(|it| it.task == "check" && it.ms >= 700), "{drill:?}");
}
