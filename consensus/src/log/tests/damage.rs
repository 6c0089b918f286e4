//! Tests of damage at rest: a member gets back exactly what it had, or knows that it has lost it.

use super::*;

/// Several segments, of which the snapshot has replaced a part. The entries after it are not known to be committed.
fn aged() -> Vec<Batch> {
    let mut batches = vec![bootstrap()];
    batches.extend((0..8).map(|n| append(2 + 3 * n..=4 + 3 * n, 1)));
    batches.push(Batch {
        snapshot: snapshot(10, 1, true),
        entries: vec![],
        hard_state: hard(1, 23),
    });
    batches.push(Batch { hard_state: hard(2, 23), ..Batch::default() });
    batches
}

fn mend(folder: &MemoryFolder) -> (LogStore<MemoryFolder>, Recovered, Option<Damage>) {
    LogStore::open_mending(folder.restart(), &identity(), SMALL).expect("damage is not an error")
}

/// Each file with each of its bytes flipped, cut at each byte, and deleted.
fn all_damage(folder: &MemoryFolder) -> Vec<(String, Option<Vec<u8>>)> {
    let mut all = Vec::new();
    for name in folder.list_now() {
        let bytes = folder.read_now(&name);
        for at in 0..bytes.len() {
            let mut flipped = bytes.clone();
            flipped[at] ^= 1 << (at % 8);
            all.extend([flipped, bytes[..at].to_vec()].map(|it| (name.clone(), Some(it))));
        }
        all.push((name, None));
    }
    all
}

#[test]
fn a_folder_without_its_identity_is_known_by_any_file_with_a_salt() {
    let names = folder_with(&aged()).list_now();
    let names = Vec::from_iter(names.iter().filter(|name| *name != "identity"));
    let sound = reopen(&folder_with(&aged()));
    for kept in 1..1_u32 << names.len() {
        let folder = folder_with(&aged());
        let lost = names.iter().enumerate().filter(|(at, _)| kept >> at & 1 == 0);
        for name in lost.map(|(_, name)| name.as_str()).chain(["identity"]) {
            folder.restart().remove(name).expect("it is there");
        }
        let left = folder.list_now();
        match LogStore::open_mending(folder.restart(), &identity(), SMALL) {
            Ok((_, recovered, Some(Damage::Lost(_)))) => {
                assert_eq!(recovered.hard_state, HardState::LOST);
            }
            // Only `extent` can tell that the newest segments are missing.
            Ok(_) if !left.iter().any(|name| name == "extent") => {}
            Ok((_, recovered, _)) => assert_eq!(recovered, sound, "{left:?}"),
            Err(_) => assert!(left.iter().all(|name| name.starts_with("snapshot-")), "{left:?}"),
        }
    }
}

#[test]
fn no_damage_goes_unnoticed() {
    notice_damage(13);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_damage_goes_unnoticed() {
    notice_damage(1);
}

fn notice_damage(stride: usize) {
    let (batches, mut counts) = (aged(), [0; 3]);
    let sound = reopen(&folder_with(&batches));
    for (name, bytes) in all_damage(&folder_with(&batches)).into_iter().step_by(stride) {
        let folder = folder_with(&batches);
        match &bytes {
            Some(bytes) => overwrite(&folder, &name, bytes),
            None => folder.restart().remove(&name).expect("it is there"),
        }
        let (_, recovered, damage) = mend(&folder);
        if let Some(Damage::Lost(finding)) = &damage {
            assert_eq!(
                recovered,
                Recovered { hard_state: HardState::LOST, ..Recovered::default() }
            );
            assert_eq!(mend(&folder).2, damage, "the files stay as they are: {finding}");
            counts[0] += 1;
        } else {
            assert_eq!(Recovered { torn: None, ..recovered }, sound, "{name}: {damage:?}");
            assert_eq!(reopen(&folder), sound, "{name} is whole again");
            counts[1 + usize::from(damage.is_some())] += 1;
        }
    }
    assert!(
        counts.iter().all(|count| *count > 100 / stride),
        "lost, harmless, repaired: {counts:?}"
    );
}

#[test]
fn damage_below_the_snapshot_costs_nothing() {
    let folder = folder_with(&aged());
    let (sound, name) = (reopen(&folder), files(&folder, "log-").remove(0));
    let third = record_offsets(&content(&folder, &name))[2];
    assert!(folder.damage(&name, third + 40, 4));
    let (_, recovered, damage) = mend(&folder);
    assert!(matches!(&damage, Some(Damage::Repaired(it)) if it.contains(&name)), "{damage:?}");
    assert_eq!(recovered, sound);
}

#[test]
fn a_running_member_repairs_any_damage_from_memory_wherever_it_crashes() {
    repair_from_memory(200);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_running_member_repairs_any_damage_from_memory_wherever_it_crashes() {
    repair_from_memory(2_000);
}

fn repair_from_memory(seeds: u64) {
    let (batches, mut repairs) = (aged(), 0);
    let sound = reopen(&folder_with(&batches));
    for seed in 0..seeds {
        let (folder, mut random) = (folder_with(&batches), Random::new(seed));
        let (mut store, _) = open(&folder).expect("opens");
        let damage = folder.damage_any(&mut random).expect("there are files");
        let crashes = random.per_mille(500);
        if crashes {
            folder.die_after(random.below(25));
        }
        let scrubbed = store.scrub();
        repairs += u64::from(matches!(scrubbed, Ok(Some(_))));
        let (_, recovered, found) = mend(&folder.crash(&mut random));
        assert!(crashes || found.is_none(), "seed {seed}, {damage}: {found:?}");
        assert!(recovered == sound || recovered.hard_state.is_lost(), "seed {seed}, {damage}");
    }
    assert!(repairs > seeds / 4, "{repairs}");
}

#[test]
fn the_first_write_after_a_loss_replaces_the_files() {
    let folder = folder_with(&aged());
    let name = files(&folder, "snapshot-").remove(0);
    folder.restart().remove(&name).expect("it is there");
    let (mut store, ..) = mend(&folder);
    let waiting = HardState { term: 3, ..HardState::LOST };
    store
        .persist(&[Batch { hard_state: Some(waiting), ..Batch::default() }])
        .expect("there is room");
    assert_eq!(reopen(&folder), Recovered { hard_state: waiting, ..Recovered::default() });
}
