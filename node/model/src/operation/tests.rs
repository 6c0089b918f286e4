//! Carries out each operation on each shape of resource, and lets the engine plan.

use lockstep_engine::parse::Limits;
use lockstep_engine::simulate::{self, Settings};

use super::*;
use crate::cluster::changelog::Meaning;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::testing::{Rig, Scripted};
use crate::edit::difference;
use crate::policy;

const NOW: Timestamp = Timestamp::utc(1_800_000_000);

/// Each has a primitive `x`. Those with `Started` would keep it running against the role of a resource around it.
const SHAPES: [&str; 8] = [
    "X",
    "<group id='g'>Y X</group>",
    "<group id='g'>X STARTED_Y</group>",
    "<clone id='c'>X</clone>",
    "<clone id='c'><group id='g'>Y X</group></clone>",
    "<clone id='c'><group id='g'>X STARTED_Y</group></clone>",
    "<clone id='c'>PROMOTABLE X</clone>",
    "<clone id='c'>PROMOTABLE <group id='g'>Y X</group></clone>",
];

fn parse(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

fn settled(shape: &str) -> Document {
    let option = |id: &str, name: &str, value: &str| {
        format!(
            "<meta_attributes id='{id}'><nvpair id='{id}-1' name='{name}' value='{value}'/></meta_attributes>"
        )
    };
    let primitive = |id: &str, inside: &str| {
        format!(
            "<primitive id='{id}' class='ocf' provider='test' type='Agent'>{inside}</primitive>"
        )
    };
    let resources = shape
        .replace("PROMOTABLE", &option("p", "promotable", "true"))
        .replace("STARTED_Y", &primitive("y", &option("s", "target-role", "Started")))
        .replace('X', &primitive("x", ""))
        .replace('Y', &primitive("y", ""));
    let node = |n: u32| {
        let score = |id| format!("<nvpair id='{id}{n}' name='master-{id}' value='{}'/>", 10 - n);
        let scores = format!(
            "<instance_attributes id='a{n}'>{}{}</instance_attributes>",
            score("x"),
            score("y")
        );
        format!("<node id='{n}' uname='n{n}'>{scores}</node>")
    };
    let state = |n| {
        format!(
            "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
        )
    };
    let mut cib = parse(&format!(
        "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0' have-quorum='1'><configuration>
        <crm_config><cluster_property_set id='o'><nvpair id='o-1' name='fencing-enabled' value='false'/></cluster_property_set>
        </crm_config><nodes>{}{}</nodes><resources>{resources}</resources><constraints/></configuration>
        <status>{}{}</status></cib>",
        node(1), node(2), state(1), state(2)
    ));
    settle(&mut cib, NOW);
    cib
}

fn settle(cib: &mut Document, now: Timestamp) {
    let settings =
        Settings { schedule: true, execute: true, wall_clock: now.seconds, ..Settings::default() };
    for _ in 0..2 {
        simulate::run(cib, now, &settings).unwrap();
    }
}

/// The engine's remarks about a configuration. It has one for each constraint that it ignores.
fn notes(cib: &Document) -> Vec<String> {
    let admitted = policy::admit(cib.to_xml().as_bytes(), NOW).unwrap();
    let texts = admitted.notes.into_iter().map(|note| note.text);
    // A hold is meant to override the role of `STARTED_Y`.
    texts.filter(|text| !text.starts_with("'target-role' in set 's' has no effect")).collect()
}

fn is_reached(goal: Goal<'_>, cib: &Document) -> bool {
    let nodes = |id, Promoted(promoted)| {
        let found = Whereabouts::of(cib, find(cib, id).unwrap(), NOW);
        if promoted { found.promoted } else { found.active }
    };
    match goal {
        Goal::Runs(id) | Goal::AsConfigured(id) => !nodes(id, Promoted(false)).is_empty(),
        Goal::Stopped(id) => nodes(id, Promoted(false)).is_empty(),
        Goal::On(id, node, promoted) => nodes(id, promoted).contains(node),
        Goal::NotOn(id, node, promoted) => !nodes(id, promoted).contains(node),
        Goal::Empty(_) | Goal::Well(_) | Goal::NotDown(_) => unreachable!("{goal:?}"),
    }
}

/// Takes all steps. Each has to reach its goal, and to cause no remark of the engine.
#[track_caller]
fn carry_out(operation: &Operation, cib: &mut Document) {
    let (Steps { hold, last }, known) = (operation.steps(cib, NOW).unwrap(), notes(cib));
    for step in hold.map(Step::Hold).into_iter().chain([last]) {
        step.apply(cib, NOW).unwrap();
        assert_eq!(notes(cib), known, "{step:?}");
        settle(cib, NOW);
        assert!(step.goal().is_none_or(|goal| is_reached(goal, cib)), "{step:?}: {}", cib.to_xml());
    }
}

fn restart(resource: &str, node: Option<&str>) -> Operation {
    Operation::Restart { resource: resource.into(), node: node.map(Into::into), limit_s: Some(60) }
}

fn move_to(resource: &str, node: &str) -> Operation {
    Operation::Move { relocation: Relocation::new(resource, Some(node)), force: false }
}

fn clear(resource: &str) -> Operation {
    Operation::Clear { resource: resource.into(), node: None, scope: Scope::Whole }
}

#[test]
fn each_operation_reaches_its_goal_on_each_shape_and_can_be_taken_back() {
    for before in SHAPES.map(settled) {
        for id in ["x", "g", "c"].into_iter().filter(|id| find(&before, id).is_ok()) {
            let is_on_n1 =
                Whereabouts::of(&before, find(&before, id).unwrap(), NOW).active.contains("n1");
            assert!(is_on_n1, "{}", before.to_xml());
            for operations in [
                vec![restart(id, None)],
                vec![restart(id, Some("N1"))],
                vec![move_to(id, "n2"), move_to(id, "n1"), clear(id)],
                vec![Operation::Ban(Relocation::new(id, Some("n1"))), clear(id)],
                vec![Operation::Unmanage(id.into()), Operation::Manage("x".into())],
            ] {
                let mut cib = before.clone();
                operations.iter().for_each(|operation| carry_out(operation, &mut cib));
                assert_eq!(difference::between(&before, &cib), [], "{operations:?}");
            }
            let mut cib = before.clone();
            carry_out(&Operation::Stop(id.into()), &mut cib);
            carry_out(&Operation::Start("x".into()), &mut cib);
            carry_out(&Operation::Delete(id.into()), &mut cib);
            assert!(find(&cib, id).is_err());
        }
    }
}

#[test]
fn the_constraints_for_a_service_in_a_bundle_name_the_bundle() {
    let bundle =
        "<bundle id='b'><podman image='i' replicas='2'/><network control-port='3121'/>X</bundle>";
    let before = settled(bundle);
    for operation in [move_to("x", "n2"), Operation::Ban(Relocation::new("x", Some("n1")))] {
        let mut cib = before.clone();
        operation.begin(&mut cib, NOW).unwrap();
        assert_eq!(notes(&cib), notes(&before));
        assert_eq!(Vec::from_iter(constrain::all(&cib).filter_map(|e| cib.attr(e, "rsc"))), ["b"]);
    }
}

#[test]
fn a_move_overrides_what_was_said_about_a_member() {
    let mut cib = settled(SHAPES[1]);
    let relocation = Relocation { scope: Scope::Named, ..Relocation::new("y", Some("n2")) };
    carry_out(&Operation::Move { relocation, force: true }, &mut cib);
    carry_out(&move_to("x", "n1"), &mut cib);
}

fn move_away(resource: &str, force: bool) -> Operation {
    Operation::Move { relocation: Relocation::new(resource, None), force }
}

fn standby(node: &str) -> Operation {
    Operation::Switch { nodes: vec![node.into()], state: NodeState::Standby(Lifetime::Permanent) }
}

#[test]
fn after_a_move_a_service_returns_if_its_new_node_cannot_run_it() {
    let forced = Operation::Move { relocation: Relocation::new("x", Some("n2")), force: true };
    for shape in [SHAPES[0], SHAPES[1], SHAPES[6], SHAPES[7]] {
        let promoted = Promoted(shape.contains("PROMOTABLE"));
        for operation in [move_away("x", false), move_away("x", true), forced.clone()] {
            let mut cib = settled(shape);
            carry_out(&operation, &mut cib);
            assert!(is_reached(Goal::On("x", "n2", promoted), &cib), "{shape}: {operation:?}");
            standby("n2").begin(&mut cib, NOW).unwrap();
            settle(&mut cib, NOW);
            assert!(is_reached(Goal::On("x", "n1", promoted), &cib), "{shape}: {operation:?}");
        }
    }
}

#[test]
fn a_move_does_not_stop_a_service_that_no_other_node_takes() {
    let mut cib = settled("X");
    standby("n2").begin(&mut cib, NOW).unwrap();
    let refused = move_away("x", true).steps(&cib, NOW);
    assert!(matches!(refused, Err(Impossible::NowhereToGo { .. })), "{refused:?}");
    let forced = Operation::Move { relocation: Relocation::new("x", Some("n2")), force: true };
    forced.begin(&mut cib, NOW).unwrap();
    settle(&mut cib, NOW);
    assert!(is_reached(Goal::On("x", "n1", Promoted(false)), &cib));
}

#[test]
fn only_a_forced_move_overrides_an_infinite_stickiness() {
    let mut cib = settled("X");
    let x = find(&cib, "x").unwrap();
    meta::set(&mut cib, x, "resource-stickiness", "INFINITY");
    let refused = move_away("x", false).steps(&cib, NOW);
    assert!(matches!(refused, Err(Impossible::Pinned { .. })), "{refused:?}");
    carry_out(&move_away("x", true), &mut cib);
}

#[test]
fn a_move_ends_the_earlier_move_of_a_colocated_resource_and_no_other() {
    const OTHER: &str = "<primitive id='z' class='ocf' provider='test' type='Agent'/>";
    let pairs = [("x", "y"), ("y", "x")];
    for (shape, role) in [("X Y", "Started"), ("<clone id='c'>PROMOTABLE X</clone> Y", "Promoted")]
    {
        let primary = if role == "Promoted" { "c" } else { "x" };
        let colocation = format!(
            "<constraints><rsc_colocation id='w' rsc='y' with-rsc='{primary}' with-rsc-role='{role}' \
             score='INFINITY'/></constraints>"
        );
        for ((first, second), is_named) in
            pairs.into_iter().flat_map(|it| [(it, false), (it, true)])
        {
            let text = settled(&format!("{shape} {OTHER}")).to_xml();
            let mut cib = parse(&text.replace("<constraints/>", &colocation));
            settle(&mut cib, NOW);
            let host = |cib: &Document| {
                Whereabouts::of(cib, find(cib, "y").unwrap(), NOW).active.pop_first().unwrap()
            };
            let move_to = |id, node: &str, force| Operation::Move {
                relocation: Relocation::new(id, Some(node)),
                force,
            };
            let home = host(&cib);
            carry_out(&move_away(first, false), &mut cib);
            carry_out(&move_to("z", &host(&cib), true), &mut cib);
            let back =
                if is_named { move_to(second, &home, false) } else { move_away(second, false) };
            carry_out(&back, &mut cib);
            assert_eq!(host(&cib), home, "{shape} {first}");
            assert!(cib.to_xml().contains("cli-prefer-z"), "{shape} {first}");
        }
    }
}

#[test]
fn a_move_takes_back_one_that_has_not_happened_yet() {
    let mut cib = settled("X");
    move_to("x", "n2").begin(&mut cib, NOW).unwrap();
    carry_out(&move_to("x", "n1"), &mut cib);
}

#[test]
fn a_hold_that_has_expired_is_in_the_way_of_nothing() {
    let (mut cib, later) = (settled("X"), Timestamp::utc(NOW.seconds + 61));
    restart("x", None).begin(&mut cib, NOW).unwrap();
    settle(&mut cib, later);
    assert!(restart("x", None).steps(&cib, later).is_ok());
    assert!(!is_plain_stop(&cib, "x"));
    Operation::Stop("x".into()).begin(&mut cib, later).unwrap();
    settle(&mut cib, later);
    assert!(is_reached(Goal::Stopped("x"), &cib));
}

#[test]
fn an_operation_has_one_entry_in_the_history_and_a_restart_is_not_undone() {
    for (shape, node) in [(SHAPES[2], None), (SHAPES[4], Some("n1"))] {
        let (mut cib, policy) = (settled(shape), Scripted::new(Vec::new()));
        let mut rig = Rig::ready(&policy);
        let mut configure = |cib: &Document| {
            rig.apply(Command::ReplaceConfig { expected: None, cib: cib.to_xml().into_bytes() })
                .unwrap();
            let changelog = rig.cluster().changelog();
            let mut reverted = rig.cluster().cib().clone();
            changelog.revert(&mut reverted, None).unwrap();
            (Vec::from_iter(changelog.operations().map(|(_, meaning)| meaning)), reverted)
        };
        let (before, earlier) = (cib.clone(), configure(&cib).0.len());
        Operation::Ban(Relocation::new("g", Some("n2"))).begin(&mut cib, NOW).unwrap();
        let mut last = configure(&cib);
        let mut take = |operation: Operation, cib: &mut Document| {
            let Steps { hold, last: step } = operation.steps(cib, NOW).unwrap();
            for step in [Step::Hold(hold.unwrap()), step] {
                step.apply(cib, NOW).unwrap();
                last = configure(cib);
            }
            last.clone()
        };
        let (meanings, reverted) = take(restart("g", node), &mut cib);
        let whole = if node.is_some() { "c" } else { "g" };
        assert_eq!(meanings[earlier..], [Meaning::Edit, Meaning::Restart(whole.into())]);
        assert_eq!(difference::between(&before, &reverted), []);

        let before = cib.clone();
        let (meanings, reverted) = take(Operation::Delete("g".into()), &mut cib);
        assert_eq!(meanings[earlier + 2..], [Meaning::Edit]);
        assert_eq!(difference::between(&before, &reverted), []);
    }
}

#[test]
fn enabling_and_managing_outweigh_the_defaults() {
    let text = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints/></configuration></cib>"#;
    let mut cib = parse(text);
    crate::edit::defaults::set(&mut cib, "target-role", "Stopped");
    crate::edit::defaults::set(&mut cib, "is-managed", "false");
    let has_hold = |cib: &Document| {
        let db = crate::cluster::view::resources(cib).remove(0);
        (db.disabled, db.unmanaged)
    };
    assert_eq!(has_hold(&cib), (true, true));
    for step in [Step::Enable("db".into()), Step::Manage("db".into())] {
        step.apply(&mut cib, Timestamp::utc(0)).unwrap();
    }
    assert_eq!(has_hold(&cib), (false, false));
}
