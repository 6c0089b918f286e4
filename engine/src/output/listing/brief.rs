//! Numbers of resources by agent and node, for `crm_mon --brief`.

use std::collections::BTreeMap;

use super::format::Listing;
use super::{DisplayOptions, View};
use crate::base::id::{NodeId, ResourceId};
use crate::plan::config::Variant;

impl View<'_> {
    /// The resources among these that were asked for.
    pub(super) fn counted(&self, among: &[ResourceId]) -> Vec<ResourceId> {
        among.iter().copied().filter(|id| self.is_named_with_parent(*id)).collect()
    }

    /// Those that run on a node.
    pub(super) fn counted_on(&self, node: NodeId) -> Vec<ResourceId> {
        self.counted(&self.state.node_states[node].running)
    }

    /// Counts the primitives among some resources, by agent and node. Returns whether it wrote any
    /// line.
    pub(super) fn count_resources(&self, listing: &mut Listing, among: &[ResourceId]) -> bool {
        let mut kinds: BTreeMap<String, (usize, BTreeMap<usize, usize>)> = BTreeMap::new();
        for &id in among {
            if !matches!(self.state.resources[id].variant, Variant::Primitive(_)) {
                continue;
            }
            let observed = &self.state.resource_states[id];
            let (all, active) = kinds.entry(self.agent_text(id)).or_default();
            *all += 1;
            for &node in &observed.active_on {
                let state = &self.state.node_states[node];
                if state.online || state.unclean || !observed.managed {
                    *active.entry(self.rank(node)).or_default() += 1;
                }
            }
        }
        let mut any = false;
        for (kind, (all, active)) in kinds {
            let of_all = if self.options.inactive { format!("/{all}") } else { String::new() };
            for (&rank, count) in &active {
                let node = self.state.nodes_by_name.get(rank).map_or("", |node| self.name(*node));
                let node = if self.options.no_nodes { "" } else { node };
                listing.item(format_args!("{count}{of_all}\t({kind}):\tActive {node}"));
                any = true;
            }
            if active.is_empty() && self.options.inactive {
                listing.item(format_args!("0{of_all}\t({kind}):\tActive"));
                any = true;
            }
        }
        any
    }

    /// Counts the resources that run on a node, by agent.
    pub(super) fn count_running(&self, listing: &mut Listing, node: NodeId) {
        let options = DisplayOptions { inactive: false, no_nodes: true, ..self.options };
        View { options, ..self.clone() }.count_resources(listing, &self.counted_on(node));
    }
}
