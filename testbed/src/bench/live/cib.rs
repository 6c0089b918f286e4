//! The configuration of a measured cluster.

use std::path::PathBuf;

use lockstep_node::config::Timers;
use lockstep_node::local_cluster::cluster::LocalClusterConfig;

use super::Size;

/// Probes of every resource on every worker would be most of the work, and so would drills in a cluster at rest.
const OPTIONS: [(&str, &str); 4] = [
    ("fencing-enabled", "false"),
    ("enable-startup-probes", "false"),
    ("drill-policy", "off"),
    ("stop-all-resources", "true"),
];

pub(super) fn resource(number: usize) -> String {
    format!("r{number}")
}

pub(super) fn worker(number: usize) -> String {
    format!("w{number}")
}

/// Three controllers without executors, and the workers. No resource runs yet.
pub(super) fn cluster(size: Size, program: PathBuf, silence_ms: u64) -> LocalClusterConfig {
    let defaults = Timers::default();
    LocalClusterConfig {
        name: "bench".to_owned(),
        cib: cib(size),
        controllers: ["c1", "c2", "c3"].map(|name| (name.to_owned(), false)).into(),
        others: (0..size.workers).map(worker).collect(),
        stand_in: true,
        ocf_root: None,
        timers: Timers {
            silence_ms,
            election_ms: silence_ms.max(defaults.election_ms),
            ..defaults
        },
        program: Some(program),
    }
}

fn cib(size: Size) -> String {
    let pair = |(name, value)| format!(r#"<nvpair id="{name}" name="{name}" value="{value}"/>"#);
    let options = OPTIONS.map(pair).concat();
    let stickiness = pair(("resource-stickiness", "100"));
    let node = |number| format!(r#"<node id="{}" uname="{}"/>"#, number + 1, worker(number));
    let nodes: String = (0..size.workers).map(node).collect();
    let primitive = |id: String| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="Dummy"><operations>
            <op id="{id}-monitor" name="monitor" interval="1h"/></operations></primitive>"#
        )
    };
    let resources: String = (0..size.resources).map(resource).map(primitive).collect();
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration>
        <crm_config><cluster_property_set id="options">{options}</cluster_property_set></crm_config>
        <nodes>{nodes}</nodes><resources>{resources}</resources><constraints/>
        <rsc_defaults><meta_attributes id="defaults">{stickiness}</meta_attributes></rsc_defaults>
        </configuration><status/></cib>"#
    )
}
