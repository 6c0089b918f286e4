//! Translates the tree of a file into the elements of a CIB.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::{Document, ElementId, Limits, Position, is_attribute_name};
use lockstep_engine::places;
use lockstep_model::edit::create::CannotCreate;
use lockstep_model::edit::option;
use lockstep_model::orders::AgentName;

use super::keys::{self, CONSTRAINTS, Constraint};
use super::tree::{self, Item, Value};
use super::{Manifest, Mistake, Source, did_you_mean};

type Read<T = ()> = Result<T, Mistake>;

impl Manifest {
    pub fn read(bytes: &[u8]) -> Read<Self> {
        let file = tree::parse(bytes)?;
        // A failed export or template leaves an empty file. Pruning to that would delete everything.
        if file.table_of(&keys::names(keys::FILE))?.is_empty() {
            let text = "the file is empty; for a cluster without resources, write [resources]";
            return Err(Mistake::new(tree::START, text));
        }
        let entries = |key| file.get(key).map_or(Ok(&[][..]), Item::table);
        let mut manifest = Self {
            elements: Document::new("configuration"),
            places: BTreeMap::new(),
            secrets: BTreeMap::new(),
            fetched: BTreeSet::new(),
            without_operations: BTreeSet::new(),
            renamed: BTreeMap::new(),
        };
        if let Some(sections) = file.get("xml") {
            for section in sections.table_of(&keys::XML_SECTIONS)? {
                manifest.xml(manifest.elements.root(), section, &[&section.key])?;
            }
        }
        for (key, section, set) in keys::OPTION_SECTIONS {
            if let Some(options) = file.get(key) {
                let section = manifest.section(section);
                manifest.settings(section, set, options)?;
            }
        }
        check_spellings(entries("options")?)?;
        manifest.resources(entries("resources")?)?;
        entries("nodes")?.iter().try_for_each(|node| manifest.node(node))?;
        entries("constraints")?.iter().try_for_each(|entry| manifest.constraint(entry))?;
        manifest.secrets_in_xml(entries("secrets")?)?;
        Ok(manifest)
    }

    fn section(&mut self, name: &str) -> ElementId {
        let root = self.elements.root();
        places::child_or_new(&mut self.elements, root, name)
    }

    fn add(&mut self, parent: ElementId, kind: &str, place: Position) -> ElementId {
        let e = self.elements.append(parent, kind);
        self.places.insert(e, place);
        e
    }

    /// Adds a table of names and values as a set.
    fn settings(&mut self, owner: ElementId, kind: &str, table: &Item) -> Read {
        let items = table.table()?;
        if items.is_empty() {
            return Ok(());
        }
        let set = self.add(owner, kind, table.key_place);
        for item in items {
            let pair = self.add(set, "nvpair", item.key_place);
            self.elements.set_attr(pair, "name", &item.key);
            match item.value {
                Value::Table(_) => drop(self.secrets.insert(pair, source(item)?)),
                _ => self.elements.set_attr(pair, "value", item.text()?),
            }
        }
        Ok(())
    }

    fn sets(&mut self, owner: ElementId, entry: &Item, sets: &[(&str, &str)]) -> Read {
        let mut given = sets.iter().filter_map(|(key, kind)| Some((kind, entry.get(key)?)));
        given.try_for_each(|(kind, table)| self.settings(owner, kind, table))
    }

    fn node(&mut self, entry: &Item) -> Read {
        let nodes = self.section("nodes");
        entry.table_of(&keys::names(keys::NODE))?;
        if entry.get("xml").is_some() {
            entry.table_of(&["xml"])?;
            return self.entry_in_xml(nodes, entry, "uname", &["node"]);
        }
        let node = self.add(nodes, "node", entry.key_place);
        self.elements.set_attr(node, "uname", &entry.key);
        self.sets(node, entry, keys::NODE_SETS)
    }

    fn resources(&mut self, entries: &[Item]) -> Read {
        let section = self.section("resources");
        let by_name = BTreeMap::from_iter(entries.iter().map(|entry| (entry.key.as_str(), entry)));
        let mut grouped = BTreeSet::new();
        for entry in entries {
            check_name(entry)?;
            entry.table_of(&keys::names(keys::RESOURCE))?;
            for member in members(entry)? {
                check_member(member, &by_name, &mut grouped)?;
            }
        }
        entries.iter().try_for_each(|entry| self.former_name(entry, &by_name))?;
        for entry in entries.iter().filter(|entry| !grouped.contains(entry.key.as_str())) {
            let parent = self.clone_around(section, entry)?.unwrap_or(section);
            self.resource(parent, entry, &by_name)?;
        }
        Ok(())
    }

    fn clone_around(&mut self, section: ElementId, entry: &Item) -> Read<Option<ElementId>> {
        let (options, name) = (entry.get("clone"), entry.get("clone-name"));
        let options = match options {
            Some(flag) if flag.table().is_err() => flag.flag()?.then_some(flag),
            table => table,
        };
        let Some(options) = options else {
            let needless =
                |name: &Item| Mistake::new(name.key_place, "clone-name needs clone = true");
            return name.map_or(Ok(None), |name| Err(needless(name)));
        };
        let id = name.map(Item::text).transpose()?;
        let id = id.map_or_else(|| format!("{}-clone", entry.key), str::to_owned);
        let clone = self.add(section, "clone", options.key_place);
        self.elements.set_attr(clone, "id", &id);
        if options.table().is_ok() {
            self.settings(clone, "meta_attributes", options)?;
        }
        Ok(Some(clone))
    }

