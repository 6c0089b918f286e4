//! Compares a service before and after a change, and finds the words for the difference.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::{self, some_of};
use lockstep_model::cluster::view::Role;

use crate::analysis::drill::play::Aftermath;
use crate::analysis::drill::services::{Service, Services};
use crate::analysis::drill::{duration_text, listed};
use crate::api::types::Consequence;

type Nodes = BTreeSet<String>;

/// What happens to a service. The worst fates sort first.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fate {
    keeps_role: bool,
    /// The nodes that have to be fenced before it works again.
    awaits: Nodes,
    left: Nodes,
    entered: Nodes,
    restarted: Nodes,
    promoted: Nodes,
    demoted: Nodes,
    /// Where it is demoted, and then promoted.
    promoted_again: Nodes,
    migrates: bool,
}

impl Fate {
    /// The services to which something happens, in the order of the configuration.
    pub(super) fn all<'s>(now: &'s Services, end: &'s Aftermath) -> Vec<(&'s str, Self)> {
        let added = end.services.iter().filter(|service| now.named(&service.name).is_none());
        let names = now.iter().chain(added).map(|service| service.name.as_str());
        let fates = names.map(|name| (name, Self::of(name, now, end)));
        fates.filter(|(_, fate)| !fate.only_waits() || !fate.awaits.is_empty()).collect()
    }

    fn of(name: &str, now: &Services, end: &Aftermath) -> Self {
        let (was, is) = (now.named(name), end.services.named(name));
        let [ran, runs] = [was, is].map(|service| nodes(service, Role::Started));
        let [led, leads] = [was, is].map(|service| nodes(service, Role::Promoted));
        let tasks = |task| end.nodes_of(name, task);
        let migrates = !tasks("migrate_from").is_empty() && tasks("start").is_empty();
        // A stop follows each migration, and finds nothing to do.
        let restarted = if migrates { Nodes::new() } else { &(&ran & &runs) & &tasks("stop") };
        let awaits = end.blockade.as_ref().filter(|it| role(it.released.named(name)) > role(is));
        Self {
            keeps_role: role(is) >= role(was) && awaits.is_none(),
            awaits: awaits.map(|blockade| blockade.unfenced.clone()).unwrap_or_default(),
            left: &ran - &runs,
            entered: &runs - &ran,
            promoted: &leads - &led,
            demoted: &(&led - &leads) & &runs,
            promoted_again: &(&(&led & &leads) & &tasks("demote")) - &restarted,
            restarted,
            migrates,
        }
    }

    /// Whether no action concerns the service.
    pub(super) fn only_waits(&self) -> bool {
        let Self { keeps_role, awaits, .. } = self.clone();
        *self == Self { keeps_role, awaits, ..Self::default() }
    }

    fn interrupts(&self) -> bool {
        let is_stopped = !self.left.is_empty() && !self.migrates;
        is_stopped
            || [&self.restarted, &self.demoted, &self.promoted_again]
                .iter()
                .any(|it| !it.is_empty())
    }

    /// `anyway` says that the services have this fate without the change, too.
    pub(super) fn into_consequence(
        self,
        services: Vec<String>,
        anyway: bool,
        now: &Services,
        end: &Aftermath,
    ) -> Consequence {
        let longest = |ms: &dyn Fn(&str) -> u64| {
            services.iter().map(|name| ms(name)).max().filter(|ms| *ms > 0).map(duration_text)
        };
        let down = longest(&|name| end.services.named(name).map_or(0, |service| service.down_ms));
        let outage = down.filter(|_| self.keeps_role).map(|time| format!("away for about {time}"));
        let migration = longest(&|name| end.migration_ms(name)).filter(|_| self.migrates);
        let until = (!self.awaits.is_empty()).then(|| {
            let verb = if self.awaits.len() == 1 { "is" } else { "are" };
            format!("{} {verb} fenced", names(&self.awaits))
        });
        let subjects = subjects(&services, now, &end.services);
        let ending = if subjects.len() == 1 { "s" } else { "" };
        let down = (!self.keeps_role).then(|| match &until {
            Some(until) => format!("stay{ending} down until {until}"),
            None => format!("stay{ending} down"),
        });
        let remarks = [
            down.or_else(|| outage.clone()),
            migration.map(|time| format!("in about {time}")),
            anyway.then(|| "also without this change".to_owned()),
        ];
        Consequence {
            subject: some_of(&subjects),
            what: self.words(ending),
            remark: Vec::from_iter(remarks.into_iter().flatten()).join("; "),
            stays_down: !self.keeps_role,
            interrupts: self.interrupts(),
            services,
            outage,
            until,
            anyway,
        }
    }

    /// `ending` is that of a verb in the present tense.
    fn words(&self, ending: &str) -> String {
        let on = |what: &str, nodes: &Nodes| {
            (!nodes.is_empty()).then(|| format!("{what} on {}", names(nodes)))
        };
        let (restarts, migrates) = (format!("restart{ending}"), format!("migrate{ending} live"));
        let place = if self.left.is_empty() || self.entered.is_empty() {
            on(&format!("stop{ending}"), &self.left)
                .or_else(|| on(&format!("start{ending}"), &self.entered))
                .or_else(|| self.migrates.then(|| format!("{migrates}, there and back")))
        } else {
            let how = if self.migrates { &migrates } else { &restarts };
            Some(format!("{how}, {} → {}", names(&self.left), names(&self.entered)))
        };
        let parts = [
            place,
            on(&restarts, &self.restarted),
            on("promoted", &self.promoted),
            on("demoted", &self.demoted),
            on("promoted again", &self.promoted_again),
        ];
        let parts = parts.into_iter().flatten();
        parts.reduce(|all, next| format!("{all}, {next}")).unwrap_or(format!("wait{ending}"))
    }
}

