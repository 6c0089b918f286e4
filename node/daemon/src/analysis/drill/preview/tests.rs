//! Previews of operations on clusters that are well, sick or busy.

use lockstep_engine::parse::Limits;
use lockstep_model::cluster::attributes;
use lockstep_model::cluster::command::{Cleanup, Lifetime};
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::operation::{NodeState, Operation, Relocation};

use super::*;
use crate::analysis::assessment::{Assessment, Drilled, Knowledge};
use crate::analysis::problems::Past;
use crate::analysis::rollout;
use crate::api::types::RestartProgress;

const NOW: Timestamp = Timestamp::utc(1_800_000_000);

/// The group `web` and the guest `vm` are on n2, `cache` is on n1, and the primary of `db` on n3.
fn settled(constraints: &str) -> Document {
    let agent = "class='ocf' provider='test' type='Agent'";
    let node = |n| {
        format!(
            "<node id='{n}' uname='n{n}'><instance_attributes id='a{n}'>
            <nvpair id='s{n}' name='master-db' value='{n}'/></instance_attributes></node>"
        )
    };
    let text = format!(
        "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>
        <nodes>{}{}{}</nodes><resources>
        <primitive id='power' class='stonith' type='fence_test'/>
        <primitive id='cache' {agent}/>
        <group id='web'><primitive id='address' {agent}/><primitive id='server' {agent}/></group>
        <primitive id='vm' {agent}><meta_attributes id='m'><nvpair id='m1' name='allow-migrate' value='true'/></meta_attributes></primitive>
        <clone id='dbs'><meta_attributes id='p'><nvpair id='p1' name='promotable' value='true'/></meta_attributes>
          <primitive id='db' {agent}/></clone>
        </resources><constraints>
        <rsc_location id='l1' rsc='cache' node='n1' score='1'/><rsc_location id='l2' rsc='web' node='n2' score='1'/>
        <rsc_location id='l3' rsc='vm' node='n2' score='1'/>{constraints}
        </constraints></configuration><status/></cib>",
        node(1), node(2), node(3)
    );
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    Baseline::new(cib, NOW, DrillConditions::default()).unwrap().cib().clone()
}

fn lose(cib: &Document, node: &str) -> Document {
    let mut baseline = Baseline::unsettled(cib.clone(), NOW, DrillConditions::default()).unwrap();
    baseline.sandbox.lose(node);
    baseline.cib().clone()
}

/// Adds XML to the element with this id or name.
fn add(cib: &Document, id: &str, xml: &str) -> Document {
    let (mut cib, part) =
        (cib.clone(), Document::parse(xml.as_bytes(), &Limits::default()).unwrap());
    let owner = cib.descendants(cib.root()).find(|e| cib.id(*e) == Some(id) || cib.name(*e) == id);
    cib.copy_from(&part, part.root(), owner.unwrap());
    cib
}

fn unfenced(node: &str) -> DrillConditions {
    let failed_fencings = [(node.to_owned(), "board: no answer".to_owned())].into();
    DrillConditions { failed_fencings, ..DrillConditions::default() }
}

fn lines(preview: &Preview) -> Vec<String> {
    let line = |effect: &Consequence| {
        let remark = effect.remark.replace(effect.outage.as_deref().unwrap_or("-"), "away");
        format!("{}: {} ({remark})", effect.subject, effect.what)
    };
    preview.effects.iter().map(line).collect()
}

fn of(operation: &Operation, cib: &Document, conditions: &DrillConditions) -> Vec<String> {
    let (steps, mut begun) = (operation.steps(cib, NOW).unwrap(), cib.clone());
    steps.first().apply(&mut begun, NOW).unwrap();
    lines(&preview_steps([cib, &begun], &steps, NOW, conditions).unwrap())
}

fn move_to(resource: &str, node: &str) -> Operation {
    Operation::Move { relocation: Relocation::new(resource, Some(node)), force: false }
}

