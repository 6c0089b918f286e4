//! Plays one scenario: lets its faults strike, and plans until the cluster has settled.

mod aftermath;
mod execute;
mod scores;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::{Evaluation, OperationContext, operation, operation_meta};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::base_name;
use lockstep_model::cluster::sandbox::Sandbox;
use lockstep_model::cluster::view::Role;
use lockstep_model::controller::{PolicyEffect, SandboxDispatch, foresee_policy};

pub(super) use self::aftermath::Aftermath;
use self::execute::Jobs;
use super::durations::is_watched;
use super::services::{Instance, Services};
use super::timeline::Timeline;
use super::{
    AgentFailure, Baseline, DrillError, Fault, Scenario, TimedFault, duration_text, quorum,
};
use crate::api::types::{Drill, DrillStep, LostService, OutagePhase};

/// Upper bound on the plans after one fault. Some configurations repeat a failed start for ever.
const MAX_PLANS: usize = 50;

/// The assumption about a lost machine in a cluster that does not use its fence devices.
const REALLY_OFF: &str = "the lost machine is really off (fencing is disabled)";

/// A drill under way.
pub(super) struct Play<'b> {
    baseline: &'b Baseline,
    sandbox: Sandbox,
    dispatch: SandboxDispatch,
    jobs: Jobs,
    services: Services,
    timeline: Timeline,
    steps: Vec<DrillStep>,
    /// Machines that are dead or fenced. They stay so unless the scenario brings them back.
    gone: BTreeSet<String>,
    /// Machines that were lost because the new leader does not hear them.
    unheard: BTreeSet<String>,
    /// Failures that wait for their actions.
    armed: Vec<Fault>,
    /// Why the controllers cannot decide any more.
    no_quorum: Option<String>,
    /// Why the latest plan cannot be completed.
    obstacle: Option<String>,
    /// Services whose failure the cluster does not notice, each with its node.
    unnoticed: BTreeMap<String, String>,
    /// The nodes whose fencing the latest plan cannot carry out.
    unfenced: BTreeSet<String>,
    /// The nodes that plans have fenced.
    fenced: BTreeSet<String>,
    /// The nodes that any plan was to fence, whether or not it came to that.
    fence_targets: BTreeSet<String>,
    /// The resource whose stop an operation has waited for in vain.
    blocked_by: Option<String>,
    /// The instances that probes have not found.
    found_stopped: BTreeSet<Instance>,
    kind: Kind,
    assumptions: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Drill,
    /// A fencing that has failed keeps failing. Agents set a promotion score at each start, and delete it at each stop,
    /// as nearly all do.
    Preview,
}

impl<'b> Play<'b> {
    pub(super) fn new(baseline: &'b Baseline) -> Self {
        Self {
            baseline,
            sandbox: baseline.sandbox.clone(),
            dispatch: SandboxDispatch::new(baseline.sandbox.cluster(), baseline.conditions.cores),
            jobs: Jobs::new(),
            services: baseline.services.clone(),
            timeline: Timeline::default(),
            steps: Vec::new(),
            gone: baseline.conditions.silent.clone(),
            unheard: BTreeSet::new(),
            armed: Vec::new(),
            no_quorum: None,
            obstacle: None,
            unnoticed: BTreeMap::new(),
            unfenced: BTreeSet::new(),
            fenced: BTreeSet::new(),
            fence_targets: BTreeSet::new(),
            blocked_by: None,
            found_stopped: BTreeSet::new(),
            kind: Kind::Drill,
            assumptions: BTreeSet::new(),
        }
    }

    /// The cluster once it has settled without any fault.
    pub(super) fn into_settled(mut self) -> Result<Sandbox, DrillError> {
        self.settle()?;
        Ok(self.sandbox)
    }

    /// Faults with the same time strike together. Later ones wait until the cluster has settled.
    pub(super) fn run(mut self, scenario: &Scenario) -> Result<Drill, DrillError> {
        let faults = scenario.faults.iter().map(|timed| &timed.fault);
        self.armed =
            faults.filter(|fault| matches!(fault, Fault::ActionFails { .. })).cloned().collect();
        for together in scenario.faults.chunk_by(|one, other| one.at == other.at) {
            self.timeline.skip_to(u64::from(together[0].at) * 1000);
            self.sandbox.set_clock(self.now().seconds);
            let ms = together
                .iter()
                .map(|TimedFault { fault, .. }| self.strike(fault))
                .fold(0, u64::max);
            let notice =
                self.timeline.begin(OutagePhase { task: "notice".to_owned(), ms, guessed: false });
            self.timeline.end(notice);
            self.check_quorum();
            self.settle()?;
        }
        Ok(self.verdict(scenario))
    }

