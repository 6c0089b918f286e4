//! `--expected`: ties a change to the version of the configuration that was reviewed.

use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::command::Epoch;
use lockstep_model::cluster::{Refusal, is_in_force, status};

use super::earlier;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;

pub(super) fn parse(text: &str) -> Result<Epoch, Failure> {
    let wrong =
        || Failure::new(Exit::Usage, format!("--expected {text}: not ADMIN.EPOCH, as in 0.12"));
    Epoch::parse(text).ok_or_else(wrong)
}

/// Fails unless the CIB has this version.
pub(super) fn check_version(live: &Live, cib: &Document, expected: Option<Epoch>) -> Outcome {
    let present = status::epoch(cib);
    let Some(expected) = expected.filter(|expected| *expected != present) else { return Ok(()) };
    // Without a quorum, the present version is not known.
    if !live.is_file() {
        live.catch_up()?;
    }
    Err(Failure::new(Exit::Exists, Refusal::OtherEpoch { expected, present }))
}

/// The same, but only the changes of operators count. Each new promotion score makes a version, and a review takes hours.
pub(super) fn check_unchanged(live: &Live, cib: &Document, expected: Option<Epoch>) -> Outcome {
    let is_equivalent = |version: Epoch| {
        version < status::epoch(cib)
            && earlier(live, &version.to_string()).is_ok_and(|then| is_in_force(cib, &then))
    };
    check_version(live, cib, expected.filter(|version| !is_equivalent(*version)))
}
