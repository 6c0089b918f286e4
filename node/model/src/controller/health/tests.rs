//! Controllers that only exchange their reports, and the emptying of a node with the real engine.

use std::sync::Arc;

use super::*;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::nodes::unsteady::{STALLED, UNSTEADY, UNWRITABLE, is_emptied, marked_and_away};
use crate::cluster::store::Record;
use crate::controller::testing::loops::{CIB, runs_on, started};
use crate::controller::testing::{Sim, settings};
use crate::controller::{Input, Patience};
use crate::orders::Outcome;
use crate::policy::Engine;

struct Machines {
    controllers: Vec<Controller>,
    /// The pairs that do not hear each other.
    cuts: Vec<[usize; 2]>,
    /// Those that accept no connections.
    closed: Vec<usize>,
    now_ms: u64,
    /// The nodes to which a leader has offered the lead.
    offers: Vec<String>,
}

fn name(at: usize) -> String {
    format!("n{}", at + 1)
}

impl Machines {
    fn new(count: usize) -> Self {
        let controller = |at| {
            Controller::new(settings(at as u64 + 1), Arc::new(Engine))
                .on_node(&name(at), Patience::default())
        };
        let mut all = Self {
            controllers: (0..count).map(controller).collect(),
            cuts: Vec::new(),
            closed: Vec::new(),
            now_ms: 0,
            offers: Vec::new(),
        };
        for at in 0..count {
            all.step(at, Input::VotingNodes { nodes: (0..count).map(name).collect() });
        }
        all
    }

    fn now(&self) -> Moment {
        Moment { monotonic_ms: self.now_ms, at: 0, utc_offset: 0 }
    }

    fn reached_by(&self, at: usize) -> Vec<usize> {
        let is_cut = |other: &usize| {
            self.closed.contains(other) || self.cuts.contains(&[at.min(*other), at.max(*other)])
        };
        (0..self.controllers.len()).filter(|other| *other != at && !is_cut(other)).collect()
    }

    fn step(&mut self, at: usize, input: Input) {
        let now = self.now();
        for effect in self.controllers[at].step(now, input).unwrap() {
            if let Effect::HandOver { to, .. } = effect {
                self.offers.push(to);
            } else if let Effect::TellHealth(report) = effect {
                for to in self.reached_by(at) {
                    self.step(to, Input::Health(report.clone()));
                    for answer in self.controllers[to].health_in_return(now, &report) {
                        self.step(at, Input::Health(Box::new(answer)));
                    }
                }
            }
        }
    }

    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds * 10 {
            self.now_ms += 100;
            for at in 0..self.controllers.len() {
                self.step(
                    at,
                    Input::Answering { nodes: self.reached_by(at).into_iter().map(name).collect() },
                );
                self.step(at, Input::Tick);
            }
        }
    }

    /// Cuts these paths for a second, three times. `meanwhile` happens in each of these seconds.
    fn flap(&mut self, paths: &[[usize; 2]], meanwhile: impl Fn(&mut Self)) {
        for _ in 0..3 {
            self.run(1);
            self.cuts = paths.to_vec();
            self.run(1);
            meanwhile(self);
            self.cuts.clear();
        }
        self.run(3);
    }

    fn surveys(&self) -> Vec<Survey> {
        self.controllers.iter().map(|controller| controller.survey(self.now())).collect()
    }
}

#[test]
fn all_controllers_name_a_broken_path_and_none_takes_a_dead_machine_for_one() {
    let mut all = Machines::new(3);
    all.cuts = vec![[0, 2]];
    all.run(8);
    let heard = (0..3).map(name).collect();
    let expected = Survey {
        versions: ["n1", "n2", "n3"]
            .map(|node| (node.to_owned(), crate::cluster::command::VERSION))
            .into(),
        heard,
        broken: [(name(0), name(2))].into(),
        ..Survey::default()
    };
    assert_eq!(all.surveys(), vec![expected; 3]);
    all.cuts.push([1, 2]);
    all.run(8);
    assert!(all.surveys().iter().all(|survey| survey.broken.is_empty()));
}

#[test]
fn controllers_behind_closed_ports_learn_the_cause_from_the_answers() {
    let pairs = |all: &[(usize, usize)]| all.iter().map(|(a, b)| (name(*a), name(*b))).collect();
    for (closed, one_way, cuts) in
        [(vec![2], [(0, 2), (1, 2)], &[][..]), (vec![1, 2], [(0, 1), (0, 2)], &[(1, 2)])]
    {
        let mut all = Machines::new(3);
        all.closed = closed;
        all.run(8);
        for survey in all.surveys() {
            assert_eq!((survey.cuts(), survey.one_way), (pairs(cuts), pairs(&one_way)));
        }
    }
}

