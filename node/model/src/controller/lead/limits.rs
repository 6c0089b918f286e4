//! Limits for concurrent actions.
//!
//! They apply to the whole cluster, to each node, and to live migrations. The limits are
//! configured; executors report their machines' processors and load. Fencing is exempt from all of them.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::dispatch::Wait;
use super::open_orders::OpenOrder;
use crate::cluster::plan::action::meta;
use crate::cluster::plan::transition::Transition;
use crate::cluster::{Cluster, status};
use crate::orders::{Capacity, OrderKey};

/// Default of `load-threshold`, in percent.
const LOAD_THRESHOLD: u64 = 80;

/// The capacities of nodes, by name.
#[derive(Debug, Default)]
pub(in crate::controller) struct Capacities {
    pub(in crate::controller) measured: BTreeMap<String, Capacity>,
    /// The limits that nodes have set for themselves, in place of `node-action-limit`.
    pub(in crate::controller) own_limits: BTreeMap<String, Option<NonZeroU32>>,
}

impl Capacities {
    /// The limit that an operator has set for a node. `configured` is `node-action-limit`.
    fn set_limit(&self, node: &str, configured: usize) -> Option<usize> {
        let own = self.own_limits.get(node).copied().flatten();
        Some(own.map_or(configured, |own| own.get() as usize)).filter(|limit| *limit > 0)
    }

    /// Maximum number of resource actions on a node at the same time, without regard to its load; no
    /// limit if its capacity is unknown.
    fn most(&self, node: &str, configured: usize) -> usize {
        let derived = || Some(2 * self.measured.get(node)?.cores as usize);
        self.set_limit(node, configured).or_else(derived).unwrap_or(usize::MAX)
    }
}

/// The limits for a plan.
#[derive(Clone, Copy)]
pub(in crate::controller) struct Limits<'a> {
    pub(in crate::controller) transition: &'a Transition,
    pub(in crate::controller) capacities: &'a Capacities,
    pub(in crate::controller) bounds: &'a Bounds,
}

/// The limits that follow from the options.
#[derive(Debug)]
pub(in crate::controller) struct Bounds {
    /// `batch-limit`: orders in the whole cluster.
    orders: usize,
    /// `migration-limit`: steps of live migrations per source and target node.
    migrations: usize,
    /// `node-action-limit`: actions of resources per node; 0 derives it from the capacity.
    on_node: usize,
    /// `load-threshold`: the share of a processor that may be used, in percent.
    threshold: u64,
}

/// The resource actions under way on each node.
#[derive(Debug, Default)]
pub(in crate::controller) struct Jobs(BTreeMap<String, Count>);

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    all: usize,
    migrations: usize,
}

impl Count {
    /// Whether a node takes an action that is not a migration. Migrations may take many minutes, and a recovery would wait.
    /// So they use none of its `room`, and only count towards a limit that an operator has set.
    fn admits_other(self, room: usize, set: Option<usize>) -> bool {
        self.all.saturating_sub(self.migrations) < room && set.is_none_or(|most| self.all < most)
    }
}

/// Degrees of overload of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Strain {
    None,
    Low,
    Medium,
    High,
}

impl Bounds {
    /// The limits for a plan. Options that are zero, negative or invalid set no limit.
    pub(in crate::controller) fn of(transition: &Transition, cluster: &Cluster) -> Self {
        let limit = |text: &str| match text.parse() {
            Ok(limit) if limit > 0 => limit,
            _ => usize::MAX,
        };
        let attributes = &transition.graph.attributes;
        let migrations = attributes.migration_limit.as_deref();
        let option = |name| status::option(cluster.cib(), name);
        let threshold = option("load-threshold").map(|text| text.trim_end_matches('%').parse());
        Self {
            orders: limit(&attributes.batch_limit),
            migrations: limit(migrations.unwrap_or_default()),
            on_node: option("node-action-limit").map_or(0, |text| text.parse().unwrap_or(0)),
            threshold: threshold.and_then(Result::ok).unwrap_or(LOAD_THRESHOLD),
        }
    }

