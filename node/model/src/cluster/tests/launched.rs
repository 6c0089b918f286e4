//! Services with the option `container`, which the engine never probes.

use crate::cluster::command::{Cleanup, Command};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;

/// `app` runs in the container `vm`, which prefers this node.
fn cib(preferred: &str, is_managed: bool) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <primitive id="vm" class="ocf" provider="lockstep" type="Dummy">
          <meta_attributes id="m"><nvpair id="m1" name="is-managed" value="{is_managed}"/></meta_attributes></primitive>
        <primitive id="app" class="ocf" provider="lockstep" type="Dummy">
          <meta_attributes id="c"><nvpair id="c1" name="container" value="vm"/></meta_attributes></primitive>
        </resources><constraints><rsc_location id="l" rsc="vm" node="{preferred}" score="9"/></constraints>
        </configuration></cib>"#
    )
}

#[test]
fn a_refresh_does_not_lose_a_service_in_a_container() {
    for (home, failed_probe) in
        [("n2", None), ("n2", Some("probe vm on n1")), ("n1", Some("probe vm on n2"))]
    {
        let mut sim = Sim::machines(3);
        for is_managed in [true, false] {
            sim.configure_as(&cib(home, is_managed));
            sim.run(8_000);
        }
        assert_eq!(runs_on(&sim, "app"), [home]);
        sim.forget_operations();
        sim.codes.extend(failed_probe.map(|probe| (probe, 1)));
        sim.propose(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } });
        sim.run(8_000);
        let operations = Vec::from_iter((0..3).flat_map(|at| sim.operations(at)));
        let count = |operation| operations.iter().filter(|it| *it == operation).count();
        assert_eq!(count("start app"), count("stop app"), "{failed_probe:?}: {operations:?}");
        assert_eq!(runs_on(&sim, "app").len(), 1, "{failed_probe:?}: {operations:?}");
    }
}
