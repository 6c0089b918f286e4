//! What the status, drills and previews say about replicas that their agents bar from promotion.

use std::collections::BTreeSet;

use lockstep_engine::parse::Limits;
use lockstep_model::cluster::attributes;

use super::*;
use crate::analysis::assessment::{Assessment, Drilled};
use crate::analysis::drill::impact::Impact;
use crate::analysis::drill::lost_in_take_over;
use crate::analysis::rollout::last_replica;
use crate::api::types::DrillConditions;

/// The time of all starts and promotions.
const BEGUN: i64 = 1_800_000_000;
const NOW: Timestamp = Timestamp::utc(BEGUN + 600);

/// A database on n1, n2 and n3.
#[derive(Clone, Copy)]
struct Database<'d> {
    agent: &'d str,
    /// The latest task of each instance, with its permanent score if it has one.
    instances: [&'d str; 3],
    options: &'d str,
    constraints: &'d str,
}

const USUAL: Database<'_> = Database {
    agent: "Any",
    instances: ["promote 1001", "start 1000", "start -1000"],
    options: "",
    constraints: "",
};

impl Database<'_> {
    fn cib(self) -> Document {
        let Self { agent, instances, options, constraints } = self;
        let agent = format!("id='db' class='ocf' provider='heartbeat' type='{agent}'");
        let (mut nodes, mut states) = (String::new(), String::new());
        for (n, instance) in (1..).zip(instances) {
            let (task, score) = instance.split_once(' ').unwrap_or((instance, ""));
            let pair = format!("<nvpair id='s{n}' name='master-db' value='{score}'/>");
            let pair = if score.is_empty() { "" } else { &pair };
            nodes += &format!(
                "<node id='{n}' uname='n{n}'><instance_attributes id='a{n}'>{pair}</instance_attributes></node>"
            );
            states += &format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='1' crmd='1' join='member' expected='member'>
                <lrm id='{n}'><lrm_resources><lrm_resource {agent}><lrm_rsc_op id='db_last_0' operation='{task}'
                operation_key='db_{task}_0' transition-key='1:1:0:x' interval='0' call-id='1' rc-code='0' op-status='0'
                last-rc-change='{BEGUN}' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/></lrm_resource></lrm_resources>
                </lrm></node_state>"
            );
        }
        parse(&format!(
            "<cib validate-with='pacemaker-4.0' have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'>
            <configuration><crm_config/><nodes>{nodes}</nodes><resources>
            <primitive id='power' class='stonith' type='fence_test'/><clone id='dbs'><meta_attributes id='m'>
            <nvpair id='p' name='promotable' value='true'/>{options}</meta_attributes><primitive {agent}/></clone>
            </resources><constraints>{constraints}</constraints></configuration><status>{states}</status></cib>"
        ))
    }
}

fn parse(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
}

fn findings(cib: &Document, now: Timestamp) -> String {
    let problems = Assessment::of_cib(cib, now).problems.into_iter();
    let own = problems.filter(|it| it.resource.as_deref() == Some("db"));
    String::from_iter(own.map(|it| format!("{:?}: {}", it.severity, it.headline())))
}

