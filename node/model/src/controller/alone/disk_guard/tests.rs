//! Tests when n2 feeds its watchdog, and what the cluster may conclude from that.

use lockstep_base::moment::Moment;

use super::*;
use crate::cluster::command::{Submission, VERSION};
use crate::cluster::testing::{
    CIB, Scripted, cluster_step, graph, next_plan, node_up, report, tenure_of,
};
use crate::controller::testing::settings;
use crate::controller::{Input, Joined};
use crate::orders::tenure::SignOff;
use crate::orders::{ConnectionId, FENCE, FromExecutor, Report};
use crate::sbd::Message;
use crate::sbd::tests::Memory;

/// The machine n2. Its first plan fences it.
struct Machine {
    controller: Controller,
    guard: DiskGuard,
    /// The path of a disk is its number; `None` if the disk is lost.
    disks: Vec<Option<Memory>>,
    is_in_touch: bool,
    now_ms: u64,
}

impl Machine {
    fn watching(count: u8) -> Self {
        let plans = vec![graph(&[cluster_step("stonith", "n2", &[])]), graph(&[])];
        let mut machine = Self {
            controller: Controller::new(settings(2), Scripted::new(plans))
                .of_versions(VERSION, VERSION),
            guard: DiskGuard::new("n2", 1_000, Vec::new(), None),
            disks: (0..count).map(|uuid| Some(Memory::formatted(uuid, 512))).collect(),
            is_in_touch: true,
            now_ms: 0,
        };
        let paths: String = (0..count).map(|disk| format!("{disk},")).collect();
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <primitive id="sbd" class="stonith" type="fence_sbd"><instance_attributes id="i">
            <nvpair id="d" name="devices" value="{paths}"/></instance_attributes></primitive>
            </resources><constraints/></configuration></cib>"#
        );
        machine.apply(Command::ReplaceConfig { expected: None, cib: cib.into() });
        machine.apply(node_up("n1", 1, 10));
        machine.connect_executor(20);
        machine.apply(node_up("n2", 2, 20));
        assert!(machine.feeds_after(6) && machine.watch().is_some());
        machine
    }

    fn connect_executor(&mut self, incarnation: u64) {
        let now = Moment { monotonic_ms: self.now_ms, at: 1, utc_offset: 0 };
        self.controller.step(now, Input::Closed(ConnectionId(1))).unwrap();
        let tenure = tenure_of(incarnation);
        let executor =
            Joined { node: "n2".into(), journal: 2, incarnation, acknowledged: 0, tenure };
        self.controller.step(now, Input::Joined { connection: ConnectionId(1), executor }).unwrap();
    }

    fn apply(&mut self, command: Command) {
        let cluster = &mut self.controller.cluster;
        cluster.apply(cluster.index() + 1, Submission::new(1, command)).outcome.unwrap();
    }

    fn plan(&mut self) {
        self.apply(next_plan(self.controller.cluster()));
    }

    /// Carries out what the guard wants during one second.
    fn second(&mut self) -> Vec<DiskAct> {
        self.now_ms += 1_000;
        let mut acts = self.guard.tick(&self.controller, self.now_ms);
        if self.is_in_touch {
            acts.extend(self.guard.in_touch(&self.controller, self.now_ms));
        }
        for act in acts.clone() {
            match act {
                DiskAct::Poll(poll) => {
                    let disk = self.disks[poll.path.parse::<usize>().unwrap()].as_mut();
                    let answer = disk.map(|disk| poll.run(disk).unwrap()).ok_or("lost".into());
                    self.guard.polled(&poll, answer);
                }
                DiskAct::Arm { timeout_ms } => self.guard.armed(timeout_ms).unwrap(),
                DiskAct::Store(promise) => self.guard.stored(promise),
                DiskAct::Say(command) => self.apply(*command),
                DiskAct::Feed | DiskAct::Release | DiskAct::Obey(_) => {}
            }
        }
        acts
    }

    fn feeds_after(&mut self, seconds: u64) -> bool {
        (0..seconds).fold(false, |_, _| self.second().contains(&DiskAct::Feed))
    }

    fn restart(&mut self, promise: Option<Promise>) {
        self.guard = DiskGuard::new("n2", 1_000, Vec::new(), promise);
    }

    fn watch(&self) -> Option<Watch> {
        match self.controller.cluster().disk_announcement("n2")? {
            Announcement::Watching(watch) => Some(watch),
            _ => None,
        }
    }
}

#[test]
fn without_a_majority_a_node_needs_enough_disks() {
    for (count, lost, runs) in
        [(1, 0, true), (1, 1, false), (2, 1, true), (2, 2, false), (3, 1, true), (3, 2, false)]
    {
        let mut machine = Machine::watching(count);
        assert_eq!(machine.watch().unwrap().off_within_ms, 14_700);
        machine.is_in_touch = false;
        machine.disks[..lost].fill_with(|| None);
        assert!(machine.feeds_after(3));
        assert_eq!(machine.feeds_after(1), runs, "{lost} of {count}");
    }
}

