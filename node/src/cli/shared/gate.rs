//! Gives a configuration from a file the checks that a command gives its arguments.
//!
//! Only what is new counts: a problem that the cluster already has does not prevent other changes.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::host::agent::Metadata;
use lockstep_engine::Severity;
use lockstep_engine::parse::{Document, ElementId, Limits, Position};
use lockstep_engine::spelling::misspelt;
use lockstep_model::edit::create::{CannotCreate, ParameterCheck};
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::twins::{Twin, new_twins, unique_parameters};
use lockstep_model::edit::{self, update};
use lockstep_model::orders::{AgentName, WATCHDOG_AGENT};
use lockstep_model::policy::{self, Admitted, NotAdmitted, Note};

use super::agents;
use super::consent::Consent;
use super::failure::{Failure, Outcome};
use super::live::{Live, without_status};
use super::notes::not_admitted;
use super::revise;

/// A configuration that was made from a file.
pub(crate) struct Proposal<'p> {
    /// The file's name, for messages.
    pub(crate) name: &'p str,
    pub(crate) cib: &'p Document,
    /// The position in the file from which an element comes.
    pub(crate) origin: &'p dyn Fn(ElementId) -> Option<Position>,
}

impl Proposal<'_> {
    /// Checks it as a controller would. Notes and errors have their positions in the file.
    pub(crate) fn admit(&self) -> Result<Admitted, Failure> {
        let text = without_status(self.cib);
        let origins = std::cell::LazyCell::new(|| self.elements_by_line(&text));
        let origin = |place: Option<Position>| (self.origin)(*origins.get(&place?.line)?);
        let mut admitted = policy::admit(text.as_bytes(), Live::now()).map_err(|refused| {
            not_admitted(self.name, &NotAdmitted { place: origin(refused.place), ..refused })
        })?;
        admitted.notes.iter_mut().for_each(|note| note.place = origin(note.place));
        Ok(admitted)
    }

    /// The elements of the configuration by their lines in its text, which has one on each line.
    fn elements_by_line(&self, text: &str) -> BTreeMap<u32, ElementId> {
        fn configured(cib: &Document) -> impl Iterator<Item = ElementId> {
            cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.subtree(e))
        }
        let Ok(written) = Document::parse(text.as_bytes(), &Limits::default()) else {
            return BTreeMap::new();
        };
        let both = configured(&written).zip(configured(self.cib));
        both.filter_map(|(copy, e)| Some((written.position(copy)?.line, e))).collect()
    }

    /// The notes about it that the configuration `before` does not have.
    pub(crate) fn new_notes(admitted: &Admitted, before: &Document) -> Vec<Note> {
        if admitted.notes.is_empty() {
            return Vec::new();
        }
        let known = policy::admit(without_status(before).as_bytes(), Live::now());
        known.map_or_else(|_| admitted.notes.clone(), |known| admitted.notes_beyond(&known))
    }

    /// Notes about agents and parameters that `before` does not have.
    pub(crate) fn agent_notes(&self, before: Option<&Document>, agents: &mut Catalog) -> Vec<Note> {
        let former =
            before.into_iter().flat_map(|cib| usages(cib).map(|(id, _, usage)| (id, usage)));
        let former = BTreeMap::from_iter(former);
        let mut notes = Vec::new();
        for (id, primitive, usage) in usages(self.cib) {
            let former = former.get(id).filter(|former| former.agent == usage.agent);
            for Finding { severity, parameter, text } in agents.check(&usage, former) {
                let pair = parameter
                    .and_then(|name| Pairs::parameters(primitive).named(self.cib, &name).pop());
                let place = (self.origin)(pair.unwrap_or(primitive));
                notes.push(Note { severity, place, text: format!("{id}: {text}") });
            }
        }
        let is_lenient = agents.rigour == Rigour::Lenient;
        let twins = new_twins(before, self.cib, |agent| unique_parameters(agents.metadata(agent)));
        notes.extend(twins.into_iter().map(|Twin { primitive, concerns_existing, text }| {
            // Twins that arrive together in a CIB may have worked in another cluster.
            let is_imported = is_lenient && !concerns_existing;
            let severity = if is_imported { Severity::Warning } else { Severity::Error };
            Note { severity, place: (self.origin)(primitive), text }
        }));
        notes
    }

    /// Refuses it if one of these notes is an error.
    pub(crate) fn check(&self, notes: &[Note], consent: Consent) -> Outcome {
        revise::check(notes, consent).map_err(|failure| {
            Failure::new(failure.exit, format!("{}: {}", self.name, failure.message))
        })
    }
}

/// Refuses a command that makes a resource the twin of another one. `metadata` is that of the resource's agent.
pub(crate) fn refuse_twins(
    [before, after]: [&Document; 2],
    metadata: Option<&Metadata>,
    consent: Consent,
) -> Outcome {
    let twins = new_twins(Some(before), after, |_| unique_parameters(metadata)).into_iter();
    let notes = twins.map(|twin| Note { severity: Severity::Error, place: None, text: twin.text });
    revise::check(&Vec::from_iter(notes), consent)
}

/// The agent of a primitive, and the names of the parameters that it gets.
#[derive(PartialEq, Eq)]
struct Usage {
    agent: AgentName,
    parameters: BTreeSet<String>,
}

fn usages(cib: &Document) -> impl Iterator<Item = (&str, ElementId, Usage)> {
    let all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.descendants(e));
    all.filter(|e| cib.name(*e) == "primitive").filter_map(|e| {
        Some((
            cib.id(e)?,
            e,
            Usage { agent: update::agent(cib, e)?, parameters: update::given(cib, e) },
        ))
    })
}

