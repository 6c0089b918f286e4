use lockstep_engine::parse::Limits;

use super::*;

mod tickets;

/// 2026-05-04 12:00:00 UTC.
const NOW: i64 = 1_777_896_000;

/// A cluster of two nodes, of which n1 is here.
struct Told<'t> {
    options: &'t str,
    resources: &'t str,
    device: &'t str,
    constraints: &'t str,
    /// Attributes of n2, and its `node_state`.
    n2: (&'t str, &'t str),
    /// The history on n1.
    history: &'t str,
    history_of_n2: &'t str,
    tickets: &'t str,
}

const HERE: &str = r#"in_ccm="1" crmd="1" join="member" expected="member""#;
const WEB: &str = r#"<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>"#;
const POWER: &str = r#"<primitive id="power" class="stonith" type="fence_ipmilan"/>"#;

impl Default for Told<'_> {
    fn default() -> Self {
        Self {
            options: "",
            resources: WEB,
            device: POWER,
            constraints: "",
            n2: ("", HERE),
            history: "",
            history_of_n2: "",
            tickets: "",
        }
    }
}

impl Told<'_> {
    fn lines(&self, fencings: &[FencingRecord]) -> Vec<String> {
        let lines = self.problems(fencings).into_iter().map(|problem| {
            let help = problem.help.map_or_else(String::new, |help| format!(" → {help}"));
            format!("{:?}: {}{help}", problem.severity, problem.text)
        });
        lines.collect()
    }

    fn problems(&self, fencings: &[FencingRecord]) -> Vec<Problem> {
        let Self {
            options,
            resources,
            device,
            constraints,
            n2: (attributes, state),
            history,
            history_of_n2,
            tickets,
        } = self;
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0" have-quorum="1" dc-uuid="1"><configuration>
            <crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
            <nodes><node id="1" uname="n1"/><node id="2" uname="n2">{attributes}</node></nodes>
            <resources>{resources}{device}</resources><constraints>{constraints}</constraints></configuration>
            <status><node_state id="1" uname="n1" {HERE}><lrm id="1"><lrm_resources>{history}</lrm_resources></lrm>
            </node_state><node_state id="2" uname="n2" {state}><lrm id="2">
            <lrm_resources>{history_of_n2}</lrm_resources></lrm></node_state><tickets>{tickets}</tickets></status></cib>"#
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
        problems(&cib, Timestamp::utc(NOW), fencings)
    }
}

