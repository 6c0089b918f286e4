//! Tracks the replacement of the cluster's certificate authority.
//!
//! A rotation has three [stages](Stage). Each one begins when every controller and every executor has confirmed the one
//! before it, so any two of them accept each other at all times. The state has the new authority's certificate, and
//! never its key.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::Cluster;
use super::command::{ControllerId, Party, RotationStep};
use super::plan::policy::Reached;
use super::refusal::Refusal;

/// What all machines do next.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode, Serialize, Deserialize,
)]
pub enum Stage {
    /// Trust the new authority besides the old one. Controllers also fetch its key.
    Trust,
    /// Show a certificate of the new authority.
    Reissue,
    /// Forget the old authority.
    Retire,
}

/// The progress of a rotation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Rotation {
    /// Changes with the stage and with the authority. Each step names its round, so that late ones are dropped.
    pub round: u64,
    /// `None` if no rotation is under way.
    pub stage: Option<Stage>,
    /// The new authority's certificate, once the leader has made it.
    authority: Option<String>,
    confirmed: BTreeSet<Party>,
    /// Whether another rotation follows this one.
    is_repeated: bool,
}

/// What a round asks of every machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requirement {
    pub round: u64,
    pub stage: Stage,
    /// The new authority's certificate, as PEM.
    pub authority: String,
}

impl Rotation {
    /// `None` unless a rotation is under way and has its authority.
    pub fn requirement(&self) -> Option<Requirement> {
        Some(Requirement {
            round: self.round,
            stage: self.stage?,
            authority: self.authority.clone()?,
        })
    }

    /// Whether a rotation is under way, and this party has not confirmed its round.
    pub fn awaits(&self, party: &Party) -> bool {
        self.stage.is_some() && !self.confirmed.contains(party)
    }

    fn enter(&mut self, stage: Option<Stage>, authority: Option<String>) {
        (self.stage, self.authority) = (stage, authority);
        self.round += 1;
        self.confirmed.clear();
    }

    /// The operator may have removed a controller that knows the new key, so a second request needs another authority.
    fn begin(&mut self) {
        match self.stage {
            None | Some(Stage::Trust) => self.enter(Some(Stage::Trust), None),
            // Certificates of the new authority are in use already.
            Some(Stage::Reissue | Stage::Retire) => self.is_repeated = true,
        }
    }

    fn advance(&mut self, Requirement { stage, authority, .. }: Requirement) {
        match stage {
            Stage::Trust => self.enter(Some(Stage::Reissue), Some(authority)),
            Stage::Reissue => self.enter(Some(Stage::Retire), Some(authority)),
            Stage::Retire => {
                let next = std::mem::take(&mut self.is_repeated).then_some(Stage::Trust);
                self.enter(next, None);
            }
        }
    }
}

impl Cluster {
    /// The progress of the latest rotation.
    pub fn rotation(&self) -> &Rotation {
        &self.rotation
    }

    /// The parties that the present round waits for, in a group of these controllers.
    pub fn awaited_by_rotation(
        &self,
        controllers: impl IntoIterator<Item = ControllerId>,
    ) -> Vec<Party> {
        let nodes: BTreeSet<_> =
            self.nodes.records.keys().chain(self.nodes.remote.keys()).collect();
        let nodes = nodes.into_iter().filter(|node| self.needs_its_certificate(node));
        let executors = nodes.cloned().map(Party::Executor);
        let all = controllers.into_iter().map(Party::Controller).chain(executors);
        all.filter(|party| self.rotation.awaits(party)).collect()
    }

    /// Whether a node has a certificate with which it takes part, or may return.
    fn needs_its_certificate(&self, node: &str) -> bool {
        let record = self.nodes.records.get(node);
        if self.nodes.is_removed(node) || self.nodes.is_former_remote(&self.cib, node) {
            // It may still have to stop its services.
            return self.nodes.is_removed(node) && record.is_some_and(|record| record.online);
        }
        match self.nodes.remote.get(node) {
            // A container gets a new certificate at each start.
            Some(Reached::Container) => {
                self.cib.connection(node).is_some() || self.plans.acts_on(node)
            }
            _ => record.is_some(),
        }
    }

    pub(super) fn step_rotation(&mut self, step: RotationStep) -> Result<(), Refusal> {
        let Rotation { round: present, stage, .. } = self.rotation;
        match (step, self.rotation.requirement()) {
            (RotationStep::Begin, _) => self.rotation.begin(),
            (RotationStep::Propose { round, authority }, _)
                if round == present && stage == Some(Stage::Trust) =>
            {
                self.rotation.enter(stage, Some(authority));
            }
            (RotationStep::Confirm { round, party }, Some(_)) if round == present => {
                self.rotation.confirmed.insert(party);
            }
            // Only the leader knows the learners. But a node may have joined since it has looked.
            (RotationStep::Advance { round }, Some(requirement))
                if round == present && self.awaited_by_rotation([]).is_empty() =>
            {
                self.rotation.advance(requirement);
            }
            _ => return Err(Refusal::Superseded),
        }
        Ok(())
    }
}
