//! Checks that `fit` completes a plan in which the guests of two halves of a cluster change sides.

use std::fmt::Write as _;

use lockstep_engine::Cluster;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;

use crate::fixture::NOW;
use crate::replanning::Random;

const HOSTS: usize = 8;
const CAPACITY: usize = 400;
/// The free capacity of each host. Most migrations have to wait for others.
const SPARE: usize = 60;

/// A cluster in which each guest is banned from the half of the hosts where it runs.
fn cib() -> String {
    let agent = r#"class="ocf" provider="p" type="T""#;
    let cpu = |id: &str, amount: usize| {
        format!(
            r#"<utilization id="{id}-u"><nvpair id="{id}-cpu" name="cpu" value="{amount}"/></utilization>"#
        )
    };
    let [mut nodes, mut guests, mut bans, mut states] = [const { String::new() }; 4];
    let mut random = Random(1);
    for host in 0..HOSTS {
        let (name, middle) = (format!("h{host:03}"), HOSTS / 2);
        let side = if host < middle { "lt" } else { "gte" };
        let _ =
            write!(nodes, r#"<node id="{name}" uname="{name}">{}</node>"#, cpu(&name, CAPACITY));
        let (mut histories, mut free) = (String::new(), CAPACITY);
        while free > SPARE {
            let (id, need) = (format!("{name}-{free}"), (1 + random.below(8)).min(free - SPARE));
            free -= need;
            let _ =
                write!(guests, r#"<primitive id="{id}" {agent}>{}</primitive>"#, cpu(&id, need));
            let _ = write!(
                bans,
                r##"<rsc_location id="{id}-ban" rsc="{id}"><rule id="{id}-rule" score="-INFINITY">
                <expression id="{id}-side" attribute="#uname" operation="{side}" value="h{middle:03}"/>
                </rule></rsc_location>"##
            );
            let _ = write!(
                histories,
                r#"<lrm_resource id="{id}" {agent}><lrm_rsc_op id="{id}_last_0" operation_key="{id}_start_0"
                operation="start" call-id="1" rc-code="0" op-status="0" interval="0"
                transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" crm_feature_set="3.20.5"
                op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>"#
            );
        }
        let _ = write!(
            states,
            r#"<node_state id="{name}" uname="{name}" in_ccm="true" crmd="online" join="member"
            expected="member"><lrm id="{name}"><lrm_resources>{histories}</lrm_resources></lrm></node_state>"#
        );
    }
    format!(
        r#"<cib validate-with="pacemaker-4.0" have-quorum="1" epoch="1" num_updates="0" admin_epoch="0">
        <configuration><crm_config><cluster_property_set id="o">
        <nvpair id="o1" name="placement-strategy" value="fit"/>
        <nvpair id="o2" name="fencing-enabled" value="false"/>
        <nvpair id="o3" name="enable-startup-probes" value="false"/></cluster_property_set></crm_config>
        <nodes>{nodes}</nodes><resources>{guests}</resources><constraints>{bans}</constraints>
        <rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="allow-migrate" value="true"/>
        </meta_attributes></rsc_defaults></configuration><status>{states}</status></cib>"#
    )
}

/// This plan would practically not end if each step of the search plays all migrations.
pub(crate) fn check() -> Result<(), String> {
    let cib = Document::parse(cib().as_bytes(), &Limits::default()).expect("it is well-formed");
    let now = Timestamp::utc(NOW);
    let cluster = Cluster::read(&cib, now).map_err(|error| error.to_string())?;
    let graph = cluster.plan(&cib, now).graph;
    let migrates = graph.synapses.iter().any(|synapse| synapse.action.task == "migrate_to");
    if migrates { Ok(()) } else { Err("no guest migrates".to_owned()) }
}
