//! Verifies a configuration as `crm_verify` does.
//!
//! The document must be valid by the schema that it names and upgradable to the latest one, and
//! planning must find no fault with the configuration. A document without a status section is only
//! read, because there is nothing to plan for.

mod missing;
mod overridden;
mod promotion;
mod unread;

use std::collections::BTreeSet;

use crate::base::time::Timestamp;
use crate::cib::diagnostic::{Diagnostic, Severity, Subject};
use crate::cib::parse::{Document, ElementId, Name, Position, names};
use crate::cib::schema::{self, Version, Violation};
use crate::plan::Cluster;
use crate::plan::config::{self, ResolveError};
use crate::plan::constraint;

/// The verbosity from which on a message is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Importance {
    /// Always shown.
    Always,
    /// Shown with `-V`: why the result is not "valid".
    Reason,
    /// Shown with more `-V`.
    Detail,
}

/// A message about the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// How serious it is; none for plain information.
    pub severity: Option<Severity>,
    /// The verbosity that shows it.
    pub importance: Importance,
    /// Its position in the source text, if it has one.
    pub position: Option<Position>,
    /// The message, one sentence.
    pub message: String,
}

/// The result of a verification.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verification {
    /// The messages in the order found, without duplicates.
    pub findings: Vec<Finding>,
    /// There are errors, which must be corrected.
    pub errors: bool,
    /// There are warnings, which should be reviewed.
    pub warnings: bool,
    /// The findings about names that have newer ones.
    pub older_names: Vec<String>,
    /// The document is not a CIB, and was not verified.
    pub no_cib: bool,
}

impl Verification {
    /// There are neither errors nor warnings.
    #[must_use]
    pub fn is_fine(&self) -> bool {
        !self.errors && !self.warnings && !self.no_cib && self.older_names.is_empty()
    }

    /// Accepts names that have newer ones, for programs that do not know those.
    pub fn accept_older_names(&mut self) {
        let older = std::mem::take(&mut self.older_names);
        self.findings.retain(|finding| !older.contains(&finding.message));
    }
}

/// Verifies a CIB and, if possible, upgrades it to the latest schema.
#[must_use]
pub fn verify(cib: &mut Document, now: Timestamp) -> Verification {
    let mut verifier = Verifier::default();
    verifier.run(cib, now);
    if verifier.result.errors {
        let message = "CIB did not pass schema validation";
        verifier.find(cib, &Diagnostic::error(cib.root(), message));
    }
    verifier.result
}

/// Like [`verify`], but also reports parts without effect. They leave the result as it is.
#[must_use]
pub fn verify_thoroughly(cib: &mut Document, now: Timestamp) -> Verification {
    let mut result = verify(cib, now);
    let Ok(cluster) = Cluster::read(cib, now) else {
        return result;
    };
    if result.no_cib || result.errors {
        return result;
    }
    result.findings.extend(without_effect(cib, &cluster).into_iter().map(|found| Finding {
        severity: Some(found.severity),
        importance: Importance::Always,
        position: found.position(cib),
        message: found.message,
    }));
    result
}

/// Parts of a configuration that have no effect, for example because of a misspelt name. Pacemaker's
/// tools do not report them. What agents or scripts may read is only a notice.
#[must_use]
pub fn without_effect(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let mut reads = config::reads(cib);
    overridden::note_sections(cib, cluster, &mut reads);
    let mut found = unread::find(cib, &reads);
    found.extend(overridden::find(cib, &reads));
    found.extend(missing::find(cib, cluster));
    found.extend(promotion::find(cib, cluster));
    found
}

/// Whether only clones read this option of a resource.
#[must_use]
pub fn is_clone_option(name: &str) -> bool {
    unread::is_clone_option(name)
}

/// A message with names from the configuration: instances of an anonymous clone share one.
#[must_use]
pub fn with_configured_names(message: &str, cluster: &Cluster) -> String {
    let is_end = |c: char| c.is_whitespace() || "'\"(),;".contains(c);
    let words = message.split_inclusive(is_end).map(|word| {
        let name = word.trim_end_matches(is_end);
        let number = name.rsplit_once(':').map_or("", |(_, number)| number);
        let is_instance = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
        let mut resources = cluster.state.resources.iter().filter(|_| is_instance);
        match resources.find(|resource| resource.id == name) {
            Some(resource) => format!("{}{}", resource.printable_id(), &word[name.len()..]),
            None => word.to_owned(),
        }
    });
    words.collect()
}

/// All elements with this name in the configuration.
fn configured(cib: &Document, name: Name) -> impl Iterator<Item = ElementId> {
    let configuration = cib.child_by(cib.root(), names::CONFIGURATION);
    configuration.into_iter().flat_map(move |section| cib.descendants_by(section, name))
}

/// The element whose set has this `nvpair`.
fn owner(cib: &Document, pair: ElementId) -> Option<ElementId> {
    cib.parent(cib.parent(pair)?)
}

/// ` of 'web'`, for the owner of an `nvpair`; empty for a section.
fn of_owner(cib: &Document, pair: ElementId) -> String {
    let name = owner(cib, pair).and_then(|e| cib.attr_by(e, names::UNAME).or_else(|| cib.id(e)));
    name.map_or_else(String::new, |name| format!(" of '{name}'"))
}

