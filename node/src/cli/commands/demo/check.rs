//! `lockstep demo --check`: proves that the next leader finishes the same plan.
//!
//! Runs the whole story unattended. Every claim is checked against what the processes themselves
//! recorded; the first one that does not hold ends the story.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{EventText, PlanStatus, Status};
use lockstep_daemon::host::agent::bundled::Phase;
use lockstep_daemon::host::agent::gate::Gate;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::{attributes, status};

use super::live::{Follower, is_played, say};
use super::printer::Printer;
use crate::cli::local_cluster::LocalCluster;
use crate::cli::local_cluster::evidence::Evidence;
use crate::cli::shared::failure::Failure;
use crate::cli::shared::output::print;
use crate::cli::shared::process;

/// Time limit of every wait. It only runs out if something is wrong.
const BOUND: Duration = Duration::from_secs(60);
/// Pause between two queries where no event reports the change.
const ASK_AGAIN: Duration = Duration::from_millis(10);

/// A plan with fewer actions is interrupted during its first one.
const SHORT_PLAN: usize = 8;

/// Runs the story; Ctrl-C ends it.
pub(super) async fn run(local: LocalCluster) -> Result<(), Failure> {
    let mut story = Story {
        local,
        follower: Follower::default(),
        printer: Printer::default(),
        unread: VecDeque::new(),
        facts: Vec::new(),
    };
    let mut stop = process::signals()?;
    let ended = tokio::select! {
        ended = story.tell() => ended,
        _ = stop.wait_for(|count| *count > 0) => {
            Err(Failure::new(Exit::Error, "interrupted"))
        }
    };
    let Story { local, facts, .. } = story;
    let milliseconds = |us: u64| format!("{}.{} ms", us / 1000, us % 1000 / 100);
    if ended.is_ok() {
        let lines: Vec<_> = facts
            .iter()
            .map(|(what, us)| format!("  {what:52} {:>12}\n", milliseconds(*us)))
            .collect();
        print(&format!("\nEvery claim held. Measured:\n{}", lines.concat()))?;
    }
    local.stop().await;
    ended
}

struct Story {
    local: LocalCluster,
    follower: Follower,
    printer: Printer,
    /// Events that arrived together with an awaited one, behind it.
    unread: VecDeque<EventText>,
    facts: Vec<(&'static str, u64)>,
}

impl Story {
    async fn tell(&mut self) -> Result<(), Failure> {
        let started_us = self.local.clock.unix_us();
        self.until_complete("the first plan is complete").await?;
        let now_us = self.local.clock.unix_us();
        self.facts.push(("cold start until all resources run", now_us - started_us));
        let (leader, before) = self.leader().await?;
        self.until_all_equal("all controllers have the same state").await?;

        let node = busiest(&before)?;
        self.say(&format!(
            "everything runs; now {node} goes to standby, and {} leads",
            self.local.controllers[leader].node
        ))?;
        let gate = Gate::beside(&self.local.witness());
        gate.close().map_err(gate_failed)?;
        let changed = self.standby(leader, &node).await?;
        let (leader, plan) = self.half_done(&gate, changed).await?;
        let killed_us = self.local.clock.unix_us();
        self.local.kill(leader)?;
        gate.open().map_err(gate_failed)?;
        let killed = self.local.controllers[leader].node.clone();
        let done = count(&plan, "done");
        self.say(&format!(
            "KILLED the leader, {killed}: {done} of {} actions of plan {} [{}] were done",
            plan.actions.len(),
            plan.transition,
            &plan.digest[..8]
        ))?;

        self.until("the next leader finishes the plan", |event| {
            event.kind == "completed" && event.transition >= Some(plan.transition)
        })
        .await?;
        let complete_us = self.local.clock.unix_us();
        let (next, after) = self.leader().await?;
        let finished = self.same_plan(&plan, &after)?;
        let controller = &after.controller;
        let (Some(leads_us), Some(in_charge_us), Some(_)) =
            (controller.leads_since_us, controller.in_charge_since_us, controller.first_order_us)
        else {
            return broken("the next leader ordered nothing: the old one was killed too late");
        };
        for (what, at_us) in [
            ("leader killed until the next one leads", leads_us),
            ("leader killed until the next one dispatches", in_charge_us),
            ("leader killed until the plan is complete", complete_us),
        ] {
            self.facts.push((what, at_us.saturating_sub(killed_us)));
        }
        self.prove(&finished, killed_us).await?;

        self.say(&format!("the controller of {killed} is started again"))?;
        let again_us = self.local.clock.unix_us();
        self.local.start_controller(leader)?;
        self.until_all_equal("the restarted controller has caught up").await?;
        let now_us = self.local.clock.unix_us();
        self.facts.push(("killed controller started until it caught up", now_us - again_us));
        let executors = after.nodes.iter().filter(|node| node.online).count();
        self.claim(
            executors == self.local.nodes.len(),
            &format!("no node was lost: {executors} of {} are online", self.local.nodes.len()),
        )?;
        if !self.local.stand_in {
            self.recovery(next).await?;
            self.power_loss().await?;
        }
        Ok(())
    }

