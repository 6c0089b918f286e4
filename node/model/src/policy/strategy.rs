//! The placement strategy `fit`, which only Lockstep knows, and only from level 6 on.

use std::borrow::Cow;

use lockstep_engine::parse::{Document, ElementId};

use crate::cluster::levels::feature::Feature;
use crate::edit;

/// The settings in a CIB that choose the strategy.
fn settings(cib: &Document) -> impl Iterator<Item = ElementId> {
    let options = edit::section(cib, "crm_config").into_iter();
    options.flat_map(|options| cib.descendants(options)).filter(|&pair| {
        cib.attr(pair, "name") == Some("placement-strategy")
            && cib.attr(pair, "value").is_some_and(|value| value.eq_ignore_ascii_case("fit"))
    })
}

pub fn is_fit(cib: &Document) -> bool {
    settings(cib).next().is_some()
}

/// The CIB as all controllers of a group read it. Earlier versions take the default for an unknown strategy.
pub(super) fn as_understood(cib: &Document, level: u16) -> Cow<'_, Document> {
    let mut understood = Cow::Borrowed(cib);
    for pair in settings(cib).filter(|_| !Feature::PlacesToFit.is_in(level)) {
        understood.to_mut().set_attr(pair, "value", "default");
    }
    understood
}
