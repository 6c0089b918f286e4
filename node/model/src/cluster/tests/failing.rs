//! Services that keep failing under the defaults of a new cluster, with the real engine.

use lockstep_engine::parse::{Document, Limits};

use crate::cluster::nodes::cure_policy::CurePolicy;
use crate::cluster::status::failures;
use crate::controller::testing::loops::runs_on;
use crate::controller::testing::{ROUND_MS, Sim};
use crate::edit;
use crate::executor::Input;

/// Time after which the failures of a new cluster expire, in milliseconds.
const EXPIRY_MS: u64 = 310_000;

/// `web` prefers n1 to n2, and n2 to n3.
const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes/><resources>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
          <operations><op id="op" name="monitor" interval="10s"/></operations>
        </primitive></resources><constraints>
        <rsc_location id="a" rsc="web" node="n1" score="9"/><rsc_location id="b" rsc="web" node="n2" score="5"/>
        </constraints></configuration></cib>"#;

fn serving(change: impl FnOnce(&mut Document)) -> Sim {
    serving_from(CIB, change)
}

fn serving_from(xml: &str, change: impl FnOnce(&mut Document)) -> Sim {
    let mut cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
    edit::defaults::preset_failures(&mut cib);
    change(&mut cib);
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib.to_xml());
    sim.run(8_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    sim
}

fn own(name: &'static str, value: &'static str) -> impl FnOnce(&mut Document) {
    move |cib| edit::meta::set(cib, edit::resource(cib, "web").unwrap(), name, value)
}

/// Lets `web` fail up to this many times. Returns the numbers of the nodes on which it has failed.
fn fail(sim: &mut Sim, times: usize) -> String {
    let mut places = String::new();
    while let Some(node) = runs_on(sim, "web").pop().filter(|_| places.len() < times) {
        let (resource, failure) = ("web".to_owned(), Some("it answers 503".to_owned()));
        sim.step_node(&node, Input::Checked { resource, failure });
        sim.run(12_000);
        places.push_str(&node[1..]);
    }
    places
}

/// Lets a start fail on n1, so that `web` moves to n2.
fn fail_start(sim: &mut Sim) {
    sim.codes.insert("start web on n1", 1);
    fail(sim, 1);
    sim.codes.clear();
    assert_eq!(runs_on(sim, "web"), ["n2"]);
}

#[test]
fn the_pauses_of_a_crashing_service_go_on_after_its_move() {
    let mut sim = serving(own("migration-threshold", "3"));
    assert_eq!(fail(&mut sim, 3), "111");
    let (resource, failure) = ("web".to_owned(), Some("it answers 503".to_owned()));
    sim.step_node("n2", Input::Checked { resource, failure });
    sim.run(1_000);
    assert_eq!(sim.leading().repeated()[0].pause_s, 2);
}

#[test]
fn only_the_threshold_of_an_operator_bans_the_last_node() {
    assert_eq!(fail(&mut serving(|_| {}), 12), "111222333333");
    assert_eq!(fail(&mut serving(own("migration-threshold", "3")), 12), "111222333");
    let other_default = |cib: &mut Document| edit::defaults::set(cib, "migration-threshold", "2");
    assert_eq!(fail(&mut serving(other_default), 12), "112233");
}

#[test]
fn a_service_returns_to_a_node_that_it_has_left_if_it_needs_that_and_then_stays() {
    let mut sim = serving(|_| {});
    fail(&mut sim, 3);
    for (standby, place) in [("on", "n1"), ("off", "n1")] {
        for at in [2, 1] {
            sim.set_attribute(at, "standby", standby);
        }
        sim.run(3_000);
        assert_eq!(runs_on(&sim, "web"), [place], "{standby}");
    }
    assert_eq!(fail(&mut sim, 2), "12");
}

#[test]
fn a_cluster_without_a_failure_timeout_only_retries_a_service_that_is_down() {
    let recheck = r#"<nvpair id="r" name="cluster-recheck-interval" value="1min"/><nvpair"#;
    let bare = |timeout: &'static str| {
        serving_from(&CIB.replace("<nvpair", recheck), |cib| {
            edit::defaults::set(cib, "migration-threshold", "");
            edit::defaults::set(cib, "failure-timeout", timeout);
        })
    };
    for (timeout, failing, places) in
        [("", "start web", &["n1"][..]), ("0", "start web", &[]), ("", "start web on n1", &["n2"])]
    {
        let mut sim = bare(timeout);
        sim.codes.insert(failing, 1);
        fail(&mut sim, 1);
        sim.codes.clear();
        sim.run(EXPIRY_MS + 60_000);
        assert_eq!(runs_on(&sim, "web"), places, "{timeout} {failing}");
    }
}

