//! `lockstep cluster balance`: migrates resources one after the other, and leaves no constraint behind.

use lockstep_base::exit::Exit;
use lockstep_base::text::listed;
use lockstep_engine::parse::Document;
use lockstep_engine::rearrange::{self, Migration, Rearrangement, rearrange};
use lockstep_engine::time::{Date, Timestamp};
use lockstep_engine::{Cluster, constraint};
use lockstep_model::edit::constrain;
use lockstep_model::edit::place::{self, Placement};

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::{Goal, Promoted};
use crate::cli::shared::live::Live;
use crate::cli::shared::wait::Patience;
use crate::cli::shared::{output, review};

const GOALS: [rearrange::Goal; 3] =
    [rearrange::Goal::Room, rearrange::Goal::Reserve, rearrange::Goal::Balance];

/// Upper bound on the time for which a constraint outlives a command that was killed, in seconds.
const MAX_LIFETIME_S: u64 = 24 * 60 * 60;

/// Migrate resources live: to make room, to restore the reserve, and to even out the load
///
/// No resource is stopped or restarted. One migration follows the other, and the first failure ends the command.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster balance --dry-run")]
pub(super) struct Args {
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    patience: Patience,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(Args { dry_run, patience, target }: &Args) -> Outcome {
    let live = if *dry_run { Live::or_file(target)? } else { Live::unless_file(target)? };
    if !dry_run {
        live.catch_up()?;
        live.settle(0, patience, false)?;
    }
    let found = find(&live.cib()?, &GOALS)?;
    output::print(&text(&found))?;
    if *dry_run {
        return output::print(review::NOTHING_CHANGED);
    }
    let interrupted = live.connection()?.catch_signals()?;
    for migration in &found.migrations {
        let pulled = live.change(|cib| pull(cib, migration, patience))?;
        let goal = Goal::On(&migration.resource, &migration.to, Promoted(false));
        let since = pulled.index.unwrap_or(0);
        let reached =
            live.interruptible(&interrupted, |live| live.reach(since, patience, false, Some(goal)));
        let released = live.change(|cib| Ok(constrain::remove(cib, &pulled.result)));
        reached?;
        live.settle(released?.index.unwrap_or(0), patience, false)?;
    }
    Ok(())
}

/// Names the command, if it would even out the load.
pub(super) fn offer(live: &Live) -> Outcome {
    let cib = live.cib_if_permitted()?;
    let found = cib.and_then(|cib| find(&cib, &[rearrange::Goal::Balance]).ok());
    if found.is_none_or(|found| found.migrations.is_empty()) {
        return Ok(());
    }
    output::print(
        "The load is uneven now. To spread it by live migration: lockstep cluster balance\n",
    )
}

fn find(cib: &Document, goals: &[rearrange::Goal]) -> Result<Rearrangement, Failure> {
    let now = Live::now();
    let cluster = Cluster::read(cib, now).map_err(|error| Failure::new(Exit::Config, error))?;
    let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, now);
    Ok(rearrange(cluster.world(cib, &constraints, now), goals))
}

/// Makes a resource prefer its target for a limited time, and returns the constraint's id. The cluster may have changed
/// since the search, so the migration is tried again first.
fn pull(cib: &mut Document, migration: &Migration, patience: &Patience) -> Result<String, Failure> {
    let (now, Migration { resource, to, .. }) = (Live::now(), migration);
    let cluster = Cluster::read(cib, now).map_err(|error| Failure::new(Exit::Config, error))?;
    let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, now);
    if !rearrange::is_harmless(cluster.world(cib, &constraints, now), migration) {
        let message = format!(
            "{resource} can no longer migrate to {to}, because the cluster has changed: try again"
        );
        return Err(Failure::new(Exit::Error, message));
    }
    let seconds = now.seconds + patience.timeout.min(MAX_LIFETIME_S).cast_signed();
    let until = Some(Date::new(Timestamp { seconds, ..now }));
    Ok(place::prefer(cib, &Placement { resource, node: to, promoted: false, until }))
}

fn text(found: &Rearrangement) -> String {
    let rows = found.migrations.iter().map(|Migration { resource, from, to, goal, .. }| {
        let purpose = match goal {
            rearrange::Goal::Room => "to make room",
            rearrange::Goal::Reserve => "for the reserve",
            _ => "to even out the load",
        };
        vec![resource.clone(), format!("migrates live from {from} to {to}"), purpose.to_owned()]
    });
    let mut text = output::table(&Vec::from_iter(rows));
    if found.migrations.is_empty() {
        text += "No live migration would improve the placement.\n";
    }
    if !found.started.is_empty() {
        text += &format!("Then there is room to start {}.\n", listed(&found.started));
    }
    text + match found.has_reserve {
        Some(true) if found.migrations.is_empty() => "",
        Some(true) => "Afterwards, there is room for the loss of any one machine.\n",
        Some(false) => "There is not room for the loss of every machine: see `lockstep drill`.\n",
        None => "",
    }
}
