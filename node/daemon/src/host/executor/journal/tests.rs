//! Tests recovery from crashes and disk errors, with real files.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use lockstep_consensus::log::memory::MemoryFolder;
use lockstep_consensus::random::Random;

use super::*;

fn header() -> Header {
    Header { cluster: "c".into(), node: "n1".into(), journal: 7 }
}

fn open(path: &Path, fresh: Header) -> Result<(Journal, Vec<Record>), JournalError> {
    Journal::open(PrivateFolder::new(path.parent().unwrap()), fresh)
}

fn written(batches: &[&[Record]]) -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("journal");
    let (mut journal, records) = open(&path, header()).unwrap();
    assert!(records.is_empty());
    for batch in batches {
        journal.append(batch, true).unwrap();
    }
    (folder, path)
}

/// The file without the room behind its last frame.
fn frames_of(path: &Path) -> Vec<u8> {
    let mut bytes = std::fs::read(path).unwrap();
    let whole = parse(path, &bytes).unwrap().whole;
    bytes.truncate(whole as usize);
    bytes
}

#[test]
fn what_is_written_is_read_back_with_its_identity() {
    let (_folder, path) = written(&[&[Record::Term(1), Record::Newest(2)], &[Record::Term(3)]]);
    let other_id = Header { journal: 8, ..header() };
    let (journal, records) = open(&path, other_id).unwrap();
    assert_eq!(records, [Record::Term(1), Record::Newest(2), Record::Term(3)]);
    assert_eq!(journal.header().journal, 7, "the first identity stays");
}

#[test]
fn a_torn_tail_is_cut_at_every_byte_and_the_journal_goes_on() {
    let (_folder, path) = written(&[&[Record::Term(1)], &[Record::Term(2), Record::Newest(9)]]);
    let whole = frames_of(&path);
    let first_end = whole.len() - frame(&vec![Record::Term(2), Record::Newest(9)], 0).len();
    for length in first_end..whole.len() {
        std::fs::write(&path, &whole[..length]).unwrap();
        let (mut journal, records) = open(&path, header()).unwrap();
        assert_eq!(records, [Record::Term(1)], "cut to {length} bytes");
        journal.append(&[Record::Term(5)], true).unwrap();
        let (_, records) = open(&path, header()).unwrap();
        assert_eq!(records, [Record::Term(1), Record::Term(5)]);
    }
}

#[test]
fn a_file_torn_before_its_first_record_starts_anew() {
    let (_folder, path) = written(&[]);
    let whole = frames_of(&path);
    for length in 0..whole.len() {
        std::fs::write(&path, &whole[..length]).unwrap();
        let (_, records) = open(&path, header()).unwrap();
        assert!(records.is_empty(), "cut to {length} bytes");
    }
}

#[test]
fn a_flipped_bit_before_the_last_frame_stops_and_says_where() {
    let (_folder, path) = written(&[&[Record::Term(1)], &[Record::Term(2)], &[Record::Term(3)]]);
    let whole = frames_of(&path);
    let frames = frame(&vec![Record::Term(1)], 0).len();
    let second = whole.len() - 2 * frames;
    for at in second + 4..second + frames {
        let mut bytes = whole.clone();
        bytes[at] ^= 0x10;
        std::fs::write(&path, &bytes).unwrap();
        match open(&path, header()) {
            Err(JournalError::Damaged { offset, .. }) => assert_eq!(offset, second as u64),
            other => panic!("byte {at}: {other:?}"),
        }
    }
}

