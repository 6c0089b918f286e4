//! Tests the reported placement of resources.

use lockstep_engine::parse::Limits;

use super::*;

const RESOURCES: &str = r#"
    <primitive id="power" class="stonith" type="fence_a"/>
    <clone id="c"><meta_attributes id="c-m"><nvpair id="c-p" name="promotable" value="true"/></meta_attributes>
      <primitive id="db" class="ocf" provider="p" type="T"/></clone>
    <primitive id="web" class="ocf" provider="p" type="T"/>
    <primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>
    <primitive id="vm" class="ocf" provider="p" type="T"><meta_attributes id="vm-m">
      <nvpair id="vm-r" name="remote-node" value="g1"/></meta_attributes></primitive>"#;

/// A node that is a member, or was one when it was lost.
const MEMBER: &str = r#"in_ccm="7" crmd="7" join="member" expected="member""#;
const LOST: &str = r#"in_ccm="0" crmd="0" join="down" expected="member""#;
const FENCED: &str = r#"in_ccm="0" crmd="0" join="down" expected="down""#;
/// A remote node or guest whose connection is started.
const CONNECTED: &str = r#"remote_node="true" in_ccm="7" node_fenced="0""#;

/// A resource with its operations on a node as `task:code`, in the order of their calls.
type History<'a> = (&'a str, &'a [&'a str]);

