//! Primaries that crash, with the real engine.

use crate::controller::testing::Sim;

/// Crashes the primary on n1, which has the best of these scores. Returns the starts and promotions that follow, in order.
fn after_crash(kind: &str, scores: &[&str], constraint: &str) -> Vec<String> {
    let mut sim = Sim::machines(3);
    sim.configure_as(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="{kind}"><operations>
        <op id="o" name="monitor" interval="2s" role="Promoted"/></operations></primitive></clone></resources>
        <constraints>{constraint}</constraints></configuration></cib>"#
    ));
    sim.run(3_000);
    for (at, score) in scores.iter().enumerate() {
        sim.set_attribute(at, "master-db", score);
    }
    sim.run(3_000);
    let primary = ("n1".to_owned(), "db".to_owned());
    assert!(sim.promoted.remove(&primary) && sim.services.remove(&primary));
    sim.durations_ms.extend([("start", 1_000), ("promote", 3_000), ("demote", 1_000)]);
    let (mut story, mut before) = (Vec::new(), (sim.services.clone(), sim.promoted.clone()));
    for _ in 0..150 {
        sim.run(200);
        let started = sim.services.difference(&before.0).map(|(node, _)| format!("start {node}"));
        let promoted =
            sim.promoted.difference(&before.1).map(|(node, _)| format!("promote {node}"));
        story.extend(started.chain(promoted));
        before = (sim.services.clone(), sim.promoted.clone());
    }
    story
}

#[test]
fn a_primary_that_comes_back_empty_only_starts_after_the_promotion_of_a_replica() {
    let prefers_n1 = r#"<rsc_location id="l" rsc="c" role="Promoted" node="n1" score="INFINITY"/>"#;
    for constraint in ["", prefers_n1] {
        // Nothing here removes the old score, so n1 takes over again, as a replica that has the data.
        let story = after_crash("redis", &["100", "10", "5"], constraint);
        assert_eq!(story, ["promote n2", "start n1", "promote n1"], "{constraint}");
    }
}

#[test]
fn a_primary_restarts_in_place_if_its_data_is_durable_or_no_replica_can_take_over() {
    let only_n1 = r##"<rsc_location id="l" rsc="c"><rule id="r" role="Promoted" score="-INFINITY">
        <expression id="e" attribute="#uname" operation="ne" value="n1"/></rule></rsc_location>"##;
    for (kind, scores, constraint) in [
        ("pgsqlms", &["100", "10", "5"][..], ""),
        ("redis", &["100"], ""),
        ("redis", &["100", "10", "5"], only_n1),
    ] {
        let story = after_crash(kind, scores, constraint);
        assert_eq!(story, ["start n1", "promote n1"], "{kind} {scores:?} {constraint}");
    }
}
