//! `lockstep config diff` and `patch`: differences in words, and in Pacemaker's XML format.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::changes;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch::{self, COUNTERS};
use lockstep_engine::places;
use lockstep_model::cluster::{is_in_force, status};

use super::replace::Replacement;
use super::{ReplaceArgs, earlier, is_epoch, read};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file::only_cib;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::{Live, epoch};
use crate::cli::shared::revise::revise;
use crate::cli::shared::{notes, output};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// File with a CIB, - for standard input, or a version from `config history`
    ///
    /// A file alone shows what `config replace` would change. A version alone shows what has changed since then.
    #[arg(value_name = "FILE")]
    old: PathBuf,
    /// Another one; the difference then leads from FILE to OTHER
    #[arg(value_name = "OTHER")]
    new: Option<PathBuf>,
    /// Also compare the status, which only the cluster can change
    #[arg(long)]
    status: bool,
    /// Print XML, also on a terminal
    #[arg(long)]
    xml: bool,
    /// Print words, also into a pipe
    #[arg(long, conflicts_with_all = ["xml", "status"])]
    words: bool,
    #[command(flatten)]
    target: Target,
}

fn as_version(argument: &Path) -> Option<&str> {
    argument.to_str().filter(|text| is_epoch(text) && !argument.exists())
}

/// One of the two configurations.
struct Side {
    name: String,
    cib: Document,
}

impl Side {
    fn read(argument: &Path, target: &Target) -> Result<Self, Failure> {
        Ok(match as_version(argument) {
            Some(version) => Self {
                name: format!("version {version}"),
                cib: earlier(&Live::new(target)?, version)?,
            },
            None => Self {
                name: argument.display().to_string(),
                cib: only_cib(document(argument)?, argument)?,
            },
        })
    }

    fn running(target: &Target) -> Result<Self, Failure> {
        let cib = Live::new(target)?.cib()?;
        Ok(Self { name: format!("the running cluster ({})", epoch(&cib)), cib })
    }
}

pub(super) fn diff(Args { old, new, status, xml, words, target }: &Args) -> Outcome {
    let (mut old, mut new) = match new {
        Some(new) => (Side::read(old, target)?, Side::read(new, target)?),
        None if as_version(old).is_some() => (Side::read(old, target)?, Side::running(target)?),
        None => {
            let (running, file) = (Side::running(target)?, Side::read(old, target)?);
            let cib = Replacement::new(&running.cib, file.cib, false).cib;
            (running, Side { cib, ..file })
        }
    };
    if !status {
        for cib in [&mut old.cib, &mut new.cib] {
            let root = cib.root();
            places::remove_children(cib, root, "status");
        }
    }
    let in_words = *words || std::io::stdout().is_terminal() && !xml && !status;
    let is_real = *status || !is_in_force(&old.cib, &new.cib);
    match patch::make(&old.cib, &new.cib).filter(|_| is_real) {
        None if in_words => {
            return output::print(&format!("{} and {} are equal\n", old.name, new.name));
        }
        None => return Ok(()),
        Some(_) if in_words => {
            output::print(&format!(
                "From {} to {}:\n{}\n",
                old.name,
                new.name,
                sentences(&old.cib, &new.cib).join("\n")
            ))?;
        }
        Some(diff) => output::print(&diff.to_xml())?,
    }
    Err(Failure::new(Exit::Error, ""))
}

fn sentences(old: &Document, new: &Document) -> Vec<String> {
    let mut sentences = changes::between(old, new).sentences;
    if let [Some(was), Some(is)] = [old, new].map(|cib| cib.attr(cib.root(), "validate-with"))
        && was != is
    {
        sentences.push(format!("schema {was} → {is}"));
    }
    if sentences.is_empty() {
        sentences.push("only their form differs; --xml shows how".to_owned());
    }
    sentences
}

pub(super) fn patch(file: &Path, any_version: bool, then: &ReplaceArgs) -> Outcome {
    let diff = document(file)?;
    let of_status = patch::paths(&diff).filter(|path| path.starts_with("/cib/status"));
    let count = of_status.count();
    if count > 0 {
        eprintln!(
            "{}: {count} changes of the status are ignored: the cluster observes it itself",
            file.display()
        );
    }
    let live = then.changing.cluster_or_file()?.insisting(then.force);
    let changed = revise(&live, then.consent(), |cib| {
        if !any_version {
            check_version(cib, &diff, file)?;
        }
        let before = cib.clone();
        patch::apply(cib, &diff).map_err(|error| {
            let place = error.position().map(|at| format!(":{}:{}", at.line, at.column));
            let place = place.unwrap_or_default();
            Failure::new(Exit::Config, format!("{}{place}: {error}", file.display()))
        })?;
        let proposal = Proposal { name: &file.display().to_string(), cib, origin: &|_| None };
        proposal
            .check(&proposal.agent_notes(Some(&before), &mut Catalog::lenient()), then.consent())
    })?;
    notes::remark(&changed.notes);
    match changed.index {
        Some(_) if live.is_file() => Ok(()),
        Some(index) => then.finish(&live, &live.brief_status()?.epoch, index),
        None => output::print("the configuration already has these changes\n"),
    }
}

/// Checks whether the difference was made from the present configuration, if it says so. Versions
/// that only count changes of the status do not matter.
fn check_version(cib: &Document, diff: &Document, file: &Path) -> Outcome {
    let Some([admin_epoch, epoch, _]) = patch::source(diff) else {
        return Ok(());
    };
    let [admin_here, here, _] = COUNTERS.map(|counter| status::number(cib, counter));
    if (admin_epoch, epoch) == (admin_here, here) {
        return Ok(());
    }
    let message = format!(
        "{}: the difference is from configuration {admin_epoch}.{epoch}, and {admin_here}.{here} \
         is in force (--any-version applies it anyway)",
        file.display()
    );
    Err(Failure::new(Exit::Exists, message))
}

fn document(file: &Path) -> Result<Document, Failure> {
    Document::parse(&read(file)?, &Limits::default()).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        let message =
            format!("{}:{line}:{column}: {}\n{}", file.display(), error.message(), error.hint());
        Failure::new(Exit::BadData, message)
    })
}
