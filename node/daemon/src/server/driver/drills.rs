//! Plays drills in the background, and keeps their results.
//!
//! The core only hands out a copy of its CIB, so no real plan waits for a drill. Each drill runs on a thread of low
//! priority, followed by a pause in proportion to its processor time.
//!
//! Every controller plays the drills that `status` and the page show, so each can answer by itself. Pairs of machines
//! and failures of services are many more: only followers play those.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_base::clock::{Clock, thread_time};
use lockstep_engine::rearrange::Migration;
use lockstep_model::checks::REPORT;
use lockstep_model::cluster::command::Epoch;
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::cluster::status;
use tokio::sync::oneshot;

use super::{CoreHandle, View};
use crate::analysis::drill::reserve::{DrillPolicy, Drilled, Onset};
use crate::analysis::drill::{Baseline, DrillError, Scenario};
use crate::api::types::{Drill, DrillConditions, DrillKind, Drills};

/// Drills use at most one part in this many of a processor.
const SHARE: u32 = 25;
/// The share of this much idle time can be used at once, so a small cluster has its results without a pause.
const SAVED_UP: Duration = Duration::from_secs(10);
/// The nice value of drills, relative to the controller.
const NICENESS: i32 = 10;
/// Pause between two looks for changes.
const LOOK: Duration = Duration::from_millis(250);
/// Number of looks for which a plan under way postpones drills.
const BUSY_LOOKS: u32 = 120;
/// Upper bound on the services in all kept results of pairs and of services.
const MAX_KEPT_SERVICES: usize = 100_000;

/// Identifies a state of the cluster, as far as drills depend on it.
#[derive(Clone, Debug, PartialEq)]
struct Version {
    epoch: Epoch,
    updates: u64,
    plan: u64,
    /// A hash of what the checks of machines have found.
    findings: u64,
    /// The conditions that concern the controllers. The drills are played with these.
    votes: DrillConditions,
    leads: bool,
    is_busy: bool,
}

impl Version {
    fn of(view: &View<'_>, mut votes: DrillConditions) -> Self {
        let cluster = view.cluster();
        let mut findings = DefaultHasher::new();
        hidden_attributes::of_all_nodes(cluster.cib(), REPORT)
            .for_each(|report| report.hash(&mut findings));
        votes.learn_from_health(&view.health());
        Self {
            findings: findings.finish(),
            epoch: cluster.epoch(),
            updates: status::number(cluster.cib(), "num_updates"),
            plan: cluster.planned(),
            votes,
            leads: view.leads(),
            is_busy: cluster.wanted().is_some()
                || cluster.transition().is_none_or(|plan| !plan.is_over()),
        }
    }
}

/// The results of a controller's drills. Clones share them.
#[derive(Clone, Default)]
pub(super) struct DrillBoard(Arc<Mutex<Results>>);

impl DrillBoard {
    fn lock(&self) -> MutexGuard<'_, Results> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Default)]
struct Results {
    /// Counts the states for which drills were played.
    round: u64,
    /// The latest of these states, with its time.
    played: Option<(Version, i64)>,
    /// The drills that every controller plays, all for that state.
    shown: Vec<Drill>,
    /// The nodes that could not be fenced in that state, each with the reason.
    unfenceable: BTreeMap<String, String>,
    /// The migrations that would have given that state its reserve.
    repair: Vec<Migration>,
    /// The other drills by their names, each with its round.
    others: BTreeMap<String, (u64, Drill)>,
    /// When alarming drills became so, if this process saw that.
    onsets: BTreeMap<String, Onset>,
}

impl Results {
    fn begin_round(&mut self, version: Version, at: i64, shown: Vec<Drill>, onset: Option<&Onset>) {
        let is_alarming = |drills: &[Drill], what: &str| {
            drills.iter().any(|one| one.what == what && one.is_alarming())
        };
        self.onsets.retain(|what, _| is_alarming(&shown, what));
        for drill in shown
            .iter()
            .filter(|drill| drill.is_alarming() && !is_alarming(&self.shown, &drill.what))
        {
            self.onsets.extend(onset.map(|onset| (drill.what.clone(), onset.clone())));
        }
        self.round += 1;
        self.played = Some((version, at));
        self.shown = shown;
    }

    /// Forgets drills that no longer exist, and puts those first that have waited longest.
    fn queue(&mut self, scenarios: &mut [Scenario]) {
        let mut known = std::mem::take(&mut self.others);
        self.others = scenarios.iter().filter_map(|one| known.remove_entry(&one.what)).collect();
        scenarios.sort_by_key(|one| self.others.get(&one.what).map(|(round, _)| *round));
    }

