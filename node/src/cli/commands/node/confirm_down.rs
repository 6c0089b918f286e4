//! `lockstep node confirm-down`: passes on an operator's confirmation that a node is down.

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{AppliedAnswer, ConfirmFencedRequest};
use lockstep_model::cluster::status;

use super::StateChangeArgs;
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, POLL, is_current};
use crate::cli::shared::lookup::find_node;
use crate::cli::shared::{output, review};

/// Time that the cluster may need beyond its timers to notice a loss, in milliseconds.
const MARGIN_MS: u64 = 2_000;

pub(super) fn run(node: &str, force: bool, then: &StateChangeArgs) -> Outcome {
    let danger = format!(
        "if {node} is not down, its services will run twice, and their data may be destroyed: make \
         sure that it is off"
    );
    let live = then.changing.cluster()?;
    live.confirm(&danger, force, Unattended::NeedsForce)?;
    let node = live.node_name(node)?;
    if live.is_dry_run() {
        return review::edit(&live, Consent::NEVER_REFUSED, |cib| {
            let id = status::node_id(cib, &find_node(cib, &node)?).unwrap_or_else(|| node.clone());
            if status::members(cib).any(|member| member == node) {
                return Err(Failure::new(Exit::NotSafe, format!("{node} is online")));
            }
            status::node_left(cib, &id, &node, true);
            Ok(())
        });
    }
    let answer = send(&live, &node)?;
    output::print(&format!("node {node} now counts as down\n"))?;
    then.waiting.follow(&live, Some(answer.index), None)
}

/// Sends the confirmation. The cluster refuses it if the node is online, or if there is no quorum even with it.
pub(crate) fn send(live: &Live, node: &str) -> Result<AppliedAnswer, Failure> {
    wait_for_loss(live, node)?;
    let request = ConfirmFencedRequest { node: node.to_owned() };
    live.send(|client| client.confirm_fenced(&request))
}

/// Waits until the cluster would have noticed that the node was switched off a moment ago.
fn wait_for_loss(live: &Live, node: &str) -> Outcome {
    let timers = live.ask(Client::links).unwrap_or_default();
    let disconnected_ms = timers.silence_ms.saturating_add(MARGIN_MS);
    let lost_ms = disconnected_ms.saturating_add(timers.node_lost_ms);
    let clock = Clock::start();
    loop {
        let status = live.status()?;
        let limit_ms = match status.nodes.iter().find(|known| known.name == node) {
            _ if status.no_quorum.is_some() => 0,
            _ if !is_current(&status) => lost_ms,
            Some(known) if known.online && known.connected => disconnected_ms,
            Some(known) if known.online => lost_ms,
            _ => 0,
        };
        if clock.until_ms(limit_ms).is_zero() {
            return Ok(());
        }
        live.pause(POLL);
    }
}
