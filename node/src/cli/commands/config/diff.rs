//! `lockstep config diff` and `patch`: differences in words, and in Pacemaker's XML format.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::changes;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch::{self, COUNTERS};
use lockstep_engine::places;
use lockstep_model::cluster::status;

use super::{ReplaceArgs, is_epoch, read};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file::only_cib;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, parse_cib};
use crate::cli::shared::revise::revise;
use crate::cli::shared::{notes, output};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// File with a CIB, - for standard input, or a version from `config history`
    old: PathBuf,
    /// Another one; without it, OLD is compared with the running cluster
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

pub(super) fn diff(Args { old, new, status, xml, words, target }: &Args) -> Outcome {
    let cib = |file| match as_version(file) {
        Some(version) => {
            let reverted =
                Live::new(target)?.ask(|client| client.reverted_config(Some(version)))?;
            parse_cib(&reverted.cib)
        }
        None => only_cib(document(file)?, file),
    };
    let (mut old, mut new) = match new {
        Some(new) => (cib(old)?, cib(new)?),
        None if as_version(old).is_some() => (cib(old)?, Live::new(target)?.cib()?),
        None => (Live::new(target)?.cib()?, cib(old)?),
    };
    if !status {
        for cib in [&mut old, &mut new] {
            let root = cib.root();
            places::remove_children(cib, root, "status");
        }
    }
    match patch::make(&old, &new) {
        None => Ok(()),
        Some(diff) => {
            let in_words = *words || std::io::stdout().is_terminal() && !xml && !status;
            output::print(
                &match in_words.then(|| changes::between(&old, &new).sentences).as_deref() {
                    None => diff.to_xml(),
                    Some([]) => "only their versions and other bookkeeping differ\n".to_owned(),
                    Some(sentences) => sentences.join("\n") + "\n",
                },
            )?;
            Err(Failure::new(Exit::Error, ""))
        }
    }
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
        patch::apply(cib, &diff).map_err(|error| {
            let place = error.position().map(|at| format!(":{}:{}", at.line, at.column));
            let place = place.unwrap_or_default();
            Failure::new(Exit::Config, format!("{}{place}: {error}", file.display()))
        })?;
        Ok(())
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
