//! The configuration of a measured cluster.

use super::Size;

/// Probes of every resource on every worker would be most of the work.
const OPTIONS: [(&str, &str); 2] =
    [("enable-startup-probes", "false"), ("stop-all-resources", "true")];

pub(super) fn resource(number: usize) -> String {
    format!("r{number}")
}

pub(super) fn worker(number: usize) -> String {
    format!("w{number}")
}

/// A CIB in this schema, with additional options. No resource runs yet.
pub(super) fn cib(size: Size, schema: &str, options: &[(&str, &str)]) -> String {
    let pair = |(name, value)| format!(r#"<nvpair id="{name}" name="{name}" value="{value}"/>"#);
    let options: String = OPTIONS.iter().chain(options).copied().map(pair).collect();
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
        r#"<cib validate-with="{schema}" admin_epoch="0" epoch="1" num_updates="0"><configuration>
        <crm_config><cluster_property_set id="cib-bootstrap-options">{options}</cluster_property_set></crm_config>
        <nodes>{nodes}</nodes><resources>{resources}</resources><constraints/>
        <rsc_defaults><meta_attributes id="defaults">{stickiness}</meta_attributes></rsc_defaults>
        </configuration><status/></cib>"#
    )
}
