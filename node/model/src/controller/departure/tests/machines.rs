//! Machines with a controller and an executor each. The log commits at once while a majority of the voters runs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use lockstep_engine::time::Timestamp;

use super::super::*;
use crate::cluster::command::{Entry, VERSION};
use crate::cluster::view;
use crate::controller::testing::settings;
use crate::controller::{
    Changed, Input, Joined, Patience, Settings, TakeOverAnswer, WithoutQuorum,
};
use crate::executor::{Executor, Identity, Input as ExecutorInput, Record, StartRun};
use crate::orders::{Outcome, ResultCode, Status};
use crate::policy::Engine;

const TICK_MS: u64 = 200;
/// The timeout of the start of `web`.
pub(super) const START_MS: u64 = 200_000;

/// `web` runs beside the promoted instance of `db`, which prefers n1.
fn cib(policy: &str) -> String {
    format!(
        r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>
        <nvpair id="q" name="no-quorum-policy" value="{policy}"/></cluster_property_set></crm_config><nodes/><resources>
        <primitive id="web" class="ocf" provider="p" type="T"><operations>
        <op id="s" name="start" interval="0" timeout="{START_MS}ms"/></operations></primitive>
        <clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="p" type="T"><operations>
        <op id="u" name="monitor" interval="30s" role="Unpromoted"/></operations></primitive></clone>
        </resources><constraints>
        <rsc_order id="r" first="dbs" first-action="promote" then="web" then-action="start"/>
        <rsc_colocation id="c" rsc="web" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>
        </constraints></configuration></cib>"#
    )
}

#[derive(Default)]
struct Machine {
    controller: Option<Controller>,
    executor: Option<Executor>,
    boots: u64,
    applied: usize,
    journal: Vec<Record>,
    /// Agents that are running, with the times at which they end.
    agents: Vec<(StartRun, u64)>,
    /// The code that a monitor of each running service returns.
    services: BTreeMap<String, i32>,
    ran: Vec<String>,
    /// How the controller ended, and whether it could disarm its watchdog.
    end: Option<(Departure, bool)>,
}

enum Parcel {
    Controller(usize, Input),
    Executor(usize, ExecutorInput),
}

#[derive(Default)]
pub(super) struct Machines {
    all: Vec<Machine>,
    voters: BTreeSet<usize>,
    leader: Option<usize>,
    term: u64,
    log: Vec<Vec<u8>>,
    mail: VecDeque<Parcel>,
    now_ms: u64,
    /// Exit codes that replace those of working agents.
    pub(super) codes: BTreeMap<&'static str, i32>,
    /// A task that takes this long.
    pub(super) slow: Option<(&'static str, u64)>,
    /// The reasons for which nodes wanted to fence themselves or others.
    pub(super) fencings: Vec<String>,
}

fn name(at: usize) -> String {
    format!("n{}", at + 1)
}

fn link(controller: usize, executor: usize) -> ConnectionId {
    ConnectionId((controller * 10 + executor) as u64)
}

impl Machines {
    pub(super) fn unconfigured(count: usize) -> Self {
        let all = (0..count).map(|_| Machine::default()).collect();
        let mut machines = Self { all, voters: (0..count).collect(), ..Self::default() };
        (0..count).for_each(|at| machines.boot(at));
        machines.pass(TICK_MS);
        machines
    }

