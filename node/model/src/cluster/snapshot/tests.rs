//! States survive being written and read.

use super::*;
use crate::cluster::Refusal;
use crate::cluster::command::{self, Command, TicketChange};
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
            10,
            "the snapshot has layout 10, and this version only knows layouts up to 9: upgrade this controller and start it again",
        ),
        (3, "the snapshot cannot be read: no release has written layout 3"),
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
fn a_controller_that_cannot_rebuild_the_graph_of_a_snapshot_knows_it() {
    let graphs = vec![graph(&[step("db_start_0", "n1", &[])])];
    let mut rig = Rig::ready(&Scripted::new(graphs.clone()));
    rig.plan();
    let other = Arc::new(Scripted { graphs, diverges: true, ..Scripted::default() });
    let restored = Cluster::restore("test", &rig.cluster().snapshot(), other).unwrap();
    assert!(restored.diverged_from_snapshot());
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
fn snapshots_in_all_layouts_of_releases_are_read() {
    let policy = Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])])]);
    let mut rig = Rig::ready(&policy);
    rig.plan();
    let good = rig.cluster().snapshot();
    let (_, earlier, additions, of_level_6, ledger): Newest = codec::decode(&good[2..]).unwrap();
    let (earlier, additions) = (codec::encode(&earlier).len(), codec::encode(&additions).len());
    let ledger = codec::encode(&ledger).len();
    let lives = codec::encode(&of_level_6).len() + ledger;
    let cuts = [
        (OLDEST, earlier + additions + lives),
        (5, additions + lives),
        (7, lives),
        (8, ledger),
        (NEWEST, 0),
    ];
    for (layout, later) in cuts {
        let mut older = good[..good.len() - later].to_vec();
        older[..2].copy_from_slice(&layout.to_le_bytes());
        let restored = Cluster::restore("test", &older, policy.clone()).unwrap();
        assert_eq!(restored.index(), rig.cluster().index());
        assert_eq!(restored.cib().to_xml(), rig.cluster().cib().to_xml());
        let digest = |cluster: &Cluster| cluster.transition().unwrap().digest;
        assert_eq!(digest(&restored), digest(rig.cluster()));
    }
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

#[test]
fn the_newest_level_writes_the_newest_layout() {
    assert_eq!(Versions::founded_at(command::VERSION).layout(), NEWEST);
}

#[test]
fn a_group_of_level_4_writes_nothing_that_its_release_cannot_read() {
    let cluster = Cluster::new("test", 3, Scripted::new(Vec::new())).founded_at(4);
    let saved = cluster.snapshot();
    assert_eq!(saved[..2], 5_u16.to_le_bytes());
    let (snapshot, earlier): (Snapshot, Earlier) = codec::decode(&saved[2..]).unwrap();
    assert!(codec::encode(&(snapshot, earlier)) == saved[2..], "nothing follows");
}
