use super::*;

fn node(id: u32) -> NodeId {
    NodeId(id)
}

#[test]
fn a_score_is_the_fold_of_its_entries() {
    let resource = ResourceId(7);
    let mut ledger = Ledger::recording();
    let mut table = ScoreTable::new();
    for (id, score) in [(0, 0), (1, 100), (3, 1_000_000)] {
        table.set(node(id), Score::from(score));
    }
    let before = table.clone();

    for (id, entry) in table.iter_mut() {
        let change = Change::Add(Score::from(50));
        ledger.change((resource, id), entry, change, Cause::Stickiness);
    }
    let mut new = table.clone();
    new.set(node(0), Score::MINUS_INFINITY);
    new.set(node(1), Score::from(-20));
    new.set(node(3), Score::from(5));
    ledger.replace(resource, &mut table, new, Cause::Colocation(0));

    let mut folded = before;
    for entry in ledger.entries() {
        let slot = folded.get_mut(entry.node).expect("only known nodes were changed");
        slot.score = entry.change.apply(slot.score);
    }
    assert_eq!(folded, table);
}

#[test]
fn unchanged_scores_are_not_recorded() {
    let mut ledger = Ledger::recording();
    let mut table = ScoreTable::new();
    table.set(node(0), Score::from(1));
    table.set(node(1), Score::from(2));
    let mut new = table.clone();
    new.set(node(1), Score::from(3));
    ledger.replace(ResourceId(0), &mut table, new, Cause::Undone);
    assert_eq!(ledger.entries().len(), 1);
}

#[test]
fn each_changed_resource_is_reported_once() {
    for mut ledger in [Ledger::default(), Ledger::recording()] {
        let mut table = ScoreTable::new();
        table.set(node(0), Score::from(1));
        for resource in [1, 1, 2] {
            let entry = table.get_mut(node(0)).expect("it was set");
            let place = (ResourceId(resource), node(0));
            ledger.change(place, entry, Change::Add(Score::from(1)), Cause::Stickiness);
        }
        assert_eq!(ledger.take_changed(), [ResourceId(1), ResourceId(2)]);
        assert_eq!(ledger.take_changed(), []);

        let same = table.clone();
        ledger.replace(ResourceId(3), &mut table, same, Cause::Undone);
        assert_eq!(ledger.take_changed(), []);
        let mut other = table.clone();
        other.set(node(1), Score::from(5));
        ledger.replace(ResourceId(4), &mut table, other.clone(), Cause::Undone);
        assert_eq!(ledger.take_changed(), [ResourceId(4)]);
        assert_eq!(table, other);
    }
}

#[test]
fn a_change_is_recorded_as_a_sum_where_possible() {
    let between = |from, to| Change::between(Score::from(from), Score::from(to));
    assert_eq!(between(100, 150), Change::Add(Score::from(50)));
    assert_eq!(between(100, -20), Change::Add(Score::from(-120)));
    assert_eq!(between(1_000_000, 5), Change::Set(Score::from(5)));
    assert_eq!(between(-1_000_000, 5), Change::Set(Score::from(5)));
}

#[test]
fn a_table_is_empty_after_its_nodes_are_removed() {
    let mut table = ScoreTable::new();
    assert!(table.is_empty());
    table.set(node(2), Score::ZERO);
    assert!(!table.is_empty());
    table.remove(node(2));
    table.remove(node(7));
    assert!(table.is_empty());
    assert_eq!(table.iter().count(), 0);
}

