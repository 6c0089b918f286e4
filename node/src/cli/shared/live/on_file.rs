//! Requests that go to a file instead of the cluster, if `CIB_file` or `CIB_shadow` names one.

use std::sync::Arc;

use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{
    AppliedAnswer, AttributeRequest, CleanupRequest, LifetimeText, TicketRequest,
};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::event::Event;
use lockstep_model::cluster::sandbox;
use lockstep_model::policy::Engine;

use super::{Changed, Live};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file::{CibFile, Instead, needs_cluster};
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Failure;
use crate::cli::shared::review;

/// A file has no log.
const NO_INDEX: u64 = 0;

impl Live {
    /// The cluster, or the file that stands in for it.
    pub(crate) fn or_file(target: &Target) -> Result<Self, Failure> {
        let file = Instead::from_environment()?.file().map(|path| CibFile::new(path, None));
        Ok(Self { file, ..Self::new(target)? })
    }

    /// The cluster, for a change that makes no sense in a file. Fails if a file stands in for it.
    pub(crate) fn unless_file(target: &Target) -> Result<Self, Failure> {
        let live = Self::or_file(target)?;
        live.client()?;
        Ok(live)
    }

    pub(crate) fn is_file(&self) -> bool {
        self.file.is_some()
    }

    pub(super) fn client(&self) -> Result<&Client, Failure> {
        self.file.as_ref().map_or(Ok(&self.client), |file| Err(needs_cluster(&file.path)))
    }

    pub(crate) fn set_attribute(
        &self,
        request: &AttributeRequest,
    ) -> Result<AppliedAnswer, Failure> {
        let Some(file) = &self.file else {
            return self.send(|client| client.set_attribute(request));
        };
        carry_out(file, setting(request))
    }

    /// Reviews changes of attributes together, and makes them. Returns the index of the first one that had an effect.
    pub(crate) fn revise_attributes(
        &self,
        requests: &[AttributeRequest],
        consent: Consent,
    ) -> Result<Option<u64>, Failure> {
        review::commands(self, requests.iter().map(setting), consent)?;
        let (lasting, transient): (Vec<_>, Vec<_>) =
            requests.iter().partition(|request| request.lifetime == LifetimeText::Forever);
        let (first, others) = if lasting.len() > 1 {
            (self.set_together(&lasting)?, transient)
        } else {
            (None, requests.iter().collect())
        };
        others.into_iter().try_fold(first, |first, request| {
            let answer = self.set_attribute(request)?;
            Ok(first.or((!answer.events.is_empty()).then_some(answer.index)))
        })
    }

    /// Sets lasting attributes in one change, so that no plan moves a service to a node that is emptied next.
    fn set_together(&self, requests: &[&AttributeRequest]) -> Result<Option<u64>, Failure> {
        let changed = self.change(|cib| {
            for request in requests {
                sandbox::carry_out(cib, setting(request), Self::now().seconds, Arc::new(Engine))?;
            }
            Ok(())
        });
        Ok(changed?.index)
    }

    pub(crate) fn clean_up(&self, request: &CleanupRequest) -> Result<AppliedAnswer, Failure> {
        match &self.file {
            Some(file) => carry_out(file, Command::Cleanup { what: request.clone().into() }),
            None => self.send(|client| client.cleanup(request)),
        }
    }

    pub(crate) fn change_ticket(&self, request: &TicketRequest) -> Result<AppliedAnswer, Failure> {
        let Some(file) = &self.file else {
            return self.send(|client| client.change_ticket(request));
        };
        let TicketRequest { ticket, change } = request.clone();
        carry_out(file, Command::Ticket { ticket, change: change.into() })
    }
}

fn setting(request: &AttributeRequest) -> Command {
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
