//! Writes a simulated configuration as a CIB.

use std::fmt::Write;

use super::{
    ACTION_TIMEOUT_S, Configuration, FENCING_TIMEOUT_S, MISSPELT, PROVIDER, Resource, Shape,
};
use crate::{shared_disks, supplies, watchdog};

/// The attributes of a node in maintenance.
const MAINTENANCE: &str = r#"<instance_attributes id="upkeep">
    <nvpair id="upkeep-on" name="maintenance" value="true"/></instance_attributes>"#;

/// Prefix for the name of an agent that replaces another one.
const OTHER: &str = "Other";

impl Configuration {
    /// The configuration as a CIB.
    pub(crate) fn to_xml(&self) -> String {
        let drawn = self.drawn_parts();
        match &self.case {
            Some(case) => self.with_case(case, &drawn),
            None => drawn,
        }
    }

    fn drawn_parts(&self) -> String {
        let mut xml = String::from(
            r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config><cluster_property_set id="o">"#,
        );
        let maintenance = self.maintenance.to_string();
        let options = [
            ("fencing-enabled", if self.is_fenced() { "true" } else { "false" }),
            ("no-quorum-policy", self.without_quorum),
            ("fencing-timeout", &format!("{FENCING_TIMEOUT_S}s")),
            ("cluster-recheck-interval", "30s"),
            ("maintenance-mode", &maintenance),
        ];
        pairs(&mut xml, "o", &options);
        if self.fences_storage {
            pairs(&mut xml, "o", &[("fencing-action", "off")]);
        }
        if self.trusts_old_logs {
            pairs(&mut xml, "o", &[("startup-fencing", "false")]);
        }
        if self.watchdogs {
            pairs(&mut xml, "o", &[("fencing-watchdog-timeout", watchdog::WAIT)]);
        }
        xml.push_str("</cluster_property_set></crm_config><nodes>");
        for (number, node) in (1..).zip(&self.nodes).filter(|(_, node)| {
            !self.removed.contains(*node)
                && ![&self.remote, &self.witness].iter().any(|it| it.as_ref() == Some(*node))
        }) {
            if self.node_in_maintenance.as_ref() == Some(node) {
                let _ = write!(xml, r#"<node id="{number}" uname="{node}">{MAINTENANCE}</node>"#);
            } else {
                let _ = write!(xml, r#"<node id="{number}" uname="{node}"/>"#);
            }
        }
        xml.push_str("</nodes><resources>");
        xml.extend(self.shared_disks.as_deref().map(shared_disks::fence_device));
        for device in 0..self.devices() {
            self.fence_device(&mut xml, device);
        }
        if let Some(id) = self.remote.as_ref().filter(|node| !self.removed.contains(*node)) {
            let pause = if self.nodes.len().is_multiple_of(2) {
                format!(
                    r#"<instance_attributes id="{id}-p"><nvpair id="{id}-r" name="reconnect_interval" value="10s"/></instance_attributes>"#
                )
            } else {
                String::new()
            };
            let _ = write!(
                xml,
                r#"<primitive id="{id}" class="ocf" provider="pacemaker" type="remote">{pause}<operations><op id="{id}-m" name="monitor" interval="3s" timeout="3s"/><op id="{id}-s" name="start" interval="0" timeout="20s"/></operations><meta_attributes id="{id}-meta"><nvpair id="{id}-f" name="failure-timeout" value="20s"/></meta_attributes></primitive>"#
            );
        }
        for resource in &self.resources {
            resource.write(&mut xml, self);
        }
        xml.push_str("</resources><constraints>");
        for constraint in &self.constraints {
            xml.push_str(&constraint.xml);
        }
        for (resource, (node, score)) in &self.preferences {
            let is_plain = |one: &Resource| {
                one.id == *resource && one.shape == Shape::Primitive && !one.can_migrate
            };
            let is_skipped = self.skips_probes && self.resources.iter().any(is_plain);
            let discovery = if is_skipped { "never" } else { "always" };
            let _ = write!(
                xml,
                r#"<rsc_location id="p-{resource}" rsc="{resource}" node="{node}" score="{score}" resource-discovery="{discovery}"/>"#
            );
        }
        xml.push_str("</constraints>");
        if self.has_levels() {
            xml.push_str(
                r#"<fencing-topology><fencing-level id="l1" index="1" target-pattern="n.*" devices="fence0,fence1"/>"#,
            );
            xml.extend(self.has_second_level.then_some(
                r#"<fencing-level id="l2" index="2" target-pattern="n.*" devices="fence2"/>"#,
            ));
            xml.push_str("</fencing-topology>");
        }
        let _ = write!(
            xml,
            r#"<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="{}"/></meta_attributes></rsc_defaults>"#,
            self.stickiness
        );
        if self.has_default_timeout {
            xml.push_str("<op_defaults>");
            meta_attributes(&mut xml, "od", &[("timeout", format!("{ACTION_TIMEOUT_S}s"))]);
            xml.push_str("</op_defaults>");
        }
        xml.push_str("</configuration><status/></cib>");
        xml
    }

    /// With two of them, each fences every node, or the second only every other one. The first has to
    /// do with nodes that join later, too: these are in no device's list.
    fn fence_device(&self, xml: &mut String, device: usize) {
        let hosts: Vec<&str> = self
            .nodes
            .iter()
            .enumerate()
            .filter(|(at, _)| self.fence_in_turn || at % self.fence_devices == device)
            .map(|(_, node)| node.as_str())
            .collect();
        let id = format!("fence{device}");
        let _ = write!(xml, r#"<primitive id="{id}" class="stonith" type="fence_sim">"#);
        let kind = if self.fences_storage {
            vec![("provides", "unfencing".into())]
        } else {
            vec![("lockstep-cuts-power", "true".into()), ("lockstep-exact-status", "true".into())]
        };
        meta_attributes(xml, &id, &kind);
        let _ = write!(xml, r#"<instance_attributes id="{id}-i">"#);
        if self.added_disks > 0 {
            pairs(xml, &id, &[("disks", &self.added_disks.to_string())]);
        }
        if self.has_levels() {
            let all = (1..=self.nodes.len() + 1).map(|n| match ["a", "b"].get(device) {
                Some(supply) => format!("n{n}:n{n}{supply}"),
                None => format!("n{n}:n{n}a,n{n}b"),
            });
            pairs(xml, &id, &[("pcmk_host_map", &all.collect::<Vec<_>>().join(";"))]);
        } else if self.double_supplies {
            let joins = format!("n{}", self.nodes.len() + 1);
            let more = (device == 0).then_some(joins.as_str());
            let map = supplies::map(hosts.into_iter().chain(more));
            pairs(xml, &id, &[("pcmk_host_map", &map)]);
        } else if device > 0 {
            pairs(xml, &id, &[("pcmk_host_list", &hosts.join(" "))]);
        }
        let _ = write!(
            xml,
            r#"</instance_attributes><operations><op id="fence{device}-m" name="monitor" interval="20s" timeout="5s"/></operations></primitive>"#
        );
    }
}

impl Resource {
    fn write(&self, xml: &mut String, all: &Configuration) {
        let id = &self.id;
        let mut meta: Vec<(&str, String)> = Vec::new();
        if self.stopped {
            meta.push(("target-role", "Stopped".into()));
        }
        if !self.is_managed {
            meta.push(("is-managed", "false".into()));
        }
        if let Some(threshold) = self.migration_threshold {
            meta.push(("migration-threshold", threshold.to_string()));
        }
        if let Some(seconds) = self.failure_timeout_s {
            meta.push(("failure-timeout", format!("{seconds}s")));
        }
        if self.can_migrate {
            meta.push(("allow-migrate", "true".into()));
        }
        // Any other resource would ask to be started beside its lost instance.
        if all.has_reactions && self.shape == Shape::Clone(all.nodes.len() + all.newcomers) {
            meta.push(("requires", "quorum".into()));
        }
        match self.shape {
            Shape::Given => {}
            Shape::Primitive => self.primitive(xml, id, &meta, all),
            Shape::Group(members) => {
                let _ = write!(xml, r#"<group id="{id}">"#);
                let single = all.unmanaged_member.map(|member| member % members);
                let (own, shared): (Vec<_>, Vec<_>) = meta
                    .into_iter()
                    .partition(|(name, _)| single.is_some() && *name == "is-managed");
                meta_attributes(xml, id, &shared);
                for member in 0..members {
                    let meta = if single == Some(member) { own.as_slice() } else { &[] };
                    self.primitive(xml, &format!("{id}m{member}"), meta, all);
                }
                xml.push_str("</group>");
            }
            Shape::Clone(max) | Shape::Promotable(max) => {
                let promotable = matches!(self.shape, Shape::Promotable(_));
                meta.push(("clone-max", max.to_string()));
                meta.push(("promotable", promotable.to_string()));
                if promotable {
                    meta.push(("notify", "true".into()));
                }
                let _ = write!(xml, r#"<clone id="{id}">"#);
                meta_attributes(xml, id, &meta);
                self.primitive(xml, &format!("{id}i"), &[], all);
                xml.push_str("</clone>");
            }
        }
    }

    fn primitive(&self, xml: &mut String, id: &str, meta: &[(&str, String)], all: &Configuration) {
        let stateful = matches!(self.shape, Shape::Promotable(_));
        let kind = if stateful { all.stateful_agent } else { "Dummy" };
        let other = if self.version / 2 % 2 == 1 { OTHER } else { "" };
        let other = if self.is_misspelt { MISSPELT } else { other };
        let _ = write!(
            xml,
            r#"<primitive id="{id}" class="ocf" provider="{PROVIDER}" type="{other}{kind}"><instance_attributes id="{id}-i">"#
        );
        pairs(xml, id, &[("version", &self.version.to_string())]);
        if stateful {
            let favourite = &all.nodes[self.favourite % all.nodes.len()];
            pairs(xml, id, &[("favourite", favourite)]);
        }
        xml.push_str("</instance_attributes>");
        meta_attributes(xml, id, meta);
        let seconds = self.monitor_s;
        let on_fail = |reactions: &[&str]| {
            let reaction = reactions.get(seconds as usize - 1).filter(|_| all.has_reactions);
            reaction.map(|reaction| format!(r#" on-fail="{reaction}""#)).unwrap_or_default()
        };
        let _ = write!(
            xml,
            r#"<operations><op id="{id}-m" name="monitor" interval="{seconds}s" timeout="3s"{}/>"#,
            on_fail(&["fence", "standby", "stop"])
        );
        if stateful {
            let more = seconds + 1;
            let _ = write!(
                xml,
                r#"<op id="{id}-p" name="monitor" role="Promoted" interval="{more}s" timeout="3s"{}/>"#,
                on_fail(&["fence", "standby", "demote", "demote"])
            );
        }
        for task in ["start", "stop", "promote", "demote"] {
            if stateful || !task.ends_with("mote") {
                let blocks = all.blocks_stops && task == "stop";
                let on_fail = if blocks { r#" on-fail="block""# } else { "" };
                let _ = write!(
                    xml,
                    r#"<op id="{id}-{task}" name="{task}" interval="0" timeout="{ACTION_TIMEOUT_S}s"{on_fail}/>"#
                );
            }
        }
        xml.push_str("</operations></primitive>");
    }
}

fn meta_attributes(xml: &mut String, id: &str, meta: &[(&str, String)]) {
    if meta.is_empty() {
        return;
    }
    let _ = write!(xml, r#"<meta_attributes id="{id}-meta">"#);
    let meta: Vec<_> = meta.iter().map(|(k, v)| (*k, v.as_str())).collect();
    pairs(xml, &format!("{id}-meta"), &meta);
    xml.push_str("</meta_attributes>");
}

fn pairs(xml: &mut String, id: &str, pairs: &[(&str, &str)]) {
    for (name, value) in pairs {
        let _ = write!(xml, r#"<nvpair id="{id}-{name}" name="{name}" value="{value}"/>"#);
    }
}
