//! Keeps or deletes what a CIB has beyond a manifest.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, constrain};

use super::treatment::{Treatment, is_plain_set, is_set, label};
use super::{Merged, Mistake, Unnamed, interventions, tree};

/// Elements with the index `first_new` or a higher one are new. The manifest has the `spared` ones, but leaves them alone.
pub(super) fn sweep(
    merged: &mut Merged,
    unnamed: Unnamed,
    first_new: usize,
    spared: &BTreeSet<ElementId>,
) -> Result<(), Mistake> {
    let before = merged.cib.clone();
    let new = constrain::all(&before).filter(|e| e.index() >= first_new);
    let new_subjects = new.filter_map(|e| subject(&before, e)).collect();
    let resources = merged.named.keys().filter(|e| edit::is_resource(&before, **e));
    let resources = resources.filter_map(|e| before.id(*e)).collect();
    let mut sweep = Sweep {
        cib: &before,
        merged,
        unnamed,
        spared,
        resources,
        new_subjects,
        deleted: BTreeSet::new(),
    };
    let configuration = before.child(before.root(), "configuration");
    for section in configuration.into_iter().flat_map(|e| before.children(e)) {
        before.children(section).try_for_each(|object| sweep.visit(object, Part::Separate))?;
    }
    // A move, for example, cannot outlast its resource.
    let Sweep { merged, deleted, .. } = sweep;
    let is_orphan = |e: &ElementId| {
        !merged.named.contains_key(e)
            && merged.cib.attr(*e, "rsc").is_some_and(|id| deleted.contains(id))
    };
    for orphan in Vec::from_iter(constrain::all(&merged.cib).filter(is_orphan)) {
        merged.cib.remove(orphan);
    }
    Ok(())
}

/// How an element belongs to its parent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// It is an object or a setting of its own, which only pruning deletes.
    Separate,
    /// The parent would mean something else with it, such as a rule with a further expression.
    Integral,
}

type Subject<'c> = (&'c str, BTreeSet<(&'c str, &'c str)>);

/// What a plain constraint is about, apart from its strength.
fn subject(cib: &Document, e: ElementId) -> Option<Subject<'_>> {
    let is_plain = cib.name(e).starts_with("rsc_") && cib.first_child(e).is_none();
    is_plain.then(|| (cib.name(e), constrain::subject(cib, e)))
}

struct Sweep<'s> {
    /// The CIB as it was before the sweep.
    cib: &'s Document,
    merged: &'s mut Merged,
    unnamed: Unnamed,
    spared: &'s BTreeSet<ElementId>,
    /// The ids of the manifest's resources.
    resources: BTreeSet<&'s str>,
    new_subjects: BTreeSet<Subject<'s>>,
    /// The ids of the deleted resources.
    deleted: BTreeSet<&'s str>,
}

impl Sweep<'_> {
    fn visit(&mut self, e: ElementId, part: Part) -> Result<(), Mistake> {
        let cib = self.cib;
        let is_list =
            (is_set(cib, e) || cib.name(e) == "operations") && cib.attr(e, "id-ref").is_none();
        if self.is_named(e) || cib.name(e) == "node" {
            cib.children(e).try_for_each(|child| self.visit(child, part_of(cib, child)))?;
        } else if is_list {
            self.visit_list(e)?;
        } else if Treatment::of(cib, e) != Treatment::Managed {
            self.note_intervention(e);
        } else if self.unnamed == Unnamed::Prune || part == Part::Integral || self.is_superseded(e)
        {
            let resources = cib.subtree(e).filter(|e| edit::is_resource(cib, *e));
            self.deleted.extend(resources.filter_map(|e| cib.id(e)));
            self.merged.cib.remove(e);
        } else {
            self.note_intervention(e);
            self.keep(e)?;
        }
        Ok(())
    }

    /// Notes an element that stays although the manifest lacks it, if it keeps the manifest's resources from running as usual.
    fn note_intervention(&mut self, e: ElementId) {
        let is_of_manifest = self.cib.attr(e, "rsc").is_none_or(|id| self.resources.contains(id));
        if is_of_manifest && !self.spared.contains(&e) {
            self.merged.interventions.extend(interventions::describe(self.cib, e));
        }
    }

    fn is_named(&self, e: ElementId) -> bool {
        self.merged.named.contains_key(&e)
    }

    /// A set or a list of operations goes with its last entry.
    fn visit_list(&mut self, list: ElementId) -> Result<(), Mistake> {
        let cib = self.cib;
        let entries = Vec::from_iter(cib.children(list).filter(|e| cib.name(*e) != "rule"));
        entries.iter().try_for_each(|e| self.visit(*e, Part::Separate))?;
        if !entries.is_empty() && entries.iter().all(|e| self.merged.cib.parent(*e).is_none()) {
            self.merged.cib.remove(list);
        }
        Ok(())
    }

    /// Whether the manifest says the same in another element. If both stayed, the old one would still count.
    fn is_superseded(&self, e: ElementId) -> bool {
        let cib = self.cib;
        let Some(set) = cib.parent(e).filter(|set| is_plain_set(cib, *set)) else {
            return subject(cib, e).is_some_and(|subject| self.new_subjects.contains(&subject));
        };
        let sets =
            cib.parent(set).into_iter().flat_map(|owner| cib.children_named(owner, cib.name(set)));
        let named = sets.filter(|set| self.is_named(*set) && is_plain_set(cib, *set));
        named
            .flat_map(|set| cib.children(set))
            .any(|pair| self.is_named(pair) && cib.attr(pair, "name") == cib.attr(e, "name"))
    }

    fn keep(&mut self, e: ElementId) -> Result<(), Mistake> {
        let cib = self.cib;
        let members = Vec::from_iter(cib.children(e).filter(|e| edit::is_resource(cib, *e)));
        if members.is_empty() && matches!(cib.name(e), "group" | "clone") {
            let text =
                format!("{} would be left without members: --prune deletes it", label(cib, e));
            return Err(Mistake::new(tree::START, text));
        }
        self.merged.kept.push(label(cib, e));
        members.into_iter().try_for_each(|member| self.visit(member, Part::Separate))
    }
}

fn part_of(cib: &Document, e: ElementId) -> Part {
    let is_separate = edit::is_resource(cib, e)
        || is_set(cib, e)
        || matches!(cib.name(e), "nvpair" | "op" | "recipient");
    if is_separate { Part::Separate } else { Part::Integral }
}
