use lockstep_engine::parse::Limits;

use super::*;
use crate::cluster::testing::{Scripted, Step, cluster_step, graph, probe, pseudo, step};

/// `a`, `b`, `c` and `hub` are services, `g1` and `g2` are members of one, and `t` is a tag for `a` and `b`.
fn cib(options: &str, constraints: &str) -> Document {
    let primitive = |id| format!(r#"<primitive id="{id}"><utilization id="{id}-u"/></primitive>"#);
    let (plain, members) = (["a", "b", "c", "hub"].map(primitive), ["g1", "g2"].map(primitive));
    let text = format!(
        r#"<cib><configuration><crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
        <resources>{}<group id="g">{}</group><bundle id="box"/><clone id="fs"><primitive id="mount"/></clone><primitive id="made" template="form"/></resources>
        <constraints>{constraints}</constraints>
        <tags><tag id="t"><obj_ref id="a"/><obj_ref id="b"/></tag></tags></configuration></cib>"#,
        plain.concat(),
        members.concat()
    );
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

fn withheld(graph: &Graph, planned: usize, cib: &Document) -> BTreeMap<u32, u32> {
    let input = Input { cib, now: Timestamp::utc(0), policy: &Scripted::default() };
    find(graph, planned, input).withheld
}

/// The planned steps that go on while one action runs.
fn free(cib: &Document, running: Step, planned: &[Step]) -> Vec<&'static str> {
    let withheld = withheld(&graph(&[planned, &[running]].concat()), planned.len(), cib);
    let all = (0u32..).zip(planned);
    all.filter(|(at, _)| !withheld.contains_key(at)).map(|(_, step)| step.key).collect()
}

fn start(key: &'static str) -> Step {
    step(key, "n2", &[])
}

fn stop_of_a() -> Step {
    step("a_stop_0", "n1", &[])
}

#[test]
fn constraints_relate_services_in_each_of_their_forms() {
    let set = |how: &str, ids: &[&str]| {
        let members: String =
            ids.iter().map(|id| format!(r#"<resource_ref id="{id}"/>"#)).collect();
        format!("<resource_set {how}>{members}</resource_set>")
    };
    let unordered = set(r#"id="s" sequential="false""#, &["a", "b"]);
    let after_hub = |then: &str| format!(r#"<rsc_order first="hub" then="{then}"/>"#);
    let cases = [
        (String::new(), true),
        (r#"<rsc_order first="a" then="b"/>"#.into(), false),
        (r#"<rsc_order first="b" then="a" kind="Optional"/>"#.into(), false),
        (
            r#"<rsc_colocation rsc="b" with-rsc="a" score="-INFINITY" node-attribute="rack"/>"#
                .into(),
            false,
        ),
        (r#"<rsc_location rsc="t" node="n1"/>"#.into(), true),
        (format!("<rsc_order>{}</rsc_order>", set("", &["a", "c", "b"])), false),
        (format!("<rsc_order>{}{}</rsc_order>", set("", &["a"]), set("", &["b"])), false),
        (format!("<rsc_order>{unordered}{}</rsc_order>", set("", &["hub"])), true),
        (format!(r#"<rsc_order kind="Serialize">{unordered}</rsc_order>"#), false),
        (after_hub("a") + &after_hub("b"), true),
        (after_hub("t"), true),
        (r#"<rsc_order first="t" then="b"/>"#.into(), false),
    ];
    for (constraints, is_free) in cases {
        let free = free(&cib("", &constraints), stop_of_a(), &[start("b_start_0")]);
        assert_eq!(free.len(), usize::from(is_free), "{constraints}");
    }
}

#[test]
fn dependence_passes_through_services_with_actions() {
    let cib = cib("", r#"<rsc_order first="hub" then="t"/>"#);
    let planned = [start("hub_start_0"), start("b_start_0"), start("c_start_0")];
    assert_eq!(free(&cib, stop_of_a(), &planned), ["c_start_0"]);
    let implied = [pseudo("hub_stop_0", &[]), start("b_start_0")];
    assert_eq!(free(&cib, stop_of_a(), &implied), ["hub_stop_0", "b_start_0"]);
}

#[test]
fn a_clone_passes_dependence_on_only_where_it_changes() {
    let cib = cib("", r#"<rsc_order first="fs" then="t"/>"#);
    let beside = |running, node| {
        free(&cib, running, &[step("mount_stop_0", "n1", &[]), step("b_start_0", node, &[])])
    };
    assert_eq!(beside(stop_of_a(), "n2"), ["b_start_0"]);
    assert!(beside(stop_of_a(), "n1").is_empty());
    assert!(beside(step("mount_stop_0", "n1", &[]), "n2").is_empty());
}

#[test]
fn a_colocation_holds_on_the_nodes_of_its_services() {
    let start_on = |node| vec![step("b_start_0", node, &[])];
    let leaves = |node| vec![step("b_stop_0", node, &[]), step("b_start_0", "n3", &[0])];
    let cases = [
        ("-INFINITY", start_on("n1"), false),
        ("1000000", start_on("n1"), false),
        ("-INFINITY", start_on("n2"), true),
        ("INFINITY", leaves("n1"), false),
        ("50", start_on("n1"), true),
        ("50", leaves("n1"), false),
        ("50", leaves("n2"), true),
    ];
    for (case, (score, planned, is_free)) in cases.into_iter().enumerate() {
        let cib = cib("", &format!(r#"<rsc_colocation rsc="b" with-rsc="a" score="{score}"/>"#));
        let free = free(&cib, stop_of_a(), &planned).len();
        assert_eq!(free, if is_free { planned.len() } else { 0 }, "case {case}");
    }
}

#[test]
fn a_preference_holds_back_no_move_that_would_hold_back_a_recovery() {
    let cib = cib(
        "",
        r#"<rsc_colocation rsc="b" with-rsc="a" score="50"/><rsc_order first="hub" then="b"/>
        <rsc_order first="hub" then="c"/>"#,
    );
    let leaves = |stop, start| [step(stop, "n1", &[]), step(start, "n3", &[])];
    let moves = [leaves("b_stop_0", "b_start_0"), leaves("hub_stop_0", "hub_start_0")].concat();
    assert!(free(&cib, stop_of_a(), &moves).is_empty());
    let with_recovery = [moves, vec![start("c_start_0")]].concat();
    assert_eq!(free(&cib, stop_of_a(), &with_recovery).len(), with_recovery.len());
}

#[test]
fn a_set_may_make_its_colocation_mandatory() {
    let set = r#"<resource_set score="-INFINITY"><resource_ref id="a"/><resource_ref id="b"/></resource_set>"#;
    let cib = cib("", &format!(r#"<rsc_colocation score="1">{set}</rsc_colocation>"#));
    assert!(free(&cib, stop_of_a(), &[step("b_start_0", "n1", &[])]).is_empty());
}

#[test]
fn a_colocation_with_a_bundle_is_about_its_hosts() {
    let cib = cib("", r#"<rsc_colocation rsc="b" with-rsc="box" score="INFINITY"/>"#);
    for (host, is_withheld) in [("n2", true), ("n3", false)] {
        let mut graph = graph(&[start("b_start_0"), step("box-db_demote_0", "box-0", &[])]);
        graph.synapses[1].action.attributes.push(("CRM_meta_physical_host".into(), host.into()));
        assert_eq!(withheld(&graph, 1, &cib).contains_key(&0), is_withheld);
    }
}

#[test]
fn a_clone_may_grow_beside_a_service_that_only_needs_the_instance_on_its_node() {
    let (after, before) =
        (r#"<rsc_order first="fs" then="a"/>"#, r#"<rsc_order first="a" then="fs"/>"#);
    let with = r#"<rsc_colocation rsc="t" with-rsc="fs" score="INFINITY"/>"#;
    let cases = [
        ([after, with], "mount_start_0", true),
        ([after, with], "mount_stop_0", false),
        ([after, ""], "mount_start_0", false),
        ([before, with], "mount_start_0", false),
    ];
    for (constraints, key, is_free) in cases {
        let free = free(&cib("", &constraints.concat()), stop_of_a(), &[start(key)]);
        assert_eq!(free.len(), usize::from(is_free), "{key} with {constraints:?}");
    }
}

#[test]
fn the_parts_of_a_service_depend_on_each_other() {
    let cib = cib("", r#"<rsc_order first="form" then="g1"/>"#);
    let planned = [start("g2_start_0"), start("box-docker-1_start_0"), start("c_start_0")];
    let beside = |key| free(&cib, step(key, "n1", &[]), &planned);
    assert_eq!(beside("g1_stop_0"), ["box-docker-1_start_0", "c_start_0"]);
    assert_eq!(beside("made_stop_0"), ["box-docker-1_start_0", "c_start_0"]);
    assert_eq!(beside("box-0_stop_0"), ["g2_start_0", "c_start_0"]);
}

#[test]
fn a_service_is_withheld_as_a_whole_if_the_graph_makes_it_wait() {
    let planned = [stop_of_a(), step("b_stop_0", "n3", &[]), step("b_start_0", "n1", &[0, 1])];
    assert!(free(&cib("", ""), stop_of_a(), &planned).is_empty());
}

#[test]
fn a_removed_resource_may_have_been_renamed() {
    let planned =
        [probe("b_monitor_0", "n1", &[]), start("c_start_0"), step("gone_stop_0", "n2", &[])];
    assert_eq!(free(&cib("", ""), step("old_start_0", "n1", &[]), &planned), ["c_start_0"]);
}

#[test]
fn a_probe_elsewhere_cannot_find_a_removed_resource() {
    let planned = [probe("b_monitor_0", "n3", &[]), step("b_start_0", "n1", &[0])];
    assert_eq!(free(&cib("", ""), step("old_stop_0", "n1", &[]), &planned).len(), 2);
}

#[test]
fn a_removed_resource_keeps_its_room_until_it_has_stopped() {
    let cib = cib(r#"<nvpair id="s" name="placement-strategy" value="balanced"/>"#, "");
    let planned =
        [step("gone_stop_0", "n2", &[]), start("b_start_0"), step("c_start_0", "n3", &[])];
    assert_eq!(free(&cib, step("old_start_0", "n1", &[]), &planned), ["c_start_0"]);
}

#[test]
fn a_node_is_fenced_at_once_but_not_shut_down() {
    let planned = [cluster_step("stonith", "n1", &[]), cluster_step("do_shutdown", "n1", &[])];
    assert_eq!(free(&cib("", ""), stop_of_a(), &planned), ["stonith"]);
}

#[test]
fn nothing_happens_on_a_node_that_is_being_fenced() {
    let planned = [
        cluster_step("stonith", "n1", &[]),
        step("b_start_0", "n1", &[]),
        start("c_start_0"),
        cluster_step("stonith", "n3", &[]),
    ];
    let beside = |options| free(&cib(options, ""), cluster_step("stonith", "n1", &[]), &planned);
    assert_eq!(beside(""), ["c_start_0", "stonith"]);
    assert_eq!(
        beside(r#"<nvpair id="c" name="concurrent-fencing" value="false"/>"#),
        ["c_start_0"]
    );
}

#[test]
fn a_running_start_uses_capacity_unless_the_plan_has_reserved_it() {
    let cib = cib(r#"<nvpair id="s" name="placement-strategy" value="balanced"/>"#, "");
    let beside =
        |node| free(&cib, start("a_start_0"), &[step("a_start_0", node, &[]), start("b_start_0")]);
    assert_eq!(beside("n2"), ["b_start_0"]);
    assert!(beside("n3").is_empty());
}

#[test]
fn the_connection_to_a_busy_remote_node_may_begin_but_not_end() {
    for (key, is_withheld) in [("hub_stop_0", true), ("hub_start_0", false)] {
        let mut graph = graph(&[step(key, "n1", &[]), step("a_start_0", "hub", &[])]);
        graph.synapses[1].action.router = Some("n1".into());
        assert_eq!(withheld(&graph, 1, &cib("", "")).contains_key(&0), is_withheld);
    }
}
