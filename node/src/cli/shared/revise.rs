//! Changes the configuration for an operator, and refuses changes that cause errors.
//!
//! Only what is new counts: a problem that was there before is not repeated with every change.

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{AttributeRequest, LifetimeText, NoteText};
use lockstep_engine::Severity;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::sandbox;
use lockstep_model::operation::Steps;
use lockstep_model::policy::values::{new_wrong_values, wrong_values};
use lockstep_model::policy::{self, Engine, Note};

use super::consent::Consent;
use super::failure::Failure;
use super::live::{Changed, Live, setting, without_status};
use super::{notes, review};

/// Changes the configuration like [`Live::change`], after a review. The notes are only those that the change causes.
pub(crate) fn revise<T>(
    live: &Live,
    consent: Consent,
    mut edit: impl FnMut(&mut Document) -> Result<T, Failure>,
) -> Result<Changed<T>, Failure> {
    let mut notes = Vec::new();
    let changed = live.change(|cib| {
        let before = cib.clone();
        let result = edit(cib)?;
        notes = vet(live, &before, cib, None, consent)?;
        Ok(result)
    })?;
    Ok(Changed { notes, ..changed })
}

/// Checks and reviews a change, which may be made in `steps`. Returns the notes that it causes.
pub(super) fn vet(
    live: &Live,
    before: &Document,
    after: &Document,
    steps: Option<&Steps>,
    consent: Consent,
) -> Result<Vec<NoteText>, Failure> {
    let (old, new) = (without_status(before), without_status(after));
    // The operator has not seen the text that places refer to.
    let caused = caused_notes(&old, &new).into_iter();
    let caused = Vec::from_iter(caused.map(|note| Note { place: None, ..note }));
    check(&caused, consent)?;
    let notes = Vec::from_iter(caused.into_iter().map(NoteText::from));
    if live.is_dry_run() {
        notes::remark(&notes);
    }
    if let Some(steps) = steps.filter(|steps| steps.hold.is_some()) {
        review::steps(live, [before, after], steps, consent)?;
    } else if old != new || live.is_dry_run() {
        review::configuration(live, before, new.as_bytes(), consent)?;
    }
    Ok(notes)
}

impl Live {
    /// Reviews changes of attributes together, and makes them. Returns the index of the first one that had an effect.
    pub(crate) fn revise_attributes(
        &self,
        requests: &[AttributeRequest],
        consent: Consent,
    ) -> Result<Option<u64>, Failure> {
        review::commands(self, requests.iter().map(setting), consent)?;
        let (lasting, transient): (Vec<_>, Vec<_>) =
            requests.iter().partition(|request| request.lifetime == LifetimeText::Forever);
        let (first, others) = if lasting.len() > 1 {
            (self.set_together(&lasting)?, transient)
        } else {
            (None, requests.iter().collect())
        };
        others.into_iter().try_fold(first, |first, request| {
            let answer = self.set_attribute(request)?;
            Ok(first.or((!answer.events.is_empty()).then_some(answer.index)))
        })
    }

    /// Sets lasting attributes in one change, so that no plan moves a service to a node that is emptied next.
    fn set_together(&self, requests: &[&AttributeRequest]) -> Result<Option<u64>, Failure> {
        let changed = self.change(|cib| {
            for request in requests {
                sandbox::carry_out(cib, setting(request), Self::now().seconds, Arc::new(Engine))?;
            }
            Ok(())
        });
        Ok(changed?.index)
    }
}

/// What a change causes: notes about the new configuration that the old one does not have.
pub(crate) fn caused_notes(before: &str, after: &str) -> Vec<Note> {
    if before == after {
        return Vec::new();
    }
    let now = Live::now();
    let admitted = |text: &str| policy::admit(text.as_bytes(), now).ok();
    // The controller reports why it refuses a configuration.
    let Some(after) = admitted(after) else { return Vec::new() };
    if after.notes.is_empty() && wrong_values(&after.cib).is_empty() {
        return Vec::new();
    }
    let Some(before) = admitted(before) else { return after.notes };
    let wrong = new_wrong_values(&before.cib, &after.cib).into_iter().map(|wrong| Note {
        severity: Severity::Error,
        place: after.cib.nearest_position(wrong.element),
        text: wrong.text,
    });
    distinct(wrong.chain(after.notes_beyond(&before)))
}

/// Of notes with the same text, the first one. Admission warns of values that the commands refuse.
pub(crate) fn distinct(notes: impl IntoIterator<Item = Note>) -> Vec<Note> {
    let mut seen = BTreeSet::new();
    notes.into_iter().filter(|note| seen.insert(note.text.clone())).collect()
}

/// Refuses a change that causes an error.
pub(crate) fn check(caused: &[Note], consent: Consent) -> Result<(), Failure> {
    let wrong = caused.iter().filter(|note| note.severity == Severity::Error);
    let wrong: Vec<String> = wrong.map(text_with_place).collect();
    if wrong.is_empty() || consent.errors {
        return Ok(());
    }
    let message = format!(
        "this change causes an error: {}\nNothing was changed. --force applies it anyway.",
        wrong.join("\n  ")
    );
    Err(Failure::new(Exit::Config, message))
}

fn text_with_place(note: &Note) -> String {
    match note.place {
        Some(place) => format!("line {}, column {}: {}", place.line, place.column, note.text),
        None => note.text.clone(),
    }
}
