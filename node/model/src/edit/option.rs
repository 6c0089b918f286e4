//! Finds and sets cluster options.

use lockstep_engine::config::option_spec;
use lockstep_engine::parse::Document;
use lockstep_engine::places;

use super::id::new_id;
use super::nvpairs::{self, Pairs, add_pair};
use super::{section, section_or_new};

/// The set that tools write to by default.
const SET: &str = "cib-bootstrap-options";

/// All cluster options; `None` if the configuration has no section for them.
fn pairs(cib: &Document) -> Option<Pairs<'static>> {
    Some(Pairs { of: section(cib, "crm_config")?, sets: "cluster_property_set" })
}

/// The configured options with their values.
#[must_use]
pub fn all(cib: &Document) -> Vec<(&str, &str)> {
    pairs(cib).map_or_else(Vec::new, |pairs| pairs.values(cib))
}

/// The value of an option as written. The current name counts before the legacy name. Rules are
/// ignored.
#[must_use]
pub fn get<'c>(cib: &'c Document, name: &str) -> Option<&'c str> {
    let spec = option_spec(name);
    let value = |name| {
        let pair = places::option_sets(cib).find_map(|set| nvpairs::find(cib, set, name))?;
        cib.attr(pair, "value")
    };
    value(spec.map_or(name, |spec| spec.name)).or_else(|| value(spec?.old_name?))
}

/// The current name of an option.
#[must_use]
pub fn current_name(name: &str) -> &str {
    option_spec(name).map_or(name, |spec| spec.name)
}

/// Sets an option wherever it is already set, otherwise in the default set. A legacy name replaces
/// the current one, and the other way round: if both were set, only the current name would count.
pub fn set(cib: &mut Document, name: &str, value: &str) {
    let name = current_name(name);
    if let Some(legacy) = option_spec(name).and_then(|spec| spec.old_name) {
        remove(cib, legacy);
    }
    if pairs(cib).is_some_and(|pairs| pairs.replace(cib, name, value)) {
        return;
    }
    let options = section_or_new(cib, "crm_config");
    let set = places::child_with_or_new(cib, options, "cluster_property_set", ("id", SET));
    let id = new_id(cib, &format!("{SET}-{name}"));
    add_pair(cib, set, &id, name, value);
}

/// Removes an option from every set, with its legacy or current name.
pub fn unset(cib: &mut Document, name: &str) {
    let spec = option_spec(name);
    let names = [Some(name), spec.map(|spec| spec.name), spec.and_then(|spec| spec.old_name)];
    for name in names.into_iter().flatten() {
        remove(cib, name);
    }
}

/// Removes an option with exactly this name. Sets that become empty stay, as Pacemaker's tools
/// leave them.
fn remove(cib: &mut Document, name: &str) {
    let found = pairs(cib).map_or_else(Vec::new, |pairs| pairs.named(cib, name));
    for pair in found {
        cib.remove(pair);
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn an_option_is_changed_where_it_stands() {
        let text = r#"<cib><configuration><crm_config><cluster_property_set id="mine"><nvpair id="a"
            name="cluster-delay" value="1s"/></cluster_property_set></crm_config></configuration></cib>"#;
        let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
        set(&mut cib, "cluster-delay", "2s");
        set(&mut cib, "no-quorum-policy", "freeze");
        assert_eq!(all(&cib), [("cluster-delay", "2s"), ("no-quorum-policy", "freeze")]);
        assert!(cib.to_xml().contains("id=\"cib-bootstrap-options-no-quorum-policy\""));
        unset(&mut cib, "cluster-delay");
        assert_eq!(all(&cib), [("no-quorum-policy", "freeze")]);
    }
    #[test]
    fn the_legacy_name_of_an_option_replaces_the_current_one() {
        let text = "<cib><configuration/></cib>";
        let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
        set(&mut cib, "fencing-enabled", "true");
        set(&mut cib, "stonith-enabled", "false");
        assert_eq!(all(&cib), [("fencing-enabled", "false")]);
        unset(&mut cib, "stonith-enabled");
        assert_eq!(all(&cib), []);
    }
}
