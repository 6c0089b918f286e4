//! Shows the engine the services of parked nodes, whatever has happened to their histories.

use lockstep_engine::config::{Role, Variant};

use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, base_name};
use crate::cluster::view::left_behind::ASSUMED_PRIMARY;
use crate::orders::{KnownRole, Remains};

impl Cluster {
    pub(super) fn show_all_parked_services(&mut self) {
        let parked =
            self.nodes.lives.iter().filter(|(_, life)| matches!(life.phase, Phase::Parked(_)));
        for node in parked.map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.show_parked_services(&node);
        }
    }

    pub(super) fn show_parked_services(&mut self, node: &str) {
        let Some(Phase::Parked(services)) =
            self.nodes.lives.get(node).map(|life| life.phase.clone())
        else {
            return;
        };
        for (resource, service) in &services {
            if status::last_change_failed(&self.cib, node, resource) {
                continue;
            }
            if self.cib.is_promotable(resource) {
                self.show_parked_instance(node, resource, service);
            } else {
                self.show_as_running(node, resource, service);
            }
        }
    }

    /// An instance of unknown role counts as a primary until all primaries are known to be elsewhere. So none is promoted
    /// beside it, and none is demoted for its sake.
    fn show_parked_instance(&mut self, node: &str, resource: &str, service: &Remains) {
        let is_unknown = match known_role(&self.cib, node, resource) {
            None | Some(Role::Stopped) => true,
            Some(Role::Promoted) => false,
            Some(_) => service.task == "promote",
        };
        if !is_unknown {
            return;
        }
        let is_primary = lacks_primary(&self.cib, resource);
        let role = if is_primary { KnownRole::Promoted } else { KnownRole::Unpromoted };
        let mut cib = std::mem::replace(&mut self.cib.xml, status::empty_cib());
        self.assume_role(&mut cib, node, resource, service, role);
        if is_primary && let Some(history) = status::resource_history(&cib, node, resource) {
            cib.set_attr(history, ASSUMED_PRIMARY, "true");
        }
        self.cib.xml = cib;
    }
}

fn known_role(cib: &Cib, node: &str, resource: &str) -> Option<Role> {
    let history = status::resource_history(cib, node, resource)?;
    cib.attr(history, ASSUMED_PRIMARY).is_none().then(|| cib.role_on(node, resource))
}

/// Whether fewer primaries of a service are known than it may have.
fn lacks_primary(cib: &Cib, resource: &str) -> bool {
    let service = base_name(resource);
    let primaries = status::states(cib).flat_map(|(node, state)| {
        status::histories(cib, state).filter(move |(name, _)| {
            base_name(name) == service && known_role(cib, node, name) == Some(Role::Promoted)
        })
    });
    primaries.count() < promoted_max(cib, service).unwrap_or(1)
}

fn promoted_max(cib: &Cib, service: &str) -> Option<usize> {
    let (_, roster) = cib.resolve()?;
    let all = &roster.resources;
    let instance = all.iter().find(|it| it.config_id == service);
    std::iter::successors(instance, |it| Some(&all[it.parent?])).find_map(|it| match &it.variant {
        Variant::Clone(clone) => usize::try_from(clone.promoted_max).ok(),
        _ => None,
    })
}
