//! Writes a CIB as a manifest. An object that the short form cannot express in full stays XML.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::redact::without_secret;
use lockstep_engine::config::{OPERATION_OPTIONS, OptionSpec, RESOURCE_OPTIONS};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::spelling::misspelt;
use lockstep_model::edit::{self, constrain, is_true, nvpairs, option, update};
use lockstep_model::orders::{AgentName, SECRET};
use lockstep_model::policy::values::wrong_values_of;

use super::keys::{self, CONSTRAINTS};
use super::merge::is_implied;
use super::print;
use super::treatment::{
    Treatment, configured, disables, is_plain_set, is_set, label, referenced_ids,
};
use super::tree::{Item, Value};

/// A manifest, ready to be printed.
pub struct Export {
    sections: Vec<Item>,
    /// The interventions of operators that it contains.
    pub interventions: Vec<String>,
    /// The options that keep resources stopped.
    pub stops: Vec<String>,
    /// Options that the cluster does not know, and that it therefore lacks.
    pub omitted: Vec<String>,
}

impl Export {
    pub fn to_toml(&self) -> String {
        print::toml(&self.sections)
    }

    pub fn to_json(&self) -> impl serde::Serialize {
        Value::Table(self.sections.clone())
    }
}

/// Exports a CIB of the latest schema.
pub fn export(cib: &Document) -> Export {
    let referenced = referenced_ids(cib);
    let mut cib = cib.clone();
    let omitted = strip(&mut cib, &referenced);
    let cib = &cib;
    let mut writer = Writer { cib, referenced, variables: BTreeMap::new(), secrets: Vec::new() };
    let mut sections = Vec::new();
    let mut in_xml = BTreeSet::from(keys::XML_SECTIONS);
    for (key, section, set) in keys::OPTION_SECTIONS {
        let Some(e) = edit::section(cib, section).filter(|e| writer.has_only(*e, &[], &[set]))
        else {
            continue;
        };
        if let Some(options) = writer.settings(e, set) {
            sections.push(table(key, options));
            in_xml.remove(section);
        }
    }
    let nodes = places::nodes(cib).map(|node| writer.node(node));
    sections.push(table("nodes", nodes.filter(has_entries).collect()));
    let resources = edit::section(cib, "resources").into_iter().flat_map(|e| cib.children(e));
    sections.push(table("resources", resources.flat_map(|e| writer.resource(e)).collect()));
    sections
        .push(table("constraints", constrain::all(cib).map(|e| writer.constraint(e)).collect()));
    let in_xml = in_xml.into_iter().filter_map(|name| edit::section(cib, name));
    let in_xml = in_xml.filter(|e| cib.first_child(*e).is_some());
    sections.push(table("xml", in_xml.map(|e| text(cib.name(e), &writer.xml(e))).collect()));
    sections.push(table("secrets", writer.secrets));
    sections.retain(|section| section.key == "resources" || has_entries(section));
    let interventions =
        configured(cib).filter(|e| Treatment::of(cib, *e) == Treatment::Intervention);
    let stops = configured(cib).filter(|e| disables(cib, *e)).map(|e| label(cib, e)).collect();
    Export {
        sections,
        stops,
        interventions: interventions.map(|e| label(cib, e)).collect(),
        omitted,
    }
}

/// Removes what a manifest does not control, and lists without entries. Returns the unknown options among that.
fn strip(cib: &mut Document, referenced: &BTreeSet<&str>) -> Vec<String> {
    const GENERATED: [&str; 3] = ["dc-version", "cluster-infrastructure", "last-lrm-refresh"];
    let mut omitted = Vec::new();
    let all = configured(cib).filter(|e| cib.id(*e).is_none_or(|id| !referenced.contains(id)));
    // Pairs come before their sets.
    for e in Vec::from_iter(all).into_iter().rev() {
        let (name, value) = nvpairs::name_and_value(cib, e).unwrap_or_default();
        let is_list = is_set(cib, e) || cib.name(e) == "operations";
        let is_needless = match Treatment::of(cib, e) {
            Treatment::Foreign => true,
            Treatment::Bookkeeping => {
                omitted.extend((!GENERATED.contains(&name)).then(|| name.to_owned()));
                true
            }
            Treatment::Intervention => {
                matches!(name, "maintenance-mode" | "have-watchdog") && !is_true(value)
            }
            _ => is_list && cib.attr(e, "id-ref").is_none() && cib.first_child(e).is_none(),
        };
        if is_needless {
            cib.remove(e);
        }
    }
    omitted
}

