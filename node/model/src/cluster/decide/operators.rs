//! Changes of tickets, and fencings that no plan has ordered: an operator's confirmation, and a take-over.

use lockstep_engine::parse::is_attribute_name;

use crate::cluster::Cluster;
use crate::cluster::command::TicketChange;
use crate::cluster::event::What;
use crate::cluster::fencing::records::{CONFIRMED, FencingRecord};
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::Target;
use crate::cluster::status::{self, ticket};

impl Cluster {
    /// A node was switched off while there was no quorum: it is lost, and already fenced.
    pub(in crate::cluster) fn switched_off(
        &mut self,
        incarnation: u64,
        fencing: FencingRecord,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let node = fencing.target.clone();
        if self.nodes.record_of_process(&node, incarnation)?.online {
            self.lose(&node, incarnation, false, news)?;
        }
        self.fencing.note_take_over(&self.cib, &node);
        self.announce_switch_off(&fencing, news);
        let report = (!fencing.is_confirmed_for_take_over()).then_some(&*fencing.detail);
        let is_proved = self.fence(&node, Target::Process(incarnation), report, news).is_ok();
        self.record_switch_off(fencing, is_proved, news);
        Ok(())
    }

    pub(in crate::cluster) fn announce_switch_off(
        &mut self,
        fencing: &FencingRecord,
        news: &mut Vec<What>,
    ) {
        news.push(What::SwitchedOff {
            node: fencing.target.clone(),
            action: fencing.action.clone(),
            by: fencing.by.clone().unwrap_or_default(),
        });
        self.fencing.failures.remove(&fencing.target);
    }

    pub(in crate::cluster) fn record_switch_off(
        &mut self,
        fencing: FencingRecord,
        is_proved: bool,
        news: &mut Vec<What>,
    ) {
        let node = fencing.target.clone();
        if is_proved {
            self.fencing.count_fencing(&self.cib, &node, news);
            self.fencing.fulfil_request(
                &mut self.cib,
                self.index,
                &node,
                &fencing.action,
                &fencing.detail,
            );
        }
        self.fencing.history.add(fencing);
        status::bump(&mut self.cib.xml, "num_updates");
        self.nodes.epoch.find_off(&node, self.plans.planned);
        self.interrupt(&format!("{node} was switched off"), news);
    }

    pub(in crate::cluster) fn change_ticket(
        &mut self,
        ticket: String,
        change: &TicketChange,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let creates = matches!(change, TicketChange::Grant | TicketChange::Attribute { .. });
        if !creates && !ticket::is_known(&self.cib, &ticket) {
            return Err(Refusal::UnknownTicket(ticket));
        }
        change.check()?;
        let grants = match change {
            TicketChange::Attribute { name, .. } => name == "granted",
            change => *change == TicketChange::Grant,
        };
        if grants {
            self.hand_out_ticket(&ticket);
        }
        if ticket::change(&mut self.cib.xml, &ticket, change, self.cib.time) {
            status::bump(&mut self.cib.xml, "num_updates");
            let change = ticket::describe(change);
            let reason = format!("ticket {ticket} {change}");
            news.push(What::Ticket { ticket, change });
            self.interrupt(&reason, news);
        }
        Ok(())
    }

    /// Handles a confirmed node as if fencing had succeeded.
    /// `process` is the one with which the node had last joined when the operator asked, if the command names it.
    pub(in crate::cluster) fn confirm_down(
        &mut self,
        node: String,
        process: Option<u64>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.nodes.was_removed_cut_off(&node) {
            self.nodes.confirm_removed(node, news);
            return Ok(());
        }
        self.expect_absence(&node)?;
        let last = self.nodes.records.get(&node).map_or(0, |record| record.incarnation);
        let target = Target::Process(process.unwrap_or(last));
        self.fence(&node, target, None, news).map_err(|_| Refusal::IsOnline(node.clone()))?;
        self.record_confirmation(node, news);
        Ok(())
    }

    /// Refuses the confirmation of a node that is online, or unknown.
    pub(in crate::cluster) fn expect_absence(&self, node: &str) -> Result<(), Refusal> {
        let is_known = self.nodes.records.contains_key(node)
            || status::find_state(&self.cib, node).is_some()
            || status::node_id(&self.cib, node).is_some();
        if self.nodes.is_online(node) {
            return Err(Refusal::IsOnline(node.to_owned()));
        }
        if is_known { Ok(()) } else { Err(Refusal::UnknownNode(node.to_owned())) }
    }

    /// Records an operator's confirmation like a fencing, and lets the plan go on that waits for one.
    pub(in crate::cluster) fn record_confirmation(&mut self, node: String, news: &mut Vec<What>) {
        self.fencing.failures.remove(&node);
        self.fencing.history.add(FencingRecord {
            at: self.cib.time,
            target: node.clone(),
            action: "off".to_owned(),
            by: None,
            succeeded: true,
            detail: CONFIRMED.to_owned(),
        });
        self.fencing.forget_planned_fencing(&node);
        self.fencing.fulfil_request(&mut self.cib, self.index, &node, "off", CONFIRMED);
        status::bump(&mut self.cib.xml, "num_updates");
        news.push(What::ConfirmedFenced { node: node.clone() });
        let waiting = self.plans.fencing_of(&node);
        match (&mut self.plans.transition, waiting) {
            (Some(transition), Some(synapse)) if transition.aborted.is_none() => {
                transition.confirm(synapse, true);
                self.advance(news);
            }
            _ => {
                self.nodes.epoch.find_off(&node, self.plans.planned);
                self.interrupt(&format!("{node} is confirmed to be down"), news);
            }
        }
    }
}

impl TicketChange {
    /// A ticket's attributes become XML attributes, so an invalid name would make the whole CIB unreadable.
    pub fn check(&self) -> Result<(), Refusal> {
        match self {
            Self::Attribute { name, .. } if !is_attribute_name(name) || name == "id" => {
                Err(Refusal::NotAnAttribute(name.clone()))
            }
            _ => Ok(()),
        }
    }
}
