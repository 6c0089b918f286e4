//! Encodes and decodes structures, without trusting the input.
//!
//! No other module of this crate uses bincode. Decoding has a limit, because a false length must
//! not become an allocation. It also refuses trailing bytes: a longer structure comes from a newer
//! version, and if it were only understood in part, controllers could disagree.

use std::io::{self, Read, Write};

use bincode::error::DecodeError;
use bincode::{Decode, Encode};

/// Maximum size of a structure in the log or between processes, in bytes.
pub const MAX_BYTES: usize = 256 << 20;

/// Why bytes could not be decoded.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// Truncated, malformed, or claiming to be larger than the limit.
    #[error("malformed data: {0}")]
    Malformed(#[from] DecodeError),
    /// Well-formed, but followed by unknown bytes.
    #[error("{extra} unexpected bytes after the end (written by a newer version?)")]
    Trailing { extra: usize },
}

/// Encodes a value. This cannot fail for our types.
pub fn encode<T: Encode>(value: &T) -> Vec<u8> {
    bincode::encode_to_vec(value, bincode::config::standard())
        .unwrap_or_else(|error| unreachable!("plain data always encodes: {error}"))
}

/// Decodes exactly one value, of at most [`MAX_BYTES`].
pub fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, CodecError> {
    let config = bincode::config::standard().with_limit::<MAX_BYTES>();
    let (value, used) = bincode::decode_from_slice(bytes, config)?;
    match bytes.len() - used {
        0 => Ok(value),
        extra => Err(CodecError::Trailing { extra }),
    }
}

/// Like [`encode`], for a value whose bytes are too many to have in memory at once.
pub fn write<T: Encode>(value: &T, to: &mut impl Write) -> io::Result<()> {
    bincode::encode_into_std_write(value, to, bincode::config::standard())
        .map(drop)
        .map_err(io::Error::other)
}

/// Like [`decode`], for such a value.
pub fn read<T: Decode<()>>(mut from: impl Read) -> Result<T, CodecError> {
    let config = bincode::config::standard().with_limit::<MAX_BYTES>();
    let value = bincode::decode_from_std_read(&mut from, config)?;
    match io::copy(&mut from.take(MAX_BYTES as u64), &mut io::sink()) {
        Ok(0) => Ok(value),
        Ok(extra) => Err(CodecError::Trailing { extra: extra as usize }),
        Err(inner) => Err(DecodeError::Io { inner, additional: 0 }.into()),
    }
}
