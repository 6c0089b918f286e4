//! Records shutdown locks. With the option `shutdown-lock`, a service waits for a node that has left in order.
//!
//! The engine decides on a lock, and hands it to the actions on that node. Later plans only know it from the history.

use lockstep_engine::graph::GraphAction;

use super::Nodes;
use crate::cluster::cib::Cib;
use crate::cluster::plan::kind::Kind;
use crate::cluster::status;
use crate::orders::{AgentName, Outcome, ResultCode};

/// The attribute of a history with the time of the shutdown.
const LOCK: &str = "shutdown-lock";

/// A resource that waits for a node.
pub(in crate::cluster) struct Lock {
    resource: String,
    agent: AgentName,
    since: String,
}

/// After a result was recorded: keeps the action's lock while its service is stopped, and ends it otherwise.
pub(in crate::cluster) fn record_lock(
    cib: &mut Cib,
    node: &str,
    resource: &str,
    action: &GraphAction,
    outcome: &Outcome,
) {
    let history = status::resource_history(cib, node, resource);
    let Some((since, history)) = action.shutdown_lock.zip(history) else {
        return;
    };
    let is_stopped = matches!(
        (Kind::of(action), outcome.code),
        (Kind::Stop, ResultCode::OK) | (Kind::Probe, ResultCode::NOT_RUNNING)
    );
    cib.xml.set_attr(history, LOCK, &if is_stopped { since } else { 0 }.to_string());
}

/// The locks in a node's history.
pub(in crate::cluster) fn locks_on(cib: &Cib, node: &str) -> Vec<Lock> {
    let state = status::find_state(cib, node).into_iter();
    let locks = state.flat_map(|state| status::histories(cib, state)).filter_map(|(name, it)| {
        let since = cib.attr(it, LOCK).filter(|since| *since != "0")?.to_owned();
        Some(Lock { resource: name.to_owned(), agent: status::agent_of(cib, it)?, since })
    });
    locks.collect()
}

impl Nodes {
    /// Gives a node that has returned its locks back, each with a history that only asks for a probe. Without that probe,
    /// the service would count as running.
    pub(in crate::cluster) fn restore_locks(&self, cib: &mut Cib, node: &str, locks: Vec<Lock>) {
        if locks.is_empty() || self.may_skip_probes(cib) {
            return;
        }
        for Lock { resource, agent, since } in locks {
            status::suspect(&mut cib.xml, node, &resource, &agent);
            if let Some(trace) = status::history_or_trace(cib, node, &resource) {
                cib.xml.set_attr(trace, LOCK, &since);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::cluster::attributes::SHUTDOWN;
    use crate::cluster::command::{Cleanup, Command, Lifetime};
    use crate::controller::testing::Sim;
    use crate::controller::testing::loops::{CIB, runs_on, started};

    fn set(sim: &mut Sim, node: &str, name: &str) {
        let (node, name, value) = (node.to_owned(), name.to_owned(), Some("1".to_owned()));
        sim.propose(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
        sim.play();
    }

    /// n3 has left, and `web` waits for it.
    fn locked() -> Sim {
        let cib = CIB.replace(
            r#""start-failure-is-fatal" value="false""#,
            r#""shutdown-lock" value="true""#,
        );
        let mut sim = started(&cib);
        sim.play();
        set(&mut sim, "n3", SHUTDOWN);
        sim.power_off("n3");
        sim.pass_time(1_100);
        set(&mut sim, "n2", "rack");
        assert_eq!(runs_on(&sim, "web"), [""; 0]);
        sim
    }

    #[test]
    fn a_locked_service_waits_for_its_node_whatever_else_happens() {
        let mut sim = locked();
        sim.boot("n3", 2);
        sim.play();
        assert_eq!(runs_on(&sim, "web"), ["n3"]);
        set(&mut sim, "n3", "standby");
        assert_eq!(runs_on(&sim, "web").len(), 1, "the lock has ended");
    }

    #[test]
    fn a_refresh_ends_a_lock() {
        let mut sim = locked();
        let what = Cleanup { node: Some("n3".into()), everything: true, ..Cleanup::default() };
        sim.propose(Command::Cleanup { what });
        sim.play();
        assert_eq!(runs_on(&sim, "web").len(), 1);
    }
}