#[test]
fn a_foreign_file_or_another_nodes_journal_is_refused_untouched() {
    let (_folder, path) = written(&[&[Record::Term(1)]]);
    let mine = std::fs::read(&path).unwrap();
    for (cluster, node) in [("other", "n1"), ("c", "n2")] {
        let fresh = Header { cluster: cluster.into(), node: node.into(), journal: 9 };
        let error = open(&path, fresh).unwrap_err();
        assert!(matches!(error, JournalError::OfAnother { .. }), "{error}");
    }
    assert_eq!(std::fs::read(&path).unwrap(), mine);

    let mut newer = mine.clone();
    newer[7] += 1;
    for bytes in [newer, b"#!/bin/sh\nexit 0\n".to_vec()] {
        std::fs::write(&path, &bytes).unwrap();
        let error = open(&path, header()).unwrap_err();
        assert!(matches!(error, JournalError::Foreign { .. }), "{error}");
        assert_eq!(std::fs::read(&path).unwrap(), bytes);
    }
}

#[test]
fn compaction_keeps_the_identity_and_replaces_the_records() {
    let (_folder, path) = written(&[&[Record::Term(1)], &[Record::Term(2)]]);
    let (mut journal, _) = open(&path, header()).unwrap();
    journal.compact(&[Record::Term(2)]).unwrap();
    journal.append(&[Record::Newest(4)], true).unwrap();
    let (journal, records) = open(&path, header()).unwrap();
    assert_eq!(records, [Record::Term(2), Record::Newest(4)]);
    assert_eq!(journal.header().journal, 7);
}

