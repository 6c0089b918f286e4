//! Writes the elements of a manifest into a CIB. Elements that are already there keep their ids and their places.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::nvset::BOOTSTRAP_OPTIONS;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::value::interval_ms;
use lockstep_model::cluster::status;
use lockstep_model::edit::create::role_name;
use lockstep_model::edit::id::as_id;
use lockstep_model::edit::operation::default_interval;
use lockstep_model::edit::{self, hold, option};

use super::alone::remote_node;
use super::marks::{self, is_marked};
use super::treatment::{Treatment, is_plain_set, is_set, label, referenced_ids};
use super::{Manifest, Merged, Mistake, Unnamed, did_you_mean, interventions, modes, sweep};

pub fn merge(cib: &Document, manifest: &Manifest, unnamed: Unnamed) -> Result<Merged, Mistake> {
    let wanted = &manifest.elements;
    let mut merge = Merge {
        manifest,
        wanted,
        unnamed,
        former_resources: resources(cib, edit::section(cib, "resources")),
        wanted_resources: resources(wanted, wanted.child(wanted.root(), "resources")),
        first_new: cib.element_count(),
        without_ids: Vec::new(),
        to_mark: Vec::new(),
        spared: BTreeSet::new(),
        merged: Merged {
            cib: cib.clone(),
            named: BTreeMap::new(),
            without_operations: Vec::new(),
            kept: Vec::new(),
            left_alone: Vec::new(),
            interventions: Vec::new(),
            unset: Vec::new(),
            secrets: Vec::new(),
        },
    };
    for section in wanted.children(wanted.root()).filter(|e| wanted.first_child(*e).is_some()) {
        let present =
            places::section_or_new(&mut merge.merged.cib, &["configuration", wanted.name(section)]);
        merge.children(present, section)?;
    }
    let Merge { mut merged, mut without_ids, to_mark, spared, first_new, .. } = merge;
    sweep::sweep(&mut merged, unnamed, first_new, &spared)?;
    without_ids.extend(lacking_marks([cib, &merged.cib], to_mark));
    give_ids(&mut merged.cib, &without_ids);
    modes::carry_over(cib, &mut merged.cib, unnamed);
    Ok(merged)
}

/// Those of these elements that the manifest has changed, and whose ids can get a mark.
fn lacking_marks([before, after]: [&Document; 2], mut elements: Vec<ElementId>) -> Vec<ElementId> {
    let referenced = referenced_ids(after);
    elements.retain(|&e| {
        let is_same = e.index() < before.element_count() && edit::is_same((before, e), (after, e));
        !is_same && !is_marked(after, e) && after.id(e).is_none_or(|id| !referenced.contains(id))
    });
    elements
}

fn resources(cib: &Document, section: Option<ElementId>) -> BTreeMap<&str, ElementId> {
    let all = section.into_iter().flat_map(|section| cib.descendants(section));
    all.filter(|e| edit::is_resource(cib, *e)).filter_map(|e| Some((cib.id(e)?, e))).collect()
}

/// In its methods, `e` is an element of the CIB, and `w` the one of the manifest that it is to become.
struct Merge<'m> {
    manifest: &'m Manifest,
    wanted: &'m Document,
    unnamed: Unnamed,
    former_resources: BTreeMap<&'m str, ElementId>,
    wanted_resources: BTreeMap<&'m str, ElementId>,
    /// Elements with this index or a higher one are new.
    first_new: usize,
    without_ids: Vec<ElementId>,
    /// The elements that get a mark if the manifest changes them. Those without ids get theirs in any case.
    to_mark: Vec<ElementId>,
    /// The elements that the manifest has, and leaves alone.
    spared: BTreeSet<ElementId>,
    merged: Merged,
}