    fn resource(
        &mut self,
        parent: ElementId,
        entry: &Item,
        by_name: &BTreeMap<&str, &Item>,
    ) -> Read {
        if entry.get("xml").is_some() {
            entry.table_of(&["xml", "clone", "clone-name", "renamed-from"])?;
            let kinds = ["primitive", "group", "clone", "bundle", "template"];
            return self.entry_in_xml(parent, entry, "id", &kinds);
        }
        let (kind, place) = match (entry.get("agent"), entry.get("members")) {
            (Some(agent), None) => ("primitive", agent.place),
            (None, Some(_)) => ("group", entry.key_place),
            _ => {
                let text =
                    format!("{} needs either an agent, or members if it is a group", entry.key);
                return Err(Mistake::new(entry.key_place, text));
            }
        };
        let e = self.add(parent, kind, place);
        self.elements.set_attr(e, "id", &entry.key);
        if let Some(agent) = entry.get("agent") {
            self.agent(e, agent)?;
        }
        if let Some(description) = entry.get("description") {
            self.elements.set_attr(e, "description", description.text()?);
        }
        self.sets(e, entry, keys::RESOURCE_SETS)?;
        if kind == "primitive" {
            return self.operations(e, entry.get("op"));
        }
        if let Some(item) = entry.get("op").or_else(|| entry.get("needs")) {
            let text = format!("a group has no {}: set that for its members", item.key);
            return Err(Mistake::new(item.key_place, text));
        }
        members(entry)?
            .iter()
            .try_for_each(|member| self.resource(e, by_name[member.text()?], by_name))
    }

    fn agent(&mut self, primitive: ElementId, item: &Item) -> Read {
        let parsed = item.text()?.parse::<AgentName>();
        let agent = parsed.map_err(|error| Mistake::new(item.place, error.to_string()))?;
        self.elements.set_attr(primitive, "class", &agent.class);
        if let Some(provider) = &agent.provider {
            self.elements.set_attr(primitive, "provider", provider);
        }
        self.elements.set_attr(primitive, "type", &agent.kind);
        Ok(())
    }

    fn operations(&mut self, primitive: ElementId, table: Option<&Item>) -> Read {
        let Some(table) = table else {
            self.without_operations.insert(primitive);
            return Ok(());
        };
        let known = Vec::from_iter(keys::operation_settings().map(|spec| spec.name));
        for operation in table.table()? {
            let list = places::child_or_new(&mut self.elements, primitive, "operations");
            let op = self.add(list, "op", operation.key_place);
            let mut key = operation.key.splitn(2, ':');
            for (name, value) in ["name", "role"].into_iter().zip(&mut key) {
                self.elements.set_attr(op, name, value);
            }
            for setting in operation.table_of(&known)? {
                self.elements.set_attr(op, &setting.key, setting.text()?);
            }
        }
        Ok(())
    }

    fn constraint(&mut self, entry: &Item) -> Read {
        check_name(entry)?;
        let section = self.section("constraints");
        if entry.get("xml").is_some() {
            entry.table_of(&["xml"])?;
            return self.entry_in_xml(section, entry, "id", &CONSTRAINTS.map(|kind| kind.element));
        }
        let kind = kind_of_constraint(entry)?;
        entry.table_of(&kind.keys())?;
        let e = self.add(section, kind.element, entry.key_place);
        self.elements.set_attr(e, "id", &entry.key);
        for (key, attribute) in kind.required {
            let missing =
                || Mistake::new(entry.key_place, format!("{} needs the key '{key}'", entry.key));
            self.elements.set_attr(e, attribute, entry.get(key).ok_or_else(missing)?.text()?);
        }
        if let Some(score) = kind.default_score {
            self.elements.set_attr(e, "score", score);
        }
        for item in kind.optional.iter().filter_map(|key| entry.get(key)) {
            self.elements.set_attr(e, &item.key, item.text()?);
        }
        for (key, attributes) in kind.flags {
            let Some(flag) = entry.get(key) else { continue };
            let is_set = flag.flag()?;
            for (name, value) in attributes.iter().filter(|_| is_set) {
                if entry.get(name).is_some() {
                    let text =
                        format!("{key} stands for {name} = \"{value}\": write only one of them");
                    return Err(Mistake::new(flag.key_place, text));
                }
                self.elements.set_attr(e, name, value);
            }
        }
        Ok(())
    }

    /// Adds the `xml` of an entry. The attribute `naming` has to agree with the entry's key.
    fn entry_in_xml(
        &mut self,
        parent: ElementId,
        entry: &Item,
        naming: &str,
        kinds: &[&str],
    ) -> Read {
        let Some(item) = entry.get("xml") else { return Ok(()) };
        let e = self.xml(parent, item, kinds)?;
        if self.elements.attr(e, naming) == Some(&entry.key) {
            return Ok(());
        }
        Err(self.mistake(e, format!("this element must have {naming}=\"{}\"", entry.key)))
    }

