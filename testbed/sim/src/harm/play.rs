//! Plays a story once, and records what the clients of each service see.

use std::collections::BTreeMap;

use lockstep_consensus::random::Random;
use lockstep_daemon::host::config::Timers;
use lockstep_model::cluster::nodes::unsteady::UNSTEADY;
use lockstep_model::controller::Patience;

use super::conditions::running;
use super::story::{SECOND_US, Story};
use super::subjects::Subject;
use super::switches::{Improvements, Side};
use crate::cib::Configuration;
use crate::script::Choices;
use crate::world::{World, note};
use crate::{Finding, Profile, Simulation};

/// Time between two looks at the services, in microseconds.
const SAMPLE_US: u64 = 20_000;
/// Time that a run lasts after its story, in microseconds.
const AFTERMATH_US: u64 = 70 * SECOND_US;
/// Further time in which the cluster forgets failures and marks, in microseconds.
const EXPIRY_US: u64 = 310 * SECOND_US;
/// Time from a failure until its recovery has stopped what it has to: a monitor, a failing start, and some stops.
const RECOVERY_US: u64 = 25 * SECOND_US;

/// One run of a story.
pub(super) struct Trial {
    pub(super) story: Story,
    pub(super) services: BTreeMap<String, Record>,
    pub(super) fencings: u64,
    /// Its length, in microseconds.
    pub(super) end_us: u64,
}

/// What the clients of a primitive have seen.
#[derive(Default)]
pub(super) struct Record {
    serves: bool,
    pub(super) outage_us: u64,
    /// How often the cluster has stopped it while it served.
    pub(super) interruptions: u64,
    /// The times of those interruptions that were no part of a recovery, in seconds.
    pub(super) unprovoked_s: Vec<u64>,
}

/// A random cluster without faults of its own, and with the timers of bare metal or of a hypervisor.
fn world(simulation: &Simulation, side: Side, random: &mut Random) -> World {
    let calm = Simulation { profile: Some(Profile::Calm), ..simulation.clone() };
    let setup = side.subject.map(Subject::setup).unwrap_or_default();
    let mut world = World::new(&calm, setup, Choices::default());
    world.conditions().side = side;
    world.has_unnamed_workers = side.lacks(Subject::Workers);
    let timers =
        if random.per_mille(700) { Timers::with_node_lost_ms(5_000) } else { Timers::default() };
    world.scenario.node_lost_ms = timers.node_lost_ms;
    world.scenario.without_quorum =
        Patience { lost_ms: timers.quorum_lost_ms, stop_ms: timers.stop_ms };
    world.scenario.operations.clear();
    world.scenario.trouble_us = 2 * SECOND_US;
    let mut configuration = Configuration::new(random, world.configuration.nodes.clone(), false);
    configuration.stickiness = if random.per_mille(700) { 1 } else { 100 };
    for resource in &mut configuration.resources {
        resource.monitor_s *= 2;
        // As after `resource move`.
        if let Some(node) = random.pick(&configuration.nodes).cloned()
            && random.per_mille(300)
        {
            configuration.preferences.insert(resource.id.clone(), (node, 200));
        }
    }
    if let Some(subject) = side.subject {
        subject.prepare(side.improvements, &mut configuration, random);
    }
    world.configuration = configuration;
    world
}

/// Plays the story of a seed, for `end_us` or until the cluster has forgotten it. `None` if the cluster has no rest.
pub(super) fn play(
    simulation: &Simulation,
    side: Side,
    end_us: Option<u64>,
) -> Result<Option<Trial>, Finding> {
    let mut random = Random::new(simulation.seed ^ 0x00ba_d1de);
    let mut world = world(simulation, side, &mut random);
    world.run()?;
    if world.has_no_rest() {
        return Ok(None);
    }
    world.give_up_changes();
    let story = Story::draw(&mut random, &world, side.subject);
    note!(world, "{side:?}: {story}");
    world.switch(side, &story);
    let services = world.configuration.limits.keys().filter(|id| !story.deletes(id));
    let services = services.map(|id| (id.clone(), Record::default())).collect();
    let trial = Trial { story, services, fencings: 0, end_us: 0 };
    let mut player = Player { began_us: world.now, world, side, trial };
    player.play_until(end_us.unwrap_or(player.trial.story.length_us() + AFTERMATH_US))?;
    let remembers = |cib: String| cib.contains("fail-count-") || cib.contains(UNSTEADY);
    if end_us.is_none() && player.world.latest_cib().is_some_and(remembers) {
        player.play_until(player.trial.end_us + EXPIRY_US)?;
    }
    Ok(Some(Trial { fencings: player.world.summary.fencings, ..player.trial }))
}

struct Player {
    world: World,
    side: Side,
    began_us: u64,
    trial: Trial,
}

impl Player {
    fn play_until(&mut self, end_us: u64) -> Result<(), Finding> {
        while self.trial.end_us < end_us {
            let period = self.trial.end_us..self.trial.end_us + SAMPLE_US;
            self.trial.end_us = period.end;
            self.run_until(self.began_us + period.end)?;
            self.count_interruptions();
            for episode in &self.trial.story.episodes {
                if period.contains(&episode.from_us) {
                    self.world.begin_episode(&episode.trouble);
                }
                if episode.until_us.is_some_and(|until_us| period.contains(&until_us)) {
                    self.world.end_episode(&episode.trouble);
                }
            }
            self.world.follow_troubles();
            for (id, record) in &mut self.trial.services {
                record.serves = serves(&self.world, id);
                record.outage_us += if record.serves { 0 } else { SAMPLE_US };
            }
        }
        Ok(())
    }

    fn run_until(&mut self, until_us: u64) -> Result<(), Finding> {
        if self.side.general() == Improvements::Without {
            self.world.forgo_overtaking();
        }
        while self.world.now < until_us {
            let step = self.world.try_step();
            // The rules count on the improvements.
            if self.side.improvements == Improvements::With {
                step?;
            }
        }
        Ok(())
    }

    /// Troubles only act at the end of a period, so the cluster has caused each change within it.
    fn count_interruptions(&mut self) {
        let (needed_us, now) = (self.world.conditions().needed_recovery_us, self.world.now);
        let is_recovering = needed_us.is_some_and(|at_us| now - at_us < RECOVERY_US);
        for (id, record) in &mut self.trial.services {
            if record.serves && !serves(&self.world, id) {
                note!(self.world, "INTERRUPTED: {id}");
                record.interruptions += 1;
                record.unprovoked_s.extend((!is_recovering).then_some(now / SECOND_US));
            }
        }
    }
}

fn serves(world: &World, primitive: &str) -> bool {
    let needed = world.serving_role(primitive);
    let works = |at| world.conditions.as_ref().is_some_and(|it| it.works(at, primitive));
    running(world).any(|(at, id, role)| id == primitive && role >= needed && works(at))
}
