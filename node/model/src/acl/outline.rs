//! Reduces a CIB to what shows the state of a cluster, for users who may not read its configuration.
//!
//! A CIB does not mark its secrets. So the outline has no parameter at all, and only the options that Lockstep knows.

use std::collections::BTreeSet;

use lockstep_engine::assign::STAYS;
use lockstep_engine::parse::{Document, ElementId, Name};

use crate::cluster::nodes::hidden_attributes::HIDDEN;
use crate::support::{self, Kind};
use crate::watching::HEALTH_CHECK;

/// The sections of the configuration that the state of nodes and resources depends on.
const SECTIONS: [&str; 7] =
    ["crm_config", "nodes", "resources", "constraints", "rsc_defaults", "op_defaults", "tags"];
/// Elements that are left out: the folders of containers, and private attributes, which quote parameters.
const PRIVATE_ELEMENTS: [&str; 2] = ["storage", HIDDEN];
/// Attributes with free text, and digests, against which a password could be guessed.
const PRIVATE_ATTRIBUTES: [&str; 7] = [
    "description",
    "options",
    "run-command",
    "exit-reason",
    "op-digest",
    "op-restart-digest",
    "op-secure-digest",
];
/// The beginnings of node attributes with a digest of a fence device's parameters, or with an exit reason.
const PRIVATE_PREFIXES: [&str; 2] = ["#digests-", STAYS];

/// The part of a CIB that every user may read.
#[must_use]
pub fn of(cib: &Document) -> Document {
    let (shown, private) = (elements(cib, |_| false), private_attributes(cib));
    let mut outline = cib.clone();
    for element in cib.subtree(cib.root()) {
        if shown[element.index()] {
            for name in &private {
                outline.remove_attr(element, *name);
            }
        } else if cib.parent(element).is_some_and(|parent| shown[parent.index()]) {
            outline.remove(element);
        }
    }
    outline
}

/// Whether each element is in the outline, at the element's index. `also` adds elements whose parents are in it.
pub(super) fn elements(cib: &Document, also: impl Fn(ElementId) -> bool) -> Vec<bool> {
    let kinds = [Kind::ClusterOption, Kind::ResourceOption, Kind::OperationOption];
    let options: BTreeSet<&str> = kinds.into_iter().flat_map(support::names).collect();
    let mut shown = vec![false; cib.element_count()];
    for element in cib.subtree(cib.root()) {
        shown[element.index()] = cib.parent(element).is_none_or(|parent| shown[parent.index()])
            && (is_shown(cib, element, &options) || also(element));
    }
    shown
}

/// The attributes that the elements of an outline lack.
pub(super) fn private_attributes(cib: &Document) -> Vec<Name> {
    PRIVATE_ATTRIBUTES.iter().filter_map(|name| cib.find_name(name)).collect()
}

fn is_shown(cib: &Document, element: ElementId, options: &BTreeSet<&str>) -> bool {
    let mut above =
        std::iter::successors(cib.parent(element), |e| cib.parent(*e)).map(|e| cib.name(e));
    let name = cib.attr(element, "name").unwrap_or_default();
    match (cib.name(element), above.next(), above.next()) {
        (section, Some("configuration"), _) => SECTIONS.contains(&section),
        // Events have the attributes of nodes, too.
        ("nvpair", _, Some("node" | "transient_attributes")) => {
            !PRIVATE_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        }
        // The address of a health check may contain a token.
        ("nvpair", Some("meta_attributes" | "cluster_property_set"), _) => {
            options.contains(name) && name != HEALTH_CHECK
        }
        ("nvpair", ..) => false,
        (other, ..) => !PRIVATE_ELEMENTS.contains(&other),
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn an_outline_has_the_state_and_no_text_that_could_be_secret() {
        let cib = r##"<cib><configuration>
            <crm_config><cluster_property_set><nvpair name="maintenance-mode" value="shown"/>
                <nvpair name="own" value="secret"/></cluster_property_set></crm_config>
            <nodes><node><instance_attributes><nvpair name="standby" value="shown"/></instance_attributes></node></nodes>
            <resources><primitive description="secret">
                <instance_attributes><nvpair name="priority" value="secret"/></instance_attributes>
                <meta_attributes><nvpair name="target-role" value="shown"/><nvpair name="own" value="secret"/>
                    <nvpair name="lockstep-health-check" value="http://localhost/secret"/></meta_attributes>
                <operations><op><instance_attributes><nvpair name="timeout" value="secret"/></instance_attributes></op></operations>
            </primitive><bundle><podman options="secret" run-command="secret"/><storage id="secret"/></bundle></resources>
            <alerts><alert><recipient value="secret"/></alert></alerts><acls id="secret"/>
            </configuration><status><node_state>
                <attributes_held_back id="secret"/><lrm_rsc_op rc-code="shown" op-digest="secret" exit-reason="secret"/>
                <transient_attributes><instance_attributes><nvpair name="#digests-all" value="secret"/>
                    <nvpair name="#stays-vm" value="secret"/><nvpair name="fail-count-db" value="shown"/></instance_attributes></transient_attributes>
            </node_state></status></cib>"##;
        let outline = of(&Document::parse(cib.as_bytes(), &Limits::default()).unwrap()).to_xml();
        assert!(!outline.contains("secret"), "{outline}");
        assert_eq!(outline.matches("shown").count(), cib.matches("shown").count(), "{outline}");
    }
}
