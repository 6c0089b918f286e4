//! Decides the next step of a rolling restart, and whether a machine is fully back. Predicts a whole restart.

use lockstep_base::text::some_of;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::{Score, duration_ms};
use lockstep_model::cluster::command::{Lifetime, RolloutStep};
use lockstep_model::cluster::rollout::{Rollout, Stage};
use lockstep_model::cluster::{attributes, status, view};
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit;
use lockstep_model::operation::{NodeState, Step};

use super::drill::reserve::DrillPolicy;
use super::drill::{DrillError, rehearse};
use super::problems::rollout::doing;
use crate::api::types::{
    DrillConditions, Preview, ResourceStatus, RestartProgress, RestartTurn, Status,
};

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
                    .any(|one| self.now - rollout.stepped_at <= score_age_s(self.cib, &one.id));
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
            (_, Some(drill)) if drill.survived => None,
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
            (!self.replicas_on(node).all(|one| has_score(self.cib, one, node)))
                .then(|| catching_up(node))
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
}

/// The longest interval of a resource's monitors. One that is too rare to wait for only counts if there is no other.
fn score_age_s(cib: &Document, resource: &str) -> i64 {
    let parts = edit::resource(cib, resource).into_iter().flat_map(|it| cib.descendants(it));
    let intervals = parts.filter_map(|it| duration_ms(cib.attr(it, "interval")?));
    let seconds = intervals.filter(|ms| *ms > 0).map(|ms| ms / 1000);
    seconds.max_by_key(|s| (*s <= MAX_SCORE_AGE_S, *s)).map_or(0, |s| s.min(MAX_SCORE_AGE_S))
}

fn catching_up(node: &str) -> String {
    format!("the replicas on {node} are catching up")
}

fn is_standby(cib: &Document, node: &str) -> bool {
    attributes::permanent(cib, node, "standby").is_some_and(edit::is_true)
}

/// Whether the agent of an instance allows its promotion.
fn has_score(cib: &Document, resource: &ResourceStatus, node: &str) -> bool {
    let name = format!("master-{}", resource.id);
    let score =
        attributes::transient(cib, node, &name).or_else(|| attributes::permanent(cib, node, &name));
    score.and_then(Score::parse).is_some_and(|score| score > Score::ZERO)
}

/// The warning about a machine without which a primary is left with no replica that could take over.
pub fn last_replica(resources: &[ResourceStatus], cib: &Document, node: &str) -> Option<String> {
    let is_last = |resource: &&ResourceStatus| {
        let working = resource.active.iter().filter(|active| {
            !active.failed && (active.role == "promoted" || has_score(cib, resource, &active.node))
        });
        let nodes = Vec::from_iter(working.map(|active| active.node.as_str()));
        let has_primary = resource.active.iter().any(|active| active.role == "promoted");
        has_primary && nodes.len() == 2 && nodes.contains(&node)
    };
    let alone =
        Vec::from_iter(resources.iter().filter(is_last).map(|resource| resource.id.clone()));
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
            (last_replica(&resources, &cib, &node), is_begun || !is_standby(&cib, &node));
        let mut switch = |state| {
            let step = Step::Switch { nodes: vec![node.clone()], state };
            rehearse(&step, &mut cib, now, &mut conditions)
        };
        let leaving = switch(NodeState::Standby(Lifetime::Permanent))?;
        let returning = if returns { switch(NodeState::Online)? } else { Preview::default() };
        turns.push(RestartTurn { node, leaving, returning, warning });
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn a_daily_check_does_not_make_each_machine_wait_longer() {
        for (intervals, expected_s) in
            [(["0", "5s", "11s"], 11), (["0", "5s", "25h"], 5), (["0", "1h", "25h"], 120)]
        {
            let operations =
                String::from_iter(intervals.map(|it| format!(r#"<op interval="{it}"/>"#)));
            let text = format!(
                r#"<cib><configuration><resources><primitive id="db"><operations>{operations}</operations></primitive>
                </resources></configuration></cib>"#
            );
            let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
            assert_eq!(score_age_s(&cib, "db"), expected_s, "{intervals:?}");
        }
    }
}
