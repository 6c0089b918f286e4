//! `resource group`.

use lockstep_base::exit::Exit;
use lockstep_model::edit::group::{self, CannotGroup, Position};

use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::Goal;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep resource group add shop address database web   start them in this order, on one node\n  \
    lockstep resource group remove shop web                 let web run elsewhere")]
pub(super) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Add resources to a group, which is created if necessary
    ///
    /// They leave the group that they were in. Members start in their order, and stop in reverse.
    #[command(after_help = "Example: lockstep resource group add shop address --before web")]
    Add {
        group: String,
        #[arg(required = true, value_name = "RESOURCE")]
        resources: Vec<String>,
        /// Start them before this member; by default they start last
        #[arg(long, value_name = "MEMBER", conflicts_with = "after")]
        before: Option<String>,
        /// Start them right after this member
        #[arg(long, value_name = "MEMBER")]
        after: Option<String>,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Take resources out of a group, and keep them
    #[command(after_help = "Example: lockstep resource group remove shop web")]
    Remove {
        group: String,
        #[arg(required = true, value_name = "RESOURCE")]
        resources: Vec<String>,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
}

impl From<CannotGroup> for Failure {
    fn from(error: CannotGroup) -> Self {
        match error {
            CannotGroup::NoGroup(error) => error.into(),
            CannotGroup::Unknown(_) | CannotGroup::NotInside(..) => {
                Failure::new(Exit::NoSuch, error)
            }
            CannotGroup::NotPrimitive(..) | CannotGroup::Held(..) => {
                Failure::new(Exit::Usage, error)
            }
        }
    }
}

pub(super) fn run(arguments: &Args) -> Outcome {
    match &arguments.command {
        Command::Add { group, resources, before, after, force, then } => {
            let position = match (before, after) {
                (Some(member), _) => Position::Before(member),
                (None, Some(member)) => Position::After(member),
                (None, None) => Position::Last,
            };
            let done = format!("{} in group {group}", are(resources));
            change(then, *force, &done, resources, |cib| {
                group::add(cib, group, resources, position)
            })
        }
        Command::Remove { group, resources, force, then } => {
            let done = format!("{} not in group {group} any more", are(resources));
            change(then, *force, &done, resources, |cib| group::remove(cib, group, resources))
        }
    }
}

fn are(resources: &[String]) -> String {
    let verb = if resources.len() == 1 { "is" } else { "are" };
    format!("{} {verb}", resources.join(", "))
}

fn change(
    then: &ChangeArgs,
    force: Force,
    done: &str,
    resources: &[String],
    edit: impl Fn(&mut lockstep_engine::parse::Document) -> Result<Vec<String>, CannotGroup>,
) -> Outcome {
    let live = then.cluster_or_file()?;
    let mut deleted = Vec::new();
    let changed = revise(&live, force.into(), |cib| {
        deleted = edit(cib)?;
        Ok(())
    })?;
    let done = if deleted.is_empty() {
        done.to_owned()
    } else {
        format!("{done}; deleted, because a group became empty: {}", deleted.join(", "))
    };
    let resources = Vec::from_iter(resources.iter().map(String::as_str));
    finish(&live, then, &done, &changed, Some(Goal::NotDown(&resources)))
}
