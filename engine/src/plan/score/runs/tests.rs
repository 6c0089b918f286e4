use super::*;

const NODES: u32 = 24;

fn runs_of(values: &[u32]) -> Runs<u32> {
    (0..).map(|id| NodeRange::single(NodeId(id))).zip(values.iter().copied()).collect()
}

fn range(start: u32, end: u32) -> NodeRange {
    NodeRange { start, end }
}

#[test]
fn edited_runs_behave_like_a_vector_and_stay_short() {
    let (mut runs, mut model) = (Runs::<u32>::default(), [0; NODES as usize]);
    let mut random = 1u32;
    for _ in 0..2_000 {
        random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let (node, value) = ((random >> 8) % NODES, (random >> 24) % 3);
        *runs.get_mut(NodeId(node)) = value;
        model[node as usize] = value;

        assert!((0..NODES).map(|id| *runs.get(NodeId(id))).eq(model));
        let each = runs.iter().flat_map(|(range, value)| range.nodes().map(|_| *value));
        assert!(each.take(model.len()).eq(model));
        assert_eq!(*runs.get(NodeId(NODES)), 0);
        assert!(runs.runs.len() <= runs_of(&model).runs.len() + 2);
    }
}

#[test]
fn collecting_fills_gaps_and_joins_equal_neighbours() {
    let runs: Runs<u32> =
        [(range(2, 4), 7), (range(4, 5), 7), (range(8, 9), 1)].into_iter().collect();
    let found: Vec<_> = runs.iter().map(|(range, value)| (range.start, *value)).collect();
    assert_eq!(found, [(0, 0), (2, 7), (5, 0), (8, 1), (9, 0)]);
}

#[test]
fn overlaps_leave_out_nodes_that_either_side_lacks() {
    let a = [(range(0, 3), 'a'), (range(5, 9), 'b'), (range(20, 21), 'c')];
    let b = [(range(2, 6), 1), (range(6, 7), 2), (range(9, 20), 3)];
    let found: Vec<_> = overlaps(a.into_iter(), b.into_iter()).collect();
    assert_eq!(found, [(range(2, 3), ('a', 1)), (range(5, 6), ('b', 1)), (range(6, 7), ('b', 2))]);
}

#[test]
fn gaps_cover_all_other_nodes() {
    let found: Vec<_> = with_gaps([(range(1, 2), 5), (range(2, 4), 6)].into_iter()).collect();
    let (before, after) = ((range(0, 1), None), (range(4, END), None));
    assert_eq!(found, [before, (range(1, 2), Some(5)), (range(2, 4), Some(6)), after]);
}
