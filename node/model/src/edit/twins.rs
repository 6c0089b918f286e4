//! Finds twins: two resources that would own the same thing, such as one address or one database.
//!
//! The cluster takes twins for two services. The stop of one makes the other fail, and they may run on two nodes. The
//! same holds for a moment if one takes over what the other gives up, because nothing orders their restarts.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv6Addr;

use lockstep_base::text::listed;
use lockstep_engine::parse::{Document, ElementId};

use super::nvpairs::Pairs;
use super::{meta, update};
use crate::edit;
use crate::known_agents::{self, Fact};
use crate::metadata::Metadata;
use crate::orders::AgentName;

/// Stands for the parameters of a shared set.
const SHARED: &str = "id-ref";

type Parameters<'c> = BTreeSet<(&'c str, &'c str)>;
/// The parameters that identify what a resource owns, each value in its usual spelling.
type Thing<'c> = BTreeSet<(&'c str, Cow<'c, str>)>;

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
        let mut by_thing: BTreeMap<Thing<'_>, Vec<&Owner<'_>>> = BTreeMap::new();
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

/// The resources that `after` has under new ids, each as its old id and its new one.
pub fn new_ids<'c>(before: &'c Document, after: &'c Document) -> Vec<(&'c str, &'c str)> {
    let only_in = |one: &'c Document, other: &'c Document| {
        let known = BTreeSet::from_iter(owners(other).map(|it| it.id));
        owners(one).filter(move |it| !known.contains(it.id))
    };
    let identity = |it: &Owner<'c>| Some((it.agent.clone(), it.thing(&[])?));
    let deleted =
        BTreeMap::from_iter(only_in(before, after).filter_map(|it| Some((identity(&it)?, it.id))));
    only_in(after, before).filter_map(|it| Some((*deleted.get(&identity(&it)?)?, it.id))).collect()
}

/// Names no values, because they may be secrets.
fn words(twin: &Owner<'_>, other: &str, thing: &Thing<'_>, may_be_renamed: bool) -> String {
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
                parameters.extend(shared.filter_map(|e| Some((SHARED, cib.attr(e, "id-ref")?))));
            }
        }
        Some(Owner { id: cib.id(element)?, element, agent, parameters, is_disabled })
    })
}

impl<'c> Owner<'c> {
    /// What it owns. `None` if its name may say that.
    fn thing(&self, unique: &[String]) -> Option<Thing<'c>> {
        let key = self.known_key().or_else(|| self.guessed_key(unique))?;
        Some(key.into_iter().map(|(name, value)| (name, usual_spelling(value))).collect())
    }

    /// The key of an agent for which the table has one.
    fn known_key(&self) -> Option<Parameters<'c>> {
        let parts = self
            .facts()
            .find_map(|fact| if let Fact::Owns(parts) = fact { Some(parts) } else { None })?;
        let mut key = self.given(|name| parts.iter().any(|(part, _)| *part == name));
        for (name, default) in parts.iter().filter(|(name, _)| self.value_of(name).is_none()) {
            // A shared set may have the part.
            key.extend(self.given(|name| name == SHARED));
            key.extend((!default.is_empty()).then_some((*name, *default)));
        }
        (!key.is_empty()).then_some(key)
    }

    /// The key by the agent's meta-data, or else all parameters.
    ///
    /// The unique parameters only count together: many agents call each part of a compound key unique.
    fn guessed_key(&self, unique: &[String]) -> Option<Parameters<'c>> {
        let naming = self.facts().find_map(|fact| {
            if let Fact::NamedByResource(names) = fact { Some(names) } else { None }
        });
        let key = self.given(|name| {
            unique.iter().any(|it| it == name) || naming.is_some_and(|all| all.contains(&name))
        });
        if !key.is_empty() {
            return Some(key);
        }
        let is_unknown =
            self.agent.class == "ocf" && self.parameters.is_empty() && unique.is_empty();
        (naming.is_none() && !is_unknown).then(|| self.parameters.clone())
    }

    fn facts(&self) -> impl Iterator<Item = Fact> {
        let facts = known_agents::facts_with(&self.agent.kind, |name| self.value_of(name));
        facts.filter(|_| self.agent.class == "ocf")
    }

    /// The selected parameters that have values.
    fn given(&self, is_wanted: impl Fn(&str) -> bool) -> Parameters<'c> {
        self.parameters
            .iter()
            .copied()
            .filter(|(name, value)| is_wanted(name) && !value.is_empty())
            .collect()
    }

    fn value_of(&self, wanted: &str) -> Option<&'c str> {
        self.given(|name| name == wanted).first().map(|(_, value)| *value)
    }
}

/// Gives each IPv6 address and each folder one spelling.
fn usual_spelling(value: &str) -> Cow<'_, str> {
    match value.parse::<Ipv6Addr>() {
        Ok(address) => address.to_string().into(),
        Err(_) if value.starts_with('/') => value.trim_end_matches('/').into(),
        Err(_) => value.into(),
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
    fn the_table_identifies_the_things_of_common_agents() {
        for (kind, common, one, other, count) in [
            ("Filesystem", "device = /dev/a, fstype = xfs", "", "options = noatime", 1),
            ("Filesystem", "device = /dev/a, fstype = xfs", "directory = /a", "directory = /b", 1),
            ("Filesystem", "device = tmpfs, fstype = tmpfs", "directory = /a", "directory = /b", 0),
            (
                "Filesystem",
                "device = /dev/a, fstype = btrfs",
                "directory = /a",
                "directory = /b",
                0,
            ),
            ("Filesystem", "device = n:/a, fstype = nfs", "directory = /a", "directory = /a/", 1),
            ("pgsql", "pgdata = /a", "", "logfile = /b", 1),
            ("pgsql", "", "pgdata = /a", "pgdata = /b", 0),
            ("mysql", "", "log = /a", "datadir = /var/lib/mysql/", 1),
            ("LVM-activate", "vgname = a", "", "activation_mode = exclusive", 1),
            ("LVM-activate", "vgname = a", "lvname = a", "lvname = b", 0),
            ("IPaddr2", "", "ip = 2001:db8::10", "ip = 2001:DB8:0::10", 1),
            ("iscsi", "target = a", "portal = a", "portal = b", 0),
            ("db2", "instance = a", "", "dbpartitionnum = 1", 0),
            ("db2", "instance = a", "", "dbpartitionnum = 0", 1),
            ("Route", "destination = default", "table = 1", "table = 2", 0),
            ("dnsupdate", "hostname = a", "", "type = AAAA", 0),
        ] {
            let (agent, all) = (
                format!("ocf:heartbeat:{kind}"),
                [one, other].map(|own| format!("{common}, {own}")),
            );
            let both = [(&*agent, &*all[0]), (&*agent, &*all[1])];
            let unique = |_: &AgentName| {
                ["destination", "hostname", "instance", "target"].map(String::from).into()
            };
            assert_eq!(
                new_twins(Some(&cib(&both[..1])), &cib(&both), unique).len(),
                count,
                "{both:?}"
            );
        }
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
