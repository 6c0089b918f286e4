//! The placement strategy `fit`, which only Lockstep knows.

use lockstep_engine::parse::Document;

use crate::edit;

/// Whether a setting in a CIB chooses the strategy.
pub fn is_fit(cib: &Document) -> bool {
    let options = edit::section(cib, "crm_config").into_iter();
    options.flat_map(|options| cib.descendants(options)).any(|pair| {
        cib.attr(pair, "name") == Some("placement-strategy")
            && cib.attr(pair, "value").is_some_and(|value| value.eq_ignore_ascii_case("fit"))
    })
}