#[test]
fn only_the_owner_can_read_it() {
    use std::os::unix::fs::PermissionsExt;
    let (_folder, path) = written(&[]);
    assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn what_was_not_durable_may_be_missing_before_what_was_being_written() {
    let (_folder, path) = written(&[&[Record::Term(1)]]);
    let first = frames_of(&path).len();
    let (mut journal, _) = open(&path, header()).unwrap();
    journal.append(&[Record::Term(2)], true).unwrap();
    let second = frames_of(&path).len();
    journal.append(&[Record::Acknowledged(3)], false).unwrap();
    let third = frames_of(&path).len();
    // The power goes while this one is being written: of the two frames only it gets to the disk.
    journal.append(&[Record::Term(4)], true).unwrap();
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[second..third].fill(0);
    std::fs::write(&path, &bytes).unwrap();
    let (_, records) = open(&path, header()).unwrap();
    assert_eq!(records, [Record::Term(1), Record::Term(2)]);
    // Data that was durable before must not be missing.
    bytes[first..second].fill(0);
    std::fs::write(&path, &bytes).unwrap();
    let error = open(&path, header()).unwrap_err();
    assert!(matches!(error, JournalError::Damaged { offset, .. } if offset == first as u64));
}

#[test]
fn on_a_full_disk_it_goes_on_for_a_while_and_then_does_not_start_until_there_is_room() {
    let folder = MemoryFolder::new();
    let (mut journal, _) = Journal::open(folder.clone(), header()).unwrap();
    let mut written = vec![Record::Term(1)];
    journal.append(&written, true).unwrap();
    folder.set_capacity(Some(folder.used()));

    let batch = vec![Record::Term(2); 500];
    let error = loop {
        match journal.append(&batch, true) {
            Ok(()) => written.extend(batch.iter().cloned()),
            Err(error) => break error,
        }
    };
    assert!(journal.size() > AHEAD / 2);
    let is_full = |error: &JournalError| matches!(error, JournalError::Io { error, .. } if error.kind() == io::ErrorKind::StorageFull);
    assert!(is_full(&error), "{error}");
    assert!(is_full(&journal.compact(&written).unwrap_err()));

    let folder = folder.restart();
    let error = Journal::open(folder.clone(), header()).unwrap_err();
    assert!(is_full(&error), "{error}");
    folder.set_capacity(None);
    let (mut journal, records) = Journal::open(folder, header()).unwrap();
    assert_eq!(records, written);
    journal.append(&batch, true).unwrap();
}

#[test]
fn a_journal_that_has_missed_records_takes_no_later_ones_before_a_checkpoint() {
    let folder = MemoryFolder::new();
    let (mut journal, _) = Journal::open(folder.clone(), header()).unwrap();
    let on_disk = || Journal::open(folder.crash(&mut Random::new(1)), header()).unwrap().1;
    journal.record(&[Record::Term(1)], || unreachable!()).unwrap();
    folder.fail_next_sync();
    journal.record(&[Record::Term(2)], || unreachable!()).unwrap_err();
    folder.set_capacity(Some(folder.used()));
    journal.record(&[Record::Newest(3)], || vec![Record::Term(2), Record::Newest(3)]).unwrap_err();
    assert!(journal.is_behind());

    folder.set_capacity(None);
    let all = vec![Record::Term(2), Record::Newest(3)];
    journal.record(&[], || all.clone()).unwrap();
    assert!(!journal.is_behind());
    assert_eq!(on_disk(), all);
}

#[test]
fn on_a_nearly_full_disk_it_takes_the_room_that_there_is() {
    let folder = MemoryFolder::new();
    // Enough to start, and less than is taken ahead where there is room.
    folder.set_capacity(Some(AHEAD / 2));
    let (mut journal, _) = Journal::open(folder.clone(), header()).unwrap();
    let batch = [Record::Term(1)];
    let length = frame(&batch.to_vec(), 0).len() as u64;
    while journal.size() + length <= AHEAD / 2 {
        journal.append(&batch, true).unwrap();
    }
    journal.append(&batch, true).unwrap_err();
    // Each further one is taken as soon as there is room for itself.
    for _ in 0..3 {
        folder.set_capacity(Some(journal.size() + length));
        journal.append(&batch, true).unwrap();
    }
}

/// Possible contents of a file after a crash.
struct Written {
    batches: Vec<Vec<Record>>,
    /// Number of batches that are durable.
    kept: usize,
}

impl Written {
    fn just(records: Vec<Record>) -> Self {
        Self { batches: vec![records], kept: 1 }
    }

    fn allows(&self, records: &[Record]) -> bool {
        let mut counts = self.kept..=self.batches.len();
        counts.any(|count| self.batches[..count].concat() == records)
    }
}

/// Opens the journal, which must hold what one of `files` may, and writes to it until the disk fails.
/// The files are those that a compaction may leave in place, the newest last.
fn live(
    folder: &MemoryFolder,
    files: &mut Vec<Written>,
    place: &str,
    random: &mut Random,
) -> Result<(), JournalError> {
    let (mut journal, records) = Journal::open(folder.clone(), header())?;
    let known = files.iter().any(|file| file.allows(&records));
    assert!(known, "{place}: {records:?}");
    *files = vec![Written::just(records)];
    loop {
        if random.per_mille(100) {
            let short = vec![Record::Newest(random.below(1_000))];
            files.push(Written::just(short.clone()));
            journal.compact(&short)?;
        }
        let batch: Vec<Record> =
            (0..=random.below(60)).map(|_| Record::Term(random.below(1_000))).collect();
        let durable = random.per_mille(500);
        match random.below(50) {
            0 => folder.fail_next_sync(),
            1 => folder.fail_next_names_sync(),
            _ => {}
        }
        let mut newest = files.pop().expect("there is one");
        newest.batches.push(batch.clone());
        let outcome = journal.append(&batch, durable);
        if durable && outcome.is_ok() {
            newest.kept = newest.batches.len();
            files.clear();
        }
        files.push(newest);
        outcome?;
    }
}

#[test]
fn whatever_moment_it_ends_at_what_was_durable_is_there() {
    end_at_random_moments(30);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_whatever_moment_it_ends_at_what_was_durable_is_there() {
    end_at_random_moments(300);
}

fn end_at_random_moments(seeds: u64) {
    for seed in 0..seeds {
        let mut random = Random::new(seed);
        let mut folder = MemoryFolder::new();
        let mut files = vec![Written::just(Vec::new())];
        for life in 0..6 {
            let place = format!("seed {seed}, life {life}");
            folder.die_after(random.below(60));
            let error = live(&folder, &mut files, &place, &mut random)
                .expect_err("it writes until it dies");
            assert!(matches!(error, JournalError::Io { .. }), "{place}: {error}");
            // Either the machine goes down, or only the process: then what it wrote and did not sync
            // is there at first, and may be lost at the next crash all the same.
            folder =
                if random.per_mille(700) { folder.crash(&mut random) } else { folder.restart() };
        }
    }
}

/// A disk that fails to take what was written when it is told to.
#[derive(Clone, Debug)]
struct Failing {
    folder: MemoryFolder,
    fails: Arc<AtomicBool>,
    /// Number of times that a file took the place of another one.
    renamed: Arc<AtomicU32>,
}

#[derive(Debug)]
struct FailingFile(<MemoryFolder as Folder>::File, Arc<AtomicBool>);

impl Folder for Failing {
    type File = FailingFile;

    fn list(&self) -> io::Result<Vec<String>> {
        self.folder.list()
    }
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.folder.read(name)
    }
    fn create(&mut self, name: &str) -> io::Result<FailingFile> {
        Ok(FailingFile(self.folder.create(name)?, self.fails.clone()))
    }
    fn open(&mut self, name: &str) -> io::Result<FailingFile> {
        Ok(FailingFile(self.folder.open(name)?, self.fails.clone()))
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.renamed.fetch_add(1, Ordering::Relaxed);
        self.folder.rename(from, to)
    }
    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.folder.remove(name)
    }
    fn sync(&mut self) -> io::Result<()> {
        self.folder.sync()
    }
    fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl FolderFile for FailingFile {
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_at(offset, bytes)
    }
    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
    fn sync(&mut self) -> io::Result<()> {
        if self.1.load(Ordering::Relaxed) {
            Err(io::Error::other("the disk fails"))
        } else {
            self.0.sync()
        }
    }
}

