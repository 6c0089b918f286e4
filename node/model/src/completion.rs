//! Completes resources with the monitors, timeouts and options that their agents need, whichever tool has made them.
//!
//! The configuration stays as it is. Executors report their agents' [`Advice`], and the status section keeps it. The
//! engine reads it there, so plans, previews and explanations agree.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::advice::{ACTIONS, ADDED, OPTION, TIMEOUT, WORKER};
use lockstep_engine::config::{
    Config, Evaluation, OperationContext, Resource, Role, operation, operation_meta, resolve,
};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places::{self, ADVICE};
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::{DEFAULT_TIMEOUT_MS, interval, timeout_ms};

use crate::edit::create::{Cloning, role_name, single_actions};
use crate::edit::{self, update};
use crate::known_agents::Fact;
use crate::metadata::{Action, Metadata};
use crate::orders::advice::TIMED;
use crate::orders::{Advice, AgentName, fence_agents};

const PATH: [&str; 2] = ["status", ADVICE];
const NOTIFY: &str = "notify";
const PROVIDES: &str = "provides";
const UNFENCES: &str = "unfences";

/// The attribute of a history that says whether an added monitor has ever found its service.
pub(crate) const FOUND: &str = "lockstep-found";

/// Advice for more agents than this replaces that of agents which are not in use.
const MAX_AGENTS: usize = 1_000;

/// The advice in an agent's meta-data.
pub fn advice(agent: AgentName, metadata: &Metadata) -> Advice {
    let is_device = agent.class == "stonith";
    // The cluster's options say how long a device may take, and each monitor would log in to it.
    let actions = if is_device { &[][..] } else { &metadata.actions };
    // Deeper checks need a check level, and are for the operator to add.
    let is_shallow = |it: &&Action| it.depth.as_deref().is_none_or(|depth| depth == "0");
    let monitors = || actions.iter().filter(|it| it.name == "monitor").filter(is_shallow);
    let interval_for = |roles: &[Option<&str>]| {
        let of_role = |role| monitors().filter(move |it| it.role.as_deref().map(role_name) == role);
        let all = roles.iter().flat_map(|role| of_role(*role));
        all.filter_map(|it| Some(interval(it.interval.as_deref()?).ms)).find(|ms| *ms > 0)
    };
    let mut timeouts_ms = BTreeMap::new();
    let all =
        single_actions(actions, Cloning::Promotable).chain(monitors().map(|it| ("monitor", it)));
    for (name, action) in all {
        let ms = timeout_ms(action.timeout.as_deref());
        if ms > DEFAULT_TIMEOUT_MS {
            let longest = timeouts_ms.entry(name.to_owned()).or_default();
            *longest = ms.unsigned_abs().max(*longest);
        }
    }
    Advice {
        agent,
        interval_ms: interval_for(&[None, Some("Started"), Some("Unpromoted")]),
        promoted_interval_ms: interval_for(&[Some("Promoted"), None]),
        timeouts_ms,
        unfences: is_device && metadata.unfences(),
    }
}

/// The node from which the cluster has an agent's advice.
pub(crate) fn adviser<'c>(cib: &'c Document, agent: &AgentName) -> Option<&'c str> {
    cib.attr(entry(cib, agent)?, "node")
}

/// The timeout that an agent recommends for an action, in milliseconds, if that exceeds the default.
pub(crate) fn advised_timeout_ms(cib: &Document, agent: &AgentName, action: &str) -> Option<u64> {
    cib.attr(entry(cib, agent)?, &format!("{action}{TIMEOUT}"))?.parse().ok()
}

/// Whether the status section has this advice.
pub(crate) fn is_known(cib: &Document, advice: &Advice) -> bool {
    let given = BTreeMap::from_iter(advice.attributes());
    entry(cib, &advice.agent).is_some_and(|entry| {
        let times = cib.attrs(entry).filter(|(name, _)| !["agent", "node"].contains(name));
        BTreeMap::from_iter(
            times.filter_map(|(name, ms)| Some((name.to_owned(), ms.parse().ok()?))),
        ) == given
            && unfences(cib, &advice.agent) == advice.unfences
    })
}