    pub(super) fn running(count: usize, policy: &str) -> Self {
        let mut machines = Self::unconfigured(count);
        // Their arrival has added the nodes to the configuration.
        let nodes: String = (0..count)
            .map(|at| format!(r#"<node id="{}" uname="{}"/>"#, at + 1, name(at)))
            .collect();
        let cib = cib(policy).replace("<nodes/>", &format!("<nodes>{nodes}</nodes>")).into();
        machines.commit(Command::ReplaceConfig { expected: None, cib });
        (0..count).for_each(|at| machines.set(at, "master-db", &(9 - at).to_string()));
        machines.pass(4_000);
        assert_eq!(machines.all[0].services, [("db".into(), 8), ("web".into(), 0)].into());
        machines.all.iter_mut().for_each(|machine| machine.ran.clear());
        machines
    }

    pub(super) fn boot(&mut self, at: usize) {
        let settings = Settings { voters: self.all.len(), ..settings(at as u64 + 1) };
        let controller = Controller::new(settings, Arc::new(Engine)).of_versions(VERSION, VERSION);
        let machine = &mut self.all[at];
        machine.boots += 1;
        let identity = Identity { node: name(at), journal: 1, incarnation: machine.boots };
        let (mut executor, ..) = Executor::recover(identity, machine.journal.clone());
        executor.after_boot();
        machine.controller = Some(controller.on_node(&name(at), Patience::default()));
        (machine.executor, machine.applied) = (Some(executor), 0);
        if self.all.len() > 2 {
            let nodes = (0..self.all.len()).map(name).collect();
            self.mail.push_back(Parcel::Controller(at, Input::VotingNodes { nodes }));
        }
        for other in 0..self.all.len() {
            self.connect(other, at);
            if other != at {
                self.connect(at, other);
            }
        }
        self.elect();
    }

    pub(super) fn cut_power(&mut self, machines: &[usize]) {
        for at in machines {
            self.end_executor(*at);
            self.end_controller(*at);
            self.all[*at].services.clear();
        }
        self.elect();
    }

    /// Restarts a controller without its executor. It has only this part of the log, and no quorum to learn the rest.
    pub(super) fn restart_behind(&mut self, at: usize, entries: usize) {
        self.log.truncate(entries);
        self.end_controller(at);
        let settings = Settings { voters: self.all.len(), ..settings(at as u64 + 1) };
        let controller = Controller::new(settings, Arc::new(Engine)).of_versions(VERSION, VERSION);
        self.all[at].controller = Some(controller.on_node(&name(at), Patience::default()));
        self.all[at].applied = 0;
        self.connect(at, at);
        self.elect();
    }

    pub(super) fn log_length(&self) -> usize {
        self.log.len()
    }

    /// Tells a node to stop.
    pub(super) fn stop(&mut self, at: usize) {
        let now = self.now();
        self.all[at].controller.as_mut().unwrap().leave(&name(at), now);
    }

    /// Moves `web` to n2, and waits until it is being started there.
    pub(super) fn move_web(&mut self) {
        self.set(1, "master-db", "1000");
        self.pass(3_000);
        assert_eq!(self.ran(1).last(), Some(&"start web"));
    }

    pub(super) fn pass(&mut self, ms: u64) {
        for _ in 0..ms / TICK_MS {
            self.now_ms += TICK_MS;
            for at in 0..self.all.len() {
                self.end_agents(at);
                self.mail.push_back(Parcel::Executor(at, ExecutorInput::Tick));
                self.mail.push_back(Parcel::Controller(at, Input::Tick));
                self.deliver();
                self.release_executors(at);
                self.end_if_departed(at);
            }
        }
    }

    pub(super) fn end_of(&self, at: usize) -> Option<(Departure, bool)> {
        self.all[at].end.clone()
    }

    /// Whether neither a service nor the executor runs on a machine.
    pub(super) fn is_quiet(&self, at: usize) -> bool {
        self.all[at].services.is_empty() && self.all[at].executor.is_none()
    }

    pub(super) fn ran(&self, at: usize) -> Vec<&str> {
        self.all[at].ran.iter().map(String::as_str).collect()
    }

    /// The online nodes as a machine's tools show them, each with its services.
    pub(super) fn partition(&self, at: usize) -> Vec<String> {
        let cib = self.all[at].controller.as_ref().unwrap().partition(self.now()).unwrap();
        let (resources, nodes) = view::present(&cib, Timestamp::utc(self.now().at));
        let online = nodes.iter().filter(|node| node.online);
        let described = online.map(|node| {
            let here = resources.iter().filter_map(|resource| {
                let activity = resource.active.iter().find(|on| on.node == node.name)?;
                Some(format!(" {} {:?}", resource.id, activity.role))
            });
            format!("{}:{}", node.name, here.collect::<String>())
        });
        described.collect()
    }

    pub(super) fn changed(&self, at: usize) -> Changed {
        self.all[at].controller.as_ref().unwrap().changed_without_quorum()
    }

    /// Number of nodes that have not left in order, according to the log.
    pub(super) fn expected(&self) -> usize {
        let mut reader =
            Controller::new(settings(1), Arc::new(Engine)).of_versions(VERSION, VERSION);
        for (index, data) in (1..).zip(self.log.clone()) {
            reader.step(self.now(), Input::Committed { index, data }).unwrap();
        }
        let cib = reader.cluster().cib();
        (0..self.all.len()).filter(|at| status::is_expected(cib, &name(*at))).count()
    }

    fn now(&self) -> Moment {
        Moment { monotonic_ms: self.now_ms, at: 1 + self.now_ms as i64 / 1_000, utc_offset: 0 }
    }

    fn commit(&mut self, command: Command) {
        self.log.push(Entry { at: self.now().at, request: None, command }.encode());
    }

    pub(super) fn set(&mut self, at: usize, attribute: &str, value: &str) {
        let (node, value, lifetime) = (name(at), Some(value.to_owned()), Lifetime::Transient);
        self.commit(Command::SetAttribute { node, name: attribute.to_owned(), value, lifetime });
    }

    fn connect(&mut self, controller: usize, at: usize) {
        if let Some(executor) = &mut self.all[at].executor {
            executor.opened(link(controller, at));
            let Identity { node, journal, incarnation } = executor.identity().clone();
            let executor =
                Joined { node, journal, incarnation, acknowledged: executor.acknowledged() };
            let input = Input::Joined { connection: link(controller, at), executor };
            self.mail.push_back(Parcel::Controller(controller, input));
        }
    }

    pub(super) fn end_executor(&mut self, at: usize) {
        self.all[at].executor = None;
        let closed = |other| Parcel::Controller(other, Input::Closed(link(other, at)));
        self.mail.extend((0..self.all.len()).map(closed));
    }

    fn end_controller(&mut self, at: usize) {
        self.all[at].controller = None;
        let closed = |other| Parcel::Executor(other, ExecutorInput::Closed(link(at, other)));
        self.mail.extend((0..self.all.len()).map(closed));
    }

    fn release_executors(&mut self, at: usize) {
        let now = self.now();
        let Some(controller) = &mut self.all[at].controller else { return };
        for connection in controller.release_executors(now) {
            let executor = connection.0 as usize % 10;
            self.mail.push_back(Parcel::Executor(executor, ExecutorInput::Closed(connection)));
            self.mail.push_back(Parcel::Controller(at, Input::Closed(connection)));
            self.connect(at, executor);
        }
    }

    fn end_if_departed(&mut self, at: usize) {
        let Some(controller) = &self.all[at].controller else { return };
        let Some(end) = controller.departure().filter(|end| !matches!(end, Departure::Waits(_)))
        else {
            return;
        };
        if self.voters.len() == 2 && self.leader.is_some() && *end == Departure::Done {
            self.voters.remove(&at);
        }
        self.all[at].end = Some((end.clone(), controller.has_stopped()));
        self.end_controller(at);
        self.elect();
    }

    fn elect(&mut self) {
        let running = self.voters.iter().filter(|at| self.all[**at].controller.is_some());
        let running: Vec<usize> = running.copied().collect();
        let leader = running.last().copied().filter(|_| running.len() * 2 > self.voters.len());
        self.term += u64::from(leader != self.leader);
        self.leader = leader;
        for at in 0..self.all.len() {
            let role = Input::Role { leads: leader == Some(at), term: self.term };
            self.mail.push_back(Parcel::Controller(at, role));
            self.mail.push_back(Parcel::Controller(at, Input::Quorum { has: leader.is_some() }));
        }
        self.deliver();
    }

    fn end_agents(&mut self, at: usize) {
        let machine = &mut self.all[at];
        for (run, _) in machine.agents.extract_if(.., |(_, ends_ms)| *ends_ms <= self.now_ms) {
            let resource = run.operation.resource.clone();
            let found = machine.services.get(&resource).copied().unwrap_or(7);
            let (code, after) = match run.operation.task.as_str() {
                "start" => (0, 0),
                "promote" => (0, 8),
                "demote" if found != 7 => (0, 0),
                "stop" => (0, 7),
                _ => (found, found),
            };
            let code = self.codes.get(describe(&run).as_str()).copied().unwrap_or(code);
            machine.services.insert(resource, after);
            machine.services.retain(|_, code| *code != 7);
            let outcome = Outcome::new(ResultCode(code), Status::Done, "");
            self.mail
                .push_back(Parcel::Executor(at, ExecutorInput::Ended { run: run.run, outcome }));
        }
    }

    fn deliver(&mut self) {
        loop {
            for at in 0..self.all.len() {
                while let Some(data) = self.log.get(self.all[at].applied).cloned() {
                    self.all[at].applied += 1;
                    let index = self.all[at].applied as u64;
                    self.step_controller(at, Input::Committed { index, data });
                }
            }
            match self.mail.pop_front() {
                Some(Parcel::Controller(at, input)) => self.step_controller(at, input),
                Some(Parcel::Executor(at, input)) => self.step_executor(at, input),
                None => return,
            }
        }
    }

    fn step_controller(&mut self, at: usize, input: Input) {
        let now = self.now();
        let Some(controller) = &mut self.all[at].controller else { return };
        for effect in controller.step(now, input).unwrap() {
            match effect {
                Effect::Propose(entry) if self.leader.is_some() => self.log.push(entry.encode()),
                Effect::Tell { connection: from, message } => {
                    let input = ExecutorInput::Message { from, message };
                    self.mail.push_back(Parcel::Executor(from.0 as usize % 10, input));
                }
                Effect::WithoutQuorum(WithoutQuorum::FenceSelf(why)) => self.fencings.push(why),
                Effect::PrepareTakeOver { .. } if self.is_half(at) => {
                    self.fencings.push("a take-over".into());
                }
                Effect::PrepareTakeOver { .. } => {
                    let answer = Input::TakeOver(TakeOverAnswer::NoHalves);
                    self.mail.push_back(Parcel::Controller(at, answer));
                }
                _ => {}
            }
        }
    }

    /// Whether exactly half of the voters run, and this one is among them.
    fn is_half(&self, at: usize) -> bool {
        let running = self.voters.iter().filter(|at| self.all[**at].controller.is_some());
        self.voters.contains(&at) && running.count() * 2 == self.voters.len()
    }

    fn step_executor(&mut self, at: usize, input: ExecutorInput) {
        let machine = &mut self.all[at];
        let Some(executor) = &mut machine.executor else { return };
        let effects = executor.step(self.now_ms, input);
        machine.journal.extend(effects.records);
        for run in effects.runs {
            machine.ran.push(describe(&run));
            let slow = self.slow.filter(|(task, _)| *task == run.operation.task);
            machine.agents.push((run, self.now_ms + slow.map_or(TICK_MS, |(_, ms)| ms)));
        }
        for (connection, message) in effects.messages {
            let input = Input::Heard { connection, message };
            self.mail.push_back(Parcel::Controller(connection.0 as usize / 10, input));
        }
        if effects.leave {
            self.end_executor(at);
        }
    }
}

fn describe(StartRun { operation, .. }: &StartRun) -> String {
    let is_probe = operation.task == "monitor" && operation.interval_ms == 0;
    format!("{} {}", if is_probe { "probe" } else { &operation.task }, operation.resource)
}
