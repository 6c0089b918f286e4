//! `lockstep config diff` and `patch`: XML differences in Pacemaker's format.

use std::path::Path;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch::{self, COUNTERS};
use lockstep_engine::places;

use super::super::cib_file::only_cib;
use super::super::live::Live;
use super::super::revise::{self, revise};
use super::super::{Failure, Outcome, Target, output};
use super::{Insist, read};
use crate::base::exit::Exit;
use crate::model::cluster::status;

pub(super) fn diff(old: &Path, new: Option<&Path>, status: bool, target: &Target) -> Outcome {
    let cib = |file| only_cib(document(file)?, file);
    let (mut old, mut new) = match new {
        Some(new) => (cib(old)?, cib(new)?),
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
            output::print(&diff.to_xml())?;
            Err(Failure::new(Exit::Error, ""))
        }
    }
}

pub(super) fn patch(file: &Path, any_version: bool, insist: Insist, target: &Target) -> Outcome {
    let diff = document(file)?;
    let of_status = patch::paths(&diff).filter(|path| path.starts_with("/cib/status"));
    let count = of_status.count();
    if count > 0 {
        eprintln!(
            "{}: {count} changes of the status are ignored: the cluster observes it itself",
            file.display()
        );
    }
    let live = Live::or_file(target)?.insisting(insist.force);
    let changed = revise(&live, insist.into(), |cib| {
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
    revise::tell(&changed.notes);
    match changed.index {
        Some(_) if live.is_file() => Ok(()),
        Some(_) => {
            output::print(&format!("configuration {} is in force\n", live.brief_status()?.epoch))
        }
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
