//! Keeps a service that was left running from being started again under another name.
//!
//! A probe finds a renamed service, but only new resources are probed, and only on nodes that answer. So a change is
//! refused if no probe would show that a resource takes a service over. A resource may do that if it has the agent of
//! the service, and is new or gains one of its parameters.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::Evaluation;
use lockstep_engine::parse::Document;
use lockstep_engine::state::digest::Digest;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use super::parked::started_by;
use crate::cluster::life::Phase;
use crate::cluster::plans::policy::guarded;
use crate::cluster::{Cluster, Refusal, status};
use crate::edit;
use crate::orders::Remains;
use crate::orders::tenure::Services;

#[cfg(test)]
mod tests;

/// The services that a plan may be unable to stop, by node.
pub(in crate::cluster) struct LeftRunning {
    unreachable: Vec<(String, Services)>,
    /// Empty while everything is managed.
    reachable: Vec<(String, Services)>,
}

/// The configured primitives before and after a change, by the names under which they run.
struct Change<'c> {
    cib: &'c Document,
    before: BTreeMap<String, Definition>,
    after: BTreeMap<String, Definition>,
}

struct Definition {
    agent: String,
    parameters: Parameters,
}

type Parameters = BTreeSet<(String, String)>;

impl LeftRunning {
    pub(in crate::cluster) fn is_empty(&self) -> bool {
        self.unreachable.is_empty() && self.reachable.is_empty()
    }
}

impl Cluster {
    pub(in crate::cluster) fn left_running(&self) -> LeftRunning {
        let has_services = |(_, services): &(String, Services)| !services.is_empty();
        let unreachable = self.lives.keys().map(|node| (node.clone(), self.out_of_reach(node)));
        let may_be_unmanaged = self.has_unmanaged_setting();
        let answering = self.lives.keys().filter(|node| may_be_unmanaged && self.can_answer(node));
        let reachable = answering.map(|node| (node.clone(), self.known_services(node)));
        LeftRunning {
            unreachable: unreachable.filter(has_services).collect(),
            reachable: reachable.filter(has_services).collect(),
        }
    }

    /// The services of a node that no probe reaches, unless each start waits for their end.
    fn out_of_reach(&self, node: &str) -> Services {
        match self.lives.get(node).map(|life| (&life.phase, &life.spared)) {
            Some((Phase::Parked(services), _)) => services.clone(),
            Some(_) if self.is_remote(node) => {
                let is_in_doubt = !self.can_answer(node) && self.accounts_for(node);
                let open = if is_in_doubt { self.open_histories(node) } else { Vec::new() };
                open.into_iter().map(|(name, agent)| (name, started_by(agent))).collect()
            }
            Some((Phase::Lost, spared)) => spared.services.clone(),
            Some((Phase::Up | Phase::Down | Phase::Fenced, _)) | None => Services::new(),
        }
    }

    /// Whether any setting could leave a service alone. That is quicker to see than the engine's state.
    fn has_unmanaged_setting(&self) -> bool {
        let cib = &self.cib;
        let configuration = cib.child(cib.root(), "configuration");
        configuration.into_iter().flat_map(|all| cib.descendants(all)).any(|pair| {
            let value = || cib.attr(pair, "value").and_then(boolean);
            match cib.attr(pair, "name") {
                Some("maintenance" | "maintenance-mode") => value() == Some(true),
                Some("is-managed") => value() == Some(false),
                _ => false,
            }
        })
    }

    /// Refuses the present configuration if a resource may take over a service, and no probe would show that.
    pub(in crate::cluster) fn objection_to_new_names(
        &self,
        left: &LeftRunning,
        before: &Document,
    ) -> Option<Refusal> {
        if left.is_empty() || !self.is_fencing_enabled() {
            return None;
        }
        let change = Change::of(before, &self.cib, Timestamp::utc(self.clock))?;
        let unreachable = change.successions(&left.unreachable);
        let unprobed = change.successions(&left.reachable).filter(|(node, old, new)| {
            change.before.contains_key(*new) && self.unmanaged_services(node).contains_key(*old)
        });
        let (node, old, new) = unreachable.chain(unprobed).next()?;
        let [node, old, new] = [node, old, new].map(str::to_owned);
        Some(Refusal::MayBeRenamed { node, old, new })
    }
}

