//! Describes the interventions of operators: settings that keep the cluster from running a resource as usual.

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, nvpairs};

use super::treatment::Treatment;

/// Whether an option with this value is an intervention.
pub(super) fn intervenes(option: &str, value: &str) -> bool {
    match option {
        "maintenance" | "maintenance-mode" | "stop-all-resources" => edit::is_true(value),
        "is-managed" => !edit::is_true(value),
        "target-role" => matches!(Role::parse(value), Some(Role::Stopped | Role::Unpromoted)),
        _ => false,
    }
}

/// An intervention in words, with the command that ends it. `None` for any other element.
pub(super) fn describe(cib: &Document, e: ElementId) -> Option<String> {
    let (what, command) = match (Treatment::of(cib, e), cib.name(e)) {
        (Treatment::Foreign, _) => return None,
        (Treatment::Intervention, "rsc_location") => {
            let id = cib.attr(e, "rsc")?;
            (format!("{id} is moved or banned"), format!("resource clear {id}"))
        }
        (_, "nvpair") => describe_option(cib, e)?,
        _ => return None,
    };
    Some(format!("{what} (`lockstep {command}` ends that)"))
}

fn describe_option(cib: &Document, pair: ElementId) -> Option<(String, String)> {
    let (name, value) = nvpairs::name_and_value(cib, pair).filter(|it| intervenes(it.0, it.1))?;
    let set = cib.parent(pair)?;
    let owner = cib.parent(set)?;
    Some(match (cib.name(owner), cib.name(set)) {
        ("crm_config", _) => (format!("{name} is {value}"), format!("option unset {name}")),
        ("rsc_defaults", _) => {
            (format!("the default of {name} is {value}"), format!("resource defaults {name}="))
        }
        (_, "meta_attributes") if edit::is_resource(cib, owner) => {
            let id = cib.id(owner)?;
            let command = match name {
                "target-role" => format!("resource enable {id}"),
                "is-managed" => format!("resource manage {id}"),
                _ => format!("resource update {id} --option {name}="),
            };
            (format!("{id} has {name}={value}"), command)
        }
        _ => return None,
    })
}
