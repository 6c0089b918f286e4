//! The thread that writes to the disk. It combines all pending writes into one sync, and reads the files back
//! from time to time.

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::Instant;

use crate::group::Persist;
use crate::log::{Batch, Damage, Store, StoreError};

/// No more than this is written with one sync, in bytes, unless one batch has more.
const MAX_WRITE_BYTES: usize = 32 << 20;
/// Pause between two attempts to write to a full disk.
const RETRY: Duration = Duration::from_millis(200);

/// The least and the greatest pause before the files are read back again. That also happens when the member stops.
const SCRUB_PAUSE: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(600));
/// Within these bounds, the pause is this many times as long as the last reading took.
const PAUSE_PER_READING: u32 = 500;
/// A reading that is due waits for an idle second, but no longer than this.
const SCRUB_WITHIN: Duration = Duration::from_secs(3_600);
const IDLE: Duration = Duration::from_secs(1);

/// News from the disk thread.
#[derive(Debug)]
pub(super) enum DiskEvent {
    /// All up to this number are durable.
    Persisted(u64),
    /// The disk is full; the write is repeated.
    Full,
    /// Too many files are open; the write is tried again.
    Short,
    /// There is room again.
    Room,
    /// The files were damaged.
    Damaged(Damage),
    /// The disk failed: nothing more will be written.
    Failed(StoreError),
}

/// The way to the disk thread. When it is dropped, the thread writes what it was given and ends;
/// then no more events come.
#[derive(Debug)]
pub(super) struct Disk {
    writes: Sender<Persist>,
}

impl Disk {
    pub(super) fn spawn(
        store: impl Store,
    ) -> std::io::Result<(Disk, UnboundedReceiver<DiskEvent>)> {
        let (writes, work) = channel();
        // No more events wait than writes were asked for, and those are bounded by what the
        // group has under way.
        let (events, done) = unbounded_channel();
        std::thread::Builder::new()
            .name("lockstep-log".into())
            .spawn(move || write_all(store, &work, &events))?;
        Ok((Disk { writes }, done))
    }

    /// Has it written. Failures come as events.
    pub(super) fn write(&self, persist: Persist) {
        // If the thread has ended, so have its events, which the driver notices.
        let _ = self.writes.send(persist);
    }
}

fn write_all(mut store: impl Store, work: &Receiver<Persist>, events: &UnboundedSender<DiskEvent>) {
    let (mut next, mut scrub_at) = (None, Instant::now() + SCRUB_PAUSE.0);
    loop {
        let first = next.take().map_or_else(|| work.recv_timeout(IDLE), Ok);
        let now = Instant::now();
        let is_due = match first {
            Ok(_) => now >= scrub_at + SCRUB_WITHIN,
            Err(RecvTimeoutError::Timeout) => now >= scrub_at,
            Err(RecvTimeoutError::Disconnected) => true,
        };
        if is_due {
            if let Err(error) = scrub(&mut store, events) {
                let _ = events.send(DiskEvent::Failed(error));
                return;
            }
            let pause = now.elapsed().saturating_mul(PAUSE_PER_READING);
            scrub_at = Instant::now() + pause.clamp(SCRUB_PAUSE.0, SCRUB_PAUSE.1);
        }
        let first = match first {
            Ok(first) => first,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return,
        };
        let mut upto = first.number;
        let mut size = first.batch.size();
        let mut batches: Vec<Batch> = vec![first.batch];
        while let Ok(more) = work.try_recv() {
            size += more.batch.size();
            if size > MAX_WRITE_BYTES {
                next = Some(more);
                break;
            }
            upto = more.number;
            batches.push(more.batch);
        }
        match write_until_there_is_room(&mut store, &batches, events) {
            Ok(()) => {}
            Err(error) => {
                // If the receiver is gone, the event does not matter.
                let _ = events.send(DiskEvent::Failed(error));
                return;
            }
        }
        if events.send(DiskEvent::Persisted(upto)).is_err() {
            return;
        }
    }
}

fn scrub(store: &mut impl Store, events: &UnboundedSender<DiskEvent>) -> Result<(), StoreError> {
    match store.scrub() {
        Ok(Some(damage)) => {
            log_damage(&damage);
            let _ = events.send(DiskEvent::Damaged(damage));
            Ok(())
        }
        // The next write repeats the repair, and reports the shortage.
        Err(error) if error.is_full() => Ok(()),
        scrubbed => scrubbed.map(drop),
    }
}

pub(super) fn log_damage(damage: &Damage) {
    match damage {
        Damage::GivenUp => {}
        Damage::Repaired(finding) => {
            tracing::warn!(finding, "the log was damaged, and is repaired; nothing was lost");
        }
        Damage::Lost(finding) => tracing::error!(
            finding,
            "the log is damaged: this member does not vote until a majority of the others has sent it theirs"
        ),
    }
}

/// Repeats the very same write while the disk is full, so that it overwrites all that a failed
/// attempt left behind.
fn write_until_there_is_room(
    store: &mut impl Store,
    batches: &[Batch],
    events: &UnboundedSender<DiskEvent>,
) -> Result<(), StoreError> {
    let mut was_full = false;
    let mut was_short = false;
    loop {
        match store.persist(batches) {
            Ok(()) => {
                if was_full {
                    tracing::info!("there is room on the disk again");
                    let _ = events.send(DiskEvent::Room);
                }
                if was_short {
                    tracing::info!("files can be opened again");
                }
                return Ok(());
            }
            Err(error) if error.is_full() => {
                if error.is_short_of_descriptors() {
                    if !std::mem::replace(&mut was_short, true) {
                        tracing::error!(%error, "too many files are open: nothing is acknowledged until some are closed");
                        let _ = events.send(DiskEvent::Short);
                    }
                } else if !std::mem::replace(&mut was_full, true) {
                    tracing::error!(%error, "the disk is full: nothing is acknowledged until there is room");
                    let _ = events.send(DiskEvent::Full);
                }
                // A member that stops does not wait for room.
                if events.is_closed() {
                    return Err(error);
                }
                let (_never, pause) = channel::<()>();
                let waited = pause.recv_timeout(RETRY);
                debug_assert_eq!(waited, Err(RecvTimeoutError::Timeout));
            }
            Err(error) => return Err(error),
        }
    }
}
