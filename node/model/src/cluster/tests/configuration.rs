//! Effects of a changed configuration.

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;

use crate::cluster::command::{Command, Epoch, Lifetime};
use crate::cluster::command::{Signature, Submission};
use crate::cluster::testing::{CIB, Rig, Scripted};
use crate::cluster::{Refusal, as_patch, attributes, status};

#[test]
fn a_configuration_replaces_the_expected_one_only() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let present = rig.cluster().epoch();
    assert_eq!(present.admin, 2, "the given admin_epoch is taken over");
    let stale = Epoch { admin: 2, epoch: 0 };
    let outcome = rig.apply(Command::ReplaceConfig { expected: Some(stale), cib: CIB.into() });
    assert_eq!(outcome, Err(Refusal::OtherEpoch { expected: stale, present }));
    assert!(rig.events.is_empty());
    rig.apply(Command::ReplaceConfig { expected: Some(present), cib: CIB.into() }).unwrap();
    assert_eq!(rig.cluster().epoch(), Epoch { admin: 2, epoch: present.epoch + 1 });
    // The status stays the cluster's own.
    assert!(status::find_state(rig.cluster().cib(), "n2").is_some());
}

#[test]
fn what_is_no_cib_is_refused_with_a_place_and_changes_nothing() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let before = rig.cluster().cib().to_xml();
    for bad in [&b""[..], b"<cib", b"<cib/>", b"<html></html>", b"\xff\xfe\x00", b"<a><b></a>"] {
        let outcome = rig.apply(Command::ReplaceConfig { expected: None, cib: bad.into() });
        assert!(matches!(outcome, Err(Refusal::NotACib(_))), "{outcome:?}");
    }
    assert_eq!(rig.cluster().cib().to_xml(), before);
}

#[test]
fn nodes_that_came_before_their_configuration_are_the_configured_ones() {
    let mut rig = Rig::new(&Scripted::new(Vec::new()));
    // In another order than in the configuration, so that each got the other's id.
    rig.up("n2", 20);
    rig.up("n1", 10);
    rig.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() }).unwrap();
    let cib = rig.cluster().cib();
    for (node, id) in [("n1", "1"), ("n2", "2")] {
        assert_eq!(status::node_id(cib, node).as_deref(), Some(id));
        let state = status::find_state(cib, node).unwrap();
        assert_eq!((cib.id(state), cib.attr(state, "crmd").is_some()), (Some(id), true));
        assert_eq!(cib.id(cib.child(state, "lrm").unwrap()), Some(id));
    }
}

#[test]
fn a_configuration_may_number_its_nodes_otherwise_than_they_came() {
    let mut rig = Rig::new(&Scripted::new(vec![]));
    rig.up("n2", 20);
    rig.up("n1", 10);
    rig.apply(Command::SetAttribute {
        node: "n2".into(),
        name: "load".into(),
        value: Some("1".into()),
        lifetime: Lifetime::Transient,
    })
    .unwrap();
    rig.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() }).unwrap();
    for (node, id) in [("n1", "1"), ("n2", "2")] {
        let cib = rig.cluster().cib();
        let state = status::find_state(cib, node).unwrap();
        let lrm = cib.child(state, "lrm").unwrap();
        assert_eq!((cib.id(state), cib.id(lrm)), (Some(id), Some(id)), "{node}");
        assert_eq!(rig.cluster().nodes()[node].id, id);
    }
    assert_eq!(attributes::transient(rig.cluster().cib(), "n2", "load"), Some("1"));
    assert!(rig.cluster().cib().to_xml().contains("\"status-2-load\""));
}

#[test]
fn a_lost_node_that_a_configuration_forgets_still_waits_to_be_fenced() {
    for (clean, known) in [(false, true), (true, false)] {
        let mut rig = Rig::ready(&Scripted::new(vec![]));
        rig.up("n3", 30);
        rig.apply(Command::NodeLost { node: "n3".into(), incarnation: 30, clean }).unwrap();
        rig.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() }).unwrap();
        assert_eq!(
            status::node_id(rig.cluster().cib(), "n3").is_some(),
            known,
            "left in order: {clean}"
        );
    }
}

#[test]
fn the_author_and_the_message_of_a_change_are_part_of_its_entry() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let (author, message) = (Some(("ann".into(), "n1".into())), Some("to save power".to_owned()));
    let signature = Signature { author: author.clone(), message: message.clone() };
    let change = Submission::new(1_100, Command::Disable { resource: "db".into() });
    rig.index = 40;
    rig.submit(Submission { signature, ..change }).unwrap();
    assert_eq!(rig.events.last().unwrap().to_string(), "change 40 was made by ann on n1");
    for replica in &rig.replicas {
        let latest = replica.changelog().iter().next_back().unwrap();
        assert_eq!((latest.index, &latest.author), (40, &author));
        assert_eq!(replica.messages().get(&40), message.as_ref());
    }
}

