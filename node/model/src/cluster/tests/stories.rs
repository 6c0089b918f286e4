//! Plays what operators and faults can do to the node of a service, with real controllers, executors and engine.
//!
//! The exhaustive check of a life ends where the engine's input begins. These stories check that this input tells the
//! engine all that a life knows. The service never runs twice, and it is back in the end, with its node or
//! without it.

mod regressions;
mod setting;
mod stage;

use setting::{Host, Peculiarity, Service, Setting, Switch};
use stage::{Ending, Fate, Stage, Step};

use crate::controller::testing::loops::runs_on;
use crate::sample::Sample;

/// The times between two steps: none, within the plan that follows, and after it.
const PAUSES_MS: [u64; 6] = [0, 200, 600, 1_400, 5_000, 5_000];
const STEPS: usize = 8;

#[derive(Clone, Debug)]
struct Story {
    setting: Setting,
    /// Each with the pause after it.
    steps: Vec<(Step, u64)>,
}

struct Dice(blake3::OutputReader);

impl Dice {
    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        let mut bytes = [0; 2];
        self.0.fill(&mut bytes);
        items[usize::from(u16::from_le_bytes(bytes)) % items.len()]
    }
}

impl Story {
    fn of(seed: u64) -> Self {
        let mut dice = Dice(blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof());
        let setting = Setting::drawn(&mut dice);
        let steps = (0..STEPS).map(|_| (Step::drawn(&mut dice), dice.pick(&PAUSES_MS))).collect();
        Self { setting, steps }
    }

    fn play(&self) -> Result<(), String> {
        [Ending::NodeReturns, Ending::NodeDies].into_iter().try_for_each(|ending| {
            let mut stage = Stage::new(self.setting);
            let played = stage.play(&self.steps).and_then(|()| stage.heal(ending));
            played.map_err(|rule| format!("{ending:?}: {rule}\n{}", stage.events()))
        })
    }

    /// The violated rule, with the steps that it takes.
    fn finding(&self) -> Option<String> {
        let rule = self.play().err()?;
        let without = |at| {
            let mut shorter = self.clone();
            shorter.steps.remove(at);
            shorter.finding()
        };
        (0..self.steps.len()).rev().find_map(without).or_else(|| Some(format!("{self:?}: {rule}")))
    }
}

