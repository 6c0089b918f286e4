//! Plans for the whole cluster, and reuses what has not changed since the previous plan.
//!
//! The configuration and its constraints are reused as long as nothing has changed that they depend
//! on, and so are the results in [`ActCache`]. In case of doubt, everything is read again.

use std::collections::BTreeSet;

use crate::base::id::{NodeId, ResourceId, Table};
use crate::base::time::Timestamp;
use crate::cib::changes::{self, Changes};
use crate::cib::parse::{Document, IdIndex, names};
use crate::plan::act::ActCache;
use crate::plan::config::{self, Node, NodeKind, ResolveError, Roster};
use crate::plan::constraint::{self, Constraints};
use crate::plan::score::Ledger;
use crate::plan::state::{self, State};
use crate::plan::world::World;
use crate::plan::{Cluster, Decided, Plan};

/// A plan for the whole cluster with its inputs.
#[derive(Clone, Debug)]
pub(super) struct FullPlan {
    /// The document and the time of the plan.
    pub(super) document: Document,
    pub(super) now: Timestamp,
    read: Read,
    pub(super) cluster: Cluster,
    pub(super) plan: Plan,
    cache: ActCache,
}

/// Properties of the configuration that decide how long it can be reused.
#[derive(Clone, Debug)]
struct Read {
    now: Timestamp,
    /// Whether any rule depends on the date.
    dated: bool,
    /// Whether there are references to elements by id.
    referring: bool,
    has_usual_status: bool,
    nodes: Table<NodeId, Node>,
    top: Vec<ResourceId>,
    dc: Option<NodeId>,
    /// Number of configured resources.
    resources: usize,
}

impl FullPlan {
    /// Makes the first plan for a cluster.
    pub(super) fn first(cib: &Document, now: Timestamp) -> Result<FullPlan, ResolveError> {
        let (config, roster) = config::resolve(cib, now)?;
        let read = Read {
            now,
            dated: cib.mentions(names::DATE_EXPRESSION),
            referring: cib.mentions(names::ID_REF),
            has_usual_status: changes::has_usual_status(cib),
            nodes: roster.nodes.clone(),
            top: roster.top.clone(),
            dc: roster.dc,
            resources: roster.resources.len(),
        };
        let state = state::unpack(cib, &config, roster, now);
        let cluster = Cluster { config, state };
        let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, now);
        let mut cache = ActCache::default();
        cache.unchanged_histories.follow(BTreeSet::new());
        Ok(FullPlan::decide(read, cluster, constraints, (cib, now), cache))
    }

    fn decide(
        read: Read,
        cluster: Cluster,
        constraints: Constraints,
        (cib, now): (&Document, Timestamp),
        mut cache: ActCache,
    ) -> FullPlan {
        let ledger = Ledger::default();
        let decided = cluster.decide_within(constraints, cib, now, ledger, &mut cache);
        FullPlan {
            document: cib.clone(),
            now,
            plan: cluster.complete(cib, now, decided),
            read,
            cluster,
            cache,
        }
    }

    /// Whether the configuration depends neither on the date nor on references.
    pub(super) fn is_timeless(&self) -> bool {
        !self.read.dated && !self.read.referring
    }

    /// The data that the passes have read.
    pub(super) fn world(&self) -> World<'_> {
        let constraints = &self.plan.decided.constraints;
        self.cluster.world(&self.document, constraints, self.now)
    }

    /// The edits since the plan. `None` if they may concern more of the configuration than target roles.
    pub(super) fn edits(&self, cib: &Document) -> Option<Changes> {
        changes::since(&self.document, cib).filter(|_| self.read.has_usual_status)
    }

    /// The changes since the plan. `None` if the configuration must be read again.
    pub(super) fn changes(&self, cib: &Document, now: Timestamp) -> Option<Changes> {
        let Read { dated, referring, .. } = self.read;
        // The status section has added resources to the configured ones.
        if self.cluster.state.resources.len() != self.read.resources {
            return None;
        }
        let changes = self.edits(cib)?;
        let holds = (!dated || now == self.read.now) && !(referring && changes.ids);
        holds.then_some(changes)
    }

    /// Makes another plan with the same configuration.
    pub(super) fn replan(self, cib: &Document, now: Timestamp, changes: Changes) -> FullPlan {
        let FullPlan { read, cluster, plan, mut cache, .. } = self;
        let Cluster { mut config, state: mut before } = cluster;
        if changes.ids {
            config.ids = IdIndex::new(cib);
        }
        let roster = Roster {
            nodes: read.nodes.clone(),
            resources: std::mem::take(&mut before.resources),
            top: read.top.clone(),
            dc: read.dc,
        };
        let state = state::unpack(cib, &config, roster, now);
        let Decided { constraints, transition, .. } = plan.decided;
        let is_complete = read.resources == state.resources.len();
        let descriptions = transition.draft.into_descriptions();
        let holds = is_complete && descriptions.hold_later();
        cache.descriptions = holds.then_some(descriptions);
        cache.unchanged_histories.follow(changes.histories);
        let can_reuse = is_complete && have_same_constraints(&constraints, &before, &state);
        let constraints =
            if can_reuse { constraints } else { constraint::unpack(cib, &config, &state, now) };
        let cluster = Cluster { config, state };
        FullPlan::decide(read, cluster, constraints, (cib, now), cache)
    }
}

