//! The direct relations between services, read from the configuration.
//!
//! A service is a top-level resource with all that it contains. Roles and most details of constraints are ignored,
//! so this finds more relations than the engine obeys, and never fewer.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::task::Task;
use lockstep_engine::value::{Score, boolean};

use super::nodes;
use crate::cluster::plan::action::{is_on_connection, is_probe, meta, resource};

/// The id of a top-level resource.
pub(in crate::cluster) type Service<'a> = &'a str;

/// Stands for all resources that are no longer configured. Their constraints are gone, too.
pub(super) const REMOVED: Service<'static> = "";

/// The kind of a relation, as seen from one of its services.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::cluster) enum Bond {
    /// An order, a container, the connection to a node, or a possible renaming.
    Order,
    /// An order after a clone with which the service also has to run. Instances on other nodes are of no use to it.
    Supply,
    /// A mandatory colocation, together or apart.
    Node,
    /// The same by a node attribute.
    Attribute,
    /// An optional colocation.
    Preference,
}

impl Bond {
    pub(in crate::cluster) const MANDATORY: [Self; 4] =
        [Self::Order, Self::Supply, Self::Node, Self::Attribute];
    pub(super) const ALL: [Self; 5] =
        [Self::Order, Self::Supply, Self::Node, Self::Attribute, Self::Preference];
}

/// Services that a constraint names together: a set, a tag, a template, or a single one.
#[derive(Default, PartialEq)]
struct Side<'a> {
    members: Vec<Service<'a>>,
    /// The sides whose members are related to these.
    faces: Vec<(usize, Bond)>,
}

/// The relations of a configuration. Two sides with a thousand members each take no more room than their members.
#[derive(Default, PartialEq)]
pub(in crate::cluster) struct Relations<'a> {
    /// The service of each configured resource.
    services: BTreeMap<&'a str, Service<'a>>,
    bundles: BTreeSet<Service<'a>>,
    clones: BTreeSet<Service<'a>>,
    /// The services that may need capacity.
    sized: BTreeSet<Service<'a>>,
    /// The resources that each tag and template stands for.
    aliases: BTreeMap<&'a str, Vec<&'a str>>,
    /// Primitives and groups, each with a clone beside which it has to run.
    hosted: BTreeSet<(Service<'a>, Service<'a>)>,
    sides: Vec<Side<'a>>,
    sides_of: BTreeMap<Service<'a>, Vec<usize>>,
}

/// The sides whose members a search has already found.
#[derive(Default)]
pub(in crate::cluster) struct Visited(BTreeSet<(usize, Bond)>);

impl<'a> Relations<'a> {
    /// The relations in a configuration, and those that only its actions show.
    pub(in crate::cluster) fn new(
        cib: &'a Document,
        actions: impl Iterator<Item = &'a GraphAction>,
    ) -> Self {
        let mut relations = Self::default();
        let section = |name| {
            let section = places::section(cib, &["configuration", name]);
            section.into_iter().flat_map(|section| cib.children(section))
        };
        section("resources").for_each(|top| relations.read_service(cib, top));
        for tag in section("tags") {
            let members = cib.children(tag).filter_map(|member| cib.id(member));
            relations.aliases.entry(cib.id(tag).unwrap_or_default()).or_default().extend(members);
        }
        let sets = section("constraints").flat_map(|constraint| cib.children(constraint));
        let sets = sets.filter_map(|set| Some((cib.id(set)?, set))).collect();
        section("constraints").for_each(|one| relations.read_hosting(cib, one));
        section("constraints").for_each(|one| relations.read_constraint(cib, one, &sets));
        relations.read_actions(actions);
        relations
    }

    /// The service that an action changes or observes. An ordering point has none.
    pub(super) fn service_of(&self, action: &'a GraphAction) -> Option<Service<'a>> {
        if action.to_task() == Task::Fence {
            // The fencing of a remote node or a guest also ends its connection.
            let node = action.node.as_ref()?.name.as_str();
            let is_guest = action.kind == GraphActionKind::Pseudo;
            return self.configured(node).or(is_guest.then_some(node));
        }
        let id = resource(action).filter(|_| action.kind != GraphActionKind::Pseudo)?;
        Some(self.configured(id).unwrap_or(if is_on_connection(action) { id } else { REMOVED }))
    }

    /// The resources, tags and templates that stand for a part of these services.
    pub(super) fn names_of(
        &self,
        services: &BTreeSet<Service<'a>>,
    ) -> impl Iterator<Item = &'a str> {
        let names = self.services.keys().chain(self.aliases.keys()).copied();
        names.filter(|name| self.resolve([*name]).iter().any(|service| services.contains(service)))
    }