fn document(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).unwrap()
}

#[test]
fn a_patch_leads_to_the_same_state_as_the_whole_configuration() {
    for (old, new) in [
        ("type=\"Dummy\"", "type=\"Stateful\""),
        (
            "<constraints/>",
            "<constraints><!-- why --><rsc_location id='l' rsc='db' node='n1' score='1'/></constraints>",
        ),
        // The node is online, so it stays.
        ("<node id=\"2\" uname=\"n2\"/>", ""),
        ("<node id=\"1\"", "<node id=\"7\""),
    ] {
        let [mut patched, mut replaced] = [(); 2].map(|()| Rig::ready(&Scripted::new(Vec::new())));
        let wanted = CIB.replace(old, new);
        let patch = as_patch(patched.cluster().cib().clone(), &document(&wanted)).expect(old);
        patched.apply(patch.clone()).unwrap();
        replaced.apply(Command::ReplaceConfig { expected: None, cib: wanted.into() }).unwrap();
        assert_eq!(patched.cluster().cib().to_xml(), replaced.cluster().cib().to_xml());
        assert!(patched.cluster().snapshot() == replaced.cluster().snapshot(), "{old}");
        assert!(matches!(patched.apply(patch), Err(Refusal::OtherEpoch { .. })), "{old}");
    }
}

#[test]
fn a_patch_changes_neither_the_root_nor_the_status() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let (before, expected) = (rig.cluster().cib().clone(), rig.cluster().epoch());
    for (old, new) in
        [("admin_epoch=\"2\"", "admin_epoch=\"3\""), ("pacemaker-4.0", "pacemaker-3.9")]
    {
        let wanted = CIB.replace(old, new).replace("Dummy", "Stateful");
        assert_eq!(as_patch(before.clone(), &document(&wanted)), None, "{new}");
    }
    for path in ["/cib/status", "/cib/configuration"] {
        let patch = format!("<diff format='2'><change operation='delete' path='{path}'/></diff>");
        let outcome = rig.apply(Command::PatchConfig { expected, patch: patch.into() });
        assert!(matches!(outcome, Err(Refusal::NotACib(_))), "{outcome:?}");
    }
    assert_eq!(rig.cluster().cib().to_xml(), before.to_xml());
}

#[test]
fn a_resource_is_disabled_once() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    rig.plan();
    let epoch = rig.cluster().epoch().epoch;
    for _ in 0..2 {
        rig.apply(Command::Disable { resource: "db".into() }).unwrap();
        assert_eq!(rig.cluster().epoch().epoch, epoch + 1);
    }
    assert!(rig.events.is_empty() && rig.cluster().wanted().is_some());
    assert!(rig.cluster().cib().to_xml().contains(r#"name="target-role" value="Stopped""#));
    let unknown = rig.apply(Command::Disable { resource: "n1".into() });
    assert_eq!(unknown, Err(Refusal::UnknownResource("n1".into())));
}

#[test]
fn a_node_that_a_configuration_drops_leaves_no_state_for_its_id() {
    let n2 = r#"<node id="2" uname="n2"/>"#;
    for (nodes, returning) in [
        // n2 comes back under another id; a new node gets its id; n1 gets it.
        (CIB.replace(n2, r#"<node id="7" uname="n7"/>"#), "n2"),
        (CIB.replace(n2, ""), "n3"),
        (CIB.replace(n2, "").replace(r#"<node id="1""#, r#"<node id="2""#), "n2"),
    ] {
        let mut rig = Rig::ready(&Scripted::new(Vec::new()));
        rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: true }).unwrap();
        rig.apply(Command::ReplaceConfig { expected: None, cib: nodes.into() }).unwrap();
        rig.up(returning, 21);
        let lost = Command::NodeLost { node: returning.into(), incarnation: 21, clean: false };
        rig.apply(lost).unwrap();
        let cib = rig.cluster().cib();
        let states: Vec<_> = places::node_states(cib)
            .map(|state| (cib.attr(state, "uname").unwrap(), cib.id(state).map(str::to_owned)))
            .collect();
        assert_eq!(states, ["n1", returning].map(|node| (node, status::node_id(cib, node))));
        assert!(status::is_expected(cib, returning), "{returning} has to be fenced");
    }
}
