//! `lockstep config`: shows and changes the cluster's configuration.

mod apply;
mod checks;
mod diff;
mod edit;
mod expected;
mod export;
mod replace;
mod report;
mod retire;
mod verify;
mod versions;

use std::path::{Path, PathBuf};

use clap::Subcommand;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_engine::parse::Document;
use lockstep_model::edit::section;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, parse_cib};
use crate::cli::shared::operate::Wait;
use crate::cli::shared::review::Changing;
use crate::cli::shared::wait::Waiting;
use crate::cli::shared::{cib_file, manifest_file, output};
use lockstep_daemon::manifest;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep config show > cib.xml                    save a copy\n  \
    lockstep config show constraints                  show one section only\n  \
    lockstep config edit                              change it in $EDITOR\n  \
    lockstep config export --format toml              write it in a short form, for git\n  \
    lockstep config apply cluster.toml                apply such a file\n  \
    lockstep config history                           who changed what, and when\n  \
    lockstep config revert                            undo the last change\n  \
    lockstep config verify cib.xml                    check it without applying it\n  \
    lockstep config replace cib.xml --expected 0.12   apply it if 0.12 is still in force\n  \
    lockstep config diff cib.xml                      compare it with the running cluster\n  \
    lockstep config diff old.xml new.xml | lockstep config patch -\n  \
    lockstep config export --schema pacemaker-3.9 > old.xml  for an older Pacemaker")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Print the CIB, one section of its configuration (`resources`, …), its `status`, or an earlier version
    ///
    /// An earlier version has what agents have written since then.
    #[command(
        after_help = "Examples:\n  lockstep config show resources\n  lockstep config show 0.24"
    )]
    Show {
        /// A section, or a version from `config history`
        section: Option<String>,
        #[command(flatten)]
        target: Target,
    },
    /// Edit the configuration in $VISUAL or $EDITOR
    ///
    /// If it is refused, the editor opens again with the reason. The change is applied only if the
    /// configuration has not changed in the meantime.
    #[command(after_help = "Example: EDITOR=vi lockstep config edit")]
    Edit {
        #[command(flatten)]
        then: ReplaceArgs,
    },
    /// Replace the configuration, if the engine accepts the new one
    ///
    /// What agents have written stays. An older export of this cluster also ends no standby or maintenance of a node,
    /// and no maintenance mode. Any other file does, if it lacks them.
    #[command(after_help = "Example: lockstep config replace cib.xml --expected 0.12")]
    Replace(replace::Args),
    Apply(apply::Args),
    /// Apply a difference made by `config diff` or crm_diff
    ///
    /// It must match the present configuration. Nothing changes unless all of it can be applied and
    /// the engine accepts the result.
    #[command(after_help = "Example: lockstep config patch change.xml")]
    Patch {
        /// File with a difference, or - for standard input
        file: PathBuf,
        /// Apply it even if it was made from another version
        #[arg(long)]
        any_version: bool,
        #[command(flatten)]
        then: ReplaceArgs,
    },
    /// Compare two configurations
    ///
    /// A terminal gets the difference in words, a pipe in Pacemaker's XML format. Exit code: 0 if they are equal, 1 if not.
    #[command(
        after_help = "Examples:\n  lockstep config diff old.xml new.xml\n  lockstep config diff 0.26   what operators have changed since that version"
    )]
    Diff(diff::Args),
    /// List the changes of the configuration, with their times and authors
    #[command(after_help = "Example: lockstep config history web --since yesterday\n\n\
        For what the cluster has done by itself, use `history`.")]
    History(versions::HistoryArgs),
    /// Undo the last change, or return to a version
    ///
    /// What agents have written since then stays.
    #[command(after_help = "Example: lockstep config revert 0.26")]
    Revert {
        /// A version from `config history`; by default the one before the last change
        version: Option<String>,
        #[command(flatten)]
        then: ReplaceArgs,
    },
    Export(export::Args),
    /// Print the JSON Schema of manifests, for editors
    #[command(after_help = "Example: lockstep config schema > cluster.schema.json")]
    Schema,
    /// Check a configuration for errors and warnings, without applying it
    ///
    /// A file needs no cluster. A manifest is checked as the whole configuration of the nodes that it names.
    #[command(after_help = "Example: lockstep config verify cib.xml\n\n\
        To ask the machines whether they could run the services, use `check`.")]
    Verify {
        /// File with a CIB or a manifest, or - for standard input; by default the running cluster's CIB
        file: Option<PathBuf>,
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
}

