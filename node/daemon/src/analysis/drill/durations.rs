//! Learns how long operations and fencings take, and estimates the duration of actions.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::task::Task;
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::plan::action::{is_on_connection, resource};
use lockstep_model::cluster::{Cluster, base_name};
use lockstep_model::controller::forecast::{FenceMethod, can_see_power};
use lockstep_model::controller::health::Survey;
use lockstep_model::edit::update::agent_of;
use lockstep_model::known_agents::Fact;

use crate::analysis::timers::Timers;
use crate::api::types::{DrillConditions, OutagePhase};

/// Guess for a change of role, if the resource has never been started.
const OPERATION_MS: u64 = 1_000;
/// Guess for a fencing, if no node has been fenced.
const FENCING_MS: u64 = 5_000;
/// Guess for the time until a fence device has said that a silent machine is off.
const POWER_KNOWN_MS: u64 = 1_500;
/// No device is asked if the timers notice a loss within this time.
const SHORT_TIMERS_MS: u64 = 2_000;
/// A fencing that ended later than this after the latest plan was not part of it, in seconds.
const LONGEST_FENCING_S: u64 = 900;
/// Time for the order, the executor's journal and the result's entry in the log.
const OVERHEAD_MS: u64 = 10;
/// Assumed number of processors, if no controller says how many it has.
const CORES: u32 = 4;

impl Default for DrillConditions {
    fn default() -> Self {
        Self::with_timers(&Timers::default())
    }
}

impl DrillConditions {
    /// Counts only the votes that would really be cast.
    pub fn learn_from_health(&mut self, health: &Survey) {
        self.cuts = health.cuts();
        self.unheard.clone_from(&health.unheard);
        // A controller that runs and does not answer only counts once its broken paths are known.
        self.silent.retain(|node| !health.runs_behind_broken_path(node));
        self.silent.extend(health.without_vote().filter(|it| self.voters.contains(*it)).cloned());
    }

    /// The conditions of a cluster with these timers, in which nothing has been measured.
    #[must_use]
    pub fn with_timers(timers: &Timers) -> Self {
        // Executors send four heartbeats per `silence_ms`, so an eighth of it has passed on average.
        let silence_ms = timers.silence_ms - timers.silence_ms / 8;
        Self {
            voters: BTreeSet::new(),
            silent: BTreeSet::new(),
            cuts: BTreeSet::new(),
            unheard: BTreeMap::new(),
            notice_ms: silence_ms.saturating_add(timers.node_lost_ms),
            cores: CORES,
            operations_ms: BTreeMap::new(),
            fencings_ms: BTreeMap::new(),
            failed_fencings: BTreeMap::new(),
            running: Vec::new(),
        }
    }

    /// Learns from the saved plans how long fencings took, to the second.
    pub(crate) fn learn_from_history(&mut self, cluster: &Cluster) {
        // Half of the controllers fence the others without a plan.
        if self.voters.len().is_multiple_of(2) {
            return;
        }
        for fencing in
            cluster.fencings().iter().filter(|one| one.is_off() && one.device().is_some())
        {
            // A fencing begins with its plan, and no other plan is made while it is under way.
            let plan = cluster
                .history()
                .records()
                .map(|record| &record.head)
                .rev()
                .find(|plan| plan.now <= fencing.at);
            let seconds = plan.map_or(0, |plan| fencing.at.abs_diff(plan.now));
            // A plan in the same second may have followed the fencing, and then says nothing about it.
            if (1..=LONGEST_FENCING_S).contains(&seconds) {
                self.fencings_ms.insert(fencing.target.clone(), seconds.saturating_mul(1000));
            }
        }
    }

    /// Learns from the result of an action. The status section has only the latest operation of each resource.
    pub(crate) fn learn_from_event(&mut self, event: &Event) {
        let What::Done { key, outcome, expected: true, .. } = &event.what else {
            return;
        };
        match key.strip_prefix("stonith-").and_then(|rest| rest.rsplit_once('-')) {
            // No agent runs for a watchdog.
            Some((_, "reboot" | "off")) if outcome.exec_ms == 0 => None,
            Some((node, "reboot" | "off")) => {
                self.fencings_ms.insert(node.to_owned(), outcome.exec_ms)
            }
            _ => self.operations_ms.insert(without_instance(key), outcome.exec_ms),
        };
    }

