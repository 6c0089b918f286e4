//! Fences and shuts down nodes.
//!
//! `draft::fencing` marks nodes and requests their fencing. This module makes the marked nodes'
//! actions required and orders them. [`implied`] orders the actions of resources relative to a
//! fencing; [`guest`] does it for guests, which are fenced by stopping their launchers.

mod guest;
mod implied;

use super::shutdown;
use crate::base::id::{ActionId, NodeId};
use crate::cib::diagnostic::Diagnostic;
use crate::plan::assign::Placement;
use crate::plan::config::NodeKind;
use crate::plan::draft::{Draft, DraftedNode, fencing, link};
use crate::plan::state::topology;
use crate::plan::task::{Cause, Effects, Reason};
use crate::plan::world::World;
use implied::Affected;

/// Fences every unclean node that can be fenced, in the order of names, and shuts down the nodes
/// that requested it.
pub(crate) fn schedule(world: World<'_>, placement: &Placement, draft: &mut Draft) {
    // In most transitions no node leaves, so the affected actions need not be collected.
    let leaves = |node: &DraftedNode| node.unclean || node.remote_reset || node.shutdown;
    if !draft.node.iter().any(leaves) {
        return;
    }
    let any_managed = draft.resource.iter().any(|resource| resource.managed);
    let affected = Affected::new(world, placement, draft);
    let stops = shutdown::StopsByNode::new(world, draft);
    let mut scheduler =
        Scheduler { world, draft, affected, stops, last: Last::default(), integrity_lost: false };
    for &node in &world.state.nodes_by_name {
        let fenceable = any_managed && fencing::possible(world, scheduler.draft, node);
        if topology::guest_launcher(world.state, node).is_some() {
            if fenceable && scheduler.draft.node[node].remote_reset {
                guest::fence(world, scheduler.draft, &scheduler.affected, node);
            }
        } else {
            scheduler.node(node, fenceable);
        }
    }
    scheduler.designated_controller_last();
    if scheduler.integrity_lost && !world.config.options.fencing_enabled {
        let message = "Resource functionality and data integrity cannot be guaranteed (configure, \
                       enable, and test fencing to correct this)";
        draft.diagnostics.push(Diagnostic::warning(None, message));
    }
}

struct Scheduler<'a, 'd> {
    world: World<'a>,
    draft: &'d mut Draft,
    affected: Affected,
    stops: shutdown::StopsByNode,
    last: Last,
    /// Whether any node is unclean and cannot be fenced.
    integrity_lost: bool,
}

/// The actions that take nodes down, to order the designated controller after the others.
#[derive(Default)]
struct Last {
    /// Fencing or shutdown of the designated controller.
    controller: Option<(ActionId, Down)>,
    /// Fencing and shutdowns of all other nodes, oldest first.
    fencings: Vec<ActionId>,
    shutdowns: Vec<ActionId>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Down {
    Fenced,
    ShutDown,
}

const CAUSE: Cause = Cause::Rule("nodes go down in turn, the designated controller last");

impl Scheduler<'_, '_> {
    fn node(&mut self, node: NodeId, fenceable: bool) {
        let is_controller = self.world.state.dc == Some(node);
        let drafted = &self.draft.node[node];
        let cluster = self.world.state.nodes[node].kind == NodeKind::Cluster;
        if drafted.unclean && fenceable {
            let fencing = self.fence(node);
            if is_controller {
                self.last.controller = Some((fencing, Down::Fenced));
            } else {
                self.after_previous(fencing);
                self.last.fencings.push(fencing);
            }
            return;
        }
        if drafted.unclean {
            self.warn_unfenced(node);
        }
        if cluster && self.draft.node[node].online && self.draft.node[node].shutdown {
            let down = shutdown::request(self.world, self.draft, &self.stops, node);
            if is_controller {
                self.last.controller = Some((down, Down::ShutDown));
            } else {
                self.last.shutdowns.push(down);
            }
        }
    }

    fn fence(&mut self, node: NodeId) -> ActionId {
        let reason = Some(Reason::Text("node is unclean".into()));
        let fencing = fencing::require(self.world, self.draft, node, None, reason);
        self.affected.order(self.world, self.draft, fencing, node);
        fencing
    }

    fn after_previous(&mut self, fencing: ActionId) {
        if !self.world.config.options.concurrent_fencing
            && let Some(&previous) = self.last.fencings.last()
        {
            link(self.draft, previous, fencing, Effects::ORDERED, CAUSE);
        }
    }

    /// Orders the designated controller after the other nodes, so that it is replaced only once.
    /// Its fencing does not wait for the shutdowns of other nodes, because these can depend on it.
    fn designated_controller_last(&mut self) {
        let Some((controller, down)) = self.last.controller else {
            return;
        };
        if down == Down::ShutDown {
            for &other in self.last.shutdowns.iter().rev() {
                link(self.draft, other, controller, Effects::ORDERED, CAUSE);
            }
        }
        let concurrent = self.world.config.options.concurrent_fencing;
        let wait_for = if concurrent { usize::MAX } else { 1 };
        for &other in self.last.fencings.iter().rev().take(wait_for) {
            link(self.draft, other, controller, Effects::ORDERED, CAUSE);
        }
    }

    fn warn_unfenced(&mut self, node: NodeId) {
        self.integrity_lost = true;
        let described = &self.world.state.nodes[node];
        self.draft.diagnostics.push(Diagnostic::warning(
            described.element,
            format!("Node {} is unclean but cannot be fenced", described.name),
        ));
    }
}
