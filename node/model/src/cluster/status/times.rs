//! The times in the status section.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};

use super::attributes::{SHUTDOWN, TERMINATE};

/// The attributes of elements that may be seconds since the epoch.
const TIMES: [&str; 5] = ["last-rc-change", "in_ccm", "crmd", "node_fenced", "last-granted"];
/// Lower values are flags.
const EARLIEST: i64 = 2;

/// Moves all times before `now`, each as little as possible. They keep their order: by that, the engine tells whether a
/// probe on the target of a migration is older than the migration.
pub(in crate::cluster) fn limit_times(cib: &mut Document, now: i64) {
    let mut latest = now;
    for (at, places) in times(cib).into_iter().rev() {
        if at < latest {
            return;
        }
        latest = (latest - 1).max(EARLIEST);
        for (element, name) in places {
            cib.set_attr(element, name, &latest.to_string());
        }
    }
}

/// Each time, with the attributes that have it.
fn times(cib: &Document) -> BTreeMap<i64, Vec<(ElementId, &'static str)>> {
    let is_time =
        |name: &str| name.starts_with("last-failure-") || [SHUTDOWN, TERMINATE].contains(&name);
    let mut times: BTreeMap<i64, Vec<_>> = BTreeMap::new();
    for element in cib.child(cib.root(), "status").into_iter().flat_map(|it| cib.descendants(it)) {
        let value = cib.attr(element, "name").is_some_and(is_time).then_some("value");
        for name in TIMES.into_iter().chain(value) {
            let at = cib.attr(element, name).and_then(|text| text.parse().ok());
            if let Some(at) = at.filter(|at| *at >= EARLIEST) {
                times.entry(at).or_default().push((element, name));
            }
        }
    }
    times
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn times_that_are_moved_back_keep_their_order() {
        let entries =
            [1, 50, 98, 100, 5_000, 5_000, 9_000].map(|at| format!("<op last-rc-change='{at}'/>"));
        let xml = format!("<cib><status>{}</status></cib>", entries.concat());
        let mut cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
        limit_times(&mut cib, 100);
        let times = cib.descendants(cib.root()).filter_map(|it| cib.attr(it, "last-rc-change"));
        assert_eq!(Vec::from_iter(times), ["1", "50", "96", "97", "98", "98", "99"]);
    }
}