/// The assumptions that no service ends on a node that it only has with `other` timing.
pub(super) fn other_places(end: &Aftermath, other: &Aftermath) -> Vec<String> {
    let mut alike: BTreeMap<Nodes, Vec<&String>> = BTreeMap::new();
    for service in other.services.iter() {
        let expected = nodes(end.services.named(&service.name), Role::Started);
        let further = &nodes(Some(service), Role::Started) - &expected;
        if !further.is_empty() {
            alike.entry(further).or_default().push(&service.name);
        }
    }
    let words = |(nodes, services)| {
        format!("timing does not put {} on {}", listed(services), names(&nodes))
    };
    alike.into_iter().map(words).collect()
}

fn role(service: Option<&Service>) -> Role {
    service.map_or(Role::Stopped, Service::role)
}

fn nodes(service: Option<&Service>, least: Role) -> Nodes {
    let instances = service.into_iter().flat_map(|service| &service.instances);
    instances.filter(|(_, role)| **role >= least).map(|((node, _), _)| node.clone()).collect()
}

fn names(nodes: &Nodes) -> String {
    // A cluster of the usual size is named in full.
    if nodes.len() > 16 { listed(nodes) } else { text::listed(&Vec::from_iter(nodes.clone())) }
}

/// The names of services, with that of a group in place of all its members.
fn subjects(services: &[String], now: &Services, then: &Services) -> Vec<String> {
    let chosen: BTreeSet<&String> = services.iter().collect();
    let all = || now.iter().chain(then.iter());
    let others = all().filter(|service| !chosen.contains(&service.name));
    let split: BTreeSet<&String> = others.filter_map(|service| service.group.as_ref()).collect();
    let subject = |name: &String| {
        let group = now.named(name).or(then.named(name)).and_then(|service| service.group.as_ref());
        match group.filter(|group| services.len() > 1 && !split.contains(group)) {
            Some(group) => format!("group {group}"),
            None => name.clone(),
        }
    };
    let mut subjects = Vec::from_iter(services.iter().map(subject));
    subjects.dedup();
    subjects
}