    /// Adds an element of one of these kinds.
    fn xml(&mut self, parent: ElementId, item: &Item, kinds: &[&str]) -> Read<ElementId> {
        let xml =
            Document::parse(item.text()?.as_bytes(), &Limits::default()).map_err(|error| {
                Mistake::new(
                    in_file(item, error.position),
                    format!("{} ({})", error.message(), error.hint()),
                )
            })?;
        let copy = self.elements.copy_from(&xml, xml.root(), parent);
        for (e, original) in self.elements.subtree(copy).zip(xml.subtree(xml.root())) {
            self.places
                .insert(e, xml.position(original).map_or(item.place, |at| in_file(item, at)));
        }
        match self.elements.name(copy) {
            kind if kinds.contains(&kind) => Ok(copy),
            kind => Err(self
                .mistake(copy, format!("this must be <{}>, not <{kind}>", kinds.join("> or <")))),
        }
    }

    fn secrets_in_xml(&mut self, entries: &[Item]) -> Read {
        let elements = &self.elements;
        let all = elements.subtree(elements.root());
        let with_values = all.filter(|e| matches!(elements.name(*e), "nvpair" | "recipient"));
        let by_id = BTreeMap::from_iter(with_values.filter_map(|e| Some((elements.id(e)?, e))));
        for entry in entries {
            let e = by_id.get(entry.key.as_str()).ok_or_else(|| {
                let instead = did_you_mean(&entry.key, by_id.keys().copied()).unwrap_or_default();
                let text =
                    format!("no <nvpair> or <recipient> has the id '{}'{instead}", entry.key);
                Mistake::new(entry.key_place, text)
            })?;
            self.secrets.insert(*e, source(entry)?);
        }
        Ok(())
    }
}

/// Checks that the key of an entry can be an id.
fn check_name(entry: &Item) -> Read {
    if is_attribute_name(&entry.key) {
        return Ok(());
    }
    Err(Mistake::new(entry.key_place, CannotCreate::BadId(entry.key.clone()).to_string()))
}

fn members(entry: &Item) -> Read<&[Item]> {
    let Some(list) = entry.get("members") else { return Ok(&[]) };
    match list.list()? {
        [] => Err(Mistake::new(list.place, "a group needs at least one member")),
        members => Ok(members),
    }
}

/// Checks that a member is a single resource of the file, and in no other group.
fn check_member<'i>(
    member: &'i Item,
    by_name: &BTreeMap<&str, &Item>,
    grouped: &mut BTreeSet<&'i str>,
) -> Read {
    let name = member.text()?;
    let text = match by_name.get(name) {
        None => {
            let instead = did_you_mean(name, by_name.keys().copied()).unwrap_or_default();
            format!("the file has no resource '{name}'{instead}")
        }
        Some(entry)
            if ["members", "clone", "clone-name"].iter().any(|key| entry.get(key).is_some()) =>
        {
            format!("{name} is a group or a clone, so it cannot be a member")
        }
        Some(_) if !grouped.insert(name) => format!("{name} is already a member of a group"),
        Some(_) => return Ok(()),
    };
    Err(Mistake::new(member.place, text))
}

/// Checks that no cluster option is there under both its current and its legacy name.
fn check_spellings(options: &[Item]) -> Read {
    let mut seen = BTreeSet::new();
    let Some(second) = options.iter().find(|item| !seen.insert(option::current_name(&item.key)))
    else {
        return Ok(());
    };
    let text = format!("{} is set twice, under two names", option::current_name(&second.key));
    Err(Mistake::new(second.key_place, text))
}

fn kind_of_constraint(entry: &Item) -> Read<&'static Constraint> {
    if let Some(kind) = CONSTRAINTS.iter().find(|kind| entry.get(kind.kind()).is_some()) {
        return Ok(kind);
    }
    entry.table_of(&Vec::from_iter(BTreeSet::from_iter(
        CONSTRAINTS.iter().flat_map(Constraint::keys),
    )))?;
    let kinds = CONSTRAINTS.map(|kind| kind.kind()).join(", ");
    Err(Mistake::new(entry.key_place, format!("{} needs one of the keys {kinds}", entry.key)))
}

fn source(item: &Item) -> Read<Source> {
    match item.table_of(&keys::names(keys::SOURCE))? {
        [only] if only.key == "env" => Ok(Source::Variable(only.text()?.to_owned())),
        [only] => Ok(Source::File(only.text()?.to_owned())),
        _ => Err(Mistake::new(item.key_place, format!("{} needs either env or file", item.key))),
    }
}

/// The position in the file of a position in a text.
fn in_file(text: &Item, inside: Position) -> Position {
    match text.verbatim {
        Some(start) if inside.line == 1 => {
            Position { column: start.column + inside.column - 1, ..start }
        }
        Some(start) => Position { line: start.line + inside.line - 1, ..inside },
        None => text.place,
    }
}