// Options of the commands that apply a whole configuration.
#[derive(Debug, clap::Args)]
struct ReplaceArgs {
    /// Apply it even if it causes an error or a fencing, reduces the reserve, or if ignored options can do damage
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    waiting: Waiting,
    #[command(flatten)]
    changing: Changing,
}

impl ReplaceArgs {
    fn cluster(&self) -> Result<Live, Failure> {
        Ok(self.changing.cluster()?.insisting(self.force))
    }

    fn consent(&self) -> Consent {
        Consent::to_all(self.force)
    }

    fn wait(&self, quiet: bool) -> Wait<'_> {
        Wait { patience: &self.waiting.patience, quiet }
    }

    fn finish(&self, live: &Live, version: &str, index: u64) -> Outcome {
        output::print(&format!("configuration {version} is in force\n"))?;
        self.waiting.follow(live, Some(index), None)?;
        if self.waiting.wait { crate::cli::shared::goal::check_nothing_down(live) } else { Ok(()) }
    }
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::Show { section, target } => show(section.as_deref(), &target),
        Command::Edit { then } => edit::run(&then),
        Command::Replace(arguments) => replace::run(&arguments),
        Command::Apply(arguments) => apply::run(&arguments),
        Command::Patch { file, any_version, then } => diff::patch(&file, any_version, &then),
        Command::Diff(arguments) => diff::diff(&arguments),
        Command::History(arguments) => versions::history(&arguments),
        Command::Revert { version, then } => versions::revert(version.as_deref(), &then),
        Command::Export(arguments) => export::run(&arguments),
        Command::Schema => output::json(&manifest::schema()),
        Command::Verify { file, json, target } => verify::run(file.as_deref(), json, &target),
    }
}

fn show(wanted: Option<&str>, target: &Target) -> Outcome {
    let live = Live::new(target)?;
    let Some(wanted) = wanted else {
        return output::print(&live.send(Client::cib)?);
    };
    if is_epoch(wanted) {
        let mut cib = earlier(&live, wanted)?;
        for (counter, number) in ["admin_epoch", "epoch"].into_iter().zip(wanted.split('.')) {
            cib.set_attr(cib.root(), counter, number);
        }
        return output::print(&cib.to_xml());
    }
    let cib = live.cib()?;
    let found = match wanted {
        "configuration" | "status" => cib.child(cib.root(), wanted),
        _ => section(&cib, wanted),
    };
    let Some(found) = found else {
        let sections = sections(&cib).join(", ");
        let message = format!("there is no section '{wanted}', but {sections}");
        return Err(Failure::new(Exit::NoSuch, message));
    };
    let mut text = String::new();
    cib.write_xml(found, &mut text);
    output::print(&text)
}

/// The configuration without the changes that operators have made since a version.
fn earlier(live: &Live, version: &str) -> Result<Document, Failure> {
    parse_cib(&live.ask(|client| client.reverted_config(Some(version)))?.cib)
}

fn sections(cib: &Document) -> Vec<&str> {
    let configuration = cib.child(cib.root(), "configuration");
    let sections = configuration.into_iter().flat_map(|e| cib.children(e));
    let all = ["configuration", "status"].into_iter();
    all.chain(sections.map(|e| cib.name(e))).collect()
}

fn is_epoch(text: &str) -> bool {
    let number = |text: &str| text.parse::<u64>().is_ok();
    text.split_once('.').is_some_and(|(admin, epoch)| number(admin) && number(epoch))
}

/// Reads XML.
fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    let bytes =
        cib_file::bytes(&cib_file::Source::file(path)).map_err(|error| unreadable(path, &error))?;
    if manifest_file::is_manifest(path, &bytes) {
        let path = path.display();
        let message = format!(
            "{path}: this is not XML; for a manifest, use `lockstep config apply {path} --check`"
        );
        return Err(Failure::new(Exit::BadData, message));
    }
    Ok(bytes)
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    let exit = if error.raw_os_error().is_some() { Exit::NoInput } else { Exit::BadData };
    Failure::new(exit, format!("{}: {error}", path.display()))
}
