//! Gets the sign-offs of executors into the log.
//!
//! An executor tells every controller that it leaves, and each of them proposes that until the log has it. Otherwise a
//! leader that ends at this moment would have a node fenced that has left in order.

use lockstep_base::moment::Moment;

use super::{Controller, Effect, is_report_due, submit};
use crate::cluster::command::{Command, NodeNews};
use crate::orders::ConnectionId;
use crate::orders::tenure::SignOff;

#[derive(Debug)]
pub(super) struct PendingSignOff {
    sign_off: SignOff,
    /// The one that the log still lacked when the latest one came. The later tenure may never have joined.
    earlier: Option<SignOff>,
    proposed_ms: Option<u64>,
}

impl Controller {
    /// Handles the last message of an executor that leaves.
    pub(super) fn executor_leaves(&mut self, now: Moment, connection: ConnectionId, said: SignOff) {
        if let Some(node) = self.nodes_by_connection.get(&connection).cloned() {
            self.hear_sign_off(now, node, said);
        }
    }

    pub(super) fn hear_sign_off(&mut self, now: Moment, node: String, sign_off: SignOff) {
        if self.own.node.as_ref() == Some(&node) && self.leaves_with(sign_off.tenant.process) {
            self.own.sign_off = Some(sign_off.clone());
            self.begin_departure(&node, now);
        }
        // The leader goes first.
        let proposed_ms = self.leading.is_none().then_some(now.monotonic_ms);
        let earlier = self.missing_sign_off(&node).cloned();
        self.sign_offs.insert(node, PendingSignOff { sign_off, earlier, proposed_ms });
    }

    /// The sign-off of the tenure that is open in the log.
    fn missing_sign_off(&self, node: &str) -> Option<&SignOff> {
        let (pending, life) = (self.sign_offs.get(node)?, self.cluster.life(node)?);
        std::iter::once(&pending.sign_off)
            .chain(&pending.earlier)
            .find(|it| life.is_open_for(&it.tenant))
    }

    /// The command for a node's sign-off, if the log lacks it.
    pub(super) fn sign_off_command(&self, node: &str) -> Option<Command> {
        let news = NodeNews::SignOff(self.missing_sign_off(node)?.clone());
        Some(Command::Life { node: node.to_owned(), news })
    }

    pub(super) fn propose_sign_offs(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let cluster = &self.cluster;
        // A controller that is behind keeps the sign-off of a tenure that it does not know yet.
        self.sign_offs.retain(|node, pending| {
            let life = cluster
                .life(node)
                .filter(|life| life.tenant.process == pending.sign_off.tenant.process);
            life.is_none_or(|life| life.phase.is_open())
        });
        if self.quorum_lost.is_some() {
            return;
        }
        for node in self.sign_offs.keys().cloned().collect::<Vec<_>>() {
            if let Some(command) = self.sign_off_command(&node)
                && let Some(pending) = self.sign_offs.get_mut(&node)
                && is_report_due(&mut pending.proposed_ms, now)
            {
                out.push(submit(now, command));
            }
        }
    }
}
