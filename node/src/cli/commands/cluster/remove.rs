//! `lockstep cluster remove`: takes a machine out of the cluster for good.

use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{RemovalAnswer, StaysText};

use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::review::{self, Changing};

/// Pause between two attempts to remove a machine that is about to stop.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Number of such attempts: a connection may end seconds after its controller.
const ATTEMPTS: u32 = 20;

/// Remove a controller or worker for good
///
/// The cluster refuses the machine from then on, until it joins again. A node that was lost is still fenced. A
/// controller that is running should leave with `lockstep cluster leave` instead.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster remove n3")]
pub(super) struct Args {
    /// The name of its node, or the number of its controller
    who: String,
    /// Remove a machine that is running, without asking. Its controller ends at once; then its services move
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    changing: Changing,
}

pub(super) fn run(Args { who, force, changing }: &Args) -> Outcome {
    let live = changing.cluster()?;
    let group = live.members()?;
    let members = &group.members;
    let who = &live.node_name(who)?;
    let member = members.iter().find(|member| member.node == *who || member.id.to_string() == *who);
    let node = member.map_or(who, |member| &member.node);
    let danger = match member {
        // The last controller is refused in any case, and for another reason.
        Some(_) if members.len() == 1 => None,
        Some(member) => (member.connected != Some(false)).then(|| {
            format!(
                "the controller of '{node}' is running, and ends before its services have moved. If its watchdog \
                 is armed, the machine is reset. To leave in order, run `lockstep cluster leave` on {node} instead."
            )
        }),
        None => {
            let nodes = live.status()?.nodes;
            let is_online = nodes.iter().any(|known| known.name == *node && known.online);
            is_online.then(|| format!("'{node}' is online: its managed services will move to other nodes"))
        }
    };
    super::members::confirm_departure(&live, &group, node, *force)?;
    if let Some(danger) = danger {
        live.confirm(&danger, *force, Unattended::NeedsForce)?;
    }
    if live.is_dry_run() {
        return review::departure(&live, node, false, Consent::NEVER_REFUSED);
    }
    let answer = live.send(|client| client.remove_machine(who))?;
    if let Some(id) = answer.controller {
        output::print(&format!("controller {id} is not a member any more\n"))?;
    }
    if answer.revoked {
        output::print(&format!("node {node} is removed, and stays out until it joins again\n"))?;
    }
    report_rest(node, answer)
}

/// Removes a machine on which the cluster was stopped a moment ago, or earlier. Pacemaker's tools do not remove others.
pub(crate) fn remove_stopped(live: &Live, node: &str) -> Outcome {
    let mut attempts = 1;
    loop {
        match live.send(|client| client.remove_stopped_machine(node)) {
            Err(Failure { exit: Exit::NotSafe, .. }) if attempts < ATTEMPTS => attempts += 1,
            answer => return report_rest(node, answer?),
        }
        live.pause(RETRY_PAUSE);
    }
}

/// Prints what a removal has left undone, and fails if it has done nothing.
fn report_rest(node: &str, answer: RemovalAnswer) -> Outcome {
    let RemovalAnswer { controller, revoked, stays } = answer;
    let rest = match (revoked, stays) {
        (true, None) => return Ok(()),
        (true, Some(StaysText::Online)) => {
            format!(
                "'{node}' stays on the list of nodes until its services have moved; unmanaged ones stay there"
            )
        }
        (true, Some(StaysText::Unfenced)) => {
            format!(
                "'{node}' stays on the list of nodes until it is fenced, or confirmed to be down"
            )
        }
        (false, None) => format!(
            "'{node}' can come back, because not all controllers are upgraded. Keep it off, and remove it again \
             after the upgrade"
        ),
        (false, Some(_)) => format!(
            "'{node}' stays on the list of nodes: it is online, or has to be fenced first. Remove it again when it \
             is off"
        ),
    };
    if controller.is_none() && !revoked && stays.is_some() {
        return Err(Failure::new(Exit::NotSafe, rest));
    }
    output::remark(&rest);
    Ok(())
}
