//! Tests typical outages: the first line of the status names the cause, and a command helps.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::assessment::{
    Drilled, Knowledge, OwnFacts, Placement, Voters, of_controller,
};
use lockstep_daemon::analysis::problems::Past;
use lockstep_daemon::api::types::{Reserve, ResourceStatus, Status};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::cluster::view;
use serde_json::json;

use super::{Focus, text};
use crate::cli::shared::status_text::look::Look;

/// 2026-05-04 12:00:00 UTC.
const NOW: i64 = 1_777_896_000;

const SURVIVES: &str = "survives the loss of any one machine";

const FENCED: &str = r#"in_ccm="false" crmd="offline" join="down" expected="down""#;
const UP: &str = r#"in_ccm="1" crmd="1" join="member" expected="member""#;
const LOST: &str = r#"in_ccm="0" crmd="0" join="down" expected="member""#;

const POWER: &str = r#"<primitive id="power" class="stonith" type="fence_ipmilan"/>"#;
const POWER_RUNS: &str = r#"<lrm_resource id="power" class="stonith" type="fence_ipmilan"><lrm_rsc_op id="power_last_0"
    operation_key="power_start_0" operation="start" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"
    on_node="n1" call-id="2" rc-code="0" op-status="0" interval="0"/></lrm_resource>"#;
const WEB: &str = r#"<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>"#;

/// A cluster of three nodes in which n1 answers and runs `web`, unless a case says otherwise.
struct Breakage {
    what: &'static str,
    options: &'static str,
    resources: &'static str,
    /// Fail counts and history of `web` on n1.
    web: History,
    n1: &'static str,
    /// A node whose fencing has just failed.
    failed_fencing: Option<&'static str>,
    /// The state of n2, and the CIBs before it was fenced at these times.
    n2: &'static str,
    fencings: Vec<(i64, String)>,
    fencing_action: &'static str,
    silent: &'static [&'static str],
    controllers: Vec<String>,
    /// What the controller of n3 knows.
    facts: Option<OwnFacts>,
    no_quorum: Option<&'static str>,
    disk_full: bool,
    first_line: &'static str,
    /// Something else that the status has to say.
    says: &'static [&'static str],
}

#[derive(Clone, Copy)]
enum History {
    /// It is about to start.
    None,
    Started,
    /// It failed this many times, and runs again.
    Restarted(u32),
    /// It does not start.
    Fails,
}

impl Default for Breakage {
    fn default() -> Self {
        Self {
            what: "",
            options: "",
            resources: WEB,
            web: History::Started,
            controllers: Vec::new(),
            n1: UP,
            failed_fencing: None,
            n2: UP,
            fencings: Vec::new(),
            fencing_action: "reboot",
            silent: &[],
            facts: None,
            no_quorum: None,
            disk_full: false,
            first_line: "",
            says: &[],
        }
    }
}

fn operation(id: &str, task: &str, interval: u32, code: u8, call: u32, said: &str) -> String {
    let at = NOW - 60 + i64::from(call);
    format!(
        r#"<lrm_rsc_op id="{id}" operation_key="web_{task}_{interval}" operation="{task}"
        transition-key="1:1:0:x" transition-magic="0:{code};1:1:0:x" exit-reason="{said}" on_node="n1"
        call-id="{call}" rc-code="{code}" op-status="0" interval="{interval}" last-rc-change="{at}"/>"#
    )
}