fn assert_all_hold(stories: impl Iterator<Item = Story>) {
    let findings = Vec::from_iter(stories.filter_map(|story| story.finding()));
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

#[test]
fn a_few_random_stories_hold() {
    assert_all_hold((0..3).map(Story::of));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_more_random_stories_hold() {
    assert_all_hold((3..40).map(Story::of));
}

#[test]
#[ignore = "takes minutes"]
fn many_random_stories_hold() {
    assert_all_hold((0..10_000).map(Story::of));
}

#[test]
fn the_stories_hold_that_once_found_a_fault() {
    assert_all_hold(regressions::all());
}

#[test]
fn no_service_notices_a_refresh_or_a_restart_in_maintenance() {
    refresh_and_restart_in_maintenance(Sample::one_in(7));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_service_notices_a_refresh_or_a_restart_in_maintenance() {
    refresh_and_restart_in_maintenance(Sample::ALL);
}

fn refresh_and_restart_in_maintenance(mut sample: Sample) {
    use Step::{Flip, Holder, Refresh};
    let (leave, come_back) = (Holder(Fate::Leave), Holder(Fate::Return));
    let (holder, cluster) = (Flip(Switch::HolderMaintenance), Flip(Switch::MaintenanceMode));
    let connection = Flip(Switch::UnmanagedConnection);
    for steps in [
        &[Refresh][..],
        &[connection, Refresh, connection],
        &[holder, Refresh, holder],
        &[holder, leave, come_back, holder],
        &[holder, leave, Refresh, come_back, holder],
        &[cluster, leave, come_back, cluster],
    ] {
        for host in [Host::Remote, Host::Guest] {
            for service in
                sample.of([Service::Primitive, Service::UniqueClone, Service::Promotable])
            {
                let mut stage = Stage::new(Setting(service, host, Peculiarity::Plain));
                stage.play(&Vec::from_iter(steps.iter().map(|step| (*step, 4_000)))).unwrap();
                assert_eq!(stage.changes(), [""; 0], "{service:?} {host:?} {steps:?}");
            }
        }
    }
}

fn guest_after(steps: &[(Step, u64)]) -> Stage {
    let mut stage = Stage::new(Setting(Service::Primitive, Host::Guest, Peculiarity::Plain));
    stage.play(steps).unwrap();
    stage
}

#[test]
fn a_guest_is_used_again_when_its_machine_has_left_a_host_in_maintenance() {
    use Step::{EndVm, Flip, Holder};
    let steps = [Flip(Switch::HolderMaintenance), Holder(Fate::Leave), EndVm, Holder(Fate::Return)];
    let stage = guest_after(&steps.map(|step| (step, 8_000)));
    assert_eq!(runs_on(&stage.sim, "db"), ["n4"], "{}", stage.events());
}

#[test]
fn the_connection_follows_a_machine_that_was_moved_off_a_host_in_maintenance() {
    let mut stage = guest_after(&[
        (Step::Flip(Switch::HolderMaintenance), 2_000),
        (Step::Holder(Fate::Leave), 2_000),
    ]);
    stage.sim.services.remove(&("n3".into(), "vm".into()));
    stage.sim.services.insert(("n2".into(), "vm".into()));
    stage.play(&[(Step::Holder(Fate::Return), 8_000)]).unwrap();
    let connection = stage.sim.leading().cluster().connection("n4");
    assert_eq!(connection.map(|it| it.host).as_deref(), Some("n2"), "{}", stage.events());
    assert_eq!(runs_on(&stage.sim, "db"), ["n4"]);
}

#[test]
fn no_other_service_waits_for_a_lost_guest_that_is_unmanaged() {
    let mut stage = guest_after(&[
        (Step::Flip(Switch::UnmanagedConnection), 2_000),
        (Step::Node(Fate::Silence), 0),
        (Step::Refresh, 40_000),
    ]);
    let web = r#"<primitive id="web" class="ocf" provider="lockstep" type="Dummy"/></resources>"#;
    let cib = stage.sim.leading().cluster().cib().to_xml().replace("</resources>", web);
    stage.sim.configure_as(&cib);
    stage.sim.run(5_000);
    assert_eq!(runs_on(&stage.sim, "web").len(), 1, "{}", stage.events());
    assert_eq!(runs_on(&stage.sim, "db"), ["n4"]);
}

#[test]
fn a_deleted_clone_only_keeps_its_instance_on_a_node_in_maintenance() {
    for service in [Service::Clone, Service::UniqueClone, Service::Promotable] {
        for host in [Host::Controller, Host::Worker, Host::Remote] {
            let mut stage = Stage::new(Setting(service, host, Peculiarity::Plain));
            let steps =
                [Switch::NodeMaintenance, Switch::Deleted].map(|it| (Step::Flip(it), 5_000));
            stage.play(&steps).unwrap();
            let running = stage.sim.services.iter().filter(|(_, name)| name.starts_with("db"));
            let nodes = Vec::from_iter(running.map(|(node, _)| node));
            assert_eq!(nodes, [host.name()], "{service:?} {host:?}\n{}", stage.events());
            stage.play(&[(Step::Flip(Switch::NodeMaintenance), 5_000)]).unwrap();
            assert!(stage.sim.services.iter().all(|(_, name)| !name.starts_with("db")));
        }
    }
}

#[test]
fn a_service_is_back_if_its_remote_node_dies_while_no_quorum_holds_the_connection() {
    use Step::{FlipProbes, Refresh};
    for steps in [&[][..], &[(Refresh, 0)], &[(FlipProbes, 0), (Refresh, 2_000)]] {
        for peculiarity in [Peculiarity::Plain, Peculiarity::Forgets] {
            let mut stage = Stage::new(Setting(Service::Primitive, Host::Remote, peculiarity));
            stage.sim.durations_ms.insert("stop", 5_000);
            stage.play(steps).unwrap();
            stage.sim.cut_power(&[0, 1, 3]);
            stage.sim.run(20_000);
            (0..2).for_each(|machine| stage.sim.revive(machine));
            stage.sim.run(1_000);
            let healed = stage.heal(Ending::NodeDies);
            assert_eq!(healed, Ok(()), "{peculiarity:?} {steps:?}\n{}", stage.events());
        }
    }
}