#[test]
fn a_barred_replica_is_a_warning_and_the_last_one_an_error() {
    const ONE: &str = "Warning: db cannot be promoted on n3";
    const ALL: &str = "Error: db has no sound replica";
    let nowhere = "<rsc_location id='l2' rsc='dbs' node='n2' score='-INFINITY'/>
        <rsc_location id='l3' rsc='dbs' node='n3' score='-INFINITY'/>";
    let by_constraint = "<rsc_location id='l' rsc='dbs' role='Promoted' node='n1' score='10'/>";
    let not_n3 = "<rsc_location id='l' rsc='dbs' role='Promoted' node='n3' score='-INFINITY'/>";
    let [one, two, three] = [("clone-max", 1), ("promoted-max", 2), ("promoted-max", 3)]
        .map(|(name, value)| format!("<nvpair id='o' name='{name}' value='{value}'/>"));
    let unmanaged = "<nvpair id='o' name='maintenance' value='true'/>";
    for (agent, instances, options, constraints, expected) in [
        ("Any", ["promote 9", "start 5", "start 5"], "", "", ""),
        ("Any", ["promote 9", "start 5", "start -1"], "", "", ONE),
        ("Any", ["promote 9", "start -INFINITY", "start -1"], "", "", ALL),
        (
            "Any",
            ["promote 9", "stop", "start -1"],
            "<nvpair id='o' name='clone-max' value='2'/>",
            "",
            ALL,
        ),
        ("Any", ["promote 9", "start -1", "start -1"], unmanaged, "", ""),
        ("Any", ["promote", "start", "start"], "", by_constraint, ""),
        ("Any", ["promote 9", "start 5", "start 5"], "", not_n3, ""),
        ("mariadb", ["promote 100", "start", "start"], "", "", ""),
        ("drbd", ["promote 10000", "start 10000", "start"], "", "", ONE),
        ("mysql", ["promote 3601", "start", "start"], "", "", ALL),
        ("galera", ["promote 100"; 3], &three, "", ""),
        ("galera", ["promote 100", "promote 100", "start"], &two, "", ONE),
        ("SAPHanaController", ["promote 150", "start 100", "start -12200"], "", "", ""),
        ("SAPHanaController", ["promote 150", "start 100", "start -INFINITY"], "", "", ONE),
        ("pgsqlms", ["promote 1001", "stop", "stop"], "", nowhere, ALL),
        ("pgsqlms", ["promote 1001", "stop", "stop"], &one, "", ""),
    ] {
        let cib = Database { agent, instances, options, constraints }.cib();
        assert_eq!(findings(&cib, NOW), expected, "{agent} {instances:?} {options} {constraints}");
    }
}

#[test]
fn a_standby_of_pgsql_that_streams_is_not_a_finding() {
    for (state, expected) in
        [("STREAMING|POTENTIAL", ""), ("DISCONNECT", "Warning: db cannot be promoted on n3")]
    {
        let mut cib = Database { agent: "pgsql", ..USUAL }.cib();
        attributes::set_permanent(&mut cib, "n3", "db-data-status", Some(state));
        assert_eq!(findings(&cib, NOW), expected);
    }
}

#[test]
fn an_agent_gets_time_to_rate_the_replicas_after_a_start() {
    let soon = Timestamp::utc(BEGUN + 5);
    assert_eq!(findings(&USUAL.cib(), soon), "Notice: db cannot be promoted on n3 yet");
    let all = Database { instances: ["promote 1", "start -1000", "start -1000"], ..USUAL };
    assert_eq!(findings(&all.cib(), soon), "Warning: db has no sound replica yet");
}

#[test]
fn the_loss_of_the_last_sound_replica_is_not_survived() {
    let unrated = Database { agent: "drbd", instances: ["promote 9", "start 5", "start"], ..USUAL };
    for database in [USUAL, unrated] {
        let drilled = Drilled::play(database.cib(), NOW, DrillConditions::default());
        let Drilled { reserve, problems } = drilled.unwrap().unwrap();
        assert_eq!(reserve.text, "does not survive the loss of n1 or n2");
        let why = "db will have no sound replica (its agent bars it from promotion on n3)";
        assert!(problems[0].text.ends_with(why), "{problems:?}");
    }
}

#[test]
fn a_drill_does_not_give_a_score_that_the_agent_has_withdrawn() {
    let cib = Database { agent: "drbd", instances: ["promote 9", "start", "start"], ..USUAL }.cib();
    let drilled = Drilled::play(cib, NOW, DrillConditions::default()).unwrap().unwrap();
    assert_eq!(drilled.reserve.text, "does not survive the loss of n1");
}

#[test]
fn a_preview_names_the_standby_of_the_last_sound_replica() {
    for (node, is_last) in [("n2", true), ("n3", false)] {
        let [before, mut after] = [USUAL.cib(), USUAL.cib()];
        assert_eq!(last_replica(&before, node, NOW).is_some(), is_last);
        attributes::set_permanent(&mut after, node, "standby", Some("on"));
        let impact = Impact::of([before, after], NOW, &DrillConditions::default(), |_| true);
        let losses = impact.unwrap().unwrap().unexpected.concat();
        assert_eq!(losses.contains("db has no sound replica any more"), is_last, "{losses}");
    }
}