impl Merge<'_> {
    fn element(&mut self, e: ElementId, w: ElementId) -> Result<(), Mistake> {
        self.merged.named.insert(e, self.manifest.place(w));
        if edit::is_resource(self.wanted, w) {
            hold::release_before_deletion(&mut self.merged.cib, e);
        }
        self.attributes(e, w)?;
        let is_former_switch = e.index() < self.first_new && marks::is_switch(&self.merged.cib, e);
        if (is_former_switch || self.wanted.name(w) == "operations")
            && identity(self.wanted, w).is_none()
        {
            self.to_mark.push(e);
        }
        if self.manifest.without_operations.contains(&w) {
            self.adopt_operations(e, w);
        }
        self.children(e, w)
    }

    /// A primitive without `op` gets the recommended operations if it is new, or if an earlier file had set its own.
    fn adopt_operations(&mut self, e: ElementId, w: ElementId) {
        let Merged { cib, named, without_operations, .. } = &mut self.merged;
        let lists = Vec::from_iter(cib.children_named(e, "operations"));
        if let [list] = lists[..]
            && self.unnamed == Unnamed::Prune
            && is_marked(cib, list)
        {
            cib.remove(list);
            without_operations.push(e);
        } else if e.index() >= self.first_new {
            without_operations.push(e);
        }
        let present = cib.children_named(e, "operations").flat_map(|list| cib.subtree(list));
        named.extend(present.map(|part| (part, self.manifest.place(w))));
    }

    fn attributes(&mut self, e: ElementId, w: ElementId) -> Result<(), Mistake> {
        let (wanted, cib) = (self.wanted, &mut self.merged.cib);
        let kind = wanted.name(w);
        let source = self.manifest.secrets.get(&w);
        if let Some(source) = source {
            if cib.attr(e, "value").is_none() {
                let text =
                    format!("{source} is empty or not set, and the cluster has no value to keep");
                return Err(self.manifest.mistake(w, text));
            }
            self.merged.unset.push(source.to_string());
        }
        if source.is_some() || self.manifest.fetched.contains(&w) {
            self.merged.secrets.push(e);
        }
        let stays = |name: &str| match name {
            "value" => source.is_some(),
            // The cluster numbers its nodes, and knows their types.
            "id" | "type" => kind == "node",
            _ => false,
        };
        for (name, value) in wanted.attrs(w).filter(|(name, _)| !stays(name)) {
            cib.set_attr(e, name, value);
        }
        let surplus = cib.attrs(e).filter(|(name, value)| {
            wanted.attr(w, name).is_none() && !stays(name) && !is_implied(wanted, w, name, value)
        });
        for name in Vec::from_iter(surplus.map(|(name, _)| name.to_owned())) {
            let is_setting = matches!(kind, "op" | "node") || name == "description";
            if is_setting && self.unnamed == Unnamed::Keep {
                self.merged.kept.push(format!("{name} of {}", label(cib, e)));
            } else if let Some(name) = cib.find_name(&name) {
                cib.remove_attr(e, name);
            }
        }
        if kind == "op" && cib.attr(e, "interval").is_none() {
            cib.set_attr(
                e,
                "interval",
                default_interval(wanted.attr(w, "name").unwrap_or_default()),
            );
        }
        Ok(())
    }

    fn children(&mut self, parent: ElementId, w: ElementId) -> Result<(), Mistake> {
        let (wanted, cib) = (self.wanted, &self.merged.cib);
        let by_id = cib.children(parent).filter_map(|e| Some((identity(cib, e)?, e)));
        let by_id = BTreeMap::from_iter(by_id);
        let mut order = Vec::new();
        for child in wanted.children(w) {
            if wanted.id(child).is_none() && is_plain_set(wanted, child) {
                self.settings(parent, child)?;
                continue;
            }
            let present = match wanted.name(child) {
                "node" => Some(self.node(parent, child)?),
                _ if edit::is_resource(wanted, child) => self.resource(parent, child)?,
                _ => identity(wanted, child)
                    .and_then(|identity| by_id.get(&identity).copied())
                    .filter(|e| !self.merged.named.contains_key(e))
                    .or_else(|| self.similar(parent, child)),
            };
            if self.leaves_alone(parent, present, child) {
                self.spared.extend(present);
            } else {
                let e = present.unwrap_or_else(|| self.create(parent, child));
                self.element(e, child)?;
                order.push(e);
            }
        }
        // In a section, only the order of sets has a meaning.
        let is_section = wanted.parent(w) == Some(wanted.root());
        let cib = &mut self.merged.cib;
        order.retain(|e| {
            if is_section { is_set(cib, *e) } else { !matches!(cib.name(*e), "nvpair" | "op") }
        });
        arrange(cib, &order);
        Ok(())
    }

    /// Writes a set of the short form: each value goes to the plain sets that already have its name.
    fn settings(&mut self, owner: ElementId, set: ElementId) -> Result<(), Mistake> {
        let (wanted, cib) = (self.wanted, &self.merged.cib);
        let kind = wanted.name(set);
        let is_cluster = kind == "cluster_property_set";
        let name_of = |cib: &Document, pair| {
            let name = cib.attr(pair, "name").unwrap_or_default();
            if is_cluster { option::current_name(name) } else { name }.to_owned()
        };
        let plain =
            Vec::from_iter(cib.children_named(owner, kind).filter(|e| is_plain_set(cib, *e)));
        let mut present: BTreeMap<String, Vec<ElementId>> = BTreeMap::new();
        for pair in plain.iter().flat_map(|set| cib.children(*set)) {
            present.entry(name_of(cib, pair)).or_default().push(pair);
        }
        let mut home =
            plain.into_iter().find(|e| !is_cluster || cib.id(*e) == Some(BOOTSTRAP_OPTIONS));
        for w in wanted.children(set) {
            let mut pairs = present.remove(&name_of(wanted, w)).unwrap_or_default();
            if self.leaves_alone(owner, pairs.first().copied(), w) {
                self.spared.extend(pairs);
                continue;
            }
            if pairs.is_empty() {
                let home = *home.get_or_insert_with(|| self.create(owner, set));
                pairs.push(self.create(home, w));
            }
            pairs.into_iter().try_for_each(|e| self.element(e, w))?;
        }
        Ok(())
    }

    /// The counterpart of an element whose id the cluster does not have.
    fn similar(&self, parent: ElementId, w: ElementId) -> Option<ElementId> {
        let (wanted, Merged { cib, named, .. }) = (self.wanted, &self.merged);
        let kind = wanted.name(w);
        if wanted.id(w).is_some() && !matches!(kind, "nvpair" | "op" | "operations") {
            return None;
        }
        let free = cib.children_named(parent, kind).filter(|e| !named.contains_key(e));
        let alike = free.filter(|e| {
            ["name", "id-ref"].iter().all(|name| cib.attr(*e, name) == wanted.attr(w, name))
                && cib.attr(*e, "role").map(role_name) == wanted.attr(w, "role").map(role_name)
        });
        let interval = interval_ms(wanted.attr(w, "interval"));
        alike.min_by_key(|e| interval_ms(cib.attr(*e, "interval")) != interval)
    }

    /// Finds a resource wherever it is, and moves it into the group or clone that the manifest says.
    fn resource(&mut self, parent: ElementId, w: ElementId) -> Result<Option<ElementId>, Mistake> {
        let (wanted, Merged { cib, named, .. }) = (self.wanted, &mut self.merged);
        let id = wanted.id(w).unwrap_or_default();
        let Some(&e) = self.former_resources.get(id) else { return Ok(None) };
        if cib.name(e) != wanted.name(w) {
            let text = format!(
                "{id} is a {} in the cluster, and a {} here: use --prune",
                cib.name(e),
                wanted.name(w)
            );
            let is_replaced = self.unnamed == Unnamed::Prune;
            return if is_replaced { Ok(None) } else { Err(self.manifest.mistake(w, text)) };
        }
        if named.contains_key(&e) || edit::with_parents(cib, parent).any(|around| around == e) {
            return Err(self
                .manifest
                .mistake(w, format!("{id} occurs twice, or inside of itself")));
        }
        if edit::is_resource(cib, parent) {
            if cib.parent(e) != Some(parent) {
                cib.move_to(e, parent);
            }
        } else if let Some(around) = edit::parent(cib, e) {
            let is_named = cib.id(around).is_some_and(|id| self.wanted_resources.contains_key(id));
            if is_named || self.unnamed == Unnamed::Prune {
                cib.move_before(e, edit::with_parents(cib, around).last().unwrap_or(around));
            }
        }
        Ok(Some(e))
    }

    /// A misspelt name must not add a node: the cluster would wait for it, and fence it.
    fn node(&mut self, section: ElementId, w: ElementId) -> Result<ElementId, Mistake> {
        let cib = &mut self.merged.cib;
        let name = self.wanted.attr(w, "uname").unwrap_or_default();
        if let Some(node) = places::node(cib, name) {
            return Ok(node);
        }
        if !is_remote_node(cib, name) {
            let known = status::node_names(cib);
            let instead = did_you_mean(name, known.iter().map(String::as_str)).unwrap_or_default();
            return Err(self.manifest.mistake(w, format!("there is no node '{name}'{instead}")));
        }
        let node = cib.append(section, "node");
        for (attribute, value) in [("id", name), ("uname", name), ("type", "remote")] {
            cib.set_attr(node, attribute, value);
        }
        Ok(node)
    }

    /// Whether the cluster's state counts instead of an element of the manifest. `parent` is its set, or the owner.
    fn leaves_alone(
        &mut self,
        parent: ElementId,
        present: Option<ElementId>,
        w: ElementId,
    ) -> bool {
        let (wanted, cib) = (self.wanted, &self.merged.cib);
        let is_about_new_resources = || {
            let mut around = std::iter::successors(Some(parent), |e| cib.parent(*e));
            let owner = around.find(|e| edit::is_resource(cib, *e) || cib.name(*e) == "template");
            match (wanted.attr(w, "rsc"), owner) {
                (Some(id), _) => !self.former_resources.contains_key(id),
                (None, Some(owner)) => owner.index() >= self.first_new,
                (None, None) => self.former_resources.is_empty(),
            }
        };
        let is_left = match Treatment::of(wanted, w) {
            Treatment::Foreign => true,
            Treatment::Intervention => {
                present.map_or_else(|| !is_about_new_resources(), |e| !is_marked(cib, e))
            }
            _ => false,
        };
        if is_left {
            self.note_difference(present, w);
        }
        is_left
    }

    /// Notes how an element that is left alone differs from the manifest's.
    fn note_difference(&mut self, present: Option<ElementId>, w: ElementId) {
        let (wanted, Merged { cib, left_alone, interventions, .. }) =
            (self.wanted, &mut self.merged);
        let agrees = |name| present.is_some_and(|e| cib.attr(e, name) == wanted.attr(w, name));
        let is_wanted = interventions::describe(wanted, w).is_some();
        match present.and_then(|e| interventions::describe(cib, e)) {
            Some(_) if is_wanted && agrees("node") => {}
            Some(intervention) => interventions.push(intervention),
            None if is_wanted => {
                interventions.push(format!("only the file has {}", label(wanted, w)))
            }
            None if agrees("value") && agrees("node") => {}
            None => left_alone.push(label(wanted, w)),
        }
    }

    fn create(&mut self, parent: ElementId, w: ElementId) -> ElementId {
        let (wanted, cib) = (self.wanted, &mut self.merged.cib);
        let kind = wanted.name(w);
        let e = if is_set(wanted, w) {
            edit::new_set(cib, parent, kind)
        } else {
            cib.append(parent, kind)
        };
        let needs_id = is_set(wanted, w) || matches!(kind, "nvpair" | "op");
        if needs_id && identity(wanted, w).is_none() {
            // The id comes first. Its value is chosen once all other ids are known.
            cib.set_attr(e, "id", "");
            self.without_ids.push(e);
        }
        e
    }
}

