//! Tests inquiries with the real engine, on three hosts whose guests do what the agent tells them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::graph::{GraphAction, GraphActionKind};

use crate::cluster::Cluster;
use crate::cluster::command::{Cleanup, Command, Lifetime, Submission, VERSION};
use crate::cluster::migrations::{duplicates, marks};
use crate::cluster::plan::action::{interval_ms, is_probe, meta};
use crate::cluster::testing::{next_plan, node_up};
use crate::orders::{OrderKey, Outcome, Report, ResultCode, Status};
use crate::policy::Engine;

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// What a migration does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Migration {
    Works,
    /// It fails, and leaves the guest on these of its source and its target.
    Fails([bool; 2]),
    /// Its first half works, and its second half fails.
    IsNotConfirmed,
}

struct Hosts {
    cluster: Cluster,
    sequences: BTreeMap<String, u64>,
    /// Each guest with each of its hosts.
    guests: BTreeSet<(String, String)>,
    migration: Migration,
    /// The option `strict-inquiries` of the next configuration.
    is_strict: bool,
    /// The hosts on which a probe fails, each as often as it is listed.
    deaf: Vec<&'static str>,
    /// The calls that change a guest, like `start db n1`.
    calls: Vec<String>,
    monitors: BTreeMap<(String, String), OrderKey>,
}

impl Hosts {
    /// `db` and `app` run on n1. `app` starts after `db`.
    fn new() -> Self {
        let mut hosts = Self {
            cluster: Cluster::new("test", 1, Arc::new(Engine)).founded_at(VERSION),
            sequences: BTreeMap::new(),
            guests: ["db", "app"].map(|guest| (guest.to_owned(), "n1".to_owned())).into(),
            migration: Migration::Works,
            is_strict: false,
            deaf: Vec::new(),
            calls: Vec::new(),
            monitors: BTreeMap::new(),
        };
        hosts.configure("");
        for (number, node) in (1..).zip(NODES) {
            hosts.apply(node_up(node, number, number));
        }
        assert_eq!(hosts.settle(), [""; 0]);
        hosts
    }

    /// Lets `db` prefer a node, unless that is empty.
    fn configure(&mut self, preferred: &str) {
        self.configure_with("", preferred);
    }