/// Writes a node's advice to the status section, in place of earlier advice for that agent.
pub fn record(cib: &mut Document, node: &str, advice: &Advice) {
    entry(cib, &advice.agent).into_iter().for_each(|old| cib.remove(old));
    if entries(cib, ACTIONS).count() >= MAX_AGENTS {
        let used = BTreeSet::from_iter(primitives(cib).map(|(_, agent)| agent.to_string()));
        let unused = entries(cib, ACTIONS).filter(|(_, agent)| !used.contains(*agent));
        Vec::from_iter(unused.map(|(old, _)| old)).into_iter().for_each(|old| cib.remove(old));
    }
    let new = append(cib, ACTIONS, &advice.agent.to_string());
    cib.set_attr(new, "node", node);
    if advice.unfences {
        cib.set_attr(new, UNFENCES, "true");
    }
    advice.attributes().for_each(|(name, ms)| cib.set_attr(new, &name, &ms.to_string()));
}

/// Writes the options that agents need to the status section. Those of well-known agents are there before any probe.
pub fn add_options(cib: &mut Document) {
    let needed = BTreeMap::from_iter(lacking_options(cib));
    if entries(cib, OPTION).map(|(_, agent)| agent).eq(needed.keys()) {
        return;
    }
    let section = places::section_or_new(cib, &PATH);
    places::remove_children(cib, section, OPTION);
    for (agent, option) in needed {
        let new = append(cib, OPTION, &agent);
        cib.set_attr(new, "option", option);
    }
}

/// Whether a device unfences although its options do not say so.
pub(crate) fn adds_unfencing(cib: &Document) -> bool {
    lacking_options(cib).any(|(_, option)| option == PROVIDES)
}

/// The agents whose resources lack an option, each with that option.
fn lacking_options(cib: &Document) -> impl Iterator<Item = (String, &'static str)> {
    primitives(cib).filter_map(|(primitive, agent)| {
        let option = needed_option(cib, &agent)?;
        let mut owners = edit::with_parents(cib, primitive).chain(update::template(cib, primitive));
        owners
            .all(|it| edit::meta::get(cib, it, option).is_none())
            .then(|| (agent.to_string(), option))
    })
}

/// Whether an agent has said that a node needs its `on`.
fn unfences(cib: &Document, agent: &AgentName) -> bool {
    entry(cib, agent).is_some_and(|entry| cib.attr(entry, UNFENCES).is_some())
}

fn needed_option(cib: &Document, agent: &AgentName) -> Option<&'static str> {
    match agent.class.as_str() {
        "stonith" if fence_agents::controls_access(&agent.kind) || unfences(cib, agent) => {
            Some(PROVIDES)
        }
        "ocf" if Fact::NeedsNotifications.holds_for(&agent.kind) => Some(NOTIFY),
        _ => None,
    }
}

/// The services that their added monitors have not found yet, each with its node.
pub fn never_found(cib: &Document) -> impl Iterator<Item = (&str, &str)> {
    let states = places::node_states(cib).filter_map(|it| Some((it, cib.attr(it, "uname")?)));
    states.flat_map(move |(state, node)| {
        let is_missed = move |history: &ElementId| cib.attr(*history, FOUND) == Some("false");
        places::histories(cib, state)
            .filter(is_missed)
            .filter_map(move |it| Some((cib.id(it)?, node)))
    })
}

/// The nodes without a controller, as the leader has last named them.
pub(crate) fn workers(cib: &Document) -> BTreeSet<&str> {
    let all = places::section(cib, &PATH).into_iter().flat_map(|it| cib.children_named(it, WORKER));
    all.filter_map(|entry| cib.attr(entry, "node")).collect()
}