#[test]
fn a_firewall_that_keeps_established_connections_is_named() {
    let mut all = Machines::new(2);
    for (fail, one_way) in [(true, vec![(name(1), name(0))]), (false, vec![])] {
        all.step(1, Input::Measured(Measured::Calls { node: name(0), fail }));
        all.run(8);
        assert!(all.surveys().iter().all(|survey| survey.one_way.iter().eq(&one_way)));
    }
}

#[test]
fn a_failed_disk_is_remembered_after_its_controller_has_ended() {
    let mut all = Machines::new(3);
    all.step(2, Input::Measured(Measured::Disk(Disk::Fails("read-only".into()))));
    all.cuts = vec![[0, 2], [1, 2]];
    all.run(60);
    assert!(all.surveys()[0].without_vote().eq([&name(2)]));
}

#[test]
fn a_node_is_only_blamed_for_breaks_that_most_others_see() {
    fn connect(all: &mut Machines, process: u64) {
        let now = all.now();
        for (at, node) in (0..3).flat_map(|at| (0..3).map(move |node| (at, node))) {
            all.controllers[at].observations.connected(&name(node), process, now);
        }
    }
    let same_executor: fn(&mut Machines) = |all| connect(all, 1);
    let new_executor = |all: &mut Machines| connect(all, all.now_ms);
    let new_controller = |all: &mut Machines| {
        all.controllers[2].settings.incarnation += 1;
        all.controllers[2].observations.breaks.clear();
        connect(all, 1);
    };
    let other_link = |all: &mut Machines| {
        connect(all, 1);
        (0..3).for_each(|at| all.step(at, Input::Measured(Measured::LinkLost)));
    };
    let only_controllers = |_: &mut Machines| {};
    for (breaks, meanwhile, blamed, is_network) in [
        (&[[0, 2], [1, 2]][..], same_executor, &[2][..], false),
        (&[[0, 2]], same_executor, &[], true),
        (&[[0, 1], [0, 2], [1, 2]], same_executor, &[], true),
        (&[[0, 2], [1, 2]], new_executor, &[], false),
        (&[[0, 2], [1, 2]], new_controller, &[], false),
        (&[[0, 2], [1, 2]], other_link, &[], false),
        (&[[0, 2], [1, 2]], only_controllers, &[], false),
    ] {
        let mut all = Machines::new(3);
        connect(&mut all, 1);
        all.flap(breaks, meanwhile);
        let blamed: BTreeSet<String> = blamed.iter().copied().map(name).collect();
        assert!(all.surveys().iter().all(|survey| survey.unsteady == blamed), "{breaks:?}");
        let paths = breaks.iter().filter(|_| is_network).map(|[a, b]| (name(*a), name(*b)));
        let paths: BTreeSet<Path> = paths.collect();
        assert!(all.surveys().iter().all(|survey| survey.flapping == paths), "{breaks:?}");
        all.run(60);
        assert!(all.surveys().iter().all(|it| it.unsteady.is_empty() && it.flapping.is_empty()));
    }
}

#[test]
fn only_long_breaks_make_a_node_the_last_choice_and_only_further_ones_empty_it() {
    for (seconds, breaks, expected) in
        [(1, 8, [false, false]), (3, 4, [true, false]), (3, 5, [true, true])]
    {
        let mut all = Machines::new(3);
        let connect = |all: &mut Machines| {
            let now = all.now();
            all.controllers.iter_mut().for_each(|it| it.observations.connected("n3", 1, now));
        };
        all.controllers.iter_mut().for_each(|it| it.settings.node_lost_ms = 5_000);
        connect(&mut all);
        for _ in 0..breaks {
            all.run(3);
            all.cuts = vec![[0, 2], [1, 2]];
            all.run(seconds);
            connect(&mut all);
            all.cuts.clear();
        }
        all.run(3);
        let (first, now) = (&all.controllers[0], all.now());
        assert_eq!(first.survey(now).unsteady, [name(2)].into());
        let found = [first.doubtful_nodes(now), first.failing_nodes(now)];
        assert_eq!(found.map(|nodes| nodes.contains("n3")), expected, "{breaks} of {seconds} s");
    }
}

