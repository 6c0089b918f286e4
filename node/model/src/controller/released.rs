//! Released methods that change a controller outside of [`Controller::step`]. Each has an input or an effect now.

use lockstep_base::moment::Moment;

use super::{ConnectionId, Controller, Halt, PowerQuery, Reaction};
use crate::cluster::event::What;

impl Controller {
    /// Begins the departure of `node`, which is this controller's own. Later calls change nothing.
    #[deprecated = "give the controller `Input::Leave`"]
    pub fn leave(&mut self, node: &str, now: Moment) {
        self.begin_departure(node, now);
    }

    /// The questions that this node has to ask its fence devices now.
    #[deprecated = "`Input::Answering` leads to `Effect::AskPower`"]
    pub fn power_queries(&mut self, now: Moment) -> Vec<PowerQuery> {
        self.due_power_queries(now)
    }

    /// Records that the devices have answered "off". The next step acts on it.
    #[deprecated = "give the controller `Input::Power`"]
    pub fn machine_is_off(&mut self, query: &PowerQuery) {
        self.record_off(query);
    }

    /// The connections to close now, once for each loss of quorum.
    #[deprecated = "`Input::Answering` leads to `Effect::Close`"]
    pub fn release_executors(&mut self, now: Moment) -> Vec<ConnectionId> {
        self.connections_to_release(now)
    }

    /// The reaction of this node to its own fencing; `None` for any other event.
    #[deprecated = "ask `Controller::halt` after each step"]
    pub fn reaction_to(&self, what: &What) -> Option<Reaction> {
        let is_fencing = matches!(
            what,
            What::Done { expected: true, .. }
                | What::SwitchedOff { .. }
                | What::ConfirmedFenced { .. }
        );
        match self.halt() {
            Some(Halt::Fenced(reaction)) if is_fencing => Some(reaction),
            _ => None,
        }
    }
}
