//! `lockstep cluster restart`: asks for a rolling restart, and follows it. The leader carries it out.

use std::time::Duration;

use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_base::text::{for_terminal, listed};
use lockstep_daemon::analysis::rollout::in_order;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{RestartProgress, RestartRequest};
use lockstep_model::cluster::attributes;

use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::progress::spinner;
use crate::cli::shared::review::{self, Changing};

const PAUSE: Duration = Duration::from_millis(500);
/// Number of pauses for which the controller may be away.
const MAX_SILENCE: u32 = 1_200;

/// Restart or reboot all machines, one after the other
///
/// Each machine is emptied once the drills say that it can be spared. The next one follows when it is back, and its
/// replicas could be promoted. Primaries go last. The first new problem stops the restart.
///
/// The cluster goes on if this command ends. Type it again to follow the restart, or to continue after a problem.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster restart --reboot --run /usr/local/sbin/patch")]
pub(super) struct Args {
    /// Reboot each machine, instead of restarting Lockstep there
    #[arg(long)]
    reboot: bool,
    /// Run this program on each machine once that is empty. Only root may be able to change it
    #[arg(long = "run", value_name = "HOOK")]
    hook: Option<String>,
    /// Give up the restart that is under way, or has stopped
    #[arg(long, conflicts_with_all = ["reboot", "hook", "dry_run"])]
    cancel: bool,
    #[command(flatten)]
    changing: Changing,
}

pub(super) fn run(Args { reboot, hook, cancel, changing }: Args) -> Outcome {
    let (live, request) = (changing.cluster()?, RestartRequest { reboot, hook, cancel });
    request.check().map_err(|why| Failure::new(Exit::Usage, why))?;
    let status = live.current_status()?;
    let RestartProgress { left, stopped, .. } = live.ask(Client::restart_progress)?;
    if cancel {
        live.send(|client| client.restart(&request))?;
        return output::print("no further machine is restarted\n");
    }
    let is_under_way = !left.is_empty() && stopped.is_none();
    let all = || in_order(&status, status.nodes.iter().map(|node| node.name.clone()).collect());
    let nodes = if left.is_empty() { all() } else { left };
    if live.is_dry_run() {
        return preview(&live, &nodes);
    }
    if !is_under_way {
        let verb = if reboot { "rebooted" } else { "restarted" };
        live.confirm(
            &format!("{} will be {verb}, one after the other", listed(&nodes)),
            false,
            Unattended::Proceeds,
        )?;
    }
    live.send(|client| client.restart(&request))?;
    follow(&live, nodes)
}

/// What emptying each machine would do now.
fn preview(live: &Live, nodes: &[String]) -> Outcome {
    let before = live.cib()?;
    for (number, node) in (1..).zip(nodes) {
        let mut after = before.clone();
        attributes::set_permanent(&mut after, node, "standby", Some("on"));
        let effects = review::effects(&review::predict(live, [&before, &after], None)?);
        output::print(&output::section(&format!("{number}. {node}"), &effects))?;
    }
    output::print(review::NOTHING_CHANGED)
}

fn follow(live: &Live, mut left: Vec<String>) -> Outcome {
    let bar = spinner();
    let print = |line: &str| {
        bar.suspend(|| {
            output::print(&format!("{}  {line}\n", clock::time_of_day(Live::now().seconds)))
        })
    };
    let (mut told, mut silence) = (Vec::new(), 0);
    while !left.is_empty() {
        live.pause(PAUSE);
        let progress: RestartProgress =
            match live.catch_up().and_then(|()| live.ask(Client::restart_progress)) {
                Err(failure) if failure.may_pass() && silence < MAX_SILENCE => {
                    silence += 1;
                    continue;
                }
                progress => progress?,
            };
        silence = 0;
        left.extract_if(.., |node| progress.done.contains(node))
            .try_for_each(|node| print(&format!("{node} is done")))?;
        if let Some(why) = progress.stopped {
            let message = format!(
                "the restart has stopped: {why}\nThe same command continues it; --cancel gives it up."
            );
            return Err(Failure::new(Exit::Error, message));
        }
        if progress.left.is_empty() && !left.is_empty() {
            return Err(Failure::new(Exit::Error, "the restart was cancelled"));
        }
        if let Some(doing) = progress.doing.filter(|doing| !told.contains(doing)) {
            bar.set_message(format!("{} to go: {}", left.len(), for_terminal(&doing)));
            print(&doing)?;
            told.push(doing);
        }
    }
    print("all machines are restarted")?;
    super::balance::offer(live)
}
