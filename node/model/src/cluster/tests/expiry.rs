//! Failures that expire before their recovery, with the real engine.

use std::sync::Arc;

use crate::cluster::command::{Cleanup, Command, Submission, VERSION};
use crate::cluster::plan::action::{expected_code, is_probe};
use crate::cluster::testing::Rig;
use crate::cluster::{Cluster, status};
use crate::policy::Engine;

/// A cluster with one node and one service.
#[derive(Clone, Copy, Debug)]
struct Settings {
    /// Whether the service is stopped before its failure expires.
    is_recovered: bool,
    probes: bool,
    discovery: &'static str,
}

/// Nothing is done about a failed start, and probes are allowed.
const UNHANDLED: Settings = Settings { is_recovered: false, probes: true, discovery: "always" };

impl Settings {
    fn cib(self) -> String {
        let Self { probes, discovery, .. } = self;
        format!(
            "<cib validate-with='pacemaker-4.0' epoch='1' admin_epoch='0'><configuration>
            <crm_config><cluster_property_set id='options'>
              <nvpair id='fencing' name='stonith-enabled' value='false'/>
              <nvpair id='probes' name='enable-startup-probes' value='{probes}'/>
            </cluster_property_set></crm_config>
            <nodes><node id='1' uname='n1'/></nodes>
            <resources><primitive id='db' class='ocf' provider='lockstep' type='Dummy'>
              <meta_attributes id='meta'><nvpair id='expiry' name='failure-timeout' value='1h'/></meta_attributes>
            </primitive></resources>
            <constraints>
              <rsc_location id='here' rsc='db' node='n1' score='1' resource-discovery='{discovery}'/>
            </constraints></configuration><status/></cib>"
        )
    }
}

/// Makes a plan and carries it out. Only starts fail.
fn fail_starts(rig: &mut Rig) {
    rig.plan();
    loop {
        let plan = rig.transition();
        let Some(action) = plan.ready().next().map(|synapse| plan.action(synapse)) else {
            return;
        };
        let code = if action.task == "start" { 1 } else { expected_code(action) };
        rig.report("n1", (plan.number, action.id), code).unwrap();
    }
}

fn after_failed_start(settings: Settings) -> Rig {
    let cluster = Cluster::new("test", 1, Arc::new(Engine)).founded_at(VERSION);
    let mut rig = Rig { replicas: vec![cluster], index: 1, events: Vec::new() };
    rig.apply(Command::Lead { controller: 1, term: 2 }).unwrap();
    rig.apply(Command::ReplaceConfig { expected: None, cib: settings.cib().into() }).unwrap();
    rig.up("n1", 10);
    fail_starts(&mut rig);
    rig
}

/// A cluster whose latest plan has cleared a failed start.
fn after_expiry(settings: Settings) -> Rig {
    let mut rig = after_failed_start(settings);
    if settings.is_recovered {
        fail_starts(&mut rig);
    }
    // The rig's clock follows the index.
    rig.index += 2 * 3600;
    rig.plan();
    let synapses = &rig.transition().graph.synapses;
    assert!(synapses.iter().any(|synapse| synapse.action.task == "clear_failcount"));
    rig
}

#[test]
fn a_failure_from_a_time_that_was_years_ahead_expires_after_its_timeout() {
    let cluster = Cluster::new("test", 1, Arc::new(Engine)).founded_at(VERSION);
    let mut rig = Rig { replicas: vec![cluster], index: 1, events: Vec::new() };
    rig.apply(Command::Lead { controller: 1, term: 2 }).unwrap();
    rig.apply(Command::ReplaceConfig { expected: None, cib: UNHANDLED.cib().into() }).unwrap();
    rig.up("n1", 10);
    let wrong = Submission::new(400_000_000, Command::Preset);
    rig.submit(wrong).unwrap_err();
    fail_starts(&mut rig);
    assert!(rig.transition().now.seconds < 2_000, "the entry of a wrong clock decides no plan");

    rig.index += 400_000_000;
    rig.plan();
    rig.apply(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } })
        .unwrap();
    fail_starts(&mut rig);
    let clears = |rig: &Rig| {
        rig.transition().graph.synapses.iter().any(|it| it.action.task == "clear_failcount")
    };
    rig.index -= 400_000_000;
    fail_starts(&mut rig);
    assert!(!clears(&rig) && rig.transition().now.seconds < 2_000);
    rig.index += 2 * 3600;
    rig.plan();
    assert!(clears(&rig));
}

fn has_history(rig: &Rig) -> bool {
    status::resource_history(rig.cluster().cib(), "n1", "db").is_some()
}

#[test]
fn a_failure_that_expires_before_its_recovery_has_the_resource_probed() {
    let mut rig = after_expiry(UNHANDLED);
    assert!(!has_history(&rig));
    assert!(rig.transition().aborted.is_some());
    rig.plan();
    assert!(rig.transition().graph.synapses.iter().any(|synapse| is_probe(&synapse.action)));
}

#[test]
fn a_failure_does_not_expire_while_its_stop_has_not_begun() {
    let mut rig = after_failed_start(UNHANDLED);
    rig.plan();
    rig.index += 2 * 3600;
    rig.plan();
    let tasks = rig.transition().graph.synapses.iter().map(|it| it.action.task.as_str());
    assert!(
        tasks.clone().any(|it| it == "stop") && tasks.clone().all(|it| it != "clear_failcount")
    );
}

#[test]
fn the_history_stays_if_a_stop_has_followed_or_no_probe_would() {
    for settings in [
        Settings { is_recovered: true, ..UNHANDLED },
        Settings { probes: false, ..UNHANDLED },
        Settings { discovery: "never", ..UNHANDLED },
    ] {
        let rig = after_expiry(settings);
        assert!(has_history(&rig), "{settings:?}");
        assert_eq!(rig.transition().aborted, None, "{settings:?}");
    }
}
