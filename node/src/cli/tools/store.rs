//! The CIB that a tool reads and changes: the cluster's, or the file that `CIB_file` or `CIB_shadow` names.

use std::path::{Path, PathBuf};

use lockstep_engine::parse::Document;
use lockstep_engine::schema::{self, Version};
use serde::Serialize;

use super::super::live::{Changed, Live};
use super::super::{Failure, Outcome, cib_file};
use super::installed;
use crate::api::types::{AttributeRequest, CleanupRequest, HoldRequest, LifetimeText};
use crate::base::exit::Exit;
use crate::model::acl::{Denied, Person, Rights};
use crate::model::cluster::{attributes, status};

#[derive(Serialize)]
struct HeldAttribute {
    #[serde(flatten)]
    attribute: AttributeRequest,
    #[serde(flatten)]
    hold: HoldRequest,
}

/// The CIB that a tool works on.
pub(super) enum Store {
    Cluster(Live),
    File(CibFile),
}

/// A CIB in a file.
pub(super) struct CibFile {
    path: PathBuf,
    /// The user whose rights a tool has there, if `CIB_user` names one.
    person: Option<Person>,
}

impl CibFile {
    pub(super) fn new(path: PathBuf, user: Option<&str>) -> Self {
        let person = user.map(Person::named).filter(|person| !person.is_privileged());
        Self { path, person }
    }

    /// What ACLs of the CIB let the user do; `None` if that is everything.
    fn rights(&self, cib: &Document) -> Option<Rights> {
        Rights::of(cib, self.person.as_ref()?)
    }

    fn read(&self) -> Result<Document, Failure> {
        let cib = read(&self.path)?;
        match self.rights(&cib) {
            None => Ok(cib),
            Some(rights) => {
                rights.view(&cib).ok_or_else(|| refused(&rights.denied("see the configuration")))
            }
        }
    }

    fn change<T>(
        &self,
        edit: impl FnOnce(&mut Document) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        if self.path.as_os_str() == "-" {
            let message = "CIB_file is standard input, which cannot be changed";
            return Err(Failure::new(Exit::Usage, message));
        }
        let before = read(&self.path)?;
        let mut cib = self.read()?;
        let result = edit(&mut cib)?;
        if let Some(rights) = self.rights(&before) {
            cib = rights.merge_all(&before, &cib).map_err(|denied| refused(&denied))?;
        }
        if cib.to_xml() != before.to_xml() {
            count(&before, &mut cib);
            conform(&cib)?;
            cib_file::write(&self.path, &cib.to_xml())?;
        }
        Ok(result)
    }
}

fn refused(denied: &Denied) -> Failure {
    Failure::new(Exit::NoPermission, format!("Permission denied: {denied}"))
}

impl Store {
    /// Configuration and status.
    pub(super) fn cib(&self) -> Result<Document, Failure> {
        match self {
            Self::Cluster(live) => live.cib().map(declared),
            Self::File(file) => file.read(),
        }
    }

    /// The same with an entry for each operation that is under way.
    pub(super) fn cib_with_pending(&self) -> Result<Document, Failure> {
        match self {
            Self::Cluster(live) => live.cib_with_pending().map(declared),
            Self::File(file) => file.read(),
        }
    }

    /// Whether the CIB can be read only once, as from standard input.
    pub(super) fn is_pipe(&self) -> bool {
        matches!(self, Self::File(file) if !file.path.is_file())
    }

    /// Waits until the CIB is current, for a tool that may conclude from it that there is nothing to change.
    pub(super) fn catch_up(&self) -> Outcome {
        match self {
            Self::Cluster(live) => live.catch_up(),
            Self::File(_) => Ok(()),
        }
    }

    /// Changes the configuration, in a file the status as well. `edit` may be called again.
    pub(super) fn change<T>(
        &self,
        mut edit: impl FnMut(&mut Document) -> Result<T, Failure>,
    ) -> Result<Changed<T>, Failure> {
        match self {
            Self::Cluster(live) => live.change(|cib| {
                let given = cib.clone();
                installed::declare(cib);
                let before = cib.to_xml();
                let result = edit(cib)?;
                if cib.to_xml() == before {
                    *cib = given;
                }
                Ok(result)
            }),
            Self::File(file) => {
                Ok(Changed { result: file.change(edit)?, index: None, notes: Vec::new() })
            }
        }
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
        let live = match self {
            Self::Cluster(live) => live,
            Self::File(_) => {
                let set = match lifetime {
                    LifetimeText::Forever => attributes::set_permanent,
                    LifetimeText::Reboot => attributes::set_transient,
                };
                let changed = self.change(|cib| {
                    set(cib, node, name, value);
                    Ok(())
                });
                return changed.map(drop);
            }
        };
        let request = AttributeRequest {
            node: node.to_owned(),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            lifetime,
        };
        let request = HeldAttribute { attribute: request, hold };
        live.apply("/v1/attribute", &request)?;
        Ok(())
    }

    /// Forgets failures, and returns the number of resources that had some. Refused for a file, because no cluster would
    /// probe the resources again.
    pub(super) fn clean_up(&self, request: &CleanupRequest) -> Result<usize, Failure> {
        let Self::Cluster(live) = self else {
            let what = request.resource.as_deref().unwrap_or("all resources");
            let message = format!("Dry run: skipping clean-up of {what} due to CIB_file");
            return Err(Failure::new(Exit::Ok, message));
        };
        let answer = live.send(|client| client.cleanup(request))?;
        let events = answer.events.iter();
        Ok(events.filter(|event| ["cleaned", "admitted"].contains(&event.kind.as_str())).count())
    }
}

/// The cluster's CIB, with a schema that other programs on this machine know.
fn declared(mut cib: Document) -> Document {
    installed::declare(&mut cib);
    cib
}

/// Reads a CIB from a file; `-` is standard input.
fn read(path: &Path) -> Result<Document, Failure> {
    let is_there = path.exists() || path.as_os_str() == "-";
    let exit = if is_there { Exit::BadData } else { Exit::NoSuch };
    cib_file::read(&cib_file::Source::file(path)).map_err(|error| Failure::new(exit, error))
}

/// Increases the counters after a change, unless the change itself did.
fn count(before: &Document, cib: &mut Document) {
    let counters = |cib: &Document| {
        lockstep_engine::patch::COUNTERS.map(|counter| status::number(cib, counter))
    };
    if counters(before) != counters(cib) {
        return;
    }
    let configuration = |cib: &Document| {
        let mut text = String::new();
        if let Some(configuration) = cib.child(cib.root(), "configuration") {
            cib.write_xml(configuration, &mut text);
        }
        text
    };
    if configuration(before) == configuration(cib) {
        status::bump(cib, "num_updates");
    } else {
        status::bump(cib, "epoch");
        let root = cib.root();
        cib.set_attr(root, "num_updates", "0");
    }
}

/// Whether a CIB follows the schema that it names. `none` disables this.
fn conform(cib: &Document) -> Outcome {
    let refused = |why: String| {
        let message = format!("Update does not conform to the configured schema: {why}");
        Err(Failure::new(Exit::Config, message))
    };
    let named = match cib.attr(cib.root(), "validate-with") {
        Some("none") => return Ok(()),
        Some(named) => named,
        None => return refused("it names none in validate-with".to_owned()),
    };
    match Version::from_name(named) {
        None => refused(format!("validate-with=\"{named}\" is unknown")),
        Some(version) => match schema::validate(cib, version) {
            Ok(()) => Ok(()),
            Err(violation) => refused(violation.to_string()),
        },
    }
}
