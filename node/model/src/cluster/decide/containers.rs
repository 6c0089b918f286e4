//! Keeps a bundle out of its own containers.
//!
//! They are nodes, so a constraint can prefer them. The engine would then move a container into itself, with actions
//! that wait for each other.

use std::borrow::Cow;
use std::collections::BTreeMap;

use lockstep_engine::parse::Document;

use crate::cluster::plan::policy::Reached;
use crate::edit::section;

/// Adds bans to the engine's input, for each bundle that a location constraint may be about.
pub(super) fn ban_own_containers(cib: &mut Cow<'_, Document>, remote: &BTreeMap<String, Reached>) {
    let Some(constraints) = section(cib, "constraints") else { return };
    for (node, _) in remote.iter().filter(|(_, reached)| **reached == Reached::Container) {
        let Some((bundle, _)) = node.rsplit_once('-') else { continue };
        let may_be_meant = |location| cib.attr(location, "rsc").is_none_or(|id| id == bundle);
        if cib.children_named(constraints, "rsc_location").any(may_be_meant) {
            let (cib, id) = (cib.to_mut(), format!("lockstep-own-container-{node}"));
            let ban = cib.append(constraints, "rsc_location");
            for (name, value) in
                [("id", &*id), ("rsc", bundle), ("node", node), ("score", "-INFINITY")]
            {
                cib.set_attr(ban, name, value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;
    use lockstep_engine::simulate::{self, Settings};
    use lockstep_engine::time::Timestamp;

    use super::*;
    use crate::cluster::plan::policy::Policy;
    use crate::policy::Engine;

    const NOW: Timestamp = Timestamp::utc(1_800_000_000);

    #[test]
    fn no_form_of_constraint_sends_a_container_into_itself() {
        let rule = r##"<rule id="r" score="500"><expression id="e" attribute="#uname" operation="eq" value="box-0"/></rule>"##;
        for location in [
            r#"rsc="box" node="box-0" score="500">"#.to_owned(),
            r#"rsc-pattern="^box$" node="box-0" score="500">"#.to_owned(),
            format!(r#"rsc="box">{rule}"#),
        ] {
            let text = format!(
                r#"<cib validate-with="pacemaker-4.0" have-quorum="1"><configuration><crm_config>
                <cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set>
                </crm_config><nodes><node id="1" uname="n1"/></nodes><resources><bundle id="box"><podman image="i"/>
                <network control-port="4749"/><primitive id="app" class="ocf" provider="p" type="T"/></bundle></resources>
                <constraints><rsc_location id="l" {location}</rsc_location></constraints></configuration><status>
                <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>"#
            );
            let mut cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
            let start = Settings { schedule: true, execute: true, ..Settings::default() };
            simulate::run(&mut cib, NOW, &start).unwrap();
            let actions = |cib: &Document| Engine.plan(cib, 1, NOW).unwrap().graph.synapses.len();
            assert_ne!(actions(&cib), 0, "{location}");

            let mut cib = Cow::Owned(cib);
            ban_own_containers(&mut cib, &[("box-0".to_owned(), Reached::Container)].into());
            assert_eq!(actions(&cib), 0, "{location}");
        }
    }
}