    /// The same with further attributes of the order.
    fn configure_with(&mut self, order: &str, preferred: &str) {
        let guests = String::from_iter(["db", "app"].map(|id| {
            format!(
                r#"<primitive id="{id}" class="ocf" provider="p" type="T"><operations>
            <op id="{id}-op" name="monitor" interval="10s"/></operations></primitive>"#
            )
        }));
        let nodes = String::from_iter(
            (1..).zip(NODES).map(|(id, name)| format!(r#"<node id="{id}" uname="{name}"/>"#)),
        );
        let location =
            format!(r#"<rsc_location id="l" rsc="db" node="{preferred}" score="INFINITY"/>"#);
        let location = if preferred.is_empty() { "" } else { &location };
        let is_strict = self.is_strict;
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
            <nvpair id="i" name="strict-inquiries" value="{is_strict}"/>
            <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes>{nodes}</nodes>
            <resources>{guests}</resources><constraints><rsc_order id="c" first="db" then="app" {order}/>{location}</constraints>
            <rsc_defaults><meta_attributes id="d"><nvpair id="m" name="allow-migrate" value="true"/>
            <nvpair id="s" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults></configuration></cib>"#
        );
        self.apply(Command::ReplaceConfig { expected: None, cib: cib.into() });
    }

    /// Applies a command to the state, and then goes on with a snapshot of the result.
    fn apply(&mut self, command: Command) {
        let entry = Submission::new(1000, command);
        self.cluster.apply(self.cluster.index() + 1, entry).outcome.unwrap();
        self.cluster =
            Cluster::restore("test", &self.cluster.snapshot(), Arc::new(Engine)).unwrap();
    }

    /// Carries out the next action, or makes the next plan. Returns whether there was anything to do.
    fn step(&mut self) -> bool {
        self.step_but("")
    }

    /// The same, but leaves the actions with this task waiting.
    fn step_but(&mut self, task: &str) -> bool {
        let plan = self.cluster.transition();
        let next = plan.and_then(|plan| {
            let mut due = plan.due().filter(|at| {
                let action = plan.action(*at);
                action.task != task && self.cluster.unclear_leaver(action).is_none()
            });
            due.next().map(|at| (plan.order_of(at), plan.action(at).clone()))
        });
        match next {
            Some((key, action)) => self.carry_out(key, &action),
            None if self.cluster.wanted().is_some() => self.apply(next_plan(&self.cluster)),
            None => return false,
        }
        true
    }

    /// Returns the calls until the cluster is at rest.
    fn settle(&mut self) -> Vec<String> {
        assert!(
            (0..200).any(|_| !self.step()),
            "the cluster does not come to rest: {:?}",
            self.calls
        );
        std::mem::take(&mut self.calls)
    }

    fn carry_out(&mut self, key: OrderKey, action: &GraphAction) {
        if action.kind != GraphActionKind::Resource {
            let node = action.node.clone().unwrap().name;
            assert!(
                self.guests.iter().all(|(_, host)| *host != node),
                "{node} leaves with a guest"
            );
            self.calls.push(format!("{} {node}", action.task));
            return self.report(&node, "", key, false, 0);
        }
        let (guest, node) =
            (action.primitive.clone().unwrap().id, action.node.clone().unwrap().name);
        let here = (guest.clone(), node.clone());
        let works = match (action.task.as_str(), self.migration) {
            ("start", _) => {
                assert!(
                    self.places(&guest).is_empty(),
                    "{guest} is started twice: {:?}",
                    self.calls
                );
                self.guests.insert(here.clone())
            }
            ("stop", _) => self.guests.remove(&here) | true,
            ("migrate_to", _) if !self.guests.contains(&here) => false,
            ("migrate_to", migration) => {
                let [stays, arrives] =
                    if let Migration::Fails(ends) = migration { ends } else { [false, true] };
                self.guests.retain(|place| stays || *place != here);
                let target = meta(action, "migrate_target").unwrap().to_owned();
                self.guests.extend(arrives.then(|| (guest.clone(), target)));
                !matches!(migration, Migration::Fails(_))
            }
            ("migrate_from", migration) => migration == Migration::Works,
            ("monitor", _) => self.guests.contains(&here),
            _ => true,
        };
        if interval_ms(action) > 0 {
            self.monitors.insert(here, key);
        } else if action.task != "monitor" {
            self.calls.push(format!("{} {guest} {node}", action.task));
        }
        if let Some(at) = self.deaf.iter().position(|it| *it == node && is_probe(action)) {
            self.deaf.remove(at);
            return self.report(&node, &guest, key, false, 1);
        }
        let failure = if action.task == "monitor" { 7 } else { 1 };
        self.report(&node, &guest, key, false, if works { 0 } else { failure });
    }

    fn report(&mut self, node: &str, guest: &str, key: OrderKey, repeated: bool, code: i32) {
        let sequence = self.sequences.entry(node.to_owned()).or_default();
        *sequence += 1;
        let action = self.cluster.transition().and_then(|plan| plan.action_of(key));
        let action = action.filter(|_| !repeated);
        let report = Report {
            sequence: *sequence,
            key,
            resource: guest.into(),
            task: action.map_or("monitor", |it| &it.task).into(),
            interval_ms: action.map_or(10_000, interval_ms),
            repeated,
            outcome: Outcome::new(ResultCode(code), Status::Done, "no route"),
        };
        let journal = node[1..].parse().unwrap();
        self.apply(Command::Report { node: node.to_owned(), journal, report });
    }

    /// `db` leaves n1 for these hosts, without the cluster's knowledge.
    fn take_away(&mut self, hosts: &[&str]) {
        self.guests.remove(&("db".into(), "n1".into()));
        self.guests.extend(hosts.iter().map(|&host| ("db".into(), host.into())));
    }

    fn miss_db(&mut self) {
        self.report("n1", "db", self.monitors[&("db".into(), "n1".into())], true, 7);
    }

    fn standby(&mut self, value: Option<&str>) {
        let (node, name, value) = ("n1".into(), "standby".into(), value.map(str::to_owned));
        self.apply(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent });
    }

    fn places(&self, guest: &str) -> Vec<&str> {
        self.guests.iter().filter(|(it, _)| it == guest).map(|(_, host)| host.as_str()).collect()
    }

    fn staying(&self) -> Vec<String> {
        marks::stays(self.cluster.cib()).into_iter().map(|mark| mark.resource).collect()
    }
}

fn boots(calls: &[String]) -> usize {
    calls.iter().filter(|call| call.starts_with("start db")).count()
}

#[test]
fn a_guest_boots_after_a_failed_migration_only_if_no_single_host_has_it() {
    for (migration, place, booted) in [
        (Migration::Fails([true, false]), Some("n1"), 0),
        (Migration::Fails([false, true]), Some("n2"), 0),
        (Migration::IsNotConfirmed, Some("n2"), 0),
        (Migration::Fails([false, false]), None, 1),
        (Migration::Fails([true, true]), None, 1),
    ] {
        let mut hosts = Hosts::new();
        hosts.migration = migration;
        hosts.configure("n2");
        let calls = hosts.settle();
        assert_eq!(hosts.places("db"), [place.unwrap_or("n2")], "{migration:?}: {calls:?}");
        assert_eq!(boots(&calls), booted, "{migration:?}: {calls:?}");
        assert!(
            booted == 1 || calls.iter().all(|call| call.contains("db")),
            "{migration:?}: {calls:?}"
        );
        assert_eq!(hosts.staying().len(), usize::from(place == Some("n1")), "{migration:?}");
    }
}

#[test]
fn a_guest_that_stays_is_monitored_and_recovered() {
    let mut hosts = Hosts::new();
    hosts.migration = Migration::Fails([true, false]);
    hosts.monitors.clear();
    hosts.configure("n2");
    assert_eq!(hosts.settle(), ["migrate_to db n1"]);
    hosts.take_away(&[]);
    hosts.miss_db();
    assert_eq!(boots(&hosts.settle()), 1);
    assert_eq!((hosts.places("db"), hosts.staying().len()), (vec!["n2"], 0));
}

#[test]
fn a_failed_migration_is_tried_again_after_a_cleanup_or_for_another_target() {
    let mut hosts = Hosts::new();
    hosts.migration = Migration::Fails([true, false]);
    hosts.configure("n2");
    hosts.settle();
    hosts.configure("n2");
    assert_eq!(hosts.settle(), [""; 0]);
    hosts.configure("n3");
    assert_eq!(hosts.settle(), ["migrate_to db n1"]);
    hosts.migration = Migration::Works;
    hosts.apply(Command::Cleanup {
        what: Cleanup { resource: Some("db".into()), ..Cleanup::default() },
    });
    assert_eq!(hosts.settle(), ["migrate_to db n1", "migrate_from db n3", "stop db n1"]);
}

#[test]
fn a_standby_begins_no_migration_after_a_failed_one() {
    let mut hosts = Hosts::new();
    hosts.migration = Migration::Fails([true, false]);
    hosts.standby(Some("on"));
    assert_eq!(hosts.settle(), ["migrate_to db n1"]);
    hosts.standby(None);
    assert_eq!((hosts.settle(), hosts.staying()), (vec![], vec![]));
    hosts.migration = Migration::Works;
    hosts.standby(Some("on"));
    assert_eq!(boots(&hosts.settle()), 0);
    assert!(hosts.guests.iter().all(|(_, host)| host != "n1"));
}

#[test]
fn a_guest_that_was_migrated_by_hand_stays_where_it_is() {
    // The answer of n2 causes another plan before n3 has answered.
    for host in ["n2", "n3"] {
        let mut hosts = Hosts::new();
        hosts.take_away(&[host]);
        hosts.miss_db();
        assert_eq!(hosts.settle(), ["stop db n1"]);
        let cib = hosts.cluster.cib();
        let found = marks::found(cib);
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| (&*it.node, &*it.details.source))),
            [(host, "n1")]
        );
        assert!(hosts.monitors.contains_key(&("db".into(), host.into())));
        assert!(!cib.to_xml().contains("fail-count") && duplicates::all(cib).is_empty());
    }
}

