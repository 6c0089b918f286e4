//! Requests that go to a file instead of the cluster, if `CIB_file` or `CIB_shadow` names one.

use std::sync::Arc;

use lockstep_daemon::api::types::{AppliedAnswer, AttributeRequest, CleanupRequest, TicketRequest};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::event::Event;
use lockstep_model::cluster::sandbox;
use lockstep_model::policy::Engine;

use super::{Changed, Live};
use crate::cli::shared::cib_file::CibFile;
use crate::cli::shared::failure::Failure;

/// A file has no log.
const NO_INDEX: u64 = 0;

impl Live {
    pub(crate) fn set_attribute(
        &self,
        request: &AttributeRequest,
    ) -> Result<AppliedAnswer, Failure> {
        let Some(file) = self.file() else {
            return self.send(|client| client.set_attribute(request));
        };
        carry_out(file, setting(request))
    }

    pub(crate) fn clean_up(&self, request: &CleanupRequest) -> Result<AppliedAnswer, Failure> {
        match self.file() {
            Some(file) => carry_out(file, Command::Cleanup { what: request.clone().into() }),
            None => self.send(|client| client.cleanup(request)),
        }
    }

    pub(crate) fn change_ticket(&self, request: &TicketRequest) -> Result<AppliedAnswer, Failure> {
        let Some(file) = self.file() else {
            return self.send(|client| client.change_ticket(request));
        };
        let TicketRequest { ticket, change } = request.clone();
        carry_out(file, Command::Ticket { ticket, change: change.into() })
    }
}

pub(crate) fn setting(request: &AttributeRequest) -> Command {
    let AttributeRequest { node, name, value, lifetime } = request.clone();
    Command::SetAttribute { node, name, value, lifetime: lifetime.into() }
}

pub(super) fn change<T>(
    file: &CibFile,
    edit: impl FnOnce(&mut Document) -> Result<T, Failure>,
) -> Result<Changed<T>, Failure> {
    file.change(|cib| {
        let before = cib.to_xml();
        let result = edit(cib)?;
        Ok(Changed {
            result,
            index: (cib.to_xml() != before).then_some(NO_INDEX),
            notes: Vec::new(),
        })
    })
}

fn carry_out(file: &CibFile, command: Command) -> Result<AppliedAnswer, Failure> {
    let at = Live::now().seconds;
    let news = file.change(|cib| Ok(sandbox::carry_out(cib, command, at, Arc::new(Engine))?))?;
    let events = news.into_iter().map(|what| (&Event { index: NO_INDEX, at, what }).into());
    Ok(AppliedAnswer { index: NO_INDEX, events: events.collect() })
}