#[test]
fn a_take_over_foresees_that_a_barred_replica_is_not_promoted() {
    for (node, expected) in [("n2", &[][..]), ("n3", &["db"])] {
        let lost = lost_in_take_over(USUAL.cib(), &BTreeSet::from([node.to_owned()]), NOW).unwrap();
        assert_eq!(Vec::from_iter(lost.iter().map(|it| &it.service)), expected, "{lost:?}");
    }
}

#[test]
fn the_remedy_without_a_primary_gives_one_and_prefers_a_replica_that_is_not_barred() {
    for (agent, instances, node, warning) in [
        (
            "pgsqlms",
            ["start -1000", "start", "start -1000"],
            "n2",
            "Only if n2 has the most recent",
        ),
        ("pgsqlms", ["start"; 3], "n1", "Only if n1 has the most recent"),
        ("Any", ["start -1000", "start -1000", "start -1"], "n3", "lose what it lacks"),
    ] {
        let mut cib = Database { agent, instances, ..USUAL }.cib();
        let problem = Assessment::of_cib(&cib, NOW).problems.remove(0);
        let command = format!("lockstep node attribute set {node} master-db 2000");
        assert_eq!(problem.command, Some(command), "{problem:?}");
        assert!(problem.advice.as_ref().is_some_and(|it| it.contains(warning)), "{problem:?}");
        attributes::set_permanent(&mut cib, node, "master-db", Some("1000"));
        let due = Assessment::of_cib(&cib, NOW).problems.remove(0).text;
        assert!(due.ends_with(&format!("it is yet to be promoted on {node}")), "{due}");
    }
}

#[test]
fn a_daily_check_does_not_make_each_machine_wait_longer() {
    for (intervals, expected_s) in
        [(["0", "5s", "11s"], 11), (["0", "5s", "25h"], 5), (["0", "1h", "25h"], 120)]
    {
        let operations =
            intervals.map(|it| format!("<op id='o{it}' name='monitor' interval='{it}'/>")).concat();
        let text = USUAL.cib().to_xml().replace(
            "type=\"Any\"/>",
            &format!("type=\"Any\"><operations>{operations}</operations></primitive>"),
        );
        let cib = parse(&text);
        assert_eq!(Replication::of_cib(&cib, NOW)[0].score_age_s(&cib), expected_s);
    }
}

#[test]
fn a_change_that_promotes_a_barred_replica_is_found() {
    for (node, is_barred) in [("n2", false), ("n3", true)] {
        let moved = format!(
            "<rsc_location id='l' rsc='dbs' role='Promoted' node='{node}' score='INFINITY'/>"
        );
        let after = Database { constraints: &moved, ..USUAL }.cib();
        let expected = is_barred.then(|| ("db".to_owned(), node.to_owned()));
        assert_eq!(barred_promotion([&USUAL.cib(), &after], NOW), expected);
        assert_eq!(barred_promotion([&after, &after], NOW), None);
    }
}

#[test]
fn the_last_synchronous_replica_is_needed_unless_the_database_is_a_pair() {
    let pair = "<nvpair id='max' name='clone-max' value='2'/>";
    for (agent, options, is_needed) in
        [("pgsqlms", "", true), ("pgsqlms", pair, false), ("Any", "", false)]
    {
        let instances = ["promote 1001", "start 1000", "stop"];
        let all = Replication::of_cib(&Database { agent, instances, options, ..USUAL }.cib(), NOW);
        assert_eq!(all[0].awaits_another_replica("n2"), is_needed, "{agent} {options}");
    }
}

#[test]
fn a_preview_names_the_standby_of_the_only_synchronous_replica() {
    for (agent, waits) in [("pgsqlms", true), ("Any", false)] {
        let instances = ["promote 1001", "start 1000", "stop"];
        let mut before = Database { agent, instances, ..USUAL }.cib();
        attributes::set_permanent(&mut before, "n3", "standby", Some("on"));
        let mut after = before.clone();
        attributes::set_permanent(&mut after, "n2", "standby", Some("on"));
        let impact = Impact::of([before, after], NOW, &DrillConditions::default(), |_| true);
        let losses = impact.unwrap().unwrap().unexpected.concat();
        assert_eq!(losses.contains("writes may wait (only its primary runs)"), waits, "{losses}");
    }
}
