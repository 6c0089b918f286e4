//! Carries out a schedule.

use std::collections::BTreeSet;
use std::time::Duration;

use lockstep_daemon::api::types::Status;
use lockstep_engine::parse::{Document, Limits};
use lockstep_node::cli::local_cluster::LocalCluster;
use lockstep_node::cli::local_cluster::evidence::Evidence;

use super::Broken;
use super::change::{Attempt, Change};
use super::schedule::{Round, Schedule, Victim, Who};
use crate::live::observer::{Observer, Seen};
use crate::record::report::chronicle::Chronicle;

/// Time limit for everything that is waited for: it only runs out if something is wrong.
const BOUND: Duration = Duration::from_secs(120);
/// Pause between two questions where no event tells of a change.
const ASK_AGAIN: Duration = Duration::from_millis(50);

/// The cluster and what is known about it.
pub(super) struct Story<'t> {
    local: LocalCluster,
    observer: Observer,
    tell: &'t dyn Fn(&str),
    /// Changes that were sent and not answered.
    unanswered: usize,
    killed: usize,
    /// Rounds in which agents were running when controllers died.
    interrupted: usize,
    marks: usize,
    /// Longest time from a leader's death to the next one's dispatching, in microseconds.
    longest_without_leader_us: u64,
}

/// The cluster, at a moment when nothing is left to do and all controllers are at one state.
struct Whole {
    /// Index of the leading controller.
    leader: usize,
    status: Status,
    /// Digest of the common state.
    digest: String,
}

impl Whole {
    fn of(seen: &Seen) -> Option<Self> {
        let leader = seen.leader()?;
        let (status, state) = (seen.status(leader)?.clone(), seen.state(leader)?);
        Some(Self { leader: leader - 1, status, digest: state.digest.clone() })
    }

    /// Number of the latest plan.
    fn plan(&self) -> u64 {
        let plan = self.status.plan.as_ref();
        plan.map_or(0, |plan| plan.transition)
    }
}

impl<'t> Story<'t> {
    pub(super) fn new(local: LocalCluster, tell: &'t dyn Fn(&str)) -> Self {
        let apis = (0..local.controllers.len()).map(|at| local.client(at));
        let observer = Observer::watch(apis, Chronicle::begin(false));
        Self {
            local,
            observer,
            tell,
            unanswered: 0,
            killed: 0,
            interrupted: 0,
            marks: 0,
            longest_without_leader_us: 0,
        }
    }

    pub(super) async fn stop(self) {
        self.local.stop().await;
    }

    pub(super) async fn play(&mut self, schedule: &Schedule) -> Result<(), Broken> {
        let mut whole = self.until_whole("everything runs").await?;
        (self.tell)(&format!("everything runs after {}", self.since(0)));
        for round in &schedule.rounds {
            whole = self.round(round, &whole).await?;
        }
        let evidence = Evidence::read(&self.local)?;
        let (changes, (states, graphs)) = {
            let seen = self.observer.seen();
            (seen.ledger.changes(), seen.ledger.compared())
        };
        (self.tell)(&format!(
            "\nIt held. {} controllers killed, in {} of {} rounds beside running agents; {changes} changes \
             acknowledged, {} of them not at once;\n{} runs of agents; {states} states and {graphs} \
             graphs compared; longest without a leader in charge: {} ms",
            self.killed,
            self.interrupted,
            schedule.rounds.len(),
            self.unanswered,
            evidence.testimonies.len() / 2,
            self.longest_without_leader_us / 1000,
        ));
        Ok(())
    }

    async fn round(&mut self, round: &Round, before: &Whole) -> Result<Whole, Broken> {
        let unanswered = self.unanswered;
        let started_ms = self.local.clock.monotonic_ms();
        let leader = self.who_leads(before);
        let work = self.change(Some(round.work.clone()));
        let first = {
            let (work, client) = (work.clone(), self.local.client(round.through));
            tokio::spawn(async move { work.attempt(client).await })
        };
        tokio::time::sleep(Duration::from_millis(round.kill_after_ms)).await;

        let mut down = self.kill(round, leader)?;
        let killed_us = self.local.clock.unix_us();
        let killed_ms = self.local.clock.monotonic_ms();
        let names: Vec<_> =
            down.iter().map(|(at, _)| self.local.controllers[*at].node.clone()).collect();
        let led = down.iter().any(|(at, _)| *at == leader);
        if round.write_while_down && round.keeps_quorum() {
            let meanwhile = self.change(None);
            self.until_acknowledged(&meanwhile).await?;
        }
        down.sort_by_key(|(_, down_ms)| *down_ms);
        for (at, down_ms) in down {
            tokio::time::sleep(self.local.clock.until_ms(killed_ms + down_ms)).await;
            self.local.start_controller(at)?;
        }
        match first.await.unwrap_or(Attempt::Unknown) {
            Attempt::Acknowledged(epoch) => self.acknowledged(&work, epoch),
            Attempt::Refused(error) => return Err(Broken::Refused(error)),
            Attempt::Unknown => {
                self.unanswered += 1;
                self.until_acknowledged(&work).await?;
            }
        }
        let whole = self.until_whole("the cluster is whole again").await?;
        let evidence = self.check().await?;

        // Plans have numbers without gaps; the one that was interrupted may have been given up.
        let under_way: usize =
            (before.plan()..=whole.plan()).map(|plan| evidence.under_way_at(plan, killed_us)).sum();
        self.interrupted += usize::from(under_way > 0);
        let controller = &whole.status.controller;
        let in_charge_us = controller.in_charge_since_us.unwrap_or_default();
        let mut without = String::new();
        if led && let Some(us) = in_charge_us.checked_sub(killed_us) {
            self.longest_without_leader_us = self.longest_without_leader_us.max(us);
            without = format!("next leader in charge after {} ms, ", us / 1000);
        }
        (self.tell)(&format!(
            "round {}: holds; killed {} beside {under_way} running agents; {without}whole after {}: \
             index {}, state [{}], plan {}; change {}",
            round.number,
            names.join(" and "),
            self.since(started_ms),
            whole.status.controller.applied,
            short(&whole.digest),
            whole.plan(),
            if self.unanswered > unanswered {
                "acknowledged when asked again"
            } else {
                "acknowledged at once"
            },
        ));
        Ok(whole)
    }

