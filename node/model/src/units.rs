//! The systemd units that a boot must not start, because the cluster decides where their services run.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::{NodeKind, Resource, Variant};
use lockstep_engine::constraint::{self, Location};
use lockstep_engine::id::{NodeId, ResourceId};
use lockstep_engine::parse::Document;
use lockstep_engine::state::State;
use lockstep_engine::time::Timestamp;

use crate::edit::nvpairs::Pairs;
use crate::edit::update;
use crate::known_agents::{self, Fact, Package};

/// The units of each node, as resources name them. `None` if the engine refuses the CIB.
///
/// A node on which the cluster does not look for a service may run an instance of its own.
pub fn of_all_nodes(cib: &Document, now: Timestamp) -> Option<BTreeMap<String, BTreeSet<String>>> {
    let cluster = lockstep_engine::Cluster::read(cib, now).ok()?;
    let state = &cluster.state;
    let constraints = constraint::unpack(cib, &cluster.config, state, now);
    let discovery = Discovery::of(cib, &constraints.locations);
    let mut all: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (id, resource) in state.resources.enumerate().filter(|(_, it)| !it.removed) {
        let units = units_of(cib, resource);
        let lineage = std::iter::successors(Some(id), |id| state.resources[*id].parent);
        let lineage = Vec::from_iter(lineage);
        if units.is_empty() || lineage.iter().any(|id| leaves_boot_alone(state, *id)) {
            continue;
        }
        for (_, node) in state.nodes.enumerate().filter(|(at, _)| discovery.probes(&lineage, *at)) {
            all.entry(node.name.clone()).or_default().extend(units.iter().map(|it| (*it).into()));
        }
    }
    Some(all)
}

fn units_of<'r>(cib: &Document, resource: &'r Resource) -> Vec<&'r str> {
    let Some(agent) = resource.agent() else { return Vec::new() };
    let is_configured_as = |package: &Package| {
        let owners = resource.element.into_iter().flat_map(|e| [Some(e), update::template(cib, e)]);
        let mut files = owners.filter_map(|e| Pairs::parameters(e?).get(cib, package.parameter));
        files.next().is_none_or(|file| package.files.contains(&file))
    };
    let packaged = |fact: &'static Fact| match fact {
        Fact::Packaged(package) if is_configured_as(package) => package.units,
        _ => &[],
    };
    match agent.class.as_str() {
        // systemd runs an init script as the unit of its name.
        "systemd" | "service" | "lsb" => vec![&agent.agent],
        "ocf" => known_agents::facts(&agent.agent).iter().flat_map(packaged).copied().collect(),
        _ => Vec::new(),
    }
}

/// A bundle has its units in containers. A plain clone on all nodes cannot run twice, and a machine may need such a
/// service to reach the cluster at all.
fn leaves_boot_alone(state: &State, id: ResourceId) -> bool {
    match &state.resources[id].variant {
        Variant::Bundle(_) => true,
        Variant::Clone(clone) => {
            let nodes = state.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).count();
            !clone.promotable && usize::try_from(clone.max).is_ok_and(|max| max >= nodes)
        }
        Variant::Primitive(_) | Variant::Group(_) => false,
    }
}

/// The locations with a `resource-discovery`, each with that value.
struct Discovery<'c>(Vec<(&'c Location, &'c str)>);

impl<'c> Discovery<'c> {
    fn of(cib: &'c Document, locations: &'c [Location]) -> Self {
        let section = crate::edit::section(cib, "constraints").into_iter();
        let mut modes = BTreeMap::new();
        for constraint in section.flat_map(|e| cib.children(e)) {
            if let Some(mode) = cib.attr(constraint, "resource-discovery") {
                // A location goes by the id of its rule, if it has one.
                modes.extend(cib.subtree(constraint).filter_map(|e| Some((cib.id(e)?, mode))));
            }
        }
        Self(locations.iter().filter_map(|it| Some((it, *modes.get(it.id.as_str())?))).collect())
    }

    /// Whether the cluster looks for a resource on a node. `lineage` is the resource with its parents.
    fn probes(&self, lineage: &[ResourceId], node: NodeId) -> bool {
        let names_node = |mode: &'static str| {
            let own = self.0.iter().filter(|(it, _)| lineage.contains(&it.resource));
            own.filter(move |(_, given)| *given == mode)
                .map(move |(it, _)| it.nodes.iter().any(|(at, _)| *at == node))
                .max()
        };
        names_node("exclusive").unwrap_or_else(|| names_node("never") != Some(true))
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn a_boot_leaves_the_units_to_the_cluster_that_could_run_twice() {
        let unit = r#"<primitive id="r" class="systemd" type="web"/>"#;
        let clone = |name: &str, value: &str| {
            format!(
                r#"<clone id="c"><meta_attributes id="m"><nvpair id="v" name="{name}" value="{value}"/>
                </meta_attributes>{unit}</clone>"#
            )
        };
        let as_redis = |text: String| {
            text.replace(r#""systemd" type="web""#, r#""ocf" provider="heartbeat" type="redis""#)
        };
        let nginx = |file: &str| {
            format!(
                r#"<primitive id="r" class="ocf" provider="heartbeat" type="nginx"><instance_attributes id="i">
                <nvpair id="f" name="configfile" value="{file}"/></instance_attributes></primitive>"#
            )
        };
        let on_n1 = |mode: &str| {
            format!(
                r#"<rsc_location id="l" rsc="r" node="n1" score="-INFINITY" resource-discovery="{mode}"/>"#
            )
        };
        for (resource, constraint, expected) in [
            (unit.to_owned(), String::new(), "n1:web n2:web"),
            (unit.replace("systemd", "lsb"), String::new(), "n1:web n2:web"),
            (unit.to_owned(), on_n1("always"), "n1:web n2:web"),
            (unit.to_owned(), on_n1("never"), "n2:web"),
            (unit.to_owned(), on_n1("exclusive"), "n1:web"),
            (clone("interleave", "true"), String::new(), ""),
            (clone("clone-max", "1"), String::new(), "n1:web n2:web"),
            (
                as_redis(clone("promotable", "true")),
                String::new(),
                "n1:redis n1:redis-server n2:redis n2:redis-server",
            ),
            (nginx("/etc/nginx/nginx.conf"), String::new(), "n1:nginx n2:nginx"),
            (nginx("/srv/nginx.conf"), String::new(), ""),
        ] {
            let text = format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/>
                <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
                <resources>{resource}</resources><constraints>{constraint}</constraints></configuration><status/></cib>"#
            );
            let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("a document");
            let all = of_all_nodes(&cib, Timestamp::utc(0)).expect("it is valid");
            let found =
                all.iter().flat_map(|(node, all)| all.iter().map(move |it| format!("{node}:{it}")));
            assert_eq!(Vec::from_iter(found).join(" "), expected, "{resource} {constraint}");
        }
    }
}
