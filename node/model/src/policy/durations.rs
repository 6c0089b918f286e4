//! Finds durations that are read differently than they were meant.
//!
//! The engine reads them as Pacemaker does: it drops decimals, looks only at the start of the unit, and replaces an
//! invalid timeout by 20 s. A stop that times out too early gets its machine fenced.

use lockstep_engine::config::{
    FENCE_PARAMETERS, OPERATION_OPTIONS, OPTIONS, OptionSpec, OptionValues, RESOURCE_OPTIONS,
};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::{duration_ms, interval, start_delay_ms, timeout_ms};

use crate::edit::nvpairs;

/// The units that mean what the engine takes them for.
const UNITS: [&str; 22] = [
    "", "us", "usec", "ms", "msec", "msecs", "s", "sec", "secs", "second", "seconds", "m", "min",
    "mins", "minute", "minutes", "h", "hr", "hrs", "hour", "hours", "usecs",
];

/// Each misread duration of a configuration: its element, and what it counts as.
pub fn misread_durations(cib: &Document) -> Vec<(ElementId, String)> {
    let all = cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e));
    let mut found = Vec::new();
    for e in all {
        for (name, value) in durations(cib, e) {
            let Some(ms) = misreading(name, value, cib.name(e) == "op") else { continue };
            let (number, unit) = if ms % 1000 == 0 { (ms / 1000, "s") } else { (ms, "ms") };
            let text = format!(
                "{name}{}: '{value}' is read as {number} {unit}; write a whole number with one unit, for example 90s",
                of_owner(cib, e)
            );
            found.push((e, text));
        }
    }
    found
}

/// The names and values of an element that the cluster reads as durations.
fn durations(cib: &Document, e: ElementId) -> Vec<(&str, &str)> {
    let (mut settings, catalogs): (Vec<_>, &[&[OptionSpec]]) =
        match (cib.name(e), cib.parent(e).map(|set| cib.name(set))) {
            ("op", _) => (cib.attrs(e).collect(), &[OPERATION_OPTIONS]),
            ("nvpair", Some(set)) => (
                nvpairs::name_and_value(cib, e).into_iter().collect(),
                match set {
                    "cluster_property_set" => &[OPTIONS],
                    "meta_attributes" => &[RESOURCE_OPTIONS, OPERATION_OPTIONS],
                    _ => &[FENCE_PARAMETERS],
                },
            ),
            _ => return Vec::new(),
        };
    settings.retain(|(name, _)| {
        let mut specs = catalogs.iter().copied().flatten();
        let spec = specs.find(|spec| spec.name == *name || spec.old_name == Some(name));
        spec.is_some_and(|spec| matches!(spec.values, OptionValues::Duration))
    });
    settings
}

/// The milliseconds that a value counts as, if that is not what it says.
fn misreading(name: &str, value: &str, is_attribute: bool) -> Option<i64> {
    let read = interval(value);
    // The engine reports invalid options itself.
    if !read.valid && !is_attribute {
        return None;
    }
    let (is_valid, ms) = match name {
        "timeout" => (duration_ms(value).is_some(), timeout_ms(Some(value)).into()),
        "start-delay" => (duration_ms(value).is_some(), start_delay_ms(value).into()),
        _ => (read.valid, read.ms.into()),
    };
    (!is_valid || !is_exact(value)).then_some(ms)
}

/// Whether nothing of a valid duration is ignored.
fn is_exact(value: &str) -> bool {
    let rest = value
        .trim()
        .trim_start_matches(['+', '-'])
        .trim_start_matches(|c: char| c.is_ascii_digit());
    let unit = rest.strip_prefix('.').map_or(rest, |decimals| decimals.trim_start_matches('0'));
    value.starts_with('P') || UNITS.iter().any(|known| known.eq_ignore_ascii_case(unit.trim()))
}

/// ` of stop of 'db'`
fn of_owner(cib: &Document, e: ElementId) -> String {
    let around = std::iter::successors(Some(e), |e| cib.parent(*e));
    let owners = around.filter_map(|e| match cib.name(e) {
        "op" => cib.attr(e, "name").map(|name| format!(" of {name}")),
        "nvpair" | "operations" | "cluster_property_set" => None,
        set if set.ends_with("_attributes") => None,
        _ => cib.id(e).map(|id| format!(" of '{id}'")),
    });
    owners.take(2).collect()
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn found(inside: &str) -> String {
        let text = format!(
            "<cib><configuration><primitive id='db'>{inside}</primitive></configuration></cib>"
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        misread_durations(&cib).into_iter().map(|(_, text)| text).collect()
    }

    #[test]
    fn a_timeout_that_is_read_differently_is_reported_with_its_reading() {
        let stop = |value| found(&format!("<op name='stop' interval='0' timeout='{value}'/>"));
        for (value, reading) in [
            ("1,5min", "20 s"),
            ("two minutes", "20 s"),
            ("PT2M", "20 s"),
            ("1.5min", "60 s"),
            ("1m30s", "60 s"),
            ("0.5s", "20 s"),
            ("500 millis", "30000 s"),
        ] {
            let expected = format!("timeout of stop of 'db': '{value}' is read as {reading};");
            assert!(stop(value).starts_with(&expected), "{}", stop(value));
        }
        for value in ["90", "90s", "2 Minutes", "1.0h", "500ms"] {
            assert_eq!(stop(value), "");
        }
    }

    #[test]
    fn options_are_checked_and_parameters_of_agents_are_not() {
        let pair = |set, name, value| {
            found(&format!("<{set}><nvpair name='{name}' value='{value}'/></{set}>"))
        };
        assert!(pair("meta_attributes", "failure-timeout", "1h30m").contains("as 3600 s"));
        assert!(pair("instance_attributes", "pcmk_delay_max", "1.5s").contains("as 1 s"));
        assert_eq!(pair("meta_attributes", "failure-timeout", "PT90M"), "");
        assert_eq!(pair("instance_attributes", "timeout", "1m30s"), "");
    }
}
