//! Finds settings that do not fit into an agent's environment.
//!
//! Linux refuses to run a program with such an environment. Every action would fail, and a failed stop gets its node
//! fenced.

use lockstep_engine::parse::{Document, ElementId};

use crate::edit::{self, nvpairs, update};
use crate::support::Missing;

/// Linux's limit for the bytes of one variable (`MAX_ARG_STRLEN`).
const MAX_VARIABLE: usize = 128 << 10;
/// Linux's limit for all variables with the default size of the stack, less room for those that the executor adds.
const MAX_ENVIRONMENT: usize = (2 << 20) - (64 << 10);

/// Each kind of set whose pairs an agent gets, with the prefix of their variables.
const PREFIXES: [(&str, &str); 2] =
    [("instance_attributes", "OCF_RESKEY_"), ("meta_attributes", "OCF_RESKEY_CRM_meta_")];

/// The sections whose pairs agents get.
const SECTIONS: [&str; 4] = ["resources", "rsc_defaults", "op_defaults", "alerts"];

/// Each value that is too long, and each resource whose values are too long together.
pub(super) fn errors(cib: &Document) -> Vec<Missing> {
    let sections = SECTIONS.into_iter().filter_map(|name| edit::section(cib, name));
    let error = |e| {
        let text = if cib.name(e) == "primitive" {
            let (id, bytes) = (cib.id(e)?, environment_bytes(cib, e));
            (bytes > MAX_ENVIRONMENT).then(|| {
                format!("the settings of '{id}' take {bytes} bytes, but an agent gets at most {MAX_ENVIRONMENT}")
            })
        } else {
            let bytes = variable_bytes(cib, e).filter(|bytes| *bytes > MAX_VARIABLE)?;
            let (name, _) = nvpairs::name_and_value(cib, e)?;
            let owner = cib.id(cib.parent(cib.parent(e)?)?).map(|id| format!(" of '{id}'"));
            Some(format!(
                "{name}{} takes {bytes} bytes with its name, but an agent gets at most {MAX_VARIABLE} in one variable",
                owner.unwrap_or_default()
            ))
        };
        let text = text? + ": keep the data in a file on the nodes";
        Some(Missing { place: cib.nearest_position(e), text, is_harmful: fails_everywhere(cib, e) })
    };
    sections.flat_map(|section| cib.descendants(section)).filter_map(error).collect()
}

/// Whether Pacemaker could not pass a setting either. It only gives an environment to OCF agents and alerts.
fn fails_everywhere(cib: &Document, setting: ElementId) -> bool {
    let mut around = std::iter::successors(Some(setting), |e| cib.parent(*e));
    around.find_map(|e| update::agent(cib, e)).is_none_or(|agent| agent.class == "ocf")
}

/// The bytes of `NAME=VALUE` with its terminator; `None` unless an agent gets this pair.
fn variable_bytes(cib: &Document, pair: ElementId) -> Option<usize> {
    let set = cib.name(cib.parent(pair)?);
    let (_, prefix) = PREFIXES.into_iter().find(|(kind, _)| *kind == set)?;
    let (name, value) = nvpairs::name_and_value(cib, pair)?;
    Some(prefix.len() + name.len() + value.len() + "=\0".len())
}

/// The bytes of a primitive's variables, with those of its template, and of the resources around it.
fn environment_bytes(cib: &Document, primitive: ElementId) -> usize {
    let holders = edit::with_parents(cib, primitive).chain(update::template(cib, primitive));
    let sets = holders
        .flat_map(|e| PREFIXES.into_iter().flat_map(move |(kind, _)| cib.children_named(e, kind)));
    sets.flat_map(|set| cib.children(set)).filter_map(|pair| variable_bytes(cib, pair)).sum()
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    /// The errors about a configuration, in which `PAIRS` stands for values of these lengths.
    fn errors_in(configuration: &str, lengths: &[usize]) -> Vec<String> {
        let pair = |(at, length): (usize, &usize)| {
            format!("<nvpair id='p{at}' name='p{at}' value='{}'/>", "x".repeat(*length))
        };
        let pairs = String::from_iter(lengths.iter().enumerate().map(pair));
        let text = format!(
            "<cib><configuration>{}</configuration></cib>",
            configuration.replace("PAIRS", &pairs)
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        errors(&cib).into_iter().map(|note| note.text).collect()
    }

    const OWN: &str = "<resources><primitive id='db'><instance_attributes>PAIRS</instance_attributes></primitive></resources>";
    const INHERITED: &str = "<resources><group id='g'><meta_attributes>PAIRS</meta_attributes><primitive id='db'/></group></resources>";
    const OF_TEMPLATE: &str =
        "<resources><template id='t'><instance_attributes>PAIRS</instance_attributes></template>
        <primitive id='db' template='t'/></resources>";
    const OF_OPERATION: &str = "<resources><primitive id='db'><operations><op id='stop'>
        <instance_attributes>PAIRS</instance_attributes></op></operations></primitive></resources>";
    const DEFAULT: &str = "<rsc_defaults><meta_attributes>PAIRS</meta_attributes></rsc_defaults>";

    #[test]
    fn the_limit_of_a_value_is_that_of_linux() {
        let longest = MAX_VARIABLE - "OCF_RESKEY_p0=\0".len();
        assert_eq!(errors_in(OWN, &[longest]), [""; 0]);
        assert!(errors_in(OWN, &[longest + 1])[0].starts_with("p0 of 'db' takes 131073 bytes"));
    }

    #[test]
    fn a_long_value_is_found_wherever_an_agent_gets_it_from() {
        for configuration in [INHERITED, OF_TEMPLATE, OF_OPERATION, DEFAULT] {
            assert_eq!(errors_in(configuration, &[140_000]).len(), 1, "{configuration}");
        }
    }

    #[test]
    fn the_values_of_a_resource_have_a_limit_together() {
        for configuration in [OWN, INHERITED, OF_TEMPLATE] {
            assert_eq!(errors_in(configuration, &[100_000; 20]), [""; 0]);
            assert!(
                errors_in(configuration, &[100_000; 21])[0].starts_with("the settings of 'db'")
            );
        }
    }
}
