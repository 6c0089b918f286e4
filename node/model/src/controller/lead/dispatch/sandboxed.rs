//! Gives the orders of a [sandbox](crate::cluster::sandbox).
//!
//! They pass the leader's [`Gate`]. The leader's other waits concern its connections and timers, which a sandbox lacks.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::{Gate, Wait, running};
use crate::cluster::Cluster;
use crate::cluster::plan::action::is_probe;
use crate::cluster::queries::former_relatives::FormerRelatives;
use crate::controller::lead::connections;
use crate::controller::lead::limits::{Bounds, Capacities, Jobs, Limits};
use crate::controller::lead::open_orders::OpenOrder;
use crate::controller::{assignment, fencing};
use crate::orders::{Capacity, OrderKey};

/// An action of a sandbox that may begin.
#[derive(Debug)]
pub struct SandboxOrder {
    pub key: OrderKey,
    pub synapse: u32,
    pub action: GraphAction,
}

/// The orders of one sandbox. Each is given once.
#[derive(Debug, Default)]
pub struct SandboxDispatch {
    capacities: Capacities,
    former_relatives: FormerRelatives,
    given: BTreeSet<OrderKey>,
    /// The orders under way that count towards the limits.
    open_orders: BTreeMap<OrderKey, OpenOrder>,
    jobs: Jobs,
    wait: Option<Wait>,
}

impl SandboxDispatch {
    /// For idle machines with this number of processors.
    pub fn new(cluster: &Cluster, cores: u32) -> Self {
        let capacity = Capacity { cores: cores.max(1), load_percent: None };
        let measured = cluster.nodes().keys().map(|node| (node.clone(), capacity)).collect();
        Self { capacities: Capacities { measured, ..Capacities::default() }, ..Self::default() }
    }

    /// Gives the most urgent order that does not have to wait.
    pub fn give_next(&mut self, cluster: &Cluster) -> Option<SandboxOrder> {
        let synapse = self.choose(cluster)?;
        let plan = cluster.transition()?;
        let (key, action) = (plan.order_of(synapse), plan.action(synapse).clone());
        self.given.insert(key);
        // If probes took turns, those that find a service would cause one plan after the other.
        if !is_probe(&action) && !connections::is_about_one(&action) {
            let node = assignment::executor_of(&action).unwrap_or_default().to_owned();
            self.open_orders.insert(key, OpenOrder::found(node, Moment::default()));
            self.jobs.add(&action);
        }
        Some(SandboxOrder { key, synapse, action })
    }

    /// Frees the room of an order that is no longer under way.
    pub fn end(&mut self, order: &SandboxOrder) {
        if self.open_orders.remove(&order.key).is_some() {
            self.jobs.remove(&order.action);
        }
    }

    /// Why the first action has to wait that [`Self::give_next`] has last passed over.
    pub fn wait(&self) -> Option<&Wait> {
        self.wait.as_ref()
    }

    fn choose(&mut self, cluster: &Cluster) -> Option<u32> {
        self.wait = None;
        let transition = running(cluster)?;
        self.former_relatives.update(cluster, transition);
        let Self { capacities, former_relatives, given, open_orders, jobs, wait } = self;
        let bounds = &Bounds::of(transition, cluster);
        let limits = Limits { transition, capacities, bounds };
        let gate = Gate { cluster, limits, open_orders, former_relatives, awaited: None };
        let mut candidates = transition.candidates();
        std::iter::from_fn(|| candidates.next_with_room(|node| limits.has_room(node, jobs)))
            .filter(|synapse| !given.contains(&transition.order_of(*synapse)))
            .take_while(|synapse| limits.batch_admits(transition.action(*synapse), open_orders))
            .find(|&synapse| {
                let found = wait_at(&gate, synapse, jobs);
                found.map(|found| wait.get_or_insert(found)).is_none()
            })
    }
}

fn wait_at(gate: &Gate<'_>, synapse: u32, jobs: &Jobs) -> Option<Wait> {
    let action = gate.limits.transition.action(synapse);
    // A leader carries these out itself.
    if connections::is_about_one(action) {
        return None;
    }
    let is_device_in_use = action.to_task() == Task::Fence
        && fencing::has_to_wait(action, gate.cluster, gate.limits.under_way(gate.open_orders));
    gate.wait(synapse, jobs).or(is_device_in_use.then_some(Wait::FenceDevice))
}