fn text(key: &str, text: &str) -> Item {
    Item::new(key, Value::Text(text.to_owned()))
}

fn table(key: &str, items: Vec<Item>) -> Item {
    Item::new(key, Value::Table(items))
}

fn has_entries(item: &Item) -> bool {
    !matches!(&item.value, Value::Table(items) if items.is_empty())
}

/// Whether the keys of a table differ, and are names that a file can have.
fn are_keys<'k>(keys: impl IntoIterator<Item = &'k str>) -> bool {
    let mut seen = BTreeSet::new();
    keys.into_iter()
        .all(|key| !key.is_empty() && !key.contains(char::is_control) && seen.insert(key))
}

/// Whether a pair or an operation has a name or a value that the JSON Schema calls a mistake. Then it stays XML.
fn is_odd(cib: &Document, e: ElementId) -> bool {
    let name = cib.attr(e, "name").unwrap_or_default();
    let options = RESOURCE_OPTIONS.iter().chain(OPERATION_OPTIONS).flat_map(OptionSpec::names);
    let meant = match cib.parent(e).map(|list| cib.name(list)) {
        Some("operations") => misspelt(name, keys::OPERATIONS, 1),
        Some("meta_attributes") => misspelt(name, options, 1),
        _ => None,
    };
    meant.is_some_and(|meant| meant != name) || !wrong_values_of(cib, e).is_empty()
}

/// Its methods return `None` for an element that has no short form.
struct Writer<'c> {
    cib: &'c Document,
    referenced: BTreeSet<&'c str>,
    /// The variables that stand for secrets, with their elements.
    variables: BTreeMap<String, ElementId>,
    /// The secrets that were taken out of XML.
    secrets: Vec<Item>,
}

impl<'c> Writer<'c> {
    /// Whether an element has no comment, and no other attributes and children than these and its id.
    fn has_only(&self, e: ElementId, attributes: &[&str], children: &[&str]) -> bool {
        let cib = self.cib;
        cib.attrs(e).all(|(name, _)| name == "id" || attributes.contains(&name))
            && cib
                .nodes(e)
                .all(|child| !cib.is_comment(child) && children.contains(&cib.name(child)))
    }

    /// The same for an element whose id gets lost.
    fn is_anonymous(&self, e: ElementId, attributes: &[&str], children: &[&str]) -> bool {
        self.has_only(e, attributes, children)
            && self.cib.id(e).is_none_or(|id| !self.referenced.contains(id))
    }

    fn settings(&mut self, owner: ElementId, kind: &str) -> Option<Vec<Item>> {
        let cib = self.cib;
        let mut pairs = Vec::new();
        for set in cib.children_named(owner, kind) {
            (is_plain_set(cib, set) && self.is_anonymous(set, &[], &["nvpair"])).then_some(())?;
            for pair in cib.children(set) {
                (self.is_anonymous(pair, &["name", "value"], &[]) && !is_odd(cib, pair))
                    .then_some(())?;
                pairs.push((pair, nvpairs::name_and_value(cib, pair)?));
            }
        }
        are_keys(pairs.iter().map(|(_, (name, _))| option::current_name(name))).then_some(())?;
        let items = pairs.into_iter().map(|(pair, (name, value))| match self.variable(pair) {
            Some(variable) => table(name, vec![text("env", &variable)]),
            None => text(name, value),
        });
        Some(items.collect())
    }

    fn sets(&mut self, owner: ElementId, sets: &[(&str, &str)]) -> Option<Vec<Item>> {
        let tables = sets.iter().map(|(key, kind)| Some(table(key, self.settings(owner, kind)?)));
        Some(tables.collect::<Option<Vec<_>>>()?.into_iter().filter(has_entries).collect())
    }

