//! Lists the installed agents, prints their meta-data, and runs one.

use std::collections::BTreeSet;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_engine::config::{Attributes, Evaluation, Variant};
use lockstep_engine::value::exit_text;
use lockstep_model::orders::{AgentName, Operation};

use super::super::answer::Answer;
use super::super::given;
use super::{Failure, Outcome, read, resolved};
use crate::cli::shared::agents;
use crate::cli::shared::agents::Acted;
use crate::cli::shared::live::Live;

/// Agents called by hand get no longer.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// Supported standards
    #[arg(long)]
    list_standards: bool,
    /// All available OCF providers
    #[arg(long)]
    list_ocf_providers: bool,
    /// All agents available for the named standard and/or provider
    #[arg(long, value_name = "STD[:PROV]")]
    list_agents: Option<String>,
    /// All available providers for the named OCF agent
    #[arg(long, value_name = "AGENT")]
    list_ocf_alternatives: Option<String>,
    /// The metadata for the named class:provider:agent
    #[arg(long, value_name = "SPEC")]
    show_metadata: Option<String>,
    /// Have an agent check parameters: those of a resource, or those given with --option
    #[arg(long, value_name = "LEVEL", num_args = 0..=1, default_missing_value = "0", require_equals = true)]
    validate: Option<String>,
    /// The standard of the agent
    #[arg(long, value_name = "CLASS")]
    class: Option<String>,
    /// The agent
    #[arg(long, value_name = "AGENT")]
    agent: Option<String>,
    /// Its provider
    #[arg(long, value_name = "PROVIDER")]
    provider: Option<String>,
    /// A parameter
    #[arg(long, value_name = "NAME=VALUE")]
    option: Vec<String>,
    /// Bypass the cluster and check the state of a resource here
    #[arg(long, value_name = "LEVEL", num_args = 0..=1, default_missing_value = "0", require_equals = true)]
    force_check: Option<String>,
    /// Bypass the cluster and start a resource here
    #[arg(long)]
    force_start: bool,
    /// Bypass the cluster and stop a resource here
    #[arg(long)]
    force_stop: bool,
    /// Bypass the cluster and promote a resource here
    #[arg(long)]
    force_promote: bool,
    /// Bypass the cluster and demote a resource here
    #[arg(long)]
    force_demote: bool,
}

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.agents;
    if arguments.list_standards {
        Some(standards(answer))
    } else if arguments.list_ocf_providers {
        Some(providers(None, answer))
    } else if let Some(kind) = &arguments.list_ocf_alternatives {
        Some(providers(Some(kind), answer))
    } else if let Some(wanted) = &arguments.list_agents {
        Some(list(wanted, answer))
    } else if let Some(name) = &arguments.show_metadata {
        Some(metadata(name, answer))
    } else {
        arguments.action().map(|action| by_hand(all, action, answer))
    }
}

/// A call of an agent: the option's name, the agent's word for the action, and the level of
/// thoroughness.
type Action<'a> = (&'static str, &'static str, &'a str);

impl Args {
    /// Refuses combinations that mean nothing.
    pub(super) fn check(&self, has_resource: bool) -> Outcome {
        if self.class.is_none() && self.agent.is_none() && self.provider.is_none() {
            return Ok(());
        }
        let message = if has_resource {
            "--class, --agent, and --provider cannot be used with -r/--resource"
        } else if self.action().is_none() {
            "--class, --agent, and --provider can only be used with --validate and --force-*"
        } else {
            return Ok(());
        };
        Err(Failure::new(Exit::Usage, message))
    }

    fn action(&self) -> Option<Action<'_>> {
        if let Some(level) = &self.validate {
            return Some(("validate", "validate-all", level));
        }
        if let Some(level) = &self.force_check {
            return Some(("force-check", "monitor", level));
        }
        let all = [
            (self.force_start, ("force-start", "start", "0")),
            (self.force_stop, ("force-stop", "stop", "0")),
            (self.force_promote, ("force-promote", "promote", "0")),
            (self.force_demote, ("force-demote", "demote", "0")),
        ];
        all.into_iter().find(|(wanted, _)| *wanted).map(|(_, action)| action)
    }
}

