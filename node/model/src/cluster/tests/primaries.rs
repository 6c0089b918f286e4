//! Primaries and replicas that have to stay, with the real engine.

use crate::cluster::command::{Cleanup, Command};
use crate::cluster::nodes::unsteady::{STALLED, UNSTEADY};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;
use crate::sample::Sample;

const INSTANCE: &str = r#"<primitive id="db" class="ocf" provider="lockstep" type="Stateful"/>"#;

/// Each node may have the primary, and this one is preferred.
fn cib(instance: &str, maintenance: bool, instances: usize, preferred: &str, rule: &str) -> String {
    let locations = String::from_iter(["n1", "n2", "n3"].map(|node| {
        let score = if node == preferred { 100 } else { 10 };
        format!(
            r#"<rsc_location id="l-{node}" rsc="c" role="Promoted" node="{node}" score="{score}"/>"#
        )
    }));
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes>
        <node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"><instance_attributes id="a">
          <nvpair id="am" name="maintenance" value="{maintenance}"/></instance_attributes></node></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"/>
          <clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
          <nvpair id="x" name="clone-max" value="{instances}"/></meta_attributes>{instance}</clone></resources>
        <constraints>{locations}{rule}</constraints></configuration></cib>"#
    )
}

/// Three instances, and another service that prefers n3.
fn with_web(maintenance: bool, primary: &str, rule: &str) -> String {
    let web = r#"<primitive id="web" class="ocf" provider="lockstep" type="Dummy"/></resources>"#;
    let rules = format!(r#"<rsc_location id="w" rsc="web" node="n3" score="100"/>{rule}"#);
    cib(INSTANCE, maintenance, 3, primary, &rules).replace("</resources>", web)
}

fn promotions(sim: &Sim) -> Vec<usize> {
    (0..3).filter(|at| sim.operations(*at).iter().any(|it| it.starts_with("promote"))).collect()
}

#[test]
fn no_second_primary_is_promoted_beside_one_in_maintenance() {
    let group = format!(r#"<group id="g">{INSTANCE}</group>"#);
    let ban = r#"<rsc_location id="b" rsc="c" node="n3" score="-INFINITY"/>"#;
    for instance in [INSTANCE, &group] {
        for (instances, rule) in [(3, ""), (3, ban), (2, ""), (1, "")] {
            let mut sim = Sim::machines(3);
            let mut play = |cib: String| {
                sim.forget_operations();
                sim.configure_as(&cib);
                sim.run(8_000);
                promotions(&sim)
            };
            let case = format!("{instances} of {instance} {rule}");
            assert_eq!(play(cib(instance, false, 3, "n3", "")), [2], "{case}");
            assert_eq!(play(cib(instance, true, instances, "n1", rule)), [0; 0], "{case}");
            assert_eq!(play(cib(instance, false, instances, "n1", ban)).len(), 1, "{case}");
        }
    }
}

#[test]
fn a_blocked_instance_keeps_the_place_of_the_primary_unless_it_was_demoted() {
    let instance = INSTANCE.replace(
        "/>",
        r#"><operations><op id="o" name="stop" interval="0" on-fail="block"/></operations></primitive>"#,
    );
    let ban = r#"<rsc_location id="b" rsc="c" node="n3" score="-INFINITY"/>"#;
    // What fails, whether a refresh comes before the ban and during the stop, and the number of promotions.
    let cases = [
        (&["stop db on n3"][..], [false, false], 1),
        (&["stop db on n3", "demote db on n3"], [false, false], 0),
        (&["stop db on n3", "demote db on n3"], [false, true], 0),
        (&["stop db on n3", "probe db on n3"], [true, false], 0),
    ];
    let unfenced = r#"<crm_config><cluster_property_set id="s">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>"#;
    let settings = [(&*instance, "<crm_config/>"), (INSTANCE, unfenced)];
    for ((failing, refreshes, promoted), (instance, options)) in
        cases.into_iter().flat_map(|case| settings.map(|setting| (case, setting)))
    {
        let cib =
            |node, rule| cib(instance, false, 3, node, rule).replace("<crm_config/>", options);
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib("n3", ""));
        sim.run(5_000);
        sim.forget_operations();
        sim.codes.extend(failing.iter().map(|operation| (*operation, 1)));
        sim.durations_ms.insert("stop", 2_000);
        for is_refreshed in refreshes {
            if is_refreshed {
                QUESTIONS[0](&mut sim);
            }
            sim.configure_as(&cib("n1", ban));
            sim.run(1_000);
        }
        sim.run(15_000);
        let case = format!("{failing:?} {refreshes:?} {options} {:?}", sim.operations(2));
        assert!(sim.operations(2).contains(&"stop db".to_owned()), "{case}");
        assert_eq!(promotions(&sim).len(), promoted, "{case}");

        sim.codes.clear();
        sim.commit(Command::Cleanup { what: Cleanup::default() });
        sim.run(15_000);
        assert_eq!(sim.promoted, [("n1".to_owned(), "db".to_owned())].into(), "{case}");
    }
}

/// The ways in which the cluster comes to ask n3 about its services again.
const QUESTIONS: [fn(&mut Sim); 3] = [
    |sim| sim.commit(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } }),
    |sim| {
        sim.stop_machine(2);
        sim.run(3_000);
        sim.boot_machine(2);
    },
    |sim| {
        sim.kill_executor(2);
        sim.run_executor(2);
    },
];

