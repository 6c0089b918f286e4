//! No device fences a guest. Its services end with its *machine*: the resource for its virtual machine or container.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::action::Task;
use lockstep_engine::config::{Role, resolve};
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::time::Timestamp;

use super::Connection;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::resource;
use crate::cluster::plans::policy::{Reached, guarded};
use crate::cluster::{Cluster, status, upkeep};
use crate::edit;
use crate::orders::ResultCode;
use crate::orders::tenure::Services;

impl Cluster {
    /// The machine of each guest.
    pub(in crate::cluster) fn find_machines(&self) -> BTreeMap<String, String> {
        let has_guests = self.derived.remote_nodes.values().any(|how| *how != Reached::Remote);
        let read = || guarded(|| resolve(&self.cib, Timestamp::utc(0)).ok()).flatten();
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
    /// connections, containers and addresses. The released levels take those for removed.
    pub(in crate::cluster) fn configured_or_implied(&self) -> BTreeSet<String> {
        let cib = &self.cib;
        let mut tops = edit::section(cib, "resources").into_iter().flat_map(|it| cib.children(it));
        let has_implied =
            !self.derived.machines.is_empty() || tops.any(|it| cib.name(it) == "bundle");
        let read = || guarded(|| resolve(cib, Timestamp::utc(0)).ok()).flatten();
        let mut names = upkeep::configured(cib);
        if let Some((_, roster)) = (self.has_lives() && has_implied).then(read).flatten() {
            let primitives = roster.resources.iter().filter(|it| it.agent().is_some());
            names.extend(primitives.map(|it| it.config_id.to_string()));
        }
        names
    }

    pub(crate) fn is_guest(&self, node: &str) -> bool {
        self.derived.machines.contains_key(node)
    }

    /// Whether what a node's history shows has to count as running, even if the node cannot be asked.
    pub(in crate::cluster) fn accounts_for(&self, node: &str) -> bool {
        if self.is_guest(node) {
            self.lives.get(node).is_some_and(|life| life.phase == Phase::Up)
                || self.may_machine_run(node)
        } else {
            self.is_guarded(node)
        }
    }

    fn may_machine_run(&self, guest: &str) -> bool {
        let (cib, Some(machine)) = (&self.cib, self.derived.machines.get(guest)) else {
            return false;
        };
        self.lives.keys().filter(|host| self.may_run_services(host)).any(|host| {
            status::history_or_trace(cib, host, machine).is_some_and(|history| {
                let presence = self.presence_in(history);
                presence.is_unknown()
                    || presence.role() != Role::Stopped
                    || status::last_change_failed(cib, host, machine)
            }) && (self.can_answer(host) || self.is_guarded(host))
        })
    }

    /// Whether the plan only stops the connection to a guest in order to start it again, as around a live migration.
    /// Such a stop is not recorded: any plan in between would take the guest for lost, and restart its machine.
    pub(in crate::cluster) fn stays_connected(&self, guest: &str) -> bool {
        self.derived.machines.get(guest).is_some_and(|machine| {
            self.lives.get(guest).is_some_and(|life| life.phase == Phase::Up)
                && self.connection(guest).is_some_and(|it| !self.has_failed(&it.host, guest))
                && self.is_to_start(guest)
                && !self.is_to_start(machine)
        })
    }

    fn is_to_start(&self, name: &str) -> bool {
        let mut open = self.transition.iter().flat_map(|plan| plan.open_actions());
        open.any(|(_, it)| {
            (it.kind, it.to_task(), resource(it))
                == (GraphActionKind::Resource, Task::Start, Some(name))
        })
    }

    /// The host that an action would shut down while it still has such a connection. That would count as left running.
    pub(crate) fn leaver_with_connection<'a>(&self, action: &'a GraphAction) -> Option<&'a str> {
        let host = &action.node.as_ref().filter(|_| action.to_task() == Task::Shutdown)?.name;
        let is_here = |guest: &&String| self.connection(guest).is_some_and(|it| it.host == *host);
        let mut here = self.derived.machines.keys().filter(is_here);
        (self.has_lives() && here.any(|guest| self.is_to_start(guest))).then_some(host)
    }

    /// Makes up for the stop that was not recorded, now that `host` holds the connection.
    pub(super) fn end_earlier_connections(&mut self, guest: &str, host: &str) {
        if self.has_lives() && self.is_guest(guest) {
            let hosts = self.connections(guest).map(|it| it.host);
            for earlier in Vec::from_iter(hosts.filter(|it| it != host)) {
                status::forget_resource(&mut self.cib, &earlier, guest);
            }
        }
    }

    /// A plan counts a guest as down. If that is only because its machine has yet to be probed, its services keep a mark.
    pub(in crate::cluster) fn guest_is_given_up(&mut self, guest: &str) {
        let open =
            if self.may_machine_run(guest) { self.open_histories(guest) } else { Vec::new() };
        self.remote_is_down(guest);
        for (resource, agent) in open {
            status::suspect(&mut self.cib, guest, &resource, &agent);
        }
    }

    /// The guests whose connections are on hosts where a later probe has not found their machines, each with that host.
    pub(in crate::cluster) fn stale_connections(&self) -> Vec<(String, String)> {
        let guests = self.derived.machines.iter().filter(|_| self.has_lives());
        let stale = guests.filter_map(|(guest, machine)| {
            let Connection { host, .. } = self.connection(guest)?;
            let history = status::resource_history(&self.cib, &host, machine)?;
            let began = self.start_of_connection(&host, guest);
            let is_absent = status::entries(&self.cib, history).all(|entry| {
                (entry.task(), entry.code()) == ("monitor", Some(ResultCode::NOT_RUNNING.0))
                    && entry.interval_ms() == Some(0)
                    && entry.transition() > began
            });
            is_absent.then(|| (guest.clone(), host))
        });
        stale.collect()
    }

    /// The plan that has started a connection on a host. A probe up to that plan does not make it stale: the engine may
    /// choose another host than that of the machine, and has to if the machine runs on a remote node.
    fn start_of_connection(&self, host: &str, guest: &str) -> Option<u64> {
        let history = status::resource_history(&self.cib, host, guest)
            .filter(|_| Feature::KeepsNestedGuests.is_in(self.versions.level()))?;
        status::entries(&self.cib, history).find(|entry| entry.task() == "start")?.transition()
    }

    /// Before a plan: drops those connections. A machine may now run elsewhere, so its guest's services keep a mark.
    pub(in crate::cluster) fn drop_stale_connections(&mut self) {
        for (guest, host) in self.stale_connections() {
            status::forget_resource(&mut self.cib, &host, &guest);
            for (resource, agent) in self.open_histories(&guest) {
                status::suspect(&mut self.cib, &guest, &resource, &agent);
            }
        }
    }

    /// The lost guests whose machines the engine may not restart. It would wait for their probes for ever.
    pub(in crate::cluster) fn stranded_guests(&self) -> Vec<String> {
        let is_lost =
            |guest: &String| self.lives.get(guest).is_some_and(|it| it.phase != Phase::Up);
        self.unmanaged_guests(is_lost)
    }

    /// The connected guests of some kind whose machines are unmanaged.
    pub(in crate::cluster) fn unmanaged_guests(
        &self,
        is_meant: impl Fn(&String) -> bool,
    ) -> Vec<String> {
        let mut unmanaged = BTreeMap::new();
        let guests = self.derived.machines.keys().filter(|guest| is_meant(guest)).filter(|guest| {
            self.connection(guest).filter(|_| self.has_lives()).is_some_and(|it| {
                let services = unmanaged
                    .entry(it.host)
                    .or_insert_with_key(|host| self.unmanaged_services(host));
                services.contains_key(*guest) || self.connects_into(guest, services)
            })
        });
        guests.cloned().collect()
    }

    /// Whether a resource is the connection to a guest whose machine is one of these services. No probe finds such a
    /// connection, and no plan starts it while the machine is unmanaged. So its history has to stay.
    pub(in crate::cluster) fn connects_into(&self, resource: &str, services: &Services) -> bool {
        self.derived.machines.get(resource).is_some_and(|machine| services.contains_key(machine))
    }
}
