//! How well a plan provides for the services. A cure that the cluster chooses by itself must not make that worse.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::Role;

/// The prospects of the services that a plan lets run.
#[derive(Debug, Default)]
pub struct Prospects {
    services: BTreeMap<String, Prospect>,
    /// The service, the node and the role of each instance.
    places: BTreeSet<(String, String, Role)>,
    /// What happens to each instance, by service and node.
    courses: BTreeMap<(String, String), Course>,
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
    pub(crate) course: Course,
}

/// What a plan does to an instance on its next node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Course {
    /// It has failed there, or its start has to wait for a later plan.
    Unsettled,
    Begins,
    /// It is healthy, and is demoted or restarted.
    Interrupted,
    Stays,
    /// It stays, and has an infinite score there.
    Pinned,
}

impl Prospects {
    pub(crate) fn add(&mut self, service: &str, instance: Instance<'_>) {
        let Instance { node, role, present, is_hindered, course } = instance;
        if role <= Role::Stopped {
            return;
        }
        self.places.insert((service.to_owned(), node.to_owned(), role));
        self.courses.insert((service.to_owned(), node.to_owned()), course);
        self.kept += usize::from(present > Role::Stopped);
        self.kept_primaries += usize::from(role.min(present) == Role::Promoted);
        let known = self.services.entry(service.to_owned()).or_default();
        known.best_role = known.best_role.max(Some(role));
        known.sure.add(if is_hindered { role.min(present) } else { role });
        if role >= Role::Unpromoted && present > Role::Stopped {
            known.with_data.add(role);
        }
    }

    /// Whether each instance gets the same node as before, no lower role, and no restart. No instance joins a primary,
    /// because its agent could give it the higher score.
    pub(crate) fn keep_the_places_of(&self, before: &Self) -> bool {
        let has_primary = |service| {
            before.services.get(service).is_some_and(|it| it.best_role == Some(Role::Promoted))
        };
        let mut ended = before.places.difference(&self.places);
        let mut begun = self.places.difference(&before.places);
        ended.all(|(service, node, _)| {
            self.places.contains(&(service.clone(), node.clone(), Role::Promoted))
        }) && !begun.any(|(service, ..)| has_primary(service))
            && self.newly(Course::Interrupted, before).next().is_none()
    }

    /// Whether a service gets an instance on a node.
    pub(crate) fn have_place(&self, service: &str, node: &str) -> bool {
        self.courses.contains_key(&(service.to_owned(), node.to_owned()))
    }

    pub(crate) fn have_primary_on(&self, service: &str, node: &str) -> bool {
        self.places.contains(&(service.to_owned(), node.to_owned(), Role::Promoted))
    }

    /// The services with an instance that takes this course, and did not before.
    pub(crate) fn newly(&self, course: Course, before: &Self) -> impl Iterator<Item = &String> {
        let all = self.courses.iter().filter(move |(_, it)| **it == course);
        all.filter(move |(place, _)| before.courses.get(*place) != Some(&course))
            .map(|((service, _), _)| service)
    }

    /// Whether healthy instances only leave these nodes, and none of them is a primary or pinned.
    pub(crate) fn only_vacate(&self, nodes: &BTreeSet<&str>, before: &Self) -> bool {
        let has_to_stay = |node: &str, course| match course {
            Course::Pinned => true,
            Course::Stays => !nodes.contains(node),
            _ => false,
        };
        self.kept_primaries >= before.kept_primaries
            && before.courses.iter().all(|(place, course)| {
                !has_to_stay(&place.1, *course) || self.courses.contains_key(place)
            })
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
