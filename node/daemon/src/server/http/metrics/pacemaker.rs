//! The metrics of `ha_cluster_exporter`, with its names and labels, so that existing dashboards and
//! alert rules keep working. Like that program, this reads what `crm_mon` and Corosync's tools
//! print.

use std::collections::BTreeSet;

use lockstep_engine::listing::{StatusContext, status_xml};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Timestamp, Zone};
use lockstep_engine::value::boolean;
use lockstep_model::cluster::status as places;

use super::Seen;
use super::page::{Family, Page};

/// Scores from a million on are shown as infinite.
const INFINITY: f64 = 1_000_000.0;

pub(super) fn write(page: &mut Page, seen: &Seen, cib: &Document, now: Timestamp) {
    corosync(page, seen, cib);
    of_cib(page, seen.status.controller.leader_node.as_deref(), cib, now);
    if let Some(at) = seen.status.configured_at {
        let help = "The timestamp of the last change of the cluster configuration";
        let at = number(&at.to_string());
        page.counter("ha_cluster_pacemaker_config_last_change", help, at);
    }
}

pub(super) fn of_cib(page: &mut Page, leader: Option<&str>, cib: &Document, now: Timestamp) {
    let asked = StatusContext {
        request: "",
        stack: "lockstep",
        leader: leader.map(|name| (name, env!("CARGO_PKG_VERSION"))),
        at: now.seconds,
        zone: &Zone::UTC,
        fenced: &[],
    };
    // Without a valid configuration there are no metrics.
    if let Ok(listing) = status_xml(cib, &asked) {
        Told(&listing).write(page);
    }
    let mut locations = Family::default();
    for e in cib.subtree(cib.root()).filter(|e| cib.name(*e) == "rsc_location") {
        let text = |name| cib.attr(e, name).unwrap_or_default();
        if let Some(score) = cib.attr(e, "score") {
            let role = text("role").to_lowercase();
            let labels = [
                ("constraint", text("id")),
                ("node", text("node")),
                ("resource", text("rsc")),
                ("role", &role),
            ];
            locations.add(labels, number(score));
        }
    }
    let help = "Resource location constraints. The value indicates the score.";
    page.gauges("ha_cluster_pacemaker_location_constraints", help, locations);
}

fn corosync(page: &mut Page, seen: &Seen, cib: &Document) {
    let controllers = &seen.members.members;
    let voters = controllers.iter().filter(|member| member.role != "learner");
    let (mut expected, mut present) = (0_u32, 0_u32);
    let (mut votes, mut rings) = (Family::default(), Family::default());
    for voter in voters {
        expected += 1;
        if voter.connected == Some(false) {
            continue;
        }
        present += 1;
        let id = places::node_id(cib, &voter.node).unwrap_or_else(|| voter.id.to_string());
        let local = (voter.id == seen.members.controller).to_string();
        votes.add([("node_id", &id), ("node", &voter.node), ("local", &local)], 1.0);
        if voter.id == seen.members.controller {
            let address = voter.address.rsplit_once(':').map_or(&*voter.address, |(host, _)| host);
            let ring = format!("{id}.{:x}", seen.members.term);
            let labels = [
                ("ring_id", ring.as_str()),
                ("node_id", &id),
                ("number", "0"),
                ("address", address),
                ("faulty", "false"),
            ];
            rings.add(labels, 1.0);
        }
    }
    page.gauges("ha_cluster_corosync_rings", "The available Corosync rings", rings);
    let quorate = f64::from(u8::from(seen.members.leader.is_some()));
    page.gauge("ha_cluster_corosync_quorate", "Whether or not the cluster is quorate", quorate);
    let help = "How many votes each member node has contributed with to the current quorum";
    page.gauges("ha_cluster_corosync_member_votes", help, votes);
    let mut sums = Family::default();
    for (kind, count) in [
        ("expected_votes", expected),
        ("highest_expected", expected),
        ("total_votes", present),
        ("quorum", expected / 2 + 1),
    ] {
        sums.add([("type", kind)], f64::from(count));
    }
    let help = "Cluster quorum votes; one line per type";
    page.gauges("ha_cluster_corosync_quorum_votes", help, sums);
    let help = "The total number of faulty corosync rings";
    page.gauge("ha_cluster_corosync_ring_errors", help, f64::from(expected - present));
}