/// The kind of an element, and its id or the one that it refers to.
fn identity(cib: &Document, e: ElementId) -> Option<(String, String)> {
    let id = cib.id(e).or_else(|| cib.attr(e, "id-ref"))?;
    Some((cib.name(e).to_owned(), id.to_owned()))
}

/// Whether a manifest means an attribute's value by leaving the attribute out.
pub(super) fn is_implied(cib: &Document, e: ElementId, name: &str, value: &str) -> bool {
    match (cib.name(e), name) {
        (_, "id") => true,
        ("op", "interval") => {
            let default = default_interval(cib.attr(e, "name").unwrap_or_default());
            interval_ms(Some(value)) == interval_ms(Some(default))
        }
        ("rsc_order", "kind") => value == "Mandatory" && cib.attr(e, "score").is_none(),
        _ => false,
    }
}

fn is_remote_node(cib: &Document, name: &str) -> bool {
    let mut all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.descendants(e));
    all.any(|e| remote_node(cib, e) == Some(name))
}

/// Brings siblings of each kind into this order, and moves as few as possible.
fn arrange(cib: &mut Document, order: &[ElementId]) {
    let mut following: BTreeMap<String, ElementId> = BTreeMap::new();
    for &e in order.iter().rev() {
        let Some(next) = following.insert(cib.name(e).to_owned(), e) else { continue };
        if !std::iter::successors(Some(e), |e| cib.next_sibling(*e)).any(|later| later == next) {
            cib.move_before(e, next);
        }
    }
}