#[test]
fn a_failing_node_is_only_emptied_if_nothing_speaks_against_the_others() {
    let ping =
        r#"<primitive id="gateway" class="ocf" provider="pacemaker" type="ping"/></resources>"#;
    let warn = r#"<nvpair id="c" name="cure-policy" value="warn"/></cluster_property_set>"#;
    let defect = r#"{"request":null,"checked":1,"left_out":0,"findings":[
        {"subject":{"service":{"resource":"web"}},"verdict":{"no-agent":{"why":"it is missing"}}}]}"#;
    let with_ping = CIB.replace("</resources>", ping);
    for (cib, attribute, is_due) in [
        (with_ping.clone(), ("pingd", "1000"), true),
        (with_ping.clone(), ("pingd", "0"), false),
        (with_ping.clone(), (crate::checks::REPORT, defect), false),
        (with_ping.clone(), (UNSTEADY, "true"), false),
        (with_ping.replace("</cluster_property_set>", warn), ("pingd", "1000"), false),
    ] {
        let mut sim = Sim::machines(3);
        sim.configure_as(&cib);
        sim.run(5_000);
        let (node, (name, value)) = ("n2".to_owned(), attribute);
        let (name, value) = (name.to_owned(), Some(value.to_owned()));
        sim.propose(if name == crate::checks::REPORT {
            Command::HoldAttribute { node, name, value, delay_ms: None }
        } else {
            Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient }
        });
        for node in ["n1", "n2"].map(str::to_owned) {
            let report = Health { node, failing: ["n3".to_owned()].into(), ..Health::default() };
            sim.deliver(2, Input::Health(Box::new(report)));
        }
        sim.run(1_000);
        assert_eq!(is_emptied(sim.leading().cluster().cib(), "n3"), is_due, "{attribute:?}");
    }
}

#[test]
fn a_node_is_only_blamed_for_lasting_losses_that_others_do_not_have() {
    let of_third = [[0, 2], [1, 2], [2, 0], [2, 1]];
    let everywhere = [&of_third[..], &[[0, 1], [1, 0]]].concat();
    // Each second has one measurement of these ways.
    for (ways, seconds, sent, lost, blamed) in [
        (&of_third[..], 4, 8, 2, &[2][..]),
        (&of_third, 2, 30, 30, &[]),
        (&of_third, 20, 900, 5, &[]),
        (&everywhere, 20, 8, 2, &[]),
        (&[[0, 2], [2, 0]], 20, 8, 2, &[]),
        (&[[2, 0], [2, 1]], 12, 8, 2, &[2]),
        (&[[2, 0], [2, 1]], 6, 8, 2, &[]),
        (&[[2, 0], [2, 1], [0, 1], [1, 0]], 20, 8, 2, &[]),
    ] {
        let mut all = Machines::new(3);
        for _ in 0..seconds {
            all.run(1);
            for &[at, node] in ways {
                all.step(at, Input::Measured(Measured::Losses { node: name(node), sent, lost }));
            }
        }
        all.run(2);
        let blamed: BTreeSet<String> = blamed.iter().copied().map(name).collect();
        assert!(
            all.surveys().iter().all(|survey| survey.unsteady == blamed),
            "{ways:?}, {lost} of {sent}"
        );
        all.run(60);
        assert!(all.surveys().iter().all(|it| it.unsteady.is_empty() && it.flapping.is_empty()));
    }
}

#[test]
fn any_minority_is_blamed_for_losses_at_the_same_time() {
    for (voters, lossy) in [(3, 1), (3, 2), (4, 1), (4, 2), (5, 1), (5, 2), (5, 3), (7, 3), (7, 4)]
    {
        let mut all = Machines::new(voters);
        for _ in 0..5 {
            all.run(1);
            let ways = (0..voters).flat_map(|at| (0..voters).map(move |node| (at, node)));
            for (at, node) in ways.filter(|(at, node)| at != node && *at.min(node) < lossy) {
                let losses = Measured::Losses { node: name(node), sent: 8, lost: 2 };
                all.step(at, Input::Measured(losses));
            }
        }
        all.run(2);
        let blamed = BTreeSet::from_iter((0..lossy).filter(|_| lossy * 2 < voters).map(name));
        assert!(all.surveys().iter().all(|it| it.unsteady == blamed), "{lossy} of {voters}");
    }
}

#[test]
fn no_node_is_blamed_for_breaks_while_packets_are_lost_everywhere() {
    let mut all = Machines::new(3);
    all.flap(&[[0, 2], [1, 2]], |all| {
        for (at, node) in (0..3).flat_map(|at| [(at, (at + 1) % 3), (at, (at + 2) % 3)]) {
            let now = all.now();
            all.controllers[at].observations.connected(&name(node), 1, now);
            all.step(at, Input::Measured(Measured::Losses { node: name(node), sent: 4, lost: 1 }));
        }
    });
    assert!(all.surveys().iter().all(|it| it.unsteady.is_empty() && it.flapping.len() == 3));
}

