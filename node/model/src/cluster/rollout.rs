//! The progress of a rolling restart, which takes one machine after the other.
//!
//! The leader decides when to go on, and each executor restarts its own machine. A step names the state that it was
//! decided on, so a late or repeated one is refused.

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::Cluster;
use super::command::{Lifetime, RolloutJob, RolloutStep};
use super::event::What;
use super::migrations::marks;
use super::refusal::Refusal;
use super::status::attributes;
use crate::edit::is_true;

/// A rolling restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Rollout {
    /// The log index of its latest step.
    pub version: u64,
    pub job: RolloutJob,
    /// When it began or was resumed, and when its latest step was taken, in seconds since the epoch.
    pub began_at: i64,
    pub stepped_at: i64,
    pub waiting: Vec<String>,
    pub turn: Option<Turn>,
    pub done: Vec<String>,
    /// Why it does not go on.
    pub stopped: Option<String>,
}

/// The machine that is being worked on.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Turn {
    pub node: String,
    pub stage: Stage,
    /// A standby that an operator has set stays.
    was_standby: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub enum Stage {
    Emptying,
    /// Its executor runs the hook.
    Preparing,
    /// The boot or the process with this id has to end.
    Restarting {
        life: String,
    },
    /// It may run services again.
    Rejoining,
}

impl Rollout {
    pub fn is_unfinished(&self) -> bool {
        self.turn.is_some() || !self.waiting.is_empty()
    }

    pub fn is_under_way(&self) -> bool {
        self.is_unfinished() && self.stopped.is_none()
    }

    /// The machine that has to stay in standby, because it is being emptied, prepared or restarted.
    pub fn held_node(&self) -> Option<&str> {
        let turn = self.turn.as_ref().filter(|turn| turn.stage != Stage::Rejoining)?;
        self.is_under_way().then_some(&turn.node)
    }

    /// Whether the machine whose turn it is has a standby that no operator has set.
    pub fn keeps_standby(&self) -> bool {
        self.turn.as_ref().is_some_and(|turn| turn.stage != Stage::Rejoining && !turn.was_standby)
    }
}

impl Cluster {
    pub fn rollout(&self) -> &Rollout {
        &self.rollout
    }

    pub(super) fn step_rollout(
        &mut self,
        version: u64,
        step: RolloutStep,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let mut rollout = self.rollout().clone();
        let is_under_way = rollout.is_under_way();
        match (step, &mut rollout.turn) {
            _ if version != rollout.version => return Err(Refusal::Superseded),
            (RolloutStep::Cancel, _) => rollout = Rollout::default(),
            (RolloutStep::Begin { job, nodes }, _) if !is_under_way => {
                self.record_rollout();
                rollout = self.begun(rollout, job, nodes, news);
            }
            _ if !is_under_way => return Err(Refusal::Superseded),
            (RolloutStep::Stop { why }, _) => rollout.stopped = Some(why),
            (RolloutStep::Empty { node }, None) if rollout.waiting.contains(&node) => {
                let was_standby =
                    attributes::permanent(&self.cib, &node, "standby").is_some_and(is_true);
                self.set_standby(&node, Some("on"), news);
                rollout.waiting.retain(|other| *other != node);
                rollout.turn = Some(Turn { node, stage: Stage::Emptying, was_standby });
            }
            (RolloutStep::Prepare, Some(turn @ Turn { stage: Stage::Emptying, .. })) => {
                turn.stage = Stage::Preparing
            }
            (RolloutStep::Restart { life }, Some(turn @ Turn { stage: Stage::Preparing, .. })) => {
                turn.stage = Stage::Restarting { life };
            }
            (RolloutStep::Rejoin, Some(turn @ Turn { stage: Stage::Restarting { .. }, .. })) => {
                if !turn.was_standby {
                    self.set_standby(&turn.node, None, news);
                }
                turn.stage = Stage::Rejoining;
            }
            (RolloutStep::Finish, Some(Turn { stage: Stage::Rejoining, .. })) => {
                rollout.done.extend(rollout.turn.take().map(|turn| turn.node));
            }
            _ => return Err(Refusal::Superseded),
        }
        self.rollout = Rollout { version: self.index, stepped_at: self.cib.time, ..rollout };
        Ok(())
    }

    /// A rollout that has stopped goes on with its machine. That is emptied again, unless it has been restarted.
    fn begun(
        &mut self,
        mut earlier: Rollout,
        job: RolloutJob,
        nodes: Vec<String>,
        news: &mut Vec<What>,
    ) -> Rollout {
        if !earlier.is_unfinished() {
            earlier.done.clear();
        }
        earlier.turn.take_if(|turn| !nodes.contains(&turn.node));
        if let Some(turn) = earlier.turn.as_mut().filter(|turn| turn.stage != Stage::Rejoining) {
            self.set_standby(&turn.node, Some("on"), news);
            marks::end_stays_on(&mut self.cib.xml, &turn.node);
            turn.stage = Stage::Emptying;
        }
        let has_turn = |node: &String| earlier.turn.as_ref().is_some_and(|turn| turn.node == *node);
        let waiting = nodes
            .into_iter()
            .filter(|node| !has_turn(node) && !earlier.done.contains(node))
            .collect();
        Rollout { job, waiting, began_at: self.cib.time, stopped: None, ..earlier }
    }

    fn set_standby(&mut self, node: &str, value: Option<&str>, news: &mut Vec<What>) {
        // If the node has been removed, the leader stops the rollout.
        let _ = self.set_attribute(
            node.to_owned(),
            "standby".into(),
            value.map(str::to_owned),
            Lifetime::Permanent,
            news,
        );
    }
}
