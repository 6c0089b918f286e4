//! A node's reaction to the news that it was fenced.
//!
//! Then it lives: the device only cuts it off its disks or its network, or says what is not true.
//! Its services are started elsewhere, so it must not go on as if nothing had happened. As under
//! Pacemaker it ends, and the operator who configured the device starts it again; or it restarts the machine.

use super::Controller;
use crate::cluster::event::What;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::status;

/// The values of the option `fencing-reaction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Lockstep ends on this node, and stays away.
    Stop,
    /// The machine is restarted at once.
    Panic,
}

impl Controller {
    /// The reaction of this node to its own fencing; `None` for any other event. The executor's
    /// process number tells whether the node is still in the same life.
    pub fn reaction_to(&self, what: &What) -> Option<Reaction> {
        let own = self.own_node.as_ref()?;
        let record = self.cluster.nodes().get(own)?;
        let executor = &self.peers.get(own)?.executor;
        let is_own_fencing = match what {
            What::Done { order, expected: true, .. } => {
                let transition = self.cluster.transition();
                let transition = transition.filter(|t| t.number == order.transition)?;
                let action = transition.action(transition.synapse_of(order.action)?);
                let target = action.node.as_ref().map(|node| &node.name);
                is_switching_off(action) && target == Some(own)
            }
            What::SwitchedOff { node, .. } | What::ConfirmedFenced { node } => node == own,
            _ => false,
        };
        if !is_own_fencing || executor.incarnation != record.incarnation || record.online {
            return None;
        }
        Some(match status::option(self.cluster.cib(), "fencing-reaction") {
            Some(reaction) if reaction.eq_ignore_ascii_case("panic") => Reaction::Panic,
            _ => Reaction::Stop,
        })
    }
}

#[cfg(test)]
mod tests {
    use lockstep_base::moment::Moment;

    use super::*;
    use crate::cluster::command::{Command, Entry};
    use crate::cluster::testing::{CIB, Scripted, cluster_step, graph, node_up, report};
    use crate::controller::{Effect, Input, Joined, Patience, Settings};
    use crate::orders::ConnectionId;

    /// The reaction of n1 when n2 has fenced it, and its executor is this one.
    fn reaction(options: &str, incarnation: u64) -> Option<Reaction> {
        let settings = Settings {
            cluster: "test".into(),
            id: 1,
            incarnation: 1,
            voters: 3,
            node_lost_ms: 1_000,
            join_wait_ms: 1_000,
            patience_ms: 1_000,
        };
        let policy = Scripted::new(vec![graph(&[cluster_step("stonith", "n1", &[])])]);
        let controller = Controller::new(settings, policy);
        let mut controller = controller.on_node("n1", Patience::default());
        let now = Moment { monotonic_ms: 0, at: 1, utc_offset: 0 };
        let executor = Joined { node: "n1".into(), journal: 1, incarnation, acknowledged: 0 };
        let connection = ConnectionId(7);
        let joined = Input::Joined { connection, executor };
        controller.step(now, joined).unwrap();
        let options = format!(
            r#"<crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>"#
        );
        let commands = [
            Command::ReplaceConfig {
                expected: None,
                cib: CIB.replace("<crm_config/>", &options).into(),
            },
            node_up("n1", 1, 10),
            node_up("n2", 2, 20),
            Command::Plan { transition: 1, utc_offset: 0, feature_set: String::new() },
            Command::Report { node: "n2".into(), journal: 2, report: report(1, (1, 1), 0) },
        ];
        let mut reaction = None;
        for (index, command) in (1..).zip(commands) {
            let entry = Entry { at: 1, request: None, command };
            let data = entry.encode();
            let effects = controller.step(now, Input::Committed { index, data });
            for effect in effects.unwrap() {
                if let Effect::Event(event) = effect {
                    reaction = reaction.or(controller.reaction_to(&event.what));
                }
            }
        }
        reaction
    }

    #[test]
    fn who_hears_of_his_own_fencing_ends_or_restarts_the_machine() {
        let panic = r#"<nvpair id="f" name="fence-reaction" value="panic"/>"#;
        assert_eq!(reaction("", 10), Some(Reaction::Stop));
        assert_eq!(reaction(panic, 10), Some(Reaction::Panic));
        assert_eq!(reaction(panic, 11), None, "that was another life");
    }
}
