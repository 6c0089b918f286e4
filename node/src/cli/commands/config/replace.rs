//! `lockstep config replace`: applies a whole CIB.

use std::path::PathBuf;

use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::drill::with_configuration;
use lockstep_daemon::server::http::MAX_CIB;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_model::cluster::{is_in_force, status};
use lockstep_model::edit::keep::{dropped, keep};
use lockstep_model::edit::runtime::{keep_agents_state, keep_node_modes};
use lockstep_model::edit::{is_true, option};
use lockstep_model::policy::NotAdmitted;

use super::expected::{self, check_version};
use super::report::{Report, confirm_deletions};
use super::{ReplaceArgs, read};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::{Live, without_status};
use crate::cli::shared::notes::not_admitted;
use crate::cli::shared::{notes, output, review};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// File with a CIB, or - for standard input
    file: PathBuf,
    /// Only if this version is still in force (ADMIN.EPOCH, as shown by `status`)
    #[arg(long, value_name = "EPOCH")]
    expected: Option<String>,
    /// Also delete what the file does not mention: attributes of nodes that it does not list,
    /// options that only agents read, and a standby or maintenance that began after it was saved
    #[arg(long)]
    exactly: bool,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    then: ReplaceArgs,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { file, expected, exactly, json, then } = arguments;
    let live = then.cluster()?.reviewing(then.changing.review(*json));
    let (name, bytes) = (file.display().to_string(), read(file)?);
    let expected = expected.as_deref().map(expected::parse).transpose()?;
    let given = parse(&name, &bytes)?;
    let mut refusal = None;
    let changed = live.change(|cib| {
        check_version(&live, cib, expected)?;
        let Replacement { cib: new, kept } = Replacement::new(cib, given.clone(), *exactly);
        let proposal = Proposal { name: &name, cib: &new, origin: &|e| new.position(e) };
        let report = match proposal.admit() {
            Ok(admitted) => {
                let mut caused = Proposal::new_notes(&admitted, cib);
                let after = with_configuration(cib, &admitted.into_stored());
                if changes_nothing(&live, cib, &after)? {
                    return Ok(Report::default());
                }
                caused.extend(proposal.agent_notes(Some(cib), &mut Catalog::lenient()));
                proposal.check(&caused, then.consent())?;
                notes::remark_in(&name, &Vec::from_iter(caused.into_iter().map(Into::into)));
                remark(&name, &kept, &dropped(cib, &new));
                review::configuration(&live, cib, without_status(&new).as_bytes(), then.consent())?;
                confirm_deletions(&live, [cib, &after], then.force)?;
                Report { changes: changes::between(cib, &after).sentences, ..Report::default() }
            }
            Err(refused) if live.is_dry_run() => return Err(refused),
            // The controller decides, because it completes the partial CIB of a user whom ACLs restrict.
            Err(refused) => {
                refusal = Some(refused);
                Report::default()
            }
        };
        *cib = new;
        Ok(report)
    });
    // Only the local refusal has positions in the file.
    let changed = changed
        .map_err(|failure| refusal.filter(|own| own.exit == failure.exit).unwrap_or(failure))?;
    if !json {
        changed.result.print()?;
    }
    changed.result.finish(&live, changed.index, then, *json)
}

/// `after` is a copy of the cluster that was given the new configuration.
fn changes_nothing(live: &Live, before: &Document, after: &Document) -> Result<bool, Failure> {
    // A copy that has refused the configuration is unchanged, too.
    let was_taken = status::epoch(after) > status::epoch(before);
    // The first configuration ends the presets, even if it is equal to them.
    Ok(was_taken && is_in_force(before, after) && live.brief_status()?.configured)
}

/// The configuration that a file leads to.
pub(super) struct Replacement {
    pub(super) cib: Document,
    /// What it has from the cluster instead of the file, apart from the state of agents.
    kept: Vec<String>,
}

impl Replacement {
    pub(super) fn new(present: &Document, mut cib: Document, exactly: bool) -> Self {
        let mut kept = Vec::new();
        keep_agents_state(present, &mut cib);
        if !exactly && is_earlier_copy(&cib, present) {
            let modes = keep_node_modes(present, &mut cib);
            kept.extend(modes.into_iter().map(|(node, mode)| format!("{node}: {mode}")));
            kept.extend(keep_maintenance_mode(present, &mut cib));
        }
        if !exactly {
            keep_nodes(present, &mut cib);
            kept.extend(keep(present, &mut cib));
        }
        Self { cib, kept }
    }
}

/// Whether a cluster has written a file, before its latest change. Then the file cannot know of a later standby. Any other
/// file says what its author wants for the nodes that it lists.
fn is_earlier_copy(file: &Document, present: &Document) -> bool {
    let saved = status::epoch(file);
    // Only a cluster counts on from the numbers with which people begin a CIB.
    let has_counted = saved.epoch > 1 || status::number(file, "num_updates") > 0;
    has_counted && saved < status::epoch(present)
}

fn keep_maintenance_mode(present: &Document, cib: &mut Document) -> Option<String> {
    const NAME: &str = "maintenance-mode";
    let is_on = |cib: &Document| option::get(cib, NAME).is_some_and(is_true);
    (is_on(present) && !is_on(cib)).then(|| {
        option::set(cib, NAME, "true");
        format!("option {NAME}=true")
    })
}

/// A file with an empty list of nodes says nothing about them.
fn keep_nodes(present: &Document, cib: &mut Document) {
    let empty =
        places::section(cib, &["configuration", "nodes"]).filter(|e| cib.first_child(*e).is_none());
    let Some(section) = empty else { return };
    for node in places::nodes(present) {
        cib.copy_from(present, node, section);
    }
}

fn remark(name: &str, kept: &[String], dropped: &[String]) {
    for what in kept {
        output::remark(&format!("kept, because {name} does not mention it: {what}"));
    }
    for what in dropped {
        output::remark(&format!("dropped, because {name} does not contain it: {what}"));
    }
}

fn parse(name: &str, bytes: &[u8]) -> Result<Document, Failure> {
    Document::parse(bytes, &Limits::default()).map_err(|error| {
        let mut hint = error.hint().to_owned();
        if bytes.len() > MAX_CIB {
            hint +=
                &format!("\nA controller takes at most {} MiB, without the status.", MAX_CIB >> 20);
        }
        let (place, text) = (Some(error.position), error.message());
        not_admitted(name, &NotAdmitted { malformed: true, place, text, hint: Some(hint) })
    })
}
