use lockstep_engine::time::Timestamp;
use lockstep_model::controller::testing::Sim;
use lockstep_model::controller::testing::loops::{
    CIB, CLEANUPS, boot_broken, cleanup, fail_starts, held, started,
};

use crate::analysis::problems::{self, Past};

/// The problems that `status` shows, each with its command.
fn problems(sim: &Sim) -> Vec<String> {
    let cluster = sim.leading().cluster();
    let past = Past::of(cluster, std::iter::empty(), 1_000);
    let mut all = problems::overview(cluster.cib(), Timestamp::utc(1_000), &past).problems;
    all.extend(sim.leading().repeated().iter().map(problems::repeated));
    all.iter()
        .map(|one| format!("{} -> {}", one.text, one.command.as_deref().unwrap_or("")))
        .collect()
}

#[test]
fn an_action_that_keeps_failing_is_shown_with_its_pause() {
    let mut sim = started(CIB);
    fail_starts(&mut sim, 664);
    let said = "The start of db keeps failing on n1: 19 attempts, the latest failed with code 1; \
        the next follows a pause of 60 s -> lockstep resource cleanup db";
    assert!(problems(&sim).contains(&said.to_owned()), "{:#?}", problems(&sim));
}

#[test]
fn a_held_node_is_shown_with_its_cause_also_by_the_next_leader() {
    let mut sim = held();
    boot_broken(&mut sim, 5);
    sim.pass_time(5_000);
    sim.elect(1);
    sim.pass_time(5_000);
    let said = "n2 is held out of the cluster: it was fenced 3 times in 1 second, because db could not be \
        stopped there -> lockstep resource cleanup --node n2";
    assert_eq!(problems(&sim), [said]);
}

#[test]
fn the_alarm_about_a_held_node_ends_when_it_is_let_in() {
    for (resource, node, admits) in CLEANUPS {
        let mut sim = held();
        sim.boot("n2", 5);
        sim.propose(cleanup(resource, node));
        sim.play();
        assert_eq!(problems(&sim).is_empty(), admits, "{:?}", problems(&sim));
    }
}

#[test]
fn what_an_executor_saw_before_the_repair_does_not_count_against_its_node() {
    let mut sim = held();
    boot_broken(&mut sim, 5);
    sim.pass_time(5_000);
    sim.play_failing(|node, _| node == "n2");
    sim.propose(cleanup(None, Some("n2")));
    sim.play();
    assert_eq!(problems(&sim), [""; 0]);
}
