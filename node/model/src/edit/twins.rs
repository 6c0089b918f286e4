//! Finds twins: two resources that would own the same thing, such as one address or one database.
//!
//! The cluster takes twins for two services. The stop of one makes the other fail, and they may run on two nodes. The
//! same holds for a moment if one takes over what the other gives up, because nothing orders their restarts.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::parse::{Document, ElementId};

use super::nvpairs::Pairs;
use super::{meta, update};
use crate::edit;
use crate::known_agents::Fact;
use crate::metadata::Metadata;
use crate::orders::AgentName;

/// The parameters that name the thing of an agent which would otherwise use the name of its resource.
const NAMING: [&str; 3] = ["name", "pidfile", "state"];

type Parameters<'c> = BTreeSet<(&'c str, &'c str)>;

/// A resource that a change makes the twin of another one.
pub struct Twin {
    pub primitive: ElementId,
    /// Whether one of the two existed before the change.
    pub concerns_existing: bool,
    pub text: String,
}

/// A primitive, with all that its agent gets.
struct Owner<'c> {
    id: &'c str,
    element: ElementId,
    agent: AgentName,
    parameters: Parameters<'c>,
    is_disabled: bool,
}

/// The names of the parameters that an agent calls unique.
pub fn unique_parameters(metadata: Option<&Metadata>) -> Vec<String> {
    let all = metadata.into_iter().flat_map(|metadata| &metadata.parameters);
    all.filter(|parameter| parameter.unique).map(|parameter| parameter.name.clone()).collect()
}

/// The twins that `before` does not have. `unique` is only asked about agents whose resources have changed.
pub fn new_twins(
    before: Option<&Document>,
    after: &Document,
    mut unique: impl FnMut(&AgentName) -> Vec<String>,
) -> Vec<Twin> {
    let former = BTreeMap::from_iter(before.into_iter().flat_map(owners).map(|one| (one.id, one)));
    let former = |one: &Owner<'_>| former.get(one.id).filter(|former| former.agent == one.agent);
    let mut by_agent: BTreeMap<String, Vec<Owner<'_>>> = BTreeMap::new();
    for owner in owners(after) {
        by_agent.entry(owner.agent.to_string()).or_default().push(owner);
    }
    let is_changed = |one: &Owner<'_>| former(one).is_none_or(|it| it.parameters != one.parameters);
    let mut twins = Vec::new();
    for peers in by_agent.values().filter(|all| all.len() > 1 && all.iter().any(is_changed)) {
        let unique = unique(&peers[0].agent);
        let mut by_thing: BTreeMap<Parameters<'_>, Vec<&Owner<'_>>> = BTreeMap::new();
        for (thing, owner) in peers.iter().filter_map(|one| Some((one.thing(&unique)?, one))) {
            by_thing.entry(thing).or_default().push(owner);
        }
        let given_up = BTreeMap::from_iter(peers.iter().filter_map(|one| {
            let thing = former(one).filter(|it| !it.is_disabled)?.thing(&unique)?;
            (one.thing(&unique).as_ref() != Some(&thing)).then_some((thing, one.id))
        }));
        for (thing, owners) in &by_thing {
            let had_it = |one: &Owner<'_>| {
                former(one).is_some_and(|it| it.thing(&unique).as_ref() == Some(thing))
            };
            let first = owners.iter().find(|one| had_it(one)).unwrap_or(&owners[0]);
            if let Some(other) = given_up.get(thing).filter(|_| !had_it(first)) {
                let text = format!(
                    "{} would take over what {other} may still run with. Change or disable {other} first, in a step of its own.",
                    first.id
                );
                twins.push(Twin { primitive: first.element, concerns_existing: true, text });
            }
            for twin in owners.iter().filter(|one| one.id != first.id && !had_it(one)) {
                twins.push(Twin {
                    primitive: twin.element,
                    concerns_existing: former(first).or_else(|| former(twin)).is_some(),
                    text: words(twin, first.id, thing, had_it(first) && former(twin).is_none()),
                });
            }
        }
    }
    twins
}

/// Names no values, because they may be secrets.
fn words(twin: &Owner<'_>, other: &str, thing: &Parameters<'_>, may_be_renamed: bool) -> String {
    let Owner { id, agent, .. } = twin;
    let names = Vec::from_iter(thing.iter().map(|(name, _)| (*name).to_owned()));
    let same =
        if names.is_empty() { String::new() } else { format!(" with the same {}", listed(&names)) };
    let hint = if may_be_renamed {
        format!(
            "If {id} is its new name, use `lockstep resource rename {other} {id}`, or renamed-from = \"{other}\" in a manifest."
        )
    } else {
        "Give each its own parameters, or delete one of them.".to_owned()
    };
    format!("{id} would own the same thing as {other}: both are {agent}{same}. {hint}")
}

