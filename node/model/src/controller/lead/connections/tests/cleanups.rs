//! Tests cleanups of the resources that guests and bundles imply.

use super::bundles::{IN_BUNDLE, bundle, let_in};
use super::{cib_with_guest, runs, state};
use crate::cluster::command::Command;
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{cleanup, is_online, upgraded};
use crate::executor::Record;
use crate::orders::Work;

/// The starts and stops that all machines have run.
fn changes(sim: &Sim, nodes: &[&str]) -> Vec<String> {
    let records = nodes.iter().flat_map(|node| sim.journal(node).iter());
    let changes = records.filter_map(|record| match record {
        Record::Began(order) => match &order.work {
            Work::Operate(it) if it.changes_state() => Some(format!("{} {}", it.task, it.resource)),
            _ => None,
        },
        _ => None,
    });
    changes.collect()
}

fn settle(sim: &mut Sim) {
    sim.run(3_000);
    sim.play();
}

fn assert_harmless_cleanup(sim: &mut Sim, nodes: &[&str], case: &str) {
    let has_failures = |sim: &Sim| state(sim).to_xml().contains("fail-count");
    assert!(has_failures(sim), "{case}");
    let before = changes(sim, nodes);
    sim.commit(cleanup(None, None));
    settle(sim);
    assert_eq!(changes(sim, nodes), before, "{case}");
    assert!(!has_failures(sim) && !state(sim).to_xml().contains("removed before"), "{case}");
    sim.assert_equal_states();
}

fn with_guest() -> Sim {
    let mut sim = upgraded(&cib_with_guest());
    sim.play();
    sim.boot("n4", 1);
    sim.play();
    sim
}

#[test]
fn a_cleanup_leaves_a_guest_running_that_was_recovered() {
    let mut sim = with_guest();
    sim.power_off("n4");
    sim.services.retain(|(node, _)| node != "n4");
    sim.run(35_000);
    sim.boot("n4", 2);
    settle(&mut sim);
    assert_harmless_cleanup(&mut sim, &["n1", "n2", "n3", "n4"], "a guest");
    assert!(is_online(&sim, "n4") && runs(&sim, "n4", "db"));
}

#[test]
fn a_cleanup_takes_a_guest_back_whose_machine_is_unmanaged() {
    let mut sim = with_guest();
    let unmanaged = r#"<nvpair id="u" name="is-managed" value="false"/><nvpair id="vm-node""#;
    sim.configure_as(&cib_with_guest().replace(r#"<nvpair id="vm-node""#, unmanaged));
    sim.disconnect(|_, node| node == "n4");
    sim.run(35_000);
    (0..3).for_each(|controller| sim.connect(controller, "n4"));
    settle(&mut sim);
    let nodes = ["n1", "n2", "n3", "n4"];
    let before = changes(&sim, &nodes);
    sim.commit(cleanup(None, None));
    settle(&mut sim);
    sim.configure_as(&cib_with_guest());
    settle(&mut sim);
    assert_eq!(changes(&sim, &nodes), before);
    assert!(sim.leading().cluster().connection("n4").is_some() && runs(&sim, "n4", "db"));
}

#[test]
fn a_cleanup_leaves_the_parts_of_a_bundle_running_that_were_recovered() {
    for (inside, part) in
        [("", "web-podman-0"), ("", "web-ip-10.0.0.8"), (IN_BUNDLE, "web-podman-0")]
    {
        let mut sim = bundle(inside);
        let guests = if inside.is_empty() { &[][..] } else { &["web-0", "web-1"] };
        let_in(&mut sim);
        for guest in guests {
            sim.boot(guest, 1);
            sim.play();
        }
        let host = ["n1", "n2"].into_iter().find(|host| runs(&sim, host, part)).unwrap();
        sim.propose(Command::Fail { node: host.into(), resource: part.into() });
        settle(&mut sim);
        assert_harmless_cleanup(&mut sim, &[&["n1", "n2"], guests].concat(), part);
    }
}
