//! Decides the next step of a rolling restart, and whether a machine is fully back. Predicts a whole restart.

use lockstep_base::text::some_of;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::{Lifetime, RolloutStep};
use lockstep_model::cluster::rollout::{Rollout, Stage};
use lockstep_model::cluster::{attributes, status, view};
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit;
use lockstep_model::operation::{NodeState, Step};

use super::drill::reserve::DrillPolicy;
use super::drill::{DrillError, rehearse};
use super::problems::rollout::doing;
use super::replication::{Fitness, Replication};
use crate::api::types::{
    DrillConditions, Preview, ResourceStatus, RestartProgress, RestartTurn, Status,
};

/// Time after which a rollout stops waiting for a step, in seconds.
const STEP_TIMEOUT_S: i64 = 30 * 60;
/// The same for a hook.
pub(crate) const HOOK_TIMEOUT_S: i64 = 2 * 60 * 60;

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
pub enum Next {
    Step(RolloutStep),
    /// What happens meanwhile.
    Wait(String),
}

impl Situation<'_> {
    pub fn next(self, rollout: &Rollout) -> Next {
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
            let node = in_order(&self.status.resources, rollout.waiting.clone())
                .into_iter()
                .next()
                .unwrap_or_default();
            return unless(self.why_needed(&node), RolloutStep::Empty { node });
        };
        let node = &turn.node;
        match &turn.stage {
            Stage::Emptying => {
                let is_empty = self.status.is_at_rest() && self.on(node).next().is_none();
                unless((!is_empty).then(|| doing(rollout, turn)), RolloutStep::Prepare)
            }
            Stage::Preparing | Stage::Restarting { .. } => Next::Wait(doing(rollout, turn)),
            Stage::Rejoining => {
                // A score from before the restart stays until the primary's next monitor.
                let is_early = self
                    .replicas_on(node)
                    .iter()
                    .any(|(_, age_s)| self.now - rollout.stepped_at <= *age_s);
                let obstacle =
                    self.why_not_back(node).or_else(|| is_early.then(|| catching_up(node)));
                unless(obstacle, RolloutStep::Finish)
            }
        }
    }

    fn new_problem(self, rollout: &Rollout) -> Option<String> {
        let fenced =
            self.status.fencing.iter().find(|one| one.at > rollout.began_at && one.action != "on");
        let problems = self.status.amiss.iter().flatten().filter(|one| one.resource.is_some());
        let mut failures = problems.filter(|one| one.latest > Some(rollout.began_at));
        let gone = rollout.waiting.iter().chain(&rollout.done).find(|node| !self.is_online(node));
        // A new configuration can end the standby. Services must not start on a machine that is about to reboot.
        let released = rollout.held_node().filter(|node| !is_standby(self.cib, node));
        (fenced.map(|fencing| format!("{} had to be fenced", fencing.target)))
            .or_else(|| failures.next().map(|failure| failure.text.clone()))
            .or_else(|| gone.map(|node| format!("{node} is offline")))
            .or_else(|| released.map(|node| format!("the standby of {node} was ended")))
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
            (_, Some(drill)) if drill.survived => self.why_writes_would_wait(node),
            (_, Some(_)) => {
                let drill = CommandLine::new("lockstep drill --what").arg(node);
                Some(format!("{node} cannot be spared: see `{drill}`"))
            }
            // Without services, there are no drills.
            _ if self.status.resources.iter().all(ResourceStatus::is_fence_device) => None,
            _ if self.status.all_nodes().filter(|it| it.online).count() < 2 => {
                Some(format!("{node} cannot be spared: no other node is online"))
            }
            _ => Some(self.why_no_reserve(node)),
        }
    }

    fn why_writes_would_wait(self, node: &str) -> Option<String> {
        let all = Replication::of_cib(self.cib, Timestamp::utc(self.now));
        let name = &all.iter().find(|it| it.awaits_another_replica(node))?.name;
        Some(format!(
            "{node} cannot be spared: writes to {name} would wait. Bring another replica back"
        ))
    }

    /// A status with an error has no good news from drills, however long one waits.
    fn why_no_reserve(self, node: &str) -> String {
        match self.status.amiss.iter().flatten().find(|problem| problem.severity == "error") {
            Some(error) => format!("{node} cannot be spared during an error: {}", error.text),
            None => format!("drills check whether {node} can be spared"),
        }
    }

    /// Why a machine could not take over from another one yet.
    pub fn why_not_back(self, node: &str) -> Option<String> {
        if !self.is_online(node) || self.lacking_votes.iter().any(|other| other == node) {
            Some(format!("{node} has not rejoined"))
        } else if !self.status.is_at_rest() {
            Some(format!("{node} is back, and the cluster is settling"))
        } else {
            self.replicas_on(node)
                .iter()
                .any(|(it, _)| matches!(it, Fitness::Barred | Fitness::Unrated))
                .then(|| catching_up(node))
        }
    }

    fn is_online(self, node: &str) -> bool {
        self.status.all_nodes().any(|one| one.name == node && one.online)
    }

    fn on(&self, node: &str) -> impl Iterator<Item = &ResourceStatus> {
        self.status.resources.iter().filter(move |resource| resource.role_on(node).is_some())
    }

    /// The fitness of each replica on a node that has a primary, with the time for a new score in seconds.
    fn replicas_on(self, node: &str) -> Vec<(Fitness, i64)> {
        let all = Replication::of_cib(self.cib, Timestamp::utc(self.now)).into_iter();
        let here = all.filter(|it| !it.primaries.is_empty()).filter_map(|it| {
            let replica = it.replicas.iter().find(|it| it.node == node)?;
            Some((replica.fitness, it.score_age_s(self.cib)))
        });
        here.collect()
    }
}

