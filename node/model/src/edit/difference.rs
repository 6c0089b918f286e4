//! The difference between two configurations, as the objects that differ, and its reversal.
//!
//! An object is a child of a section: an outermost resource, a constraint, a node, a set of options.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, ElementId, Limits};

use super::hold::{self, Purpose};
use super::{is_resource, section, section_or_new};

/// The beginning of the ids with which DRBD's fence handler keeps stale data from being promoted.
pub const DRBD_CONSTRAINT: &str = "drbd-fence-by-handler";
/// The sections that every configuration has, even if they are empty.
const REQUIRED: [&str; 4] = ["crm_config", "nodes", "resources", "constraints"];

/// An object that was added, changed, moved or removed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Difference {
    pub section: String,
    pub(crate) id: String,
    /// The object as XML, if it was there.
    pub(crate) before: Option<String>,
    pub(crate) after: Option<String>,
    /// Its former position in the section, if it has left that.
    position: Option<u32>,
}

/// Objects by section and id, each with its position and its XML.
#[derive(Debug, Default)]
pub(crate) struct Objects(BTreeMap<(String, String), (u32, String)>);

impl Objects {
    pub(crate) fn all(cib: &Document) -> Self {
        let sections =
            cib.child(cib.root(), "configuration").into_iter().flat_map(|all| cib.children(all));
        Self::of(cib, sections.flat_map(|section| (0..).zip(cib.children(section))))
    }

    /// Only the object that contains an element.
    pub(crate) fn around(cib: &Document, element: Option<ElementId>) -> Self {
        let path: Vec<_> = std::iter::successors(element, |e| cib.parent(*e)).collect();
        // Above it are the root, the configuration and a section.
        Self::of(cib, path.into_iter().rev().nth(3).map(|object| (0, object)))
    }

    fn of(cib: &Document, objects: impl IntoIterator<Item = (u32, ElementId)>) -> Self {
        let entry = |(position, object)| {
            let mut text = String::new();
            cib.write_xml(object, &mut text);
            Some((
                (cib.name(cib.parent(object)?).to_owned(), id_of(cib, object).to_owned()),
                (position, text),
            ))
        };
        Self(objects.into_iter().filter_map(entry).collect())
    }

    /// The differences that lead from these objects to others, in the order in which they can be undone.
    pub(crate) fn differences(mut self, mut after: Self) -> Vec<Difference> {
        let orders = self.shared_with(&after).into_iter().zip(after.shared_with(&self));
        let moved: BTreeSet<_> =
            orders.filter(|(was, is)| was != is).map(|(was, _)| was.clone()).collect();
        let keys: BTreeSet<_> = self.0.keys().chain(after.0.keys()).cloned().collect();
        let mut found = Vec::new();
        for key in keys {
            let (position, before) = self.0.remove(&key).unzip();
            let after = after.0.remove(&key).map(|(_, text)| text);
            let position = position.filter(|_| after.is_none() || moved.contains(&key));
            if before != after || position.is_some() {
                found.push(Difference { section: key.0, id: key.1, before, after, position });
            }
        }
        found.sort_by_key(|difference| difference.position);
        found
    }

    /// The keys that the others have, too, in document order.
    fn shared_with(&self, others: &Self) -> Vec<&(String, String)> {
        let mut shared: Vec<_> =
            self.0.iter().filter(|(key, _)| others.0.contains_key(*key)).collect();
        shared.sort_by_key(|((section, _), (position, _))| (section, *position));
        shared.into_iter().map(|(key, _)| key).collect()
    }
}

/// The differences between the configurations of two CIBs.
pub fn between(before: &Document, after: &Document) -> Vec<Difference> {
    Objects::all(before).differences(Objects::all(after))
}

impl Difference {
    /// The object before and after, each as the root of a document.
    pub fn sides(&self) -> [Option<Document>; 2] {
        [&self.before, &self.after]
            .map(|text| Document::parse(text.as_ref()?.as_bytes(), &Limits::default()).ok())
    }

    /// What it does to holds, if it changes nothing else.
    pub(crate) fn of_holds(&self) -> Option<HoldChange> {
        let mut texts = self.before.iter().chain(&self.after);
        if self.before == self.after || !texts.any(|xml| hold::may_be_in(xml)) {
            return None;
        }
        let [(old, old_rest), (new, new_rest)] = self.sides().map(split_holds);
        // Of several new holds, the first one is that of the outermost resource.
        let added = new.into_iter().find(|(xml, ..)| old.iter().all(|(known, ..)| known != xml));
        (old_rest == new_rest).then_some(match added {
            Some((_, purpose, resource)) => HoldChange::Set(purpose, resource),
            None => HoldChange::Released,
        })
    }

