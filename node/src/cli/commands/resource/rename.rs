//! `resource rename`: gives a resource another name while it runs.

use lockstep_base::exit::Exit;
use lockstep_model::cluster::status;
use lockstep_model::edit::rename::{Names, divided_by_pattern, of_clone};

use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Changed;
use crate::cli::shared::lookup::find;
use crate::cli::shared::then::{ChangeArgs, finish};
use crate::cli::shared::{rename, review};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    id: String,
    /// Its new name
    name: String,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(Args { id, name, then }: &Args) -> Outcome {
    let live = then.cluster_or_file()?;
    let mut cib = live.cib()?;
    find(&cib, id)?;
    let mut names = Names::from([(id.clone(), name.clone())]);
    names.extend(of_clone(&cib, id, name));
    if let Some(location) = names.iter().find_map(|(old, new)| divided_by_pattern(&cib, old, new)) {
        let message = format!(
            "cannot rename {id}: the rsc-pattern of {location} matches only one of the two names\nLet it match both first."
        );
        return Err(Failure::new(Exit::NotSafe, message));
    }
    status::rename(&mut cib, &names)?;
    let index = match (live.is_file(), live.is_dry_run()) {
        (false, _) => Some(rename::request(&live, &names, None, None)?.index),
        (true, false) => live.change(|cib| Ok(status::rename(cib, &names)?))?.index,
        (true, true) => None,
    };
    let changes = rename::in_words(&names);
    if live.is_dry_run() {
        // The cluster refuses a name that would change any service.
        return review::whole(&live, [&cib, &cib], &changes, None, Consent::NEVER_REFUSED);
    }
    finish(
        &live,
        then,
        &changes.join("\n"),
        &Changed { result: (), index, notes: Vec::new() },
        None,
    )
}
