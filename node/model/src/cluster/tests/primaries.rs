//! Primaries that may not be demoted, with the real engine.

use crate::controller::testing::Sim;

const INSTANCE: &str = r#"<primitive id="db" class="ocf" provider="lockstep" type="Stateful"/>"#;

/// Each node may have the primary, and this one is preferred.
fn cib(instance: &str, maintenance: bool, instances: usize, preferred: &str, rule: &str) -> String {
    let locations = String::from_iter(["n1", "n2", "n3"].map(|node| {
        let score = if node == preferred { 100 } else { 10 };
        format!(
            r#"<rsc_location id="l-{node}" rsc="c" role="Promoted" node="{node}" score="{score}"/>"#
        )
    }));
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes>
        <node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"><instance_attributes id="a">
          <nvpair id="am" name="maintenance" value="{maintenance}"/></instance_attributes></node></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"/>
          <clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
          <nvpair id="x" name="clone-max" value="{instances}"/></meta_attributes>{instance}</clone></resources>
        <constraints>{locations}{rule}</constraints></configuration></cib>"#
    )
}

fn promotions(sim: &Sim) -> Vec<usize> {
    (0..3).filter(|at| sim.operations(*at).iter().any(|it| it.starts_with("promote"))).collect()
}

#[test]
fn no_second_primary_is_promoted_beside_one_in_maintenance() {
    let group = format!(r#"<group id="g">{INSTANCE}</group>"#);
    let ban = r#"<rsc_location id="b" rsc="c" node="n3" score="-INFINITY"/>"#;
    for instance in [INSTANCE, &group] {
        for (instances, rule) in [(3, ""), (3, ban), (2, ""), (1, "")] {
            let mut sim = Sim::machines(3);
            let mut play = |cib: String| {
                sim.forget_operations();
                sim.configure_as(&cib);
                sim.run(8_000);
                promotions(&sim)
            };
            let case = format!("{instances} of {instance} {rule}");
            assert_eq!(play(cib(instance, false, 3, "n3", "")), [2], "{case}");
            assert_eq!(play(cib(instance, true, instances, "n1", rule)), [0; 0], "{case}");
            assert_eq!(play(cib(instance, false, instances, "n1", ban)).len(), 1, "{case}");
        }
    }
}