#[test]
fn only_the_failure_timeout_of_an_operator_moves_a_running_service() {
    let crash = |sim: &mut Sim| drop(fail(sim, 3));
    for (leave, timeout, place) in [
        (fail_start as fn(&mut Sim), None, "n2"),
        (crash, None, "n2"),
        (fail_start, Some("5min"), "n1"),
    ] {
        let mut sim =
            serving(|cib| timeout.into_iter().for_each(|it| own("failure-timeout", it)(cib)));
        leave(&mut sim);
        sim.run(EXPIRY_MS);
        assert_eq!(runs_on(&sim, "web"), [place], "{timeout:?}");
    }
}

#[test]
fn only_the_failure_timeout_of_an_operator_ends_what_on_fail_has_asked_for() {
    let in_operation = |on_fail: &str| {
        CIB.replace(r#"interval="10s""#, &format!(r#"interval="10s" on-fail="{on_fail}""#))
    };
    let in_defaults = CIB.replace(
        "</constraints>",
        r#"</constraints><op_defaults><meta_attributes id="d">
        <nvpair id="d-f" name="on-fail" value="stop"/></meta_attributes></op_defaults>"#,
    );
    for cib in [in_operation("stop"), in_operation("standby"), in_defaults] {
        for (mut sim, expires) in [
            (serving_from(&cib, |_| {}), false),
            (serving_from(&cib, own("failure-timeout", "1min")), true),
        ] {
            fail(&mut sim, 1);
            sim.run(EXPIRY_MS);
            assert_eq!(
                failures::total(sim.leading().cluster().cib(), "n1", "web") == 0,
                expires,
                "{cib}"
            );
            assert_eq!(runs_on(&sim, "web") == ["n1"], expires, "{cib}");
        }
    }
}

#[test]
fn a_failed_start_expires_as_soon_as_the_service_needs_its_node() {
    let mut sim = serving(|_| {});
    fail_start(&mut sim);
    sim.run(EXPIRY_MS);
    for at in [2, 1] {
        sim.set_attribute(at, "standby", "on");
    }
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    assert_eq!(failures::total(sim.leading().cluster().cib(), "n1", "web"), 0);
}

#[test]
fn a_service_does_not_move_while_the_cures_only_warn() {
    let mut sim = serving(|cib| edit::option::set(cib, CurePolicy::OPTION, "warn"));
    assert_eq!(fail(&mut sim, 5), "11111");
    sim.set_attribute(0, crate::cluster::nodes::unsteady::UNSTEADY, "true");
    sim.forget_operations();
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    assert!(sim.operations(0).iter().all(|it| !it.contains("stop")));
}

#[test]
fn a_service_that_has_left_a_node_stays_away_when_the_cures_begin_to_only_warn() {
    let mut sim = serving(|_| {});
    assert_eq!(fail(&mut sim, 3), "111");
    let mut cib = sim.leading().cluster().cib().clone();
    edit::option::set(&mut cib, CurePolicy::OPTION, "warn");
    sim.configure_as(&cib.to_xml());
    sim.run(3_000);
    assert_eq!(CurePolicy::of(sim.leading().cluster().cib()), CurePolicy::Warn);
    assert_eq!(fail(&mut sim, 4), "2222");
}

/// `db` has an instance on each node, and `web` runs beside its primary, or beside any instance.
fn with_clone(is_promotable: bool) -> Sim {
    let role = if is_promotable { "Promoted" } else { "Started" };
    let preferences = String::from_iter([("n1", 900), ("n2", 500), ("n3", 100)].map(|(node, score)| {
        format!(r#"<rsc_location id="l-{node}" rsc="c" role="{role}" node="{node}" score="{score}"/>"#)
    }));
    let clone = format!(
        r#"<clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="{is_promotable}"/>
        </meta_attributes><primitive id="db" class="ocf" provider="lockstep" type="Stateful"><operations>
        <op id="o1" name="monitor" interval="10s"/><op id="o2" name="monitor" interval="9s" role="Promoted"/>
        </operations></primitive></clone></resources><constraints>{preferences}
        <rsc_colocation id="with" rsc="web" with-rsc="c" with-rsc-role="{role}" score="INFINITY"/>"#
    );
    serving_from(&CIB.replace("</resources><constraints>", &clone), |_| {})
}

/// Lets `db` fail three times on a node. Returns the nodes of `web` and of `db`.
fn fail_instance(sim: &mut Sim, node: &str) -> [String; 2] {
    for _ in 0..3 {
        let (resource, failure) = ("db".to_owned(), Some("it has crashed".to_owned()));
        sim.step_node(node, Input::Checked { resource, failure });
        sim.run(15_000);
    }
    ["web", "db"].map(|name| runs_on(sim, name).join(" "))
}

#[test]
fn an_instance_that_keeps_failing_is_only_banned_if_that_moves_something_and_leaves_a_majority() {
    for is_promotable in [true, false] {
        let mut sim = with_clone(is_promotable);
        assert_eq!(fail_instance(&mut sim, "n3"), ["n1", "n1 n2 n3"], "{is_promotable}");
        assert_eq!(fail_instance(&mut sim, "n1"), ["n2", "n2 n3"], "{is_promotable}");
        sim.run(EXPIRY_MS);
        assert_eq!(runs_on(&sim, "web"), ["n2"], "{is_promotable}");
        let [_, instances] = fail_instance(&mut sim, "n2");
        assert!(instances.split(' ').count() >= 2, "{is_promotable}: {instances}");
    }
}

/// Adds a service, and constraints.
fn with_service(name: &str, constraints: &str) -> String {
    let service = format!(
        r#"<primitive id="{name}" class="ocf" provider="lockstep" type="Dummy"><operations>
        <op id="op-{name}" name="monitor" interval="10s"/></operations></primitive></resources><constraints>{constraints}"#
    );
    CIB.replace("</resources><constraints>", &service)
}

const WEB_WITH_DISK: &str =
    r#"<rsc_colocation id="with" rsc="web" with-rsc="disk" score="INFINITY"/>"#;

fn fail_everywhere(sim: &mut Sim) {
    sim.codes.extend(["start web on n1", "start web on n2", "start web on n3"].map(|it| (it, 1)));
    fail(sim, 1);
    assert_eq!(runs_on(sim, "web"), [""; 0]);
    sim.forget_operations();
}

fn operations(sim: &Sim, part: &str) -> usize {
    (0..3).flat_map(|at| sim.operations(at)).filter(|it| it.contains(part)).count()
}

#[test]
fn an_expiry_starts_no_service_beside_one_that_was_started_by_hand() {
    let after = r#"<rsc_order id="after" first="web" then="app"/>"#;
    let with = r#"<rsc_colocation id="with" rsc="app" with-rsc="web" score="INFINITY"/>"#;
    for (constraints, by_hand) in [
        (String::new(), &["web"][..]),
        (after.to_owned(), &["app"]),
        (format!("{after}{with}"), &["web", "app"]),
    ] {
        for node in ["n1", "n2", "n3"] {
            let case = format!("{by_hand:?} on {node}");
            let sticky =
                |cib: &mut Document| edit::defaults::set(cib, "resource-stickiness", "100");
            let mut sim = serving_from(&with_service("app", &constraints), sticky);
            fail_everywhere(&mut sim);
            sim.codes.clear();
            sim.services.extend(by_hand.iter().map(|it| (node.into(), (*it).into())));
            for _ in 0..EXPIRY_MS / ROUND_MS {
                sim.run(ROUND_MS);
                assert!(by_hand.iter().all(|it| runs_on(&sim, it).len() <= 1), "{case}");
            }
            assert!(by_hand.iter().all(|it| runs_on(&sim, it) == [node]), "{case}");
            assert_eq!(runs_on(&sim, "web").len(), 1, "{case}");
            assert_eq!(operations(&sim, "stop web"), 0, "{case}");
            assert!(operations(&sim, "probe") <= 6, "{case}");
        }
    }
}

#[test]
fn attempts_after_an_expiry_interrupt_no_healthy_service() {
    let avoids = r#"<rsc_colocation id="apart" rsc="disk" with-rsc="web" score="-INFINITY"/>
        <rsc_location id="only" rsc="disk" node="n1" score="-INFINITY"/>
        <rsc_location id="there" rsc="disk" node="n3" score="-INFINITY"/>"#;
    for (constraints, start_ms) in [(WEB_WITH_DISK, 0), (WEB_WITH_DISK, 3_000), (avoids, 0)] {
        let mut sim = serving_from(&with_service("disk", constraints), |_| {});
        fail_everywhere(&mut sim);
        sim.durations_ms.extend(["start web on n1", "start web on n3"].map(|it| (it, start_ms)));
        sim.run(2 * EXPIRY_MS);
        assert!(operations(&sim, "start web") > 0, "{constraints}");
        assert_eq!(operations(&sim, "stop disk"), 0, "{constraints} {start_ms}");
        sim.codes.clear();
        sim.run(EXPIRY_MS);
        assert_eq!(runs_on(&sim, "web").len(), 1, "{constraints}");
    }
}

#[test]
fn each_kind_of_resource_is_tried_again_after_its_start_has_failed_everywhere() {
    let dummy = r#"<primitive id="it" class="ocf" provider="lockstep" type="Dummy"/>"#;
    let clone = |name: &str| {
        format!(
            r#"<clone id="c"><meta_attributes id="m"><nvpair id="p" name="{name}" value="true"/></meta_attributes>{dummy}</clone>"#
        )
    };
    let device = r#"<primitive id="it" class="stonith" type="fence_lockstep"/>"#.to_owned();
    let group = format!(r#"<group id="g">{dummy}</group>"#);
    for resource in [group, clone("interleave"), clone("promotable"), device] {
        let mut sim = serving(|_| {});
        sim.codes.extend(["start it on n1", "start it on n2", "start it on n3"].map(|it| (it, 1)));
        let cib = sim.leading().cluster().cib().to_xml();
        sim.configure_as(&cib.replace("</resources>", &format!("{resource}</resources>")));
        sim.run(15_000);
        assert_eq!(operations(&sim, "start it"), 3, "{resource}");
        sim.codes.clear();
        sim.run(EXPIRY_MS);
        assert!(operations(&sim, "start it") > 3, "{resource}");
    }
}

#[test]
fn an_instance_is_not_tried_again_if_that_restarts_another_clone() {
    let clones = String::from_iter(["base", "top"].map(|name| {
        format!(
            r#"<clone id="{name}s"><primitive id="{name}" class="ocf" provider="lockstep" type="Dummy"><operations>
            <op id="op-{name}" name="monitor" interval="10s"/></operations></primitive></clone>"#
        )
    }));
    let order = r#"</resources><constraints><rsc_order id="then" first="bases" then="tops"/>"#;
    let mut sim =
        serving_from(&CIB.replace("</resources><constraints>", &(clones + order)), |_| {});
    sim.codes.insert("start base on n3", 1);
    let (resource, failure) = ("base".to_owned(), Some("it has crashed".to_owned()));
    sim.step_node("n3", Input::Checked { resource, failure });
    sim.run(15_000);
    assert_eq!(runs_on(&sim, "base"), ["n1", "n2"]);
    sim.forget_operations();
    sim.run(EXPIRY_MS);
    assert_eq!(operations(&sim, "stop top"), 0);
}

#[test]
fn the_default_threshold_moves_no_primary_no_pinned_service_and_none_on_another_node() {
    let pin = r#"<rsc_location id="pin" rsc="disk" node="n1" score="INFINITY"/>"#;
    let beside_disk =
        |more| serving_from(&with_service("disk", &format!("{WEB_WITH_DISK}{more}")), |_| {});
    assert_eq!(fail(&mut beside_disk(""), 4), "1112");
    assert_eq!(fail(&mut beside_disk(pin), 4), "1111");
    let avoids = r#"<rsc_colocation id="apart" rsc="test" with-rsc="web" score="-INFINITY"/>
        <rsc_location id="not" rsc="web" node="n3" score="-INFINITY"/><rsc_location id="at" rsc="test" node="n2" score="1"/>"#;
    assert_eq!(fail(&mut serving_from(&with_service("test", avoids), |_| {}), 4), "1111");
    let mut sim = with_clone(true);
    sim.forget_operations();
    assert_eq!(fail(&mut sim, 4), "1111");
    assert_eq!(operations(&sim, "demote"), 0);
}
