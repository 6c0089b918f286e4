//! The records in which the log has entries.
//!
//! An entry only fits the state from which it was drafted. So a leader numbers its records, and begins with an empty
//! one. A record counts if it follows the one before it. Any other one is void, so proposing a record again does no harm.

use std::io::BufReader;

use bincode::{Decode, Encode};
use flate2::Compression;
use flate2::bufread::{ZlibDecoder, ZlibEncoder};
use lockstep_base::codec;

use super::{Entry, StoreError};
use crate::cluster::command::{FormatError, decode_with_version, encode_with_version};

/// An entry of this many bytes is compressed.
const COMPRESSED_FROM: usize = if cfg!(test) { 2 << 10 } else { 64 << 10 };
/// The most that a record has of an entry, in bytes. The group takes four times as much.
const PIECE_BYTES: usize = if cfg!(test) { 1 << 10 } else { 4 << 20 };

/// A record of the log.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Record {
    term: u64,
    /// Its place among the records of its leader, from 0.
    number: u64,
    piece: Vec<u8>,
    /// `None` unless it completes an entry.
    end: Option<Encoding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
enum Encoding {
    Plain,
    Zlib,
}

/// The latest record that has counted.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(in crate::cluster) struct Cursor {
    term: u64,
    number: u64,
    /// The pieces of an entry that goes on.
    pieces: Vec<u8>,
}

pub(super) enum Read {
    Void,
    Lead { term: u64 },
    Piece,
    Entry(Box<Entry>),
}

impl Record {
    /// The first record of a term's leader.
    pub fn lead(term: u64) -> Self {
        Self { term, number: 0, piece: Vec::new(), end: None }
    }

    pub fn term(&self) -> u64 {
        self.term
    }

    pub fn encode(&self) -> Vec<u8> {
        encode_with_version(self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        decode_with_version(bytes)
    }
}

impl Encoding {
    fn decode(self, bytes: &[u8]) -> Result<Entry, FormatError> {
        Ok(match self {
            Self::Plain => codec::decode(bytes)?,
            Self::Zlib => codec::read(BufReader::new(ZlibDecoder::new(bytes)))?,
        })
    }
}

impl Cursor {
    /// The records of the entry that comes next.
    pub(super) fn records_of(&self, entry: &Entry) -> Vec<Record> {
        let (mut bytes, mut encoding) = (codec::encode(entry), Encoding::Plain);
        if bytes.len() >= COMPRESSED_FROM {
            let mut compressed = Vec::new();
            std::io::copy(&mut ZlibEncoder::new(&*bytes, Compression::fast()), &mut compressed)
                .unwrap_or_else(|error| unreachable!("writing to memory does not fail: {error}"));
            (bytes, encoding) = (compressed, Encoding::Zlib);
        }
        let last = self.number + bytes.len().div_ceil(PIECE_BYTES) as u64;
        let record = |(number, piece): (u64, &[u8])| Record {
            term: self.term,
            number,
            piece: piece.to_vec(),
            end: (number == last).then_some(encoding),
        };
        (self.number + 1..).zip(bytes.chunks(PIECE_BYTES)).map(record).collect()
    }

    pub(super) fn read(&mut self, record: Record) -> Result<Read, StoreError> {
        let Record { term, number, piece, end } = record;
        if (term, number) <= (self.term, self.number) {
            return Ok(Read::Void);
        }
        if number == 0 {
            *self = Self { term, ..Self::default() };
            return Ok(Read::Lead { term });
        }
        // A leader only proposes a record once the one before it is committed.
        if (term, number - 1) != (self.term, self.number) {
            return Err(StoreError::Misfit("the one before it"));
        }
        self.number = number;
        self.pieces.extend(piece);
        Ok(match end {
            Some(end) => Read::Entry(Box::new(end.decode(&std::mem::take(&mut self.pieces))?)),
            None => Read::Piece,
        })
    }
}
