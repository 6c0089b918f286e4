//! Renews a node's certificate when a third of its life is left, or when it was made with a wrong clock.
//!
//! A controller makes its own; a worker asks a controller over its connection, or [without one](super::expired).

use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::tls::{Authority, Credentials, PublicKey};
use lockstep_consensus::types::NodeId;

use super::files::{CERTIFICATE_LIFE, Files, validity};
use super::{SecurityError, names_of};

/// Pause between two looks at a node's certificate.
const LOOK: Duration = Duration::from_secs(10);
/// The same pause while a renewal is due: the answer may be on its way.
const LOOK_WHEN_DUE: Duration = Duration::from_secs(2);

/// Greatest difference between two readings of right clocks, in seconds.
const CLOCK_ERROR: i64 = 3_600;

/// The start of 2025, in seconds since the epoch. This program is younger, so an earlier time comes from a clock that has
/// lost its battery, or was never set.
const EARLIEST_TIME: i64 = 1_735_689_600;

/// Fails if the clock is to blame for a certificate that seems to be from the future.
pub(crate) fn check_clock(good_until: i64, now: i64) -> Result<(), SecurityError> {
    if now < EARLIEST_TIME && is_from_the_future(good_until, now) {
        return Err(SecurityError::ClockNotSet(now));
    }
    Ok(())
}

/// Whether a certificate that is good until then should be renewed.
pub fn is_due(good_until: i64, now: i64) -> bool {
    good_until - now < CERTIFICATE_LIFE / 3 || is_from_the_future(good_until, now)
}

/// Whether a certificate that is good until then was made by a clock ahead of this one. It may not be valid yet.
pub fn is_from_the_future(good_until: i64, now: i64) -> bool {
    good_until - now > CERTIFICATE_LIFE + CLOCK_ERROR
}

/// Renews a controller's certificate, whether that is due or not. Says until when it is good.
pub fn renew(
    files: &Files,
    cluster: &str,
    node: &str,
    id: NodeId,
    now: i64,
) -> Result<i64, SecurityError> {
    let authority = files.authority(cluster)?;
    let (certificate, until) =
        certify(&authority, files, node, Some(id), &files.key()?.public(), now)?;
    files.write_certificate(&certificate, until)?;
    Ok(until)
}

/// Makes a certificate for the key of a node.
pub fn certify(
    authority: &Authority,
    files: &Files,
    node: &str,
    id: Option<NodeId>,
    key: &PublicKey,
    now: i64,
) -> Result<(String, i64), SecurityError> {
    files.good_until().map_or(Ok(()), |until| check_clock(until, now))?;
    let validity = validity(now, CERTIFICATE_LIFE);
    let made = authority.certify(key, &names_of(node, id), validity);
    let certificate = made.map_err(|error| SecurityError::Unusable {
        path: files.folder().join("node.pem"),
        error,
    })?;
    Ok((certificate, validity.until))
}

/// Stores the certificate that a controller has sent to a worker. It is shown at the next look.
pub(crate) async fn keep_certificate(files: Files, certificate: String, until: i64) {
    match files.aside(move |files| files.write_certificate(&certificate, until)).await {
        Ok(()) => tracing::info!(until, "got a renewed certificate"),
        Err(error) => tracing::error!(%error, "cannot keep the renewed certificate"),
    }
}

/// Uses the node's newest certificate, also one that another process wrote, repairs its files, and has it renewed in
/// time: `renewal` is called when it is due, and may put a new one into the files. There may be a newer one already than
/// the one that `credentials` were read from.
pub async fn keep_fresh<F: Future<Output = ()>>(
    files: Files,
    credentials: Arc<Credentials>,
    mut renewal: impl FnMut() -> F,
) {
    let clock = Clock::start();
    loop {
        let now = clock.unix_s();
        let look = files.aside(move |files| {
            files.repair();
            due_certificate(files, now)
        });
        let due = look.await.unwrap_or_else(|error| {
            tracing::error!(%error, "cannot use this node's certificate");
            None
        });
        let is_early = due.is_some_and(|until| is_from_the_future(until, now));
        if is_early {
            tracing::warn!(
                until = due,
                "this node's certificate was made by a clock ahead of this machine's: renewing it"
            );
        }
        if due.is_some() {
            renewal().await;
        }
        if let Err(error) = files.load_into(&credentials).await {
            tracing::error!(%error, "cannot load this node's certificate");
        }
        // A new one may be from the future again: then this clock is wrong, and asking more often does not help.
        tokio::time::sleep(if due.is_some() && !is_early { LOOK_WHEN_DUE } else { LOOK }).await;
    }
}

/// The end of the node's certificate, if that has to be replaced.
pub(crate) fn due_certificate(files: &Files, now: i64) -> Result<Option<i64>, SecurityError> {
    let until = files.good_until()?;
    check_clock(until, now)?;
    Ok(is_due(until, now).then_some(until))
}