    /// The variable that stands for an element's value, if that is a secret: `BOARD1_PASSWORD`.
    fn variable(&mut self, e: ElementId) -> Option<String> {
        let cib = self.cib;
        let value = cib.attr(e, "value").filter(|value| !value.is_empty() && *value != SECRET)?;
        let name = cib.attr(e, "name").unwrap_or_default();
        let is_secret = match cib.name(e) {
            // The address of a webhook is its password.
            "recipient" if value.contains("://") => true,
            "nvpair" | "recipient" => without_secret(name, value) != value,
            _ => false,
        };
        if !is_secret {
            return None;
        }
        let owner =
            if name.is_empty() { Some(e) } else { cib.parent(e).and_then(|set| cib.parent(set)) };
        let owner =
            owner.and_then(|e| cib.attr(e, "uname").or_else(|| cib.id(e))).unwrap_or("cluster");
        let letter = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
        let mut variable = String::from_iter(format!("{owner} {name}").trim().chars().map(letter));
        while *self.variables.entry(variable.clone()).or_insert(e) != e {
            variable.push('_');
        }
        Some(variable)
    }

    /// An element as XML, without its secrets.
    fn xml(&mut self, top: ElementId) -> String {
        let cib = self.cib;
        let mut copy = Document::new("copy");
        let copied = copy.copy_from(cib, top, copy.root());
        for (e, hidden) in Vec::from_iter(cib.subtree(top).zip(copy.subtree(copied))) {
            if let Some(variable) = self.variable(e) {
                copy.set_attr(hidden, "value", "");
                self.secrets
                    .push(table(cib.id(e).unwrap_or_default(), vec![text("env", &variable)]));
            }
        }
        let mut xml = String::new();
        copy.write_xml(copied, &mut xml);
        xml
    }

    fn in_xml(&mut self, e: ElementId) -> Vec<Item> {
        vec![text("xml", &self.xml(e))]
    }

    fn node(&mut self, e: ElementId) -> Item {
        let is_plain =
            self.has_only(e, &["uname", "type"], &["instance_attributes", "utilization"]);
        let short = is_plain.then(|| self.sets(e, keys::NODE_SETS)).flatten();
        table(
            self.cib.attr(e, "uname").unwrap_or_default(),
            short.unwrap_or_else(|| self.in_xml(e)),
        )
    }

    /// The entry of a resource, and those of its members.
    fn resource(&mut self, e: ElementId) -> Vec<Item> {
        let cib = self.cib;
        let (e, clone_keys) = self.clone_keys(e).unwrap_or((e, Vec::new()));
        let is_group = cib.name(e) == "group";
        let short = if is_group { self.group(e) } else { self.primitive(e) };
        let members =
            Vec::from_iter(cib.children_named(e, "primitive").filter(|_| short.is_some()));
        let mut keys = short.unwrap_or_else(|| self.in_xml(e));
        keys.extend(clone_keys);
        let mut entries = vec![table(cib.id(e).unwrap_or_default(), keys)];
        entries.extend(members.into_iter().flat_map(|member| self.resource(member)));
        entries
    }

    /// The resource in a clone, and the keys that make it a clone.
    fn clone_keys(&mut self, e: ElementId) -> Option<(ElementId, Vec<Item>)> {
        let cib = self.cib;
        let is_plain = cib.name(e) == "clone"
            && self.has_only(e, &[], &["meta_attributes", "primitive", "group"]);
        let inner = cib.children(e).find(|e| is_plain && edit::is_resource(cib, *e))?;
        let options = self.settings(e, "meta_attributes")?;
        let mut keys =
            vec![if options.is_empty() { text("clone", "true") } else { table("clone", options) }];
        if cib.id(e)? != format!("{}-clone", cib.id(inner)?) {
            keys.push(text("clone-name", cib.id(e)?));
        }
        Some((inner, keys))
    }

    fn group(&mut self, e: ElementId) -> Option<Vec<Item>> {
        let cib = self.cib;
        self.has_only(
            e,
            &["description"],
            &["instance_attributes", "meta_attributes", "primitive"],
        )
        .then_some(())?;
        let members = cib.children_named(e, "primitive").map(|e| Some(text("members", cib.id(e)?)));
        let members = members.collect::<Option<Vec<_>>>().filter(|members| !members.is_empty())?;
        self.resource_keys(e, Item::new("members", Value::List(members)))
    }