impl<'c> Change<'c> {
    /// `None` if the resources are the same, or if the engine cannot read them.
    fn of(before: &Document, after: &'c Document, now: Timestamp) -> Option<Self> {
        let resources = |cib| Some((cib, edit::section(cib, "resources")?));
        if resources(before).zip(resources(after)).is_some_and(|(a, b)| edit::is_same(a, b)) {
            return None;
        }
        let mut change =
            Self { cib: after, before: primitives(before, now)?, after: primitives(after, now)? };
        change
            .before
            .retain(|name, old| change.after.get(name).is_none_or(|it| it.agent == old.agent));
        Some(change)
    }

    /// Each node with each of its services that another resource may take over, and that resource.
    fn successions<'a>(
        &'a self,
        nodes: &'a [(String, Services)],
    ) -> impl Iterator<Item = (&'a str, &'a str, &'a str)> {
        let changed = self.after.iter().filter(|(name, new)| {
            self.before.get(*name).is_none_or(|old| old.parameters != new.parameters)
        });
        changed.flat_map(move |(new, Definition { agent, .. })| {
            let others = nodes.iter().filter(move |(_, services)| {
                services.get(new).is_none_or(|own| own.agent.kind != *agent)
            });
            let all = others.flat_map(|(node, services)| services.iter().map(move |it| (node, it)));
            all.filter(move |(node, (old, service))| {
                service.agent.kind == *agent && self.hands_over(node, old, service, new)
            })
            .map(move |(node, (old, _))| (node.as_str(), old.as_str(), new.as_str()))
        })
    }

    /// Whether a resource gets something that described a service, and no longer does.
    fn hands_over(&self, node: &str, old: &str, service: &Remains, new: &str) -> bool {
        let kept = self.after.get(old).filter(|it| it.agent == service.agent.kind);
        let (earlier, wanted) = (self.before.get(new), &self.after[new].parameters);
        // Only the agent knows which parameters identify a service, and what their defaults are.
        if kept.is_none() && earlier.is_none() {
            return true;
        }
        let mut had = Parameters::from_iter(service.parameters.iter().cloned());
        had.extend(self.before.get(old).into_iter().flat_map(|it| it.parameters.clone()));
        if self.has_run_with(node, old, wanted) {
            had.extend(wanted.iter().cloned());
        }
        let lacks =
            |it: Option<&Definition>, pair| it.is_none_or(|it| !it.parameters.contains(pair));
        wanted.intersection(&had).any(|pair| lacks(earlier, pair) && lacks(kept, pair))
    }

    /// Whether a history shows exactly these parameters. An earlier change may have given others to its resource.
    fn has_run_with(&self, node: &str, resource: &str, parameters: &Parameters) -> bool {
        let digest = Digest::of(parameters.iter().map(|(name, value)| (name, value)));
        let history = status::resource_history(self.cib, node, resource).into_iter();
        let mut entries = history.flat_map(|history| self.cib.children(history));
        entries.any(|entry| self.cib.attr(entry, "op-digest") == Some(digest.as_str()))
    }
}

/// All configured primitives, also those that bundles imply.
fn primitives(cib: &Document, now: Timestamp) -> Option<BTreeMap<String, Definition>> {
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??;
    let mut evaluation = Evaluation::new(cib, now);
    let all = read.state.resources.iter().filter(|resource| !resource.removed);
    let definitions = all.filter_map(|resource| {
        let agent = resource.agent()?.agent.clone();
        let pairs = resource.parameters_on(&mut evaluation, None).into_iter();
        let parameters = pairs.map(|(name, value)| (name.to_string(), value.to_string())).collect();
        Some((resource.printable_id().to_owned(), Definition { agent, parameters }))
    });
    Some(definitions.collect())
}