#[test]
fn equal_tables_do_not_depend_on_the_order_of_insertion() {
    // Nodes near the others, just beyond, and far away; a far one is reached later on.
    let ids = [0, 1, 5, 36, 37, 38, 70, 71, 400, 4_000, 3_999];
    let tables = [ids.to_vec(), ids.iter().rev().copied().collect()].map(|order| {
        let mut table = ScoreTable::new();
        for id in order {
            table.set(node(id), Score::from(id as i32));
        }
        // Existing entries stay.
        table.entry(node(4_000), Score::INFINITY).count += 1;
        table.remove(node(71));
        table.remove(node(3_999));
        table.get_mut(node(400)).expect("it was set").score = Score::from(1);
        table
    });
    assert_eq!(tables[0], tables[1]);
    for mut table in tables {
        let seen: Vec<_> = table.iter().map(|(id, _)| id.0).collect();
        assert_eq!(seen, [0, 1, 5, 36, 37, 38, 70, 400, 4_000]);
        for id in 0..5_000 {
            let expected = match id {
                400 => Some(Score::from(1)),
                _ => seen.contains(&id).then(|| Score::from(id as i32)),
            };
            assert_eq!(table.score(node(id)), expected, "node {id}");
        }
        assert_eq!(table.get(node(4_000)).map(|entry| entry.count), Some(1));
        for (id, entry) in table.iter_mut() {
            entry.score = Score::from(-(id.0 as i32));
        }
        assert_eq!(table.score(node(4_000)), Some(Score::from(-4_000)));
        assert_eq!(table.score(node(5)), Some(Score::from(-5)));
        for id in seen {
            assert!(!table.is_empty());
            table.remove(node(id));
        }
        assert!(table.is_empty());
    }
}

#[test]
fn tables_that_share_entries_have_changes_of_their_own() {
    let mut first = ScoreTable::new();
    for id in 0..100 {
        first.set(node(id), Score::ZERO);
    }
    for changes in [1, 5, 40] {
        let (mut shared, mut alone) = (first.clone(), ScoreTable::new());
        for id in 0..100 {
            alone.set(node(id), Score::ZERO);
        }
        for table in [&mut shared, &mut alone] {
            for id in 0..changes {
                table.set(node(id * 2), Score::from(id as i32 + 1));
            }
            table.remove(node(7));
            table.entry(node(101), Score::INFINITY);
        }
        assert_eq!(shared, alone, "{changes} changes");
        assert!(shared.iter().eq(alone.iter()), "{changes} changes");
        assert_ne!(shared, first, "{changes} changes");
        assert_eq!(first.iter().filter(|(_, entry)| entry.score != Score::ZERO).count(), 0);
    }
}

/// A table in which the first nodes have a score of 0.
fn uniform(nodes: u32) -> ScoreTable {
    let mut table = ScoreTable::new();
    for id in 0..nodes {
        table.set(node(id), Score::ZERO);
    }
    table
}

#[test]
fn a_ban_of_ranges_equals_single_bans() {
    let (resource, cause) = (ResourceId(0), Cause::InstanceLimit(Limit::PerNode));
    let mut before = uniform(100);
    before.remove(node(2));
    before.set(node(3), Score::MINUS_INFINITY);
    for count in [0, 5, 90, 120] {
        let banned: Runs<bool> = (0..count).map(|id| (NodeRange::single(node(id)), true)).collect();
        let bans = banned.iter().filter(|(_, banned)| **banned).map(|(range, _)| (range, cause));
        let (mut table, mut ledger) = (before.clone(), Ledger::recording());
        ledger.ban(resource, &mut table, &bans.collect::<Vec<_>>());

        let (mut expected, mut single) = (before.clone(), Ledger::recording());
        for (id, entry) in expected.iter_mut().filter(|(id, _)| id.0 < count && id.0 != 3) {
            single.change((resource, id), entry, Change::Set(Score::MINUS_INFINITY), cause);
        }
        assert!(table.iter().eq(expected.iter()), "{count} nodes");
        assert_eq!(ledger.entries(), single.entries(), "{count} nodes");
        assert_eq!(ledger.take_changed(), single.take_changed(), "{count} nodes");
    }
}

#[test]
fn a_ban_from_all_nodes_but_one_keeps_a_table_small() {
    let mut table = uniform(1_000);
    table.update(|id, entry| {
        if id != node(500) {
            entry.score = Score::MINUS_INFINITY;
        }
    });
    assert_eq!(table.runs().map(|(range, _)| range.len()).collect::<Vec<_>>(), [500, 1, 499]);
    assert!(table.allowed_nodes().eq([node(500)]));
    assert_eq!(table.highest_shared(1_000), Some(Score::ZERO));
    assert_eq!(table.highest_shared(1_001), None);
}