fn catching_up(node: &str) -> String {
    format!("the replicas on {node} are catching up")
}

fn is_standby(cib: &Document, node: &str) -> bool {
    attributes::permanent(cib, node, "standby").is_some_and(edit::is_true)
}

/// The warning about a machine without which a primary is left with no replica that could take over.
pub fn last_replica(cib: &Document, node: &str, now: Timestamp) -> Option<String> {
    let all = Replication::of_cib(cib, now).into_iter();
    let alone = all.filter(|it| it.needs_for_replication(node));
    let alone = Vec::from_iter(alone.map(|it| it.name));
    let verb = if alone.len() == 1 { "has" } else { "have" };
    (!alone.is_empty())
        .then(|| format!("without {node}, {} {verb} no working replica", some_of(&alone)))
}

/// Says why a restart of these machines cannot begin or continue.
pub(crate) fn check_beginning(cib: &Document, nodes: &[String]) -> Result<(), String> {
    if DrillPolicy::of(cib) == DrillPolicy::Off {
        return Err("drills tell when a machine can be spared: `lockstep option unset drill-policy` turns them on".into());
    }
    match nodes.iter().find(|node| status::member_since(cib, node).is_none()) {
        Some(node) => Err(format!("{node} is offline: start Lockstep there, or remove the node")),
        None => Ok(()),
    }
}

/// The same before a preview, which is also possible while a machine is away for its restart.
pub fn check_preview(
    cib: &Document,
    nodes: &[String],
    progress: &RestartProgress,
) -> Result<(), String> {
    if progress.is_under_way() { Ok(()) } else { check_beginning(cib, nodes) }
}

/// Why the standby of a machine cannot be ended.
pub fn standby_refusal(node: &str) -> String {
    format!(
        "the rolling restart keeps {node} in standby until it is restarted; `lockstep cluster restart --cancel` gives \
         the restart up"
    )
}

pub fn missing_hook(hook: &str, node: &str) -> String {
    format!("{hook} does not exist on {node}; the hook has to be on every machine")
}

/// Primaries go last, so that they move to machines that are done.
pub fn in_order(resources: &[ResourceStatus], mut nodes: Vec<String>) -> Vec<String> {
    nodes.sort_by_cached_key(|node| {
        let services = resources.iter().filter(|resource| !resource.is_fence_device());
        let roles: Vec<&str> = services.filter_map(|resource| resource.role_on(node)).collect();
        (roles.contains(&"promoted"), roles.len())
    });
    nodes
}

/// Plays the rest of an unfinished rolling restart, or else a new one of `all` machines. Each turn begins where the
/// one before it has ended.
pub fn preview(
    mut cib: Document,
    all: Vec<String>,
    progress: &RestartProgress,
    now: Timestamp,
    mut conditions: DrillConditions,
) -> Result<Vec<RestartTurn>, DrillError> {
    let mut left = if progress.left.is_empty() { all } else { progress.left.clone() };
    // A machine that the restart does not keep in standby has nothing left to move.
    left.retain(|node| progress.keeps_standby || progress.current.as_ref() != Some(node));
    let mut current = progress.current.clone().filter(|_| progress.keeps_standby);
    let mut turns = Vec::new();
    loop {
        let resources = Vec::from_iter(view::resources_at(&cib, now).into_iter().map(Into::into));
        let is_begun = current.is_some();
        let next = || in_order(&resources, left.clone()).into_iter().next();
        let Some(node) = current.take().or_else(next) else { return Ok(turns) };
        left.retain(|other| *other != node);
        let (warning, returns) =
            (last_replica(&cib, &node, now), is_begun || !is_standby(&cib, &node));
        let mut switch = |state| {
            let step = Step::Switch { nodes: vec![node.clone()], state };
            rehearse(&step, &mut cib, now, &mut conditions)
        };
        let leaving = switch(NodeState::Standby(Lifetime::Permanent))?;
        let returning = if returns { switch(NodeState::Online)? } else { Preview::default() };
        turns.push(RestartTurn { node, leaving, returning, warning });
    }
}