#[test]
fn two_machines_that_lose_packets_one_after_the_other_do_not_blame_the_third() {
    let mut all = Machines::new(3);
    for lossy in [2, 1] {
        let others = (0..3).filter(|other| *other != lossy);
        let paths =
            Vec::from_iter(others.clone().map(|other| [other.min(lossy), other.max(lossy)]));
        for _ in 0..2 {
            all.flap(&paths, |all| {
                for other in others.clone() {
                    let now = all.now();
                    all.controllers[lossy].observations.connected(&name(other), 1, now);
                    all.step(
                        other,
                        Input::Measured(Measured::Losses { node: name(lossy), sent: 4, lost: 2 }),
                    );
                }
            });
        }
        all.run(5);
        assert!(
            all.surveys().iter().all(|it| it.unsteady == [name(lossy)].into()),
            "{:?}",
            all.surveys()
        );
        all.run(8);
    }
}

#[test]
fn services_only_wait_for_disks_if_no_other_controllers_can_decide() {
    for (voters, pausing, cuts, waits) in [
        (3, &[0, 1, 2][..], &[][..], true),
        (3, &[1, 2], &[], true),
        (3, &[1], &[[0, 2], [1, 2]], true),
        (3, &[], &[], false),
        (3, &[0], &[], false),
        (3, &[0, 1, 2], &[[0, 1], [0, 2]], false),
        (5, &[1], &[], false),
    ] {
        let mut all = Machines::new(voters);
        all.cuts = cuts.to_vec();
        pausing.iter().for_each(|at| all.step(*at, Input::Measured(Measured::Disk(Disk::Pauses))));
        all.run(5);
        assert_eq!(
            all.controllers[0].awaits_disks(all.now()),
            waits,
            "{pausing:?} of {voters}, {cuts:?}"
        );
    }
}

#[test]
fn a_founder_whose_port_is_closed_hands_over_and_never_settles_for_the_first_level() {
    let mut all = Machines::new(3);
    all.closed = vec![0];
    all.step(0, Input::Members { index: 1, voters: [1, 2, 3].into() });
    all.step(0, Input::Role { leads: true, term: 1 });
    let lead = Record::lead(1);
    all.step(0, Input::Committed { index: 2, data: lead.encode() });
    all.run(8);
    assert_eq!(all.offers, ["n2"]);
    all.run(60);
    assert!(!all.controllers[0].is_in_charge());
}

