//! `resource update`.

use lockstep_base::exit::Exit;
use lockstep_model::edit::operation::OperationSetting;
use lockstep_model::edit::update::{CannotUpdate, Update, agent_of, update};
use lockstep_model::edit::utilization::Amount;

use super::create::{check_options, set_needs};
use crate::cli::shared::agents;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::refuse_twins;
use crate::cli::shared::goal::Goal;
use crate::cli::shared::lookup::find;
use crate::cli::shared::revise::revise;
use crate::cli::shared::secrets::settings;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// The resource
    resource: String,
    /// Parameters of its agent (`lockstep agent metadata AGENT`). For a secret, NAME.file=- reads the terminal or
    /// standard input, NAME.file=PATH a file, and NAME.env=VARIABLE a variable
    #[arg(value_name = "NAME=VALUE")]
    parameters: Vec<String>,
    /// Resource option, for example migration-threshold=3
    #[arg(long = "option", visible_alias = "meta", value_name = "NAME=VALUE")]
    options: Vec<String>,
    /// Setting of an operation, for example start.timeout=90s
    #[arg(long = "op", value_name = "OPERATION.NAME=VALUE")]
    operations: Vec<OperationSetting>,
    /// Capacity that it takes on its node, for example cpu=2; without a number, it takes none
    #[arg(long, value_name = "NAME=NUMBER")]
    needs: Vec<Amount>,
    /// Do not query the agent, for example because it is not installed here
    #[arg(long)]
    unchecked: bool,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

impl From<CannotUpdate> for Failure {
    fn from(error: CannotUpdate) -> Self {
        match error {
            CannotUpdate::Unknown(_) => Failure::new(Exit::NoSuch, error),
            CannotUpdate::Parameters(error) => error.into(),
            CannotUpdate::Several { .. } | CannotUpdate::Operation(_) => {
                Failure::new(Exit::Usage, error)
            }
        }
    }
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { resource: id, force, then, .. } = arguments;
    let parameters = settings(&arguments.parameters)?;
    let options = settings(&arguments.options)?;
    if parameters.is_empty()
        && options.is_empty()
        && arguments.operations.is_empty()
        && arguments.needs.is_empty()
    {
        let message = format!(
            "say what to change, for example: lockstep resource update {id} NAME=VALUE\n\
             `lockstep resource show {id}` shows its definition"
        );
        return Err(Failure::new(Exit::Usage, message));
    }
    check_options(&options, force.force)?;
    let live = then.cluster_or_file()?.insisting(force.force);
    let cib = live.cib()?;
    let has_run = !super::whereabouts(&cib, find(&cib, id)?).active.is_empty();
    let (keeps_running, updated) = (has_run && !options.contains_key("target-role"), [id.as_str()]);
    let goal = Some(if keeps_running { Goal::Runs(id) } else { Goal::NotDown(&updated) });
    let agent = agent_of(&cib, id).filter(|_| !parameters.is_empty() && !arguments.unchecked);
    let metadata = agent.map(|agent| agents::checked(&agent)).transpose()?;
    let change = Update {
        id,
        parameters: &parameters,
        options: &options,
        operations: &arguments.operations,
        metadata: metadata.as_ref(),
    };
    let changed = revise(&live, (*force).into(), |cib| {
        let before = cib.clone();
        update(cib, &change)?;
        refuse_twins([&before, cib], change.metadata, (*force).into())?;
        set_needs(cib, id, &arguments.needs)
    })?;
    let done = if changed.index.is_some() { "is changed" } else { "has these settings" };
    finish(&live, then, &format!("{id} {done}"), &changed, goal)
}
