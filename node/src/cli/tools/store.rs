//! The CIB that a tool reads and changes: the cluster's, or the file that `CIB_file` or `CIB_shadow` names.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{
    AttributeBody, AttributeRequest, CleanupRequest, HoldRequest, LifetimeText,
};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::attributes;

use super::installed;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Changed, Live, parse_cib};

/// The CIB that a tool works on. It behaves as under Pacemaker where that differs from Lockstep's own commands.
pub(super) struct Store(pub(super) Live);

impl Store {
    pub(super) fn insisting(self, force: bool) -> Self {
        Self(self.0.insisting(force))
    }

    /// `None` for a file.
    pub(super) fn cluster(&self) -> Option<&Live> {
        Some(&self.0).filter(|live| !live.is_file())
    }

    /// Configuration and status.
    pub(super) fn cib(&self) -> Result<Document, Failure> {
        self.0.cib().map(|cib| self.declared(cib))
    }

    /// The same with an entry for each operation that is under way.
    pub(super) fn cib_with_pending(&self) -> Result<Document, Failure> {
        self.0.cib_with_pending().map(|cib| self.declared(cib))
    }

    /// The same for a listing of the state. A user who may not read the configuration gets its outline.
    pub(super) fn state(&self) -> Result<Document, Failure> {
        self.cib_with_pending().or_else(|refusal| match self.cluster() {
            Some(live) if refusal.exit == Exit::NoPermission => {
                parse_cib(&live.send(Client::cib_outline).map_err(|_| refusal)?)
            }
            _ => Err(refusal),
        })
    }

    /// Gives the cluster's CIB a schema that other programs on this machine know.
    fn declared(&self, mut cib: Document) -> Document {
        if !self.0.is_file() {
            installed::declare(&mut cib);
        }
        cib
    }

    /// Whether the CIB can be read only once, as from standard input.
    pub(super) fn is_pipe(&self) -> bool {
        self.0.file().is_some_and(|file| !file.path.is_file())
    }

    /// Waits until the CIB is current, for a tool that may conclude from it that there is nothing to change.
    pub(super) fn catch_up(&self) -> Outcome {
        self.cluster().map_or(Ok(()), Live::catch_up)
    }

    /// Changes the configuration, in a file the status as well. `edit` may be called again.
    pub(super) fn change<T>(
        &self,
        mut edit: impl FnMut(&mut Document) -> Result<T, Failure>,
    ) -> Result<Changed<T>, Failure> {
        if let Some(file) = self.0.file() {
            return Ok(Changed { result: file.change(edit)?, index: None, notes: Vec::new() });
        }
        self.0.change(|cib| {
            let given = cib.clone();
            installed::declare(cib);
            let before = cib.to_xml();
            let result = edit(cib)?;
            if cib.to_xml() == before {
                *cib = given;
            }
            Ok(result)
        })
    }

    /// Sets or removes an attribute of a node.
    pub(super) fn set_attribute(
        &self,
        node: &str,
        name: &str,
        value: Option<&str>,
        lifetime: LifetimeText,
    ) -> Outcome {
        self.hold_attribute(node, name, value, lifetime, HoldRequest::default())
    }

    /// The same, with a value that the policy engine may not see yet.
    pub(super) fn hold_attribute(
        &self,
        node: &str,
        name: &str,
        value: Option<&str>,
        lifetime: LifetimeText,
        hold: HoldRequest,
    ) -> Outcome {
        let Some(live) = self.cluster() else {
            let set = match lifetime {
                LifetimeText::Forever => attributes::set_permanent,
                LifetimeText::Reboot => attributes::set_transient,
            };
            let changed = self.change(|cib| {
                set(cib, node, name, value);
                Ok(())
            });
            return changed.map(drop);
        };
        let request = AttributeRequest {
            node: node.to_owned(),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            lifetime,
        };
        let request = AttributeBody { request, hold };
        live.send(|client| client.hide_attribute(&request)).map(drop)
    }

    /// Forgets failures, and returns the number of resources that had some. Refused for a file, because no cluster would
    /// probe the resources again.
    pub(super) fn clean_up(&self, request: &CleanupRequest) -> Result<usize, Failure> {
        let Some(live) = self.cluster() else {
            let what = request.resource.as_deref().unwrap_or("all resources");
            let message = format!("Dry run: skipping clean-up of {what} due to CIB_file");
            return Err(Failure::new(Exit::Ok, message));
        };
        let answer = live.send(|client| client.cleanup(request))?;
        let events = answer.events.iter();
        Ok(events.filter(|event| ["cleaned", "admitted"].contains(&event.kind.as_str())).count())
    }
}
