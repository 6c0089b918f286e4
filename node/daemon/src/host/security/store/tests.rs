//! Damages every key file, and replaces files as operators and earlier releases do.

use std::collections::BTreeMap;
use std::fs;

use lockstep_model::cluster::rotation::{Requirement, Stage};
use tempfile::TempDir;

use super::*;
use crate::host::security::files::found;
use crate::host::security::rotation::Task;
use crate::host::security::{browsers, renew};

const NOW: i64 = 1_800_000_000;

type Contents = BTreeMap<&'static str, Vec<u8>>;

fn contents(files: &Files) -> Contents {
    let names = Part::ALL.map(Part::file).into_iter().chain([SPARE]);
    names.filter_map(|name| Some((name, fs::read(files.path(name)).ok()?))).collect()
}

fn put(files: &Files, name: &str, content: Option<&[u8]>) {
    match content {
        Some(content) => fs::write(files.path(name), content).unwrap(),
        None => drop(fs::remove_file(files.path(name))),
    }
}

/// A controller in the first stage of a rotation, which has every file; and the new authority's certificate.
fn controller() -> (TempDir, Files, String) {
    let home = tempfile::tempdir().unwrap();
    let files = Files::of(home.path());
    files.admit_by(&found("c", NOW).unwrap(), "n1", Some(1), NOW).unwrap();
    renew::renew(&files, "c", "n1", 1, NOW + 1).unwrap();
    browsers::certificate(&files, &[], "n1", NOW).unwrap();
    let next = found("c", NOW).unwrap();
    files.trust(next.certificate_pem(), Some(next.key_pem())).unwrap();
    assert_eq!(contents(&files).len(), Part::ALL.len() + 1);
    (home, files, next.certificate_pem().to_owned())
}

#[test]
fn every_file_is_restored_after_a_flipped_bit_a_cut_or_its_deletion() {
    let (_home, files, _) = controller();
    let sound = contents(&files);
    for (name, content) in &sound {
        let mut flipped = content.clone();
        flipped[content.len() / 2] ^= 1;
        for damaged in [Some(&flipped[..]), Some(&content[..content.len() / 2]), None] {
            put(&files, name, damaged);
            assert!(files.ensure_new().is_err(), "{name}");
            files.credentials().unwrap();
            files.authority("c").unwrap();
            files.confirm().unwrap();
            assert!(contents(&files) == sound, "{name}");
        }
    }
}

#[test]
fn a_flipped_bit_is_noticed_at_every_place() {
    flip_bits(71);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_flipped_bit_is_noticed_at_every_place() {
    flip_bits(7);
}

fn flip_bits(stride: usize) {
    let (_home, files, _) = controller();
    let sound = files.keyring().unwrap();
    for part in Part::ALL {
        let content = sound.get(part).unwrap().as_bytes();
        // Every place would take long. The stride has no divisor in common with the lines, nor with the 8 bits.
        for place in (0..content.len()).step_by(stride) {
            let mut flipped = content.to_vec();
            flipped[place] ^= 1 << (place % 8);
            let mut damaged = sound.clone();
            damaged.set(part, Some(&String::from_utf8_lossy(&flipped)));
            assert!(damaged.mended(&sound).as_ref() == Some(&sound), "{part:?} at {place}");
        }
    }
}

#[test]
fn sound_replacements_stay_and_are_protected_from_then_on() {
    let (_home, files, _) = controller();
    let stale = contents(&files);
    // An earlier release renews the certificate, and does not know the spare.
    renew::renew(&files, "c", "n1", 1, NOW + 2).unwrap();
    let renewed = contents(&files);
    put(&files, SPARE, Some(&stale[SPARE]));
    put(&files, "node.key", Some(b"damaged"));
    files.repair();
    assert!(contents(&files) == renewed);

    // An operator brings the files of a worker of another cluster.
    let other = tempfile::tempdir().unwrap();
    let worker = contents(&Files::founded(other.path(), None));
    for name in Part::ALL.map(Part::file) {
        put(&files, name, worker.get(name).map(Vec::as_slice));
    }
    files.repair();
    put(&files, "node.pem", None);
    files.repair();
    assert_eq!(contents(&files)["node.pem"], worker["node.pem"]);
    assert!(files.is_worker());
}

#[test]
fn a_certificate_that_does_not_fit_is_refused() {
    let (_home, files, _) = controller();
    let before = contents(&files);
    files.write_certificate("garbage", NOW).unwrap_err();
    assert!(contents(&files) == before);
}

#[test]
fn a_rotation_goes_on_after_a_crash_between_any_two_files() {
    let (_home, files, authority) = controller();
    let old_key = String::from_utf8(contents(&files).remove("authority.key").unwrap()).unwrap();
    let requirement = Requirement { round: 0, stage: Stage::Retire, authority };
    let perform = |task| match task {
        Task::Trust => panic!("the new authority is lost"),
        Task::Reissue => files.reissue("c", "n1", 1, NOW).unwrap(),
        Task::Retire => files.retire(&requirement.authority).unwrap(),
    };
    while let Some(task) = files.next_task(&requirement).unwrap() {
        let before = contents(&files);
        perform(task);
        let after = contents(&files);
        for written in 0..=Part::ALL.len() {
            put(&files, SPARE, Some(&after[SPARE]));
            for (place, name) in Part::ALL.map(Part::file).into_iter().enumerate() {
                let state = if place < written { &after } else { &before };
                put(&files, name, state.get(name).map(Vec::as_slice));
            }
            files.confirm().unwrap();
            files.credentials().unwrap();
            if files.next_task(&requirement).unwrap() == Some(task) {
                perform(task);
            }
            assert_ne!(files.next_task(&requirement).unwrap(), Some(task));
        }
    }
    let secret = old_key.lines().nth(1).unwrap();
    for (name, content) in contents(&files) {
        assert!(!String::from_utf8_lossy(&content).contains(secret), "{name}");
    }
}