    /// Stands for a service that has left the cluster. Its resource was deleted before.
    pub(crate) fn of_release(resource: &str) -> Self {
        let (section, id) = ("status".to_owned(), resource.to_owned());
        Self { section, id, before: None, after: None, position: None }
    }

    /// The resource, if this stands for such a release.
    pub(crate) fn released(&self) -> Option<&str> {
        (self.before.is_none() && self.after.is_none()).then_some(&self.id)
    }

    /// The primitives that a resource had before the change, if this object contained the resource.
    pub(crate) fn former_members(&self, id: &str) -> Option<BTreeSet<String>> {
        self.before.as_ref().filter(|xml| xml.contains(id))?;
        let [Some(before), _] = self.sides() else { return None };
        let resource = before
            .subtree(before.root())
            .find(|e| super::is_resource(&before, *e) && before.id(*e) == Some(id))?;
        Some(super::primitives(&before, resource).into_iter().map(str::to_owned).collect())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.before.iter().chain(&self.after).map(String::len).sum()
    }
}

/// A difference that only concerns holds.
pub(crate) enum HoldChange {
    /// With the id of the resource.
    Set(Purpose, String),
    Released,
}

/// The holds in an object, each as XML with its purpose and its resource; and the XML of the rest.
fn split_holds(object: Option<Document>) -> (Vec<(String, Purpose, String)>, Option<String>) {
    let Some(mut object) = object else { return (Vec::new(), None) };
    let (root, mut holds) = (object.root(), Vec::new());
    let found = Vec::from_iter(object.subtree(root).filter(|e| hold::read(&object, *e).is_some()));
    for e in found {
        let mut xml = String::new();
        object.write_xml(e, &mut xml);
        holds.extend(hold::read(&object, e).map(|(purpose, id)| (xml, purpose, id.to_owned())));
        if e == root {
            return (holds, None);
        }
        object.remove(e);
    }
    (holds, Some(object.to_xml()))
}

/// Undoes the differences of one change. Other changes to the same objects stay, and so do holds and all that agents own.
pub(crate) fn undo(cib: &mut Document, differences: &[Difference]) {
    let sections: BTreeSet<&str> = differences.iter().map(|one| one.section.as_str()).collect();
    for name in sections {
        let parent = section_or_new(cib, name);
        let present: BTreeMap<String, ElementId> =
            cib.children(parent).map(|e| (id_of(cib, e).to_owned(), e)).collect();
        let mut displaced = Vec::new();
        for difference in differences.iter().filter(|one| one.section == name) {
            let sides = difference.sides();
            let [before, after] =
                sides.each_ref().map(|side| side.as_ref().map(|one| (one, one.root())));
            let object = restore(cib, parent, present.get(&difference.id).copied(), before, after);
            displaced.extend(difference.position.zip(object));
        }
        put_back(cib, parent, &displaced);
        if let Some(empty) = section(cib, name)
            .filter(|e| cib.first_child(*e).is_none() && !REQUIRED.contains(&name))
        {
            cib.remove(empty);
        }
    }
}

/// Moves children to their positions, which are ascending.
fn put_back(cib: &mut Document, parent: ElementId, displaced: &[(u32, ElementId)]) {
    let moving: BTreeSet<ElementId> = displaced.iter().map(|(_, e)| *e).collect();
    let staying: Vec<ElementId> = cib.children(parent).filter(|e| !moving.contains(e)).collect();
    for (placed, (position, e)) in displaced.iter().enumerate() {
        match staying.get((*position as usize).saturating_sub(placed)) {
            Some(next) => cib.move_before(*e, *next),
            None => cib.move_to(*e, parent),
        }
    }
}

/// An element in one of the two versions of an object.
type Side<'d> = Option<(&'d Document, ElementId)>;

/// Undoes the change from `before` to `after` in the `present` element. Returns that element, if it exists then.
fn restore(
    cib: &mut Document,
    parent: ElementId,
    present: Option<ElementId>,
    before: Side<'_>,
    after: Side<'_>,
) -> Option<ElementId> {
    let stays = |(document, e)| belongs_to_agent(document, e) || hold::read(document, e).is_some();
    if before.or(after).is_some_and(stays) {
        return present;
    }
    let element = match (present, before, after) {
        (Some(element), ..) => element,
        (None, Some((document, e)), None) => cib.append(parent, document.name(e)),
        (None, ..) => return None,
    };
    restore_children(cib, element, before, after);
    let Some((old, was)) = before else {
        // A set of attributes stays for those that an agent has added to it.
        let is_shared = cib.name(element).ends_with("_attributes")
            || cib.name(element) == "cluster_property_set";
        if is_shared && cib.first_child(element).is_some() {
            return present;
        }
        cib.remove(element);
        return None;
    };
    cib.rename(element, old.name(was));
    for (name, value) in old.attrs(was) {
        if after.and_then(|(new, is)| new.attr(is, name)) != Some(value) {
            cib.set_attr(element, name, value);
        }
    }
    for (name, _) in after.into_iter().flat_map(|(new, is)| new.attrs(is)) {
        if let Some(name) = cib.find_name(name).filter(|_| old.attr(was, name).is_none()) {
            cib.remove_attr(element, name);
        }
    }
    Some(element)
}

