//! Imports random logs that 0.1.6 has written and read.
//!
//! Each file in `testdata/old-logs` has a snapshot or none, a tail, and the [`users_data`] that the steps of its level
//! have made of them. `LOCKSTEP_OLD_LOGS` names another folder.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use flate2::read::ZlibDecoder;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;

use super::*;
use crate::cluster::changelog::Change;
use crate::cluster::command::VERSION;
use crate::cluster::plan::history::SavedPlan;
use crate::cluster::store::Record;
use crate::cluster::{attributes, status};
use crate::policy::Engine;

/// The kinds of facts that depend on the actions of plans.
const OF_PLANS: [&str; 2] = ["fencing", "attribute"];

/// What users have stored, one fact a line.
fn users_data(cluster: &Cluster) -> String {
    let cib = cluster.cib();
    let mut lines = vec![format!("epoch {}", cluster.epoch())];
    let section = |path: &[&str]| path.iter().try_fold(cib.root(), |at, name| cib.child(at, name));
    for (kind, path) in
        [("configuration", &["configuration"][..]), ("ticket", &["status", "tickets"])]
    {
        for element in section(path).into_iter().flat_map(|it| cib.descendants(it)) {
            lines.push(format!(
                "{kind} {} {:?}",
                cib.name(element),
                Vec::from_iter(cib.attrs(element))
            ));
        }
    }
    for (node, _) in status::states(cib) {
        let pairs = BTreeSet::from_iter(attributes::transient_pairs(cib, node));
        let own =
            pairs.iter().filter(|(name, _)| ["master-r6", "a name", "standby"].contains(name));
        lines.extend(own.map(|pair| format!("attribute {node} {pair:?}")));
        lines.extend(cluster.is_held(node).then(|| format!("held {node}")));
    }
    for change in cluster.changelog().iter() {
        let Change { index, at, from, to, author, differences } = change;
        let (ids, message) =
            (Vec::from_iter(differences.iter().map(|it| &it.id)), cluster.messages().get(index));
        lines.push(format!("change {index} {at} {from} {to} {author:?} {message:?} {ids:?}"));
    }
    lines.extend(cluster.nodes.removals.iter().map(|removal| format!("removal {removal:?}")));
    lines.extend(cluster.fencings().iter().map(|it| {
        format!("fencing {} {} {} {:?} {}", it.at, it.target, it.action, it.by, it.succeeded)
    }));
    lines.push(format!("rollout {:?}", cluster.rollout()));
    lines.extend(cluster.history().records().map(|plan| {
        let SavedPlan { transition, index, now, digest, .. } = &plan.head;
        format!("plan {transition} {index} {now} {:?}", digest.map(|it| hex::encode(&it[..8])))
    }));
    lines.join("\n")
}

#[derive(Decode)]
struct StoredLog {
    snapshot: Vec<u8>,
    tail: Vec<(u64, Vec<u8>)>,
    expected: String,
}

/// A controller that has followed an old log to its end.
struct Follower {
    import: Import,
    index: u64,
    /// The users' data according to 0.1.6.
    expected: String,
}

impl Follower {
    fn of(file: &Path) -> Self {
        let StoredLog { snapshot, tail, expected } =
            codec::read(ZlibDecoder::new(&std::fs::read(file).unwrap()[..])).unwrap();
        let mut follower = Self { import: Import::default(), index: tail[0].0 - 1, expected };
        follower.import.restore(follower.index, &snapshot);
        follower.import.set_voters(follower.index, &[1, 2, 3].into());
        for (_, entry) in tail {
            assert_eq!(follower.commit(&entry), Verdict::Hold);
        }
        follower
    }

    fn usual() -> Self {
        Self::of(&stored().join("level-7-0.log"))
    }

    fn commit(&mut self, entry: &[u8]) -> Verdict {
        self.index += 1;
        self.import.commit(self.index, entry).unwrap()
    }

    fn parts(&self) -> Vec<Vec<u8>> {
        self.import.old_log().import("test", i64::MAX, Arc::new(Engine)).unwrap()
    }

    /// Commits entries, of which only the last one may complete the import.
    fn finish(&mut self, entries: &[Vec<u8>]) -> Option<Cluster> {
        let (last, others) = entries.split_last().unwrap();
        others.iter().for_each(|entry| assert_eq!(self.commit(entry), Verdict::Hold));
        let Verdict::Imported(state) = self.commit(last) else { return None };
        Some(Cluster::restore("test", &state, Arc::new(Engine)).unwrap())
    }
}