    fn primitive(&mut self, e: ElementId) -> Option<Vec<Item>> {
        let cib = self.cib;
        let children = ["instance_attributes", "meta_attributes", "utilization", "operations"];
        let is_plain = cib.name(e) == "primitive"
            && self.has_only(e, &["class", "provider", "type", "description"], &children);
        let agent = update::agent(cib, e).filter(|_| is_plain)?;
        // The shortest name that means this agent: fence agents need no class.
        let means_it =
            |name: &String| name.parse::<AgentName>().is_ok_and(|parsed| parsed == agent);
        let name = [agent.kind.clone(), agent.to_string()].into_iter().find(means_it)?;
        let operations = self.operations(e)?;
        let mut keys = self.resource_keys(e, text("agent", &name))?;
        keys.push(table("op", operations));
        Some(keys)
    }

    fn resource_keys(&mut self, e: ElementId, first: Item) -> Option<Vec<Item>> {
        let description = self.cib.attr(e, "description").map(|value| text("description", value));
        Some(
            [first]
                .into_iter()
                .chain(description)
                .chain(self.sets(e, keys::RESOURCE_SETS)?)
                .collect(),
        )
    }

    fn operations(&self, primitive: ElementId) -> Option<Vec<Item>> {
        let cib = self.cib;
        let settings = Vec::from_iter(keys::operation_settings().map(|spec| spec.name));
        let attributes = [&settings[..], &["name", "role"]].concat();
        let mut operations = Vec::new();
        for list in cib.children_named(primitive, "operations") {
            self.is_anonymous(list, &[], &["op"]).then_some(())?;
            for op in cib.children(list) {
                (self.is_anonymous(op, &attributes, &[]) && !is_odd(cib, op)).then_some(())?;
                let name = cib.attr(op, "name").filter(|name| !name.contains(':'))?;
                let key = cib
                    .attr(op, "role")
                    .map_or_else(|| name.to_owned(), |role| format!("{name}:{role}"));
                // A monitor shows its interval, even if it is the default.
                let is_shown = |(setting, value): &(&str, &str)| {
                    settings.contains(setting)
                        && (name == "monitor" || !is_implied(cib, op, setting, value))
                };
                let shown = cib.attrs(op).filter(is_shown).map(|(name, value)| text(name, value));
                operations.push(table(&key, shown.collect()));
            }
        }
        are_keys(operations.iter().map(|op| op.key.as_str())).then_some(operations)
    }

    fn constraint(&mut self, e: ElementId) -> Item {
        let keys = self.plain_constraint(e).unwrap_or_else(|| self.in_xml(e));
        table(self.cib.id(e).unwrap_or_default(), keys)
    }

    fn plain_constraint(&self, e: ElementId) -> Option<Vec<Item>> {
        let cib = self.cib;
        let kind = CONSTRAINTS.iter().find(|kind| kind.element == cib.name(e))?;
        let mut rest = BTreeMap::from_iter(
            cib.attrs(e).filter(|(name, value)| !is_implied(cib, e, name, value)),
        );
        let is_known = |(key, value): (&&str, &&str)| {
            keys::words_of(key).is_none_or(|all| all.contains(value))
        };
        rest.iter().all(is_known).then_some(())?;
        let mut keys = Vec::new();
        for (key, attribute) in kind.required {
            keys.push(text(key, rest.remove(attribute)?));
        }
        for (key, attributes) in kind.flags {
            if attributes.iter().all(|(name, value)| rest.get(name) == Some(value)) {
                rest.retain(|name, _| attributes.iter().all(|(meant, _)| meant != name));
                keys.push(text(key, "true"));
            }
        }
        if let Some(default) = kind.default_score
            && *rest.get("score")? == default
        {
            rest.remove("score");
        }
        keys.extend(kind.optional.iter().filter_map(|name| Some(text(name, rest.remove(name)?))));
        (rest.is_empty() && cib.nodes(e).next().is_none()).then_some(keys)
    }
}
