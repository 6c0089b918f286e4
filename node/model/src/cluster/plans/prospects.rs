//! How well a plan provides for the services. A cure that the cluster chooses by itself must not make that worse.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::Role;

/// The prospects of the services that a plan lets run.
#[derive(Debug, Default)]
pub struct Prospects {
    services: BTreeMap<String, Prospect>,
    /// The service, the node and the role of each instance.
    places: BTreeSet<(String, String, Role)>,
    /// The healthy instances that are stopped or demoted, also for a restart, by service and node.
    interrupted: BTreeSet<(String, String)>,
    /// The healthy instances that an infinite score holds on their nodes.
    pinned: BTreeSet<(String, String)>,
    /// The number of instances that stay where they are.
    pub(crate) kept: usize,
    /// The number of primaries that stay where they are.
    pub(crate) kept_primaries: usize,
}

#[derive(Debug, Default)]
struct Prospect {
    best_role: Option<Role>,
    /// An instance is sure of its role unless that takes a start or a promotion on a node that may be unable to do so.
    sure: Instances,
    /// The primaries and replicas that already run. A new instance has yet to get the data.
    with_data: Instances,
}

#[derive(Debug, Default)]
struct Instances {
    best_role: Option<Role>,
    count: usize,
}

/// An instance that a plan lets run.
pub(crate) struct Instance<'n> {
    pub(crate) node: &'n str,
    pub(crate) role: Role,
    /// Its present role on its next node.
    pub(crate) present: Role,
    /// Whether a start or a promotion on that node may fail.
    pub(crate) is_hindered: bool,
    /// Whether it is healthy on that node, and is stopped or demoted there.
    pub(crate) is_interrupted: bool,
    /// Whether it is healthy on that node, and has an infinite score there.
    pub(crate) is_pinned: bool,
}

impl Prospects {
    pub(crate) fn add(&mut self, service: &str, instance: Instance<'_>) {
        let Instance { node, role, present, is_hindered, is_interrupted, is_pinned } = instance;
        if role <= Role::Stopped {
            return;
        }
        self.places.insert((service.to_owned(), node.to_owned(), role));
        let place = || (service.to_owned(), node.to_owned());
        self.interrupted.extend(is_interrupted.then(place));
        self.pinned.extend(is_pinned.then(place));
        self.kept += usize::from(present > Role::Stopped);
        self.kept_primaries += usize::from(role.min(present) == Role::Promoted);
        let known = self.services.entry(service.to_owned()).or_default();
        known.best_role = known.best_role.max(Some(role));
        known.sure.add(if is_hindered { role.min(present) } else { role });
        if role >= Role::Unpromoted && present > Role::Stopped {
            known.with_data.add(role);
        }
    }

    /// Whether each instance gets the same node as before, no lower role, and no restart. No instance joins a primary, because its
    /// agent could give it the higher score.
    pub(crate) fn keep_the_places_of(&self, before: &Self) -> bool {
        let has_primary = |service| {
            before.services.get(service).is_some_and(|it| it.best_role == Some(Role::Promoted))
        };
        let mut ended = before.places.difference(&self.places);
        let mut begun = self.places.difference(&before.places);
        ended.all(|(service, node, _)| {
            self.places.contains(&(service.clone(), node.clone(), Role::Promoted))
        }) && !begun.any(|(service, ..)| has_primary(service))
            && self.interrupted.is_subset(&before.interrupted)
    }

    /// Whether a service gets an instance on a node.
    pub(crate) fn have_place(&self, service: &str, node: &str) -> bool {
        let first = (service.to_owned(), node.to_owned(), Role::Stopped);
        self.places.range(first..).next().is_some_and(|it| it.0 == service && it.1 == node)
    }

    /// The services that had no instance before.
    pub(crate) fn new_services(&self, before: &Self) -> impl Iterator<Item = &String> {
        self.services.keys().filter(|service| !before.services.contains_key(*service))
    }

    /// Whether each primary and each pinned instance stays on its node.
    pub(crate) fn keep_the_anchors_of(&self, before: &Self) -> bool {
        self.kept_primaries >= before.kept_primaries
            && before.pinned.iter().all(|(service, node)| self.have_place(service, node))
    }

    /// Whether an instance gets a node or a role that none of its service had before.
    pub(crate) fn have_new_places(&self, before: &Self) -> bool {
        !self.places.is_subset(&before.places)
    }

    /// Whether each service keeps its roles, and half of its instances.
    pub(crate) fn keep_the_services_of(&self, before: &Self) -> bool {
        before.services.iter().all(|(service, before)| {
            self.services.get(service).is_some_and(|now| {
                now.best_role >= before.best_role
                    && now.sure.best_role >= before.sure.best_role
                    && now.sure.count * 2 >= before.sure.count
            })
        })
    }

    /// Whether each service keeps its roles, and most of its instances. A primary needs a replica, and other replicated
    /// services need a majority.
    pub(crate) fn are_as_good_as(&self, before: &Self) -> bool {
        before.services.iter().all(|(service, before)| {
            self.services.get(service).is_some_and(|now| {
                now.best_role >= before.best_role
                    && now.sure.are_as_good_as(&before.sure)
                    && now.with_data.are_as_good_as(&before.with_data)
            })
        })
    }
}

impl Instances {
    fn add(&mut self, role: Role) {
        if role > Role::Stopped {
            self.best_role = self.best_role.max(Some(role));
            self.count += 1;
        }
    }

    fn are_as_good_as(&self, before: &Self) -> bool {
        self.best_role >= before.best_role && (before.count == 0 || self.count * 2 > before.count)
    }
}
