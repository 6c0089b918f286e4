//! Decides the next step of a rolling restart, and whether a machine is fully back.

use lockstep_engine::parse::Document;
use lockstep_engine::value::{Score, duration_ms};
use lockstep_model::cluster::attributes;
use lockstep_model::cluster::command::RolloutStep;
use lockstep_model::cluster::nodes::rollout::{Rollout, Stage};
use lockstep_model::edit;

use crate::api::types::{ResourceStatus, Status};

/// Time after which a rollout stops waiting for a step, in seconds.
const STEP_TIMEOUT_S: i64 = 30 * 60;
/// The same for a hook.
pub(crate) const HOOK_TIMEOUT_S: i64 = 2 * 60 * 60;
/// Upper bound on the wait for a replica's new score, in seconds.
const MAX_SCORE_AGE_S: i64 = 120;

/// A cluster as the rollout sees it. The status has its problems and its reserve.
#[derive(Clone, Copy)]
pub struct Situation<'s> {
    pub status: &'s Status,
    pub cib: &'s Document,
    /// The nodes whose controllers do not answer, or do not vote yet.
    pub lacking_votes: &'s [String],
    pub now: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    Step(RolloutStep),
    /// What happens meanwhile.
    Wait(String),
}

impl Situation<'_> {
    pub(crate) fn next(self, rollout: &Rollout) -> Next {
        if let Some(why) = self.new_problem(rollout) {
            return Next::Step(RolloutStep::Stop { why });
        }
        let has_hook = rollout.turn.as_ref().is_some_and(|turn| turn.stage == Stage::Preparing);
        let timeout_s = STEP_TIMEOUT_S + if has_hook { HOOK_TIMEOUT_S } else { 0 };
        match self.proceed(rollout) {
            Next::Wait(what) if self.now - rollout.stepped_at > timeout_s => {
                Next::Step(RolloutStep::Stop {
                    why: format!("no progress in {} minutes: {what}", timeout_s / 60),
                })
            }
            next => next,
        }
    }

    fn proceed(self, rollout: &Rollout) -> Next {
        let unless = |obstacle: Option<String>, step| obstacle.map_or(Next::Step(step), Next::Wait);
        let Some(turn) = &rollout.turn else {
            let node = in_order(self.status, rollout.waiting.clone())
                .into_iter()
                .next()
                .unwrap_or_default();
            return unless(self.why_needed(&node), RolloutStep::Empty { node });
        };
        let node = &turn.node;
        match (&turn.stage, &rollout.job.hook) {
            (Stage::Emptying, _) => {
                let is_empty = self.status.is_at_rest() && self.on(node).next().is_none();
                unless(
                    (!is_empty).then(|| format!("{node} is being emptied")),
                    RolloutStep::Prepare,
                )
            }
            (Stage::Preparing, Some(hook)) => Next::Wait(format!("{node} runs {hook}")),
            (Stage::Rejoining, _) => {
                // A score from before the restart stays until the primary's next monitor.
                let is_early = self
                    .replicas_on(node)
                    .any(|one| self.now - rollout.stepped_at <= self.score_age_s(one));
                let obstacle =
                    self.why_not_back(node).or_else(|| is_early.then(|| catching_up(node)));
                unless(obstacle, RolloutStep::Finish)
            }
            _ if rollout.job.reboot => Next::Wait(format!("{node} reboots")),
            _ => Next::Wait(format!("{node} restarts Lockstep")),
        }
    }

    fn new_problem(self, rollout: &Rollout) -> Option<String> {
        let fenced =
            self.status.fencing.iter().find(|one| one.at > rollout.began_at && one.action != "on");
        let problems = self.status.amiss.iter().flatten().filter(|one| one.resource.is_some());
        let mut failures = problems.filter(|one| one.latest > Some(rollout.began_at));
        let gone = rollout.waiting.iter().chain(&rollout.done).find(|node| !self.is_online(node));
        (fenced.map(|fencing| format!("{} had to be fenced", fencing.target)))
            .or_else(|| failures.next().map(|failure| failure.text.clone()))
            .or_else(|| gone.map(|node| format!("{node} is offline")))
    }

    /// Why a machine cannot be spared now.
    pub fn why_needed(self, node: &str) -> Option<String> {
        let reserve = self
            .status
            .reserve
            .as_ref()
            .filter(|reserve| !reserve.outdated && self.status.is_at_rest());
        let drill = reserve
            .and_then(|reserve| reserve.machines.iter().find(|machine| machine.node == node));
        match (self.lacking_votes.first(), drill) {
            (Some(other), _) => Some(format!("the controller of {other} is not back")),
            (_, Some(drill)) if drill.survived => None,
            (_, Some(_)) => {
                Some(format!("{node} cannot be spared: see `lockstep drill --what {node}`"))
            }
            // Without services, there are no drills.
            _ if self.status.resources.iter().all(ResourceStatus::is_fence_device) => None,
            _ => Some(format!("drills check whether {node} can be spared")),
        }
    }

    /// Why a machine could not take over from another one yet.
    pub fn why_not_back(self, node: &str) -> Option<String> {
        let is_promotable = |replica: &ResourceStatus| {
            let name = format!("master-{}", replica.id);
            let score = attributes::transient(self.cib, node, &name)
                .or_else(|| attributes::permanent(self.cib, node, &name));
            score.and_then(Score::parse).is_some_and(|score| score > Score::ZERO)
        };
        if !self.is_online(node) || self.lacking_votes.iter().any(|other| other == node) {
            Some(format!("{node} has not rejoined"))
        } else if !self.status.is_at_rest() {
            Some(format!("{node} is back, and the cluster is settling"))
        } else {
            (!self.replicas_on(node).all(is_promotable)).then(|| catching_up(node))
        }
    }

    fn is_online(self, node: &str) -> bool {
        self.status.all_nodes().any(|one| one.name == node && one.online)
    }

    fn on(&self, node: &str) -> impl Iterator<Item = &ResourceStatus> {
        self.status.resources.iter().filter(move |resource| resource.role_on(node).is_some())
    }

    fn replicas_on(&self, node: &str) -> impl Iterator<Item = &ResourceStatus> {
        let has_primary =
            |one: &ResourceStatus| one.active.iter().any(|active| active.role == "promoted");
        self.on(node).filter(move |one| has_primary(one) && one.role_on(node) != Some("promoted"))
    }

    /// The longest interval of a resource's monitors.
    fn score_age_s(self, resource: &ResourceStatus) -> i64 {
        let parts = edit::resource(self.cib, &resource.id)
            .into_iter()
            .flat_map(|e| self.cib.descendants(e));
        let intervals = parts.filter_map(|e| duration_ms(self.cib.attr(e, "interval")?));
        intervals.max().map_or(0, |ms| (ms / 1000).min(MAX_SCORE_AGE_S))
    }
}

fn catching_up(node: &str) -> String {
    format!("the replicas on {node} are catching up")
}

/// Primaries go last, so that they move to machines that are done.
pub fn in_order(status: &Status, mut nodes: Vec<String>) -> Vec<String> {
    nodes.sort_by_cached_key(|node| {
        let services = status.resources.iter().filter(|resource| !resource.is_fence_device());
        let roles: Vec<&str> = services.filter_map(|resource| resource.role_on(node)).collect();
        (roles.contains(&"promoted"), roles.len())
    });
    nodes
}
