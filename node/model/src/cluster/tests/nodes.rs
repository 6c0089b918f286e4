//! Tests the state of nodes that leave and return.

use super::results::with_plans;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::testing::{CIB, Rig, Scripted, cluster_step, graph, node_up, step};
use crate::cluster::{Refusal, attributes, status};

#[test]
fn a_node_that_is_lost_is_still_expected_and_one_that_left_is_not() {
    for (clean, expected) in [(false, "member"), (true, "down")] {
        let mut rig = Rig::ready(&Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])])]));
        rig.plan();
        let lost = Command::NodeLost { node: "n2".into(), incarnation: 20, clean };
        rig.apply(lost.clone()).unwrap();
        let cib = rig.cluster().cib();
        let state = status::find_state(cib, "n2").unwrap();
        let attr = |name| cib.attr(state, name).unwrap();
        assert_eq!((attr("in_ccm"), attr("join"), attr("expected")), ("0", "down", expected));
        assert!(rig.transition().is_over() && rig.cluster().wanted().is_some());
        assert_eq!(rig.apply(lost), Err(Refusal::Superseded));
    }
}

#[test]
fn a_restarted_executor_is_probed_and_one_that_only_reconnects_is_not() {
    let steps = [step("db_start_0", "n1", &[])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    let known = |rig: &Rig| status::resource_history(rig.cluster().cib(), "n1", "db").is_some();
    let up = |incarnation| node_up("n1", 10, incarnation);
    rig.apply(Command::NodeLost { node: "n1".into(), incarnation: 10, clean: false }).unwrap();
    rig.apply(up(10)).unwrap();
    assert!(known(&rig), "the same process tells the same");
    rig.apply(up(11)).unwrap();
    assert!(!known(&rig), "what a new one finds must be asked");
    assert_eq!(rig.cluster().nodes()["n1"].applied, 1, "reports go on in the same journal");
}

/// As under Pacemaker: else the database that runs on there would be demoted for lack of a score.
#[test]
fn a_node_that_is_back_in_the_same_life_has_its_attributes_again() {
    let mut rig = with_plans(vec![graph(&[cluster_step("stonith", "n2", &[])])]);
    let set = |rig: &mut Rig, name: &str, value: Option<&str>| {
        let command = Command::SetAttribute {
            node: "n2".into(),
            name: name.into(),
            value: value.map(str::to_owned),
            lifetime: Lifetime::Transient,
        };
        rig.apply(command).unwrap();
    };
    let all = |rig: &Rig| {
        let pairs = attributes::transient_pairs(rig.cluster().cib(), "n2").into_iter();
        pairs.map(|(n, v)| format!("{n}={v}")).collect::<Vec<_>>()
    };
    let lose = |rig: &mut Rig, incarnation| {
        let node = "n2".into();
        let clean = false;
        rig.apply(Command::NodeLost { node, incarnation, clean }).unwrap();
        assert!(all(rig).is_empty(), "they have no effect meanwhile");
    };
    for name in ["master-db", "rack", "pulse"] {
        set(&mut rig, name, Some("1"));
    }
    lose(&mut rig, 20);
    // An attribute that was set since is newer.
    set(&mut rig, "rack", Some("2"));
    set(&mut rig, "pulse", None);
    rig.apply(node_up("n2", 20, 20)).unwrap();
    assert_eq!(all(&rig), ["rack=2", "master-db=1"]);

    // Another life has nothing of that; nor has one that was fenced.
    lose(&mut rig, 20);
    rig.apply(node_up("n2", 20, 21)).unwrap();
    assert!(all(&rig).is_empty());
    set(&mut rig, "rack", Some("3"));
    lose(&mut rig, 21);
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.apply(node_up("n2", 20, 22)).unwrap();
    assert!(all(&rig).is_empty());
}

/// Its executor is started again, with its journal.
fn restart(rig: &mut Rig, node: &str, incarnation: u64) {
    let journal = rig.cluster().nodes()[node].journal;
    rig.apply(node_up(node, journal, incarnation)).unwrap();
}

#[test]
fn a_result_from_before_a_restart_says_nothing_about_what_runs_now() {
    let steps = [step("db_start_0", "n1", &[]), step("db_stop_0", "n2", &[])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    // The machine was started again meanwhile: what the start did is gone.
    restart(&mut rig, "n1", 11);
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(status::resource_history(rig.cluster().cib(), "n1", "db").is_none());
    rig.plan();
    rig.report("n2", (1, 2), 0).unwrap();
    assert!(status::resource_history(rig.cluster().cib(), "n2", "db").is_some());
}

#[test]
fn a_node_that_came_back_and_is_lost_again_was_not_fenced_by_an_order_from_before() {
    let graph = graph(&[cluster_step("stonith", "n2", &[])]);
    let mut rig = Rig::ready(&Scripted::new(vec![graph]));
    let lost = |incarnation| Command::NodeLost { node: "n2".into(), incarnation, clean: false };
    rig.apply(lost(20)).unwrap();
    rig.plan();
    restart(&mut rig, "n2", 21);
    rig.apply(lost(21)).unwrap();
    // The node that fenced it reports this only now.
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(status::is_expected(rig.cluster().cib(), "n2"));
    assert_eq!(rig.cluster().wanted(), Some("node n2 came up"));
}

/// Resources that are not configured are not probed. The start is reported when its plan is long forgotten.
#[test]
fn a_start_on_a_lost_node_is_not_hidden_by_the_removal_of_its_resource() {
    let mut rig = with_plans(vec![graph(&[step("db_start_0", "n1", &[])])]);
    rig.plan();
    rig.apply(Command::NodeLost { node: "n1".into(), incarnation: 10, clean: false }).unwrap();
    let configured = r#"<primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>"#;
    let cib = CIB.replace(configured, "").into();
    rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
    rig.plan();
    rig.plan();
    rig.apply(node_up("n1", 10, 10)).unwrap();
    rig.report("n1", (1, 1), 0).unwrap();
    let cib = rig.cluster().cib();
    let history = status::resource_history(cib, "n1", "db").expect("the engine has to stop it");
    let last = cib.children_named(history, "lrm_rsc_op").last().unwrap();
    assert_eq!(cib.attr(last, "rc-code"), Some("1"));
}

#[test]
fn a_permanent_attribute_gets_a_valid_id() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let (node, name, value) = ("n1".into(), "master-pg:0".into(), Some("1".into()));
    rig.apply(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent }).unwrap();
    assert!(rig.cluster().cib().to_xml().contains(r#"id="nodes-1-master-pg.0""#));
}

#[test]
fn a_permanent_request_for_fencing_applies_again_when_its_lost_node_returns() {
    let mut rig = with_plans(vec![graph(&[])]);
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: false }).unwrap();
    let (node, name, value) = ("n2".into(), attributes::TERMINATE.into(), Some("true".into()));
    rig.apply(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent }).unwrap();
    rig.plan();
    assert!(!attributes::is_fencing_asked(rig.cluster().cib(), "n2"), "it is fenced as lost");
    rig.apply(node_up("n2", 20, 20)).unwrap();
    assert!(attributes::is_fencing_asked(rig.cluster().cib(), "n2"));
}

#[test]
fn a_request_to_shut_down_waits_while_its_node_is_lost() {
    let mut rig = with_plans(vec![graph(&[])]);
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: false }).unwrap();
    let (node, name, value) = ("n2".into(), attributes::SHUTDOWN.into(), Some("7".into()));
    rig.apply(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient }).unwrap();
    rig.plan();
    assert_eq!(attributes::shutdown_asked(rig.cluster().cib(), "n2"), None, "it has to be fenced");
    rig.apply(node_up("n2", 20, 20)).unwrap();
    assert_eq!(attributes::shutdown_asked(rig.cluster().cib(), "n2"), Some(7));
}