    /// Adds what only the status section knows. Of several nodes, the slowest counts.
    pub(super) fn learn_from_status(&mut self, cib: &Document) {
        let mut found: BTreeMap<String, u64> = BTreeMap::new();
        for history in places::node_states(cib).flat_map(|state| places::histories(cib, state)) {
            let resource = base_name(cib.id(history).unwrap_or_default());
            for entry in
                cib.children(history).filter(|entry| cib.attr(*entry, "rc-code") == Some("0"))
            {
                let text = |name| cib.attr(entry, name).unwrap_or_default();
                // Simulated results take no time.
                if let Ok(ms @ 1..) = text("exec-time").parse::<u64>() {
                    let key = format!("{resource}_{}_{}", text("operation"), text("interval"));
                    let slowest = found.entry(key).or_default();
                    *slowest = ms.max(*slowest);
                }
            }
        }
        found.append(&mut self.operations_ms);
        self.operations_ms = found;
    }

    /// The time until a machine that has lost its power counts as lost.
    pub(super) fn power_loss_noticed_ms(&self, cluster: &Cluster, node: &str) -> u64 {
        let is_asked = self.notice_ms > SHORT_TIMERS_MS && can_see_power(cluster, node);
        if is_asked { POWER_KNOWN_MS } else { self.notice_ms }
    }

    /// How long the agent last took for this action.
    pub(super) fn measured_ms(&self, action: &GraphAction) -> Option<u64> {
        self.operations_ms.get(&without_instance(&action.key)).copied()
    }

    pub(super) fn has_measured(&self, key: &str) -> bool {
        self.operations_ms.contains_key(&without_instance(key))
    }

    /// The duration of an action other than fencing.
    pub(super) fn operation(&self, action: &GraphAction) -> OutagePhase {
        let task = action.to_task();
        let is_slow = !is_on_connection(action)
            && matches!(
                task,
                Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::MigrateTo
            );
        let start_ms =
            || self.operations_ms.get(&format!("{}_start_0", resource(action)?)).copied();
        let (ms, guessed) = match self.measured_ms(action) {
            Some(ms) => (ms, false),
            None if is_slow => (start_ms().unwrap_or(OPERATION_MS), true),
            None => (0, false),
        };
        let task = match task {
            Task::MigrateTo | Task::MigrateFrom => "migrate",
            Task::Monitor => "check",
            _ => &action.task,
        };
        OutagePhase { task: task.to_owned(), ms: ms.saturating_add(OVERHEAD_MS), guessed }
    }

    /// The duration of a node's fencing. Machines are usually alike, so the slowest other one stands in for it.
    pub(super) fn fencing(&self, node: &str, method: FenceMethod) -> OutagePhase {
        let measured = self.fencings_ms.get(node).or_else(|| self.fencings_ms.values().max());
        match method {
            FenceMethod::Watchdog { wait_ms } => OutagePhase {
                task: "wait for the watchdog".to_owned(),
                ms: wait_ms,
                guessed: false,
            },
            FenceMethod::Device { id, delay_ms } => OutagePhase {
                task: format!("fence with {id}"),
                // A measurement includes the delay that was configured then.
                ms: measured.map_or(delay_ms.saturating_add(FENCING_MS), |ms| delay_ms.max(*ms)),
                guessed: measured.is_none(),
            },
        }
    }
}

/// Whether the executor notices a crash of this resource without waiting for its monitor.
pub(super) fn is_watched(cib: &Document, resource: &str) -> bool {
    agent_of(cib, base_name(resource))
        .is_some_and(|agent| agent.class == "systemd" || Fact::Watched.holds_for(&agent.kind))
}

/// An operation key without the number of a clone's instance.
fn without_instance(key: &str) -> String {
    match key.split_once(':') {
        Some((resource, rest)) => {
            format!("{resource}{}", rest.trim_start_matches(|c: char| c.is_ascii_digit()))
        }
        None => key.to_owned(),
    }
}