#[test]
fn without_disks_a_node_runs_until_a_plan_fences_it() {
    let mut machine = Machine::watching(1);
    machine.disks[0] = None;
    assert!(machine.feeds_after(20));
    let trouble =
        attributes::transient(machine.controller.cluster().cib(), "n2", Trouble::ATTRIBUTE);
    assert_eq!(trouble, Some(r#"{"disks":{"0":"lost"}}"#));
    machine.plan();
    assert!(!machine.feeds_after(4));
}

#[test]
fn a_pill_is_cleared_after_a_boot_but_not_after_a_restart() {
    let mut machine = Machine::watching(1);
    machine.disks[0].as_mut().unwrap().post(Message::Reset);
    machine.restart(machine.guard.promise.clone());
    assert!(matches!(machine.second()[..], [DiskAct::Poll(_)]), "no lease, so it is not armed");
    assert!(matches!(machine.second()[..], [DiskAct::Obey(_)]));
    machine.restart(None);
    assert!(machine.feeds_after(7) && machine.watch().is_some());
}

#[test]
fn a_disk_that_returns_with_an_old_pill_is_cleared_before_it_is_announced() {
    let mut machine = Machine::watching(3);
    let mut away = machine.disks[2].take().unwrap();
    away.post(Message::Reset);
    machine.restart(None);
    assert!(machine.feeds_after(6) && machine.watch().unwrap().slots[2].is_none());
    machine.disks[2] = Some(away);
    assert!(machine.feeds_after(6) && machine.watch().unwrap().slots[2].is_some());
}

#[test]
fn the_watchdog_is_released_after_two_announcements() {
    let mut machine = Machine::watching(1);
    machine.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() });
    for step in [Announcement::Withdrawing, Announcement::Idle] {
        assert!(!machine.second().contains(&DiskAct::Release));
        assert_eq!(machine.controller.cluster().disk_announcement("n2"), Some(step));
    }
    assert!(machine.second().contains(&DiskAct::Release));
    assert_eq!(machine.second(), []);
}

#[test]
fn a_node_that_is_to_be_fenced_while_it_withdraws_announces_its_promise_again() {
    for announcements in 0..=2 {
        let mut machine = Machine::watching(3);
        let promised = machine.watch();
        machine.disks[0] = Some(Memory::formatted(9, 512));
        machine.is_in_touch = false;
        assert!(machine.feeds_after(6));
        machine.is_in_touch = true;
        assert!((0..announcements).all(|_| !machine.second().contains(&DiskAct::Release)));
        assert_eq!(machine.watch().is_some(), announcements == 0);

        machine.plan();
        assert!((0..5).all(|_| !machine.second().contains(&DiskAct::Release)));
        assert_eq!(machine.watch(), promised, "after {announcements} announcements");

        // The next plan spares the node, so it takes up the new disk.
        machine.plan();
        assert!(machine.feeds_after(15));
        assert!(machine.watch().is_some_and(|watch| Some(watch) != promised));
    }
}

#[test]
fn a_node_that_has_stopped_releases_its_watchdog_without_a_majority() {
    let mut machine = Machine::watching(1);
    machine.is_in_touch = false;
    machine.restart(machine.guard.promise.clone());
    let now = Moment { monotonic_ms: machine.now_ms, at: 1, utc_offset: 0 };
    machine.controller.step(now, Input::Leave { node: "n2".into() }).unwrap();
    assert!(machine.feeds_after(4));
    let tenant = machine.controller.peers["n2"].tenant();
    let message = FromExecutor::SignedOff(SignOff::without_services(tenant));
    let goodbye = Input::Heard { connection: ConnectionId(1), message };
    machine.controller.step(now, goodbye).unwrap();
    assert_eq!(machine.second(), [DiskAct::Release]);
}

#[test]
fn the_slot_of_a_running_sbd_is_left_alone() {
    let mut machine = Machine::watching(1);
    machine.restart(None);
    machine.guard.set_daemon(Some(Trouble::DaemonRuns));
    machine.second();
    assert_eq!((machine.second(), machine.watch()), (Vec::new(), None));
}

#[test]
fn a_result_counts_only_while_its_plan_waits_for_it() {
    for plans in [1, 2] {
        let mut machine = Machine::watching(1);
        (0..plans).for_each(|_| machine.plan());
        let resource = "switching off n2".into();
        let report = Report { task: FENCE.into(), resource, ..report(1, (1, 1), 0) };
        machine.apply(Command::Report { node: "n1".into(), journal: 1, report });
        assert_eq!(machine.controller.cluster().nodes()["n2"].online, plans == 2);
    }
}

#[test]
fn a_node_takes_over_only_once_its_present_life_has_announced() {
    let mut machine = Machine::watching(1);
    let may = |machine: &Machine| machine.controller.check_own_announcement("n2").is_ok();
    machine.restart(None);
    machine.connect_executor(21);
    assert!(machine.second().is_empty() && !may(&machine));
    machine.apply(node_up("n2", 2, 21));
    assert!(!may(&machine));
    machine.second();
    assert!(may(&machine));
}
