//! States survive being written and read.

use super::*;
use crate::cluster::Refusal;
use crate::cluster::command::{Command, TicketChange};
use crate::cluster::testing::{Rig, Scripted, graph, step};

#[test]
fn a_snapshot_that_is_none_is_refused_whatever_it_is() {
    let policy = Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])])]);
    let mut rig = Rig::ready(&policy);
    rig.plan();
    let good = rig.cluster().snapshot();
    let restore = |name: &str, bytes: &[u8]| Cluster::restore(name, bytes, policy.clone()).err();
    assert!(restore("test", &good).is_none());
    assert!(matches!(restore("other", &good), Some(SnapshotError::OfAnother(_))));
    for (layout, expected) in [
        (
            12,
            "the snapshot has layout 12, and this version only knows layouts up to 11: upgrade this controller and start it again",
        ),
        (9, "the snapshot cannot be read: layout 9 is unexpected"),
    ] {
        let mut other = good.clone();
        other[0] = layout;
        let error = restore("test", &other).unwrap();
        assert_eq!(error.to_string(), expected);
    }
    for length in 0..good.len() {
        assert!(restore("test", &good[..length]).is_some(), "cut to {length} bytes");
    }
}

#[test]
fn a_controller_that_cannot_rebuild_the_graph_of_a_snapshot_keeps_its_outline() {
    let graphs = vec![graph(&[step("db_start_0", "n1", &[])])];
    let mut rig = Rig::ready(&Scripted::new(graphs.clone()));
    rig.plan();
    let other = Arc::new(Scripted { graphs, diverges: true, ..Scripted::default() });
    let restored = Cluster::restore("test", &rig.cluster().snapshot(), other).unwrap();
    assert!(restored.transition().unwrap().is_outline());
    assert!(restored.snapshot() == rig.cluster().snapshot(), "the same state");
}

#[test]
fn whatever_agents_and_operators_say_the_state_can_be_saved_and_taken_up_again() {
    let policy = Scripted::new(Vec::new());
    let mut rig = Rig::ready(&policy);
    let ticket = |name: &str, value: &str| Command::Ticket {
        ticket: "west".into(),
        change: TicketChange::Attribute { name: name.into(), value: Some(value.into()) },
    };
    for name in ["a b", "1", "", "a:b", "xmlns", "id", "a<b", "\u{1B}"] {
        let refused = Err(Refusal::NotAnAttribute(name.into()));
        assert_eq!(rig.apply(ticket(name, "x")), refused, "{name:?}");
    }
    rig.apply(ticket("owner", "\u{1B}[1mÄ\u{FFFE}\0")).unwrap();
    let saved = rig.cluster().snapshot();
    let restored = Cluster::restore("test", &saved, policy).unwrap();
    assert!(saved == restored.snapshot(), "the same state");
}

#[test]
fn a_compressed_snapshot_restores_the_same_state_unless_it_is_damaged() {
    let policy = Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])])]);
    let mut rig = Rig::ready(&policy);
    rig.plan();
    let plain = rig.cluster().snapshot();
    let small = compress(&plain);
    assert!(small.len() < plain.len() / 2, "{} of {} bytes", small.len(), plain.len());
    let restore = |bytes: &[u8]| Cluster::restore("test", bytes, policy.clone());
    assert!(restore(&small).unwrap().snapshot() == plain);
    let frozen = rig.cluster().freeze();
    assert!(restore(&frozen.compress()).unwrap().snapshot() == plain);
    assert_eq!(frozen.digest(), crate::cluster::digest_of(&plain));
    let mut flipped = small.clone();
    flipped[small.len() / 2] ^= 1;
    for damaged in [&small[..small.len() / 2], &flipped, &compress(&small)] {
        assert!(matches!(restore(damaged), Err(SnapshotError::Malformed(_))));
    }
}
