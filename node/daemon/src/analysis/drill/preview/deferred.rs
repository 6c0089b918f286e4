//! Finds the changes that only interrupt a service once the cluster manages it again.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::{self, update};
use lockstep_model::orders::AgentName;

use crate::analysis::drill::{DrillError, catching, listed};
use crate::api::types::Consequence;

/// An agent, and the parameters that it gets.
type Definition<'c> = (Option<AgentName>, BTreeSet<(&'c str, &'c str)>);

/// The effect on the services that run unmanaged, and get another agent or other parameters.
pub(super) fn restarts(
    [before, after]: [&Document; 2],
    now: Timestamp,
) -> Result<Option<Consequence>, DrillError> {
    let (former, mut changed) = (definitions(before), definitions(after));
    changed.retain(|id, definition| former.get(id).is_some_and(|former| former != definition));
    if changed.is_empty() {
        return Ok(None);
    }
    let state = catching(|| Ok(lockstep_engine::Cluster::read(after, now)?.state))?;
    let left_alone = state.resources.enumerate().filter(|(id, resource)| {
        let seen = &state.resource_states[*id];
        let is_spared = |node: &_| !seen.managed || state.node_states[*node].maintenance;
        changed.contains_key(resource.config_id.as_str()) && seen.active_on.iter().any(is_spared)
    });
    let services = BTreeSet::from_iter(left_alone.map(|(_, it)| it.config_id.clone()));
    Ok((!services.is_empty()).then(|| Consequence {
        subject: listed(&services),
        services: services.into_iter().collect(),
        what: "may restart once it is managed again".to_owned(),
        remark: "until then, it runs with its old parameters".to_owned(),
        outage: None,
        stays_down: false,
        until: None,
        anyway: false,
        interrupts: false,
    }))
}

fn definitions(cib: &Document) -> BTreeMap<&str, Definition<'_>> {
    let all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.descendants(e));
    let primitives = all.filter(|e| cib.name(*e) == "primitive");
    let defined = primitives.filter_map(|e| {
        let holders = edit::with_parents(cib, e).chain(update::template(cib, e));
        let parameters = holders.flat_map(|holder| Pairs::parameters(holder).values(cib));
        Some((cib.id(e)?, (update::agent(cib, e), parameters.collect())))
    });
    defined.collect()
}
