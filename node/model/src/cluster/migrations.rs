//! Services that may run on another node than their histories say, because they can migrate.

pub(crate) mod arrivals;
pub mod duplicates;
pub(super) mod inquiries;
pub mod marks;
pub(super) mod senders;
pub(crate) mod strays;
pub(super) mod survivors;
pub(crate) mod traces;

use self::arrivals::Arrivals;
use self::inquiries::Inquiries;
use self::senders::Senders;
use self::survivors::doubt_stops_elsewhere;
use self::traces::{
    doubt_target, forget_counterparts, forget_settled_arrivals, resources_with_history,
};
use super::cib::Cib;
use super::event::What;
use super::nodes::Nodes;
use super::plan::Plans;

/// What is known about migrations besides the histories.
#[derive(Clone, Default)]
pub(crate) struct Migrations {
    pub(super) arrivals: Arrivals,
    pub(super) strays: Arrivals,
    pub(super) senders: Senders,
    pub(super) inquiries: Inquiries,
}

impl Migrations {
    /// Preserves what a node's history says about other nodes, before it is deleted. Returns
    /// whether anything has to be probed.
    pub(super) fn before_forgetting(
        &mut self,
        cib: &mut Cib,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        news: &mut Vec<What>,
    ) -> bool {
        self.note_open_migrations(cib, plans, node);
        let has_guests = self.doubt_guests_of(cib, plans, node);
        let mut forgotten = Vec::new();
        for resource in resources_with_history(cib, node) {
            forgotten.append(&mut forget_counterparts(cib, node, &resource));
            forgotten.extend(doubt_target(cib, node, &resource));
            forgotten.append(&mut doubt_stops_elsewhere(cib, nodes, node, &resource));
        }
        forget_settled_arrivals(&mut cib.xml, node);
        let any = has_guests || !forgotten.is_empty();
        news.extend(forgotten);
        any
    }
}
