//! Reads a damaged log, if the damage only concerns records that later ones have replaced.

use super::extent::Extent;
use super::folder::Folder;
use super::replay::Replay;
use super::segment::{segment_name, sound_records};
use super::wal::segments;

/// The state that the records behind the last damage lead to. `None` if anything that was acknowledged may be missing.
pub(super) fn read<F: Folder>(folder: &F, salt: u32) -> Option<Replay> {
    let (numbers, extent) = (segments(folder).ok()?, Extent::read(folder, salt));
    let newest = *numbers.last()?;
    if extent.is_some_and(|extent| extent.segment > newest) {
        return None;
    }
    let (mut replay, mut next_seq, mut has_end) = (Replay::default(), None, false);
    for number in numbers {
        // The records of a segment that cannot be read are missed by their numbers.
        let bytes = folder.read(&segment_name(number)).unwrap_or_default();
        let records = sound_records(salt, &bytes);
        for record in &records {
            if next_seq.replace(record.seq + 1) != Some(record.seq) {
                replay = Replay::default();
            }
            replay.apply(record.payload).ok()?;
        }
        has_end = records.last().is_some_and(|last| last.is_last(salt, &bytes, number, extent));
    }
    replay.finish().ok().filter(|replay| has_end && replay.is_complete())
}

/// Whether any checksum matches with this member's salt. That proves whose folder it is.
pub(super) fn has_own_checksum<F: Folder>(folder: &F, salt: u32) -> bool {
    let has_sound_record = |number| {
        let bytes = folder.read(&segment_name(number)).unwrap_or_default();
        !sound_records(salt, &bytes).is_empty()
    };
    Extent::read(folder, salt).is_some()
        || segments(folder).unwrap_or_default().into_iter().any(has_sound_record)
}