    fn strain(&self, capacities: &Capacities, node: &str) -> Strain {
        capacities
            .measured
            .get(node)
            .map_or(Strain::None, |capacity| strain(*capacity, self.threshold))
    }
}

impl<'a> Limits<'a> {
    /// Maximum number of resource actions on a node at the same time, without regard to its load; no
    /// limit if its capacity is unknown.
    fn most(&self, node: &str) -> usize {
        self.capacities.most(node, self.bounds.on_node)
    }

    /// The same at the node's present load.
    fn room(&self, node: &str) -> usize {
        let most = self.most(node);
        let some = match self.bounds.strain(self.capacities, node) {
            _ if most == usize::MAX => most,
            Strain::None => most,
            Strain::Low => most / 2,
            Strain::Medium => most / 4,
            Strain::High => 1,
        };
        some.max(1)
    }

    /// The number of actions under way on each node.
    pub(in crate::controller) fn jobs(&self, open_orders: &BTreeMap<OrderKey, OpenOrder>) -> Jobs {
        let mut jobs = Jobs(BTreeMap::new());
        for (key, order) in open_orders {
            match self.action(*key) {
                Some(action) => jobs.add(action),
                // It belongs to an earlier plan.
                None => jobs.0.entry(order.node.clone()).or_default().all += 1,
            }
        }
        jobs
    }

    /// Whether a node can take any further action of a resource while these are under way.
    pub(in crate::controller) fn has_room(&self, node: &str, jobs: &Jobs) -> bool {
        let set = || self.capacities.set_limit(node, self.bounds.on_node);
        jobs.0.get(node).is_none_or(|count| count.admits_other(self.room(node), set()))
    }

    /// Whether `batch-limit` admits an action while these are under way.
    pub(in crate::controller) fn batch_admits(
        &self,
        action: &GraphAction,
        open_orders: &BTreeMap<OrderKey, OpenOrder>,
    ) -> bool {
        open_orders.len() < self.bounds.orders || action.to_task() == Task::Fence
    }

    /// Why this action has to wait while these are under way; `None` if it does not.
    pub(in crate::controller) fn hold(
        &self,
        action: &GraphAction,
        jobs: &Jobs,
        open_orders: &BTreeMap<OrderKey, OpenOrder>,
    ) -> Option<Wait> {
        if !self.batch_admits(action, open_orders) {
            return Some(Wait::BatchLimit);
        }
        let count = |node: &str| jobs.0.get(node).map_or(0, |count| count.all);
        let is_full = |node: &&str| match migration(action) {
            Some(_) => count(node) >= self.room(node),
            None => !self.has_room(node, jobs),
        };
        if let Some(node) = nodes(action).find(is_full) {
            let has_reached = count(node) >= self.most(node).max(1);
            let node = node.to_owned();
            return Some(if has_reached { Wait::NodeLimit { node } } else { Wait::Load { node } });
        }
        let between = migration(action).filter(|_| self.bounds.migrations < usize::MAX)?;
        let migrations: Vec<[&str; 2]> =
            self.under_way(open_orders).filter_map(migration).collect();
        let is_full = |node: &&str| {
            let here = migrations.iter().filter(|other| other.contains(node));
            here.count() >= self.bounds.migrations
        };
        let full = between.into_iter().find(is_full)?;
        Some(Wait::MigrationLimit { node: full.to_owned() })
    }

    /// Actions of the plan that are under way.
    pub(in crate::controller) fn under_way(
        self,
        open_orders: &BTreeMap<OrderKey, OpenOrder>,
    ) -> impl Iterator<Item = &'a GraphAction> {
        open_orders.keys().filter_map(move |key| self.action(*key))
    }

    fn action(&self, key: OrderKey) -> Option<&'a GraphAction> {
        self.transition.action_of(key)
    }
}

