//! Keeps the digests of a service's parameters across its demotion.
//!
//! The entry of a demotion replaces that of the start or promotion, and has the configured parameters. The engine would
//! then never notice that the replica runs with other ones.

use lockstep_engine::act::DIGESTS_OF;
use lockstep_engine::parse::Document;

use super::history::{Entry, entry_by_id, resource_history};
use crate::orders::ResultCode;

const ATTRIBUTES: [&str; 3] = ["op-digest", "op-force-restart", "op-restart-digest"];

/// The digests of the parameters with which a service runs, and their operation, by attribute.
pub(in crate::cluster) struct Digests(Vec<(&'static str, String)>);

impl Digests {
    pub(in crate::cluster) fn of(cib: &Document, node: &str, resource: &str) -> Self {
        let entry = latest(cib, node, resource)
            .filter(|it| it.task() != "stop" && it.code() != Some(ResultCode::NOT_RUNNING.0));
        let pair = |name| Some((name, cib.attr(entry?.element, name)?.to_owned()));
        let operation = entry.and_then(|it| match it.task() {
            "demote" => cib.attr(it.element, DIGESTS_OF),
            task => Some(task),
        });
        let origin = (DIGESTS_OF, operation.unwrap_or("demote").to_owned());
        Self(ATTRIBUTES.into_iter().filter_map(pair).chain([origin]).collect())
    }

    /// Writes the digests to the entry of the demotion, and lets the engine compare them.
    pub(in crate::cluster) fn keep(self, cib: &mut Document, node: &str, resource: &str) {
        let Some(entry) = latest(cib, node, resource).map(|it| it.element) else { return };
        for (name, value) in self.0 {
            cib.set_attr(entry, name, &value);
        }
    }
}

/// The parameters whose change restarts a service, if its agent can reload the others.
pub(in crate::cluster) fn restart_parameters(
    cib: &Document,
    node: &str,
    resource: &str,
) -> Option<Vec<String>> {
    let names = cib.attr(latest(cib, node, resource)?.element, "op-force-restart")?;
    Some(names.split_whitespace().map(str::to_owned).collect())
}

fn latest<'c>(cib: &'c Document, node: &str, resource: &str) -> Option<Entry<'c>> {
    entry_by_id(cib, resource_history(cib, node, resource)?, &format!("{resource}_last_0"))
}
