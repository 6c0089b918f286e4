//! Checks whether this machine could take over: on request, after changes of the configuration, and daily.
//!
//! One check runs at a time, while its resource is idle. It starts and stops nothing, so it needs no journal.

mod asking;
mod disk;
mod reporting;
mod units;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::machine::{free_space, own_unit};
use lockstep_base::text::for_log;
use lockstep_model::checks::{
    Check, Checklist, Demand, Finding, LITTLE_SPACE, OtherManager, Report, Subject, Verdict,
};
use serde::de::DeserializeOwned;
use tokio::sync::{Notify, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};

use super::boot;
use super::relay::Relay;
use super::runner::Runner;
use super::symptoms::Settings;
use super::warnings::Warnings;
use crate::api::types::MAX_VALUE;
use crate::host::agent::BootHold;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::security::SecurityError;
use crate::host::security::files::Files;

/// Time from the last change of the configuration, or from a start, to the checks. An operator may still be copying
/// files, and a machine that boots has more urgent work.
const QUIET_TIME: Duration = Duration::from_secs(120);

/// First pause before checks that found a defect are repeated. It doubles while the findings stay the same.
const DEFECT_AGAIN: Duration = Duration::from_secs(300);

/// Time after which any check is repeated.
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Pause after a request that failed.
const RETRY: Duration = Duration::from_secs(5);

/// Time limit for a controller's answer. A watch lasts less.
const ANSWER_TIME: Duration = Duration::from_secs(900);

/// Pause between two looks at a worker's keys.
const LOOK_AT_KEYS: Duration = Duration::from_secs(10);

/// Clocks may differ by this many seconds.
const CLOCK_TOLERANCE_S: i64 = 5;

pub(super) struct Checker {
    runner: Runner,
    warnings: Warnings,
    relay: Relay,
    /// The executor's folder.
    folder: PathBuf,
    /// The keys of a worker. A controller reports the loss of its own.
    keys: Option<Files>,
    /// The file without which the worker cannot start again, if that is missing.
    lost_keys: Option<PathBuf>,
    /// The defect of the folder's disk.
    disk: watch::Sender<Option<Verdict>>,
    other_manager: Option<OtherManager>,
    /// The checks that have passed, each with its time.
    passed: BTreeMap<Subject, (Check, Instant)>,
    /// The results of the latest checks.
    checked: watch::Sender<Option<Report>>,
    /// The pause before the next look at a defect.
    again: Duration,
}

/// When the next checks are due.
struct Schedule {
    known: Demand,
    due: Instant,
}

impl Schedule {
    fn new(now: Instant) -> Self {
        Self { known: Demand::default(), due: now + QUIET_TIME }
    }

    /// Whether an operator has asked again.
    fn is_request(&self, demand: &Demand) -> bool {
        demand.request.is_some() && demand.request != self.known.request
    }

    fn learn(&mut self, demand: Demand, now: Instant) {
        let is_forgotten = self.known.has_report && !demand.has_report;
        if self.is_request(&demand) {
            self.due = now;
        } else if (demand.epoch != self.known.epoch || is_forgotten) && self.due > now {
            self.due = now + QUIET_TIME;
        }
        self.known = demand;
    }
}

impl Checker {
    pub(super) fn new(
        runner: Runner,
        relay: Relay,
        folder: PathBuf,
        files: Files,
        warnings: Warnings,
    ) -> Self {
        Self {
            runner,
            warnings,
            relay,
            folder,
            keys: Some(files).filter(Files::is_worker),
            lost_keys: None,
            disk: watch::Sender::new(None),
            other_manager: None,
            passed: BTreeMap::new(),
            checked: watch::Sender::new(None),
            again: DEFECT_AGAIN,
        }
    }

    /// Never ends. It also keeps the settings for `watching` and the `demands` up to date.
    pub(super) async fn run(
        self,
        watching: watch::Sender<Settings>,
        demands: watch::Sender<Demand>,
    ) {
        let (news, check_again) = (demands.subscribe(), Notify::new());
        let (checked, warnings) = (self.checked.subscribe(), self.warnings.clone());
        let reports =
            reporting::report(self.relay.clone(), checked, warnings, news.clone(), &check_again);
        let chores = super::rollout::do_chores(self.relay.clone(), news.clone());
        let watch = |settings| {
            watching.send_replace(settings);
            std::future::ready(())
        };
        let settings = follow_configuration(
            self.relay.clone(),
            news.clone(),
            PeerRequest::ListWatching,
            watch,
        );
        let disk = disk::watch(self.folder.clone(), self.keys.is_some(), self.disk.clone());
        tokio::join!(
            disk,
            follow(self.relay.clone(), demands),
            chores,
            settings,
            hold_units(self.relay.clone(), news.clone(), self.runner.agents.boot_hold.clone()),
            reports,
            self.check_when_due(news, &check_again)
        );
    }