/// Fence devices own nothing, and a primitive in a bundle has a container to itself.
fn owners(cib: &Document) -> impl Iterator<Item = Owner<'_>> {
    let all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.descendants(e));
    all.filter(|e| cib.name(*e) == "primitive").filter_map(|element| {
        let mut agent = update::agent(cib, element).filter(|agent| agent.class != "stonith")?;
        let around = edit::with_parents(cib, element);
        if around.clone().any(|e| cib.name(e) == "bundle") {
            return None;
        }
        let role = around.clone().find_map(|e| meta::get(cib, e, "target-role"));
        let is_disabled = role.is_some_and(|role| role.eq_ignore_ascii_case("Stopped"));
        let mut parameters = Parameters::new();
        if ["service", "systemd"].contains(&agent.class.as_str()) {
            agent.class = "systemd".to_owned();
            agent.kind = agent.kind.trim_end_matches(".service").to_owned();
        } else {
            for holder in around.chain(update::template(cib, element)) {
                parameters.extend(Pairs::parameters(holder).values(cib));
                let sets = cib.children_named(holder, "instance_attributes");
                let shared = sets.flat_map(|set| cib.subtree(set));
                parameters.extend(shared.filter_map(|e| Some(("id-ref", cib.attr(e, "id-ref")?))));
            }
        }
        Some(Owner { id: cib.id(element)?, element, agent, parameters, is_disabled })
    })
}

impl<'c> Owner<'c> {
    /// The parameters that say what it owns. `None` if its name may say that.
    ///
    /// The unique parameters only count together: many agents call each part of a compound key unique.
    fn thing(&self, unique: &[String]) -> Option<Parameters<'c>> {
        let is_ocf = self.agent.class == "ocf";
        let is_named = is_ocf && Fact::NamedByResource.holds_for(&self.agent.kind);
        let is_key =
            |name: &str| unique.iter().any(|it| it == name) || is_named && NAMING.contains(&name);
        let mut key = self.parameters.clone();
        key.retain(|(name, value)| is_key(name) && !value.is_empty());
        if !key.is_empty() {
            return Some(key);
        }
        let is_unknown = is_ocf && self.parameters.is_empty() && unique.is_empty();
        (!is_named && !is_unknown).then(|| self.parameters.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use lockstep_engine::parse::Limits;

    use super::*;

    /// Each resource is its agent, followed by its parameters.
    fn cib(resources: &[(&str, &str)]) -> Document {
        let mut xml = String::from("<cib><configuration><resources>");
        for (id, (agent, parameters)) in ["a", "b", "c"].iter().zip(resources) {
            let AgentName { class, kind, .. } = agent.parse().unwrap();
            let _ = write!(
                xml,
                "<primitive id='{id}' class='{class}' type='{kind}'><instance_attributes>"
            );
            for (name, value) in parameters.split(", ").filter_map(|it| it.split_once(" = ")) {
                let _ = write!(xml, "<nvpair name='{name}' value='{value}'/>");
            }
            xml += "</instance_attributes></primitive>";
        }
        xml += "</resources></configuration></cib>";
        Document::parse(xml.as_bytes(), &Limits::default()).unwrap()
    }

    fn twins(before: &[(&str, &str)], after: &[(&str, &str)]) -> usize {
        let unique = |agent: &AgentName| match agent.kind.as_str() {
            "IP" => vec!["ip".to_owned()],
            "Lun" => vec!["target".to_owned(), "number".to_owned()],
            _ => Vec::new(),
        };
        new_twins(Some(&cib(before)), &cib(after), unique).len()
    }

    #[test]
    fn twins_have_equal_parameters_or_equal_unique_ones() {
        for (agent, one, other, count) in [
            ("ocf:x:IP", "ip = 1, nic = 1", "ip = 1, nic = 2", 1),
            ("ocf:x:IP", "ip = 1", "ip = 2", 0),
            ("ocf:x:IP", "", "", 1),
            ("ocf:x:Lun", "target = 1, number = 1", "target = 1, number = 2", 0),
            ("ocf:x:Mount", "device = 1", "device = 1", 1),
            ("ocf:x:Own", "", "", 0),
            ("ocf:x:Dummy", "op_sleep = 1", "op_sleep = 1", 0),
            ("ocf:x:Dummy", "state = 1", "state = 1", 1),
            ("systemd:nginx", "", "", 1),
            ("fence_ipmilan", "ip = 1", "ip = 1", 0),
        ] {
            let both = [(agent, one), (agent, other)];
            assert_eq!(twins(&both[..1], &both), count, "{both:?}");
        }
        let spellings = [("systemd:nginx", ""), ("service:nginx.service", "")];
        assert_eq!(twins(&spellings[..1], &spellings), 1);
    }

    #[test]
    fn a_thing_only_passes_to_another_resource_once_its_owner_is_disabled() {
        let [one, two] = ["ip = 1", "ip = 2"].map(|parameters| ("ocf:x:IP", parameters));
        assert_eq!(twins(&[one, two], &[two, one]), 2);
        assert_eq!(twins(&[one], &[two, one]), 1);
        let mut before = cib(&[one]);
        let owner = edit::resource(&before, "a").unwrap();
        meta::disable(&mut before, owner);
        assert!(new_twins(Some(&before), &cib(&[two, one]), |_| Vec::new()).is_empty());
    }

    #[test]
    fn twins_that_the_cluster_has_prevent_no_other_change() {
        let ip = |parameters| ("ocf:x:IP", parameters);
        let before = [ip("ip = 1"), ip("ip = 1"), ip("ip = 2")];
        assert_eq!(twins(&before, &[ip("ip = 1"), ip("ip = 1, nic = 1"), ip("ip = 3")]), 0);
        assert_eq!(twins(&before, &[ip("ip = 2"), ip("ip = 1"), ip("ip = 2")]), 1);
    }
}
