//! Services that are put into other groups or clones while one of them cannot be stopped, with the real engine.

use crate::cluster::command::{Cleanup, Command};
use crate::cluster::status;
use crate::controller::testing::loops::runs_on;
use crate::controller::testing::{ROUND_MS, Sim};
use crate::sample::Sample;

/// Each allows for one instance of `db` and of `web`.
const SHAPES: [&str; 6] = [
    "{db}{web}",
    r#"<group id="g">{web}{db}</group>"#,
    r#"<clone id="c">{one}{db}</clone>{web}"#,
    r#"<clone id="c">{one}<group id="g">{web}{db}</group></clone>"#,
    r#"<clone id="c">{one}<group id="g">{db}{web}</group></clone>"#,
    r#"<clone id="c">{one}{promotable}<group id="g">{web}{db}</group></clone>"#,
];

/// What keeps `db` on n3.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Hold {
    Maintenance,
    Parked,
    Unmanaged,
    FailedStop,
    FailedFencing,
}

fn cib(shape: &str, hold: Option<Hold>, constraints: &str) -> String {
    let set = |tag: &str, name: &str, value: &str| {
        format!(
            r#"<{tag} id="{name}"><nvpair id="{name}-v" name="{name}" value="{value}"/></{tag}>"#
        )
    };
    let meta = |name, value| set("meta_attributes", name, value);
    let primitive = |id: &str, meta: &str| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Stateful">{meta}<operations>
            <op id="{id}-stop" name="stop" interval="0" on-fail="block"/></operations></primitive>"#
        )
    };
    let is_managed = (hold != Some(Hold::Unmanaged)).to_string();
    let in_maintenance = matches!(hold, Some(Hold::Maintenance | Hold::Parked)).to_string();
    let maintenance = set("instance_attributes", "maintenance", &in_maintenance);
    let resources = shape
        .replace("{db}", &primitive("db", &meta("is-managed", &is_managed)))
        .replace("{web}", &primitive("web", ""))
        .replace("{one}", &meta("clone-max", "1"))
        .replace("{promotable}", &meta("promotable", "true"));
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="n1"/>
        <node id="2" uname="n2"/><node id="3" uname="n3">{maintenance}</node></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"/>{resources}</resources>
        <constraints>{constraints}</constraints></configuration></cib>"#
    )
}

/// A cluster with `web` on n2, and `db` held on n3.
fn held(hold: Hold) -> Sim {
    let places = |score: &str| {
        format!(
            r#"<rsc_location id="w" rsc="web" node="n2" score="100"/>
            <rsc_location id="d" rsc="db" node="n3" score="{score}"/>"#
        )
    };
    let mut sim = Sim::machines(3);
    for hold in [None, Some(hold)] {
        sim.configure_as(&cib(SHAPES[0], hold, &places("100")));
        sim.run(3_000);
    }
    assert_eq!([runs_on(&sim, "web"), runs_on(&sim, "db")], [["n2"], ["n3"]]);
    match hold {
        Hold::Maintenance | Hold::Unmanaged => {}
        Hold::Parked => sim.stop_machine(2),
        Hold::FailedStop => {
            sim.codes.insert("stop db on n3", 1);
            sim.configure_as(&cib(SHAPES[0], None, &places("-INFINITY")));
        }
        Hold::FailedFencing => {
            sim.codes.insert("fence power", 1);
            sim.disconnect(|_, node| node == "n3");
        }
    }
    sim.run(3_000);
    // This agent stops a service even if it reports a failure.
    sim.services.insert(("n3".into(), "db".into()));
    sim
}

fn run_and_watch(sim: &mut Sim, milliseconds: u64, case: &str) {
    for _ in 0..milliseconds / ROUND_MS {
        let had_db = runs_on(sim, "db") == ["n3"] && sim.codes.contains_key("stop db on n3");
        sim.run(ROUND_MS);
        sim.services.extend(had_db.then(|| ("n3".into(), "db".into())));
        for name in ["db", "web"] {
            assert!(runs_on(sim, name).len() <= 1, "{name} runs twice: {case}");
        }
    }
}

#[test]
fn no_new_shape_doubles_a_service_that_cannot_be_stopped() {
    reshape_held_services(Sample::one_in(7));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_new_shape_doubles_a_service_that_cannot_be_stopped() {
    reshape_held_services(Sample::ALL);
}

fn reshape_held_services(mut sample: Sample) {
    use Hold::{FailedFencing, FailedStop, Maintenance, Parked, Unmanaged};
    for hold in [Maintenance, Parked, Unmanaged, FailedStop, FailedFencing] {
        for shape in sample.of(SHAPES) {
            let (mut sim, case) = (held(hold), format!("{hold:?} {shape}"));
            sim.configure_as(&cib(shape, Some(hold), ""));
            run_and_watch(&mut sim, 5_000, &case);
            assert_eq!(runs_on(&sim, "db"), ["n3"], "{case}");

            sim.codes.clear();
            sim.revive(2);
            run_and_watch(&mut sim, 5_000, &case);
            sim.configure_as(&cib(shape, None, ""));
            sim.commit(Command::Cleanup { what: Cleanup::default() });
            run_and_watch(&mut sim, 10_000, &case);
            assert_eq!(["db", "web"].map(|it| runs_on(&sim, it).len()), [1, 1], "{case}");
        }
    }
}

#[test]
fn a_service_that_cannot_be_stopped_keeps_its_history_after_a_change_of_its_agent() {
    let banned = r#"<rsc_location id="d" rsc="db" node="n3" score="-INFINITY"/>"#;
    let ordered = r#"<rsc_order id="o" first="web" then="db"/>"#;
    for hold in [Hold::FailedStop, Hold::FailedFencing] {
        let mut sim = held(hold);
        let text = cib(SHAPES[0], Some(hold), &format!("{banned}{ordered}"));
        let swapped = text.replace(
            r#"id="web" class="ocf" provider="lockstep" type="Stateful""#,
            r#"id="web" class="ocf" provider="lockstep" type="Dummy""#,
        );
        sim.configure_as(&swapped);
        sim.run(3_000);
        let cib = sim.leading().cluster().cib();
        let history = status::resource_history(cib, "n2", "web");
        assert_eq!(history.and_then(|it| cib.attr(it, "type")), Some("Stateful"), "{hold:?}");
        assert_eq!(runs_on(&sim, "web"), ["n2"], "{hold:?}");
    }
}
