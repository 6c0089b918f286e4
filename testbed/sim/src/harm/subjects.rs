//! Improvements that only act in a certain cluster, or after a certain event. Each is compared alone, in a story of its
//! own, while all other improvements stay on.

use lockstep_consensus::random::Random;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::cluster::attributes;
use lockstep_model::edit::{self, nvpairs::Pairs};
use lockstep_model::orders::{Advice, AgentName};

use super::story::{Ailment, Trouble};
use super::switches::Improvements;
use crate::cib::{Configuration, PROVIDER, REDIS, Shape};
use crate::mode::{Setup, Size};
use crate::variants::Variant;
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    HeadStart,
    Outlets,
    UnhealthyNodes,
    Retirement,
    GivingWay,
    Moves,
    Completion,
    Retries,
    HandBack,
    Workers,
}

const SUBJECTS: [Subject; 10] = {
    use Subject::*;
    [
        HeadStart,
        Outlets,
        UnhealthyNodes,
        Retirement,
        GivingWay,
        Moves,
        Completion,
        Retries,
        HandBack,
        Workers,
    ]
};

/// The node with bad health.
const UNHEALTHY: &str = "n1";

impl Subject {
    pub(super) fn of(seed: u64) -> Self {
        SUBJECTS[(seed % SUBJECTS.len() as u64) as usize]
    }

