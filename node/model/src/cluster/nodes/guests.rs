//! No device fences a guest. Its services end with its *machine*: the resource for its virtual machine or container.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::resolve;
use lockstep_engine::time::Timestamp;

use super::Nodes;
use crate::cluster::cib::Cib;
use crate::cluster::cib::connections::Connection;
use crate::cluster::plan::Plans;
use crate::cluster::plan::policy::{Reached, guarded};
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, configured_primitives};
use crate::edit;
use crate::orders::ResultCode;
use crate::orders::tenure::Services;

impl Nodes {
    /// The machine of each guest.
    pub(in crate::cluster) fn find_machines(&self, cib: &Cib) -> BTreeMap<String, String> {
        let has_guests = self.remote.values().any(|how| *how != Reached::Remote);
        let read = || guarded(|| resolve(cib, Timestamp::utc(0)).ok()).flatten();
        let Some((_, roster)) = has_guests.then(read).flatten() else { return BTreeMap::new() };
        let guests = roster.resources.iter().filter_map(|connection| {
            let machine = &roster.resources[connection.launcher?];
            Some((
                roster.nodes[connection.connection_to?].name.clone(),
                machine.config_id.to_string(),
            ))
        });
        guests.collect()
    }

    /// The names of the resources that plans probe. Guests and bundles imply some that the configuration does not list:
    /// connections, containers and addresses. Replayed levels take those for removed.
    pub(in crate::cluster) fn configured_or_implied(&self, cib: &Cib) -> BTreeSet<String> {
        let mut tops = edit::section(cib, "resources").into_iter().flat_map(|it| cib.children(it));
        let has_implied = !self.machines.is_empty() || tops.any(|it| cib.name(it) == "bundle");
        let read = || guarded(|| resolve(cib, Timestamp::utc(0)).ok()).flatten();
        let mut names = configured_primitives(cib);
        if let Some((_, roster)) = has_implied.then(read).flatten() {
            let primitives = roster.resources.iter().filter(|it| it.agent().is_some());
            names.extend(primitives.map(|it| it.config_id.to_string()));
        }
        names
    }

    pub(crate) fn is_guest(&self, node: &str) -> bool {
        self.machines.contains_key(node)
    }

    /// Whether the plan only stops the connection to a guest in order to start it again, as around a live migration.
    /// Such a stop is not recorded: any plan in between would take the guest for lost, and restart its machine.
    pub(in crate::cluster) fn stays_connected(
        &self,
        cib: &Cib,
        plans: &Plans,
        guest: &str,
    ) -> bool {
        self.machines.get(guest).is_some_and(|machine| {
            self.is_in_phase(guest, &Phase::Up)
                && cib.connection(guest).is_some_and(|it| !cib.has_failed(&it.host, guest))
                && plans.is_to_start(guest)
                && !plans.is_to_start(machine)
        })
    }

    /// Makes up for the stop that was not recorded, now that `host` holds the connection.
    pub(in crate::cluster) fn end_earlier_connections(
        &self,
        cib: &mut Cib,
        guest: &str,
        host: &str,
    ) {
        if self.is_guest(guest) {
            let hosts = cib.connections(guest).map(|it| it.host);
            for earlier in Vec::from_iter(hosts.filter(|it| it != host)) {
                status::forget_resource(&mut cib.xml, &earlier, guest);
            }
        }
    }

    /// The guests whose connections are on hosts where a later probe has not found their machines, each with that host.
    pub(in crate::cluster) fn stale_connections(&self, cib: &Cib) -> Vec<(String, String)> {
        let stale = self.machines.iter().filter_map(|(guest, machine)| {
            let Connection { host, .. } = cib.connection(guest)?;
            let history = status::resource_history(cib, &host, machine)?;
            let began = start_of_connection(cib, &host, guest);
            let is_absent = status::entries(cib, history).all(|entry| {
                (entry.task(), entry.code()) == ("monitor", Some(ResultCode::NOT_RUNNING.0))
                    && entry.interval_ms() == Some(0)
                    && entry.transition() > began
            });
            is_absent.then(|| (guest.clone(), host))
        });
        stale.collect()
    }

    /// Before a plan: drops the stale connections. A machine may now run elsewhere, so its guest's services keep a mark.
    pub(in crate::cluster) fn drop_stale_connections(&self, cib: &mut Cib) {
        for (guest, host) in self.stale_connections(cib) {
            status::forget_resource(&mut cib.xml, &host, &guest);
            for (resource, agent) in cib.open_histories(&guest) {
                status::suspect(&mut cib.xml, &guest, &resource, &agent);
            }
        }
    }

    /// Whether a resource is the connection to a guest whose machine is one of these services. No probe finds such a
    /// connection, and no plan starts it while the machine is unmanaged. So its history has to stay.
    pub(in crate::cluster) fn connects_into(&self, resource: &str, services: &Services) -> bool {
        self.machines.get(resource).is_some_and(|machine| services.contains_key(machine))
    }
}

/// The plan that has started a connection on a host. A probe up to that plan does not make it stale: the engine may
/// choose another host than that of the machine, and has to if the machine runs on a remote node.
fn start_of_connection(cib: &Cib, host: &str, guest: &str) -> Option<u64> {
    let history = status::resource_history(cib, host, guest)?;
    status::entries(cib, history).find(|entry| entry.task() == "start")?.transition()
}