    fn has_room(&self) -> bool {
        let sizes =
            self.others.values().map(|(_, drill)| 1 + drill.lost.len() + drill.interrupted.len());
        sizes.sum::<usize>() < MAX_KEPT_SERVICES
    }

    fn is_for(&self, version: &Version) -> bool {
        self.played.as_ref().is_some_and(|(played, _)| played == version)
    }
}

impl CoreHandle {
    /// Plays drills after each change, until the core ends.
    pub(crate) async fn keep_drilling(self) {
        let mut pace = Pace { clock: Clock::start(), rested_at: Duration::ZERO };
        let (mut tried, mut busy_looks) = (None, 0);
        while let Some(version) = self.version().await {
            let is_new = version.plan > 0 && tried.as_ref() != Some(&version);
            if is_new && version.is_busy && busy_looks < BUSY_LOOKS {
                busy_looks += 1;
            } else if is_new {
                if self.play_round(&version, &mut pace).await.is_none() {
                    *self.drills.lock() = Results::default();
                }
                (tried, busy_looks) = (Some(version), 0);
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Plays the drills for one state; `None` if they are switched off or impossible.
    async fn play_round(&self, version: &Version, pace: &mut Pace) -> Option<()> {
        let previous = self.drills.lock().played.clone();
        let asked = self.ask(|view| {
            let cib = view.cluster().cib();
            let onset = previous.map(|(previous, _)| onset(view, &previous));
            (DrillPolicy::of(cib) != DrillPolicy::Off).then(|| (cib.clone(), view.time(), onset))
        });
        let (cib, now, onset) = asked.await??;
        let conditions = self.conditions_of(version.clone()).await?;
        let prepare = move || {
            let baseline = Baseline::new(cib, now, conditions)?;
            Ok((baseline.scenarios(), baseline.unfenceable(), Arc::new(baseline)))
        };
        let (scenarios, unfenceable, baseline) = pace.run(prepare).await?;
        let (first, mut others): (Vec<_>, Vec<_>) =
            scenarios.into_iter().partition(|one| one.kind <= DrillKind::Group);
        // These are finished in spite of further changes. Otherwise a restless cluster would never have a result.
        let mut shown = Vec::new();
        for scenario in first {
            shown.push(pace.play(&baseline, scenario).await?);
        }
        let (searched, played) = (Arc::clone(&baseline), shown.clone());
        let repair = pace.run(move || Ok(searched.repair(&played))).await?;
        {
            let mut results = self.drills.lock();
            results.begin_round(version.clone(), now.seconds, shown, onset.as_ref());
            (results.unfenceable, results.repair) = (unfenceable, repair);
        }
        if version.leads {
            others.clear();
        }
        self.drills.lock().queue(&mut others);
        for scenario in others {
            if self.version().await? != *version {
                break;
            }
            let Some(drill) = pace.play(&baseline, scenario).await else {
                continue;
            };
            let mut results = self.drills.lock();
            results.others.remove(&drill.what);
            if !results.has_room() {
                break;
            }
            let round = results.round;
            results.others.insert(drill.what.clone(), (round, drill));
        }
        Some(())
    }

    async fn version(&self) -> Option<Version> {
        let members = self.group().members;
        let voters =
            members.voters.iter().filter_map(|id| members.names.get(id).cloned()).collect();
        let silent = self.voters().silent.into_keys().collect();
        let asked = self.ask(|view| {
            let timed = DrillConditions::with_timers(&view.config().timers);
            Version::of(view, DrillConditions { voters, silent, ..timed })
        });
        asked.await
    }

    /// What drills need to know besides the CIB.
    pub(crate) async fn drill_conditions(&self) -> Option<DrillConditions> {
        self.conditions_of(self.version().await?).await
    }

    async fn conditions_of(&self, version: Version) -> Option<DrillConditions> {
        let cores = std::thread::available_parallelism()
            .map_or(1, |cores| cores.get().try_into().unwrap_or(1));
        let asked = self.ask(move |view| {
            let mut conditions = DrillConditions { cores, ..version.votes };
            conditions.learn_from_history(view.cluster());
            conditions
        });
        let mut conditions = asked.await?;
        self.events
            .read(|events| events.iter().for_each(|event| conditions.learn_from_event(event)));
        Some(conditions)
    }

    /// The same, with what previews need.
    pub(crate) async fn preview_conditions(&self) -> Option<DrillConditions> {
        let mut conditions = self.drill_conditions().await?;
        let asked = self.ask(move |view| {
            conditions.learn_the_present(view.cluster());
            conditions
        });
        let mut conditions = asked.await?;
        // Only the leader knows which of the actions that are due have to wait.
        if !conditions.running.is_empty() {
            let facts = self.facts().await;
            let is_held = |order| facts.iter().any(|facts| facts.held.contains_key(order));
            let running = conditions.running.iter().filter(|action| !is_held(&action.order));
            conditions.running = running.cloned().collect();
        }
        Some(conditions)
    }

    /// The results of the drills that this controller has played.
    pub(crate) async fn drills(&self) -> Option<Drills> {
        let version = self.version().await?;
        let results = self.drills.lock();
        let shown = results.shown.iter().map(|drill| (results.round, drill));
        let mut drills = Drills::default();
        for (round, drill) in
            shown.chain(results.others.values().map(|(round, drill)| (*round, drill)))
        {
            let is_current = results.is_for(&version) && round == results.round;
            let list = if is_current { &mut drills.current } else { &mut drills.outdated };
            list.push(drill.clone());
        }
        Some(drills)
    }

    /// The reserve according to the latest drills, with its problems.
    pub(super) async fn drilled(&self) -> Option<Drilled> {
        let version = self.version().await?;
        let results = self.drills.lock();
        let (_, at) = results.played.as_ref()?;
        let onset = |drill: &Drill| results.onsets.get(&drill.what).cloned();
        let mut drilled =
            Drilled::of(&results.shown, &results.unfenceable, &results.repair, *at, onset)?;
        drilled.reserve.outdated = !results.is_for(&version);
        Some(drilled)
    }
}

/// The first change after a state.
fn onset(view: &View<'_>, previous: &Version) -> Onset {
    let cluster = view.cluster();
    let plan = cluster.history().record(previous.plan + 1).map(|record| &record.head);
    let change = match plan {
        _ if cluster.epoch() != previous.epoch => format!("configuration {}", cluster.epoch()),
        Some(plan) => format!("plan {}, after {}", plan.transition, plan.told_reason()),
        None => format!("plan {}", cluster.planned()),
    };
    Onset { at: plan.map_or(view.time().seconds, |plan| plan.now), change }
}

/// Keeps drills within their share of a processor.
struct Pace {
    clock: Clock,
    /// When the work so far is paid for, counted from [`SAVED_UP`] before the clock's start.
    rested_at: Duration,
}

impl Pace {
    async fn play(&mut self, baseline: &Arc<Baseline>, scenario: Scenario) -> Option<Drill> {
        let baseline = Arc::clone(baseline);
        self.run(move || Ok(Drill { steps: Vec::new(), ..baseline.play(&scenario)? })).await
    }

    /// Runs work on a new thread, because a thread cannot get its priority back.
    async fn run<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> Result<T, DrillError> + Send + 'static,
    ) -> Option<T> {
        tokio::time::sleep(self.pause(self.clock.elapsed())).await;
        let began = self.clock.elapsed();
        let (reply, answer) = oneshot::channel();
        let thread = std::thread::Builder::new().name("drill".into()).spawn(move || {
            // On Linux this concerns only the calling thread. If it fails, the pauses still apply.
            let _ = rustix::process::nice(NICENESS);
            let result = work();
            drop(reply.send((result, thread_time())));
        });
        thread
            .inspect_err(|error| tracing::warn!(%error, "cannot start a thread for drills"))
            .ok()?;
        let (result, used) = answer.await.ok()?;
        self.charge(began, used);
        result.inspect_err(|error| tracing::warn!(%error, "cannot play a drill")).ok()
    }

    fn pause(&self, now: Duration) -> Duration {
        self.rested_at.saturating_sub(now + SAVED_UP)
    }

    fn charge(&mut self, began: Duration, used: Duration) {
        self.rested_at = self.rested_at.max(began) + used * SHARE;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endless_drills_stay_within_their_share_even_after_a_long_rest() {
        const DRILL: Duration = Duration::from_millis(30);
        let mut pace = Pace { clock: Clock::start(), rested_at: Duration::ZERO };
        let began = Duration::from_secs(86_400);
        let (mut now, mut used) = (began, Duration::ZERO);
        while now < began + Duration::from_secs(60) {
            assert!(used > 10 * DRILL || pace.pause(now).is_zero(), "the first drills do not wait");
            now += pace.pause(now);
            pace.charge(now, DRILL);
            now += DRILL;
            used += DRILL;
        }
        assert!((2_400..3_000).contains(&used.as_millis()), "{used:?} of a minute");
    }
}