/// `crm_mon`'s output for programs.
struct Told<'a>(&'a Document);

impl<'a> Told<'a> {
    fn write(&self, page: &mut Page) {
        self.options(page);
        self.nodes(page);
        self.resources(page);
        self.histories(page);
    }

    fn all(&self, name: &'a str) -> impl Iterator<Item = ElementId> {
        let Told(document) = *self;
        let elements = document.subtree(document.root());
        elements.filter(move |e| document.name(*e) == name)
    }

    fn children(&self, of: ElementId, name: &'a str) -> impl Iterator<Item = ElementId> {
        let Told(document) = *self;
        document.children(of).filter(move |e| document.name(*e) == name)
    }

    /// One series per node of a section.
    fn nodes_in(&self, section: &'a str) -> impl Iterator<Item = ElementId> {
        let sections = self.all(section);
        sections.flat_map(|section| self.children(section, "node"))
    }

    fn text(&self, e: ElementId, name: &str) -> &'a str {
        self.0.attr(e, name).unwrap_or_default()
    }

    fn flag(&self, e: ElementId, name: &str) -> f64 {
        f64::from(u8::from(boolean(self.text(e, name)) == Some(true)))
    }

    fn options(&self, page: &mut Page) {
        for e in self.all("cluster_options") {
            for (name, help, option) in [
                (
                    "ha_cluster_pacemaker_stonith_enabled",
                    "Whether or not stonith is enabled",
                    "stonith-enabled",
                ),
                (
                    "ha_cluster_pacemaker_maintenance_mode_enabled",
                    "Whether or not cluster wide maintenance-mode is enabled",
                    "maintenance-mode",
                ),
            ] {
                page.gauge(name, help, self.flag(e, option));
            }
        }
    }

    fn nodes(&self, page: &mut Page) {
        let mut states = Family::default();
        let mut attributes = Family::default();
        for node in self.nodes_in("nodes") {
            for (status, attribute) in [
                ("online", "online"),
                ("standby", "standby"),
                ("standby_onfail", "standby_onfail"),
                ("maintenance", "maintenance"),
                ("pending", "pending"),
                ("unclean", "unclean"),
                ("shutdown", "shutdown"),
                ("expected_up", "expected_up"),
                ("dc", "is_dc"),
            ] {
                let labels = [
                    ("node", self.text(node, "name")),
                    ("type", self.text(node, "type")),
                    ("status", status),
                ];
                states.add(labels, self.flag(node, attribute));
            }
        }
        for node in self.nodes_in("node_attributes") {
            for e in self.children(node, "attribute") {
                let labels = [
                    ("node", self.text(node, "name")),
                    ("name", self.text(e, "name")),
                    ("value", self.text(e, "value")),
                ];
                attributes.add(labels, 1.0);
            }
        }
        let help = "The status of each node in the cluster; 1 means the node is in that status, 0 otherwise";
        page.gauges("ha_cluster_pacemaker_nodes", help, states);
        let help = "Metadata attributes of each node; value is always 1";
        page.gauges("ha_cluster_pacemaker_node_attributes", help, attributes);
    }

    fn resources(&self, page: &mut Page) {
        let mut family = Family::default();
        let top = self.all("resources").flat_map(|top| self.0.children(top));
        let mut open: Vec<(ElementId, &str, &str)> = top.map(|e| (e, "", "")).collect();
        while let Some((e, group, clone)) = open.pop() {
            let id = self.text(e, "id");
            let (group, clone) = match self.0.name(e) {
                "resource" => {
                    self.resource(&mut family, e, group, clone);
                    continue;
                }
                "group" => (id, clone),
                // A bundle runs its content once per replica.
                "clone" | "bundle" => (group, id),
                _ => (group, clone),
            };
            open.extend(self.0.children(e).map(|inner| (inner, group, clone)));
        }
        let help = "The status of each resource in the cluster; 1 means the resource is in that status, 0 otherwise";
        page.gauges("ha_cluster_pacemaker_resources", help, family);
    }

    fn resource(&self, family: &mut Family, e: ElementId, group: &str, clone: &str) {
        let on = self.children(e, "node").map(|node| self.text(node, "name"));
        let mut on: BTreeSet<&str> = on.collect();
        if on.is_empty() {
            on.insert("");
        }
        let role = self.text(e, "role").to_lowercase();
        for node in on {
            for status in ["active", "orphaned", "blocked", "failed", "failure_ignored"] {
                let labels = [
                    ("node", node),
                    ("resource", self.text(e, "id")),
                    ("role", &role),
                    ("managed", self.text(e, "managed")),
                    ("status", status),
                    ("agent", self.text(e, "resource_agent")),
                    ("group", group),
                    ("clone", clone),
                ];
                family.add(labels, self.flag(e, status));
            }
        }
    }

    fn histories(&self, page: &mut Page) {
        let mut failures = Family::default();
        let mut thresholds = Family::default();
        for node in self.nodes_in("node_history") {
            for e in self.children(node, "resource_history") {
                let labels = [("node", self.text(node, "name")), ("resource", self.text(e, "id"))];
                failures.add(labels, number(self.text(e, "fail-count")));
                let threshold = self.text(e, "migration-threshold").parse();
                thresholds.add(labels, threshold.unwrap_or(0.0));
            }
        }
        let help = "The Fail count number per node and resource id";
        page.gauges("ha_cluster_pacemaker_fail_count", help, failures);
        let help = "The migration_threshold number per node and resource id";
        page.gauges("ha_cluster_pacemaker_migration_threshold", help, thresholds);
    }
}