    async fn check_when_due(mut self, mut news: watch::Receiver<Demand>, check_again: &Notify) {
        let mut schedule = Schedule::new(Instant::now());
        let mut leftovers = self.runner.leftovers.subscribe();
        let mut disk = self.disk.subscribe();
        let mut started = self.runner.started.subscribe();
        loop {
            let checked = self.checked.borrow().clone();
            let is_due = tokio::select! {
                changed = timeout_at(schedule.due, news.changed()) => changed.is_err(),
                _ = leftovers.changed() => true,
                () = check_again.notified() => true,
                () = watch_keys(self.keys.as_ref(), &mut self.lost_keys) => true,
                _ = disk.changed() => true,
                Ok(resource) = started.recv() => {
                    self.checked.send_if_modified(|it| it.as_mut().is_some_and(|it| it.disprove(resource)));
                    continue;
                }
                () = units::watch(&self.runner.agents, &mut self.other_manager, checked.as_ref()) => true,
            };
            if is_due {
                let pause = self.check(schedule.known.request.clone()).await;
                schedule.due = Instant::now() + pause;
                continue;
            }
            let demand = news.borrow_and_update().clone();
            if schedule.is_request(&demand) {
                self.passed.clear();
            }
            schedule.learn(demand, Instant::now());
        }
    }

    /// Carries out the checks that are due. Returns the time until the next ones.
    async fn check(&mut self, request: Option<String>) -> Duration {
        let clock = Clock::start();
        let asked_at = clock.unix_s();
        let Some(Checklist { now, checks, left_out }) =
            ask(&self.relay, PeerRequest::ListChecks).await
        else {
            return RETRY;
        };
        let ahead_s = now.clamp(asked_at, clock.unix_s().max(asked_at)) - now;
        self.other_manager = units::other_manager(&self.runner.agents).await;
        let mut findings = self.of_machine(ahead_s);
        let mut earlier = std::mem::take(&mut self.passed);
        let checked = checks.len();
        for check in checks {
            let subject = check.subject.clone();
            let is_recent =
                |(passed, at): &(Check, Instant)| *passed == check && at.elapsed() < DAY;
            let recent = earlier.remove(&subject).filter(is_recent);
            let verdict = match recent {
                Some(_) => Verdict::Works,
                None => asking::verdict(&check, &self.runner, &self.relay).await,
            };
            if verdict == Verdict::Works {
                self.passed.insert(subject.clone(), recent.unwrap_or((check, Instant::now())));
            }
            // One node that reaches a fence device is enough, so its success matters, too.
            if verdict != Verdict::Works || matches!(subject, Subject::Device { .. }) {
                findings.push(Finding { subject, verdict: printable(verdict) });
            }
        }
        let has_defect = findings.iter().any(|finding| finding.verdict.is_defect());
        let report = Some(Report { request, checked, left_out, findings });
        let is_same = self.checked.send_replace(report.clone()) == report;
        self.again = if is_same { (self.again * 2).min(DAY) } else { DEFECT_AGAIN };
        if has_defect { self.again } else { DAY }
    }

    /// The defects of this machine, whose clock is `ahead_s` ahead of a controller's.
    fn of_machine(&self, ahead_s: i64) -> Vec<Finding> {
        let clock = (ahead_s.abs() > CLOCK_TOLERANCE_S)
            .then_some(Verdict::ClockDiffers { seconds: ahead_s });
        let space = free_space(&self.folder)
            .filter(|bytes| *bytes < LITTLE_SPACE)
            .map(|bytes| Verdict::LittleSpace { folder: self.folder.display().to_string(), bytes });
        let keys = self.lost_keys.clone().map(|missing| Verdict::LostKeys { missing });
        let disk = self.disk.borrow().clone();
        let other = self.other_manager.clone().map(Verdict::OtherManager);
        let is_controller = self.keys.is_none() && own_unit().is_some();
        let copies = (is_controller && !boot::has_product_uuid()).then(|| Verdict::Unchecked {
            why: "it has no product UUID, so a copy of it would not be noticed".to_owned(),
        });
        let verdicts = [clock, space, keys, disk, other, copies].into_iter().flatten();
        let leftovers =
            self.runner.leftovers.borrow().clone().into_iter().map(|(scope, resource)| Finding {
                subject: Subject::Service { resource },
                verdict: Verdict::Outlives { scope },
            });
        verdicts
            .map(|verdict| Finding { subject: Subject::Machine, verdict })
            .chain(leftovers)
            .collect()
    }
}

/// Returns once a worker has lost its keys, or has them back.
async fn watch_keys(keys: Option<&Files>, lost: &mut Option<PathBuf>) {
    let Some(files) = keys else { return std::future::pending().await };
    loop {
        sleep(LOOK_AT_KEYS).await;
        let missing = match files.aside(Files::good_until).await {
            Err(SecurityError::NoNode { path }) => Some(path),
            _ => None,
        };
        if missing != *lost {
            *lost = missing;
            return;
        }
    }
}

