//! The times in the status section.

use lockstep_engine::parse::{Document, ElementId};

use super::attributes::{SHUTDOWN, TERMINATE};

/// The attributes of elements that may be seconds since the epoch.
const TIMES: [&str; 5] = ["last-rc-change", "in_ccm", "crmd", "node_fenced", "last-granted"];

/// Replaces each time after `now` by `now`.
pub(in crate::cluster) fn limit_times(cib: &mut Document, now: i64) {
    let status = cib.child(cib.root(), "status");
    let elements: Vec<ElementId> = status.into_iter().flat_map(|it| cib.descendants(it)).collect();
    for element in elements {
        let is_time =
            |name: &str| name.starts_with("last-failure-") || [SHUTDOWN, TERMINATE].contains(&name);
        let value = cib.attr(element, "name").is_some_and(is_time).then_some("value");
        for name in TIMES.into_iter().chain(value) {
            if cib
                .attr(element, name)
                .and_then(|it| it.parse().ok())
                .is_some_and(|at: i64| at > now)
            {
                cib.set_attr(element, name, &now.max(1).to_string());
            }
        }
    }
}
