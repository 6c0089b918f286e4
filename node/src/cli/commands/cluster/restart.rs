//! `lockstep cluster restart`: asks for a rolling restart, and follows it. The leader carries it out.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_base::text::for_terminal;
use lockstep_daemon::analysis::rollout::{self, in_order, last_replica, missing_hook};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{RestartProgress, RestartRequest, RestartTurn, Status};
use lockstep_engine::explain::quoted;
use lockstep_engine::parse::Document;

use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::progress::spinner;
use crate::cli::shared::review::{self, Changing};
use crate::cli::shared::upgrade;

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
    let progress = live.ask(Client::restart_progress)?;
    if cancel {
        return give_up(&live, &request, &progress);
    }
    if let Some(steps) = upgrade::steps_for(&status) {
        return Err(Failure::new(Exit::NotSafe, steps));
    }
    let all = Vec::from_iter(status.nodes.iter().map(|node| node.name.clone()));
    if live.is_dry_run() {
        // Only the controller knows whether this machine is a node.
        if let Some(hook) = request.hook.filter(|hook| !Path::new(hook).exists()) {
            output::remark(&format!("warning: {}", missing_hook(&hook, "this machine")));
        }
        return preview(&live, all, &progress);
    }
    let nodes = if progress.left.is_empty() { all } else { progress.left.clone() };
    if !progress.is_under_way() {
        let danger = announcement(&status, &live.cib()?, &nodes, &progress, reboot);
        live.confirm(&danger, false, Unattended::Proceeds)?;
    }
    let interrupted = live.connection()?.catch_signals()?;
    live.send(|client| client.restart(&request))?;
    match live.interruptible(&interrupted, |live| follow(live, nodes)) {
        Err(_) if *interrupted.borrow() => Err(Failure::new(
            Exit::Error,
            "interrupted: the cluster goes on with the restart\n\
             The same command follows it again; `lockstep cluster restart --cancel` gives it up.",
        )),
        outcome => outcome,
    }
}

fn give_up(live: &Live, request: &RestartRequest, progress: &RestartProgress) -> Outcome {
    if progress.left.is_empty() {
        return output::print("there is no rolling restart to give up\n");
    }
    live.send(|client| client.restart(request))?;
    output::print("no further machine is restarted\n")?;
    // Its hook may still be running, or have failed halfway. So the operator decides when it gets services again.
    match progress.current.as_ref().filter(|_| progress.keeps_standby) {
        Some(node) => output::print(&format!(
            "{node} stays in standby. Once it is in order: lockstep node online {}\n",
            quoted(node)
        )),
        None => Ok(()),
    }
}

/// What is going to happen, with warnings. Only the first machine is certain: services move with each turn.
fn announcement(
    status: &Status,
    cib: &Document,
    nodes: &[String],
    progress: &RestartProgress,
    reboot: bool,
) -> String {
    let verb = if reboot { "rebooted" } else { "restarted" };
    let first = progress.current.iter().cloned().chain(in_order(&status.resources, nodes.to_vec()));
    let first = String::from_iter(first.take(1));
    let plan = match nodes.len() {
        1 => format!("{first} will be {verb}"),
        count => {
            format!("{count} machines will be {verb}, one after the other, beginning with {first}")
        }
    };
    // The machine whose turn it is gets its replicas back before the next one leaves.
    let checked = nodes.iter().filter(|_| !progress.keeps_standby);
    let warnings = checked.filter_map(|node| last_replica(cib, node, Live::now()));
    warnings.map(|warning| format!("warning: {warning}\n")).chain([plan]).collect()
}

fn preview(live: &Live, all: Vec<String>, progress: &RestartProgress) -> Outcome {
    let (cib, conditions) = (live.cib()?, live.ask(Client::drill_conditions)?);
    rollout::check_preview(&cib, &all, progress).map_err(|why| Failure::new(Exit::Exists, why))?;
    let turns = rollout::preview(cib, all, progress, Live::now(), conditions)?;
    let mut assumptions = BTreeSet::new();
    for (number, RestartTurn { node, leaving, returning, warning }) in (1..).zip(turns) {
        let mut lines = review::effects(&leaving).trim_end().to_owned();
        lines.extend(warning.map(|warning| format!("\nwarning: {warning}")));
        if !returning.effects.is_empty() {
            lines +=
                &format!("\n{}", output::section("When it is back", &review::effects(&returning)));
        }
        output::print(&output::section(&format!("{number}. {node}"), lines.trim_end()))?;
        assumptions.extend(leaving.assumptions.into_iter().chain(returning.assumptions));
    }
    output::print(&output::section("Assumptions", &Vec::from_iter(assumptions).join("\n")))?;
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
                "the restart has stopped: {why}\nThe same command continues it, also with another hook; --cancel gives it up."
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
