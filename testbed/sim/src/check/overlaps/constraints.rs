//! Reads from a configuration whether one plan would order two actions.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta};

use super::Work;
use crate::excuses::{Excuse, Excuses};

/// An order of the configuration, between an action of one resource and an action of another.
struct Order<'c> {
    first: (&'c str, &'c str),
    then: (&'c str, &'c str),
    is_symmetrical: bool,
    is_mandatory: bool,
}

/// Whether one plan with both actions would have to order them.
pub(super) fn must_wait(
    later: Work<'_>,
    earlier: Work<'_>,
    cib: &Document,
    excuses: &Excuses,
) -> bool {
    if later.resource == earlier.resource {
        let is_ordered = |clone| meta::get(cib, clone, "ordered").is_some_and(edit::is_true);
        return later.task == earlier.task
            && matches!(later.task, "start" | "stop")
            && collective(cib, later).is_some_and(|it| cib.name(it) == "clone" && is_ordered(it));
    }
    // Going down, the dependent service comes first.
    let (first, then) = match later.task {
        "start" | "promote" => (earlier, later),
        "stop" | "demote" => (later, earlier),
        _ => return false,
    };
    let is_together = later.machine == earlier.machine;
    let is_same_instance = first.number.zip(then.number).is_none_or(|(first, then)| first == then);
    if !(is_together && is_same_instance) && are_paired(cib, first, then) {
        return false;
    }
    let mut constraints =
        edit::section(cib, "constraints").into_iter().flat_map(|it| cib.children(it));
    let is_plain = |work: Work<'_>| matches!(work.task, "start" | "stop");
    is_plain(first) && is_plain(then) && precedes_in_group(cib, first.resource, then.resource)
        || constraints.any(|constraint| match cib.name(constraint) {
            "rsc_order" => orders(cib, constraint).iter().any(|it| it.binds(cib, first, then)),
            "rsc_colocation" => {
                later.task == "start"
                    && is_plain(earlier)
                    && is_together
                    && is_colocation(cib, constraint, "-INFINITY", first, then)
                    && !excuses
                        .grant(Excuse::ColocationsContradict, is_contradicted(cib, first, then))
            }
            _ => false,
        })
}

impl Order<'_> {
    fn binds(&self, cib: &Document, first: Work<'_>, then: Work<'_>) -> bool {
        // Whether a task is the ordered one, or undoes it.
        let goes_up = |work: Work<'_>, (id, task)| match (task, work.task) {
            _ if !is_part_of(cib, work, id) => None,
            ("start", "start") | ("promote", "promote") => Some(true),
            ("start", "stop") | ("promote", "demote") => Some(false),
            _ => None,
        };
        match goes_up(first, self.first).zip(goes_up(then, self.then)) {
            None => false,
            Some((true, true)) => true,
            Some((false, false)) => self.is_symmetrical,
            // One instance may stop while a service that needs the clone starts.
            Some(_) => self.is_mandatory && self.is_symmetrical && collective(cib, first).is_none(),
        }
    }
}

/// The orders of a constraint: between its two resources, or within and between its sets.
fn orders(cib: &Document, constraint: ElementId) -> Vec<Order<'_>> {
    let attr = |name| cib.attr(constraint, name);
    let is_on = |element, name| cib.attr(element, name).is_none_or(edit::is_true);
    let first_task = attr("first-action").unwrap_or("start");
    let then_task = attr("then-action").unwrap_or(first_task);
    let mut pairs = Vec::from_iter(
        attr("first")
            .zip(attr("then"))
            .map(|(first, then)| ((first, first_task), (then, then_task))),
    );
    let mut before = Vec::new();
    for set in cib.children_named(constraint, "resource_set") {
        let task = cib.attr(set, "action").unwrap_or("start");
        let members = Vec::from_iter(cib.children(set).filter_map(|it| Some((cib.id(it)?, task))));
        if is_on(set, "sequential") {
            pairs.extend(members.array_windows().map(|&[first, then]| (first, then)));
        }
        pairs.extend(before.iter().flat_map(|first| members.iter().map(|then| (*first, *then))));
        before = if is_on(set, "require-all") { members } else { Vec::new() };
    }
    let is_symmetrical = is_on(constraint, "symmetrical");
    let is_mandatory = attr("kind").map_or(attr("score") != Some("0"), |it| it == "Mandatory");
    let needs_all = is_on(constraint, "require-all") && attr("kind") != Some("Serialize");
    let pairs = pairs.into_iter().filter(|_| needs_all);
    pairs.map(|(first, then)| Order { first, then, is_symmetrical, is_mandatory }).collect()
}

/// Whether another colocation demands that two resources run together. The engine obeys only one of the two.
fn is_contradicted(cib: &Document, one: Work<'_>, other: Work<'_>) -> bool {
    let section = edit::section(cib, "constraints").into_iter();
    let mut colocations = section.flat_map(|it| cib.children_named(it, "rsc_colocation"));
    colocations.any(|it| is_colocation(cib, it, "INFINITY", one, other))
}

fn is_colocation(
    cib: &Document,
    constraint: ElementId,
    score: &str,
    one: Work<'_>,
    other: Work<'_>,
) -> bool {
    let attr = |name| cib.attr(constraint, name);
    let is_about = |work, name| attr(name).is_some_and(|id| is_part_of(cib, work, id));
    attr("score") == Some(score)
        && ["rsc-role", "with-rsc-role"].iter().all(|it| attr(it).is_none_or(|it| it == "Started"))
        && (is_about(one, "rsc") && is_about(other, "with-rsc")
            || is_about(one, "with-rsc") && is_about(other, "rsc"))
}

/// Whether an instance only depends on the one beside it: in a cloned group, in a bundle, or with `interleave=true`.
fn are_paired(cib: &Document, first: Work<'_>, then: Work<'_>) -> bool {
    collective(cib, first).zip(collective(cib, then)).is_some_and(|(first, then)| {
        first == then
            || cib.name(then) == "bundle"
            || meta::get(cib, then, "interleave").is_some_and(edit::is_true)
    })
}

/// The resource of an action, and the groups, clones and bundles around it.
fn with_parents(cib: &Document, work: Work<'_>) -> impl Iterator<Item = ElementId> {
    edit::resource(cib, work.resource).into_iter().flat_map(|it| edit::with_parents(cib, it))
}

fn is_part_of(cib: &Document, work: Work<'_>, id: &str) -> bool {
    with_parents(cib, work).any(|it| cib.id(it) == Some(id))
}

/// The clone or bundle around the resource of an action.
fn collective(cib: &Document, work: Work<'_>) -> Option<ElementId> {
    with_parents(cib, work).find(|it| !matches!(cib.name(*it), "primitive" | "group"))
}

fn precedes_in_group(cib: &Document, first: &str, then: &str) -> bool {
    let group = edit::resource(cib, first).and_then(|it| edit::parent(cib, it));
    group.filter(|it| cib.name(*it) == "group").is_some_and(|group| {
        let mut members = cib.children_named(group, "primitive").filter_map(|it| cib.id(it));
        meta::get(cib, group, "ordered").is_none_or(edit::is_true)
            && members.any(|id| id == first)
            && members.any(|id| id == then)
    })
}