#[test]
fn a_move_restarts_or_migrates() {
    let (cib, mut conditions) = (settled(""), DrillConditions::default());
    assert_eq!(
        of(&move_to("server", "n1"), &cib, &conditions),
        ["group web: restarts, n2 → n1 (away)"]
    );
    assert_eq!(of(&move_to("vm", "n1"), &cib, &conditions), ["vm: migrates live, n2 → n1 ()"]);
    conditions.operations_ms.insert("vm_migrate_to_0".into(), 12_000);
    assert_eq!(
        of(&move_to("vm", "n1"), &cib, &conditions),
        ["vm: migrates live, n2 → n1 (in about 12 s)"]
    );
}

#[test]
fn a_service_that_is_moved_stays_down_until_a_lost_machine_is_fenced() {
    let (cib, conditions) = (lose(&settled(""), "n3"), unfenced("n3"));
    let told = of(&move_to("web", "n1"), &cib, &conditions);
    assert_eq!(told, ["group web: stops on n2 (stays down until n3 is fenced)"]);
}

#[test]
fn a_node_that_cannot_be_unfenced_holds_up_no_start() {
    let device = "<meta_attributes id='u'><nvpair id='u1' name='provides' value='unfencing'/></meta_attributes>";
    let cib =
        add(&settled("<rsc_location id='l4' rsc='web' node='n3' score='5'/>"), "power", device);
    let mut baseline = Baseline::new(cib, NOW, DrillConditions::default()).unwrap();
    baseline.sandbox.confirm_down("n3");
    let mut baseline =
        Baseline::new(baseline.cib().clone(), NOW, DrillConditions::default()).unwrap();
    baseline.sandbox.boot("n3");

    let state = NodeState::Standby(Lifetime::Permanent);
    let standby = Operation::Switch { nodes: vec!["n1".into()], state };
    let told = of(&standby, baseline.cib(), &unfenced("n3"));
    assert!(told.contains(&"cache: restarts, n1 → n2 (away)".into()), "{told:?}");
    assert!(!told.iter().any(|line| line.contains("web") || line.contains("n3")), "{told:?}");
}

#[test]
fn nothing_stops_while_pacemaker_still_runs_a_node() {
    let mut cib = settled("");
    status::pacemaker::mark(&mut cib, &["n3".to_owned()]);
    assert_eq!(of(&Operation::Stop("cache".into()), &cib, &DrillConditions::default()), [""; 0]);
}

#[test]
fn a_service_that_no_probe_may_look_for_stays_after_a_refresh() {
    let mut cib = settled("");
    edit::option::set(&mut cib, "enable-startup-probes", "false");
    edit::defaults::set(&mut cib, "resource-stickiness", "100");
    edit::constrain::locate(&mut cib, "cache", "n2", "10");
    let resource = Some("cache".to_owned());
    let refresh = Operation::CleanUp(Cleanup { resource, everything: true, ..Cleanup::default() });
    assert_eq!(of(&refresh, &cib, &DrillConditions::default()), [""; 0]);
}

#[test]
fn a_changed_fence_device_is_tried_again() {
    let before = lose(&settled(""), "n3");
    let after = before.to_xml().replace("fence_test", "fence_other");
    let after = Document::parse(after.as_bytes(), &Limits::default()).unwrap();
    let preview = preview([&before, &after], None, NOW, &unfenced("n3")).unwrap();
    assert!(lines(&preview).contains(&"db: promoted on n2 ()".into()), "{preview:?}");
    assert!(preview.assumptions.contains(&"the changed fence devices can fence n3".into()));
}