    fn say(&self, text: &str) -> Result<(), Failure> {
        say(&self.local, text)
    }

    fn claim(&self, holds: bool, text: &str) -> Result<(), Failure> {
        if holds {
            self.say(&format!("  holds: {text}"))
        } else {
            broken(&format!("it does NOT hold: {text}"))
        }
    }

    fn hold(&self, checked: Result<(), String>, text: &str) -> Result<(), Failure> {
        match checked {
            Ok(()) => self.claim(true, text),
            Err(how) => broken(&format!("it does NOT hold: {text}: {how}")),
        }
    }

    /// Prints events until one matches.
    async fn until(
        &mut self,
        what: &str,
        wanted: impl Fn(&EventText) -> bool,
    ) -> Result<(), Failure> {
        let waiting = async {
            loop {
                while let Some(event) = self.unread.pop_front() {
                    if wanted(&event) {
                        return Ok(());
                    }
                }
                self.check_controllers()?;
                let events = self.follower.next(&self.local).await;
                for line in self.printer.lines(&self.local, &events) {
                    say(&self.local, &line)?;
                }
                self.unread.extend(events);
            }
        };
        match tokio::time::timeout(BOUND, waiting).await {
            Ok(ended) => ended,
            Err(_) => broken(&format!("still waiting after {} s: {what}", BOUND.as_secs())),
        }
    }

    async fn until_complete(&mut self, what: &str) -> Result<(), Failure> {
        self.until(what, |event| event.kind == "completed").await
    }

    fn check_controllers(&mut self) -> Result<(), Failure> {
        self.local.tend_workers()?;
        match self.local.ended().into_iter().next() {
            Some((at, how)) => {
                let node = &self.local.controllers[at].node;
                broken(&format!("the controller of {node}: {how}\n{}", self.local.log_end(at)))
            }
            None => Ok(()),
        }
    }

    /// The leading controller and its status.
    async fn leader(&mut self) -> Result<(usize, Status), Failure> {
        let asking = async {
            loop {
                for at in 0..self.local.controllers.len() {
                    if !self.local.runs(at) {
                        continue;
                    }
                    let status = self.local.client(at).status().await;
                    if let Ok(status) = status
                        && status.controller.in_charge
                    {
                        return (at, status);
                    }
                }
                tokio::time::sleep(ASK_AGAIN).await;
            }
        };
        match tokio::time::timeout(BOUND, asking).await {
            Ok(found) => Ok(found),
            Err(_) => broken("there is no leader"),
        }
    }

    /// Puts a node into standby. Returns the index of that change.
    async fn standby(&mut self, leader: usize, node: &str) -> Result<u64, Failure> {
        let client = self.local.client(leader);
        let text = client.cib().await?;
        let mut cib = Document::parse(text.as_bytes(), &Limits::default())
            .map_err(|error| Failure::new(Exit::Software, error))?;
        attributes::set_permanent(&mut cib, node, "standby", Some("on"));
        Ok(client.replace_config(&status::epoch(&cib).to_string(), cib.to_xml()).await?.index)
    }