fn stored() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/old-logs")
}

/// An entry of level 2 that says who leads.
fn old_entry() -> Vec<u8> {
    vec![2, 0, 0, 0, 0, 2, 9]
}

fn new_entry() -> Vec<u8> {
    Record::lead(9).encode()
}

/// Imports a log. Returns the facts that differ from those of 0.1.6, and the wrong inputs.
fn faults(file: &Path) -> Vec<String> {
    let mut follower = Follower::of(file);
    let cluster = follower.finish(&follower.parts()).unwrap();
    assert_eq!(cluster.versions().level(), VERSION);
    let found = users_data(&cluster);
    let [expected, found] = [&follower.expected, &found].map(|it| BTreeSet::from_iter(it.lines()));
    let has_all_plans = cluster.history().records().all(|plan| !plan.has_lost_input());
    let differences = expected.symmetric_difference(&found).filter(|fact| {
        // The levels before 5 have kept no history of changes.
        let is_gain =
            fact.starts_with("change") && !expected.iter().any(|it| it.starts_with("change"));
        !is_gain && (has_all_plans || !OF_PLANS.iter().any(|kind| fact.starts_with(kind)))
    });
    let rebuilt = cluster.history().records().filter(|plan| !plan.has_lost_input());
    let wrong = rebuilt.map(|plan| plan.joined()).filter(|plan| {
        let cib = Document::parse(plan.cib.as_bytes(), &Limits::default()).unwrap();
        let now = Timestamp { seconds: plan.now, offset: plan.utc_offset };
        Engine.plan(&cib, plan.transition, now).ok().map(|it| it.digest) != plan.digest
    });
    let faults = differences.map(|fact| fact.to_string());
    let faults = faults.chain(wrong.map(|plan| format!("input of {}", plan.transition)));
    faults.map(|fault| format!("{}: {fault}", file.display())).collect()
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the variable only chooses the logs")]
fn keeps_users_data() {
    let folder = std::env::var_os("LOCKSTEP_OLD_LOGS").map_or_else(stored, PathBuf::from);
    let files = folder.read_dir().unwrap().map(|file| file.unwrap().path());
    let logs = Vec::from_iter(files.filter(|it| it.extension().is_some_and(|it| it == "log")));
    assert!(!logs.is_empty());
    let faults = Vec::from_iter(logs.iter().flat_map(|file| faults(file)));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn begins_again_after_an_interruption() {
    let mut follower = Follower::usual();
    let parts = follower.parts();
    assert!(parts.len() > 2);
    assert!(follower.finish(&[&parts[..2], &parts[..]].concat()).is_some());
}

#[test]
fn needs_each_part() {
    let mut follower = Follower::usual();
    let mut parts = follower.parts();
    parts.remove(1);
    assert!(follower.finish(&parts).is_none());
    assert!(!follower.import.is_over());
}

#[test]
fn ignores_an_import_that_misses_old_entries() {
    let mut follower = Follower::usual();
    let outdated = follower.parts();
    assert_eq!(follower.commit(&old_entry()), Verdict::Hold);
    assert!(follower.finish(&outdated).is_none());
    assert!(follower.finish(&follower.parts()).is_some());
}

#[test]
fn passes_only_new_entries_afterwards() {
    let mut follower = Follower::usual();
    let parts = follower.parts();
    follower.finish(&parts).unwrap();
    assert!(follower.finish(&parts).is_none());
    assert_eq!(follower.commit(&old_entry()), Verdict::Hold);
    assert_eq!(follower.commit(&new_entry()), Verdict::Pass);
}

#[test]
fn refuses_to_skip_old_data() {
    let Follower { mut import, index, .. } = Follower::usual();
    assert!(matches!(import.commit(index + 1, &new_entry()), Err(ImportError::Skipped(_))));
}

#[test]
fn names_an_unreadable_entry() {
    let mut follower = Follower::usual();
    follower.commit(&[7, 0, 255]);
    let error = follower.import.old_log().import("test", 0, Arc::new(Engine)).unwrap_err();
    assert!(matches!(error, ImportError::Entry { index, .. } if index == follower.index));
}

#[test]
fn passes_the_log_of_a_new_cluster() {
    let mut import = Import::default();
    assert_eq!(import.restore(0, &[]), Verdict::Pass);
    assert_eq!(import.commit(1, &new_entry()).unwrap(), Verdict::Pass);
    assert!(import.is_over());
}
