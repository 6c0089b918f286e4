//! Keeps a service that was left running from being started again under another name.
//!
//! A probe finds a renamed service, but only new resources are probed, and only on nodes that answer. So a change is
//! refused if no probe would show that a resource takes a service over. A resource may do that if it has the agent of
//! the service, and is new or gains one of its parameters.

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::Evaluation;
use lockstep_engine::parse::Document;
use lockstep_engine::state::digest::Digest;
use lockstep_engine::time::Timestamp;

use super::handed_back::has_unmanaged_setting;
use crate::cluster::cib::Cib;
use crate::cluster::cib::histories::started_by;
use crate::cluster::plan::policy::guarded;
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::Phase;
use crate::cluster::{Cluster, status};
use crate::edit;
use crate::orders::tenure::Services;

/// The services that a plan may be unable to stop, by node.
pub(in crate::cluster) struct LeftRunning {
    unreachable: Vec<(String, Services)>,
    /// Empty while everything is managed.
    reachable: Vec<(String, Services)>,
}

/// The primitives of a CIB, by the names under which they run.
struct Primitives {
    /// Those that are configured, or that bundles imply.
    configured: BTreeMap<String, Definition>,
    unmanaged: BTreeSet<String>,
}

struct Definition {
    agent: String,
    /// Its sets of parameters. Rules can give each node another one.
    variants: BTreeSet<Vec<(String, String)>>,
}

/// Something that a service has given up, and by which another resource may take it over.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Claim<'a> {
    /// Any new resource may be that service: only the agent knows which parameters identify one, and their defaults.
    Name,
    Parameter(&'a (String, String)),
    /// All parameters, by their digest. Only that is left in a history if an earlier change has replaced them.
    Digest(Cow<'a, str>),
}

/// A service, with its node and the other services there.
type Place<'a> = (&'a str, &'a str, &'a Services);

impl LeftRunning {
    pub(in crate::cluster) fn is_empty(&self) -> bool {
        self.unreachable.is_empty() && self.reachable.is_empty()
    }
}

impl Cluster {
    pub(super) fn left_running(&self) -> LeftRunning {
        let has_services = |(_, services): &(String, Services)| !services.is_empty();
        let unreachable =
            self.nodes.lives.keys().map(|node| (node.clone(), self.out_of_reach(node)));
        let may_be_unmanaged = has_unmanaged_setting(&self.cib);
        let answering = self
            .nodes
            .lives
            .keys()
            .filter(|node| may_be_unmanaged && self.nodes.can_answer(&self.cib, node));
        let reachable = answering.map(|node| (node.clone(), open_services(&self.cib, node)));
        LeftRunning {
            unreachable: unreachable.filter(has_services).collect(),
            reachable: reachable.filter(has_services).collect(),
        }
    }

    /// The services of a node that no probe reaches, unless each start waits for their end.
    fn out_of_reach(&self, node: &str) -> Services {
        match self.nodes.lives.get(node).map(|life| (&life.phase, &life.spared)) {
            Some((Phase::Parked(services), _)) => services.clone(),
            Some(_) if self.nodes.is_remote(node) => {
                let is_in_doubt =
                    !self.nodes.can_answer(&self.cib, node) && self.occupancy().accounts_for(node);
                if is_in_doubt { open_services(&self.cib, node) } else { Services::new() }
            }
            Some((Phase::Lost, spared)) => spared.services.clone(),
            Some((Phase::Up | Phase::Down | Phase::Fenced, _)) | None => Services::new(),
        }
    }
}

/// The services with an open history on a node. A monitor may miss one of them, because it asks with changed parameters.
fn open_services(cib: &Cib, node: &str) -> Services {
    let open = cib.open_histories(node).into_iter();
    let open = open.map(|(name, agent)| (name, started_by(agent)));
    open.filter(|(_, service)| !service.is_device()).collect()
}