struct Finding {
    severity: Severity,
    /// The parameter that it is about.
    parameter: Option<String>,
    text: String,
}

/// How closely agents are checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rigour {
    /// They are not queried.
    Unchecked,
    /// An agent that this machine lacks, and a parameter that it does not declare, are only errors if clearly misspelt.
    Lenient,
    Strict,
}

/// The agents of this machine. Each is asked once.
pub(crate) struct Catalog {
    rigour: Rigour,
    described: BTreeMap<String, Option<Metadata>>,
    units: Option<Vec<AgentName>>,
}

impl Catalog {
    fn new(rigour: Rigour) -> Self {
        Self { rigour, described: BTreeMap::new(), units: None }
    }

    pub(crate) fn unchecked() -> Self {
        Self::new(Rigour::Unchecked)
    }

    /// For commands that have always taken agents which only other machines have, and undeclared parameters.
    pub(crate) fn lenient() -> Self {
        Self::new(Rigour::Lenient)
    }

    pub(crate) fn strict() -> Self {
        Self::new(Rigour::Strict)
    }

    pub(crate) fn metadata(&mut self, agent: &AgentName) -> Option<&Metadata> {
        let is_asked = self.rigour != Rigour::Unchecked;
        let ask = || is_asked.then(|| agents::described(agent).ok()).flatten();
        self.described.entry(agent.to_string()).or_insert_with(ask).as_ref()
    }

    /// `former` is the same resource with the same agent, if the cluster has it.
    fn check(&mut self, usage: &Usage, former: Option<&Usage>) -> Vec<Finding> {
        let Usage { agent, parameters } = usage;
        // No program operates the nodes' own watchdogs.
        if self.rigour == Rigour::Unchecked || former == Some(usage) || agent.kind == WATCHDOG_AGENT
        {
            return Vec::new();
        }
        let is_strict = self.rigour == Rigour::Strict;
        if is_strict && former.is_none() && agent.class == "systemd" {
            let units =
                self.units.get_or_insert_with(|| agents::of_class("systemd").unwrap_or_default());
            if let Some(finding) = absent_unit(agent, units) {
                return vec![finding];
            }
        }
        let absent = if is_strict { Severity::Error } else { Severity::Notice };
        let Some(metadata) = self.metadata(agent) else {
            return Vec::from_iter(former.is_none().then(|| not_installed(agent, absent)));
        };
        let check = ParameterCheck { agent, metadata };
        let error = |parameter, error: CannotCreate| Finding {
            severity: Severity::Error,
            parameter,
            text: error.to_string(),
        };
        let new = parameters
            .iter()
            .filter(|name| former.is_none_or(|former| !former.parameters.contains(*name)));
        let mut found = Vec::from_iter(new.filter_map(|name| {
            let finding = error(Some(name.clone()), check.known([name.as_str()]).err()?);
            // Some agents read parameters that they do not declare.
            let declared = metadata.parameters.iter().map(|parameter| &*parameter.name);
            let is_wrong = is_strict || misspelt(name, declared, 1).is_some();
            Some(if is_wrong {
                finding
            } else {
                Finding { severity: Severity::Warning, ..finding }
            })
        }));
        let mut missing = check.missing(|name| parameters.contains(name));
        if let Some(former) = former {
            let missed = check.missing(|name| former.parameters.contains(name));
            missing.retain(|name| !missed.contains(name));
        }
        if !missing.is_empty() {
            found.push(error(None, CannotCreate::Missing { agent: agent.to_string(), missing }));
        }
        found
    }
}

/// Each name of a unit has metadata, so only the list of units shows a mistake. It lacks the instances of templates.
fn absent_unit(agent: &AgentName, units: &[AgentName]) -> Option<Finding> {
    let name = agent.kind.trim_end_matches(".service");
    let names = || units.iter().map(|unit| unit.kind.as_str());
    if units.is_empty() || name.contains(['@', '.']) || names().any(|known| known == name) {
        return None;
    }
    let (severity, text) = match misspelt(name, names(), 1) {
        Some(meant) => {
            (Severity::Error, format!("unknown unit '{name}': did you mean systemd:{meant}?"))
        }
        None => (Severity::Warning, format!("this machine has no unit '{name}'")),
    };
    Some(Finding { severity, parameter: None, text })
}

fn not_installed(agent: &AgentName, absent: Severity) -> Finding {
    let installed = agents::of_class(&agent.class).unwrap_or_default();
    let (name, names) =
        (agent.to_string(), Vec::from_iter(installed.iter().map(AgentName::to_string)));
    let (severity, text) = match misspelt(&name, names.iter().map(String::as_str), 1) {
        Some(same) if same == name => (absent, format!("{name} gives no metadata on this machine")),
        Some(meant) => (Severity::Error, format!("unknown agent '{name}': did you mean {meant}?")),
        None if absent == Severity::Error => {
            let hint = "If it is only installed on other machines, add --unchecked.";
            (absent, format!("{}\n  {hint}", agents::unknown(&name, &installed)))
        }
        None => (absent, format!("{name} is not installed on this machine, so it was not checked")),
    };
    Finding { severity, parameter: None, text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_unit_is_an_error_and_an_absent_one_a_warning() {
        let unit = |name: &str| format!("systemd:{name}").parse::<AgentName>().unwrap();
        let severity = |name| absent_unit(&unit(name), &[unit("redis")]).map(|it| it.severity);
        assert_eq!(
            ["reddis", "mail"].map(severity),
            [Severity::Error, Severity::Warning].map(Some)
        );
        assert_eq!(["redis", "redis.service", "redis@2"].map(severity), [None; 3]);
    }
}
