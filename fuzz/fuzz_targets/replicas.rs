//! A leader and a follower, which starts again from a snapshot wherever the input wants it: at each index, both and the
//! leader's draft have the same state and plan. At the end, one gets a new configuration whole and the other as a patch,
//! with the same effect.
#![no_main]

use std::sync::Arc;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_engine::parse::Matches;
use lockstep_fuzz::checks::written_and_read;
use lockstep_fuzz::commands::AnyCommand;
use lockstep_fuzz::draft::{self, Draft, Edit};
use lockstep_fuzz::few;
use lockstep_model::cluster::command::{Command, Submission, VERSION};
use lockstep_model::cluster::store::snapshot::compress;
use lockstep_model::cluster::store::{Entry, Record};
use lockstep_model::cluster::{Cluster, as_patch};
use lockstep_model::policy::Engine;

#[derive(Debug, Arbitrary)]
struct Story {
    first: Draft,
    #[arbitrary(with = few::<Step, 24>)]
    steps: Vec<Step>,
    compressed: bool,
    #[arbitrary(with = few::<Edit, 4>)]
    last: Vec<Edit>,
}

#[derive(Debug, Arbitrary)]
struct Step {
    /// Seconds since the last one; clocks of two leaders differ.
    later: i8,
    restart: bool,
    command: AnyCommand,
}

fuzz_target!(|story: Story| {
    let mut replicas =
        [(), ()].map(|()| Cluster::new("fuzz", 3, Arc::new(Engine)).founded_at(VERSION));
    let (mut at, mut index) = (1_700_000_000, 1);
    let (mut draft, mut matches) = (replicas[0].draft(), Matches::default());
    let mut apply = |replicas: &mut [Cluster; 2], index, at, command| {
        commit(replicas, (&mut draft, &mut matches), index, Submission::new(at, command));
    };
    let cib = story.first.document().to_xml().into_bytes();
    apply(&mut replicas, index, at, Command::ReplaceConfig { expected: None, cib });
    for step in &story.steps {
        index += 1;
        at += i64::from(step.later);
        if step.restart {
            restart(&mut replicas[1], story.compressed);
        }
        let command = step.command.command(&replicas[0]);
        apply(&mut replicas, index, at, command);
    }
    restart(&mut replicas[1], story.compressed);
    let [one, other] = &replicas;
    assert_eq!(one.snapshot(), other.snapshot(), "two states");
    assert_eq!(one.snapshot(), draft.snapshot(), "an entry has lacked a change");
    replace_and_patch(replicas, &story.last, at);
});

fn replace_and_patch([one, other]: [Cluster; 2], edits: &[Edit], at: i64) {
    let mut wanted = one.cib().clone();
    draft::apply(&mut wanted, edits);
    // The API has parsed what it makes a patch from.
    let wanted = written_and_read(&wanted);
    let patch = as_patch(one.cib().clone(), &wanted);
    let Some(patch) = patch.filter(|_| one.is_configured()) else {
        return;
    };
    let whole = Command::ReplaceConfig { expected: None, cib: wanted.to_xml().into_bytes() };
    let [replaced, patched] = [(one, whole), (other, patch)].map(|(mut replica, command)| {
        let applied = replica.apply(replica.index() + 1, Submission::new(at, command));
        (applied.outcome, format!("{:?}", applied.events), replica.cib().to_xml())
    });
    assert_eq!(replaced, patched);
}

fn commit(
    [leader, follower]: &mut [Cluster; 2],
    (draft, matches): (&mut Cluster, &mut Matches),
    index: u64,
    submission: Submission,
) {
    let mut entry = Entry::default();
    entry.decide(draft, Submission::decode(&submission.encode()).expect("we wrote it"));
    for record in entry.seal(leader, draft, matches) {
        let sent = Record::decode(&record.encode()).expect("we wrote it");
        leader.commit(index, record, Some(draft)).expect("it fits");
        follower.commit(index, sent, None).expect("it fits");
    }
    let digests = [&*leader, &*follower].map(|replica| replica.transition().map(|t| t.digest));
    assert_eq!(digests[0], digests[1], "two plans after {submission:?}");
}

/// Replaces a replica by one that is restored from its snapshot, as when a controller starts again
/// or joins.
fn restart(replica: &mut Cluster, compressed: bool) {
    let bytes = replica.snapshot();
    let stored = if compressed { compress(&bytes) } else { bytes.clone() };
    let restored = Cluster::restore("fuzz", &stored, Arc::new(Engine))
        .unwrap_or_else(|error| panic!("what was saved cannot be taken up: {error}"));
    assert!(bytes == restored.snapshot(), "the same state has the same bytes");
    *replica = restored;
}
