//! How well a plan provides for the services. A cure that the cluster chooses by itself must not make that worse.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;

/// The prospects of the services that a plan lets run.
#[derive(Debug, Default)]
pub struct Prospects {
    services: BTreeMap<String, Prospect>,
    /// The number of primaries that stay where they are.
    pub(crate) kept_primaries: usize,
}

/// An instance is sure of its role unless that takes a start or a promotion on a node that may be unable to do so.
#[derive(Debug)]
struct Prospect {
    best_role: Role,
    best_sure_role: Role,
    sure_instances: usize,
}

impl Prospects {
    pub(crate) fn add_instance(&mut self, service: &str, role: Role, sure_role: Role) {
        if role <= Role::Stopped {
            return;
        }
        let first = Prospect { best_role: role, best_sure_role: sure_role, sure_instances: 0 };
        let known = self.services.entry(service.to_owned()).or_insert(first);
        known.best_role = known.best_role.max(role);
        known.best_sure_role = known.best_sure_role.max(sure_role);
        known.sure_instances += usize::from(sure_role > Role::Stopped);
    }

    /// Whether each service keeps its roles, and most of its instances. A primary needs a replica, and other replicated
    /// services need a majority.
    pub(crate) fn are_as_good_as(&self, before: &Self) -> bool {
        before.services.iter().all(|(service, before)| {
            self.services.get(service).is_some_and(|now| {
                now.best_role >= before.best_role
                    && now.best_sure_role >= before.best_sure_role
                    && (before.sure_instances == 0
                        || now.sure_instances * 2 > before.sure_instances)
            })
        })
    }
}
