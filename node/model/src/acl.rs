//! Access control for the configuration, with the meaning that Pacemaker gives it.
//!
//! The section `acls` is in force while `enable-acl` is true. It assigns roles to users and groups. Each permission of
//! a role covers the elements that an XPath selects and everything inside them, unless another permission overrides it.
//! [`Rights`] are a function of documents. The API and the tools that work on files apply them.
//!
//! A machine without a controller is always restricted. It has the rights that its agents need, and ACLs can add more.

mod commands;
mod needs;
pub mod outline;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::{Document, ElementId, Name};
use lockstep_engine::{patch, places};

use self::needs::Needs;
use crate::cluster::status;
use crate::{checks, edit};

pub use lockstep_base::account::{Person, is_privileged};
pub use lockstep_engine::xpath::select;
pub use needs::is_own_attribute;

/// Elements whose id alone has a meaning, because it refers to another element.
const REFERENCES: [&str; 3] = ["resource_ref", "obj_ref", "role"];

/// The permissions of a person or a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rights {
    name: String,
    permissions: Vec<Permission>,
    /// What a machine may do besides; `None` for a person.
    needs: Option<Needs>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Permission {
    kind: AccessKind,
    path: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum AccessKind {
    Read,
    Write,
    Deny,
}

/// The kinds of access to an element that a person has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Access {
    pub read: bool,
    pub write: bool,
}

/// The ACLs refuse an action.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the ACLs do not let '{who}' {what}")]
pub struct Denied {
    who: String,
    what: String,
    /// How to get the right.
    pub hint: &'static str,
}

/// Whether the configuration enables ACLs.
#[must_use]
pub fn are_in_force(cib: &Document) -> bool {
    status::option(cib, "enable-acl").is_some_and(edit::is_true)
}

/// The group whose members may use Pacemaker.
pub const CLIENT_GROUP: &str = "haclient";

/// Whether the members of [`CLIENT_GROUP`] may do everything, as under Pacemaker without ACLs.
pub fn trusts_client_group(cib: &Document) -> bool {
    status::option(cib, "trust-haclient").is_some_and(edit::is_true) && !are_in_force(cib)
}

impl Rights {
    /// The rights of a person; `None` while ACLs are not in force.
    #[must_use]
    pub fn of(cib: &Document, person: &Person) -> Option<Self> {
        if !are_in_force(cib) {
            return None;
        }
        let all = edit::section(cib, "acls").into_iter();
        let all: Vec<ElementId> = all.flat_map(|acls| cib.children(acls)).collect();
        let is_meant = |e: &ElementId| {
            let name = cib.attr(*e, "name").or(cib.id(*e)).unwrap_or_default();
            match cib.name(*e) {
                "acl_target" => name == person.name,
                "acl_group" => person.groups.iter().any(|group| group == name),
                _ => false,
            }
        };
        let roles =
            all.iter().copied().filter(is_meant).flat_map(|e| cib.children_named(e, "role"));
        let roles: BTreeSet<&str> = roles.filter_map(|role| cib.id(role)).collect();
        let is_role = |e: &ElementId| {
            cib.name(*e) == "acl_role" && cib.id(*e).is_some_and(|id| roles.contains(id))
        };
        let given = all.iter().copied().filter(is_role);
        let given = given.flat_map(|role| cib.children_named(role, "acl_permission"));
        Some(Self {
            name: person.name.clone(),
            permissions: given.filter_map(|e| Permission::read(cib, e)).collect(),
            needs: None,
        })
    }

    /// The rights of a machine without a controller, on which these services may run. For ACLs, it is a user with its
    /// node's name.
    #[must_use]
    pub fn of_machine(cib: &Document, node: &str, services: &BTreeSet<String>) -> Self {
        let granted = Self::of(cib, &Person { name: node.to_owned(), groups: Vec::new() });
        Self {
            name: node.to_owned(),
            permissions: granted.map(|granted| granted.permissions).unwrap_or_default(),
            needs: Some(Needs::of(cib, node, services)),
        }
    }

