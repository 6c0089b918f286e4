//! `crm_simulate` and `crm_verify`: what `lockstep simulate` and `lockstep verify` do, by
//! Pacemaker's names.

use std::net::SocketAddr;

use clap::Parser;
use lockstep_engine::parse::Document;

use super::answer::Answer;
use super::call::About;
use super::installed;
use super::place::Access;
use super::store::Store;
use crate::cli::commands::{simulate, verify};
use crate::cli::shared::cib_file::Instead;
use crate::cli::shared::failure::{Failure, Outcome};

/// Simulate a Pacemaker cluster's response to events
#[derive(Debug, Parser)]
#[command(name = "crm_simulate", version, disable_version_flag = true)]
pub(super) struct Simulate {
    #[command(flatten)]
    about: About,
    #[command(flatten)]
    live: LiveCib,
    #[command(flatten)]
    arguments: simulate::Args,
}

pub(super) fn simulate(mut asked: Simulate, answer: &mut Answer) -> Outcome {
    // What follows writes the whole answer itself.
    answer.use_words();
    match (asked.arguments.asks(), asked.live.plain_file()) {
        (Some(_), Some(file)) => asked.arguments.work_on(file),
        (Some(api), None) => asked.arguments.take(&asked.live.read(api)?),
        (None, _) => {}
    }
    simulate::run(&asked.arguments)
}

/// Check a Pacemaker configuration for errors
#[derive(Debug, Parser)]
#[command(name = "crm_verify", version, disable_version_flag = true)]
pub(super) struct Verify {
    #[command(flatten)]
    about: About,
    #[command(flatten)]
    live: LiveCib,
    #[command(flatten)]
    arguments: verify::Args,
}

pub(super) fn verify(mut asked: Verify, answer: &mut Answer) -> Outcome {
    answer.use_words();
    match (asked.arguments.asks(), asked.live.plain_file()) {
        (Some(_), Some(file)) => asked.arguments.work_on(file),
        (Some(api), None) => asked.arguments.take(&asked.live.read(api)?),
        (None, _) => {}
    }
    asked.arguments.as_pacemaker();
    if installed::knows_older_names_only() {
        asked.arguments.accept_older_names();
    }
    verify::run(&asked.arguments)
}

/// The CIB that `--live-check` means.
#[derive(Clone, Debug, clap::Args)]
struct LiveCib {
    #[command(flatten)]
    access: Access,
    #[command(flatten)]
    instead: Instead,
}

impl LiveCib {
    /// The file that stands in the cluster's place, if all of it may be read.
    fn plain_file(&self) -> Option<std::path::PathBuf> {
        self.instead.file().filter(|_| !self.access.is_restricted())
    }

    fn read(&self, api: SocketAddr) -> Result<Document, Failure> {
        let store = match self.instead.file() {
            Some(file) => self.access.file(file),
            None => Store(self.access.live(api)?),
        };
        store.cib()
    }
}