fn restore_children(cib: &mut Document, element: ElementId, before: Side<'_>, after: Side<'_>) {
    let present: BTreeMap<_, _> =
        keyed_children(Some((cib, element))).map(|(key, (_, e))| (key, e)).collect();
    let mut added: BTreeMap<_, _> = keyed_children(after).collect();
    let mut order = Vec::new();
    for (key, was) in keyed_children(before) {
        order.extend(restore(
            cib,
            element,
            present.get(&key).copied(),
            Some(was),
            added.remove(&key),
        ));
    }
    for (key, is) in added {
        restore(cib, element, present.get(&key).copied(), None, Some(is));
    }
    // The members of a group stay behind what was added since.
    if let Some(last) = order.last().filter(|last| is_resource(cib, **last)) {
        cib.move_to(*last, element);
    }
    for &[element, next] in order.array_windows().rev() {
        cib.move_before(element, next);
    }
}

/// The children, each with its name, its id, and its number among those for which both are the same.
fn keyed_children(
    side: Side<'_>,
) -> impl Iterator<Item = ((String, String, u32), (&Document, ElementId))> {
    let mut counts = BTreeMap::new();
    let children = side
        .into_iter()
        .flat_map(|(document, e)| document.children(e).map(move |child| (document, child)));
    children.map(move |(document, child)| {
        let (name, id) = (document.name(child), id_of(document, child));
        let count = counts.entry((name, id)).and_modify(|count| *count += 1).or_insert(0);
        ((name.to_owned(), id.to_owned(), *count), (document, child))
    })
}

fn id_of(document: &Document, e: ElementId) -> &str {
    document.id(e).or_else(|| document.attr(e, "id-ref")).unwrap_or_default()
}

/// Whether an element says which copy of some data is current. An old version of it could have stale data promoted.
fn belongs_to_agent(document: &Document, e: ElementId) -> bool {
    id_of(document, e).starts_with(DRBD_CONSTRAINT)
        || document.attr(e, "name").is_some_and(is_promotion_score)
}

pub(crate) fn is_promotion_score(attribute: &str) -> bool {
    attribute.starts_with("master-") && !matches!(attribute, "master-max" | "master-node-max")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(sections: &str) -> Document {
        let text = format!("<cib><configuration>{sections}</configuration></cib>");
        Document::parse(text.as_bytes(), &Limits::default()).unwrap()
    }

    #[test]
    fn any_change_can_be_undone() {
        let versions = [
            "",
            "<primitive id='a'/><primitive id='b' type='x'/><primitive id='c'/>",
            "<primitive id='c'/><primitive id='d'/><primitive id='b'/><primitive id='a'/>",
            "<group id='a'><primitive id='b'/><primitive id='c'/></group>",
            "<group id='a'><meta_attributes id='m'><nvpair id='p'/></meta_attributes><primitive id='c'/><primitive id='b'/></group>",
            "<primitive id='b' type='y'><operations><op id='o'/></operations></primitive>",
        ]
        .map(|resources| cib(&format!("<resources>{resources}</resources>")));
        for (before, after) in
            versions.iter().flat_map(|one| versions.iter().map(move |other| (one, other)))
        {
            let mut present = after.clone();
            undo(&mut present, &between(before, after));
            assert_eq!(present.to_xml(), before.to_xml(), "from {}", after.to_xml());
        }
    }

    #[test]
    fn what_agents_have_written_stays() {
        let with = |pairs: &str, constraints: &str| {
            let set = if pairs.is_empty() {
                ""
            } else {
                &format!("<instance_attributes id='s'>{pairs}</instance_attributes>")
            };
            cib(&format!(
                "<nodes><node id='1'>{set}</node></nodes><constraints>{constraints}</constraints>"
            ))
        };
        let (standby, score) =
            ("<nvpair id='a' name='standby'/>", "<nvpair id='b' name='master-db'/>");
        let (later, drbd) = (
            "<nvpair id='c' name='db-data-status'/>",
            "<rsc_location id='drbd-fence-by-handler-r0'/>",
        );
        let mut present = with(&[standby, score, later].concat(), drbd);
        undo(&mut present, &between(&with("", ""), &with(&[standby, score].concat(), drbd)));
        assert_eq!(present.to_xml(), with(&[score, later].concat(), drbd).to_xml());
    }
}