#[test]
fn a_probe_that_fails_in_maintenance_changes_nothing_elsewhere() {
    fail_probes_in_maintenance(Sample::one_in(7));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_probe_that_fails_in_maintenance_changes_nothing_elsewhere() {
    fail_probes_in_maintenance(Sample::ALL);
}

fn fail_probes_in_maintenance(mut sample: Sample) {
    let cases = (1..=5).flat_map(|code| ["n1", "n3"].map(|primary| (code, primary)));
    for (code, primary) in cases {
        for (way, ask) in sample.of(QUESTIONS.iter().enumerate()) {
            let mut sim = Sim::machines(3);
            for maintenance in [false, true] {
                sim.configure_as(&with_web(maintenance, primary, ""));
                sim.run(5_000);
            }
            let before = (sim.services.clone(), sim.promoted.clone());
            assert_eq!(before.1, [(primary.to_owned(), "db".to_owned())].into());
            sim.codes.extend([("probe db on n3", code), ("probe web on n3", code)]);
            for (step, change) in [*ask, |sim| sim.stop_machine(2), QUESTIONS[0]].iter().enumerate()
            {
                change(&mut sim);
                sim.run(15_000);
                let after = (sim.services.clone(), sim.promoted.clone());
                assert_eq!(after, before, "code {code}, way {way}, step {step}");
            }
        }
    }
}

#[test]
fn nothing_is_promoted_beside_a_blocked_instance_whose_probe_has_failed() {
    let blocks = r#"<op_defaults><meta_attributes id="d"><nvpair id="b" name="on-fail" value="block"/>
        </meta_attributes></op_defaults></configuration>"#;
    for code in [1, 4, 9] {
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib(INSTANCE, false, 3, "n3", "").replace("</configuration>", blocks));
        sim.run(5_000);
        sim.forget_operations();
        sim.codes.insert("probe db on n3", code);
        QUESTIONS[0](&mut sim);
        sim.run(10_000);
        assert_eq!(promotions(&sim), [0; 0], "code {code}");

        sim.codes.clear();
        sim.commit(Command::Cleanup { what: Cleanup::default() });
        sim.run(10_000);
        assert_eq!(sim.promoted, [("n3".to_owned(), "db".to_owned())].into(), "code {code}");
    }
}

#[test]
fn a_failed_probe_is_repeated_when_it_expires() {
    let expires = r#"<rsc_defaults><meta_attributes id="d"><nvpair id="e" name="failure-timeout" value="15s"/>
        </meta_attributes></rsc_defaults></configuration>"#;
    let mut sim = Sim::machines(3);
    for maintenance in [false, true] {
        sim.configure_as(&with_web(maintenance, "n3", "").replace("</configuration>", expires));
        sim.run(5_000);
    }
    let before = (sim.services.clone(), sim.promoted.clone());
    sim.codes.extend([("probe db on n3", 1), ("probe web on n3", 1)]);
    QUESTIONS[1](&mut sim);
    sim.run(5_000);
    sim.codes.clear();
    sim.forget_operations();
    sim.run(20_000);
    let mut operations = sim.operations(2);
    operations.sort();
    assert_eq!(operations, ["probe db", "probe web"]);
    assert_eq!((sim.services, sim.promoted), before);
}

