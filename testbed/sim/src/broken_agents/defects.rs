//! The ways in which an agent can be broken.

use std::collections::BTreeSet;

use lockstep_consensus::random::Random;
use lockstep_model::orders::{Operation, Outcome, ResultCode, Status};

use super::super::cib::{Configuration, MISSPELT, Shape};
use super::super::script::Choices;
use super::super::world::{MachineId, World};

/// The calls of an agent that are broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Calls {
    Probe,
    Start,
    Stop,
    Monitor,
    Promote,
    Demote,
    NotifyBefore,
    NotifyAfter,
    MigrateTo,
    MigrateFrom,
    Reload,
    /// The service hangs, or its storage does.
    All,
}

const CALLS: &[Calls] = {
    use Calls::*;
    &[
        Probe,
        Start,
        Stop,
        Monitor,
        Promote,
        Demote,
        NotifyBefore,
        NotifyAfter,
        MigrateTo,
        MigrateFrom,
        Reload,
        All,
        All,
    ]
};

/// What a broken call does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Behaviour {
    Fails(ResultCode),
    TimesOut,
    /// It succeeds shortly before its timeout.
    IsSlow,
    /// It cannot be killed, and does its work this many microseconds after its timeout.
    Survives(u64),
}

/// The exit codes are a soft, a hard and a fatal error. None of them says that a service is not running.
const BEHAVIOURS: &[Behaviour] = &[
    Behaviour::Fails(ResultCode::UNKNOWN_ERROR),
    Behaviour::Fails(ResultCode::UNKNOWN_ERROR),
    Behaviour::Fails(ResultCode::INSUFFICIENT_PRIVILEGES),
    Behaviour::Fails(ResultCode::NOT_CONFIGURED),
    Behaviour::TimesOut,
    Behaviour::TimesOut,
    Behaviour::IsSlow,
    Behaviour::Survives(2_000_000),
    Behaviour::Survives(9_000_000),
    Behaviour::Survives(3_600_000_000),
];

/// The broken agent of one resource.
#[derive(Clone, Debug)]
pub(super) struct Defect {
    /// The id of the top-level resource.
    pub(super) resource: String,
    pub(super) primitive: String,
    pub(super) calls: Calls,
    behaviour: Behaviour,
    /// Whether a call that fails has done its work.
    has_effect: bool,
    /// Empty until it breaks.
    pub(super) machines: BTreeSet<MachineId>,
}

/// When the effect of a run comes, if at all, and when it ends, in microseconds. Without an outcome it is honest.
pub(crate) type Course = (Option<u64>, u64, Option<Outcome>);

impl Calls {
    fn include(self, operation: &Operation) -> bool {
        let is_after = operation.parameter("CRM_meta_notify_type") == Some("post");
        let call = match operation.task.as_str() {
            "monitor" if operation.interval_ms == 0 => Self::Probe,
            "monitor" => Self::Monitor,
            "start" => Self::Start,
            "stop" => Self::Stop,
            "promote" => Self::Promote,
            "demote" => Self::Demote,
            "notify" if is_after => Self::NotifyAfter,
            "notify" => Self::NotifyBefore,
            "migrate_to" => Self::MigrateTo,
            "migrate_from" => Self::MigrateFrom,
            "reload" | "reload-agent" => Self::Reload,
            _ => Self::All,
        };
        self == call || self == Self::All
    }

    /// Greatest number of these calls on one machine during one recovery: demote, stop, start and promote, each with two
    /// notifications, and a probe and a monitor.
    fn per_recovery(self) -> u64 {
        match self {
            Self::All => 14,
            Self::NotifyBefore | Self::NotifyAfter => 4,
            _ => 1,
        }
    }

    fn is_migration(self) -> bool {
        matches!(self, Self::MigrateTo | Self::MigrateFrom)
    }

    fn needs_promotable(self) -> bool {
        matches!(
            self,
            Self::Promote | Self::Demote | Self::NotifyBefore | Self::NotifyAfter | Self::Reload
        )
    }
}