/// Refuses the present configuration if a resource may take over a service, and no probe would show that.
pub(super) fn objection_to_new_names(
    cib: &Cib,
    left: &LeftRunning,
    before: &Document,
) -> Option<Refusal> {
    if left.is_empty() || !cib.is_fencing_enabled() {
        return None;
    }
    let resources = |cib| Some((cib, edit::section(cib, "resources")?));
    if resources(before).zip(resources(cib)).is_some_and(|(a, b)| edit::is_same(a, b)) {
        return None;
    }
    let now = Timestamp::utc(cib.time);
    let change = [&Primitives::of(before, now)?, &Primitives::of(cib, now)?];
    let [before, after] = change;
    let unreachable = given_up(cib, &left.unreachable, change, |_| true);
    let reachable = given_up(cib, &left.reachable, change, |it| before.unmanaged.contains(it));
    after.configured.iter().find_map(|(new, wanted)| {
        let earlier = before.get(new, &wanted.agent);
        let is_other = |(.., beside): &&Place<'_>| {
            beside.get(new).is_none_or(|own| own.agent.kind != wanted.agent)
        };
        let (node, old, _) = wanted.gained(earlier).into_iter().find_map(|claim| {
            let key = (wanted.agent.as_str(), claim);
            let unprobed = reachable.get(&key).filter(|_| earlier.is_some());
            unreachable.get(&key).into_iter().chain(unprobed).flatten().find(is_other).copied()
        })?;
        Some(Refusal::MayBeRenamed { node: node.into(), old: old.into(), new: new.clone() })
    })
}

/// What the chosen services run with and are no longer configured with, by their agents.
fn given_up<'a>(
    cib: &'a Cib,
    nodes: &'a [(String, Services)],
    [before, after]: [&'a Primitives; 2],
    is_chosen: impl Fn(&str) -> bool,
) -> BTreeMap<(&'a str, Claim<'a>), Vec<Place<'a>>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (node, services) in nodes {
        for (name, service) in services.iter().filter(|(name, _)| is_chosen(name)) {
            let agent = service.agent.kind.as_str();
            let earlier = before.get(name, agent).into_iter().flat_map(Definition::parameters);
            let parameters = service.parameters.iter().chain(earlier).map(Claim::Parameter);
            let digests = digests(cib, node, name).map(|it| Claim::Digest(it.into()));
            let kept = after.get(name, agent).map(|it| it.gained(None)).unwrap_or_default();
            let all = parameters.chain(digests).chain([Claim::Name]);
            for claim in all.filter(|claim| !kept.contains(claim)) {
                found.entry((agent, claim)).or_default().push((&**node, &**name, services));
            }
        }
    }
    found
}

fn digests<'c>(cib: &'c Cib, node: &str, resource: &str) -> impl Iterator<Item = &'c str> {
    let history = status::resource_history(cib, node, resource).into_iter();
    let entries = history.flat_map(|history| cib.children(history));
    entries.filter_map(|entry| cib.attr(entry, "op-digest"))
}

impl Definition {
    fn parameters(&self) -> impl Iterator<Item = &(String, String)> {
        self.variants.iter().flatten()
    }

    /// What a resource claims with this definition, and did not with its earlier one.
    fn gained(&self, earlier: Option<&Self>) -> Vec<Claim<'_>> {
        let known = BTreeSet::from_iter(earlier.into_iter().flat_map(Self::parameters));
        let gained = self.parameters().filter(|pair| !known.contains(pair));
        let mut claims = Vec::from_iter(gained.map(Claim::Parameter));
        for variant in self.variants.iter().filter(|it| it.iter().any(|pair| !known.contains(pair)))
        {
            let digest = Digest::of(variant.iter().map(|(name, value)| (name, value)));
            claims.push(Claim::Digest(digest.as_str().to_owned().into()));
        }
        claims.extend(earlier.is_none().then_some(Claim::Name));
        claims
    }
}

impl Primitives {
    /// `None` if the engine cannot read the CIB.
    fn of(cib: &Document, now: Timestamp) -> Option<Self> {
        let state = guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??.state;
        let mut evaluation = Evaluation::new(cib, now);
        let configured = state.resources.iter().filter(|it| !it.removed).filter_map(|resource| {
            let agent = resource.agent()?.agent.clone();
            let nodes = if resource.parameters.depends_on_node() {
                state.node_states.iter().map(|node| Some(&*node.attributes)).collect()
            } else {
                vec![None]
            };
            let variants = nodes.into_iter().map(|node| {
                let pairs = resource.parameters_on(&mut evaluation, node).into_iter();
                pairs.map(|(name, value)| (name.to_string(), value.to_string())).collect()
            });
            let definition = Definition { agent, variants: variants.collect() };
            Some((resource.printable_id().to_owned(), definition))
        });
        let unmanaged =
            state.resources.enumerate().filter(|(id, _)| !state.resource_states[*id].managed);
        Some(Self {
            configured: configured.collect(),
            unmanaged: unmanaged.map(|(_, it)| it.printable_id().to_owned()).collect(),
        })
    }

    fn get(&self, name: &str, agent: &str) -> Option<&Definition> {
        self.configured.get(name).filter(|it| it.agent == agent)
    }
}