impl Jobs {
    /// Adds an action under way.
    pub(in crate::controller) fn add(&mut self, action: &GraphAction) {
        for node in nodes(action) {
            let count = self.0.entry(node.to_owned()).or_default();
            count.all += 1;
            count.migrations += usize::from(migration(action).is_some());
        }
    }

    /// Removes an action that has ended.
    pub(in crate::controller) fn remove(&mut self, action: &GraphAction) {
        for node in nodes(action) {
            if let Some(count) = self.0.get_mut(node) {
                count.all = count.all.saturating_sub(1);
                count.migrations =
                    count.migrations.saturating_sub(migration(action).is_some().into());
            }
        }
    }
}

/// The overload of a machine whose processors should be used by `threshold` percent.
fn strain(capacity: Capacity, threshold: u64) -> Strain {
    let Some(load_percent) = capacity.load_percent.filter(|_| threshold > 0) else {
        return Strain::None;
    };
    // A single processor may be busy before there is always a process for it. In tenths.
    let processors = match capacity.cores {
        0 | 1 => 6,
        cores => u64::from(cores) * 10,
    };
    // A load of 100 means one processor; the factors are in tenths, too.
    let exceeds = |factor| u64::from(load_percent) * 100 > threshold * processors * factor;
    match [12, 16, 20].map(exceeds) {
        [_, _, true] => Strain::High,
        [_, true, _] => Strain::Medium,
        [true, ..] => Strain::Low,
        _ => Strain::None,
    }
}

/// The nodes on which an action causes load. Fencing, and actions without an agent, do not count.
pub(in crate::controller) fn nodes(action: &GraphAction) -> impl Iterator<Item = &str> {
    let is_counted = action.kind == GraphActionKind::Resource;
    let [first, second] = match migration(action) {
        Some(between) => between.map(Some),
        None => [action.node.as_ref().map(|node| node.name.as_str()), None],
    };
    [first, second].into_iter().flatten().filter(move |_| is_counted)
}

/// Source and target of a step of a live migration.
fn migration(action: &GraphAction) -> Option<[&str; 2]> {
    let migrates = matches!(action.to_task(), Task::MigrateTo | Task::MigrateFrom);
    let node = |name| meta(action, name);
    migrates.then(|| Some([node("migrate_source")?, node("migrate_target")?]))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_strained_by_its_load_for_each_processor() {
        let strained = |cores, load_percent, threshold| {
            let load_percent = Some(load_percent);
            strain(Capacity { cores, load_percent }, threshold)
        };
        // With 80 % of two processors: 1.92, 2.56 and 3.2.
        let cases =
            [(192, Strain::None), (193, Strain::Low), (257, Strain::Medium), (321, Strain::High)];
        for (load, expected) in cases {
            assert_eq!(strained(2, load, 80), expected, "{load}");
        }
        // One processor: 0.576, 0.768 and 0.96.
        assert_eq!(strained(1, 57, 80), Strain::None);
        assert_eq!(strained(1, 97, 80), Strain::High);
        assert_eq!(strained(2, 9_900, 0), Strain::None, "no threshold");
        let unknown = Capacity { cores: 2, load_percent: None };
        assert_eq!(strain(unknown, 80), Strain::None);
    }

    #[test]
    fn migrations_only_keep_other_actions_waiting_under_a_limit_that_was_set() {
        let admits = |all, migrations, room, set| Count { all, migrations }.admits_other(room, set);
        assert!(admits(4, 4, 1, None) && admits(7, 4, 4, None) && admits(2, 2, 1, Some(4)));
        assert!(!admits(1, 0, 1, None) && !admits(8, 4, 4, None) && !admits(4, 4, 4, Some(4)));
    }

    #[test]
    fn the_limit_of_a_node_replaces_that_of_the_cluster() {
        let own_limits = [("n1".into(), NonZeroU32::new(5)), ("n2".into(), None)].into();
        let capacities = Capacities { own_limits, ..Capacities::default() };
        assert_eq!([0, 2, 9].map(|configured| capacities.most("n1", configured)), [5; 3]);
        assert_eq!(capacities.most("n2", 2), 2);
    }
}