/// A message about an element that sets a cluster option which no longer exists.
fn obsolete_option(cib: &Document, element: ElementId) -> Option<String> {
    let set = cib.parent(element)?;
    let name = cib.attr_by(element, names::NAME)?;
    if !cib.is(set, names::CLUSTER_PROPERTY_SET) {
        return None;
    }
    let instead = schema::obsolete_option(name)?;
    Some(format!("{name} is no longer an option: {instead}"))
}

#[derive(Default)]
struct Verifier {
    result: Verification,
    /// All messages so far, each with its position.
    reported: BTreeSet<(Option<(u32, u32)>, String)>,
    reported_once: BTreeSet<&'static str>,
}

impl Verifier {
    fn run(&mut self, cib: &mut Document, now: Timestamp) {
        let root = cib.root();
        if !cib.is(root, names::CIB) {
            let message =
                format!("Input is not a CIB (outermost element is {} not cib)", cib.name(root));
            self.note(None, cib.position(root), message);
            self.result.no_cib = true;
            return;
        }
        let has_status = cib.child_by(root, names::STATUS).is_some();
        if self.check_schema(cib).is_none() {
            return;
        }
        match Cluster::read(cib, now) {
            Ok(cluster) => self.plan(&cluster, cib, now, has_status),
            Err(ResolveError::FeatureSet { found, supported }) => {
                let message = format!(
                    "Can't process CIB with feature set '{found}' greater than our own \
                     '{supported}'"
                );
                let message = Diagnostic::error(root, message);
                self.find(cib, &message.at(names::CRM_FEATURE_SET));
            }
        }
    }

    /// Validates a document against the schema that it names, and upgrades it. None if either
    /// fails.
    fn check_schema(&mut self, cib: &mut Document) -> Option<()> {
        let root = cib.root();
        let found = cib.attr_by(root, names::VALIDATE_WITH);
        if found == Some("none") {
            let message = "Support for validate-with='none' is deprecated and will be removed in \
                           a future release without the possibility of upgrades (manually edit to \
                           use a supported schema)";
            let message = Diagnostic::warning(root, message).at(names::VALIDATE_WITH);
            self.find(cib, &message);
        } else {
            let Some(version) = found.and_then(Version::from_name) else {
                let which = if found.is_none() { "missing" } else { "unknown" };
                let message = format!(
                    "Cannot validate CIB with {which} validate-with (manually edit to use a known \
                     schema)"
                );
                self.find(cib, &Diagnostic::error(root, message).at(names::VALIDATE_WITH));
                return None;
            };
            if let Err(violation) = schema::validate(cib, version) {
                let obsolete = obsolete_option(cib, violation.element);
                self.violation(&violation, obsolete);
                return None;
            }
        }
        let position = cib.attr_position(root, names::VALIDATE_WITH);
        match schema::upgrade(cib) {
            Ok(upgraded) => {
                for note in upgraded.notes {
                    self.note(None, note.position, note.to_string());
                }
                Some(())
            }
            Err(error) => {
                self.note(None, position, error.to_string());
                if let Some(violation) = error.violation() {
                    self.violation(violation, None);
                }
                let message = format!(
                    "The cluster will NOT be able to use this configuration.\nPlease manually \
                     update the configuration to conform to the {} syntax.",
                    Version::LATEST.name()
                );
                self.note(None, position, message);
                self.result.errors = true;
                None
            }
        }
    }

    fn plan(&mut self, cluster: &Cluster, cib: &Document, now: Timestamp, has_status: bool) {
        if has_status {
            self.find_all(cib, &cluster.plan(cib, now).diagnostics);
            return;
        }
        let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, now);
        self.find_all(cib, &cluster.config.diagnostics);
        self.find_all(cib, &cluster.state.diagnostics);
        self.find_all(cib, &constraints.diagnostics);
    }

    /// Reports a violation of the schema, if possible in other words.
    fn violation(&mut self, violation: &Violation, message: Option<String>) {
        let message = message.unwrap_or_else(|| {
            let Violation { element_text, problem, .. } = violation;
            format!("{element_text}: {problem} ({})", problem.hint())
        });
        self.note(Some(Severity::Error), violation.position, message);
        self.result.errors = true;
    }

    /// Adds a message that is always shown.
    fn note(&mut self, severity: Option<Severity>, position: Option<Position>, message: String) {
        self.result.findings.push(Finding {
            severity,
            importance: Importance::Always,
            position,
            message,
        });
    }

    fn find_all(&mut self, cib: &Document, diagnostics: &[Diagnostic]) {
        for diagnostic in diagnostics {
            self.find(cib, diagnostic);
        }
    }

    fn find(&mut self, cib: &Document, diagnostic: &Diagnostic) {
        let about_configuration = diagnostic.subject != Subject::Events;
        match diagnostic.severity {
            Severity::Warning if diagnostic.subject == Subject::OlderName => {
                self.result.older_names.push(diagnostic.message.clone());
            }
            Severity::Error => self.result.errors |= about_configuration,
            Severity::Warning => self.result.warnings |= about_configuration,
            Severity::Notice => return,
        }
        if diagnostic.once.is_some_and(|key| !self.reported_once.insert(key)) {
            return;
        }
        let position = diagnostic.position(cib);
        let place = position.map(|position| (position.line, position.column));
        if !self.reported.insert((place, diagnostic.message.clone())) {
            return;
        }
        let importance = if about_configuration || diagnostic.severity == Severity::Error {
            Importance::Reason
        } else {
            Importance::Detail
        };
        self.result.findings.push(Finding {
            severity: Some(diagnostic.severity),
            importance,
            position,
            message: diagnostic.message.clone(),
        });
    }
}
