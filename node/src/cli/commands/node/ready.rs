//! `lockstep node ready`: ends a node's maintenance.

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_model::cluster::status;
use lockstep_model::operation::NodeState;

use super::shutdown::{is_online, running_on};
use super::{ChangeArgs, switch};
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, POLL, node_name};
use crate::cli::shared::output;

/// Time for a node to return after Lockstep was restarted there, in milliseconds.
const BACK_MS: u64 = 60_000;

pub(super) fn run(nodes: &[String], force: bool, then: &ChangeArgs) -> Outcome {
    let live = then.changing.cluster_or_file()?;
    if !force && !live.is_file() && !live.is_dry_run() {
        nodes.iter().try_for_each(|node| until_back(&live, node))?;
    }
    switch(nodes, NodeState::Ready, Consent::routine(force), then)
}

/// The services of a node in maintenance continue when Lockstep stops there. If maintenance ended
/// before the node is back, the cluster would fence it, or start them elsewhere as well. A lost node has to be fenced
/// anyway, so there is no need to wait for it.
fn until_back(live: &Live, node: &str) -> Outcome {
    let (clock, mut is_told) = (Clock::start(), false);
    loop {
        let is_late = clock.until_ms(BACK_MS).is_zero();
        let present = match live.status() {
            // This controller may be the one that is being restarted.
            Err(failure) if failure.exit == Exit::Unavailable && !is_late => {
                live.pause(POLL);
                continue;
            }
            present => present?,
        };
        let node = &node_name(&present, node);
        let count = running_on(&present, node);
        let is_back =
            count == 0 || is_online(&present, node) || status::is_expected(&live.cib()?, node);
        // A controller that has just started may only know the node's earlier state.
        match present.behind {
            None if is_back => return Ok(()),
            Some(why) if is_late => return Err(Failure::new(Exit::TryLater, why)),
            None if !std::mem::replace(&mut is_told, true) => {
                let seconds = BACK_MS / 1_000;
                output::remark(&format!(
                    "waiting up to {seconds} s for {node}, which may still run services"
                ));
            }
            _ => {}
        }
        if is_late {
            let message = format!(
                "{node} is not back, and may still run its services ({count}). It would be fenced; without fencing, \
                 they would run twice\n\
                 Start Lockstep there; or switch the machine off, and use --force."
            );
            return Err(Failure::new(Exit::NotSafe, message));
        }
        live.pause(POLL);
    }
}
