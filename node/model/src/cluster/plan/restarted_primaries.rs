//! Finds plans that restart a primary, and lack its promotion.
//!
//! If an ordering or an unfencing causes the restart, the engine takes the instance to be promoted afterwards, as Pacemaker
//! does. Its monitor would then fail, and so would the services that need it. A new plan after the demotion promotes it.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::Plans;
use super::action::{expected_code, is_on, resource};
use crate::orders::ResultCode;

impl Plans {
    /// Whether the plan restarts the instance that this action has demoted, and takes it for a primary afterwards.
    pub(in crate::cluster) fn would_stay_unpromoted(&self, action: &GraphAction) -> bool {
        let (Some(plan), Some(node)) = (&self.transition, &action.node) else { return false };
        let open = |task| {
            let all = plan.open_actions().map(|(_, it)| it);
            all.filter(move |it| it.to_task() == task && resource(it) == resource(action))
        };
        let here = |task| open(task).filter(|it| is_on(it, &node.name));
        let expects_primary = |it| expected_code(it) == ResultCode::RUNNING_PROMOTED.0;
        action.to_task() == Task::Demote
            && here(Task::Start).next().is_some()
            && here(Task::Promote).next().is_none()
            && (here(Task::Monitor).any(expects_primary) || open(Task::Promote).next().is_none())
    }
}

#[cfg(test)]
mod tests {
    use crate::controller::testing::Sim;

    /// The primary of `p` needs `base` and the storage, and `db` needs the primary.
    fn cib(disks: u8, version: u8) -> String {
        format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <primitive id="disk" class="stonith" type="fence_scsi">
              <meta_attributes id="a"><nvpair id="a1" name="provides" value="unfencing"/></meta_attributes>
              <instance_attributes id="b"><nvpair id="b1" name="devices" value="{disks}"/></instance_attributes></primitive>
            <primitive id="base" class="ocf" provider="p" type="Dummy">
              <instance_attributes id="c"><nvpair id="c1" name="version" value="{version}"/></instance_attributes></primitive>
            <clone id="all"><meta_attributes id="d"><nvpair id="d1" name="promotable" value="true"/></meta_attributes>
              <primitive id="p" class="ocf" provider="p" type="Dummy">
              <operations><op id="e" name="monitor" interval="3s" role="Promoted"/></operations></primitive></clone>
            <primitive id="db" class="ocf" provider="p" type="Dummy"/></resources><constraints>
            <rsc_order id="f" first="base" then="all"/>
            <rsc_order id="g" first="all" first-action="promote" then="db" then-action="start"/>
            <rsc_colocation id="h" rsc="db" with-rsc="all" with-rsc-role="Promoted" score="INFINITY"/>
            </constraints></configuration></cib>"#
        )
    }

    #[test]
    fn a_primary_that_restarts_for_something_else_is_promoted_before_its_users_start() {
        for changed in [cib(2, 1), cib(1, 2)] {
            let mut sim = Sim::machines(3);
            sim.configure_as(&cib(1, 1));
            sim.run(3_000);
            sim.set_attribute(0, "master-p", "10");
            sim.run(3_000);
            sim.forget_operations();
            sim.configure_as(&changed);
            sim.run(9_000);
            let expected = ["demote p", "stop p", "start p", "promote p", "start db"];
            let mut operations = sim.operations(0);
            operations.retain(|it| expected.contains(&it.as_str()));
            assert_eq!(operations, expected);
        }
    }

    #[test]
    fn the_promotion_of_a_second_primary_does_not_count_for_the_first() {
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib(1, 1));
        sim.run(3_000);
        sim.set_attribute(0, "master-p", "10");
        sim.set_attribute(1, "master-p", "5");
        sim.run(3_000);
        sim.forget_operations();
        let two = r#"<nvpair id="d2" name="promoted-max" value="2"/><nvpair id="d1""#;
        sim.configure_as(&cib(1, 2).replace(r#"<nvpair id="d1""#, two));
        sim.run(9_000);
        let count = |call: &str| sim.operations(0).iter().filter(|it| *it == call).count();
        assert_eq!([count("start p"), count("promote p")], [1, 1]);
    }
}