#[test]
fn a_guest_that_was_migrated_by_hand_is_found_when_any_host_leaves() {
    for (host, leaver) in NODES.into_iter().flat_map(|host| NODES.map(|leaver| (host, leaver))) {
        for deaf in [vec![], vec![host]].into_iter().filter(|it| it.is_empty() || host != "n1") {
            let mut hosts = Hosts::new();
            hosts.take_away(&[host]);
            hosts.deaf = deaf;
            let (node, name, value) = (leaver.into(), "shutdown".into(), Some("1".into()));
            hosts.apply(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
            let left = format!("do_shutdown {leaver}");
            assert!((0..200).any(|_| !hosts.step() || hosts.calls.contains(&left)));
            let case = format!("on {host}: {:?}", hosts.calls);
            assert!(hosts.calls.contains(&left), "{case}");
            assert_eq!((boots(&hosts.calls), hosts.places("db").len()), (0, 1), "{case}");
        }
    }
}

#[test]
fn a_guest_that_was_migrated_by_hand_is_found_after_a_move_or_the_loss_of_its_host() {
    let mut moved = Hosts::new();
    moved.take_away(&["n3"]);
    moved.configure("n2");
    assert_eq!((boots(&moved.settle()), moved.places("db")), (0, vec!["n2"]));

    let mut lost = Hosts::new();
    lost.take_away(&["n3"]);
    lost.guests.retain(|(_, host)| host != "n1");
    lost.apply(Command::NodeLost { node: "n1".into(), incarnation: 1, clean: false });
    lost.apply(Command::ConfirmFenced { node: "n1".into() });
    assert_eq!((boots(&lost.settle()), lost.places("db")), (0, vec!["n3"]));
}

#[test]
fn a_guest_that_has_crashed_or_runs_twice_is_recovered() {
    for elsewhere in [&[][..], &["n2", "n3"]] {
        let mut hosts = Hosts::new();
        hosts.take_away(elsewhere);
        hosts.miss_db();
        let calls = hosts.settle();
        assert_eq!((boots(&calls), hosts.places("db").len()), (1, 1), "{calls:?}");
        assert!(calls.contains(&"stop db n1".into()), "{calls:?}");
    }
}

#[test]
fn a_change_of_mind_at_any_moment_of_a_migration_boots_no_guest() {
    for steps in 1..8 {
        let mut hosts = Hosts::new();
        hosts.configure("n2");
        (0..steps).for_each(|_| _ = hosts.step());
        hosts.configure("n1");
        let calls = hosts.settle();
        assert!(calls.iter().all(|call| !call.starts_with("start")), "{steps}: {calls:?}");
        assert_eq!(hosts.places("db"), ["n1"]);
    }
}

#[test]
fn a_guest_that_was_migrated_by_hand_is_found_after_a_stop_or_a_refresh_on_its_old_host() {
    let disable = Command::Disable { resource: "db".into() };
    let refresh = Cleanup { node: Some("n1".into()), everything: true, ..Cleanup::default() };
    for (command, places) in [(disable, &[][..]), (Command::Cleanup { what: refresh }, &["n3"])] {
        let mut hosts = Hosts::new();
        hosts.take_away(&["n3"]);
        hosts.apply(command);
        assert_eq!((boots(&hosts.settle()), hosts.places("db")), (0, places.to_vec()));
    }

    let mut restarted = Hosts::new();
    restarted.take_away(&["n3"]);
    let cib = restarted.cluster.cib().to_xml().replacen(
        "<operations>",
        r#"<instance_attributes id="p"><nvpair id="x" name="x" value="1"/></instance_attributes><operations>"#,
        1,
    );
    restarted.apply(Command::ReplaceConfig { expected: None, cib: cib.into() });
    let calls = restarted.settle();
    assert!(calls.contains(&"stop db n1".into()), "{calls:?}");
    assert_eq!(restarted.places("db"), ["n3"], "{calls:?}");
}

#[test]
fn a_failed_probe_on_another_host_only_counts_if_the_guest_has_gone_and_is_found_nowhere() {
    let on_n3 = |event: fn(&mut Hosts)| {
        let mut hosts = Hosts::new();
        hosts.is_strict = true;
        hosts.configure("");
        hosts.settle();
        hosts.deaf = vec!["n3"; 9];
        event(&mut hosts);
        let calls = hosts.settle();
        (boots(&calls), calls.contains(&"stop db n3".into()))
    };
    let failed_migration = |hosts: &mut Hosts| {
        hosts.migration = Migration::Fails([true, false]);
        hosts.configure("n2");
    };
    assert_eq!(on_n3(failed_migration), (0, false));
    assert_eq!(on_n3(|hosts| hosts.apply(Command::Disable { resource: "db".into() })), (0, false));
    let found = |hosts: &mut Hosts| {
        hosts.take_away(&["n2"]);
        hosts.miss_db();
    };
    assert_eq!(on_n3(found), (0, false));
    let hidden = |hosts: &mut Hosts| {
        hosts.take_away(&["n3"]);
        hosts.miss_db();
    };
    assert_eq!(on_n3(hidden), (1, true));
}

#[test]
fn a_host_that_never_had_a_guest_does_not_keep_it_down_unless_asked_to() {
    for (is_strict, maintenance) in [(false, false), (false, true), (true, true)] {
        let mut hosts = Hosts::new();
        hosts.is_strict = is_strict;
        hosts.configure("");
        let (node, name) = ("n3".to_owned(), "maintenance".to_owned());
        let (value, lifetime) = (Some(maintenance.to_string()), Lifetime::Permanent);
        hosts.apply(Command::SetAttribute { node, name, value, lifetime });
        hosts.settle();
        hosts.deaf = vec!["n3"; 9];
        hosts.take_away(&[]);
        hosts.miss_db();
        let calls = hosts.settle();
        assert!(hosts.places("db") == ["n1"] && !calls.contains(&"stop db n3".into()), "{calls:?}");
    }
}

#[test]
fn the_target_of_a_failed_migration_is_asked_again_if_its_probe_fails() {
    let mut hosts = Hosts::new();
    (hosts.migration, hosts.deaf) = (Migration::Fails([true, false]), vec!["n2"; 2]);
    hosts.configure("n2");
    assert_eq!(hosts.settle(), ["migrate_to db n1"]);
}

#[test]
fn the_stops_after_two_migrations_keep_the_order_of_their_resources() {
    let mut hosts = Hosts::new();
    hosts.configure_with(r#"kind="Optional""#, "");
    hosts.standby(Some("on"));
    let has_arrived = |hosts: &Hosts, guest: &str| {
        crate::cluster::migrations::traces::has_arrived(hosts.cluster.cib(), "n1", guest)
    };
    while !(has_arrived(&hosts, "db") && has_arrived(&hosts, "app")) {
        assert!(hosts.step_but("stop"), "{:?}", hosts.calls);
    }
    hosts.calls.clear();
    hosts.standby(None);
    assert_eq!(hosts.settle(), ["stop app n1", "stop db n1"]);
}
