//! Notes which values the resolve pass reads, so that a verification can name the others.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use super::definition::Definition;
use super::{Attributes, Level, OptionOwner, RESOURCE_OPTIONS, Resource, Variant, traits_of};
use crate::cib::nvset::DEFAULT;
use crate::cib::parse::{Document, ElementId, names};

/// Options that groups and clones only hand down to their primitives.
const OF_PRIMITIVES: [&str; 4] =
    ["allow-migrate", "migration-threshold", "resource-stickiness", "target-role"];

/// Options that make a guest node. They are not inherited.
const OF_GUESTS: [&str; 5] =
    ["remote-node", "remote-addr", "remote-port", "remote-connect-timeout", "remote-allow-migrate"];

/// The meta attributes of a resource that is being built.
pub(super) struct MetaText<'a> {
    values: &'a Attributes,
    /// The names that were asked for, if that is noted.
    asked: Option<RefCell<BTreeSet<&'static str>>>,
}

impl<'a> MetaText<'a> {
    pub(super) fn new(values: &'a Attributes, is_noted: bool) -> Self {
        Self { values, asked: is_noted.then(RefCell::default) }
    }

    pub(super) fn get(&self, name: &'static str) -> Option<&'a str> {
        if let Some(asked) = &self.asked {
            asked.borrow_mut().insert(name);
        }
        self.values.get(name).map(AsRef::as_ref)
    }

    pub(super) fn into_asked(self) -> BTreeSet<&'static str> {
        self.asked.map(RefCell::into_inner).unwrap_or_default()
    }
}

/// What became of a value. If several resources inherit it, the highest fate counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    Unread,
    /// Another `nvpair` always takes precedence; or with `None`, a value that the engine sets itself.
    Overridden(Option<ElementId>),
    Read,
}

/// The fate of each `nvpair` that applies to something.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reads(BTreeMap<ElementId, Fate>);

impl Reads {
    pub(crate) fn fate(&self, pair: ElementId) -> Option<Fate> {
        self.0.get(&pair).copied()
    }

    /// Notes the values in these levels of precedence. The rule of a set may hold at some time.
    pub(crate) fn note(
        &mut self,
        document: &Document,
        levels: &[Level],
        is_asked: impl Fn(&str) -> bool,
    ) {
        let mut winners: BTreeMap<&str, (Option<ElementId>, &str)> = BTreeMap::new();
        for level in levels {
            let sets = match level {
                Level::Sets(sets) => sets,
                Level::Fixed(values) => {
                    for (name, value) in values.iter() {
                        winners.entry(name).or_insert((None, value));
                    }
                    continue;
                }
            };
            for (pair, has_rule) in sets.pairs() {
                let [Some(name), Some(value)] =
                    document.attrs_of(pair, [names::NAME, names::VALUE])
                else {
                    continue;
                };
                let is_reset = value.eq_ignore_ascii_case(DEFAULT);
                let fate = match winners.get(name) {
                    _ if !is_asked(name) => Fate::Unread,
                    Some(&(by, other)) if other != value && !is_reset => Fate::Overridden(by),
                    _ => Fate::Read,
                };
                let known = self.0.entry(pair).or_insert(fate);
                *known = fate.max(*known);
                if is_reset {
                    winners.remove(name);
                } else if !has_rule {
                    winners.entry(name).or_insert((Some(pair), value));
                }
            }
        }
    }

    /// Notes what a resource has read: the options that were asked for while it was built, and those of later passes.
    pub(super) fn note_resource(
        &mut self,
        document: &Document,
        (definition, resource): (&Definition, &Resource),
        (is_outermost, in_clone): (bool, bool),
        mut asked: BTreeSet<&'static str>,
    ) {
        asked.retain(|name| counts(name, resource, document));
        asked.extend(of_later_passes(resource, is_outermost));
        let levels = &definition.meta_levels;
        self.note(document, levels, |name| asked.contains(name));
        let Some(agent) = resource.agent() else { return };
        if !in_clone && resource.meta_text.contains_key("remote-node") {
            self.note_guest(document, levels.first());
        }
        let has_parameters = traits_of(&agent.class).parameters;
        self.note(document, &definition.parameter_levels, |_| has_parameters);
    }

    /// The options of a guest node are read without regard to the precedence of their sets.
    fn note_guest(&mut self, document: &Document, own: Option<&Level>) {
        let Some(Level::Sets(sets)) = own else { return };
        let is_of_guest = |pair: &ElementId| {
            document.attr_by(*pair, names::NAME).is_some_and(|name| OF_GUESTS.contains(&name))
        };
        let pairs = sets.pairs().map(|(pair, _)| pair).filter(is_of_guest);
        self.0.extend(pairs.map(|pair| (pair, Fate::Read)));
    }
}

/// Whether an option that every resource is asked for means something for this one. That it is asked for only shows that
/// it is stored in [`Resource::meta`], and not that a later pass looks there.
fn counts(name: &str, resource: &Resource, document: &Document) -> bool {
    if name == "notify" {
        // The primitive of a bundle sets it for the clone that the bundle makes.
        let parent = resource.element.and_then(|element| document.parent(element));
        return matches!(resource.variant, Variant::Clone(_))
            || parent.is_some_and(|parent| document.name(parent) == "bundle");
    }
    let option = RESOURCE_OPTIONS.iter().find(|option| option.has_name(name));
    if option.is_some_and(|option| option.owner == OptionOwner::Clone) {
        return matches!(resource.variant, Variant::Clone(_));
    }
    resource.agent().is_some() || !OF_PRIMITIVES.contains(&name)
}

/// The options that are looked up in [`Resource::meta_text`] after the resource has been built.
fn of_later_passes(resource: &Resource, is_outermost: bool) -> impl Iterator<Item = &'static str> {
    let is_monitored = resource
        .operations
        .iter()
        .any(|op| op.enabled && op.name == "monitor" && op.interval_ms > 0);
    let is_checked = resource.meta_text.contains_key("lockstep-health-check");
    let all = [
        ("allow-unhealthy-nodes", is_outermost),
        ("container", true),
        ("container-attribute-target", true),
        ("interleave", matches!(resource.variant, Variant::Bundle(_))),
        ("lockstep-cuts-power", resource.fence_device),
        ("lockstep-exact-status", resource.fence_device),
        ("lockstep-expendable", true),
        ("lockstep-health-check", is_monitored),
        ("lockstep-health-failures", is_checked),
        ("lockstep-health-interval", is_checked),
        ("lockstep-health-timeout", is_checked),
        ("lockstep-health-warm-up", is_checked),
        ("lockstep-kill", resource.agent().is_some()),
        ("lockstep-protected", true),
        ("lockstep-watch", resource.agent().is_some()),
        ("provides", true),
    ];
    all.into_iter().filter_map(|(name, is_read)| is_read.then_some(name))
}