/// Names, one a line; for programs each is an element within one with these attributes.
fn lines(
    found: &BTreeSet<String>,
    (within, each): (&str, &str),
    attributes: &[(&str, &str)],
    answer: &mut Answer,
) -> Outcome {
    let names = found.iter().map(|name| format!("{name}\n"));
    answer.tell(&names.collect::<String>(), |answer| {
        answer.within(within, attributes, |answer| {
            for name in found {
                answer.text(each, &[], name);
            }
        });
    })
}

fn standards(answer: &mut Answer) -> Outcome {
    let all = agents::installed(&agents::site()?)?;
    let classes: BTreeSet<&str> = all.iter().map(|agent| agent.class.as_str()).collect();
    let has = |class: &str| classes.contains(class);
    let shown = [
        ("ocf", true),
        ("service", has("lsb") || has("systemd")),
        ("lsb", has("lsb")),
        ("systemd", has("systemd")),
        ("stonith", true),
    ];
    let shown = shown.into_iter().filter(|(_, shown)| *shown);
    let shown: Vec<&str> = shown.map(|(class, _)| class).collect();
    let text: String = shown.iter().map(|class| format!("{class}\n")).collect();
    answer.names(&text, "standards", None, shown.into_iter())
}

/// Providers of OCF agents, or of one kind of them.
fn providers(kind: Option<&str>, answer: &mut Answer) -> Outcome {
    // Leave out agents that only simulate a service.
    let all = agents::of_class("ocf")?.into_iter();
    let all = all.filter(|agent| agent.provider.as_deref() != Some("lockstep"));
    let wanted = all.filter(|agent| kind.is_none_or(|kind| agent.kind == kind));
    let found: BTreeSet<String> = wanted.filter_map(|agent| agent.provider).collect();
    if !found.is_empty() {
        let mut attributes = vec![("standard", "ocf")];
        attributes.extend(kind.map(|kind| ("agent", kind)));
        lines(&found, ("providers", "provider"), &attributes, answer)
    } else {
        let of = kind.map_or_else(String::new, |kind| format!(" for {kind}"));
        Err(Failure::new(Exit::NoSuch, format!("No OCF providers found{of}")))
    }
}

fn list(wanted: &str, answer: &mut Answer) -> Outcome {
    let (class, provider) = match wanted.split_once(':') {
        Some((class, provider)) => (class, Some(provider)),
        None => (wanted, None),
    };
    let all = agents::of_class(class)?.into_iter();
    let found =
        all.filter(|agent| provider.is_none_or(|wanted| agent.provider.as_deref() == Some(wanted)));
    let kinds: BTreeSet<String> = found.map(|agent| agent.kind).collect();
    if !kinds.is_empty() {
        let mut attributes = vec![("standard", class)];
        attributes.extend(provider.map(|provider| ("provider", provider)));
        lines(&kinds, ("agents", "agent"), &attributes, answer)
    } else {
        let of = provider.map_or_else(String::new, |name| format!(" and provider '{name}'"));
        let message = format!("No agents found for standard '{class}'{of}");
        Err(Failure::new(Exit::Error, message))
    }
}

fn metadata(name: &str, answer: &mut Answer) -> Outcome {
    let unknown = |error| {
        let message = format!("'{name}' is not a valid agent specification: {error}");
        Failure::new(Exit::NoSuch, message)
    };
    let agent: AgentName = name.parse().map_err(unknown)?;
    let text = agents::description(&agent).map_err(|Failure { message, .. }| {
        let message = format!("Metadata query for {name} failed: {message}");
        Failure::new(Exit::NoSuch, message)
    })?;
    answer.document("metadata", &text)
}

/// Has an agent do something here, past the cluster.
fn by_hand(all: &super::Args, (action, task, level): Action<'_>, answer: &mut Answer) -> Outcome {
    let mut operation = operation(all, task)?;
    let settings = settings(level, all.common.verbose).into_iter();
    let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
    operation.parameters.extend(settings);
    let resource = all.agents.agent.is_none().then(|| operation.resource.clone());
    let agent = operation.agent.clone();
    let acted = agents::act(operation, PATIENCE).map_err(|error| match error.exit {
        Exit::NotInstalled if all.agents.agent.is_some() => {
            let message = format!("{agent} is not a known resource agent: {}", error.message);
            Failure::new(Exit::Usage, message)
        }
        _ => error,
    })?;
    let meaning = exit_text(acted.code);
    let of = resource.as_ref().map_or_else(String::new, |id| format!(" for {id}"));
    let mut text =
        format!("Operation {action}{of} ({agent}) returned {} ({meaning})\n", acted.code);
    if action != "validate" || all.common.verbose > 0 {
        text += &acted.stdout;
        text += &acted.stderr;
    }
    answer.tell(&text, |answer| xml(answer, action, &agent, resource.as_deref(), &acted))?;
    match Exit::of_agent(acted.code) {
        Exit::Ok => Ok(()),
        exit => {
            let message = format!("Error performing operation: {meaning}");
            Err(Failure::new(exit, message))
        }
    }
}

