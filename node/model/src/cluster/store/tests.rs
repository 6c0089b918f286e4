//! Patches are exact and small, and records keep their format.

use lockstep_base::codec;
use lockstep_engine::parse::{Document, Limits, Matches};

use super::patch::Patch;
use super::{Entry, Record};
use crate::cluster::command::{Command, Lifetime, RequestId, Submission};
use crate::cluster::testing::{Rig, Scripted};

/// Edits a random place. Names and ids repeat, so that many siblings look alike.
fn edit(document: &mut Document, below: &mut impl FnMut(usize) -> usize) {
    let all = Vec::from_iter(document.subtree_nodes(document.root()));
    let (element, other) = (all[below(all.len())], all[below(all.len())]);
    let name = ["id", "a", "b"][below(3)];
    let is_movable = document.subtree_nodes(element).all(|it| it != other);
    match below(12) {
        0 => document.remove(element),
        1 if is_movable => document.move_before(element, other),
        2 => document.compact(),
        3 => *document = Document::parse(document.to_xml().as_bytes(), &Limits::default()).unwrap(),
        _ if document.is_comment(element) => {}
        4 => _ = document.append_comment(element, name),
        5 => _ = document.find_name(name).map(|name| document.remove_attr(element, name)),
        6..9 => _ = document.append(element, name),
        _ => document.set_attr(element, name, &below(3).to_string()),
    }
}

#[test]
fn patches_keep_a_copy_equal_whatever_is_edited() {
    let mut random = blake3::Hasher::new().finalize_xof();
    let mut below = |end: usize| {
        let mut bytes = [0; 2];
        random.fill(&mut bytes);
        usize::from(u16::from_le_bytes(bytes)) % end
    };
    for _ in 0..40 {
        let (mut edited, mut matches) = (Document::new("cib"), Matches::default());
        let mut copy = edited.clone();
        for _ in 0..100 {
            (0..below(5)).for_each(|_| edit(&mut edited, &mut below));
            let is_equal = copy.to_xml() == edited.to_xml();
            let patch = Patch::between(&copy, &edited, &mut matches);
            assert_eq!(patch.is_empty(), is_equal);
            patch.apply(&mut copy).unwrap();
            assert_eq!(copy.to_xml(), edited.to_xml(), "{patch:?}");
            if below(10) == 0 {
                copy.compact();
            }
        }
    }
}

#[test]
fn a_patch_has_only_what_differs_and_fits_no_smaller_document() {
    let document = |ids: &mut dyn Iterator<Item = u32>| {
        let all = String::from_iter(ids.map(|id| format!("<r id='{id}'><op name='start'/></r>")));
        Document::parse(format!("<cib>{all}</cib>").as_bytes(), &Limits::default()).unwrap()
    };
    let old = document(&mut (0..1_000));
    let new = document(&mut (1..1_001).filter(|id| *id != 500));
    let patch = Patch::between(&old, &new, &mut Matches::default());
    assert!(codec::encode(&patch).len() < 60, "{patch:?}");
    assert!(patch.apply(&mut document(&mut (0..999))).is_err());
}

/// Programs of one level read each other's records. If this fails, the format has changed, and needs a new level.
#[test]
fn the_bytes_of_a_record_have_not_changed() {
    let mut committed = Rig::ready(&Scripted::new(Vec::new())).replicas.remove(0);
    let (mut draft, mut entry) = (committed.draft(), Entry::default());
    let (node, name, value) = ("n2".into(), "a".into(), Some("b".into()));
    let command = Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient };
    let request = RequestId { controller: 3, number: 4 };
    entry.decide(&mut draft, Submission::request(2_000, request, command));
    let records = entry.seal(&committed, &mut draft, &mut Matches::default());
    let encoded = [&Record::lead(7), &records[0]].map(|record| hex::encode(record.encode()));
    let changes = concat!(
        "080000059913050b6e756d5f757064617465730131000102000102000103147472616e7369656e745f617474",
        "726962757465730502696401320313696e7374616e63655f6174747269627574657305026964087374617475",
        "732d3203066e7670616972050269640a7374617475732d322d6105046e616d650161050576616c7565016204",
        "040404040104fba00f000107026e3201610101620103040001010100",
    );
    assert_eq!(encoded, ["080007000000", changes]);
}
