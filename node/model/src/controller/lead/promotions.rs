//! Lets a node with an old promotion score join only after a promotion on another node.
//!
//! A permanent score outlasts its node's absence. Agents such as `pgsqlms` raise the new primary's score above it only in
//! the first monitor. Until then, a plan would give the role back to the node with the older data. Waiting is safe,
//! because the rest of the cluster cannot tell it from a slow start.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::Following;
use crate::cluster::Cluster;
use crate::cluster::plan::action::{expected_code, resource};
use crate::cluster::status::attributes;
use crate::controller::{Controller, Joined};
use crate::orders::ResultCode;

/// The longest time for which a node waits, in milliseconds.
const LONGEST_WAIT_MS: u64 = 60_000;

impl Following {
    /// Begins, continues or ends the wait of an executor. Returns whether it waits.
    pub(super) fn awaits_promotion(
        &mut self,
        cluster: &Cluster,
        executor: &Joined,
        now_ms: u64,
    ) -> bool {
        let is_empty = !cluster.may_run_services(&executor.node)
            && self.services.as_ref().is_some_and(|services| services.is_empty())
            && !self.is_ahead(cluster, executor);
        let since_ms = self.awaits_promotion_ms.unwrap_or(now_ms);
        let waits = is_empty
            && now_ms.saturating_sub(since_ms) < LONGEST_WAIT_MS
            && has_contested_score(cluster, &executor.node);
        self.awaits_promotion_ms = waits.then_some(since_ms);
        waits
    }
}

impl Controller {
    /// The nodes that this leader keeps from joining until a promotion is complete.
    pub fn nodes_awaiting_promotion(&self) -> impl Iterator<Item = &str> {
        let nodes = self.leading.iter().flat_map(|leading| &leading.nodes);
        nodes.filter(|(_, it)| it.awaits_promotion_ms.is_some()).map(|(node, _)| node.as_str())
    }
}

/// Whether a node has a permanent score for a service whose promotion, or first monitor as a primary, is still open.
fn has_contested_score(cluster: &Cluster, node: &str) -> bool {
    let is_promoting = |action: &GraphAction| {
        action.to_task() == Task::Promote || expected_code(action) == ResultCode::RUNNING_PROMOTED.0
    };
    let has_score = |service: &str| {
        attributes::permanent(cluster.cib(), node, &format!("master-{service}")).is_some()
    };
    let mut open = cluster.transition().into_iter().flat_map(|plan| plan.open_actions());
    open.any(|(_, action)| is_promoting(action) && resource(action).is_some_and(has_score))
}

#[cfg(test)]
mod tests {
    use super::LONGEST_WAIT_MS;
    use crate::cluster::command::{Command, Lifetime};
    use crate::controller::testing::Sim;

    const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="board" class="stonith" type="fence_x"/>
        <clone id="all"><meta_attributes id="a"><nvpair id="a1" name="promotable" value="true"/></meta_attributes>
          <primitive id="db" class="ocf" provider="p" type="Dummy"><operations>
            <op id="b" name="monitor" interval="5s" role="Promoted"/><op id="c" name="promote" interval="0" timeout="1h"/>
          </operations></primitive></clone></resources><constraints/></configuration></cib>"#;

    fn set_score(sim: &mut Sim, node: &str, score: u32) {
        let (node, name, value) = (node.into(), "master-db".into(), Some(score.to_string()));
        sim.commit(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent });
    }

    fn has_begun(sim: &Sim, at: usize, operation: &str) -> bool {
        sim.operations(at).iter().any(|it| it == operation)
    }

    fn run_until_begun(sim: &mut Sim, at: usize, operation: &str) {
        for _ in 0..300 {
            if has_begun(sim, at, operation) {
                return;
            }
            sim.run(200);
        }
        panic!("{operation} has not begun: {:?}", sim.operations(at));
    }

    /// The primary's machine, n2, has left and is back, while n3 is in a promotion that takes this long.
    fn returned(leave: fn(&mut Sim), promotion_ms: u64) -> Sim {
        let mut sim = Sim::machines(3);
        sim.configure_as(CIB);
        for (node, score) in [("n2", 1_001), ("n3", 1_000), ("n1", 990)] {
            set_score(&mut sim, node, score);
        }
        sim.run(5_000);
        assert!(has_begun(&sim, 1, "promote db"));
        sim.forget_operations();
        sim.durations_ms.extend([("promote", promotion_ms), ("monitor", 2_000)]);
        leave(&mut sim);
        run_until_begun(&mut sim, 2, "promote db");
        sim.run(2_000);
        sim.revive(1);
        sim.run(1_000);
        sim
    }

    fn is_back(sim: &Sim) -> bool {
        sim.leading().cluster().nodes()["n2"].online
    }

    #[test]
    fn a_returning_primary_does_not_take_its_role_back_with_its_old_score() {
        let departures: [fn(&mut Sim); 2] = [|sim| sim.stop_machine(1), |sim| sim.cut_power(&[1])];
        for leave in departures {
            let mut sim = returned(leave, 10_000);
            assert_eq!(Vec::from_iter(sim.leading().nodes_awaiting_promotion()), ["n2"]);
            sim.forget_operations();
            run_until_begun(&mut sim, 2, "monitor db");
            sim.run(1_000);
            assert!(!is_back(&sim));
            set_score(&mut sim, "n3", 1_001);
            sim.run(10_000);
            assert!(has_begun(&sim, 1, "start db"));
            assert!(!has_begun(&sim, 1, "promote db") && !has_begun(&sim, 2, "demote db"));
        }
    }

    #[test]
    fn a_node_waits_for_a_promotion_for_a_limited_time() {
        let mut sim = returned(|sim| sim.stop_machine(1), 10 * LONGEST_WAIT_MS);
        assert!(!is_back(&sim));
        sim.run(LONGEST_WAIT_MS + 1_000);
        assert!(is_back(&sim));
    }
}
