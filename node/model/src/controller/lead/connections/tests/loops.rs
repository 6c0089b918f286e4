//! Tests a guest that is restarted again and again.

use super::{cib_with_guest, runs};
use crate::controller::testing::loops::upgraded;

#[test]
fn a_service_that_keeps_getting_its_guest_restarted_has_pauses_and_is_named() {
    let only_n4 = r##"<rsc_location id="only" rsc="db"><rule id="r" score="-INFINITY">
        <expression id="e" attribute="#uname" operation="ne" value="n4"/></rule></rsc_location></constraints>"##;
    let mut sim = upgraded(&cib_with_guest().replace("</constraints>", only_n4));
    sim.codes.insert("stop db", 1);
    for boot in 1..4 {
        sim.play();
        sim.boot("n4", boot);
        sim.play();
        assert!(runs(&sim, "n4", "db"), "boot {boot}");
        sim.services.retain(|(node, _)| node != "n4");
        sim.pass_time(2_100);
        sim.play();
        sim.power_off("n4");
    }
    sim.boot("n4", 4);
    sim.play();
    let repeated = sim.leading().repeated();
    assert!(repeated.iter().any(|it| (&*it.resource, it.count) == ("db", 3)), "{repeated:?}");
    assert!(!runs(&sim, "n4", "db"));
}