    pub(super) fn is_clone(&self, service: Service<'_>) -> bool {
        self.clones.contains(service)
    }

    pub(super) fn needs_capacity(&self, service: Service<'_>) -> bool {
        self.sized.contains(service)
    }

    /// The services that one of these bonds relates to this one, without those that the same search has found through
    /// the same side.
    pub(in crate::cluster) fn neighbours(
        &self,
        of: Service<'_>,
        bonds: &[Bond],
        visited: &mut Visited,
    ) -> Vec<Service<'a>> {
        let sides = self.sides_of.get(of).into_iter().flatten();
        let faced = sides.flat_map(|side| &self.sides[*side].faces);
        let new = faced.filter(|face| bonds.contains(&face.1) && visited.0.insert(**face));
        new.flat_map(|(side, _)| &self.sides[*side].members).copied().collect()
    }

    /// The resources of a bundle are not in the configuration. Their ids begin with that of the bundle.
    pub(in crate::cluster) fn configured(&self, id: &str) -> Option<Service<'a>> {
        let mut prefixes = id.rmatch_indices('-').map(|(at, _)| &id[..at]);
        let service = self.services.get(id);
        service.or_else(|| prefixes.find_map(|prefix| self.bundles.get(prefix))).copied()
    }

    /// The same. The connection to a guest is not configured either, and is a service of its own.
    fn named(&self, id: &'a str) -> Service<'a> {
        let id = id.split_once(':').map_or(id, |(id, _)| id);
        self.configured(id).unwrap_or(id)
    }

    fn read_service(&mut self, cib: &'a Document, top: ElementId) {
        let Some(service) = cib.id(top) else { return };
        for element in cib.subtree(top) {
            match (cib.name(element), cib.id(element)) {
                ("primitive" | "group" | "clone" | "master" | "bundle", Some(id)) => {
                    self.services.insert(id, service);
                    if let Some(template) = cib.attr(element, "template") {
                        self.aliases.entry(template).or_default().push(id);
                        self.sized.insert(service);
                    }
                }
                ("utilization", _) => drop(self.sized.insert(service)),
                _ => {}
            }
        }
        match cib.name(top) {
            "bundle" => drop(self.bundles.insert(service)),
            "clone" | "master" => drop(self.clones.insert(service)),
            _ => {}
        }
    }

    fn read_hosting(&mut self, cib: &'a Document, constraint: ElementId) {
        let attr = |name| cib.attr(constraint, name);
        let is_mandatory = matches!(attr("score"), Some("INFINITY" | "+INFINITY"));
        let ends = attr("rsc").zip(attr("with-rsc"));
        let Some((guests, host)) = ends.filter(|_| is_mandatory && is_by_node(cib, constraint))
        else {
            return;
        };
        let host = self.named(host);
        for guest in self.resolve([guests]) {
            if self.is_clone(host) && !self.is_clone(guest) && !self.bundles.contains(guest) {
                self.hosted.insert((guest, host));
            }
        }
    }

    fn read_constraint(
        &mut self,
        cib: &'a Document,
        constraint: ElementId,
        sets: &BTreeMap<&str, ElementId>,
    ) {
        let sets = Vec::from_iter(cib.children_named(constraint, "resource_set").map(|set| {
            cib.attr(set, "id-ref").and_then(|id| sets.get(id)).map_or(set, |set| *set)
        }));
        let (ends, bond) = match cib.name(constraint) {
            "rsc_order" => (["first", "then"], Bond::Order),
            "rsc_colocation" => (["rsc", "with-rsc"], colocation_bond(cib, constraint, &sets)),
            _ => return,
        };
        let serializes =
            cib.attr(constraint, "kind").is_some_and(|kind| kind.eq_ignore_ascii_case("serialize"));
        // Each side with the action that the next one follows.
        let mut sides = Vec::new();
        for id in ends.into_iter().filter_map(|end| cib.attr(constraint, end)) {
            let side = self.add_side(self.resolve([id]), serializes.then_some(bond));
            sides.push((side, cib.attr(constraint, "first-action")));
        }
        for set in sets {
            let members = self.resolve(cib.children(set).filter_map(|member| cib.id(member)));
            let is_sequential = cib.attr(set, "sequential").and_then(boolean) != Some(false);
            let side = self.add_side(members, (serializes || is_sequential).then_some(bond));
            sides.push((side, cib.attr(set, "action")));
        }
        for (&(first, action), &(then, _)) in sides.iter().zip(sides.iter().skip(1)) {
            let supplies = bond == Bond::Order
                && !serializes
                && matches!(action, None | Some("start" | "promote"))
                && self.hosts_all(first, then);
            self.face(first, then, bond);
            self.face(then, first, if supplies { Bond::Supply } else { bond });
        }
    }

    /// Whether each member of one side is a clone with which each member of the other has to run.
    fn hosts_all(&self, hosts: usize, guests: usize) -> bool {
        let [hosts, guests] = [hosts, guests].map(|side| &self.sides[side].members);
        hosts.iter().all(|host| guests.iter().all(|guest| self.hosted.contains(&(guest, host))))
    }

    /// Relates resources to their containers, and to the connections to their nodes if these are to end. A removed
    /// resource is related to all that are probed on its nodes: it may have been renamed, and then the probe has to find it.
    fn read_actions(&mut self, actions: impl Iterator<Item = &'a GraphAction>) {
        let (mut links, mut probes) = (BTreeSet::new(), BTreeSet::new());
        let mut with_removed = BTreeSet::new();
        let (mut on_remote_nodes, mut ending) = (BTreeSet::new(), BTreeSet::new());
        for action in actions {
            let Some(service) = self.service_of(action) else { continue };
            let remote = action.router.as_ref().and(action.node.as_ref());
            on_remote_nodes.extend(remote.map(|node| (service, self.named(&node.name))));
            links.extend(meta(action, "container").map(|host| (service, self.named(host))));
            ending.extend((action.to_task() == Task::Stop).then_some(service));
            probes.extend(nodes(action).filter(|_| is_probe(action)).map(|node| (service, node)));
            with_removed.extend(nodes(action).filter(|_| service == REMOVED));
        }
        probes.retain(|(_, node)| with_removed.contains(node));
        let probed = BTreeSet::from_iter(probes.into_iter().map(|(service, _)| service));
        links.extend(
            on_remote_nodes.into_iter().filter(|(_, connection)| ending.contains(connection)),
        );
        let links = links.into_iter().map(|(service, host)| (service, vec![host]));
        for (service, others) in links.chain([(REMOVED, Vec::from_iter(probed))]) {
            let sides = (self.add_side(vec![service], None), self.add_side(others, None));
            self.face(sides.0, sides.1, Bond::Order);
            self.face(sides.1, sides.0, Bond::Order);
        }
    }

    /// The services of resources, tags and templates.
    fn resolve(&self, ids: impl IntoIterator<Item = &'a str>) -> Vec<Service<'a>> {
        let (mut open, mut seen) = (Vec::from_iter(ids), BTreeSet::new());
        let mut services = BTreeSet::new();
        while let Some(id) = open.pop() {
            match self.aliases.get(id) {
                Some(members) if seen.insert(id) => open.extend(members),
                Some(_) => {}
                None => drop(services.insert(self.named(id))),
            }
        }
        services.into_iter().collect()
    }

    fn add_side(&mut self, members: Vec<Service<'a>>, among_members: Option<Bond>) -> usize {
        let side = self.sides.len();
        for member in &members {
            self.sides_of.entry(member).or_default().push(side);
        }
        let faces = Vec::from_iter(among_members.map(|bond| (side, bond)));
        self.sides.push(Side { members, faces });
        side
    }

    fn face(&mut self, from: usize, to: usize, bond: Bond) {
        self.sides[from].faces.push((to, bond));
    }
}

/// A score that is not a plain number counts as mandatory. A set may have its own.
fn colocation_bond(cib: &Document, constraint: ElementId, sets: &[ElementId]) -> Bond {
    let mut scores = sets.iter().chain([&constraint]).filter_map(|it| cib.attr(*it, "score"));
    let is_finite = |score: i32| score.saturating_abs() < Score::INFINITY.value();
    if scores.all(|text| text.parse().is_ok_and(is_finite)) {
        Bond::Preference
    } else if is_by_node(cib, constraint) {
        Bond::Node
    } else {
        Bond::Attribute
    }
}

fn is_by_node(cib: &Document, colocation: ElementId) -> bool {
    cib.attr(colocation, "node-attribute").is_none_or(|name| name == "#uname")
}
