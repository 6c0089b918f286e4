//! Waits until the cluster has finished what follows from a change.

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::Status;

use super::failure::{Failure, Outcome};
use super::goal::Goal;
use super::live::Live;
use super::progress::Progress;
use super::status_text::plan::waits;

/// Time that a controller waits for events before it answers, in milliseconds.
const WAIT_MS: u64 = 5_000;

// How to wait for the cluster.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Waiting {
    /// Wait until the cluster has finished what follows from the change
    #[arg(long)]
    pub(crate) wait: bool,
    #[command(flatten)]
    pub(crate) patience: Patience,
}

// How long to wait.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Patience {
    /// Stop waiting after SECONDS (exit code 124)
    #[arg(long, value_name = "SECONDS", default_value_t = 3600)]
    pub(crate) timeout: u64,
    /// While waiting, show every plan and action
    #[arg(short, long)]
    verbose: bool,
}

impl Patience {
    pub(crate) const fn seconds(timeout: u64) -> Self {
        Self { timeout, verbose: false }
    }

    fn deadline_ms(&self, clock: &Clock) -> u64 {
        let timeout_ms = self.timeout.saturating_mul(1000);
        clock.monotonic_ms().saturating_add(timeout_ms)
    }
}

impl Waiting {
    /// With `--wait`, follows the change at a log index. Without it, the command may still have waited between its steps.
    pub(crate) fn follow(
        &self,
        live: &Live,
        index: Option<u64>,
        goal: Option<Goal<'_>>,
    ) -> Outcome {
        if self.wait {
            live.reach(index.unwrap_or(0), &self.patience, false, goal)
        } else {
            live.check_fencings()
        }
    }
}

impl Live {
    /// Waits until the cluster has finished what follows from everything up to an index. Reports progress on standard
    /// error, unless `quiet`.
    pub(crate) fn settle(
        &self,
        since: u64,
        patience: &Patience,
        quiet: bool,
    ) -> Result<Status, Failure> {
        self.settle_for(since, patience, quiet, None)
    }

    /// The same, but without waiting for earlier actions that have nothing to do with a goal.
    pub(crate) fn settle_for(
        &self,
        since: u64,
        patience: &Patience,
        quiet: bool,
        goal: Option<Goal<'_>>,
    ) -> Result<Status, Failure> {
        self.settle_with(since, patience, &mut Progress::new(patience.verbose, quiet), goal)
    }

    /// The same, but ends with the result, or with the reason why the goal was missed.
    pub(crate) fn reach(
        &self,
        since: u64,
        patience: &Patience,
        quiet: bool,
        goal: Option<Goal<'_>>,
    ) -> Outcome {
        self.reach_with(since, patience, Progress::new(patience.verbose, quiet), goal)
    }

    /// The same without a goal, for a command that has been waiting since the start of `clock`.
    pub(crate) fn finish(&self, since: u64, patience: &Patience, clock: Clock) -> Outcome {
        self.reach_with(since, patience, Progress::new(patience.verbose, false).since(clock), None)
    }

    fn reach_with(
        &self,
        since: u64,
        patience: &Patience,
        mut progress: Progress,
        goal: Option<Goal<'_>>,
    ) -> Outcome {
        let status = self.settle_with(since, patience, &mut progress, goal)?;
        self.judge(goal, &progress)?;
        progress.end(goal, &status);
        Ok(())
    }

    /// Like [`Live::reach`], but prints nothing. Returns the final status, even if the goal was missed.
    pub(crate) fn reach_quietly(
        &self,
        since: u64,
        patience: &Patience,
        goal: Option<Goal<'_>>,
    ) -> Result<(Status, Outcome), Failure> {
        let mut progress = Progress::new(false, true);
        let status = self.settle_with(since, patience, &mut progress, goal)?;
        Ok((status, self.judge(goal, &progress)))
    }

    fn judge(&self, goal: Option<Goal<'_>>, progress: &Progress) -> Outcome {
        goal.map_or(Ok(()), |goal| self.check(goal))?;
        fail_with(progress.restarts().chain(self.fencings().sentences()))
    }

    /// Fails if a wait of this command has seen a fencing that its change has brought about.
    pub(crate) fn check_fencings(&self) -> Outcome {
        fail_with(self.fencings().sentences())
    }

    fn settle_with(
        &self,
        since: u64,
        patience: &Patience,
        progress: &mut Progress,
        goal: Option<Goal<'_>>,
    ) -> Result<Status, Failure> {
        let is_done = |status: &Status| {
            is_settled(status, since)
                || goal.is_some_and(|goal| only_others_are_left(status, since, goal))
        };
        let look = if progress.counts_steps() { Self::status } else { Self::brief_status };
        self.watch(since, patience, progress, look, is_done)?;
        let status = self.status()?;
        if !awaits_silent_node(&status) {
            return Ok(status);
        }
        self.watch(0, patience, progress, Self::status, |status| {
            is_done(status) && !awaits_silent_node(status)
        })
    }