/// Whether constraints have the same result for two states of the same nodes and resources. They
/// depend on node attributes, on history names of resources, and on some other properties.
fn have_same_constraints(constraints: &Constraints, before: &State, now: &State) -> bool {
    let is_same =
        |(before, now): (&Node, &Node)| (&before.name, before.kind) == (&now.name, now.kind);
    let mut nodes = before.nodes.iter().zip(now.nodes.iter());
    let mut node_states = before.node_states.iter().zip(now.node_states.iter());
    let resources = before.resource_states.iter();
    let mut resources = resources.zip(now.resource_states.iter());
    constraints.tickets.is_empty()
        && now.nodes.iter().all(|node| node.kind != NodeKind::Guest)
        && before.node_states.len() == now.node_states.len()
        && nodes.all(is_same)
        && node_states.all(|(before, now)| before.attributes == now.attributes)
        && resources.all(|(before, now)| {
            before.history_id == now.history_id && before.managed == now.managed
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cib::parse::{ElementId, Limits};

    const CIB: &str = r#"<cib num_updates="0"><configuration><crm_config/><nodes><node id="1" uname="n1"/>
        </nodes><resources><primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints/>
        </configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member">
        <transient_attributes id="1"><instance_attributes id="a"><nvpair id="a-x" name="x" value="1"/>
        </instance_attributes></transient_attributes><lrm id="1"><lrm_resources><lrm_resource id="db" type="T"
        class="ocf" provider="p"><lrm_rsc_op id="db_last_0" operation="start" rc-code="0"/></lrm_resource>
        </lrm_resources></lrm></node_state></status></cib>"#;

    fn find(cib: &Document, name: &str) -> ElementId {
        cib.subtree(cib.root())
            .find(|&e| cib.name(e) == name)
            .expect("the document has such an element")
    }

    /// Whether the configuration is read again for the second of two plans.
    fn is_read_again(edit: impl FnOnce(&mut Document)) -> bool {
        let mut cib = Document::parse(CIB.as_bytes(), &Limits::default()).expect("well-formed");
        let first = FullPlan::first(&cib, Timestamp::utc(0)).expect("a configuration");
        cib.set_attr(cib.root(), "num_updates", "1");
        edit(&mut cib);
        first.changes(&cib, Timestamp::utc(1)).is_none()
    }

    #[test]
    fn the_configuration_is_kept_while_only_the_status_changes() {
        assert!(!is_read_again(|_| {}));
        assert!(!is_read_again(|cib| {
            let operation = find(cib, "lrm_rsc_op");
            cib.set_attr(operation, "rc-code", "7");
        }));
        assert!(!is_read_again(|cib| {
            let set = cib.parent(find(cib, "nvpair")).expect("it is in a set");
            let pair = cib.append(set, "nvpair");
            cib.set_attr(pair, "id", "a-y");
        }));
    }

    #[test]
    fn the_configuration_is_read_again_if_it_may_have_changed() {
        assert!(is_read_again(|cib| {
            let primitive = find(cib, "primitive");
            cib.set_attr(primitive, "type", "U");
        }));
        assert!(is_read_again(|cib| {
            let resources = find(cib, "resources");
            cib.append(resources, "primitive");
        }));
        assert!(is_read_again(|cib| cib.set_attr(cib.root(), "have-quorum", "1")));
        // Unexpected elements in the status section can affect the configuration.
        assert!(is_read_again(|cib| {
            let status = find(cib, "status");
            cib.append(status, "rsc_defaults");
        }));
    }
}
