//! Prints digests of the parameters that an operation ran with. Programs that change a parameter
//! without a restart write these into the history.

use lockstep_base::exit::Exit;
use lockstep_engine::config::{Evaluation, Variant};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::state::digest::Digest;
use lockstep_model::cluster::status;

use super::super::answer::Answer;
use super::super::given;
use super::{Failure, Outcome, lists, no_such, read, resolved};
use crate::cli::shared::live::Live;

/// A digest, and the parameters that it is of.
struct Told {
    kind: &'static str,
    title: &'static str,
    parameters: Vec<(String, String)>,
}

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// Digests of the parameters with which the resource would run on --node
    #[arg(long)]
    digests: bool,
    /// With --digests: parameters instead of those of the configuration
    #[arg(value_name = "NAME=VALUE")]
    overrides: Vec<String>,
}

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.digests;
    match arguments.overrides.first() {
        Some(other) if !arguments.digests => {
            let message = format!("unexpected argument '{other}' found");
            Some(Err(Failure::new(Exit::Usage, message)))
        }
        _ => arguments.digests.then(|| tell(all, answer)),
    }
}

/// The entry of a history that says most about the present: an operation by which the resource came
/// to be as it is, the latest of those.
fn telling(cib: &Document, history: ElementId) -> Option<ElementId> {
    let number = |e, name| cib.attr(e, name).and_then(|text| text.parse::<i64>().ok());
    cib.children_named(history, "lrm_rsc_op").max_by_key(|e| {
        let task = cib.attr(*e, "operation").unwrap_or_default();
        let once = number(*e, "interval").unwrap_or(0) == 0;
        let effective = ["monitor", "start", "promote", "migrate_from"].contains(&task);
        let failed = cib.id(*e).is_some_and(|id| id.ends_with("_last_failure_0"));
        (once && effective, !once, !failed, number(*e, "call-id"))
    })
}

fn tell(all: &super::Args, answer: &mut Answer) -> Outcome {
    let id = all.id()?;
    let Some(node) = all.node.as_deref() else {
        let message = "Must supply a node with -N/--node";
        return Err(Failure::new(Exit::Usage, message));
    };
    let (cib, now) = (lists::cib(all)?, Live::now());
    let cluster = read(&cib, now)?;
    let state = &cluster.state;
    let resource = resolved(&cluster, id)?;
    if !matches!(resource.variant, Variant::Primitive(_)) {
        let message = "Error performing operation: Unimplemented";
        return Err(Failure::new(Exit::Unimplemented, message));
    }
    let mut nodes = state.nodes.enumerate();
    let on = nodes.find(|(_, known)| known.name == node).ok_or_else(no_such)?.0;
    let history = status::resource_history(&cib, node, &resource.config_id);
    let entry = history.and_then(|history| telling(&cib, history));
    let attr = |name| entry.and_then(|entry| cib.attr(entry, name));
    let task = attr("operation").unwrap_or("start");
    let mut interval = attr("interval").unwrap_or("0").to_owned();

    let node_attributes = Some(&*state.node_states[on].attributes);
    let own = resource.parameters_on(&mut Evaluation::new(&cib, now), node_attributes);
    let mut parameters: Vec<(String, String)> =
        own.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    for (name, value) in given(&all.digests.overrides, "")? {
        if name == "CRM_meta_interval" {
            interval.clone_from(&value);
        }
        parameters.retain(|(known, _)| *known != name);
        parameters.push((name, value));
    }
    parameters.retain(|(name, _)| !name.starts_with("CRM_meta_") || name == "CRM_meta_timeout");
    parameters.sort();
    let among = |list: &str, name: &str| list.split(' ').any(|one| one == name);
    let secret = attr("op-secure-params").unwrap_or("passwd password user");
    let mut told = vec![
        ("all", "all parameters", parameters.clone()),
        ("nonprivate", "non-private parameters", parameters.clone()),
    ];
    told[1].2.retain(|(name, _)| !among(secret, name) && name != "CRM_meta_timeout");
    if attr("op-restart-digest").is_some() {
        let needed = attr("op-force-restart").unwrap_or_default();
        parameters.retain(|(name, _)| among(needed, name));
        told.push(("nonreloadable", "non-reloadable parameters", parameters));
    }
    let told = told.into_iter().map(|(kind, title, parameters)| Told { kind, title, parameters });
    let told: Vec<(Told, Digest)> = told
        .map(|told| {
            let pairs = told.parameters.iter();
            let digest = Digest::of(pairs.map(|(name, value)| (name, value)));
            (told, digest)
        })
        .collect();
    let lines = told.iter().map(|(told, digest)| format!("{} ({})\n", digest.as_str(), told.title));
    answer.tell(&lines.collect::<String>(), |answer| {
        let interval = format!("{interval}ms");
        let attributes =
            [("resource", id), ("node", node), ("task", task), ("interval", &interval)];
        answer.within("digests", &attributes, |answer| {
            for (told, digest) in &told {
                let attributes = [("type", told.kind), ("hash", digest.as_str())];
                answer.within("digest", &attributes, |answer| {
                    let pairs = told.parameters.iter();
                    let pairs: Vec<_> = pairs.map(|(n, v)| (n.as_str(), v.as_str())).collect();
                    answer.element("parameters", &pairs);
                });
            }
        });
    })
}
