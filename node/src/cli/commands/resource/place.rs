//! `resource move`, `ban` and `clear`.

use lockstep_model::edit::place;
use lockstep_model::operation::{Done, Goal, Operation, Relocation, Scope};

use crate::cli::shared::consent::{Consent, ForceFencing};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Changed, Live, until};
use crate::cli::shared::lookup::find;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::ChangeArgs;
use crate::cli::shared::{notes, operate, output};

// Arguments that `move` and `ban` share.
#[derive(Debug, clap::Args)]
struct Limits {
    /// Only for the promoted role
    #[arg(long)]
    promoted: bool,
    /// Until this time has passed: 30min, 2h, 1d, or an ISO 8601 duration
    #[arg(long, value_name = "DURATION")]
    lifetime: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct MoveArgs {
    resource: String,
    /// The new node; by default, the cluster chooses one
    node: Option<String>,
    #[command(flatten)]
    limits: Limits,
    /// Ban it from its present node if nothing else moves it; prefer a node even if it already runs there; accept a
    /// fencing, or a reduced reserve
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct BanArgs {
    resource: String,
    /// The node; by default the one where it runs now
    node: Option<String>,
    #[command(flatten)]
    limits: Limits,
    /// Ban it even if that causes a fencing, or reduces the reserve
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct ClearArgs {
    /// The resource
    #[arg(required_unless_present = "expired")]
    resource: Option<String>,
    /// Only for this node
    node: Option<String>,
    /// Only constraints that have expired; for all resources if none is given
    #[arg(long)]
    expired: bool,
    #[command(flatten)]
    force: ForceFencing,
    #[command(flatten)]
    then: ChangeArgs,
}

impl Limits {
    fn of(&self, resource: &str, node: Option<&str>) -> Result<Relocation, Failure> {
        let until = until(self.lifetime.as_deref())?;
        Ok(Relocation { promoted: self.promoted, until, ..Relocation::new(resource, node) })
    }
}

pub(super) fn move_to(MoveArgs { resource, node, limits, force, then }: &MoveArgs) -> Outcome {
    let relocation = limits.of(resource, node.as_deref())?;
    constrain(&Operation::Move { relocation, force: *force }, *force, then)
}

pub(super) fn ban(BanArgs { resource, node, limits, force, then }: &BanArgs) -> Outcome {
    constrain(&Operation::Ban(limits.of(resource, node.as_deref())?), *force, then)
}

fn constrain(operation: &Operation, force: bool, then: &ChangeArgs) -> Outcome {
    let live = then.cluster_or_file()?;
    let consent = Consent { errors: true, ..Consent::to_all(force) };
    operate::report(&live, then, operate::at_once(&live, operation, consent)?)
}

pub(super) fn clear(ClearArgs { resource, node, expired, force, then }: &ClearArgs) -> Outcome {
    let consent = Consent::from(*force);
    let live = then.cluster_or_file()?;
    let changed = match resource.clone().filter(|_| !expired) {
        Some(resource) => {
            let operation = Operation::Clear { resource, node: node.clone(), scope: Scope::Whole };
            let Changed { result: Done { ids, .. }, index, notes } =
                operate::at_once(&live, &operation, consent)?;
            Changed { result: ids, index, notes }
        }
        None => revise(&live, consent, |cib| {
            resource.as_ref().map(|id| find(cib, id)).transpose()?;
            Ok(place::clear_expired(cib, resource.as_deref(), node.as_deref(), Live::now()))
        })?,
    };
    notes::remark(&changed.notes);
    if !then.json {
        for id in &changed.result {
            output::print(&format!("removed {id}\n"))?;
        }
        if changed.result.is_empty() {
            output::print("there was nothing to clear\n")?;
        }
    }
    if then.waiting.wait {
        let goal = resource.as_deref().map(Goal::AsConfigured);
        live.reach(changed.index.unwrap_or(0), &then.waiting.patience, then.json, goal)?;
    }
    if then.json { output::json(&serde_json::json!({ "removed": changed.result })) } else { Ok(()) }
}
