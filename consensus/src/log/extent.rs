//! The file `extent`, which says how far the log reaches at least.
//!
//! Without it, a log that has lost its end or its newest segment would look like a shorter one. The file is written after
//! the bytes that it describes are durable, so it never claims too much. A missing or damaged one claims nothing.

use std::io::ErrorKind;

use super::StoreError;
use super::folder::Folder;
use super::identity::write_whole;
use crate::codec::{self, Decode, Encode};

const NAME: &str = "extent";
const TEMPORARY: &str = "extent.new";

/// The newest segment, and its length.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Extent {
    pub(super) segment: u64,
    /// In bytes, with the zeros behind the records.
    pub(super) len: u64,
}

impl Extent {
    pub(super) fn read<F: Folder>(folder: &F, salt: u32) -> Option<Self> {
        let bytes = folder.read(NAME).ok()?;
        let (body, sum) = bytes.split_last_chunk()?;
        codec::decode(body).ok().filter(|_| *sum == checksum(salt, body))
    }

    pub(super) fn write<F: Folder>(self, folder: &mut F, salt: u32) -> Result<(), StoreError> {
        let body = codec::encode(&self);
        write_whole(folder, TEMPORARY, NAME, &[&body, &checksum(salt, &body)])
    }

    /// Withdraws the claim, before the log becomes shorter. This needs no space.
    pub(super) fn remove<F: Folder>(folder: &mut F) -> Result<(), StoreError> {
        let removed = match folder.remove(NAME) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        };
        let synced = removed.and_then(|()| folder.sync());
        synced.map_err(|source| StoreError::io("remove", folder.path_of(NAME), source))
    }
}

fn checksum(salt: u32, body: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(body);
    hasher.finalize().to_le_bytes()
}