#[test]
fn what_the_disk_failed_to_take_is_written_anew_with_all_that_was_not_durable() {
    let folder =
        Failing { folder: MemoryFolder::new(), fails: Arc::default(), renamed: Arc::default() };
    let renamed = || folder.renamed.load(Ordering::Relaxed);
    let (mut journal, _) = Journal::open(folder.clone(), header()).unwrap();
    journal.append(&[Record::Term(1)], true).unwrap();
    journal.append(&[Record::Acknowledged(2)], false).unwrap();
    let before = renamed();

    folder.fails.store(true, Ordering::Relaxed);
    for _ in 0..2 {
        journal.append(&[Record::Term(3)], true).unwrap_err();
    }
    assert_eq!(renamed(), before, "what there is stays until there is a better one");
    folder.fails.store(false, Ordering::Relaxed);
    journal.append(&[Record::Term(3)], true).unwrap();
    assert_eq!(renamed(), before + 1);
    journal.append(&[Record::Term(4)], true).unwrap();
    assert_eq!(renamed(), before + 1, "the new one is trusted");

    let expected = [Record::Term(1), Record::Acknowledged(2), Record::Term(3), Record::Term(4)];
    let mut random = Random::new(1);
    let (_, records) = Journal::open(folder.folder.crash(&mut random), header()).unwrap();
    assert_eq!(records, expected);
}

/// After a failed sync the system keeps what it could not write readable, and calls it written.
#[test]
fn what_an_executor_relies_on_after_a_failed_sync_is_on_the_disk() {
    let mut random = Random::new(1);
    let folder = MemoryFolder::new();
    let (mut journal, _) = Journal::open(folder.clone(), header()).unwrap();
    journal.append(&[Record::Term(1)], true).unwrap();
    folder.fail_next_sync();
    journal.append(&[Record::Term(2)], true).unwrap_err();
    drop(journal);

    let (mut journal, records) = Journal::open(folder.restart(), header()).unwrap();
    assert_eq!(records, [Record::Term(1), Record::Term(2)], "it is in the cache");
    journal.append(&[Record::Term(3)], true).unwrap();
    let (_, records) = Journal::open(folder.crash(&mut random), header()).unwrap();
    assert_eq!(records, [Record::Term(1), Record::Term(2), Record::Term(3)]);
}
