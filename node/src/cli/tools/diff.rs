//! `crm_diff`: compares two documents, and applies a patch to one.

use std::path::PathBuf;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_engine::patch::{self, COUNTERS};

use super::answer::Answer;
use super::call::Common;
use super::cibadmin::digest;
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};

/// Compare two Pacemaker configurations (in XML format) to produce a custom diff-like output, or
/// apply such an output as a patch
#[derive(Debug, Parser)]
#[command(name = "crm_diff", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    common: Common,
    /// A file, or - for standard input
    #[arg(short = 'o', long, value_name = "FILE")]
    original: Option<PathBuf>,
    /// The text itself
    #[arg(short = 'O', long, value_name = "XML")]
    original_string: Option<String>,
    /// What to compare it with: a file, or - for standard input
    #[arg(short, long, value_name = "FILE")]
    new: Option<PathBuf>,
    /// The text itself
    #[arg(short = 'N', long, value_name = "XML")]
    new_string: Option<String>,
    /// A difference to apply to it
    #[arg(short, long, value_name = "FILE")]
    patch: Option<PathBuf>,
    /// Compare them as CIBs: the order of attributes does not matter, and the result has a digest
    #[arg(short, long)]
    cib: bool,
    /// Leave out which versions they are of
    #[arg(short = 'u', long)]
    no_version: bool,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    if arguments.cib && arguments.no_version {
        let message = "-u/--no-version incompatible with -c/--cib";
        return Err(Failure::new(Exit::Usage, message));
    }
    let Args { original, original_string, new, new_string, .. } = arguments;
    let mut old = read(original, original_string, "--original or --original-string")?;
    if let Some(file) = &arguments.patch {
        let diff = read(&Some(file.clone()), &None, "")?;
        patch::apply(&mut old, &diff).map_err(|error| {
            Failure::new(Exit::BadData, format!("Could not apply patch: {error}"))
        })?;
        return answer.document("updated", &old.to_xml());
    }
    let mut new = read(new, new_string, "--new, --new-string, or --patch")?;
    if arguments.no_version {
        take_counters(&old, &mut new);
    }
    let difference =
        if arguments.cib { patch::make(&old, &new) } else { patch::make_ordered(&old, &new) };
    let Some(mut diff) = difference else {
        return Ok(());
    };
    let root = diff.root();
    if arguments.no_version
        && let Some(version) = diff.child(root, "version")
    {
        diff.remove(version);
    }
    if arguments.cib {
        diff.set_attr(root, "digest", &digest(new, false));
    }
    answer.document("patchset", &diff.to_xml())?;
    // That something differs is no more than that.
    Err(Failure::new(Exit::Error, ""))
}

fn read(file: &Option<PathBuf>, text: &Option<String>, option: &str) -> Result<Document, Failure> {
    let source = match (file, text) {
        (_, Some(text)) => Source::Text(text.clone()),
        (Some(file), None) => Source::file(file),
        (None, None) => {
            let message = format!("Either {option} must be specified");
            return Err(Failure::new(Exit::Usage, message));
        }
    };
    cib_file::read(&source).map_err(|error| Failure::new(Exit::BadData, error))
}

/// Counters do not count as a difference.
fn take_counters(old: &Document, new: &mut Document) {
    let root = new.root();
    for counter in COUNTERS {
        match old.attr(old.root(), counter) {
            Some(value) => new.set_attr(root, counter, value),
            None => {
                if let Some(name) = new.find_name(counter) {
                    new.remove_attr(root, name);
                }
            }
        }
    }
}
