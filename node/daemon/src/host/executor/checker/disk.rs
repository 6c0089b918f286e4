//! Tries the executor's disk.

use std::io;
use std::mem::discriminant;
use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use lockstep_consensus::durable::{self, Access};
use lockstep_model::checks::Verdict;
use lockstep_model::controller::health::STALL_MS;
use tokio::sync::watch::Sender;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

/// Pause between two writes to the file [`TRIAL`].
const PAUSE: Duration = Duration::from_secs(5);
const TRIAL: &str = "trial";

/// Keeps the defect of a folder's disk up to date, without end. Only a worker reports that its disk pauses.
pub(super) async fn watch(folder: PathBuf, is_worker: bool, defect: Sender<Option<Verdict>>) {
    let patience = if is_worker { Duration::from_millis(STALL_MS) } else { Duration::MAX };
    loop {
        sleep(PAUSE).await;
        let path = folder.join(TRIAL);
        let write = spawn_blocking(move || durable::replace(&path, b"\n", Access::Shared));
        judge(async { write.await? }, patience, &defect).await;
    }
}

/// Waits for the end of a write, so that a disk which hangs holds only one thread. Only a quick write ends a defect.
async fn judge(
    write: impl Future<Output = io::Result<()>>,
    patience: Duration,
    defect: &Sender<Option<Verdict>>,
) {
    let tell = |found: Option<Verdict>| {
        let is_new = defect.borrow().as_ref().map(discriminant) != found.as_ref().map(discriminant);
        if is_new {
            defect.send_replace(found);
        }
    };
    let failure = |error: io::Error| Verdict::CannotWrite { why: error.to_string() };
    let mut write = pin!(write);
    if let Ok(result) = timeout(patience, &mut write).await {
        return tell(result.err().map(failure));
    }
    if defect.borrow().is_none() {
        tell(Some(Verdict::DiskPauses));
    }
    tell(Some(write.await.map_or_else(failure, |()| Verdict::DiskPauses)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_pause_is_told_during_the_write_and_lasts_until_a_quick_one() {
        let defect = Sender::new(None);
        let mut told = defect.subscribe();
        let slow = async { told.changed().await.map_err(io::Error::other) };
        judge(slow, Duration::ZERO, &defect).await;
        assert_eq!(*defect.borrow(), Some(Verdict::DiskPauses));
        judge(async { Err(io::Error::other("full")) }, Duration::MAX, &defect).await;
        assert_eq!(*defect.borrow(), Some(Verdict::CannotWrite { why: "full".into() }));
        judge(async { Ok(()) }, Duration::MAX, &defect).await;
        assert_eq!(*defect.borrow(), None);
    }
}