    /// Whether the user may write the whole document, and so could get any other right.
    #[must_use]
    pub fn write_all(&self, cib: &Document) -> bool {
        let of_root = || self.selected(cib)?.remove(&cib.root());
        self.see_all(cib) && of_root().is_some_and(|kinds| kinds.contains(&AccessKind::Write))
    }

    /// Whether the user may read the whole document, and so its earlier versions. A `deny` that selects nothing now may
    /// select something in those.
    #[must_use]
    pub fn see_all(&self, cib: &Document) -> bool {
        self.permissions.iter().all(|permission| permission.kind != AccessKind::Deny)
            && self.selected(cib).is_some_and(|own| own.contains_key(&cib.root()))
    }

    /// Whether the user has any permission to write.
    fn write_anything(&self) -> bool {
        self.needs.is_some()
            || self.permissions.iter().any(|permission| permission.kind == AccessKind::Write)
    }

    /// Whether the user may write the whole status section.
    #[must_use]
    pub fn write_status(&self, cib: &Document) -> bool {
        let access = self.access(cib);
        let status = cib.child(cib.root(), "status");
        let mut all = status.into_iter().flat_map(|status| cib.subtree(status));
        status.is_some() && all.all(|e| access.get(&e).is_some_and(|access| access.write))
    }

    /// The part of a document that the user may read, or `None` if that is nothing. A hidden element with a visible
    /// descendant keeps only its id. The results of checks quote parameters, so the user needs the whole resource for them.
    /// A machine also gets the outline, with what agents read beyond it.
    #[must_use]
    pub fn view(&self, cib: &Document) -> Option<Document> {
        let access = self.by_index(cib)?;
        let is_read = |e| needs::is_read(cib, e);
        let outlined = self.needs.as_ref().map(|_| outline::elements(cib, is_read));
        let private = outline::private_attributes(cib);
        let mut view = cib.clone();
        let mut holds_shown = vec![false; cib.element_count()];
        let all: Vec<ElementId> = cib.subtree(cib.root()).collect();
        // Elements come before those within them: so go backwards.
        for e in all.into_iter().rev() {
            let may_read = access[e.index()].read;
            let is_outlined = outlined.as_ref().is_some_and(|all| all[e.index()]);
            if !may_read && !is_outlined && !holds_shown[e.index()] {
                if e == cib.root() {
                    return None;
                }
                view.remove(e);
                continue;
            }
            holds_shown[cib.parent(e).unwrap_or(e).index()] = true;
            if !may_read {
                let is_hidden = |name: &Name| {
                    if is_outlined { private.contains(name) } else { cib.name_text(*name) != "id" }
                };
                for name in cib.attrs_by(e).map(|(name, _)| name).filter(is_hidden) {
                    view.remove_attr(e, name);
                }
            }
        }
        let is_readable = |top: &ElementId| cib.subtree(*top).all(|e| access[e.index()].read);
        if !is_readable(&cib.root()) {
            let primitives = cib.subtree(cib.root()).filter(|e| cib.name(*e) == "primitive");
            let readable = primitives.filter(is_readable).filter_map(|e| cib.id(e)).collect();
            checks::restrict(&mut view, &readable);
        }
        Some(view)
    }

    /// The configuration after the user has replaced their view of it with `given`.
    ///
    /// # Errors
    /// If that changes anything that they may not change.
    pub fn merge(&self, cib: &Document, given: &Document) -> Result<Document, Denied> {
        let mut present = cib.clone();
        without_status(&mut present);
        let Some(view) = self.view(&present) else {
            return Err(self.denied("see the configuration"));
        };
        let mut given = given.clone();
        without_status(&mut given);
        // Counters and the like are the cluster's.
        let root = given.root();
        let names: Vec<_> = given.attrs_by(root).map(|(name, _)| name).collect();
        for name in names {
            given.remove_attr(root, name);
        }
        for (name, value) in view.attrs(view.root()) {
            given.set_attr(root, name, value);
        }
        self.apply(&present, &view, &given)
    }

