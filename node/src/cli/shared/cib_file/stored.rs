//! A CIB in a file that commands read and change as they would the cluster's.

use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::schema::{self, Version};
use lockstep_model::acl::{Denied, Person, Rights};
use lockstep_model::cluster::status;

use crate::cli::shared::failure::{Failure, Outcome};

/// A CIB in a file.
pub(crate) struct CibFile {
    pub(crate) path: PathBuf,
    /// The user whose rights a tool has there, if `CIB_user` names one.
    person: Option<Person>,
}

impl CibFile {
    pub(crate) fn new(path: PathBuf, user: Option<&str>) -> Self {
        let person = user.map(Person::named).filter(|person| !person.is_privileged());
        Self { path, person }
    }

    /// What ACLs of the CIB let the user do; `None` if that is everything.
    fn rights(&self, cib: &Document) -> Option<Rights> {
        Rights::of(cib, self.person.as_ref()?)
    }

    pub(crate) fn read(&self) -> Result<Document, Failure> {
        let cib = read(&self.path)?;
        match self.rights(&cib) {
            None => Ok(cib),
            Some(rights) => {
                rights.view(&cib).ok_or_else(|| refused(&rights.denied("see the configuration")))
            }
        }
    }

    pub(crate) fn change<T>(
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
            if nameless(&cib) > nameless(&before) {
                return Err(Failure::new(Exit::Usage, "an attribute or option needs a name"));
            }
            count(&before, &mut cib);
            conform(&cib)?;
            crate::cli::shared::output::write_file(&self.path, &readable(&cib)?)?;
        }
        Ok(result)
    }
}

/// The text of a changed CIB. Arguments can become names in it, and a schema does not check all of those.
fn readable(cib: &Document) -> Result<String, Failure> {
    let text = cib.to_xml();
    match Document::parse(text.as_bytes(), &Limits::default()) {
        Ok(_) => Ok(text),
        Err(error) => {
            let message = format!(
                "nothing was changed, because the file would not be XML any more: {}",
                error.message()
            );
            Err(Failure::new(Exit::Usage, message))
        }
    }
}

/// The number of name-value pairs with an empty name, which schemas allow.
fn nameless(cib: &Document) -> usize {
    let pairs = cib.subtree(cib.root()).filter(|e| cib.name(*e) == "nvpair");
    pairs.filter(|pair| cib.attr(*pair, "name") == Some("")).count()
}

fn refused(denied: &Denied) -> Failure {
    Failure::new(Exit::NoPermission, format!("Permission denied: {denied}"))
}

/// Reads a CIB from a file; `-` is standard input.
fn read(path: &Path) -> Result<Document, Failure> {
    let is_there = path.exists() || path.as_os_str() == "-";
    let exit = if is_there { Exit::BadData } else { Exit::NoSuch };
    let read = super::read(&super::Source::file(path));
    super::only_cib(read.map_err(|error| Failure::new(exit, error))?, path)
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