    /// Lets actions through the gate until a good part of the plan for a change is done, an agent is held, and more
    /// actions are left.
    async fn half_done(
        &mut self,
        gate: &Gate,
        change: u64,
    ) -> Result<(usize, PlanStatus), Failure> {
        loop {
            // Before the status, so that the status has the results that led to these actions.
            let held = self.held_orders(gate)?;
            let (leader, status) = self.leader().await?;
            let is_planned = status.controller.applied >= change && status.wanted.is_none();
            if let Some(plan) = status.plan.filter(|_| is_planned) {
                let (done, total) = (count(&plan, "done"), plan.actions.len());
                if plan.state != "running" {
                    return broken(&format!(
                        "plan {} is {} with {done} of {total} actions done: there was nothing to \
                         interrupt",
                        plan.transition, plan.state
                    ));
                }
                let far_enough = 3 * done >= total || total < SHORT_PLAN;
                let is_held = plan.actions.iter().any(|action| held.contains(&action.order));
                if far_enough && is_held && count(&plan, "waiting") > 0 {
                    return Ok((leader, plan));
                }
            }
            held.iter().try_for_each(|order| gate.release(order)).map_err(gate_failed)?;
            tokio::time::sleep(ASK_AGAIN).await;
        }
    }

    /// The orders whose agents have begun, and cannot end before the gate releases them.
    fn held_orders(&self, gate: &Gate) -> Result<BTreeSet<String>, Failure> {
        let mut begun = BTreeSet::new();
        for line in Evidence::read(&self.local)?.testimonies {
            match line.phase {
                Phase::Begin if Gate::concerns(&line.task) => begun.insert(line.order),
                _ => begun.remove(&line.order),
            };
        }
        begun.retain(|order| gate.holds(order));
        Ok(begun)
    }

    /// Checks that the completed plan is the interrupted one.
    fn same_plan(&self, interrupted: &PlanStatus, now: &Status) -> Result<PlanStatus, Failure> {
        let Some(plan) = now.plan.clone() else {
            return broken("there is no plan");
        };
        let same = (plan.transition, &plan.digest) == (interrupted.transition, &interrupted.digest);
        self.claim(
            same,
            &format!(
                "the next leader finished the same graph: plan {} [{}]",
                plan.transition,
                &plan.digest[..8]
            ),
        )?;
        let done = count(&plan, "done");
        self.claim(
            plan.state == "complete" && done == plan.actions.len(),
            &format!("all {done} of its {} actions are done", plan.actions.len()),
        )?;
        self.claim(plan.different.is_empty(), "no controller computed another one")?;
        Ok(plan)
    }

    /// Checks that the journals of the executors and the records of the agents agree.
    async fn prove(&self, plan: &PlanStatus, killed_us: u64) -> Result<(), Failure> {
        let evidence = Evidence::read(&self.local)?;
        self.hold(
            evidence.exactly_once(plan),
            "every action ran exactly once (journals and agents agree)",
        )?;
        self.hold(evidence.nothing_twice(), "no action of any plan was run twice")?;
        self.hold(
            evidence.never_on_two_nodes(&self.several()?),
            "no resource was ever active on two nodes",
        )?;
        let before = evidence.begun_between(plan.transition, 0, killed_us);
        let after = evidence.begun_between(plan.transition, killed_us, u64::MAX);
        let open = evidence.under_way_at(plan.transition, killed_us);
        self.claim(before > 0 && after > 0, &format!(
            "it was interrupted: {before} actions begun before the kill ({open} of them under way), \
             {after} after it"
        ))
    }

    /// Resources that may run on several nodes: members of clones and bundles.
    fn several(&self) -> Result<BTreeSet<String>, Failure> {
        let path = self.local.folder.join("cluster.xml");
        let bytes = std::fs::read(&path)
            .map_err(|error| Failure::new(Exit::Io, format!("{}: {error}", path.display())))?;
        let cib = Document::parse(&bytes, &Limits::default())
            .map_err(|error| Failure::new(Exit::Software, error))?;
        let kinds = ["clone", "master", "bundle"];
        let sets = cib.descendants(cib.root()).filter(|e| kinds.contains(&cib.name(*e)));
        let members = sets.flat_map(|set| cib.descendants(set));
        Ok(members.filter_map(|e| cib.id(e).map(str::to_owned)).collect())
    }

    /// Waits until all controllers have applied the same entries and have the same state.
    async fn until_all_equal(&mut self, what: &str) -> Result<(), Failure> {
        let asking = async {
            loop {
                self.check_controllers()?;
                let mut digests = Vec::new();
                for at in 0..self.local.controllers.len() {
                    digests.extend(self.local.client(at).digest().await.ok());
                }
                let all = digests.len() == self.local.controllers.len();
                if all && digests.array_windows().all(|[a, b]| a == b) {
                    return Ok(digests.swap_remove(0));
                }
                let same_index = digests.array_windows().all(|[a, b]| a.index == b.index);
                if all && same_index {
                    return broken(&format!("controllers differ at one index: {digests:?}"));
                }
                tokio::time::sleep(ASK_AGAIN).await;
            }
        };
        let digest = match tokio::time::timeout(BOUND, asking).await {
            Ok(ended) => ended?,
            Err(_) => return broken(&format!("still waiting after {} s: {what}", BOUND.as_secs())),
        };
        self.claim(
            true,
            &format!(
                "{what}: index {}, state [{}] on all {}",
                digest.index,
                &digest.digest[..8],
                self.local.controllers.len()
            ),
        )
    }