#[test]
fn nothing_is_promoted_while_the_probe_of_the_primary_waits_for_an_unfencing() {
    let disk = r#"type="fence_scsi"><meta_attributes id="f"><nvpair id="fp" name="provides" value="unfencing"/>
        </meta_attributes></primitive>"#;
    let group = format!(r#"<group id="g">{INSTANCE}</group>"#);
    for (instance, code) in [(INSTANCE, 0), (INSTANCE, 1), (&group, 0), (&group, 1)] {
        for (way, ask) in QUESTIONS.iter().enumerate() {
            let mut sim = Sim::machines(3);
            for maintenance in [false, true] {
                let cib = cib(instance, maintenance, 3, "n3", "");
                sim.configure_as(&cib.replace(r#"type="fence_x"/>"#, disk));
                sim.run(5_000);
            }
            assert_eq!(promotions(&sim), [2]);
            sim.forget_operations();
            sim.durations_ms.insert("fence", 2_000);
            sim.codes.insert("fence power", code);
            ask(&mut sim);
            sim.run(15_000);
            assert_eq!(promotions(&sim), [0; 0], "code {code}, way {way}, {instance}");
        }
    }
}

#[test]
fn the_cure_for_lost_packets_takes_nothing_that_a_service_needs() {
    let ban = |id| format!(r#"<rsc_location id="b" rsc="{id}" node="n2" score="-INFINITY"/>"#);
    let follows =
        r#"<rsc_colocation id="f" rsc="c" rsc-role="Promoted" with-rsc="web" score="INFINITY"/>"#;
    let plain = with_web(false, "n3", "");
    let unmanaged = r#"Dummy"><meta_attributes id="u"><nvpair id="um" name="is-managed" value="false"/>
        </meta_attributes></primitive>"#;
    // The configuration, another node's mark, the number of instances, and whether n3 keeps the primary and web.
    for (cib, other, instances, keeps) in [
        (plain.clone(), None, 2, [false, false]),
        (plain.clone(), Some(UNSTEADY), 2, [true, false]),
        (with_web(false, "n3", &ban("c")), None, 2, [true, false]),
        (with_web(false, "n3", &(ban("c") + follows)), None, 2, [true, true]),
        (with_web(false, "n3", &ban("web")), Some(STALLED), 3, [true, true]),
        (plain.replace(r#"Dummy"/>"#, unmanaged), None, 3, [true, true]),
    ] {
        let mut sim = Sim::machines(3);
        for cib in [&plain, &cib] {
            sim.configure_as(cib);
            sim.run(5_000);
        }
        for (at, mark) in other.map(|mark| (0, mark)).into_iter().chain([(2, UNSTEADY)]) {
            sim.set_attribute(at, mark, "true");
            sim.run(5_000);
        }
        let on_n3 = |service: &str| ("n3".to_owned(), service.to_owned());
        let kept = [sim.promoted.contains(&on_n3("db")), sim.services.contains(&on_n3("web"))];
        let running = sim.services.iter().filter(|(_, service)| service == "db").count();
        assert_eq!((running, sim.promoted.len(), kept), (instances, 1, keeps), "{other:?} {cib}");
    }
}

#[test]
fn a_stopped_replica_does_not_replace_a_running_one_that_loses_packets_too() {
    let mut sim = Sim::machines(3);
    sim.configure_as(&with_web(false, "n1", ""));
    for at in [2, 1] {
        sim.run(5_000);
        sim.set_attribute(at, UNSTEADY, "true");
    }
    sim.run(5_000);
    assert_eq!(runs_on(&sim, "db"), ["n1", "n2"]);
}

#[test]
fn a_spare_node_does_not_replace_a_primary_or_its_only_replica_that_loses_packets() {
    for primary in ["n2", "n3"] {
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib(INSTANCE, false, 2, primary, ""));
        sim.run(5_000);
        sim.set_attribute(1, UNSTEADY, "true");
        sim.run(5_000);
        assert_eq!(runs_on(&sim, "db"), ["n2", "n3"]);
        assert_eq!(sim.promoted, [(primary.to_owned(), "db".to_owned())].into());
    }
}

#[test]
fn a_failed_stop_holds_no_place_if_it_is_to_be_ignored() {
    let ban = r#"<rsc_location id="b" rsc="c" node="n3" score="-INFINITY"/>"#;
    for instances in [1, 3] {
        let operations = r#"><operations><op id="o" name="stop" interval="0" on-fail="ignore"/>
            <op id="w" name="monitor" interval="2s" role="Promoted"/></operations></primitive>"#;
        let instance = INSTANCE.replace("/>", operations);
        let mut sim = Sim::machines(3);
        sim.codes.insert("stop db on n3", 1);
        for (preferred, rule) in [("n3", ""), ("n1", ban)] {
            let place = format!(r#"<rsc_location id="i" rsc="c" node="{preferred}" score="50"/>"#);
            sim.configure_as(&cib(&instance, false, instances, preferred, &(place + rule)));
            sim.run(8_000);
            let expected = [(preferred.to_owned(), "db".to_owned())].into();
            assert_eq!(sim.promoted, expected, "{instances}");
        }
    }
}

#[test]
fn a_primary_is_watched_again_after_it_was_demoted_and_promoted_for_a_failure() {
    let operations = r#"><operations><op id="w" name="monitor" interval="2s" role="Promoted" on-fail="demote"/>
        </operations></primitive>"#;
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib(&INSTANCE.replace("/>", operations), false, 3, "n3", ""));
    sim.run(5_000);
    for failure in 1..=3 {
        sim.promoted.clear();
        sim.run(6_000);
        assert_eq!(sim.promoted.len(), 1, "failure {failure}");
    }
}

#[test]
fn a_primary_stays_while_a_failing_promotion_of_the_favourite_pauses() {
    let mut sim = Sim::machines(3);
    sim.codes.insert("promote db on n3", 1);
    sim.configure_as(&cib(INSTANCE, false, 3, "n3", ""));
    sim.run(30_000);
    let served_s = (0..60).filter(|_| {
        sim.run(1_000);
        sim.promoted.iter().any(|(node, _)| node != "n3")
    });
    let served_s = served_s.count();
    assert!(served_s >= 45, "there was a primary for {served_s} of 60 s");
}

#[test]
fn a_demoted_instance_gets_a_changed_parameter() {
    for (agent, expected) in [("Stateful", "reload-agent db"), ("Other", "start db")] {
        let with = |(primary, port): (&str, u16)| {
            let end = format!(
                r#"{agent}"><instance_attributes id="i"><nvpair id="ip" name="port" value="{port}"/></instance_attributes></primitive>"#
            );
            cib(&INSTANCE.replace(r#"Stateful"/>"#, &end), false, 3, primary, "")
        };
        // The change comes after the demotion, during it, with it, or never.
        for (first, pause_ms, last) in [(1, 8_000, 2), (1, 400, 2), (2, 400, 2), (1, 400, 1)] {
            let mut sim = Sim::machines(3);
            sim.configure_as(&with(("n3", 1)));
            sim.run(5_000);
            sim.forget_operations();
            sim.durations_ms.insert("demote", 1_000);
            sim.configure_as(&with(("n1", first)));
            sim.run(pause_ms);
            if last != first {
                sim.configure_as(&with(("n1", last)));
            }
            sim.run(10_000);
            let done = sim.operations(2);
            let count = done.iter().filter(|it| *it == expected).count();
            assert_eq!(
                count,
                usize::from(last == 2),
                "{agent} {first} {pause_ms} {last}: {done:?}"
            );
        }
    }
}

#[test]
fn parameters_of_single_operations_do_not_restart_a_demoted_instance() {
    for task in ["start", "promote", "demote"] {
        let operations = format!(
            r#"><operations><op id="o" name="{task}" interval="0"><instance_attributes id="i">
            <nvpair id="t" name="trace_ra" value="1"/></instance_attributes></op></operations></primitive>"#
        );
        let mut sim = Sim::machines(3);
        for primary in ["n3", "n1"] {
            sim.forget_operations();
            sim.configure_as(&cib(&INSTANCE.replace("/>", &operations), false, 3, primary, ""));
            sim.run(5_000);
        }
        assert_eq!(sim.operations(2), ["demote db"], "{task}");
    }
}

#[test]
fn a_refresh_during_any_step_of_a_restart_does_not_lose_a_changed_parameter() {
    let with = |port: u16| {
        let end = format!(
            r#"Other"><instance_attributes id="i"><nvpair id="ip" name="port" value="{port}"/></instance_attributes></primitive>"#
        );
        cib(&INSTANCE.replace(r#"Stateful"/>"#, &end), false, 3, "n3", "")
    };
    for task in ["demote", "stop", "start", "promote"] {
        let mut sim = Sim::machines(3);
        sim.configure_as(&with(1));
        sim.run(5_000);
        sim.forget_operations();
        sim.durations_ms.insert(task, 3_000);
        sim.configure_as(&with(2));
        sim.run(1_500);
        sim.commit(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } });
        sim.run(15_000);
        let done = sim.operations(2);
        assert_eq!(done.iter().filter(|it| *it == "start db").count(), 1, "{task}: {done:?}");
        assert_eq!(sim.promoted.len(), 1, "{task}");
    }
}
