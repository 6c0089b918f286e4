//! `lockstep node wait`: the gates of a rolling restart, for scripts.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::rollout::{Situation, last_replica};
use lockstep_daemon::api::client::Client;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::find_node;
use crate::cli::shared::output;
use crate::cli::shared::progress::spinner;

const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    node: String,
    /// Wait until the drills say that the cluster can do without the node
    #[arg(long)]
    spare: bool,
    /// Stop waiting after SECONDS (exit code 124)
    #[arg(long, value_name = "SECONDS", default_value_t = 3600)]
    timeout: u64,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(Args { node, spare, timeout, target }: &Args) -> Outcome {
    let (live, clock, bar) = (Live::new(target)?, Clock::start(), spinner());
    loop {
        let obstacle = match obstacle(&live, node, *spare) {
            Ok(None) => break,
            Ok(Some(obstacle)) => obstacle,
            Err(failure) if failure.may_pass() => "this controller does not answer".to_owned(),
            Err(failure) => return Err(failure),
        };
        if clock.elapsed().as_secs() >= *timeout {
            return Err(Failure::new(
                Exit::Timeout,
                format!("not finished after {timeout} s: {obstacle}"),
            ));
        }
        bar.set_message(obstacle);
        live.pause(PAUSE);
    }
    bar.finish_and_clear();
    if *spare {
        let cib = live.cib()?;
        if let Some(warning) = last_replica(&cib, &find_node(&cib, node)?, Live::now()) {
            output::remark(&format!("warning: {warning}"));
        }
    }
    output::print(&format!("{node} {}\n", if *spare { "can be spared" } else { "is back" }))
}

fn obstacle(live: &Live, node: &str, spare: bool) -> Result<Option<String>, Failure> {
    live.catch_up()?;
    let (status, cib) = (&live.ask(Client::status_with_problems)?, &live.cib()?);
    let node = find_node(cib, node)?;
    let members = live.members()?.members.into_iter();
    let lacking =
        members.filter(|member| member.connected == Some(false) || member.role == "learner");
    let lacking_votes = &Vec::from_iter(lacking.map(|member| member.node));
    let situation = Situation { status, cib, lacking_votes, now: Live::now().seconds };
    Ok(if spare { situation.why_needed(&node) } else { situation.why_not_back(&node) })
}
