//! The steps of a migration that both Pacemaker and Lockstep carry out.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{AttributeRequest, LifetimeText};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status::{attributes, pacemaker};
use lockstep_model::edit::option;

use super::{Failure, Outcome, review};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::wait::Patience;

/// The option by which both leave all services as they are.
pub(super) const MAINTENANCE: &str = "maintenance-mode";
/// Time for a system to come up and find what runs.
const PATIENCE: Patience = Patience::seconds(180);
const LOOK: Duration = Duration::from_millis(500);
/// How attributes begin that say something about the system that set them.
const OWN: [&str; 5] = ["#", "fail-count-", "last-failure-", "probe_complete", "shutdown"];

/// A cluster manager, through this machine's part of it.
pub(super) trait System {
    /// Configuration and status, in the newest schema.
    fn cib(&self) -> Result<Document, Failure>;
    /// Has it leave all services as they are, and waits until it has done what it was doing; or
    /// look after them again.
    fn maintain(&self, is_on: bool) -> Outcome;
    /// Sets an attribute of a node until that is started again.
    fn note(&self, node: &str, name: &str, value: &str) -> Outcome;
}

impl System for Live {
    fn cib(&self) -> Result<Document, Failure> {
        Live::cib(self)
    }

    fn maintain(&self, is_on: bool) -> Outcome {
        if !is_on {
            pacemaker::nodes(&self.cib()?).iter().try_for_each(|node| unmark(self, node))?;
        }
        let changed = self.change(|cib| {
            if is_on {
                option::set(cib, MAINTENANCE, "true")
            } else {
                option::unset(cib, MAINTENANCE)
            }
            Ok(())
        })?;
        self.settle(changed.index.unwrap_or(0), &PATIENCE, true).map(drop)
    }

    fn note(&self, node: &str, name: &str, value: &str) -> Outcome {
        let request = AttributeRequest {
            node: node.to_owned(),
            name: name.to_owned(),
            value: Some(value.to_owned()),
            lifetime: LifetimeText::Reboot,
        };
        self.set_attribute(&request).map(drop)
    }
}

/// Tells the cluster that it no longer has to wait for a node.
pub(super) fn unmark(live: &Live, node: &str) -> Outcome {
    let (node, name) = (node.to_owned(), pacemaker::MARK.to_owned());
    let request = AttributeRequest { node, name, value: None, lifetime: LifetimeText::Forever };
    live.set_attribute(&request).map(drop)
}

/// The controller of this machine, once it answers and there is a leader.
pub(super) fn lockstep() -> Result<Live, Failure> {
    // Its start-up messages are of no use to the operator.
    let silent = Live::of(Client::new(Target::local().api))?;
    wait(|| match silent.status() {
        Ok(status) if status.controller.leader.is_some() => None,
        Ok(_) => Some("no controller leads".to_owned()),
        Err(failure) => Some(failure.message),
    })?;
    Live::new(&Target::local())
}

/// Waits until the `new` system knows what the old one knew `before`: the services of a node, and
/// what agents have noted there.
pub(super) fn hand_over(before: &Document, new: &dyn System, node: &str) -> Outcome {
    let wanted = review::running(before, node);
    wait(|| {
        // It may still be coming up.
        let found = match new.cib() {
            Ok(cib) => review::running(&cib, node),
            Err(failure) => return Some(failure.message),
        };
        let (id, _) = wanted.symmetric_difference(&found).next()?;
        Some(format!(
            "nothing was stopped: the two do not agree on whether, or as what, {id} runs here"
        ))
    })?;
    for (name, value) in attributes::transient_pairs(before, node) {
        if !OWN.iter().any(|own| name.starts_with(own)) {
            new.note(node, name, value)?;
        }
    }
    let names: Vec<&str> = wanted.iter().map(|(id, _)| id.as_str()).collect();
    output::print(&if names.is_empty() {
        "  nothing\n".to_owned()
    } else {
        format!("  {}\n", names.join(", "))
    })
}

/// Looks again until nothing is missing any more.
pub(super) fn wait(mut missing: impl FnMut() -> Option<String>) -> Outcome {
    let clock = Clock::start();
    while let Some(what) = missing() {
        if clock.until_ms(1000 * PATIENCE.timeout).is_zero() {
            return Err(Failure::new(Exit::Timeout, what));
        }
        std::thread::park_timeout(LOOK);
    }
    Ok(())
}