impl Defect {
    /// Draws a defect of a resource that gets such calls. Adds that resource, if the configuration has none.
    pub(super) fn draw(
        random: &mut Random,
        configuration: &mut Configuration,
        choices: &mut Choices,
    ) -> Self {
        let calls = *random.pick(CALLS).expect("there are calls");
        let calls = choices.variant("defect_calls", calls, CALLS);
        let is_promotable = calls.needs_promotable()
            || !calls.is_migration() && choices.setting("defect_promotable", random.per_mille(300));
        let fits = |shape| match shape {
            _ if calls.is_migration() => shape == Shape::Primitive,
            Shape::Promotable(_) => true,
            _ => !is_promotable,
        };
        let fitting = |configuration: &Configuration| {
            let all = configuration.resources.iter().filter(|it| fits(it.shape));
            let watched = all.filter(|it| {
                it.shape != Shape::Given || !configuration.watched_in(&it.id).is_empty()
            });
            Vec::from_iter(watched.map(|it| it.id.clone()))
        };
        if fitting(configuration).is_empty() {
            let instances = 2 + random.below(2) as usize;
            let shape = if is_promotable { Shape::Promotable(instances) } else { Shape::Primitive };
            let drawn = configuration.draw_shaped(shape, random);
            configuration.add_resource(
                choices.setting_if("defect_new_resource", drawn, |it| fits(it.shape)),
            );
        }
        let fitting = fitting(configuration);
        let ids = Vec::from_iter(fitting.iter().map(String::as_str));
        let id = choices.variant("defect_resource", *random.pick(&ids).expect("one fits"), &ids);
        let resource = configuration.resources.iter_mut().find(|it| it.id == id);
        let resource = resource.expect("it is one of them");
        resource.stopped = false;
        resource.can_migrate |= calls.is_migration();
        let (id, shape) = (resource.id.clone(), resource.shape);
        let primitive = match shape {
            Shape::Primitive => id.clone(),
            Shape::Given => random.pick(&configuration.watched_in(&id)).expect("it fits").clone(),
            Shape::Group(members) => {
                let drawn = random.below(members as u64) as usize;
                format!("{id}m{}", choices.setting_if("defect_member", drawn, |at| *at < members))
            }
            Shape::Clone(_) | Shape::Promotable(_) => format!("{id}i"),
        };
        let behaviour = *random.pick(BEHAVIOURS).expect("there are behaviours");
        Self {
            resource: id,
            primitive,
            calls,
            behaviour: choices.variant("defect_behaviour", behaviour, BEHAVIOURS),
            has_effect: choices.setting("defect_has_effect", random.per_mille(300)),
            machines: BTreeSet::new(),
        }
    }

    fn is_at(&self, machine: MachineId, resource: &str) -> bool {
        self.machines.contains(&machine) && resource.split(':').next() == Some(&self.primitive)
    }
}

impl World {
    fn defects(&self) -> impl Iterator<Item = &Defect> {
        self.broken_agents.iter().flat_map(|stage| &stage.defects)
    }

    /// The course of a run whose agent is broken or missing. A sound agent would need `takes_us`.
    pub(crate) fn play_broken(
        &mut self,
        machine: MachineId,
        operation: &Operation,
        takes_us: u64,
        timeout_us: u64,
    ) -> Option<Course> {
        if let Some(course) = self.play_ailing(machine, operation) {
            return Some(course);
        }
        let Some((wait_us, failure)) = self.wait_for_survivors(machine, operation) else {
            return self.play_defect(machine, operation, takes_us, timeout_us);
        };
        if wait_us + takes_us >= timeout_us {
            return Some((None, timeout_us, Some(failure)));
        }
        let course = self.play_defect(machine, operation, takes_us, timeout_us - wait_us);
        let (effect, ends_us, outcome) = course.unwrap_or((Some(takes_us / 2), takes_us, None));
        Some((effect.map(|at_us| wait_us + at_us), wait_us + ends_us, outcome))
    }

    fn play_defect(
        &mut self,
        machine: MachineId,
        operation: &Operation,
        takes_us: u64,
        timeout_us: u64,
    ) -> Option<Course> {
        if operation.agent.kind.starts_with(MISSPELT) {
            return Some((None, 1_000, Some(Outcome::not_installed("no such agent"))));
        }
        let defect = self
            .defects()
            .find(|one| one.is_at(machine, &operation.resource) && one.calls.include(operation))?;
        let effect = defect.has_effect.then_some(takes_us / 2);
        Some(match defect.behaviour {
            Behaviour::Fails(code) => {
                (effect, takes_us, Some(Outcome::new(code, Status::Done, "it is broken")))
            }
            Behaviour::TimesOut => (
                effect,
                timeout_us,
                Some(Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, "")),
            ),
            Behaviour::IsSlow => (Some(timeout_us * 8 / 10), timeout_us * 9 / 10, None),
            Behaviour::Survives(late_us) => {
                self.play_survivor(machine, operation, timeout_us + late_us, timeout_us)
            }
        })
    }

    /// Whether a service on a machine is of no use, although it runs: no monitor finds it well.
    pub(crate) fn is_useless(&self, machine: MachineId, primitive: &str) -> bool {
        // As in each call, the first defect decides.
        let defect = self.defects().find(|defect| {
            defect.is_at(machine, primitive) && matches!(defect.calls, Calls::Monitor | Calls::All)
        });
        defect.is_some_and(|defect| defect.behaviour != Behaviour::IsSlow)
    }

    /// For each machine with a defect: the number of calls during one recovery that may take their whole timeout.
    pub(crate) fn broken_calls(&self) -> impl Iterator<Item = u64> {
        self.defects()
            .flat_map(|defect| defect.machines.iter().map(|_| defect.calls.per_recovery()))
    }
}
