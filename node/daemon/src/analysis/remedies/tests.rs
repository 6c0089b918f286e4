use lockstep_engine::parse::Limits;

use super::*;

const NOW: i64 = 1_767_225_600;

/// A cluster of n1 and n2 without fencing, at rest. `nodes` is the content of each `node`.
fn cluster(nodes: [&str; 2], resources: &str, constraints: &str) -> Document {
    let [n1, n2] = nodes;
    let state = |id| {
        format!(
            r#"<node_state id="{id}" uname="n{id}" in_ccm="true" crmd="online" join="member" expected="member"/>"#
        )
    };
    let text = format!(
        r#"<cib validate-with="pacemaker-4.0" have-quorum="1" epoch="1" num_updates="0" admin_epoch="0">
        <configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="fencing-enabled"
        value="false"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1">{n1}</node>
        <node id="2" uname="n2">{n2}</node></nodes><resources>{resources}</resources>
        <constraints>{constraints}</constraints></configuration><status>{}{}</status></cib>"#,
        state(1),
        state(2)
    );
    Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
}

fn set(kind: &str, id: &str, name: &str, value: &str) -> String {
    format!(
        r#"<{kind} id="{id}-set"><nvpair id="{id}-{name}" name="{name}" value="{value}"/></{kind}>"#
    )
}

fn primitive(id: &str, inside: &str) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="Dummy">{inside}</primitive>"#
    )
}

fn disabled(id: &str) -> String {
    primitive(id, &set("meta_attributes", id, "target-role", "Stopped"))
}