    /// Waits until `is_done` accepts the status, and reports progress.
    pub(crate) fn until(
        &self,
        since: u64,
        patience: &Patience,
        quiet: bool,
        is_done: impl FnMut(&Status) -> bool,
    ) -> Result<Status, Failure> {
        self.watch(
            since,
            patience,
            &mut Progress::new(patience.verbose, quiet),
            Self::status,
            is_done,
        )
    }

    /// The same, with the status that `look` returns.
    fn watch(
        &self,
        since: u64,
        patience: &Patience,
        progress: &mut Progress,
        look: fn(&Self) -> Result<Status, Failure>,
        mut is_done: impl FnMut(&Status) -> bool,
    ) -> Result<Status, Failure> {
        let clock = Clock::start();
        let deadline_ms = patience.deadline_ms(&clock);
        // Without a change to wait for, report events from now on.
        let mut seen = match since {
            0 => self.brief_status()?.controller.applied,
            since => since,
        };
        loop {
            let status = look(self)?;
            let news = self.ask(|client| client.events(seen, 0))?;
            seen = seen.max(news.next);
            news.events.iter().for_each(|event| self.fencings().follow(event));
            progress.show(&news.events, &status);
            if is_done(&status) {
                return Ok(status);
            }
            let left_ms = deadline_ms.saturating_sub(clock.monotonic_ms());
            if left_ms == 0 {
                let seconds = patience.timeout;
                let doing = pending(&self.status().unwrap_or(status), since);
                let message = format!("not finished after {seconds} s: {doing}");
                return Err(Failure::new(Exit::Timeout, message));
            }
            // The events may be newer than the status, which has to be read again then.
            let after = status.controller.applied;
            let wait_ms = WAIT_MS.min(left_ms);
            self.ask(|client| client.events(after, wait_ms))?;
        }
    }
}

/// Fails if there is any of these sentences about harm.
fn fail_with(harm: impl Iterator<Item = String>) -> Outcome {
    let message = harm.reduce(|all, next| format!("{all}\n{next}"));
    message.map_or(Ok(()), |message| Err(Failure::new(Exit::Error, message)))
}

/// Whether the cluster has finished what follows from everything up to an index.
pub(crate) fn is_settled(status: &Status, since: u64) -> bool {
    status.controller.applied >= since && status.is_at_rest()
}

/// Whether the cluster only waits for actions from before a change, and nothing that waits concerns the change's goal.
fn only_others_are_left(status: &Status, since: u64, goal: Goal<'_>) -> bool {
    let is_current = status.controller.applied >= since
        && status.behind.is_none()
        && status.controller.leader.is_some();
    let left = status.plan.as_ref().and_then(|plan| plan.leftover.as_ref());
    let Some(left) = left.filter(|left| is_current && left.index < since) else {
        return false;
    };
    let is_finished = |id: &str| left.resources.iter().all(|other| other != id);
    match goal {
        Goal::Runs(id)
        | Goal::AsConfigured(id)
        | Goal::Stopped(id)
        | Goal::On(id, ..)
        | Goal::NotOn(id, ..) => is_finished(id),
        Goal::Well(ids) | Goal::NotDown(ids) => {
            !ids.is_empty() && ids.iter().all(|id| is_finished(id))
        }
        Goal::Empty(nodes) => nodes.iter().all(|node| !left.nodes.contains(node)),
    }
}

/// Whether the leader has no connection to a node that still counts as online. What the status says about that node is
/// uncertain until it reconnects or is declared lost. A follower cannot tell: only its own connection may be broken.
fn awaits_silent_node(status: &Status) -> bool {
    let is_leader = status.controller.leader == Some(status.controller.id);
    is_leader && status.nodes.iter().any(|node| node.online && !node.connected)
}

/// Describes the work that the cluster has left to do after the change at this index.
fn pending(status: &Status, index: u64) -> String {
    let under_way = status.plan.as_ref().and_then(waits);
    match (&status.wanted, under_way) {
        _ if status.controller.leader.is_none() => "there is no leader".to_owned(),
        (Some(reason), Some(plan)) => format!("{plan}; a new plan follows ({reason})"),
        (Some(reason), None) => format!("a new plan is due ({reason})"),
        (None, Some(plan)) => plan,
        (None, None) if awaits_silent_node(status) => "a node does not answer".to_owned(),
        (None, None) if status.controller.applied < index => {
            "this controller has not applied the change yet".to_owned()
        }
        (None, None) => "the cluster can do no more, and `lockstep status` says why".to_owned(),
    }
}