fn pair(name: &str, value: &str) -> String {
    format!(r#"<nvpair id="p-{name}" name="{name}" value="{value}"/>"#)
}

/// The result of an operation on n1, ten seconds ago.
fn failed(task: &str, code: i32, said: &str) -> String {
    let at = NOW - 10;
    format!(
        r#"<lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_failure_0"
        operation_key="web_{task}_0" operation="{task}" transition-key="1:1:0:x" transition-magic="0:{code};1:1:0:x"
        exit-reason="{said}" on_node="n1" call-id="3" rc-code="{code}" op-status="0" interval="0"
        last-rc-change="{at}" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>"#
    )
}

fn done(task: &str) -> String {
    failed(task, 0, "").replace("web_last_failure_0", "web_last_0")
}

#[test]
fn only_surplus_services_that_no_plan_ends_are_problems() {
    let clone = |most| {
        let options = pair("promotable", "true") + &pair("promoted-max", most);
        format!(r#"<clone id="c"><meta_attributes id="m">{options}</meta_attributes>{WEB}</clone>"#)
    };
    let everywhere = (pair("maintenance-mode", "true"), String::new());
    let maintenance = pair("maintenance", "true");
    let on_n2 = (
        String::new(),
        format!(r#"<instance_attributes id="a">{maintenance}</instance_attributes>"#),
    );
    let nowhere = Default::default();
    for (resources, (options, n2), tasks, expected) in [
        (WEB, &everywhere, ["start", "start"], Some("web runs on n1 and n2")),
        (&clone("1"), &everywhere, ["promote", "promote"], Some("c is promoted on n1 and n2")),
        (&clone("2"), &everywhere, ["promote", "promote"], None),
        (&clone("1"), &on_n2, ["start", "promote"], None),
        ("", &on_n2, ["stop", "start"], Some("web was deleted, and may still run on n2")),
        ("", &everywhere, ["stop", "start"], Some("web was deleted, and may still run on n2")),
        (
            "",
            &everywhere,
            ["start", "start"],
            Some("web was deleted, and may still run on n1 and n2"),
        ),
        ("", &nowhere, ["stop", "start"], None),
    ] {
        let [history, history_of_n2] = &tasks.map(done);
        let told =
            Told { options, resources, n2: (n2, HERE), history, history_of_n2, ..Told::default() };
        let problems = told.problems(&[]);
        let found =
            problems.iter().map(Problem::headline).find(|it| !it.ends_with("in maintenance"));
        assert_eq!(found, expected, "{resources} {tasks:?}");
    }
}

#[test]
fn a_primary_on_a_stopped_node_is_only_an_error_if_its_role_is_assumed() {
    let (promotable, maintenance) = (pair("promotable", "true"), pair("maintenance", "true"));
    let resources = &format!(
        r#"<clone id="c"><meta_attributes id="m">{promotable}</meta_attributes>{WEB}</clone>"#
    );
    let attributes = format!(r#"<instance_attributes id="a">{maintenance}</instance_attributes>"#);
    let n2 = (
        &*attributes,
        r#"in_ccm="0" crmd="0" join="down" expected="down" lockstep-left-in-order="true""#,
    );
    for (mark, expected) in
        [("", None), (r#"lockstep-assumed-primary="true""#, Some("web may have no primary"))]
    {
        let history_of_n2 = &done("promote").replace("class=", &format!("{mark} class="));
        let problems =
            Told { resources, n2, history: &done("start"), history_of_n2, ..Told::default() }
                .problems(&[]);
        let error = problems.iter().find(|it| it.severity == Severity::Error);
        assert_eq!(error.map(Problem::headline), expected);
    }
}

#[test]
fn what_the_cluster_is_about_to_do_is_not_amiss() {
    assert_eq!(Told::default().lines(&[]), [""; 0]);
}

#[test]
fn a_failure_is_told_with_the_agents_words_and_what_helps() {
    let history = failed("start", 1, "mount failed");
    let told = Told { history: &history, ..Told::default() };
    assert_eq!(
        told.lines(&[]),
        [
            "Warning: web could not be started on n1, and is being recovered: mount failed → see `lockstep resource \
             log web`, fix the cause, then: lockstep resource cleanup web"
        ]
    );
}

#[test]
fn without_a_fence_device_no_failure_is_called_recovered() {
    let (history, options) = (&failed("start", 1, ""), &pair("fencing-watchdog-timeout", "10s"));
    let problems = Told { options, device: "", history, ..Told::default() }.problems(&[]);
    let [problem] = &problems[..] else { panic!("{problems:#?}") };
    assert_eq!(problem.affects, ["web"]);
    assert!(problem.help.as_ref().is_some_and(|it| it.contains("three controllers")));
}

#[test]
fn a_blocked_instance_is_named_before_later_failures_and_with_the_shutdown_that_it_holds_up() {
    let blocks = r#"><operations><op id="s" name="stop" interval="0" on-fail="block"/></operations></primitive>"#;
    let resources = &format!(r#"<clone id="c">{}</clone>"#, WEB.replace("/>", blocks));
    let history = &failed("start", 1, "").replace(&(NOW - 10).to_string(), &NOW.to_string());
    let shutdown = pair("shutdown", "1");
    let history_of_n2 = &failed("stop", 1, "busy");
    let leaving = format!(r#"<instance_attributes id="a">{shutdown}</instance_attributes>"#);
    let told = Told { resources, history, history_of_n2, n2: (&leaving, HERE), ..Told::default() };
    let lines = told.lines(&[]);
    let expected = "Error: web could not be stopped on n2, and is left alone until that is cleaned up: busy; the \
                    shutdown of n2 waits for it";
    assert!(lines.iter().any(|line| line.starts_with(expected)), "{lines:#?}");
}

#[test]
fn the_failure_that_keeps_a_service_from_running_is_told_once() {
    let history = failed("start", 5, "no such device");
    let constraints = r#"<rsc_location id="never" rsc="web" node="n2" score="-INFINITY"/>"#;
    let told = Told { history: &history, constraints, ..Told::default() };
    let lines = told.lines(&[]);
    let of_web = "Error: web is down: n1: its start failed (no such device); n2: location constraint never forbids \
                  it → see `lockstep resource log web`, fix the cause, then: lockstep resource cleanup web";
    assert_eq!(lines.first().map(String::as_str), Some(of_web));
    assert_eq!(lines.concat().matches("no such device").count(), 1, "{lines:#?}");
}

#[test]
fn a_service_that_no_node_may_have_is_an_error() {
    let constraints = r#"<rsc_location id="cli-ban-web-on-n1" rsc="web" node="n1" score="-INFINITY"/>
        <rsc_location id="never" rsc="web" node="n2" score="-INFINITY"/>"#;
    let told = Told { constraints, ..Told::default() };
    assert_eq!(
        told.lines(&[]),
        [
            "Error: web is down: n1: an operator banned it; n2: location constraint never forbids it → lockstep \
             resource clear web"
        ]
    );
}

#[test]
fn a_cause_is_one_problem_with_everything_that_it_takes_down() {
    let forbidden = r#"<rsc_location id="a" rsc="fs" node="n1" score="-INFINITY"/>
        <rsc_location id="b" rsc="fs" node="n2" score="-INFINITY"/>"#;
    let group = format!(r#"<group id="g">{}</group>"#, primitives(&["fs", "db", "web"]));
    let apart = format!(r#"<group id="g">{}</group>{WEB}"#, primitives(&["fs"]));
    let after = r#"<rsc_order id="later" first="g" then="web"/>"#;
    for (resources, constraints, affects) in [
        (group.clone(), forbidden.to_owned(), vec!["fs", "db", "web"]),
        (apart, format!("{forbidden}{after}"), vec!["fs", "web"]),
        (
            group + &primitives(&["mail"]),
            format!(
                r#"{forbidden}<rsc_colocation id="c" rsc="mail" with-rsc="web" score="INFINITY"/>"#
            ),
            vec!["fs", "db", "web", "mail"],
        ),
    ] {
        let told = Told { resources: &resources, constraints: &constraints, ..Told::default() };
        let [only] = &told.problems(&[])[..] else {
            panic!("{:#?}", told.lines(&[]));
        };
        assert!(
            only.text.starts_with("fs is down: n1: location constraint a forbids it"),
            "{}",
            only.text
        );
        assert_eq!(only.affects, affects);
    }
}

#[test]
fn a_lost_node_that_cannot_be_fenced_is_an_error_with_the_way_out() {
    let state = r#"in_ccm="0" crmd="0" join="down" expected="member""#;
    let told = Told { n2: ("", state), ..Told::default() };
    let fencing = FencingRecord {
        at: NOW - 60,
        target: "n2".to_owned(),
        action: "reboot".to_owned(),
        by: None,
        succeeded: false,
        detail: "power: timed out".to_owned(),
    };
    let lines = told.lines(&[fencing]);
    let [only] = &lines[..] else {
        panic!("{lines:?}");
    };
    assert!(only.starts_with("Error: n2 may still run services: "), "{only}");
    assert!(only.contains("fencing failed: power: timed out"), "{only}");
    assert!(only.ends_with("lockstep node confirm-down n2"), "{only}");
}

#[test]
fn an_outlet_that_a_fencing_has_left_off_is_named() {
    let lines = |state, detail: &str| {
        let (target, action) = ("n2".to_owned(), "reboot".to_owned());
        let fencing = FencingRecord {
            at: NOW - 60,
            target,
            action,
            by: None,
            succeeded: true,
            detail: detail.to_owned(),
        };
        Told { n2: ("", state), ..Told::default() }.lines(&[fencing]).join("\n")
    };
    // A fencing deletes the history, so another element gets that.
    let gone = r#"in_ccm="0" crmd="0" join="down" expected="down"/><node_state id="9""#;
    let alone = "reboot of n2 by left, left stays off";
    assert!(
        lines(gone, alone)
            .contains("left did not switch it on again → to bring it back, switch n2 on.")
    );
    assert!(!lines(HERE, alone).contains("left"));
    assert!(
        lines(HERE, "reboot of n2 by board, left stays off")
            .contains("n2 may lack a power supply: left did not")
    );
}

#[test]
fn a_failed_stop_that_waits_for_a_fencing_names_its_service() {
    let history = failed("stop", 1, "busy").replace("n1", "n2");
    let problems = Told { device: "", history_of_n2: &history, ..Told::default() }.problems(&[]);
    let unfenced = problems.iter().find(|it| it.text.starts_with("n2 may still run services"));
    assert_eq!(unfenced.expect("the problem of n2").affects, ["web"]);
}

#[test]
fn settings_that_still_hold_are_noted() {
    let standby =
        format!(r#"<instance_attributes id="a">{}</instance_attributes>"#, pair("standby", "on"));
    let resources = format!(
        r#"<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="m">{}
        </meta_attributes></primitive>"#,
        pair("target-role", "Stopped")
    );
    let options = pair("maintenance-mode", "true");
    let told =
        Told { options: &options, resources: &resources, n2: (&standby, HERE), ..Told::default() };
    let lines = told.lines(&[]);
    for wanted in [
        "Notice: n2 is in standby → lockstep node online n2",
        "Notice: web is disabled → lockstep resource enable web",
    ] {
        assert!(lines.iter().any(|line| line == wanted), "{wanted}: {lines:#?}");
    }
    let maintenance = "Warning: The cluster is in maintenance: no service is started, stopped or watched → lockstep \
                       option unset maintenance-mode";
    assert_eq!(lines.first().map(String::as_str), Some(maintenance), "{lines:#?}");
}

#[test]
fn what_is_left_alone_and_does_not_run_is_named() {
    let unmanaged = format!(
        r#"<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="m">{}
        </meta_attributes></primitive>"#,
        pair("is-managed", "false")
    );
    let maintenance = pair("maintenance-mode", "true");
    let gone = failed("monitor", 7, "").replace(r#"interval="0""#, r#"interval="10000""#);
    let runs = failed("start", 0, "").replace("last_failure", "last");
    for (options, resources, history, text, affects) in [
        ("", &*unmanaged, "", "web is not managed, and does not run", &["web"][..]),
        (
            "",
            &unmanaged,
            &gone,
            "web is not managed, and has failed: if its parameters have changed, it may still run with the old ones",
            &["web"],
        ),
        ("", &unmanaged, &runs, "web is not managed: nothing is done with it", &[]),
        (
            &maintenance,
            WEB,
            "",
            "The cluster is in maintenance: no service is started, stopped or watched",
            &["power", "web"],
        ),
        (
            &maintenance,
            WEB,
            &runs,
            "The cluster is in maintenance: no service is started, stopped or watched",
            &["power"],
        ),
    ] {
        let unprobed = Told { options, resources, history, ..Told::default() }.problems(&[]);
        assert!(
            unprobed.iter().all(|one| one.affects.is_empty()),
            "it may run on n2: {unprobed:?}"
        );
        let options = &(pair("enable-startup-probes", "false") + options);
        let told = Told { options, resources, history, ..Told::default() };
        let [only] = &told.problems(&[])[..] else {
            panic!("{:#?}", told.lines(&[]));
        };
        assert_eq!(
            (&*only.text, only.affects.iter().map(String::as_str).collect::<Vec<_>>()),
            (text, affects.to_vec())
        );
    }
}

#[test]
fn the_command_that_undoes_a_cause_is_named() {
    let never = |node: &str| {
        format!(r#"<rsc_location id="not-{node}" rsc="web" node="{node}" score="-INFINITY"/>"#)
    };
    let both = never("n1") + &never("n2");
    let told = Told { constraints: &both, ..Told::default() };
    let lines = told.lines(&[]);
    let [only] = &lines[..] else {
        panic!("{lines:#?}");
    };
    assert!(only.ends_with("→ to allow it on n1: lockstep constraint delete not-n1"), "{only}");
}

#[test]
fn a_database_without_a_primary_is_an_error() {
    let resources = r#"<clone id="db-clone"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
        </meta_attributes><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>"#;
    let started = failed("start", 0, "")
        .replace("last_failure", "last")
        .replace("web", "db")
        .replace("Dummy", "Stateful");
    let only_on_n1 = r#"<rsc_location id="not-n2" rsc="db-clone" node="n2" score="-INFINITY"/>"#;
    let told = Told { resources, constraints: only_on_n1, history: &started, ..Told::default() };
    assert_eq!(
        told.lines(&[]),
        [
            "Error: db-clone has nothing promoted: no instance can be promoted, because none has a promotion score: \
             the agent sets it with `crm_attribute --promotion` once its data is ready → if the data is ready, restart the \
             resource, or first let the agent look again: lockstep resource refresh db-clone"
        ]
    );
}

/// Primitives with these ids.
fn primitives(ids: &[&str]) -> String {
    let each = ids.iter().map(|id| WEB.replace("web", id));
    each.collect()
}

#[test]
fn services_that_wait_for_each_other_are_errors_with_the_constraint_to_delete() {
    let group = format!(r#"<group id="g">{}</group>"#, primitives(&["vip", "nginx"]));
    let clone = format!(r#"<clone id="all">{}</clone>"#, primitives(&["fs"]));
    let resources = format!("{group}{clone}{}", primitives(&["db"]));
    let cases = [
        (
            r#"<rsc_order id="o" first="nginx" then="vip"/>"#,
            "vip is down: vip waits for nginx (order o), and nginx waits for vip (group g), so neither can start",
            "lockstep constraint delete o",
        ),
        (
            r#"<rsc_order id="o1" first="g" then="db"/><rsc_order id="o2" first="db" then="all"/>
               <rsc_order id="o3" first="all" then="g"/>"#,
            "db is down: db waits for g (order o1), g waits for all (order o3), and all waits for db (order o2), \
             so none of them can start",
            "delete one of o1, o3 and o2, for example: lockstep constraint delete o1",
        ),
        (
            r#"<rsc_order id="o1" first="nginx" then="db"/><rsc_order id="o2" first="db" then="vip"/>"#,
            "vip is down: vip waits for db (order o2), db waits for nginx (order o1), and nginx waits for vip \
             (group g), so none of them can start",
            "delete one of o2 and o1, for example: lockstep constraint delete o2",
        ),
        (
            r#"<rsc_order id="s"><resource_set id="s1" require-all="false" sequential="false">
               <resource_ref id="vip"/><resource_ref id="all"/></resource_set>
               <resource_set id="s2"><resource_ref id="db"/></resource_set></rsc_order>
               <rsc_order id="o" first="db" then="vip"/>"#,
            "vip is down: vip waits for db (order o), and db waits for vip (order s), so neither can start",
            "delete one of o and s, for example: lockstep constraint delete o",
        ),
    ];
    for (constraints, text, help) in cases {
        let told = Told { resources: &resources, constraints, ..Told::default() };
        let lines = told.lines(&[]);
        let expected = format!("Error: {text} → {help}");
        assert!(lines.contains(&expected), "{expected}\n{lines:#?}");
        // The cause is told once, and others follow from it.
        assert_eq!(lines.concat().matches("can start").count(), 1, "{lines:#?}");
        assert!(!lines.concat().contains("one-or-more"), "{lines:#?}");
    }
}

#[test]
fn a_service_that_needs_a_disabled_one_is_an_error() {
    let off = pair("target-role", "Stopped");
    let off = format!(r#"><meta_attributes id="m">{off}</meta_attributes></primitive>"#);
    let resources = format!("{}{WEB}", primitives(&["db"]).replace("/>", &off));
    for (constraints, why) in [
        (r#"<rsc_order id="o" first="db" then="web"/>"#, "it starts after db (order o)"),
        (
            r#"<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>"#,
            "it has to run with db",
        ),
    ] {
        let told = Told { resources: &resources, constraints, ..Told::default() };
        let lines = told.lines(&[]);
        let expected =
            format!("Error: web is down: {why}, which is disabled → lockstep resource enable db");
        assert_eq!(lines, [expected], "with the cause, and nothing else");
    }
}

#[test]
fn a_device_that_only_fences_the_last_node_may_be_stopped() {
    let standby =
        format!(r#"<instance_attributes id="n2">{}</instance_attributes>"#, pair("standby", "on"));
    let shut_down = r#"in_ccm="0" crmd="0" join="down" expected="down""#;
    let is_down = |n2, fences: &str| {
        let resources = &format!(
            r#"<primitive id="board" class="stonith" type="fence_ipmilan"><instance_attributes id="b">{}
            </instance_attributes></primitive>"#,
            pair("pcmk_host_list", fences)
        );
        let constraints = r#"<rsc_location id="l" rsc="board" node="n1" score="-INFINITY"/>"#;
        let lines = Told { resources, constraints, n2, ..Told::default() }.lines(&[]);
        lines.iter().any(|line| line.starts_with("Error: board is down"))
    };
    for n2 in [("", shut_down), (standby.as_str(), HERE)] {
        assert!(!is_down(n2, "n1"), "{n2:?}");
        assert!(is_down(n2, "n2") && is_down(n2, "n1 n2"), "n1 cannot fence n2: {n2:?}");
    }
}

#[test]
fn a_node_that_is_away_is_not_told_to_leave_standby() {
    let standby =
        format!(r#"<instance_attributes id="a">{}</instance_attributes>"#, pair("standby", "on"));
    let left = r#"in_ccm="0" crmd="0" join="down" expected="down""#;
    assert_eq!(
        Told { n2: (&standby, left), ..Told::default() }.lines(&[]),
        [
            "Notice: n2 is shut down; it is in standby → to bring it back, on n2: systemctl start lockstep"
        ]
    );
}

#[test]
fn a_sentence_names_only_the_nodes_of_its_own_operation() {
    let probe = failed("monitor", 1, "no answer");
    let start = failed("start", 1, "mount failed").replace("on_node=\"n1\"", "on_node=\"n2\"");
    let n2 = format!(
        r#"{HERE}><lrm id="2"><lrm_resources>{start}</lrm_resources></lrm></node_state><node_state id="9""#
    );
    let lines = Told { history: &probe, n2: ("", &n2), ..Told::default() }.lines(&[]).concat();
    assert!(lines.contains("web could not be") && !lines.contains("n1 and n2"), "{lines}");
}

#[test]
fn a_node_that_does_not_reach_its_gateway_is_named() {
    let agent = format!(
        r#"class="ocf" provider="pacemaker" type="ping"><instance_attributes id="i">{}</instance_attributes>"#,
        pair("host_list", "10.0.0.9")
    );
    let plain = format!(r#"<clone id="pings"><primitive id="gateway" {agent}</primitive></clone>"#);
    let derived = format!(
        r#"<template id="t" {agent}</template><clone id="pings"><primitive id="gateway" template="t"/></clone>"#
    );
    for resources in [&plain, &derived] {
        let lines = |value: &str| {
            let set = format!(
                r#"<instance_attributes id="a">{}</instance_attributes>"#,
                pair("pingd", value)
            );
            Told { resources, n2: (&set, HERE), ..Told::default() }.lines(&[])
        };
        assert_eq!(
            lines("0"),
            ["Warning: 10.0.0.9 cannot be reached from n2: gateway gets no answer there \
              → repair the network between n2 and 10.0.0.9"]
        );
        assert_eq!(lines("1000"), [""; 0]);
    }
}

#[test]
fn the_constraint_of_drbd_is_explained_and_never_advised_away() {
    let clone = format!(
        r#"<clone id="mirror"><meta_attributes id="m">{}</meta_attributes>{WEB}</clone>"#,
        pair("promotable", "true")
    );
    let gone = r#"in_ccm="0" crmd="0" join="down" expected="down""#;
    let lines = |current: &str| {
        let guard = format!(
            r##"<rsc_location id="drbd-fence-by-handler-r0" rsc="mirror"><rule id="r" role="Promoted" score="-INFINITY">
            <expression id="e" attribute="#uname" operation="ne" value="{current}"/></rule></rsc_location>"##
        );
        let started = failed("start", 0, "").replace("last_failure", "last");
        Told {
            resources: &clone,
            constraints: &guard,
            n2: ("", gone),
            history: &started,
            ..Told::default()
        }
        .lines(&[])
        .join("\n")
    };
    let (stale, current) = (lines("n2"), lines("n1"));
    assert!(
        stale.starts_with("Error: mirror has nothing promoted: the current data is only on n2"),
        "{stale}"
    );
    assert!(stale.contains("bring n2 back") && !stale.contains("not replicated"), "{stale}");
    assert!(current.contains("Warning: mirror is not replicated"), "{current}");
    assert!(!(stale + &current).contains("delete"));
}

#[test]
fn nothing_is_down_while_the_clone_that_it_needs_is_starting() {
    let resources = format!(
        r#"<clone id="mirror"><meta_attributes id="m">{}</meta_attributes>{WEB}</clone>
        <primitive id="disk" class="ocf" provider="pacemaker" type="Dummy"/>"#,
        pair("promotable", "true")
    );
    for constraints in [
        "",
        r#"<rsc_colocation id="c" rsc="disk" with-rsc="mirror" with-rsc-role="Promoted" score="INFINITY"/>"#,
        r#"<rsc_order id="o" first="mirror" first-action="promote" then="disk" then-action="start"/>"#,
    ] {
        let lines = Told { resources: &resources, constraints, ..Told::default() }.lines(&[]);
        assert!(lines.is_empty(), "{constraints}: {lines:?}");
    }
}

#[test]
fn a_service_on_a_node_that_is_shut_down_is_a_warning_except_in_maintenance() {
    let unmanaged = WEB.replace(
        "/>",
        &format!(
            r#"><meta_attributes id="m">{}</meta_attributes></primitive>"#,
            pair("is-managed", "false")
        ),
    );
    let left = r#"in_ccm="0" crmd="0" join="down" expected="down" lockstep-left-in-order="true""#;
    for (maintenance, task, expected) in [
        ("false", "start", Severity::Warning),
        ("true", "start", Severity::Notice),
        ("false", "stop", Severity::Notice),
    ] {
        let (options, history_of_n2) = (&pair("maintenance-mode", maintenance), &done(task));
        let told = Told {
            options,
            resources: &unmanaged,
            n2: ("", left),
            history_of_n2,
            ..Told::default()
        };
        let found = told.problems(&[]).into_iter().find(|it| it.headline() == "n2 is shut down");
        let found = found.expect("the node is named");
        assert_eq!(found.severity, expected, "{maintenance} {task}");
        let names_way_out = found.help.is_some_and(|it| it.contains("node confirm-down n2"));
        assert_eq!(names_way_out, task == "start", "{maintenance} {task}");
        // The notice of the unmanaged service, and the warning of the maintenance.
        let warning =
            "→ first start Lockstep on n2, or this needs --force, and has n2 fenced: lockstep ";
        let warned = told.lines(&[]).iter().filter(|line| line.contains(warning)).count();
        let expected = if task == "start" { 1 + usize::from(maintenance == "true") } else { 0 };
        assert_eq!(warned, expected, "{maintenance} {task}");
    }
}

#[test]
fn maintenance_of_a_node_that_is_shut_down_does_not_make_its_services_look_well() {
    let maintenance = &format!(
        r#"<instance_attributes id="a">{}</instance_attributes>"#,
        pair("maintenance", "true")
    );
    let left = r#"in_ccm="0" crmd="0" join="down" expected="down" lockstep-left-in-order="true""#;
    let told = Told { n2: (maintenance, left), history_of_n2: &done("start"), ..Told::default() };
    let lines = told.lines(&[]);
    assert!(lines.iter().any(|it| it.starts_with("Warning: n2 is shut down")), "{lines:?}");
}

#[test]
fn a_clone_that_waits_for_a_fencing_is_not_said_to_lack_a_promotion_score() {
    let options = pair("promotable", "true") + &pair("clone-max", "1");
    let resources = &format!(
        r#"<clone id="c"><meta_attributes id="m">{options}</meta_attributes>{WEB}</clone>"#
    );
    let lost = r#"in_ccm="0" crmd="0" join="down" expected="member""#;
    let told =
        Told { resources, n2: ("", lost), history_of_n2: &done("promote"), ..Told::default() };
    let lines = told.lines(&[]);
    assert!(lines.iter().any(|it| it.starts_with("Error: n2 ")), "{lines:?}");
    assert!(!lines.iter().any(|it| it.contains("promotion score")), "{lines:?}");
}

#[test]
fn a_service_that_another_one_keeps_from_stopping_is_named_with_what_that_means() {
    let monitored = WEB.replace(
        "/>",
        r#"><operations><op id="m" name="monitor" interval="5s"/></operations></primitive>"#,
    );
    let resources = &format!(
        r#"<group id="g">{monitored}<primitive id="log" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="a">{}</meta_attributes></primitive></group>"#,
        pair("is-managed", "false")
    );
    let monitor = r#"<lrm_rsc_op id="web_monitor_5000" operation_key="web_monitor_5000" operation="monitor"
        transition-key="2:1:0:x" transition-magic="0:0;2:1:0:x" call-id="4" rc-code="0" op-status="0" interval="5000"/>"#;
    let started = done("start");
    let swapped = started.replace("Dummy", "Other");
    let watched = swapped.replace("</lrm_resource>", &format!("{monitor}</lrm_resource>"));
    for (web, expected) in [
        (started.clone(), None),
        (watched, Some((Severity::Notice, "web cannot be stopped or restarted yet"))),
        (swapped, Some((Severity::Error, "web is not watched"))),
        (failed("monitor", 1, ""), Some((Severity::Error, "web failed, and cannot be restarted"))),
    ] {
        let history = &(web + &started.replace("web", "log"));
        let problems = Told { resources, history, ..Told::default() }.problems(&[]);
        let found = problems.iter().find(|it| it.resource.as_deref() == Some("web"));
        assert_eq!(found.map(|it| (it.severity, it.headline())), expected);
        if let Some(found) = found {
            assert!(found.reason().contains("is-managed=false"), "{}", found.text);
        }
        assert!(
            problems.iter().any(|it| it.command.as_deref() == Some("lockstep resource manage log"))
        );
    }
}

#[test]
fn a_later_confirmation_does_not_undo_a_take_over() {
    let confirmed = |at, by: Option<&str>| FencingRecord {
        at,
        target: "n2".into(),
        action: "off".into(),
        by: by.map(str::to_owned),
        succeeded: true,
        detail: "confirmed by an operator".into(),
    };
    let all = [confirmed(1, Some("n1")), confirmed(2, None)];
    let left_at = |all| Past::with_fencings(all, NOW).left_behind_by("n2").map(|it| it.at);
    assert_eq!([left_at(&all[..]), left_at(&all[1..])], [Some(1), None]);
}

#[test]
fn a_device_that_would_leave_a_supply_on_is_a_problem() {
    let device = format!(
        r#"<primitive id="power" class="stonith" type="fence_apc">
        <instance_attributes id="i">{}</instance_attributes></primitive>"#,
        pair("pcmk_host_map", "n1:1,2;n2:3, 4")
    );
    let expected = "Warning: Fencing with power is not reliable: it ignores '4' in pcmk_host_map \
                    → write NODE:PLUG,PLUG without blanks";
    assert_eq!(Told { device: &device, ..Told::default() }.lines(&[]), [expected]);
}

#[test]
fn advice_quotes_a_name_that_a_shell_would_obey() {
    const NAME: &str = "a;id";
    let with = |name, value| {
        WEB.replace(
            "/>",
            &format!(
                "><meta_attributes id='m'>{}</meta_attributes></primitive>",
                pair(name, value)
            ),
        )
    };
    let ban = |node| {
        format!(
            "<rsc_location id='cli-ban-web-on-{node}' rsc='web' node='{node}' score='-INFINITY'/>"
        )
    };
    let (none, plain) = (String::new, || WEB.to_owned());
    for case in [
        [with("target-role", "Stopped"), none(), none()],
        [with("is-managed", "false"), none(), none()],
        [with("maintenance", "true"), none(), none()],
        [plain(), ban("n1"), none()],
        [plain(), ban("n1") + &ban("n2"), none()],
        [plain(), none(), failed("start", 6, "")],
    ] {
        let [resources, constraints, history] = &case.map(|text| text.replace("web", NAME));
        let told = Told { resources, constraints, history, ..Told::default() };
        let help = String::from_iter(told.problems(&[]).into_iter().filter_map(|it| it.help));
        let quoted = help.matches(&format!("'{NAME}'")).count();
        assert!(
            quoted > 0 && quoted == help.matches(NAME).count(),
            "{resources} {constraints}: {help}"
        );
    }
}