    /// As [`merge`](Self::merge), for a whole document with its status.
    ///
    /// # Errors
    /// If that changes anything that they may not change.
    pub fn merge_all(&self, cib: &Document, given: &Document) -> Result<Document, Denied> {
        let Some(view) = self.view(cib) else {
            return Err(self.denied("see the configuration"));
        };
        let attributes = |cib: &Document| {
            let attributes = cib.attrs(cib.root()).map(|(n, v)| (n.to_owned(), v.to_owned()));
            attributes.collect::<BTreeMap<String, String>>()
        };
        let may_count = self.access(cib).get(&cib.root()).is_some_and(|access| access.write);
        if !may_count && attributes(&view) != attributes(given) {
            return Err(self.denied("change attributes of the CIB"));
        }
        self.apply(cib, &view, given)
    }

    /// Applies the difference between `view` and `given` to the full document.
    fn apply(&self, cib: &Document, view: &Document, given: &Document) -> Result<Document, Denied> {
        let mut merged = cib.clone();
        if let Some(difference) = patch::make(view, given)
            && patch::apply(&mut merged, &difference).is_err()
        {
            return Err(self.denied("change what they do not see"));
        }
        self.permit(cib, &merged)?;
        Ok(merged)
    }

    /// Checks a change from one document to another.
    ///
    /// # Errors
    /// If the user lacks the right; names the first such element.
    pub fn permit(&self, before: &Document, after: &Document) -> Result<(), Denied> {
        let old = self.protected(before);
        let places: BTreeSet<&str> = old.iter().map(|one| one.place.as_str()).collect();
        let mut new = self.protected(after);
        // Elements may be added that only hold what the user may write. An empty one can have a meaning.
        new.retain(|one| !one.is_scaffolding || places.contains(one.place.as_str()));
        let is_same = |(one, other): &(&Protected, &Protected)| {
            one.place == other.place && one.attributes == other.attributes
        };
        let same = old.iter().zip(&new).take_while(is_same).count();
        let (what, changed) = match (old.get(same), new.get(same)) {
            (None, None) => return Ok(()),
            (_, Some(new)) if !places.contains(new.place.as_str()) => ("add", new),
            (Some(old), _) => ("change", old),
            (None, Some(new)) => ("add", new),
        };
        Err(self.denied(&format!("{what} {}", changed.place)))
    }

    /// The error for a refused action.
    #[must_use]
    pub fn denied(&self, what: &str) -> Denied {
        let hint = if self.needs.is_some() {
            "a machine without a controller may only do what agents need: root can grant its node more in `acls` of the \
             configuration, with `enable-acl`"
        } else {
            "`enable-acl` is on: root can change the permissions in `acls` of the configuration"
        };
        Denied { who: self.name.clone(), what: what.to_owned(), hint }
    }

    /// Elements that the person may not change, in the order of the document. Attributes of the
    /// root are the cluster's own.
    fn protected(&self, cib: &Document) -> Vec<Protected> {
        let access = self.access(cib);
        let mut places: BTreeMap<ElementId, String> = BTreeMap::new();
        let mut holders = BTreeSet::new();
        for (e, _) in access.iter().filter(|(_, access)| access.write) {
            let mut above = std::iter::successors(cib.parent(*e), |e| cib.parent(*e));
            while above.next().is_some_and(|holder| holders.insert(holder)) {}
        }
        let mut found = Vec::new();
        for e in cib.descendants(cib.root()) {
            let above = cib.parent(e).and_then(|parent| places.get(&parent));
            let id = cib.id(e).map(|id| format!("[@id='{id}']"));
            let place = format!(
                "{}/{}{}",
                above.map_or("", String::as_str),
                cib.name(e),
                id.unwrap_or_default()
            );
            if !access.get(&e).is_some_and(|access| access.write) {
                let mut attributes: Vec<_> = cib.attrs(e).collect();
                attributes.sort_unstable();
                let only_id = attributes.iter().all(|(name, _)| *name == "id");
                let attributes = attributes.into_iter();
                found.push(Protected {
                    is_scaffolding: only_id
                        && holders.contains(&e)
                        && !REFERENCES.contains(&cib.name(e))
                        && !place.contains("/acls/"),
                    place: place.clone(),
                    attributes: attributes.map(|(n, v)| (n.to_owned(), v.to_owned())).collect(),
                });
            }
            places.insert(e, place);
        }
        found
    }