/// Parses a score or a count in Pacemaker's format; a missing one is 0.
fn number(text: &str) -> f64 {
    let value: f64 = match text.trim_start_matches(['+', '-']) {
        "INFINITY" => INFINITY,
        digits => digits.parse().unwrap_or(0.0),
    };
    let value = if value == INFINITY { f64::INFINITY } else { value };
    if text.starts_with('-') { -value } else { value }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    const CIB: &str = r#"<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.0" have-quorum="1" dc-uuid="1"><configuration>
        <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources>
          <clone id="all"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
            <group id="both"><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></group></clone>
        </resources><constraints/></configuration>
      <status><node_state id="1" uname="n1" in_ccm="true" crmd="online"
        join="member" expected="member">
        <transient_attributes id="1"><instance_attributes id="s1">
          <nvpair id="f1" name="fail-count-db#monitor_10000" value="INFINITY"/></instance_attributes></transient_attributes>
        <lrm id="1"><lrm_resources><lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
          <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" call-id="3" rc-code="0"
            op-status="0" interval="0" transition-magic="0:0;1:1:0:x" transition-key="1:1:0:x"/>
        </lrm_resource></lrm_resources></lrm></node_state></status></cib>"#;

    #[test]
    fn a_clone_of_a_group_is_told_with_both_names_and_each_series_once() {
        let cib = Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is a CIB");
        let asked = StatusContext {
            request: "",
            stack: "lockstep",
            leader: None,
            at: 1_700_000_000,
            zone: &Zone::UTC,
            fenced: &[],
        };
        let listing = status_xml(&cib, &asked).expect("it is a configuration");
        let mut page = Page::default();
        Told(&listing).write(&mut page);
        let text = page.into_text();
        for wanted in [
            r#"resources{node="n1",resource="db",role="promoted",managed="true",status="active",agent="ocf:pacemaker:Stateful",group="both:0",clone="all"} 1"#,
            r#"nodes{node="n1",type="member",status="dc"} 1"#,
            r#"nodes{node="n2",type="member",status="online"} 0"#,
            r#"fail_count{node="n1",resource="db"} +Inf"#,
        ] {
            let line = format!("ha_cluster_pacemaker_{wanted}");
            assert!(text.lines().any(|told| told == line), "no {line} in\n{text}");
        }
        let series = text.lines().filter_map(|line| line.rsplit_once(' '));
        let series: Vec<&str> = series.map(|(series, _)| series).collect();
        let distinct: BTreeSet<&&str> = series.iter().collect();
        assert_eq!(distinct.len(), series.len());
    }

    #[test]
    fn scores_without_end_are_infinite() {
        let told = ["INFINITY", "-INFINITY", "+1000000", "-20", ""].map(number);
        assert_eq!(told, [f64::INFINITY, f64::NEG_INFINITY, f64::INFINITY, -20.0, 0.0]);
    }
}