fn set(sim: &mut Sim, node: &str, name: &str, value: Option<&str>) {
    let (node, name, value) = (node.to_owned(), name.to_owned(), value.map(str::to_owned));
    sim.propose(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
    sim.play();
}

#[test]
fn an_unsteady_node_is_emptied_unless_a_service_needs_it() {
    let ban = r#"<rsc_location id="b" rsc="web" node="n2" score="-INFINITY"/></constraints>"#;
    let mut sim = started(&CIB.replace("</constraints>", ban));
    sim.play();
    set(&mut sim, "n3", UNSTEADY, Some("true"));
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    set(&mut sim, "n1", "standby", Some("on"));
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    set(&mut sim, "n1", "standby", None);
    assert!(is_emptied(sim.leading().cluster().cib(), "n3"));
    set(&mut sim, "n3", UNSTEADY, None);
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    sim.assert_equal_states();
}

#[test]
fn an_unsteady_node_stays_empty_after_a_boot() {
    let mut sim = started(CIB);
    sim.play();
    set(&mut sim, "n3", UNSTEADY, Some("true"));
    sim.boot("n3", 2);
    sim.play();
    assert!(is_emptied(sim.leading().cluster().cib(), "n3"));
    set(&mut sim, "n3", "standby", None);
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
}

#[test]
fn an_operator_ends_the_standby_of_an_unsteady_node_while_it_is_away() {
    let mut sim = started(CIB);
    sim.play();
    set(&mut sim, "n3", UNSTEADY, Some("true"));
    sim.power_off("n3");
    sim.play_but("");
    assert!(marked_and_away(sim.leading().cluster().cib()).eq(["n3"]));
    set(&mut sim, "n3", "standby", None);
    sim.boot("n3", 2);
    sim.play_but("");
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
}

#[test]
fn a_disk_that_hangs_is_still_named_after_its_machine_is_off() {
    let mut all = Machines::new(2);
    all.run(1);
    all.step(1, Input::Measured(Measured::Disk(Disk::Pauses)));
    all.cuts = vec![[0, 1]];
    all.run(10);
    assert_eq!(all.surveys()[0].disks, [(name(1), Disk::HasPaused)].into());
    all.run(MEMORY_MS / 1_000);
    assert_eq!(all.surveys()[0].disks, [].into());
}

#[test]
fn a_node_with_a_bad_disk_keeps_its_services_and_gets_no_others() {
    let ban = r#"<rsc_location id="b" rsc="web" node="n2" score="-INFINITY"/></constraints>"#;
    let mut sim = started(&CIB.replace("</constraints>", ban));
    sim.play();
    set(&mut sim, "n3", UNWRITABLE, Some("true"));
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    set(&mut sim, "n3", "standby", Some("on"));
    set(&mut sim, "n3", "standby", None);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    set(&mut sim, "n1", UNSTEADY, Some("true"));
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    set(&mut sim, "n3", UNWRITABLE, None);
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
}

#[test]
fn a_node_whose_disk_stalls_only_gets_what_cannot_run_elsewhere() {
    let mut sim = started(CIB);
    sim.play();
    set(&mut sim, "n3", STALLED, Some("true"));
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    set(&mut sim, "n3", "standby", Some("on"));
    set(&mut sim, "n3", "standby", None);
    set(&mut sim, "n2", "standby", Some("on"));
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    set(&mut sim, "n1", "standby", Some("on"));
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
}

#[test]
fn a_start_that_only_a_disk_has_refused_is_tried_again_after_its_repair() {
    for (outcome, is_back) in
        [(Outcome::unrecorded("it hangs"), true), (Outcome::error("it fails"), false)]
    {
        let mut sim = started(&CIB.replace(r#"fatal" value="false"#, r#"fatal" value="true"#));
        sim.play();
        for node in ["n1", "n2", "n3"] {
            set(&mut sim, node, "standby", Some("on"));
        }
        set(&mut sim, "n3", STALLED, Some("true"));
        sim.set_attribute(2, "standby", "off");
        sim.play_but("start web");
        let (node, order, _) = sim.find_agent(|_, it| it.resource == "web").unwrap();
        sim.end_with(&node, &order, outcome);
        sim.play_but("");
        assert_eq!(runs_on(&sim, "web"), [""; 0]);
        set(&mut sim, "n3", STALLED, None);
        sim.play_but("");
        assert_eq!(runs_on(&sim, "web") == ["n3"], is_back);
    }
}

#[test]
fn a_half_broken_node_keeps_its_services_and_is_the_last_choice_for_others() {
    let report = |node: &str| Health { node: node.to_owned(), ..Health::default() };
    let pausing = Health { disk: Disk::Pauses, ..report("n3") };
    let narrow = Health { narrow: [name(2)].into(), ..report("n2") };
    for report in [pausing, narrow] {
        let second_best = r#"<rsc_location id="b" rsc="db" node="n3" score="50"/></constraints>"#;
        let mut sim = Sim::of(3, |settings| {
            let node = format!("n{}", settings.id);
            Controller::new(settings, Arc::new(Engine)).on_machine(&node)
        });
        sim.elect(0);
        sim.upgrade();
        (0..3).for_each(|at| sim.boot(&name(at), 1));
        sim.configure_as(&CIB.replace("</constraints>", second_best));
        sim.play();
        sim.deliver(0, Input::VotingNodes { nodes: (0..3).map(name).collect() });
        sim.deliver(0, Input::Measured(Measured::Path { node: name(2), is_narrow: true }));
        sim.deliver(0, Input::Health(Box::new(Health { node: name(1), ..Health::default() })));
        sim.deliver(0, Input::Health(Box::new(report)));
        sim.pass_time(1_100);
        set(&mut sim, "n1", "standby", Some("on"));
        assert_eq!([runs_on(&sim, "db"), runs_on(&sim, "web")], [["n2"], ["n3"]]);
        sim.play_but("");
        assert_eq!(runs_on(&sim, "db"), ["n3"], "the reports have ended");
    }
}

#[test]
fn an_operator_takes_over_the_standby_of_an_emptied_node_or_ends_it() {
    for (standby, host_is_n3) in [(Some("true"), false), (None, true)] {
        let mut sim = started(CIB);
        sim.play();
        set(&mut sim, "n3", UNSTEADY, Some("true"));
        set(&mut sim, "n3", "standby", standby);
        assert_eq!(runs_on(&sim, "web") == ["n3"], host_is_n3);
        set(&mut sim, "n3", UNSTEADY, None);
        assert_eq!(runs_on(&sim, "web") == ["n3"], host_is_n3);
    }
}