    fn since(&self, from_ms: u64) -> String {
        let ms = self.local.clock.monotonic_ms() - from_ms;
        format!("{}.{:03} s", ms / 1000, ms % 1000)
    }

    /// A change that was not there before.
    fn change(&mut self, work: Option<super::schedule::Work>) -> Change {
        self.marks += 1;
        let mark = format!("change-{}", self.marks);
        Change { mark, work }
    }

    /// Index of the controller that leads, or of the one that led when this was last known.
    fn who_leads(&self, before: &Whole) -> usize {
        self.observer.seen().leader().map_or(before.leader, |number| number - 1)
    }

    fn acknowledged(&self, change: &Change, epoch: u64) {
        self.observer.seen().ledger.acknowledged(change.mark.clone(), epoch);
    }

    /// Kills whom the round names; returns their places and for how long they stay down.
    fn kill(&mut self, round: &Round, leader: usize) -> Result<Vec<(usize, u64)>, Broken> {
        let followers: Vec<_> =
            (0..self.local.controllers.len()).filter(|at| *at != leader).collect();
        let place = |victim: &Victim| match victim.who {
            Who::Leader => leader,
            Who::Follower(which) => followers[which % followers.len()],
        };
        let all: Vec<_> =
            round.victims.iter().map(|victim| (place(victim), victim.down_ms)).collect();
        for (at, _) in &all {
            self.local.kill(*at)?;
            self.killed += 1;
        }
        Ok(all)
    }

    /// Asks the running controllers, one after the other, until a change is acknowledged.
    async fn until_acknowledged(&mut self, change: &Change) -> Result<(), Broken> {
        let local = &mut self.local;
        let asking = async {
            let mut at = 0;
            loop {
                none_ended(local)?;
                at = (at + 1) % local.controllers.len();
                if !local.runs(at) {
                    continue;
                }
                match change.attempt(local.client(at)).await {
                    Attempt::Acknowledged(epoch) => return Ok(epoch),
                    Attempt::Refused(error) => return Err(Broken::Refused(error)),
                    Attempt::Unknown => tokio::time::sleep(ASK_AGAIN).await,
                }
            }
        };
        let Ok(ended) = tokio::time::timeout(BOUND, asking).await else {
            let what = format!("{} is acknowledged", change.mark);
            return Err(self.in_vain(&what));
        };
        self.acknowledged(change, ended?);
        Ok(())
    }

    /// Waits until nothing is left to do and all controllers are at one state.
    async fn until_whole(&mut self, what: &str) -> Result<Whole, Broken> {
        let Self { local, observer, .. } = self;
        let all: Vec<usize> = (1..=local.controllers.len()).collect();
        observer.refresh().await;
        let mut whole = None;
        let found = observer.until(BOUND, |seen| {
            none_ended(local)?;
            seen.check()?;
            whole = Whole::of(seen).filter(|_| seen.is_settled(&all));
            Ok::<_, Broken>(whole.is_some())
        });
        found.await?;
        whole.ok_or_else(|| self.in_vain(what))
    }

    /// Checks all that must hold after a round, and returns the evidence.
    async fn check(&self) -> Result<Evidence, Broken> {
        for (at, controller) in self.local.controllers.iter().enumerate() {
            let nonsense = |how: String| Broken::Nonsense { node: controller.node.clone(), how };
            let told = self.local.client(at).cib().await;
            let text = told.map_err(|error| nonsense(error.to_string()))?;
            let cib = Document::parse(text.as_bytes(), &Limits::default())
                .map_err(|error| nonsense(error.to_string()))?;
            self.observer.seen().ledger.nothing_lost(controller.id, &cib)?;
        }
        let evidence = Evidence::read(&self.local)?;
        // The built-in cluster has no clones: nothing may run on several nodes.
        let on_two = evidence.never_on_two_nodes(&BTreeSet::new());
        let rules = [("rule 1", on_two), ("nothing is run twice", evidence.nothing_twice())];
        for (rule, checked) in rules {
            checked.map_err(|how| Broken::Evidence { rule, how })?;
        }
        Ok(evidence)
    }

    fn in_vain(&self, what: &str) -> Broken {
        Broken::InVain {
            seconds: BOUND.as_secs(),
            what: what.to_owned(),
            standing: self.observer.seen().standing(),
        }
    }
}

/// Controllers end when they are killed, and never else.
fn none_ended(local: &mut LocalCluster) -> Result<(), Broken> {
    match local.ended().into_iter().next() {
        None => Ok(()),
        Some((at, how)) => Err(Broken::Ended {
            node: local.controllers[at].node.clone(),
            how: how.to_string(),
            log: local.log_end(at),
        }),
    }
}

fn short(digest: &str) -> &str {
    digest.get(..8).unwrap_or(digest)
}