#[test]
fn a_change_is_only_the_cause_of_a_fencing_that_is_not_due_anyway() {
    let lost = lose(&settled(""), "n3");
    let with = |edit: &dyn Fn(&mut Document)| {
        let mut cib = lost.clone();
        edit(&mut cib);
        cib
    };
    let maintained = with(&|cib| edit::option::set(cib, "maintenance-mode", "true"));
    let disabled = with(&|cib| edit::option::set(cib, "fencing-enabled", "false"));
    let without_device =
        with(&|cib| drop(edit::delete(cib, edit::resource(cib, "power").unwrap())));
    let corrected =
        with(&|cib| cib.set_attr(edit::resource(cib, "power").unwrap(), "type", "fence_other"));
    for conditions in [DrillConditions::default(), unfenced("n3")] {
        let caused = |cibs| preview(cibs, None, NOW, &conditions).unwrap().caused_fencings;
        assert_eq!(caused([&maintained, &lost]), ["n3"]);
        assert_eq!(caused([&disabled, &lost]), ["n3"]);
        assert_eq!(caused([&lost, &corrected]), [""; 0]);
        assert_eq!(caused([&without_device, &lost]), [""; 0]);
    }
}

#[test]
fn a_fencing_that_waits_behind_a_failed_one_is_due_anyway() {
    let mut before = lose(&lose(&settled(""), "n2"), "n3");
    edit::option::set(&mut before, "concurrent-fencing", "false");
    let mut after = before.clone();
    after.set_attr(edit::resource(&before, "power").unwrap(), "type", "fence_other");
    for node in ["n2", "n3"] {
        let conditions = DrillConditions { voters: ["n1".to_owned()].into(), ..unfenced(node) };
        let preview = preview([&before, &after], None, NOW, &conditions).unwrap();
        assert_eq!((preview.fenced.len(), preview.caused_fencings.len()), (2, 0));
    }
}

#[test]
fn replicas_without_a_score_get_no_primary() {
    let ban = "<rsc_location id='b' rsc='dbs' role='Promoted' score='-INFINITY' node='n3'/>";
    let bans = ["n1", "n2", "n3"]
        .map(|node| ban.replace("n3", node).replace("'b'", &format!("'b{node}'")));
    let mut cib = settled(&bans.concat());
    for node in ["n1", "n2", "n3"] {
        edit::constrain::remove(&mut cib, &format!("b{node}"));
        attributes::set_permanent(&mut cib, node, "master-db", None);
    }
    let told = of(&Operation::Stop("cache".into()), &cib, &DrillConditions::default());
    assert_eq!(told, ["cache: stops on n1 (stays down)"]);
}

#[test]
fn a_confirmation_releases_what_has_waited_for_the_fencing() {
    let before = lose(&settled(""), "n3");
    let mut after = before.clone();
    status::node_left(&mut after, "3", "n3", true);
    let told = lines(&preview([&before, &after], None, NOW, &unfenced("n3")).unwrap());
    assert_eq!(told, ["db: promoted on n2 ()"]);
}

#[test]
fn a_deletion_first_stops_what_depends_on_the_resource() {
    let cib = settled("<rsc_order id='o' first='cache' then='web'/>");
    let told = of(&Operation::Delete("cache".into()), &cib, &DrillConditions::default());
    assert_eq!(told, ["cache: stops on n1 (stays down)", "group web: restarts on n2 (away)"]);
}

#[test]
fn what_would_happen_anyway_is_marked() {
    let mut cib = settled("");
    attributes::set_permanent(&mut cib, "n1", "standby", Some("on"));
    let told = of(&Operation::Stop("server".into()), &cib, &DrillConditions::default());
    assert_eq!(told[0], "server: stops on n2 (stays down)");
    assert!(told[1..].iter().all(|line| line.ends_with("also without this change)")), "{told:?}");
    assert!(told.iter().any(|line| line.starts_with("cache: restarts, n1 → ")), "{told:?}");
}

#[test]
fn an_operation_that_changes_nothing_announces_nothing() {
    let mut cib = settled("");
    attributes::set_permanent(&mut cib, "n1", "standby", Some("on"));
    assert_eq!(of(&Operation::Start("server".into()), &cib, &DrillConditions::default()), [""; 0]);
}

#[test]
fn a_refresh_finds_the_services_where_they_are() {
    let refresh = Operation::CleanUp(Cleanup { everything: true, ..Cleanup::default() });
    assert_eq!(of(&refresh, &settled(""), &DrillConditions::default()), [""; 0]);
}

