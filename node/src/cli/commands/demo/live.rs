//! The demo's output while it runs.

use std::path::Path;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{EventText, Events, ResourceStatus, Status};
use lockstep_engine::explain::quoted;

use super::printer::Printer;
use crate::cli::local_cluster::{Controller, LocalCluster};
use crate::cli::shared::failure::Failure;
use crate::cli::shared::output::print;
use crate::cli::shared::process;
use crate::cli::shared::status_text::states::whereabouts;

/// Pause before the demo restarts a killed controller.
const COMES_BACK: Duration = Duration::from_secs(3);
/// Time that a controller waits for events before it answers, in milliseconds.
const WAIT_MS: u64 = 300;
/// Number of nodes that are introduced by their names.
const NAMED: usize = 6;
/// Number of resources that are listed.
const LISTED: usize = 30;

/// Follows the cluster's events through any controller.
#[derive(Debug, Default)]
pub(super) struct Follower {
    after: u64,
    asked: usize,
}

impl Follower {
    /// The events since the last call; waits a moment for new ones. All controllers report the same
    /// events.
    pub(super) async fn next(&mut self, local: &LocalCluster) -> Vec<EventText> {
        for attempt in 0..local.controllers.len() {
            let at = (self.asked + attempt) % local.controllers.len();
            if !local.runs(at) {
                continue;
            }
            let answer = local.client(at).events(self.after, WAIT_MS).await;
            if let Ok(Events { events, next }) = answer {
                self.asked = at;
                self.after = self.after.max(next);
                return events;
            }
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
        Vec::new()
    }
}

/// Prints a line with the time since the start.
pub(super) fn say(local: &LocalCluster, text: &str) -> Result<(), Failure> {
    let milliseconds = local.clock.monotonic_ms();
    print(&format!("{:4}.{:03}  {text}\n", milliseconds / 1000, milliseconds % 1000))
}

/// Prints events until Ctrl-C.
pub(super) async fn run(mut local: LocalCluster) -> Result<(), Failure> {
    introduce(&local)?;
    let mut stop = process::signals()?;
    let ended = tokio::select! {
        ended = follow(&mut local) => ended,
        _ = stop.wait_for(|count| *count > 0) => Ok(()),
    };
    if ended.is_ok() {
        say(&local, "stopping everything")?;
    }
    local.stop().await;
    ended
}

fn introduce(local: &LocalCluster) -> Result<(), Failure> {
    let count = local.nodes.len();
    let nodes = match count {
        0..=NAMED => format!("{}, as processes on this machine", local.nodes.join(", ")),
        _ => format!("{count} nodes, as processes on this machine"),
    };
    let simulated = if local.stand_in {
        "All of its resources and fence devices are only simulated.\n"
    } else {
        ""
    };
    print(&format!("A cluster of {nodes}.\n{simulated}\n{}\n", addresses(local)))
}

/// How to look at the cluster: addresses and commands stand on lines of their own, so that they can be copied.
fn addresses(local: &LocalCluster) -> String {
    let api = told_controller(local).api;
    let path = match std::env::current_exe() {
        Ok(program) if !is_on_path(&program) => program
            .parent()
            .map(|folder| format!("  export PATH={}:$PATH\n", quoted(&folder.to_string_lossy()))),
        _ => None,
    };
    format!(
        "In a browser:\n  http://{api}/\nIn another terminal:\n{}  export LOCKSTEP_API={api}\n  lockstep status\n",
        path.unwrap_or_default()
    )
}

/// The controller whose address is printed. People first try what happens to the first node, so it is the last.
fn told_controller(local: &LocalCluster) -> &Controller {
    &local.controllers[local.controllers.len() - 1]
}

/// Whether the shell finds this program as `lockstep`.
fn is_on_path(program: &Path) -> bool {
    #[expect(clippy::disallowed_methods, reason = "the shell's own search path")]
    let path = std::env::var_os("PATH").unwrap_or_default();
    let first = std::env::split_paths(&path).map(|folder| folder.join("lockstep"));
    let first = first.filter_map(|file| file.canonicalize().ok()).next();
    first.is_some() && first == program.canonicalize().ok()
}

async fn follow(local: &mut LocalCluster) -> Result<(), Failure> {
    let (mut follower, mut printer) = (Follower::default(), Printer::default());
    let mut coming_back: Vec<(usize, u64)> = Vec::new();
    let mut explained = false;
    loop {
        let events = follower.next(local).await;
        for line in printer.lines(local, &events) {
            say(local, &line)?;
        }
        if events.iter().any(|event| event.kind == "completed") {
            show(local, &mut explained).await?;
        }
        local.tend_workers()?;
        let now_ms = local.clock.monotonic_ms();
        for (at, how) in local.ended() {
            let node = local.controllers[at].node.clone();
            if how.is_error() {
                let text = format!("the controller of {node}: {how}\n{}", local.log_end(at));
                return Err(Failure::new(Exit::Error, text));
            }
            say(local, &format!("the controller of {node}: {how}; it restarts in 3 s"))?;
            coming_back.push((at, now_ms + COMES_BACK.as_millis() as u64));
        }
        let nodes = &local.controllers;
        let is_due = |(at, when): &(usize, u64)| *when <= now_ms && !local.is_off(&nodes[*at].node);
        let (due, later): (Vec<_>, Vec<_>) = coming_back.into_iter().partition(is_due);
        coming_back = later;
        for (at, _) in due {
            say(local, &format!("the controller of {} restarts", local.controllers[at].node))?;
            local.start_controller(at)?;
        }
    }
}

/// Prints where resources run and, the first time, what to try.
async fn show(local: &LocalCluster, explained: &mut bool) -> Result<(), Failure> {
    let mut latest = None;
    for at in 0..local.controllers.len() {
        if let Ok(status) = local.client(at).status().await {
            latest = Some(status);
            break;
        }
    }
    let Some(status) = latest else { return Ok(()) };
    let mut text = format!("\n{}", places(&status));
    if !std::mem::replace(explained, true) {
        text += &explain(local, &status);
    }
    print(&(text + "\n"))
}

/// Where resources run. Of many, only those that do not.
fn places(status: &Status) -> String {
    let is_active =
        |resource: &&ResourceStatus| resource.active.iter().any(|on| on.role != "stopped");
    let active = status.resources.iter().filter(is_active).count();
    let all = status.resources.len();
    let mut text = String::new();
    let listed: Vec<_> = if all > LISTED {
        text += &format!("           {active} of {all} resources are running\n");
        status.resources.iter().filter(|resource| !is_active(resource)).take(LISTED).collect()
    } else {
        status.resources.iter().collect()
    };
    let width = listed.iter().map(|resource| resource.id.len()).max().unwrap_or(0).max(20);
    for resource in listed {
        let place = whereabouts(resource, status);
        text += &format!("           {:width$} {place}\n", resource.id);
    }
    text
}

fn explain(local: &LocalCluster, status: &Status) -> String {
    let mut text = format!("\n{}Try this:\n", addresses(local));
    let leader = status.controller.leader.and_then(|id| local.position(id));
    let mut line = |what: &str, how: String| text += &format!("  {what:24} {how}\n");
    if let Some((leader, pid)) = leader.and_then(|at| Some((at, local.pid(at)?))) {
        let node = &local.controllers[leader].node;
        line("kill the leader", format!("kill -9 {pid}   # {node}; it restarts in 3 s"));
    }
    let mut played = status.resources.iter().filter(|r| is_played(r, local.stand_in));
    let active = played.find_map(|resource| {
        let active = resource.active.iter().find(|on| on.role != "stopped")?;
        let state = local.agents_folder(&active.node).join(format!("{}.state", resource.id));
        state.exists().then(|| (resource.id.clone(), state))
    });
    if let Some((resource, state)) = active {
        line(&format!("make {resource} fail"), format!("rm {}", state.display()));
    }
    let node = &local.controllers[0].node;
    line("fence a machine", format!("lockstep node fence {node} --wait"));
    line("empty a machine", format!("lockstep node standby {node} --wait"));
    line("change the configuration", "lockstep config edit".to_owned());
    line("use the page's buttons", "lockstep login".to_owned());
    line("stop everything", "Ctrl-C".to_owned());
    text + &format!("Logs and data are in {}\n", local.folder.display())
}

/// Whether a bundled agent simulates the resource, with a file that marks it as running.
pub(super) fn is_played(resource: &ResourceStatus, stand_in: bool) -> bool {
    let is_connection = resource.agent == "ocf:pacemaker:remote";
    let is_simulated = stand_in && !resource.agent.starts_with("stonith:") && !is_connection;
    resource.agent.starts_with("ocf:lockstep:") || is_simulated
}