    /// The access to each element: by its own permissions, or else by those of the elements above
    /// it.
    #[must_use]
    pub fn access(&self, cib: &Document) -> BTreeMap<ElementId, Access> {
        let Some(all) = self.by_index(cib) else {
            return BTreeMap::new();
        };
        let access = |e: ElementId| {
            let is_needed = self.needs.as_ref().is_some_and(|needs| needs.may_write(cib, e));
            if is_needed { Access { read: true, write: true } } else { all[e.index()] }
        };
        cib.subtree(cib.root()).map(|e| (e, access(e))).collect()
    }

    /// The elements that permissions name. `None` hides the whole document.
    fn selected(&self, cib: &Document) -> Option<BTreeMap<ElementId, BTreeSet<AccessKind>>> {
        let mut own: BTreeMap<ElementId, BTreeSet<AccessKind>> = BTreeMap::new();
        for Permission { kind, path } in &self.permissions {
            match select(cib, path) {
                Ok(found) => {
                    for e in found {
                        own.entry(e).or_default().insert(*kind);
                    }
                }
                // It is unknown which elements this permission hides, so hide all of them.
                Err(_) if *kind == AccessKind::Deny => return None,
                Err(_) => {}
            }
        }
        Some(own)
    }

    /// The access that the permissions give to each element, at the element's index.
    fn by_index(&self, cib: &Document) -> Option<Vec<Access>> {
        let own = self.selected(cib)?;
        let mut all = vec![Access::default(); cib.element_count()];
        for e in cib.subtree(cib.root()) {
            let above = cib.parent(e).map(|parent| all[parent.index()]).unwrap_or_default();
            let has = |kind| own.get(&e).is_some_and(|kinds| kinds.contains(&kind));
            all[e.index()] = if has(AccessKind::Deny) {
                Access::default()
            } else {
                Access {
                    read: above.read || has(AccessKind::Read) || has(AccessKind::Write),
                    write: above.write || has(AccessKind::Write),
                }
            };
        }
        Some(all)
    }
}

/// An element that the user may not change.
struct Protected {
    place: String,
    attributes: Vec<(String, String)>,
    /// The element has no attribute but its id, and holds something that the user may write.
    is_scaffolding: bool,
}

impl Permission {
    fn read(cib: &Document, e: ElementId) -> Option<Self> {
        let kind = match cib.attr(e, "kind")? {
            "read" => AccessKind::Read,
            "write" => AccessKind::Write,
            "deny" => AccessKind::Deny,
            _ => return None,
        };
        let part = |name| cib.attr(e, name);
        let path = match (part("xpath"), part("reference"), part("object-type")) {
            // The document node stands for its root element.
            (Some("/"), ..) => "/*".to_owned(),
            (Some(path), ..) => path.to_owned(),
            (None, Some(id), _) => format!("//*[@id='{id}']"),
            (None, None, Some(element)) => match part("attribute") {
                Some(attribute) => format!("//{element}[@{attribute}]"),
                None => format!("//{element}"),
            },
            (None, None, None) => return None,
        };
        Some(Self { kind, path })
    }
}

fn without_status(cib: &mut Document) {
    let root = cib.root();
    places::remove_children(cib, root, "status");
}