/// The places that people are shown for a resource. `nodes` has the name of each node, its state,
/// and the histories there.
fn shown(resource: &str, nodes: &[(&str, &str, &[History<'_>])]) -> Vec<(String, Role, bool)> {
    let states = nodes.iter().map(|(node, state, histories)| {
        let histories = histories.iter().map(|(id, operations)| history(id, operations));
        let histories: String = histories.collect();
        format!(
            "<node_state id=\"{node}\" uname=\"{node}\" {state}><lrm id=\"{node}\"><lrm_resources>{histories}\
             </lrm_resources></lrm></node_state>"
        )
    });
    let states: String = states.collect();
    let cib = format!(
        "<cib validate-with=\"pacemaker-4.0\" have-quorum=\"1\"><configuration><crm_config/><nodes>\
         <node id=\"n1\" uname=\"n1\"/><node id=\"n2\" uname=\"n2\"/></nodes><resources>{RESOURCES}</resources>\
         <constraints/></configuration><status>{states}</status></cib>"
    );
    let cib = Document::parse(cib.as_bytes(), &Limits::default()).unwrap();
    let resources = resources(&cib);
    let ids: Vec<_> = resources.iter().map(|found| found.id.as_str()).collect();
    assert_eq!(ids, ["power", "db", "web", "r1", "vm"]);
    let found = resources.into_iter().find(|found| found.id == resource);
    let active = found.unwrap().active.into_iter();
    active.map(|a| (a.node, a.role, a.failed)).collect()
}

/// The history of a resource, its latest operation first.
fn history(id: &str, operations: &[&str]) -> String {
    let entries = (1..).zip(operations).map(|(call, operation)| {
        let (task, code) = operation.split_once(':').unwrap();
        let expected = if *operation == "monitor:8" { 8 } else { 0 };
        let key = format!("{call}:1:{expected}:01234567-89ab-cdef-0123-456789abcdef");
        format!(
            "<lrm_rsc_op id=\"{id}_{call}\" operation=\"{task}\" operation_key=\"{id}_{task}_0\" interval=\"0\" \
             call-id=\"{call}\" rc-code=\"{code}\" op-status=\"0\" transition-key=\"{key}\" \
             transition-magic=\"0:{code};{key}\"/>"
        )
    });
    let entries: Vec<_> = entries.collect();
    let entries: String = entries.into_iter().rev().collect();
    let (provider, kind) = match id {
        "r1" | "g1" => ("pacemaker", "remote"),
        _ => ("p", "T"),
    };
    format!(
        "<lrm_resource id=\"{id}\" class=\"ocf\" provider=\"{provider}\" type=\"{kind}\">{entries}</lrm_resource>"
    )
}

fn on(node: &str, role: Role, failed: bool) -> Vec<(String, Role, bool)> {
    vec![(node.to_owned(), role, failed)]
}

#[test]
fn the_results_say_where_a_resource_is() {
    let here = |role, failed| on("n1", role, failed);
    let cases: [(&[&str], _); 9] = [
        (&["monitor:7"], Vec::new()),
        (&["monitor:7", "start:0"], here(Role::Started, false)),
        (&["monitor:0"], here(Role::Started, false)),
        (&["monitor:7", "start:0", "promote:0", "monitor:8"], here(Role::Promoted, false)),
        (&["promote:0", "demote:0"], here(Role::Started, false)),
        (&["start:0", "stop:0"], Vec::new()),
        (&["start:0", "stop:1"], here(Role::Started, true)),
        (&["start:1"], here(Role::Started, true)),
        (&["start:0", "monitor:1", "stop:0", "start:0"], here(Role::Started, false)),
    ];
    for (operations, expected) in cases {
        let nodes = [("n1", MEMBER, &[("db", operations)][..])];
        assert_eq!(shown("db", &nodes), expected, "{operations:?}");
    }
}

#[test]
fn what_ran_on_a_lost_node_runs_there_until_it_is_fenced() {
    let web: &[History<'_>] = &[("web", &["start:0"])];
    let nodes = |state, histories| [("n1", MEMBER, &[][..]), ("n2", state, histories)];
    let there = on("n2", Role::Started, false);
    assert_eq!(shown("web", &nodes(MEMBER, web)), there);
    assert_eq!(shown("web", &nodes(LOST, web)), there);
    // The node's history is forgotten then.
    assert_eq!(shown("web", &nodes(FENCED, &[])), []);
}

#[test]
fn services_are_found_on_remote_nodes_and_in_guests() {
    let web: &[History<'_>] = &[("web", &["start:0"])];
    let connections: &[History<'_>] =
        &[("r1", &["start:0"]), ("vm", &["start:0"]), ("g1", &["start:0"])];
    for node in ["r1", "g1"] {
        let nodes = [("n1", MEMBER, connections), (node, CONNECTED, web)];
        assert_eq!(shown("web", &nodes), on(node, Role::Started, false));
    }
}

#[test]
fn a_failed_migration_counts_only_as_long_as_its_failure() {
    let here = r#"in_ccm="1" crmd="1" join="member" expected="member""#;
    let entry = |id: &str, task: &str, code, call, at, more: &str| {
        format!(
            r#"<lrm_rsc_op id="web_{id}" operation_key="web_{task}_0" operation="{task}" call-id="{call}"
            rc-code="{code}" op-status="0" interval="0" last-rc-change="{at}" transition-key="1:1:0:u" {more}
            transition-magic="0:{code};1:1:0:u"/>"#
        )
    };
    let sent = r#"migrate_source="n1" migrate_target="n2""#;
    let node = |id: u8, entries: String| {
        format!(
            r#"<node_state id="{id}" uname="n{id}" {here}><lrm id="{id}"><lrm_resources><lrm_resource id="web"
            class="ocf" provider="pacemaker" type="Dummy">{entries}</lrm_resource></lrm_resources></lrm></node_state>"#
        )
    };
    let failed = entry("migrate_to_0", "migrate_to", 1, 4, 100, sent);
    // Within one second, the order is unknown.
    let states = [
        node(1, failed + &entry("last_0", "stop", 0, 5, 100, "")),
        node(2, entry("last_0", "stop", 0, 3, 100, "")),
    ];
    let text = format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="n1"/>
        <node id="2" uname="n2"/></nodes><resources><primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="m"><nvpair id="f" name="failure-timeout" value="6s"/></meta_attributes></primitive>
        </resources><constraints/></configuration><status>{}</status></cib>"#,
        states.concat()
    );
    let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
    let active = |now| resources_at(&cib, Timestamp::utc(now))[0].active.len();
    assert_eq!((active(101), active(200)), (1, 0));
}

#[test]
fn nodes_are_told_with_all_that_is_to_be_said_of_them() {
    let text = format!(
        r#"<cib validate-with="pacemaker-4.0" have-quorum="1"><configuration><crm_config/><nodes>
        <node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3">
        <instance_attributes id="a"><nvpair id="s" name="standby" value="on"/>
        <nvpair id="m" name="maintenance" value="true"/></instance_attributes></node></nodes>
        <resources>{RESOURCES}</resources><constraints/></configuration><status>
        <node_state id="1" uname="n1" {MEMBER}/><node_state id="2" uname="n2" {LOST}/>
        <node_state id="3" uname="n3" {MEMBER}/></status></cib>"#
    );
    let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
    let (_, nodes) = present(&cib, Timestamp::utc(0));
    let told = nodes.iter().map(|node| {
        let online = if node.online { "online" } else { "offline" };
        format!("{} {:?} {online} {}", node.name, node.kind, node.states.join(" "))
    });
    assert_eq!(
        told.collect::<Vec<_>>(),
        [
            "g1 Guest offline ",
            "n1 Cluster online ",
            "n2 Cluster offline unclean",
            "n3 Cluster online standby maintenance",
            "r1 Remote offline unclean",
        ]
    );
}

#[test]
fn a_clone_without_instances_is_disabled() {
    let cib = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes>
        <resources><clone id="c"><meta_attributes id="m"><nvpair id="max" name="clone-max" value="0"/></meta_attributes>
        <primitive id="db" class="ocf" provider="p" type="T"/></clone></resources><constraints/></configuration><status/></cib>"#;
    let cib = Document::parse(cib.as_bytes(), &Limits::default()).unwrap();
    assert!(resources(&cib)[0].disabled);
}
