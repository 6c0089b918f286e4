//! Turns the frames of a connection into messages.

use std::io;

use tokio::io::{AsyncRead, BufReader};

use super::frame::{self, Frame, FrameError, MAX_FRAME_BYTES};
use super::{NetworkEvent, Shared};
use crate::message::{Body, Message};
use crate::types::{NodeId, Snapshot, SnapshotMeta};

/// Passes on what a peer says, until the connection ends: says why. `heard` is called for each frame.
pub(super) async fn receive_all<S: AsyncRead + Unpin>(
    stream: S,
    shared: &Shared,
    peer: NodeId,
    heard: impl Fn(),
) -> io::Error {
    let mut reader = BufReader::with_capacity(64 << 10, stream);
    let mut assembly = None;
    loop {
        let taken = match frame::read(&mut reader, MAX_FRAME_BYTES).await {
            Ok(frame) => take(frame, shared, peer, &mut assembly),
            Err(FrameError::Io(error)) => return error,
            Err(error) => Err(error.to_string()),
        };
        match taken {
            Ok(message) => {
                heard();
                if let Some(message) = message
                    && shared.events.send(NetworkEvent::Message(message)).await.is_err()
                {
                    return io::Error::other("this member stops");
                }
            }
            Err(what) => {
                shared.counters.garbage(peer, &what);
                return io::Error::other(what);
            }
        }
    }
}

/// A snapshot that is coming in.
struct Assembly {
    term: u64,
    meta: SnapshotMeta,
    len: u64,
    sum: u32,
    data: Vec<u8>,
}

/// Turns a frame into a message. `None` if the frame carries only a part of one, or nothing.
fn take(
    frame: Frame,
    shared: &Shared,
    peer: NodeId,
    assembly: &mut Option<Assembly>,
) -> Result<Option<Message>, String> {
    let message = |term, body| Message { from: peer, to: shared.config.node_id, term, body };
    match frame {
        Frame::Ping => Ok(None),
        Frame::Message { term, plain } => Ok(Some(message(term, Body::Plain(plain)))),
        Frame::Muster { term, muster } => Ok(Some(message(term, Body::Muster(muster)))),
        Frame::Snapshot { term, meta, len, sum } => {
            let limit = shared.config.max_snapshot_bytes;
            if len > limit {
                return Err(format!(
                    "a snapshot of {len} bytes, where at most {limit} are allowed"
                ));
            }
            // A new one takes the place of one that was given up.
            *assembly = Some(Assembly { term, meta, len, sum, data: Vec::new() });
            Ok(None)
        }
        Frame::Chunk { offset, data } => {
            let Some(open) = assembly else {
                return Err("a chunk of no snapshot".into());
            };
            let end = open.data.len() as u64 + data.len() as u64;
            if offset != open.data.len() as u64 || end > open.len {
                return Err("a chunk that does not fit its snapshot".into());
            }
            open.data.extend_from_slice(&data);
            if end < open.len {
                return if data.is_empty() { Err("an empty chunk".into()) } else { Ok(None) };
            }
            let Some(whole) = assembly.take() else {
                return Ok(None);
            };
            if crc32fast::hash(&whole.data) != whole.sum {
                return Err("a snapshot whose checksum does not match".into());
            }
            let snapshot = Snapshot { meta: whole.meta, data: whole.data.into() };
            Ok(Some(message(whole.term, Body::Snapshot(snapshot))))
        }
        Frame::Hello(_) | Frame::Welcome { .. } | Frame::Refused(_) | Frame::Process { .. } => {
            Err("an introduction in the middle of a connection".into())
        }
    }
}
