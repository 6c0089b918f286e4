//! Tests that no trouble on another node keeps a service running without a quorum.

use crate::cluster::command::{Cleanup, Command};
use crate::controller::testing::Sim;

/// `db` runs on n1, and `web` on n2 after it.
fn cib(policy: &str, web: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="q" name="no-quorum-policy" value="{policy}"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <primitive id="db" class="ocf" provider="p" type="T"><meta_attributes id="m">
          <nvpair id="ma" name="multiple-active" value="block"/></meta_attributes></primitive>
        <primitive id="web" class="ocf" provider="p" type="T">{web}</primitive></resources><constraints>
        <rsc_location id="a" rsc="db" node="n1" score="100"/><rsc_location id="b" rsc="web" node="n2" score="100"/>
        <rsc_order id="r" first="db" then="web"/></constraints></configuration></cib>"#
    )
}

fn meta(name: &str, value: &str) -> String {
    format!(
        r#"<meta_attributes id="w"><nvpair id="wm" name="{name}" value="{value}"/></meta_attributes>"#
    )
}

fn fail_stop(sim: &mut Sim, policy: &str, on_fail: &str) {
    sim.codes.insert("stop web", 1);
    sim.durations_ms.insert("fence", 50_000);
    let stop = format!(
        r#"<operations><op id="s" name="stop" interval="0" on-fail="{on_fail}"/></operations>"#
    );
    sim.configure_as(&cib(policy, &(meta("target-role", "Stopped") + &stop)));
}

type Trouble = fn(&mut Sim, &str);

const TROUBLES: [(&str, Trouble); 5] = [
    ("blocked", |sim, policy| fail_stop(sim, policy, "block")),
    ("unclean", |sim, policy| fail_stop(sim, policy, "fence")),
    ("unmanaged", |sim, policy| sim.configure_as(&cib(policy, &meta("is-managed", "false")))),
    ("maintenance", |sim, _| sim.set_attribute(1, "maintenance", "true")),
    ("duplicate", |sim, _| {
        sim.services.insert(("n2".into(), "db".into()));
        sim.commit(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } });
    }),
];

#[test]
fn trouble_on_another_node_does_not_hold_back_a_stop() {
    let db = ("n1".to_owned(), "db".to_owned());
    let mut left_running = Vec::new();
    for policy in ["stop", "demote", "fence"] {
        for (name, cause) in TROUBLES {
            let mut sim = Sim::machines(3);
            sim.configure_as(&cib(policy, ""));
            sim.run(3_000);
            cause(&mut sim, policy);
            sim.run(3_000);
            assert!(sim.services.contains(&db), "{policy}, {name}");
            sim.cut_power(&[1, 2]);
            sim.run(10_000);
            left_running.extend(sim.services.contains(&db).then_some((policy, name)));
        }
    }
    assert_eq!(left_running, []);
}

#[test]
fn a_service_that_the_node_itself_cannot_stop_is_named() {
    let monitor =
        r#"<operations><op id="s" name="monitor" interval="1s" on-fail="block"/></operations>"#;
    let grouped = |web: &str| {
        cib("stop", web)
            .replace(r#"<primitive id="db""#, r#"<group id="g"><primitive id="db""#)
            .replace("</resources>", "</group></resources>")
            .replace(r#"<rsc_order id="r" first="db" then="web"/>"#, "")
            .replace(r#"node="n2""#, r#"node="n1""#)
    };
    for (web, left) in [(monitor, "db, web"), (&meta("is-managed", "false"), "db")] {
        let mut sim = Sim::machines(3);
        sim.codes.insert("monitor web", 1);
        for web in ["", web] {
            sim.configure_as(&grouped(web));
            sim.run(3_000);
        }
        sim.cut_power(&[1, 2]);
        sim.run(10_000);
        let said = sim.controller(0).policy_without_quorum(sim.now()).unwrap();
        assert!(
            said.starts_with(&format!("n1 still runs {left}:")),
            "{left}: {said}: {:?}",
            sim.operations(0)
        );
    }
}

#[test]
fn a_blocked_stop_is_tried_again() {
    let operations = r#"<operations><op id="s" name="stop" interval="0" on-fail="block"/>
        <op id="w1" name="monitor" interval="1s"/></operations>"#;
    for (code, leaves) in [(0, false), (1, false), (0, true)] {
        let mut sim = Sim::machines(3);
        sim.codes.insert("stop web", 1);
        for role in ["Started", "Stopped"] {
            sim.configure_as(&cib("stop", &(meta("target-role", role) + operations)));
            sim.run(3_000);
        }
        sim.codes.insert("stop web", code);
        sim.forget_operations();
        sim.cut_power(&[0, 2]);
        if leaves {
            sim.stop_machine(1);
        }
        sim.run(10_000);
        assert!(sim.operations(1).contains(&"stop web".to_owned()));
        assert_eq!(sim.fence_reasons.is_empty(), code == 0);
    }
}

#[test]
fn a_blocked_stop_is_tried_again_if_the_executor_never_started_the_service() {
    let stop = r#"<operations><op id="s" name="stop" interval="0" on-fail="block"/></operations>"#;
    for code in [1, 5] {
        let mut sim = Sim::machines(3);
        sim.codes.extend([("probe web on n2", 1), ("stop web", code)]);
        sim.configure_as(&cib("stop", stop));
        sim.run(3_000);
        sim.codes.clear();
        let web = ("n2".to_owned(), "web".to_owned());
        sim.services.insert(web.clone());
        sim.cut_power(&[0, 2]);
        sim.run(10_000);
        assert!(!sim.services.contains(&web), "exit code {code}");
    }
}

#[test]
fn each_instance_of_a_unique_clone_is_stopped_without_a_probe() {
    let options = r#"<meta_attributes id="u"><nvpair id="u1" name="globally-unique" value="true"/>
        <nvpair id="u2" name="clone-max" value="6"/><nvpair id="u3" name="clone-node-max" value="2"/></meta_attributes>"#;
    let clone = format!(
        r#"<clone id="c">{options}<primitive id="ip" class="ocf" provider="p" type="T"/></clone></resources>"#
    );
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib("stop", "").replace("</resources>", &clone));
    sim.run(3_000);
    let on_n1 = |sim: &Sim| {
        sim.services.iter().filter(|(node, it)| node == "n1" && it.starts_with("ip")).count()
    };
    assert_eq!(on_n1(&sim), 2);
    sim.forget_operations();
    sim.cut_power(&[1, 2]);
    sim.run(20_000);
    assert_eq!(on_n1(&sim), 0);
    assert!(
        sim.operations(0).iter().all(|it| !it.starts_with("monitor ip")),
        "{:?}",
        sim.operations(0)
    );
}