/// What the agent is told besides its parameters. Given twice, `--verbose` has it show each of its
/// steps.
fn settings(level: &str, verbose: u8) -> Vec<(&'static str, &str)> {
    let mut settings = Vec::new();
    if level != "0" {
        settings.push(("OCF_CHECK_LEVEL", level));
    }
    if verbose > 1 {
        settings.extend([("OCF_TRACE_RA", "1"), ("OCF_TRACE_FILE", "/dev/stderr")]);
    }
    settings
}

/// The agent that was named with its parameters, or that of a resource with what it is told.
fn operation(all: &super::Args, task: &str) -> Result<Operation, Failure> {
    if ["start", "stop", "promote", "demote"].contains(&task) {
        all.place.demand_all_rights()?;
    }
    let arguments = &all.agents;
    if let Some(kind) = &arguments.agent {
        let agent = AgentName {
            class: arguments.class.clone().unwrap_or_else(|| "ocf".to_owned()),
            provider: arguments.provider.clone(),
            kind: kind.clone(),
        };
        let mut operation = Operation::alone(agent, task);
        let parameters = given(&arguments.option, "--option ")?;
        operation.parameters.extend(parameters);
        return Ok(operation);
    }
    let (cib, id, now) = (all.place.store()?.cib()?, all.id()?, Live::now());
    let cluster = read(&cib, now)?;
    let mut resource = resolved(&cluster, id)?;
    // What a clone has is done with one of its instances.
    while let (Variant::Clone(_), Some(instance)) = (&resource.variant, resource.children.first()) {
        resource = &cluster.state.resources[*instance];
    }
    let Variant::Primitive(agent) = &resource.variant else {
        let message = format!("Cannot perform this action on '{id}': it has no agent of its own");
        return Err(Failure::new(Exit::Unimplemented, message));
    };
    let agent = AgentName {
        class: agent.class.to_string(),
        provider: agent.provider.as_ref().map(ToString::to_string),
        kind: agent.agent.to_string(),
    };
    let mut operation = Operation::alone(agent, task);
    id.clone_into(&mut operation.resource);
    let none: Option<&Attributes> = None;
    let told = resource.parameters_on(&mut Evaluation::new(&cib, now), none);
    let told = told.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    operation.parameters.extend(told);
    Ok(operation)
}

/// The answer to a program.
fn xml(
    answer: &mut Answer,
    action: &str,
    agent: &AgentName,
    resource: Option<&str>,
    acted: &Acted,
) {
    let (code, message) = (acted.code.to_string(), exit_text(acted.code));
    let mut attributes = vec![("action", action), ("class", &agent.class), ("type", &agent.kind)];
    attributes.extend(resource.map(|id| ("rsc", id)));
    attributes.extend(agent.provider.as_deref().map(|name| ("provider", name)));
    answer.within("resource-agent-action", &attributes, |answer| {
        answer.element("overrides", &[]);
        let done = [("execution_code", "0"), ("execution_message", "Done")];
        let status = [("code", code.as_str()), ("message", message)];
        answer.element("agent-status", &[status, done].concat());
        if !(acted.stdout.is_empty() && acted.stderr.is_empty()) {
            answer.within("command", &[("code", &code)], |answer| answer.written(acted));
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_shows_its_steps_to_who_asks_twice() {
        assert_eq!(settings("0", 1), []);
        let steps = [("OCF_TRACE_RA", "1"), ("OCF_TRACE_FILE", "/dev/stderr")];
        assert_eq!(settings("0", 2), steps);
        assert_eq!(settings("10", 0), [("OCF_CHECK_LEVEL", "10")]);
    }
}
