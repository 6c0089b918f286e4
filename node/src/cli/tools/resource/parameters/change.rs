//! Finds the resources whose parameter a command changes, and changes it there.
//!
//! Options may be set on a clone or group and on what it contains, where they count more. So Pacemaker changes them where
//! they are already set, and on the clone if they are new. With `--force` only the named resource is changed.

use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::Score;
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Search;

use super::super::super::answer::Answer;
use super::super::super::pairs::several;
use super::super::{Args, Failure};

/// What is done, in the words of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verb {
    Update,
    Delete,
}

impl Verb {
    fn text(self) -> &'static str {
        match self {
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

/// A parameter that was set.
pub(super) struct Setting {
    element: String,
    resource: String,
    sets: String,
    set: String,
    pair: String,
    name: String,
    value: String,
}

impl Setting {
    pub(super) fn write(&self, answer: &mut Answer) {
        answer.within(&self.element, &[("id", &self.resource)], |answer| {
            answer.within(&self.sets, &[("id", &self.set)], |answer| {
                let attributes = [("id", &self.pair), ("value", &self.value), ("name", &self.name)];
                answer.element("nvpair", &attributes.map(|(name, value)| (name, value.as_str())));
            });
        });
    }
}

/// A change of a parameter.
pub(super) struct Change<'a> {
    all: &'a Args,
    wanted: Search<'a>,
    verb: Verb,
    /// What is said about it.
    pub(super) text: String,
    pub(super) settings: Vec<Setting>,
    /// Resources that were changed.
    done: Vec<ElementId>,
}

/// The pairs in the sets of a resource itself, not of those in it.
pub(super) fn own_pairs(cib: &Document, of: ElementId, wanted: Search<'_>) -> Vec<ElementId> {
    let mut found = wanted.find(cib, of);
    found.retain(|pair| {
        let mut above = std::iter::successors(Some(*pair), |e| cib.parent(*e));
        let set = above.find(|e| cib.parent(*e) == Some(of));
        set.is_some_and(|set| wanted.sets == Some(cib.name(set)))
    });
    found
}

fn id(cib: &Document, e: ElementId) -> &str {
    cib.id(e).unwrap_or_default()
}

fn is_clone(cib: &Document, e: ElementId) -> bool {
    ["clone", "master"].contains(&cib.name(e))
}

impl<'a> Change<'a> {
    pub(super) fn new(all: &'a Args, wanted: Search<'a>, verb: Verb) -> Self {
        let (text, settings, done) = (String::new(), Vec::new(), Vec::new());
        Self { all, wanted, verb, text, settings, done }
    }

    fn name(&self) -> &'a str {
        self.wanted.name.unwrap_or_default()
    }

    /// Sets the parameter, with `--recursive` also on the resources that are placed with this one.
    pub(super) fn set(
        &mut self,
        cib: &mut Document,
        of: ElementId,
        value: &str,
    ) -> Result<(), Failure> {
        self.check(cib, of)?;
        for resource in self.targets(cib, of) {
            let found = own_pairs(cib, resource, self.wanted);
            if found.len() > 1 {
                self.text += &several(cib, &found, self.name());
                let message =
                    "Please choose from one of the matches below and supply the 'id' with --nvpair";
                return Err(Failure::new(Exit::Multiple, format!("{message}\n{}", self.text)));
            }
            self.done.push(resource);
            self.set_one(cib, resource, found.first().copied(), value);
        }
        if !self.all.lists.recursive || !self.all.parameters.meta {
            return Ok(());
        }
        for dependent in placed_with(cib, of) {
            if !self.done.contains(&dependent) {
                self.wanted = Search { set: None, id: None, ..self.wanted };
                self.set(cib, dependent, value)?;
            }
        }
        Ok(())
    }

    fn set_one(
        &mut self,
        cib: &mut Document,
        resource: ElementId,
        found: Option<ElementId>,
        value: &str,
    ) {
        let (name, sets) = (self.name(), self.wanted.sets.unwrap_or_default());
        let own_id = id(cib, resource).to_owned();
        let pair = self.wanted.set(cib, resource, found, value, &format!("{own_id}-{sets}"));
        let set = cib.parent(pair).map_or("", |set| id(cib, set)).to_owned();
        let pair = id(cib, pair).to_owned();
        let new_set = if found.is_none() { format!(" set={set}") } else { String::new() };
        self.text +=
            &format!("Set '{own_id}' option: id={pair}{new_set} name={name} value={value}\n");
        self.settings.push(Setting {
            element: cib.name(resource).to_owned(),
            resource: own_id,
            sets: sets.to_owned(),
            set,
            pair,
            name: name.to_owned(),
            value: value.to_owned(),
        });
    }

