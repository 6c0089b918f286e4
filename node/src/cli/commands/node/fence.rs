//! `lockstep node fence`: has a node fenced, and waits for the result.
//!
//! Only a fencing that ends after the command has begun counts as success. That also holds for a node that left in
//! order: its machine is still on.

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{
    AttributeRequest, FenceAction, FenceAnswer, FenceRequest, FencingText, LifetimeText, Status,
};
use lockstep_model::cluster::attributes::TERMINATE;
use lockstep_model::edit::{is_true, option};

use super::StateChangeArgs;
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, POLL, is_current, node_name, not_current};
use crate::cli::shared::wait::{Patience, is_settled};
use crate::cli::shared::{output, review};

/// Default time limit for a fencing, in seconds. No request waits longer for a quorum unless it says so.
pub(crate) const TIMEOUT_S: u64 = 120;

pub(super) fn run(node: &str, force: bool, then: &StateChangeArgs) -> Outcome {
    let danger = format!("{node} is switched off or restarted at once, whatever runs there");
    let live = then.changing.cluster()?;
    let consent = Consent { fencings: true, ..Consent::to_all(force) };
    review::departure(&live, &live.node_name(node)?, true, consent)?;
    live.confirm(&danger, force, Unattended::Proceeds)?;
    let patience = &then.waiting.patience;
    let fencing = Fencing::new(&live, node)?;
    if !is_current(&live.status()?) {
        output::remark(
            "this waits for a quorum, and fences as soon as there is one; Ctrl-C cancels. If the machine is \
             off already, use `lockstep node confirm-down`",
        );
    }
    let request = fencing.request(None, patience.timeout.min(TIMEOUT_S))?;
    let (node, index) = (&fencing.node, request.index());
    let verb = if index.is_some() { "will be" } else { "was" };
    output::print(&format!("node {node} {verb} fenced\n"))?;
    if then.waiting.wait {
        fencing.wait(request, patience.timeout)?;
        live.finish(index.unwrap_or(0), patience, fencing.clock)?;
    }
    Ok(())
}

/// The fencing of one node.
pub(crate) struct Fencing<'l> {
    live: &'l Live,
    /// The name, as the cluster spells it.
    node: String,
    /// The fencings that had ended when the command began.
    earlier: Vec<FencingText>,
    /// Measures time since then.
    clock: Clock,
}

/// How a fencing was requested.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    /// The node was fenced before a request could be made.
    Unnecessary,
    /// By the command at this index.
    Command(u64),
    /// By the attribute `terminate`, which was set at this index.
    Attribute(u64),
}

impl Request {
    fn index(self) -> Option<u64> {
        match self {
            Self::Unnecessary => None,
            Self::Command(index) | Self::Attribute(index) => Some(index),
        }
    }
}

impl<'l> Fencing<'l> {
    pub(crate) fn new(live: &'l Live, node: &str) -> Result<Self, Failure> {
        let status = live.status()?;
        let node = node_name(&status, node);
        Ok(Self { live, node, earlier: status.fencing, clock: Clock::start() })
    }

    /// Whether the node was fenced at this time or later, in seconds since the epoch.
    pub(crate) fn has_succeeded_since(&self, time: i64) -> bool {
        self.earlier.iter().any(|one| self.is_about_node(one) && one.succeeded && one.at >= time)
    }

    /// Requests the fencing. Without a quorum, waits for one until `timeout_s` after the beginning.
    pub(crate) fn request(
        &self,
        action: Option<FenceAction>,
        timeout_s: u64,
    ) -> Result<Request, Failure> {
        let Some(status) = self.wait_for_quorum(timeout_s)? else {
            return Ok(Request::Unnecessary);
        };
        let request = FenceRequest { node: self.node.clone(), action };
        match self.live.send(|client| client.fence(&request)) {
            Ok(answer) => Ok(Request::Command(answer.index)),
            // ACLs may permit only attributes.
            Err(refused) if refused.exit == Exit::NoPermission => {
                self.check_attribute_works(&status, action)?;
                Ok(Request::Attribute(self.set_terminate(Some("true"))?))
            }
            Err(failure) => Err(failure),
        }
    }

    /// Waits for the result, until `timeout_s` after the beginning.
    pub(crate) fn wait(&self, request: Request, timeout_s: u64) -> Outcome {
        let left = self.clock.until_ms(timeout_s.saturating_mul(1000));
        let patience = Patience::seconds(left.as_secs());
        match request {
            Request::Unnecessary => Ok(()),
            Request::Command(index) => self.wait_for_command(index, &patience),
            Request::Attribute(index) => self.wait_for_attribute(index, &patience),
        }
    }