/// Gives new sets, pairs and operations the ids that the commands would give them, with their marks. Parents come first.
fn give_ids(cib: &mut Document, elements: &[ElementId]) {
    let all = cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.subtree(e));
    let mut taken = BTreeSet::from_iter(all.filter_map(|e| cib.id(e)).map(str::to_owned));
    for &e in elements {
        let usual = as_id(&usual_id(cib, e)) + &marks::mark(cib, e).unwrap_or_default();
        let numbered = (1_u64..).map(|number| format!("{usual}-{number}"));
        let id = [usual.clone()].into_iter().chain(numbered).find(|id| !taken.contains(id));
        let id = id.unwrap_or_default();
        cib.set_attr(e, "id", &id);
        taken.insert(id);
    }
}

fn usual_id(cib: &Document, e: ElementId) -> String {
    let parent = cib.parent(e).unwrap_or(e);
    let [name, interval] = ["name", "interval"].map(|name| cib.attr(e, name).unwrap_or_default());
    let id = |e| cib.id(e).unwrap_or_default();
    match (cib.name(parent), cib.name(e)) {
        (_, "nvpair") => format!("{}-{name}", id(parent)),
        (_, "op") => format!("{}-{name}-interval-{interval}", cib.parent(parent).map_or("", id)),
        ("crm_config", _) => BOOTSTRAP_OPTIONS.to_owned(),
        ("rsc_defaults", _) => "rsc-options".to_owned(),
        ("op_defaults", _) => "op-options".to_owned(),
        ("node", "instance_attributes") => format!("nodes-{}", id(parent)),
        ("node", kind) => format!("nodes-{}-{kind}", id(parent)),
        (_, kind) => format!("{}-{kind}", id(parent)),
    }
}