    /// Its name in the manual.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::HeadStart => "the head start",
            Self::Outlets => "all outlets together",
            Self::UnhealthyNodes => "fencing from unhealthy nodes",
            Self::Retirement => "retirement",
            Self::GivingWay => "giving way to a replica",
            Self::Moves => "moves without bans",
            Self::Completion => "added monitors and timeouts",
            Self::Retries => "retries without a failure timeout",
            Self::HandBack => "looking after a maintenance",
            Self::Workers => "stopping workers",
        }
    }

    pub(super) fn setup(self) -> Setup {
        let size = if self == Self::HeadStart { Size::Halves } else { Size::Odd };
        Setup { size, ..Setup::default() }
    }

    /// Gives the first configuration what the improvement acts on.
    pub(super) fn prepare(
        self,
        improvements: Improvements,
        configuration: &mut Configuration,
        random: &mut Random,
    ) {
        let shape = match self {
            Self::HeadStart | Self::UnhealthyNodes | Self::Workers => return,
            Self::Outlets => {
                configuration.variant = Some(Variant::Levels);
                configuration.double_supplies = true;
                return;
            }
            Self::Retirement | Self::Moves | Self::Completion | Self::Retries | Self::HandBack => {
                Shape::Group(2)
            }
            Self::GivingWay => Shape::Promotable(2),
        };
        if !configuration.resources.iter().any(|resource| self.acts_on(resource.shape)) {
            let resource = configuration.draw_shaped(shape, random);
            configuration.add_resource(resource);
        }
        // The agent's name is the only switch.
        if (self, improvements) == (Self::GivingWay, Improvements::With) {
            configuration.stateful_agent = REDIS;
        }
    }

    fn acts_on(self, shape: Shape) -> bool {
        match self {
            Self::GivingWay => matches!(shape, Shape::Promotable(2..)),
            Self::Moves | Self::Completion | Self::Retries | Self::HandBack => {
                matches!(shape, Shape::Primitive | Shape::Group(_))
            }
            _ => matches!(shape, Shape::Group(_)),
        }
    }

    /// Edits the configuration of the settled cluster, with the switch that the manual names.
    pub(super) fn switch(self, improvements: Improvements, cib: &mut Document) {
        let is_off = improvements == Improvements::Without;
        match self {
            Self::HeadStart if is_off => {
                // Any unequal delay replaces the head start. This one is too short to decide anything.
                for device in elements(cib, "class", "stonith") {
                    Pairs::parameters(device).set(cib, "pcmk_delay_max", "1ms");
                }
            }
            Self::Outlets => {
                for device in elements(cib, "class", "stonith") {
                    cib.set_attr(device, "type", "fence_apc");
                }
                if let Some(levels) = edit::section(cib, "fencing-topology").filter(|_| !is_off) {
                    cib.remove(levels);
                }
            }
            Self::UnhealthyNodes => {
                edit::option::set(cib, "node-health-strategy", "migrate-on-red");
                attributes::set_permanent(cib, UNHEALTHY, "#health-cpu", Some("red"));
                for device in elements(cib, "class", "stonith").into_iter().filter(|_| is_off) {
                    let id = cib.id(device).unwrap_or_default().to_owned();
                    edit::constrain::locate(cib, &id, UNHEALTHY, "-INFINITY");
                }
            }
            Self::Retirement => {
                for stop in elements(cib, "name", "stop") {
                    cib.set_attr(stop, "timeout", "60s");
                }
            }
            Self::Completion => {
                let all = cib.descendants(cib.root()).filter(|it| cib.name(*it) == "operations");
                let of_services = all.filter(|it| {
                    cib.parent(*it).is_some_and(|it| cib.attr(it, "class") == Some("ocf"))
                });
                Vec::from_iter(of_services).into_iter().for_each(|it| cib.remove(it));
            }
            Self::Retries => {
                for option in elements(cib, "name", "failure-timeout") {
                    cib.remove(option);
                }
                edit::defaults::set(cib, "migration-threshold", "");
                edit::defaults::set(cib, "failure-timeout", if is_off { "0" } else { "" });
                edit::option::set(cib, "cluster-recheck-interval", "1min");
            }
            Self::HeadStart | Self::GivingWay | Self::Moves | Self::HandBack | Self::Workers => {}
        }
    }

    /// What the agents recommend. Agents that recommend nothing are the switch for their completion.
    pub(super) fn advice(self, improvements: Improvements, world: &World) -> Vec<Advice> {
        let advice = |kind: &str| Advice {
            agent: AgentName {
                class: "ocf".into(),
                provider: Some(PROVIDER.into()),
                kind: kind.into(),
            },
            interval_ms: Some(10_000),
            promoted_interval_ms: Some(9_000),
            timeouts_ms: [("stop".to_owned(), 60_000)].into(),
            unfences: false,
        };
        let is_given = (self, improvements) == (Self::Completion, Improvements::With);
        let kinds = ["Dummy", world.configuration.stateful_agent];
        kinds.into_iter().filter(|_| is_given).map(advice).collect()
    }

    /// The troubles with which its story begins.
    pub(super) fn troubles(self, random: &mut Random, world: &World) -> Vec<Trouble> {
        let configuration = &world.configuration;
        let fitting = configuration.resources.iter().filter(|it| self.acts_on(it.shape));
        let fitting = Vec::from_iter(fitting.map(|it| it.id.clone()));
        let resource = random.pick(&fitting).cloned().unwrap_or_default();
        let last = configuration.primitives_of(&resource).pop().unwrap_or_default();
        let voter = random.below(world.scenario.voters as u64) as usize;
        let has_power = random.per_mille(500);
        match self {
            Self::HeadStart if has_power => vec![Trouble::Split],
            Self::Outlets | Self::UnhealthyNodes if has_power => vec![Trouble::Silence(voter)],
            Self::HeadStart | Self::Outlets | Self::UnhealthyNodes => {
                vec![Trouble::PowerCut(voter)]
            }
            Self::Retirement => {
                vec![
                    Trouble::Service(last, Ailment::StopsSlowly, None),
                    Trouble::Deletion(resource),
                ]
            }
            Self::Completion if has_power => {
                vec![Trouble::Service(last, Ailment::StopsSlowly, None), Trouble::Move(resource)]
            }
            Self::Workers => vec![Trouble::Minority(voter)],
            Self::HandBack if has_power => vec![Trouble::PowerCut(voter)],
            Self::GivingWay | Self::Completion | Self::HandBack => {
                vec![Trouble::Service(last, Ailment::Dies, None)]
            }
            Self::Retries => {
                let ailments = [Ailment::FailsToStart, Ailment::Dies];
                ailments.map(|it| Trouble::Service(last.clone(), it, None)).into()
            }
            Self::Moves => vec![Trouble::Move(resource)],
        }
    }
}

/// The elements with this attribute.
fn elements(cib: &Document, name: &str, value: &str) -> Vec<ElementId> {
    cib.descendants(cib.root()).filter(|it| cib.attr(*it, name) == Some(value)).collect()
}
