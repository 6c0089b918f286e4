//! Carries out a cluster's plan, so that later events build on a realistic history.

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::simulate::{self, Settings};
use lockstep_engine::time::Timestamp;

use super::tree::Element;

/// The cluster once its plan, made and carried out at a time (epoch), is done. None if there is no
/// plan for it.
pub(super) fn carry_out(cib: &Element, now: i64) -> Option<Element> {
    let mut document = Document::parse(cib.to_xml().as_bytes(), &Limits::default()).ok()?;
    let settings = Settings { execute: true, quiet: true, wall_clock: now, ..Settings::default() };
    simulate::run(&mut document, Timestamp::utc(now), &settings).ok()?;
    Some(Element::of(&document, document.root()))
}