    /// Removes the parameter, wherever it is set.
    pub(super) fn delete(&mut self, cib: &mut Document, of: ElementId) -> Result<(), Failure> {
        self.check(cib, of)?;
        for resource in self.targets(cib, of) {
            let found = own_pairs(cib, resource, self.wanted);
            let [pair] = found[..] else {
                self.text += &several(cib, &found, self.name());
                continue;
            };
            let (resource, pair_id) = (id(cib, resource), id(cib, pair));
            let set = self.wanted.set.map_or_else(String::new, |set| format!(" set={set}"));
            self.text +=
                &format!("Deleted '{resource}' option: id={pair_id}{set} name={}\n", self.name());
            cib.remove(pair);
        }
        Ok(())
    }

    /// Names other places where the parameter is set. Refuses a new parameter with the name of an option.
    fn check(&mut self, cib: &Document, of: ElementId) -> Result<(), Failure> {
        if self.wanted.id.is_some() || self.all.force {
            return Ok(());
        }
        let whole = edit::with_parents(cib, of).last().unwrap_or(of);
        let anywhere = Search { name: self.wanted.name, ..Search::default() };
        self.text += &several(cib, &anywhere.find(cib, whole), self.name());
        if self.wanted.sets != Some("instance_attributes") || self.verb == Verb::Delete {
            return Ok(());
        }
        let options = Search { sets: Some("meta_attributes"), ..anywhere };
        let Some(option) = own_pairs(cib, whole, options).first().copied() else {
            return Ok(());
        };
        let (whole, option, name) = (id(cib, whole), id(cib, option), self.name());
        let message = format!(
            "WARNING: There is already a meta attribute for '{whole}' called '{name}' (id={option})\n         \
             Delete '{option}' first or use the force option to override"
        );
        Err(Failure::new(Exit::Multiple, message))
    }

    /// The resources to change, those in a group before the group.
    fn targets(&mut self, cib: &Document, of: ElementId) -> Vec<ElementId> {
        let is_inherited = match self.verb {
            Verb::Update => self.wanted.sets != Some("instance_attributes"),
            Verb::Delete => self.wanted.sets == Some("meta_attributes"),
        };
        if self.all.force || !is_inherited {
            return vec![of];
        }
        let has = |e: ElementId| own_pairs(cib, e, self.wanted).len() == 1;
        let inside = || cib.children(of).filter(|e| edit::is_resource(cib, *e));
        let (verb, name) = (self.verb.text(), self.name());
        if let Some(clone) = edit::parent(cib, of).filter(|parent| is_clone(cib, *parent)) {
            if has(of) {
                return vec![of];
            }
            let (clone_id, own) = (id(cib, clone), id(cib, of));
            self.text +=
                &format!("Performing {verb} of '{name}' on '{clone_id}', the parent of '{own}'\n");
            return vec![clone];
        }
        if is_clone(cib, of) {
            let child = inside().find(|e| cib.name(*e) == "primitive" && has(*e));
            let Some(child) = child else {
                return vec![of];
            };
            let (own, child_id) = (id(cib, of), id(cib, child));
            self.text += &format!(
                "A value for '{name}' already exists in child '{child_id}', performing {verb} on that instead of '{own}'\n"
            );
            return vec![child];
        }
        let mut targets: Vec<_> = inside().filter(|e| has(*e)).collect();
        targets.push(of);
        if self.wanted.set.is_some() || self.wanted.id.is_some() {
            targets.drain(..targets.len() - 1);
        }
        targets
    }
}

/// The resources that prefer to be where this one is.
fn placed_with(cib: &Document, of: ElementId) -> Vec<ElementId> {
    let constraints = edit::section(cib, "constraints").into_iter();
    let all = constraints.flat_map(|section| cib.children_named(section, "rsc_colocation"));
    let own = all.filter(|e| {
        let score = cib.attr(*e, "score").and_then(Score::parse);
        cib.attr(*e, "with-rsc") == cib.id(of) && score.is_none_or(|score| score.value() > 0)
    });
    let mut dependents: Vec<_> =
        own.filter_map(|e| edit::resource(cib, cib.attr(e, "rsc")?)).collect();
    dependents.sort_by_key(|e| id(cib, *e).to_owned());
    dependents
}