    /// The services that are lost once an operator has confirmed that these machines are off.
    pub(super) fn without<'n>(
        mut self,
        nodes: impl Iterator<Item = &'n str>,
    ) -> Result<Vec<LostService>, DrillError> {
        for node in nodes {
            self.switch_off(node);
            self.sandbox.confirm_down(node);
        }
        self.settle()?;
        Ok(self.lost())
    }

    fn now(&self) -> Timestamp {
        let Timestamp { seconds, offset } = self.baseline.now;
        Timestamp {
            seconds: seconds.saturating_add_unsigned(self.timeline.now_ms() / 1000),
            offset,
        }
    }

    /// Lets a fault strike. Returns the time until the cluster notices it, in milliseconds.
    fn strike(&mut self, fault: &Fault) -> u64 {
        match fault {
            Fault::MachineDies { node } => {
                let observed = &self.baseline.observed;
                if observed.state.have_fencing && !observed.config.options.fencing_enabled {
                    self.assumptions.insert(REALLY_OFF.to_owned());
                }
                self.switch_off(node);
                self.sandbox.lose(node);
                return self
                    .baseline
                    .conditions
                    .power_loss_noticed_ms(self.sandbox.cluster(), node);
            }
            Fault::MonitorFails { resource, node, failure } => {
                return self.fail_monitor(resource, node, *failure).unwrap_or(0);
            }
            Fault::MachineReturns { node } => {
                self.gone.remove(node);
                // An incident may name a node that has been removed since.
                if self.sandbox.cluster().nodes().contains_key(node)
                    && !self.sandbox.is_online(node)
                {
                    self.sandbox.boot(node);
                }
            }
            Fault::AttributeChanges { node, name, value } => {
                self.sandbox.set_attribute(node, name, value.as_deref());
            }
            Fault::ActionFails { .. } => {}
        }
        0
    }

    fn switch_off(&mut self, node: &str) {
        self.gone.insert(node.to_owned());
        self.services.end_all_on(node, self.timeline.now_ms());
    }

    /// Lets a running resource fail. Returns the mean time until its monitor reports that, if it does.
    fn fail_monitor(&mut self, resource: &str, node: &str, failure: AgentFailure) -> Option<u64> {
        let service = self.services.find(resource)?;
        let name = service.name.clone();
        let there = service.instances.keys().find(|(on, id)| on == node && id == resource);
        let instance = there.or_else(|| service.main_instance())?.clone();
        let (node, resource) = &instance;
        let Some(interval_ms) = self.sandbox.monitor_interval_ms(node, resource) else {
            self.services.lower(&instance, Role::Stopped, self.timeline.now_ms());
            self.unnoticed.insert(name, node.clone());
            return None;
        };
        let timeout_ms = self.monitor_timeout_ms(resource, interval_ms);
        let failure = self.with_timeout(failure, timeout_ms, "monitor", resource)?;
        self.services.lower(&instance, Role::Stopped, self.timeline.now_ms());
        self.sandbox.observe(node, resource, interval_ms, failure.outcome());
        let is_crash = !failure.timed_out && is_watched(self.baseline.cib(), resource);
        Some(if is_crash { 0 } else { interval_ms / 2 } + u64::from(failure.after_ms))
    }

    fn monitor_timeout_ms(&self, resource: &str, interval_ms: u64) -> Option<u64> {
        let Baseline { observed, now, .. } = self.baseline;
        let resource =
            observed.state.resources.iter().find(|one| one.config_id == base_name(resource))?;
        let interval_ms = interval_ms.try_into().ok()?;
        let meta = operation_meta(
            &mut Evaluation::new(self.baseline.cib(), *now),
            &observed.config,
            resource,
            "monitor",
            interval_ms,
            operation::find(resource, "monitor", interval_ms, false),
            OperationContext { managed: true, node: None },
        );
        meta.timeout_ms.try_into().ok()
    }

    /// What becomes of a recorded failure under the present timeout; `None` if the agent now has more time.
    fn with_timeout(
        &mut self,
        failure: AgentFailure,
        timeout_ms: Option<u64>,
        task: &str,
        resource: &str,
    ) -> Option<AgentFailure> {
        let after_ms = u64::from(failure.after_ms);
        match timeout_ms {
            Some(timeout_ms) if timeout_ms < after_ms => Some(AgentFailure::timeout(timeout_ms)),
            // The measured time of an agent that is killed is close to its timeout, but not equal.
            Some(timeout_ms) if failure.timed_out && timeout_ms > after_ms + after_ms / 20 => {
                let limit = duration_text(timeout_ms);
                self.assumptions
                    .insert(format!("the {task} of {resource} succeeds within {limit}"));
                None
            }
            _ => Some(failure),
        }
    }

    fn check_quorum(&mut self) {
        let conditions = &self.baseline.conditions;
        if self.no_quorum.is_none() {
            self.no_quorum =
                quorum::why_lost(self.sandbox.cluster(), conditions, &self.gone, self.now());
        }
        if self.no_quorum.is_some() {
            return self.follow_no_quorum_policy();
        }
        for node in quorum::unheard(&self.sandbox, conditions, &self.gone) {
            self.sandbox.lose(&node);
            self.unheard.insert(node);
        }
    }

    fn follow_no_quorum_policy(&mut self) {
        let (cluster, voters) = (self.sandbox.cluster(), &self.baseline.conditions.voters);
        let now_ms = self.timeline.now_ms();
        for node in quorum::under_policy(cluster, voters, &self.gone) {
            if !self.services.has_any_on(&node) {
                continue;
            }
            match foresee_policy(cluster, &node, self.now()) {
                PolicyEffect::Steps(steps) => {
                    steps.iter().for_each(|step| self.services.begin(step, now_ms));
                }
                PolicyEffect::FenceSelf if voters.contains(&node) => {
                    self.services.end_all_on(&node, now_ms);
                }
                PolicyEffect::FenceSelf => {}
            }
        }
    }

    /// Takes away the votes of the nodes that have shut down.
    fn count_departures(&mut self) {
        let voters = &self.baseline.conditions.voters;
        let departed = quorum::departed(voters, [&self.baseline.sandbox, &self.sandbox]);
        if !departed.is_subset(&self.gone) {
            self.gone.extend(departed);
            self.check_quorum();
        }
    }

    /// Makes plans and carries them out, as long as one is due.
    pub(super) fn settle(&mut self) -> Result<(), DrillError> {
        for _ in 0..MAX_PLANS {
            if self.no_quorum.is_some() {
                return Ok(());
            }
            if self.sandbox.cluster().wanted().is_none() && self.obstacle.is_none() {
                self.assume_promotion_scores();
            }
            if self.sandbox.cluster().wanted().is_none() {
                return Ok(());
            }
            self.plan()?;
            self.execute_until(Self::withholds_needlessly);
            // A leader lets any plan overtake the one before. In a large drill, that would take hundreds of plans.
            if self.withholds_needlessly() && self.no_quorum.is_none() {
                self.plan()?;
                self.execute();
            }
        }
        self.assumptions.insert(format!(
            "the cluster ends as after {MAX_PLANS} plans, although it is not at rest then"
        ));
        self.obstacle = Some(format!("the cluster has not settled after {MAX_PLANS} plans"));
        Ok(())
    }

    fn plan(&mut self) -> Result<(), DrillError> {
        self.sandbox.set_clock(self.now().seconds);
        self.sandbox.plan(self.jobs.values().map(|job| job.order.key));
        let cluster = self.sandbox.cluster();
        if cluster.transition().is_none() {
            let refusal = lockstep_engine::Cluster::read(cluster.cib(), self.now()).err();
            return Err(refusal.map_or(DrillError::Engine, DrillError::Config));
        }
        self.fence_targets.extend(cluster.to_be_fenced().map(str::to_owned));
        self.obstacle = None;
        self.unfenced.clear();
        Ok(())
    }
}