/// The operation history on n1, and its transient attributes.
fn history(of: History) -> (String, String) {
    let start = operation("web_last_0", "start", 0, 0, 9, "");
    let (operations, fails) = match of {
        History::None => return (String::new(), String::new()),
        History::Started => (start, String::new()),
        History::Restarted(count) => {
            let failure = operation("web_last_failure_0", "monitor", 10_000, 7, 8, "");
            let count = format!(r#"name="fail-count-web#monitor_10000" value="{count}""#);
            (start + &failure, count)
        }
        History::Fails => {
            let failed = |id| operation(id, "start", 0, 1, 8, "Cannot parse config file");
            let count = r#"name="fail-count-web#start_0" value="INFINITY""#;
            let stop = operation("web_last_0", "stop", 0, 0, 9, "");
            (stop + &failed("web_last_failure_0"), count.to_owned())
        }
    };
    let attributes = match fails.as_str() {
        "" => String::new(),
        fails => format!(
            r#"<transient_attributes id="1"><instance_attributes id="s"><nvpair id="f" {fails}/>
            </instance_attributes></transient_attributes>"#
        ),
    };
    let history = format!(
        r#"<lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">{operations}</lrm_resource>"#
    );
    (history, attributes)
}

/// The input of a plan that fences n2.
fn before_fencing(n2: &str, history: &str) -> String {
    format!(
        r#"<cib><configuration><nodes><node id="2" uname="n2"/></nodes><resources>{POWER}<clone id="dbs">
        <meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/></clone></resources></configuration>
        <status><node_state id="2" uname="n2" {n2}><lrm id="2"><lrm_resources>
        <lrm_resource id="db" class="ocf" provider="heartbeat" type="pgsql">{history}</lrm_resource></lrm_resources></lrm></node_state></status></cib>"#
    )
}

fn n3() -> OwnFacts {
    OwnFacts { node: "n3".to_owned(), ..OwnFacts::default() }
}

impl Breakage {
    fn cib(&self) -> Document {
        let (history, attributes) = history(self.web);
        let Self { options, resources, n1, n2, .. } = self;
        let lrm = |id: u8, history: &str| {
            format!(r#"<lrm id="{id}"><lrm_resources>{history}</lrm_resources></lrm>"#)
        };
        let n2_history = if self.fencings.is_empty() { lrm(2, "") } else { String::new() };
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0" have-quorum="1" dc-uuid="1"><configuration>
            <crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
            <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
            <resources>{resources}</resources><constraints/></configuration><status>
            <node_state id="1" uname="n1" {n1}>{}{attributes}</node_state>
            <node_state id="2" uname="n2" {n2}>{n2_history}</node_state>
            <node_state id="3" uname="n3" {UP}>{}</node_state></status></cib>"#,
            lrm(
                1,
                &format!("{history}{}", if resources.contains(POWER) { POWER_RUNS } else { "" })
            ),
            lrm(3, ""),
        );
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
    }

    fn status(&self) -> Status {
        let cib = self.cib();
        let now = Timestamp::utc(NOW);
        let status = json!({
            "cluster": "shop", "controller": {"id": 1, "node": "n1", "pid": 1, "role": "follower", "leader": 3,
                "leader_node": "n3", "term": 1, "commit": 1, "applied": 1, "in_charge": false,
                "disk_full": self.disk_full, "peers": {}, "leads_since_us": null, "in_charge_since_us": null,
                "first_order_us": null, "strangers": 0},
            "epoch": "0.1", "configured": true, "wanted": null, "diverged": {}, "resources": [], "plan": null,
            "nodes": [{"name": "n1", "online": self.n1 == UP, "connected": self.n1 == UP}], "no_quorum": self.no_quorum,
        });
        let mut status: Status = serde_json::from_value(status).expect("it is a status");
        let resources = view::resources_at(&cib, now).into_iter();
        status.resources = resources.map(ResourceStatus::from).collect();
        let fencings = self.fencings.iter().map(|(at, cib)| {
            let record = FencingRecord {
                at: *at,
                target: "n2".to_owned(),
                action: self.fencing_action.to_owned(),
                by: Some("n1".to_owned()),
                succeeded: true,
                detail: "reboot of n2 by power".to_owned(),
            };
            (record, cib.clone())
        });
        let failed = self.failed_fencing.map(|target| FencingRecord {
            at: NOW - 5,
            target: target.to_owned(),
            action: "reboot".to_owned(),
            by: None,
            succeeded: false,
            detail: String::new(),
        });
        let fencings = fencings.chain(failed.map(|record| (record, String::new())));
        let silent: BTreeMap<String, i64> =
            self.silent.iter().map(|node| ((*node).to_owned(), NOW - 30)).collect();
        let error = || ("10.0.0.2:4748".to_owned(), "No route to host".to_owned());
        let errors = silent.keys().map(|node| (node.clone(), error())).collect();
        let reserve =
            Reserve { text: SURVIVES.into(), at: NOW, outdated: false, machines: Vec::new() };
        let known = Knowledge {
            own: of_controller(&status),
            no_quorum: status.no_quorum.clone(),
            voters: Voters {
                count: 3,
                silent,
                errors,
                controllers: self.controllers.clone(),
                ..Voters::default()
            },
            facts: self.facts.iter().cloned().collect(),
            drilled: Some(Drilled { reserve, problems: Vec::new() }),
            ..Knowledge::of_cib(cib, now, Past::told(fencings, NOW))
        };
        known.assess(Placement::take_from(&mut status)).write_into(&mut status);
        status
    }
}

#[test]
fn the_services_of_a_silent_executor_are_not_called_down_while_its_machine_answers() {
    for (silent, is_down) in [(&[][..], false), (&["n1"], true)] {
        let facts = Some(OwnFacts { awaited: [("n1".into(), 20)].into(), ..n3() });
        let controllers = vec!["n1".into()];
        let status = Breakage { facts, silent, controllers, ..Breakage::default() }.status();
        let mut affected = status.amiss.iter().flatten().flat_map(|problem| &problem.affects);
        assert_eq!(affected.any(|name| name == "web"), is_down, "{:?}", status.amiss);
    }
}

#[test]
fn the_first_line_names_what_is_wrong() {
    let with_power = || Box::leak(format!("{WEB}{POWER}").into_boxed_str());
    let db_fails = r#"<lrm_rsc_op id="db_last_failure_0" operation="stop" operation_key="db_stop_0" rc-code="1"
        op-status="0" interval="0" transition-key="1:1:0:x" exit-reason="run pg_rewind first"/>"#;
    let db_promoted = r#"<lrm_rsc_op id="db_last_0" operation="promote" operation_key="db_promote_0" rc-code="0"
        op-status="0" interval="0" transition-key="1:1:0:x" call-id="3"/>"#;
    let whole = || Breakage { resources: with_power(), ..Breakage::default() };
    let cases = [
        Breakage {
            what: "all is well",
            first_line: "All is well: 2 resources on 1 node",
            ..whole()
        },
        Breakage {
            what: "a service is about to start",
            web: History::None,
            first_line: "web is being started",
            ..whole()
        },
        Breakage {
            what: "no fence device",
            first_line: "Nothing will start: there is no fence device",
            says: &["lockstep fence create --help"],
            ..Breakage::default()
        },
        Breakage {
            what: "a node crashed and was fenced",
            n2: FENCED,
            fencings: vec![(NOW - 30, before_fencing(LOST, ""))],
            silent: &["n2"],
            first_line: "n2 was lost, was fenced by power, and has not come back",
            says: &["2 of 3 controllers answer", "systemctl start lockstep"],
            ..whole()
        },
        Breakage {
            what: "a node was switched off",
            n2: FENCED,
            fencings: vec![(NOW - 30, before_fencing(LOST, ""))],
            fencing_action: "off",
            first_line: "n2 was lost, was fenced by power, and has not come back",
            says: &["switch n2 on"],
            ..whole()
        },
        Breakage {
            what: "the primary of a database was fenced",
            n2: FENCED,
            fencings: vec![(NOW - 30, before_fencing(LOST, db_promoted))],
            first_line: "n2 was lost, was fenced by power, and has not come back",
            says: &["db was promoted there, so its data may need a repair first"],
            ..whole()
        },
        Breakage {
            what: "a node is back after repeated fencings",
            n2: r#"in_ccm="1777895990" crmd="1777895990" join="member" expected="member""#,
            fencings: vec![
                (NOW - 180, before_fencing(UP, db_fails)),
                (NOW - 30, before_fencing(UP, db_fails)),
            ],
            first_line: "n2 was fenced 2 times in 2 minutes",
            says: &["WARNING"],
            ..whole()
        },
        Breakage {
            what: "the node of a service is lost, and cannot be fenced",
            n1: LOST,
            first_line: "web is down: n1 is not fenced",
            says: &["n1 may still run services", "lockstep node confirm-down n1"],
            failed_fencing: Some("n1"),
            ..whole()
        },
        Breakage {
            what: "a node is fenced at every boot",
            n2: FENCED,
            fencings: vec![
                (NOW - 330, before_fencing(LOST, "")),
                (NOW - 180, before_fencing(UP, db_fails)),
                (NOW - 30, before_fencing(UP, db_fails)),
            ],
            first_line: "n2 was fenced 3 times in 5 minutes",
            says: &["because db could not be stopped there: run pg_rewind first", "on n2"],
            ..whole()
        },
        Breakage {
            what: "a controller hangs",
            silent: &["n2"],
            first_line: "The controller of n2 does not answer",
            says: &[
                "2 of 3 controllers answer, and one more failure stops the cluster",
                "n2 at 10.0.0.2:4748: No route to host",
            ],
            ..whole()
        },
        Breakage {
            what: "quorum is lost",
            silent: &["n2", "n3"],
            no_quorum: Some("2 of 3 controllers are needed, but only 1 answers"),
            first_line: "NO QUORUM",
            says: &[
                "2 of 3 controllers are needed",
                "Services on n1 (elsewhere: unknown)",
                "open that TCP port",
            ],
            ..whole()
        },
        Breakage {
            what: "a resource flaps",
            web: History::Restarted(7),
            first_line: "web failed 7 times on n1 and was restarted there",
            says: &["migration-threshold", "lockstep resource cleanup web"],
            ..whole()
        },
        Breakage {
            what: "a failure was repaired",
            web: History::Restarted(1),
            first_line: "web failed on n1 and was restarted there",
            says: &["its monitor failed with exit code 7 (not running)"],
            ..whole()
        },
        Breakage {
            what: "forgotten maintenance mode",
            options: r#"<nvpair id="m" name="maintenance-mode" value="true"/>"#,
            first_line: "The cluster is in maintenance",
            says: &["lockstep option unset maintenance-mode"],
            ..whole()
        },
        Breakage {
            what: "a service that stopped during maintenance",
            options: r#"<nvpair id="m" name="maintenance-mode" value="true"/>
                <nvpair id="p" name="enable-startup-probes" value="false"/>"#,
            web: History::None,
            first_line: "The cluster is in maintenance",
            says: &["down because of it: web"],
            ..whole()
        },
        Breakage {
            what: "a service that can never start",
            options: r#"<nvpair id="s" name="symmetric-cluster" value="false"/>"#,
            web: History::Fails,
            first_line: "web is down",
            says: &["Cannot parse config file", "lockstep resource log web"],
            ..whole()
        },
        Breakage {
            what: "a disk fills up",
            facts: Some(OwnFacts {
                free_space: Some(("/var/lib/my cluster".into(), 3 << 20)),
                ..n3()
            }),
            first_line: "The disk of n3 is nearly full",
            says: &["3 MiB are left", "df -h '/var/lib/my cluster'"],
            ..whole()
        },
        Breakage {
            what: "a node with services is missing after a power failure",
            facts: Some(OwnFacts { awaited: [("n1".into(), 20)].into(), ..n3() }),
            first_line: "The cluster waits for n1",
            says: &["ERROR", "lost in 20 s", "down because of it: web", "started on n1 (unknown)"],
            ..whole()
        },
        Breakage {
            what: "a service waits for a missing node",
            web: History::None,
            facts: Some(OwnFacts { awaited: [("n2".into(), 20)].into(), ..n3() }),
            first_line: "The cluster waits for n2",
            says: &["ERROR", "down because of it: web"],
            ..whole()
        },
        Breakage {
            what: "the disk is full",
            disk_full: true,
            first_line: "The disk of n1 is full",
            says: &["df -h"],
            ..whole()
        },
        Breakage {
            what: "the disk of another controller is full",
            facts: Some(OwnFacts { disk_full: true, ..n3() }),
            first_line: "The disk of n3 is full",
            says: &["free some space on n3"],
            ..whole()
        },
    ];
    for case in cases {
        let text =
            text(&case.status(), &Focus::default(), Look { columns: Some(500), colour: false });
        let first = text.lines().next().unwrap_or_default();
        assert_eq!(first, case.first_line, "{}:\n{text}", case.what);
        let is_in_danger = text.contains("ERROR") || text.contains("nearly full");
        assert_ne!(text.contains(SURVIVES), is_in_danger, "{}:\n{text}", case.what);
        assert!(!text.contains(": ;") && !text.contains(":\n\n"), "{}:\n{text}", case.what);
        for said in case.says {
            assert!(text.contains(said), "{}: no {said:?} in\n{text}", case.what);
        }
    }
}