#[test]
fn each_turn_of_a_rolling_restart_begins_where_the_one_before_has_ended() {
    let sticky =
        |id| format!("<rsc_location id='{id}-n3' rsc='{id}' node='n3' score='-INFINITY'/>");
    let mut cib = settled(&["cache", "web", "vm", "dbs"].map(sticky).concat());
    lockstep_model::edit::defaults::set(&mut cib, "resource-stickiness", "100");
    let (all, conditions) = (["n1", "n2"].map(String::from).to_vec(), DrillConditions::default());
    let progress = RestartProgress::default();
    let turns = rollout::preview(cib, all, &progress, NOW, conditions).unwrap();
    let [first, second] = &turns[..] else { panic!("{turns:?}") };
    assert_eq!(first.warning.as_deref(), Some("without n1, db has no working replica"));
    assert!(lines(&first.leaving).contains(&"cache: restarts, n1 → n2 (away)".into()), "{turns:?}");
    let back = "cache and group web: restart, n2 → n1 (away)";
    assert!(lines(&second.leaving).contains(&back.into()), "{turns:?}");
}

#[test]
fn a_lost_primary_is_down_and_the_drill_of_its_machine_is_hidden() {
    let before = settled("");
    let mut drilled =
        Drilled::play(before.clone(), NOW, DrillConditions::default()).unwrap().unwrap();
    (drilled.reserve.outdated, drilled.reserve.machines[0].survived) = (true, false);
    let cib = lose(&before, "n3");
    let (target, action, detail) = ("n3".into(), "reboot".into(), "board: no answer".into());
    let failed = FencingRecord { at: 0, target, action, by: None, succeeded: false, detail };
    let past = Past::told([(failed, String::new())].into_iter(), NOW.seconds);
    let placement = Assessment::of_cib(&cib, NOW).placement;
    let known = Knowledge { drilled: Some(drilled), ..Knowledge::of_cib(cib, NOW, past) };
    let Assessment { placement, reserve, .. } = known.assess(placement);
    let down = placement.resources.iter().filter(|one| one.down && !one.is_fence_device());
    assert_eq!(Vec::from_iter(down.map(|one| one.id.as_str())), ["db"]);
    assert_eq!(reserve, None);
}

#[test]
fn a_parameter_that_the_agent_cannot_reload_restarts_its_service_once() {
    let parse = |text: &str| Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    // The digest is that of no parameters.
    let digests = r#"op-force-restart=" port " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-digest="#;
    let before = parse(&settled("").to_xml().replace("op-digest=", digests));
    let mut after = before.clone();
    let db = edit::resource(&after, "db").unwrap();
    let set = after.append(db, "instance_attributes");
    after.set_attr(set, "id", "db-parameters");
    let pair = after.append(set, "nvpair");
    for (name, value) in [("id", "db-port"), ("name", "port"), ("value", "1")] {
        after.set_attr(pair, name, value);
    }
    let preview = preview([&before, &after], None, NOW, &DrillConditions::default()).unwrap();
    assert_eq!(lines(&preview), ["db: restarts on n1, n2 and n3 (away)"]);
    assert!(!preview.assumptions.iter().any(|it| it.contains("not at rest")), "{preview:?}");
}

#[test]
fn a_restart_that_maintenance_only_puts_off_is_named() {
    let expected =
        "cache: may restart once it is managed again (until then, it runs with its old parameters)";
    let pair = |set: &str, name: &str, value: &str| {
        format!(
            "<{set} id='x-{name}'><nvpair id='y-{name}' name='{name}' value='{value}'/></{set}>"
        )
    };
    for (id, mode) in [
        ("crm_config", pair("cluster_property_set", "maintenance-mode", "true")),
        ("1", pair("instance_attributes", "maintenance", "true")),
        ("cache", pair("meta_attributes", "is-managed", "false")),
    ] {
        let before = add(&settled(""), id, &mode);
        let after = add(&before, "cache", &pair("instance_attributes", "size", "2"));
        let preview = preview([&before, &after], None, NOW, &DrillConditions::default()).unwrap();
        assert_eq!(lines(&preview), [expected], "{mode}");
    }
}
