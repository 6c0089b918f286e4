//! `resource enable`, `disable`, `manage` and `unmanage`.

use lockstep_model::operation::{Done, Operation, Step};

use crate::cli::shared::consent::{Consent, ForceFencing};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Changed, Live};
use crate::cli::shared::then::ChangeArgs;
use crate::cli::shared::{operate, review};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    resource: String,
    #[command(flatten)]
    force: ForceFencing,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(
    Args { resource, force, then }: Args,
    operation: fn(String) -> Operation,
) -> Outcome {
    let live = then.cluster_or_file()?;
    let changed = match &operation(resource) {
        stop @ Operation::Stop(id) => match disable(&live, id, force.into())? {
            Some(changed) => changed,
            None => operate::at_once(&live, stop, Consent::to_all(true))?,
        },
        other => operate::at_once(&live, other, force.into())?,
    };
    operate::report(&live, &then, changed)
}

/// Reviews a stop, and makes it without sending a configuration if the controller can do that.
fn disable(live: &Live, id: &str, consent: Consent) -> Result<Option<Changed<Done>>, Failure> {
    let step = Step::Disable(id.to_owned());
    review::edit(live, consent, |cib| operate::apply(&step, cib).map(drop))?;
    let done = Done { step, ids: Vec::new() };
    Ok(live.disable(id)?.map(|Changed { index, notes, .. }| Changed { result: done, index, notes }))
}
