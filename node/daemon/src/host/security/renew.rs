//! Renews a node's certificate when a third of its life is left, or when it was made with a wrong clock.
//!
//! A controller makes its own; a worker asks a controller, over a connection for which its old one is still valid.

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
    let validity = validity(now, CERTIFICATE_LIFE);
    let made = authority.certify(key, &names_of(node, id), validity);
    let certificate = made.map_err(|error| SecurityError::Unusable {
        path: files.folder().join("node.pem"),
        error,
    })?;
    Ok((certificate, validity.until))
}

/// Uses the node's newest certificate, also one that another process wrote, and has it renewed in time: `renewal`
/// is called when it is due, and may put a new one into the files. There may be a newer one already than
/// the one that `credentials` were read from.
pub async fn keep_fresh<F: Future<Output = ()>>(
    files: Files,
    credentials: Arc<Credentials>,
    mut renewal: impl FnMut() -> F,
) {
    let clock = Clock::start();
    let mut shown = None;
    loop {
        match files.good_until() {
            Ok(until) if is_due(until, clock.unix_s()) => {
                if is_from_the_future(until, clock.unix_s()) {
                    tracing::warn!(
                        until,
                        "this node's certificate was made by a clock ahead of this machine's: renewing it"
                    );
                }
                renewal().await;
            }
            Ok(_) => {}
            Err(error) => tracing::error!(%error, "cannot look at the node's certificate"),
        }
        let until = files.good_until().ok().or(shown).unwrap_or(0);
        let now = clock.unix_s();
        // A new one may be from the future again: then this clock is wrong, and asking more often does not help.
        let is_awaited = is_due(until, now) && !is_from_the_future(until, now);
        let pause = if is_awaited { LOOK_WHEN_DUE } else { LOOK };
        if Some(until) != shown {
            match files.credentials() {
                Ok(new) => {
                    credentials.replace(new);
                    if shown.is_some() {
                        tracing::info!(until, "showing a renewed certificate");
                    }
                    shown = Some(until);
                }
                Err(error) => tracing::error!(%error, "cannot use the renewed certificate"),
            }
        }
        tokio::time::sleep(pause).await;
    }
}
