//! Changes the life of a node, and shows that node as gone after its fencing or its sign-off.

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::self_fencing::proof_of;
use crate::cluster::safety::life::{self, Event, Life, Phase, Proof, Target};
use crate::cluster::status::{self, attributes};

/// Why a node does not count as fenced.
#[derive(Debug)]
pub(in crate::cluster) enum NotFenced {
    /// The fencing was meant for an earlier tenure.
    Late,
    IsUp,
    /// These services may still run there.
    Parked(Vec<String>),
}

impl Cluster {
    /// The only place that changes a life. Returns the previous one, and the new one.
    pub(in crate::cluster) fn live(
        &mut self,
        node: &str,
        event: &Event,
    ) -> Result<(Option<Life>, Life), life::Refusal> {
        let life = life::next(self.nodes.lives.get(node), event)?;
        if let Some(record) = self.nodes.records.get_mut(node) {
            record.online = life.phase == Phase::Up;
        }
        if matches!(event, Event::Hello(_) | Event::Silence { .. }) {
            self.claims.ledger.doubt_node(node);
        }
        Ok((self.nodes.lives.insert(node.to_owned(), life.clone()), life))
    }

    /// Applies a successful fencing, by its report; an operator's confirmation has none. An error says why it does not
    /// prove that nothing runs there.
    pub(in crate::cluster) fn fence(
        &mut self,
        node: &str,
        target: Target,
        report: Option<&str>,
        news: &mut Vec<What>,
    ) -> Result<(), NotFenced> {
        let proof =
            report.map_or(Proof::Operator, |report| proof_of(&self.cib, &self.plans, node, report));
        let may_stay_on =
            matches!(proof, Proof::Access | Proof::Unknown) || self.nodes.is_cut_off(node);
        let phase = match self.live(node, &Event::Fenced { target, proof }) {
            Ok((_, life)) => life.phase,
            Err(_) if !self.nodes.lives.contains_key(node) => Phase::Fenced,
            Err(life::Refusal::IsUp) => return Err(NotFenced::IsUp),
            Err(_) => return Err(NotFenced::Late),
        };
        self.nodes.epoch.excuse(node);
        if may_stay_on {
            self.migrations.keep_strays(&self.claims.ledger, node);
        }
        let report = report.filter(|_| proof != Proof::Watchdog);
        self.claims.follow_fencing(
            &self.cib,
            &self.plans,
            &self.nodes,
            node,
            (target, report),
            &phase,
        );
        if self.note_sender(node, report, news) {
            self.interrupt(&format!("{node} is off, and sends no more services"), news);
        }
        self.show_as_fenced(node, news);
        let Phase::Parked(services) = phase else {
            return Ok(());
        };
        self.show_departure(node);
        Err(NotFenced::Parked(services.into_keys().collect()))
    }

    /// Records that a node was fenced, and deletes its history.
    fn show_as_fenced(&mut self, node: &str, news: &mut Vec<What>) {
        if self.migrations.before_forgetting(&mut self.cib, &self.plans, &self.nodes, node, news) {
            // The present plan took for granted what now has to be probed.
            self.interrupt(&format!("the services of the fenced {node} may have migrated"), news);
        }
        if self.plans.transition.as_ref().is_some_and(|plan| plan.carries_on(node)) {
            self.interrupt(&format!("{node} was fenced during an action of an earlier plan"), news);
        }
        self.cib.policy.record_fencing(&mut self.cib.xml, node, "off");
        status::end_membership(&mut self.cib.xml, node);
        attributes::take_back(&mut self.cib.xml, node, false);
        self.migrations.forget_arrivals(&self.cib, &self.nodes, node);
        self.nodes.remote_is_down(&mut self.cib, node);
        self.leave_out_if_off(node, news);
    }

    /// Shows a node as gone in order. Its promises have ended, and the services that it has left behind are active.
    pub(super) fn show_departure(&mut self, node: &str) {
        attributes::take_back(&mut self.cib.xml, node, false);
        status::node_is_gone(&mut self.cib.xml, &self.nodes.records[node].id, node, true);
        status::mark_departure(&mut self.cib.xml, node);
        self.show_parked_services(node);
    }
}