/// Keeps the demand up to date, without end.
async fn follow(relay: Relay, demands: watch::Sender<Demand>) {
    loop {
        let known = demands.borrow().clone();
        match ask(&relay, PeerRequest::WatchChecks(known)).await {
            Some(demand) => drop(demands.send_replace(demand)),
            None => sleep(RETRY).await,
        }
    }
}

/// Asks for something after each change of the configuration, and passes the answer on, without end.
async fn follow_configuration<T: DeserializeOwned, F: Future<Output = ()>>(
    relay: Relay,
    mut news: watch::Receiver<Demand>,
    request: PeerRequest,
    take: impl Fn(T) -> F,
) {
    let mut known = String::new();
    while let Ok(epoch) =
        news.wait_for(|demand| demand.epoch != known).await.map(|it| it.epoch.clone())
    {
        match ask(&relay, request.clone()).await {
            Some(answer) => {
                take(answer).await;
                known = epoch;
            }
            None => sleep(RETRY).await,
        }
    }
}

/// Keeps boots from starting the units that the cluster manages, without end.
async fn hold_units(relay: Relay, news: watch::Receiver<Demand>, boot_hold: Option<BootHold>) {
    let Some(boot_hold) = boot_hold else { return };
    let hold = |units| {
        let boot_hold = boot_hold.clone();
        async move {
            if let Ok(Err(error)) = spawn_blocking(move || boot_hold.hold(&units)).await {
                tracing::warn!(%error, "cannot keep the next boot from starting the cluster's units");
            }
        }
    };
    follow_configuration(relay, news, PeerRequest::ListUnits, hold).await;
}

pub(super) async fn ask<T: DeserializeOwned>(relay: &Relay, request: PeerRequest) -> Option<T> {
    let answer = relay.ask_within(ANSWER_TIME, request.encode()).await;
    serde_json::from_slice(&answer.body).ok().filter(|_| answer.code == 200)
}

/// An agent's reason may have characters that an attribute cannot.
fn printable(mut verdict: Verdict) -> Verdict {
    if let Verdict::Fails { why, .. }
    | Verdict::Invalid { why, .. }
    | Verdict::NoAgent { why }
    | Verdict::WarmsUp { why }
    | Verdict::Unresolved { why, .. }
    | Verdict::NoHypervisor { why }
    | Verdict::Paused { why }
    | Verdict::DiskFills { folder: why, .. }
    | Verdict::CannotMigrate { why, .. } = &mut verdict
    {
        *why = for_log(why).into_owned();
    }
    verdict
}

/// A report that fits into an attribute. Defects are the last findings to be left out.
fn shortened(mut report: Report) -> Report {
    report.findings.sort_by_key(|finding| !finding.verdict.is_defect());
    while serde_json::to_vec(&report).is_ok_and(|text| text.len() > MAX_VALUE) {
        let Some(last) = report.findings.len().checked_sub(1) else { break };
        report.left_out += report.findings.drain(last * 3 / 4..).count();
    }
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_are_due_on_request_and_once_changes_have_ended() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut schedule = Schedule::new(start);
        assert_eq!(schedule.due, at(120));
        schedule.due = start + DAY;
        for (now_s, epoch, request, has_report, due_s) in [
            (200, "", None, true, 86_400),
            (300, "0.2", None, true, 420),
            (400, "0.3", None, true, 520),
            (410, "0.3", None, false, 530),
            (420, "0.3", Some("1"), false, 420),
            // A change does not put off what has been asked for.
            (421, "0.4", Some("1"), true, 420),
        ] {
            let (epoch, request) = (epoch.to_owned(), request.map(str::to_owned));
            schedule.learn(Demand { epoch, request, has_report, ..Demand::default() }, at(now_s));
            assert_eq!(schedule.due, at(due_s), "at {now_s} s");
        }
    }

    #[test]
    fn a_long_report_keeps_its_defects() {
        let finding = |number: usize, verdict| Finding {
            subject: Subject::Service { resource: format!("service{number}") },
            verdict,
        };
        let unchecked =
            (0..2_000).map(|at| finding(at, Verdict::Unchecked { why: "x".repeat(50) }));
        let defect = finding(2_000, Verdict::Fails { code: 5, why: "missing".into() });
        let findings = unchecked.chain([defect.clone()]).collect();
        let report = shortened(Report { findings, ..Report::default() });
        assert!(serde_json::to_vec(&report).unwrap().len() <= MAX_VALUE);
        assert_eq!(
            (&report.findings[0], report.findings.len() + report.left_out),
            (&defect, 2_001)
        );
    }
}