pub(crate) fn set_workers(cib: &mut Document, nodes: &BTreeSet<String>) {
    let section = places::section_or_new(cib, &PATH);
    places::remove_children(cib, section, WORKER);
    for node in nodes {
        let new = cib.append(section, WORKER);
        cib.set_attr(new, "node", node);
    }
}

/// What each resource gets beyond its configuration, in words.
pub fn additions(cib: &Document, now: Timestamp) -> BTreeMap<String, Vec<String>> {
    let mut bare = cib.clone();
    places::section(cib, &PATH).into_iter().for_each(|section| bare.remove(section));
    let (configured, mut completed) = (settings(&bare, now), settings(cib, now));
    completed.retain(|resource, all| {
        all.retain(|it| configured.get(resource).is_none_or(|own| !own.contains(it)));
        !all.is_empty()
    });
    completed
}

/// The settings of each primitive that advice can change, in words.
fn settings(cib: &Document, now: Timestamp) -> BTreeMap<String, Vec<String>> {
    let Ok((config, roster)) = resolve(cib, now) else { return BTreeMap::new() };
    let mut evaluation = Evaluation::new(cib, now);
    let mut all = BTreeMap::new();
    for resource in roster.resources.iter().filter(|it| it.agent().is_some()) {
        all.entry(resource.config_id.clone())
            .or_insert_with(|| settings_of(resource, &config, &mut evaluation));
    }
    all
}

fn settings_of(
    resource: &Resource,
    config: &Config,
    evaluation: &mut Evaluation<'_>,
) -> Vec<String> {
    let added = resource.operations.iter().filter(|it| it.get(ADDED).is_some()).map(|it| {
        let of = if it.role == Some(Role::Promoted) { " of the primary" } else { "" };
        format!("a monitor{of} every {} s", it.interval_ms / 1_000)
    });
    let can_get = |action: &&str| match *action {
        "promote" | "demote" => resource.promotable,
        "notify" => resource.meta.notify,
        "migrate_to" | "migrate_from" => resource.meta.allow_migrate,
        _ => true,
    };
    let timeouts = TIMED.into_iter().filter(can_get).filter_map(|action| {
        let entry = operation::find(resource, action, 0, false);
        let context = OperationContext { managed: true, node: None };
        let meta = operation_meta(evaluation, config, resource, action, 0, entry, context);
        (meta.timeout_ms > DEFAULT_TIMEOUT_MS)
            .then(|| format!("{} s for {action}", meta.timeout_ms / 1_000))
    });
    let options = [NOTIFY, PROVIDES].into_iter();
    let options = options.filter_map(|it| Some(format!("{it}={}", resource.meta_text.get(it)?)));
    added.chain(timeouts).chain(options).collect()
}

fn primitives(cib: &Document) -> impl Iterator<Item = (ElementId, AgentName)> {
    let all = edit::section(cib, "resources").into_iter().flat_map(|it| cib.descendants(it));
    all.filter(|it| cib.name(*it) == "primitive")
        .filter_map(|it| Some((it, update::agent(cib, it)?)))
}

/// The elements of one kind, each with its agent.
fn entries<'c>(cib: &'c Document, kind: &'c str) -> impl Iterator<Item = (ElementId, &'c str)> {
    let all = places::section(cib, &PATH).into_iter().flat_map(|it| cib.children_named(it, kind));
    all.filter_map(|entry| Some((entry, cib.attr(entry, "agent")?)))
}

fn entry(cib: &Document, agent: &AgentName) -> Option<ElementId> {
    let name = agent.to_string();
    entries(cib, ACTIONS).find(|(_, other)| *other == name).map(|(entry, _)| entry)
}

fn append(cib: &mut Document, kind: &str, agent: &str) -> ElementId {
    let section = places::section_or_new(cib, &PATH);
    let new = cib.append(section, kind);
    cib.set_attr(new, "agent", agent);
    new
}