    /// Checks that a monitor notices a service that died, and that it is restarted.
    async fn recovery(&mut self, leader: usize) -> Result<(), Failure> {
        let status = self.local.client(leader).status().await?;
        let mut played = status.resources.iter().filter(|r| is_played(r, false));
        let active = played.find_map(|resource| {
            let active = resource.active.first()?;
            Some((resource.id.clone(), active.node.clone()))
        });
        let Some((resource, node)) = active else {
            return broken("nothing runs");
        };
        let state = self.local.agents_folder(&node).join(format!("{resource}.state"));
        std::fs::remove_file(&state)
            .map_err(|error| Failure::new(Exit::Io, format!("{}: {error}", state.display())))?;
        let died_us = self.local.clock.unix_us();
        self.say(&format!("{resource} died on {node}"))?;
        self.until("its monitor notices", |event| event.kind == "observed").await?;
        self.until_complete("it is recovered").await?;
        let now_us = self.local.clock.unix_us();
        self.facts.push(("service died until it was recovered (monitor: 2 s)", now_us - died_us));
        let (_, status) = self.leader().await?;
        let back = status.resources.iter().find(|r| r.id == resource);
        let runs = back.is_some_and(|r| r.active.iter().any(|a| a.role != "stopped" && !a.failed));
        self.claim(runs, &format!("{resource} runs again"))
    }

    /// Checks that a node without power is fenced before its resources start elsewhere.
    async fn power_loss(&mut self) -> Result<(), Failure> {
        let (_, before) = self.leader().await?;
        let node = busiest(&before)?;
        let lost_us = self.local.clock.unix_us();
        self.local.power_off(&node)?;
        self.say(&format!("{node} lost its power"))?;
        self.until("it is noticed", |event| event.kind == "node_lost").await?;
        self.until_complete("its resources run elsewhere").await?;
        let now_us = self.local.clock.unix_us();
        let evidence = Evidence::read(&self.local)?;
        if let Some(fenced_us) = evidence.fenced_after(&node, lost_us) {
            let took_us = fenced_us.saturating_sub(lost_us);
            self.facts.push(("node lost its power until it was fenced", took_us));
        }
        let took_us = now_us.saturating_sub(lost_us);
        self.facts.push(("node lost its power until all of it runs elsewhere", took_us));
        self.hold(
            evidence.recovered_only_after_fencing(&node, lost_us),
            "nothing was started elsewhere before the node was fenced",
        )?;
        self.hold(
            evidence.never_on_two_nodes(&self.several()?),
            "no resource was ever active on two nodes",
        )?;
        if let Some(at) = self.local.controllers.iter().position(|c| c.node == node) {
            self.say(&format!("{node} is started again"))?;
            self.local.start_controller(at)?;
            self.until("it is back", |event| event.kind == "node_up").await?;
            self.until_complete("it is a member again").await?;
            self.until_all_equal("all controllers have the same state").await?;
        }
        Ok(())
    }
}

fn count(plan: &PlanStatus, progress: &str) -> usize {
    plan.actions.iter().filter(|action| action.progress == progress).count()
}

/// The node on which most resources run.
fn busiest(status: &Status) -> Result<String, Failure> {
    let active = |node: &str| {
        let here = status.resources.iter().filter(|r| r.active.iter().any(|a| a.node == node));
        here.count()
    };
    let most = status.nodes.iter().max_by_key(|node| active(&node.name));
    match most {
        Some(node) if active(&node.name) > 0 => Ok(node.name.clone()),
        _ => broken("nothing runs anywhere"),
    }
}

fn gate_failed(error: std::io::Error) -> Failure {
    Failure::new(Exit::Io, format!("cannot write the agents' gate: {error}"))
}

fn broken<T>(text: &str) -> Result<T, Failure> {
    Err(Failure::new(Exit::Error, text))
}