fn ban(id: &str, resource: &str, node: &str) -> String {
    format!(r#"<rsc_location id="{id}" rsc="{resource}" node="{node}" score="-INFINITY"/>"#)
}

fn shown(cib: &Document, resource: &str) -> Vec<String> {
    let proof = prove(cib, Timestamp::utc(NOW), resource, &|| true);
    let remedies = proof.remedies(Vec::new()).into_iter();
    remedies.map(|one| format!("{}: {}", one.purpose, one.command)).collect()
}

#[test]
fn a_measure_that_does_not_help_is_left_out() {
    let standby = set("instance_attributes", "n", "standby", "on");
    let cib = cluster(
        [&standby, ""],
        &primitive("web", ""),
        &(ban("a", "web", "n1") + &ban("b", "web", "n2")),
    );
    assert_eq!(shown(&cib, "web"), ["To allow it on n2: lockstep constraint delete b"]);
}

#[test]
fn ending_a_state_is_preferred_to_changing_the_configuration() {
    let standby = set("instance_attributes", "n", "standby", "on");
    let cib = cluster([&standby, ""], &primitive("web", ""), &ban("b", "web", "n2"));
    assert_eq!(shown(&cib, "web"), ["To use n1 again: lockstep node online n1"]);
}

#[test]
fn several_causes_get_the_steps_that_are_needed_and_no_others() {
    let standby = set("instance_attributes", "n", "standby", "on");
    let order = r#"<rsc_order id="order" first="db" then="web"/>"#;
    let cib = cluster([&standby, ""], &(disabled("web") + &disabled("db")), order);
    let expected = [
        "Step 1 of 2. To let web run again: lockstep resource enable web",
        "Step 2 of 2. To let db run again: lockstep resource enable db",
    ];
    assert_eq!(shown(&cib, "web"), expected);
}

#[test]
fn a_remedy_names_what_else_it_stops() {
    let apart = r#"<rsc_colocation id="apart" rsc="batch" with-rsc="web" score="-INFINITY"/>"#;
    let constraints = ban("a", "web", "n2") + &ban("b", "batch", "n2") + apart;
    let cib = cluster(["", ""], &(disabled("web") + &primitive("batch", "")), &constraints);
    let expected = "To let web run again (this stops batch): lockstep resource enable web";
    assert_eq!(shown(&cib, "web"), [expected]);
}

#[test]
fn the_constraints_of_drbds_fence_handler_are_never_deleted() {
    let constraints =
        ban("drbd-fence-by-handler-a", "db", "n1") + &ban("drbd-fence-by-handler-b", "db", "n2");
    let cib = cluster(["", ""], &primitive("db", ""), &constraints);
    assert_eq!(prove(&cib, Timestamp::utc(NOW), "db", &|| true), Proof::NothingHelps);
}

#[test]
fn a_promotion_score_is_only_given_where_the_agent_gave_none() {
    let promotable = set("meta_attributes", "c", "promotable", "true");
    let resources = format!(r#"<clone id="c">{promotable}{}</clone>"#, primitive("db", ""))
        + &primitive("vip", "");
    let with = r#"<rsc_colocation id="w" rsc="vip" with-rsc="c" with-rsc-role="Promoted" score="INFINITY"/>"#;
    let stale = |id| set("instance_attributes", id, "master-db", "-INFINITY");
    let [only] = &shown(&cluster([&stale("a"), ""], &resources, with), "vip")[..] else {
        panic!("one node can be promoted");
    };
    assert!(only.ends_with("node attribute set n2 master-db 1000 --lifetime reboot"), "{only}");
    assert_eq!(shown(&cluster([&stale("a"), &stale("b")], &resources, with), "vip"), [""; 0]);
}

#[test]
fn remedies_that_could_not_be_tried_say_so() {
    let cib = cluster(["", ""], &disabled("web"), "");
    let derived = Remedy { purpose: "To run".to_owned(), command: "enable".to_owned() };
    let proof = prove(&cib, Timestamp::utc(NOW), "web", &|| false);
    assert_eq!(proof.remedies(vec![derived])[0].purpose, "To run (not tried)");
}

#[test]
fn a_clone_whose_colocations_contradict_each_other_gets_a_remedy() {
    let with = |id: &str, score: &str| {
        format!(r#"<rsc_colocation id="{id}" rsc="all" with-rsc="db" score="{score}"/>"#)
    };
    let resources =
        format!(r#"{}<clone id="all">{}</clone>"#, primitive("db", ""), primitive("web", ""));
    let cib = cluster(
        ["", ""],
        &resources,
        &(with("apart", "-INFINITY") + &with("together", "INFINITY")),
    );
    let remedies = shown(&cib, "all");
    assert!(
        remedies.iter().any(|one| one.ends_with("lockstep constraint delete apart")),
        "{remedies:?}"
    );
}

#[test]
fn a_service_that_has_to_run_with_two_that_are_apart_gets_a_remedy() {
    let with = |other: &str| {
        format!(
            r#"<rsc_colocation id="with-{other}" rsc="web" with-rsc="{other}" score="INFINITY"/>"#
        )
    };
    let constraints =
        ban("a", "db", "n1") + &ban("b", "cache", "n2") + &with("db") + &with("cache");
    let resources = primitive("web", "") + &primitive("db", "") + &primitive("cache", "");
    let cib = cluster(["", ""], &resources, &constraints);
    let Proof::Alternatives(all) = prove(&cib, Timestamp::utc(NOW), "web", &|| true) else {
        panic!("one command is enough");
    };
    assert!(
        all.iter().all(|one| matches!(one.measure, Measure::DeleteConstraint { .. })),
        "{all:?}"
    );
}

#[test]
fn a_negative_score_on_the_last_node_gets_a_remedy() {
    let avoid = ban("avoid", "web", "n2").replace("-INFINITY", "-5");
    let cib =
        cluster(["", ""], &primitive("web", ""), &(ban("drbd-fence-by-a", "web", "n1") + &avoid));
    assert_eq!(shown(&cib, "web"), ["To allow it on n2: lockstep constraint delete avoid"]);
}

#[test]
fn a_colocation_with_storage_that_is_down_is_never_deleted() {
    let with = |other: &str| {
        format!(
            r#"<rsc_colocation id="with-{other}" rsc="web" with-rsc="{other}" score="INFINITY"/>"#
        )
    };
    let stale = ban("drbd-fence-by-a", "disk", "n1") + &ban("drbd-fence-by-b", "disk", "n2");
    let resources = primitive("web", "") + &primitive("disk", "") + &primitive("vip", "");
    let cib = cluster(["", ""], &resources, &(stale + &with("disk") + &with("vip")));
    assert_eq!(prove(&cib, Timestamp::utc(NOW), "web", &|| true), Proof::NothingHelps);
}

#[test]
fn no_measure_helps_while_pacemaker_still_runs_a_node() {
    let mut cib = cluster(["", ""], &disabled("web"), "");
    assert_eq!(shown(&cib, "web").len(), 1);
    lockstep_model::cluster::status::pacemaker::mark(&mut cib, &["n2".to_owned()]);
    assert_eq!(shown(&cib, "web"), [""; 0]);
}