    /// The current status; `None` if the node was fenced in the meantime. One of two controllers gets its quorum back in
    /// that way.
    fn wait_for_quorum(&self, timeout_s: u64) -> Result<Option<Status>, Failure> {
        let mut has_waited = false;
        loop {
            let status = self.live.status()?;
            if self.results(&status).any(|one| one.succeeded) {
                return Ok(None);
            }
            // A new leader has yet to record the loss of the node, or its fencing.
            let is_undecided = has_waited
                && status.controller.leader == Some(status.controller.id)
                && status
                    .nodes
                    .iter()
                    .any(|node| node.name == self.node && node.online && !node.connected);
            let is_late = self.clock.until_ms(timeout_s.saturating_mul(1000)).is_zero();
            if is_current(&status) && (!is_undecided || is_late) {
                return Ok(Some(status));
            }
            if is_late {
                return Err(not_current(&status));
            }
            has_waited = true;
            self.live.pause(POLL);
        }
    }

    fn wait_for_command(&self, index: u64, patience: &Patience) -> Outcome {
        let mut result = Ok(None);
        self.live.until(index, patience, true, |_| {
            let answer = self.live.ask(|client| client.fencing_result(&self.node));
            result =
                answer.map(|FenceAnswer { ended, .. }| ended.filter(|ended| ended.index > index));
            !matches!(result, Ok(None))
        })?;
        match result? {
            Some(ended) if !ended.succeeded => Err(self.not_fenced(&ended.detail)),
            _ => Ok(()),
        }
    }

    /// Refuses requests that the engine would ignore.
    fn check_attribute_works(&self, status: &Status, action: Option<FenceAction>) -> Outcome {
        let mut nodes = status.nodes.iter().chain(&status.remote_nodes);
        let Some(node) = nodes.find(|node| node.name == self.node) else {
            // The controller reports that there is no such node.
            return Ok(());
        };
        if !node.online && node.states.iter().all(|state| state != "unclean") {
            return Err(self.not_fenced(
                "it is offline, but its machine may be on. Such a node can be fenced only by root, and only once every \
                 controller is upgraded: switch it off by hand",
            ));
        }
        let cib = self.live.cib()?;
        if option::get(&cib, "fencing-enabled").is_some_and(|text| !is_true(text)) {
            return Err(self.not_fenced("the option fencing-enabled is false"));
        }
        let configured = option::get(&cib, "fencing-action").unwrap_or("reboot");
        if action.is_some_and(|action| (action == FenceAction::Reboot) != (configured == "reboot"))
        {
            output::remark(&format!(
                "the option fencing-action says what is done to {}: {configured}",
                self.node
            ));
        }
        Ok(())
    }

    fn wait_for_attribute(&self, index: u64, patience: &Patience) -> Outcome {
        let status = self.live.until(index, patience, true, |status| {
            self.results(status).next().is_some() || is_settled(status, index)
        })?;
        match self.results(&status).max_by_key(|one| one.succeeded) {
            Some(one) if one.succeeded => Ok(()),
            Some(failed) => Err(self.not_fenced(&failed.detail)),
            None => {
                // The attribute must not get the node fenced at some later time.
                self.set_terminate(None)?;
                Err(self.not_fenced(
                    "the cluster did not plan it: `lockstep status` shows its problems",
                ))
            }
        }
    }

    /// Returns the index of the change.
    fn set_terminate(&self, value: Option<&str>) -> Result<u64, Failure> {
        let request = AttributeRequest {
            node: self.node.clone(),
            name: TERMINATE.to_owned(),
            value: value.map(str::to_owned),
            lifetime: LifetimeText::Reboot,
        };
        Ok(self.live.send(|client| client.set_attribute(&request))?.index)
    }

    /// The fencings of the node that have ended since the beginning. Their times do not tell: they come from the leader's
    /// clock, in seconds.
    fn results<'s>(&self, status: &'s Status) -> impl Iterator<Item = &'s FencingText> {
        let count = |all: &[FencingText], one: &FencingText| {
            all.iter().filter(|other| *other == one).count()
        };
        let of_node = status.fencing.iter().filter(|one| self.is_about_node(one));
        of_node.filter(move |one| count(&status.fencing, one) > count(&self.earlier, one))
    }

    fn is_about_node(&self, fencing: &FencingText) -> bool {
        fencing.target == self.node && fencing.action != "on"
    }

    fn not_fenced(&self, why: &str) -> Failure {
        Failure::new(Exit::Error, format!("node {} was not fenced: {why}", self.node))
    }
}
