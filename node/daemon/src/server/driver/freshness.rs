//! Tells whether this controller's answers are up to date.
//!
//! A controller keeps its state when it loses contact with the others, and that state does not say
//! what was decided since. Before each answer, the present leader therefore names the last
//! committed index, and the controller answers once it has applied that. Without a leader, the
//! answer contains the reason for its age, and since when.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::runtime::{Handle, ProposeError};
use tokio::sync::{mpsc, watch};

use super::handle::Message;

/// Time that an answer waits for a known leader.
const WORD_TIME: Duration = Duration::from_secs(1);
/// Pause before asking a silent leader again.
const AGAIN: Duration = Duration::from_millis(20);
/// Pause between two queries of a controller that has to stay in touch with the leader.
const TOUCH: Duration = Duration::from_millis(250);
/// Time limit for such a query: the next one says more anyway.
const TOUCH_TIME: Duration = Duration::from_secs(2);
/// Time after the start during which agents wait for the first leader. They act on answers, and
/// read no warnings. Later they are answered anyway: a node without a quorum stops its resources,
/// and their agents need answers for that.
const RETURN_TIME: Duration = Duration::from_secs(10);

/// The client that asks for an answer that may be out of date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Asker {
    /// A person, who can read a warning.
    Operator,
    /// An agent, which cannot.
    Agent,
}

/// Whether this controller knows a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Leadership {
    pub(super) is_known: bool,
    /// Since when, in seconds since the epoch.
    pub(super) since: i64,
    /// Whether there has been a leader since this process started.
    pub(super) was_known: bool,
}

impl Leadership {
    /// The state of a controller that has just started.
    pub(super) fn none_yet(now: i64) -> Self {
        Self { is_known: false, since: now, was_known: false }
    }

    /// Records whether there is a leader now.
    pub(super) fn changes(&mut self, is_known: bool, now: i64) -> bool {
        let changes = self.is_known != is_known;
        if changes {
            *self = Self { is_known, since: now, was_known: true };
        }
        changes
    }

    /// Why the answers of `node` are out of date.
    fn why_behind(&self, node: &str) -> Behind {
        let why = match self {
            Self { is_known: true, .. } => {
                format!("{node} is still catching up with the leader: this may be out of date")
            }
            Self { was_known: true, .. } => {
                format!("{node} has lost contact with the leader: this is the state of that time")
            }
            _ => format!(
                "{node} has started and has had no contact with a leader yet: this is an earlier state"
            ),
        };
        Behind { why, since: self.since }
    }
}

/// Why an answer may be out of date.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Behind {
    pub(crate) why: String,
    /// In seconds since the epoch.
    pub(crate) since: i64,
}

/// Determines whether a controller is behind.
#[derive(Clone, Debug)]
pub(super) struct Freshness {
    pub(super) node: String,
    pub(super) group: Handle,
    /// The last applied index.
    pub(super) applied: watch::Receiver<u64>,
    pub(super) leadership: watch::Receiver<Leadership>,
    /// Measures time since the start of this process.
    pub(super) clock: Clock,
}

impl Freshness {
    /// For a core that a test simulates: there is no leader yet.
    #[cfg(test)]
    pub(super) fn played(applied: watch::Receiver<u64>) -> Self {
        Self {
            node: "n1".into(),
            group: Handle::played(watch::Sender::default().subscribe()),
            applied,
            leadership: watch::channel(Leadership::none_yet(0)).1,
            clock: Clock::start(),
        }
    }

    /// Waits until this controller has applied everything that was committed before the call, if
    /// there is a leader to ask. Otherwise returns why it is behind.
    pub(super) async fn behind(&self, asker: Asker) -> Option<Behind> {
        if asker == Asker::Agent {
            let mut leadership = self.leadership.clone();
            let first = leadership.wait_for(|leadership| leadership.was_known);
            let left = self.clock.until_ms(RETURN_TIME.as_millis() as u64);
            // Without a leader, the same applies as to people.
            let _ = tokio::time::timeout(left, first).await;
        }
        let is_led = self.group.status().leader.is_some();
        if is_led && tokio::time::timeout(WORD_TIME, self.catch_up()).await == Ok(true) {
            return None;
        }
        let leadership = *self.leadership.borrow();
        Some(leadership.why_behind(&self.node))
    }

    /// Keeps telling the core up to when this controller knows all decisions, as long as the core
    /// runs.
    pub(super) async fn keep_in_touch(self, core: mpsc::WeakSender<Message>) {
        let mut asks = tokio::time::interval(TOUCH);
        asks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            asks.tick().await;
            let asked_ms = self.clock.monotonic_ms();
            let answer = tokio::time::timeout(TOUCH_TIME, self.catch_up()).await;
            let Some(core) = core.upgrade() else {
                return;
            };
            if answer == Ok(true) && core.send(Message::InTouch(asked_ms)).await.is_err() {
                return;
            }
        }
    }

    /// Returns `false` if this controller is stopping.
    async fn catch_up(&self) -> bool {
        let upto = loop {
            match self.group.read_index().await {
                Ok(upto) => break upto,
                Err(ProposeError::Stopped) => return false,
                Err(_) => tokio::time::sleep(AGAIN).await,
            }
        };
        let mut applied = self.applied.clone();
        let there = applied.wait_for(|index| *index >= upto);
        there.await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::future::{Future, poll_fn};
    use std::task::Poll;

    use super::*;

    #[test]
    fn a_controller_says_since_when_it_is_behind_and_why() {
        let mut leadership = Leadership::none_yet(10);
        let says = |leadership: &Leadership, words: &str, at: i64| {
            let Behind { why, since } = leadership.why_behind("n1");
            assert!(why.contains(words) && since == at, "{why}");
        };
        assert!(!leadership.changes(false, 11));
        says(&leadership, "an earlier state", 10);
        assert!(leadership.changes(true, 12));
        says(&leadership, "still catching up", 12);
        assert!(leadership.changes(false, 13) && !leadership.changes(false, 14));
        says(&leadership, "lost contact with the leader", 13);
    }

    #[tokio::test]
    async fn an_agent_waits_for_the_first_leader_and_an_operator_is_told() {
        let (leads, leadership) = watch::channel(Leadership::none_yet(0));
        let freshness = Freshness { leadership, ..Freshness::played(watch::channel(0).1) };
        let told = freshness.behind(Asker::Operator).await;
        assert!(told.is_some_and(|behind| behind.why.starts_with("n1 has started")));
        let mut agent = std::pin::pin!(freshness.behind(Asker::Agent));
        let waits = poll_fn(|context| Poll::Ready(agent.as_mut().poll(context).is_pending()));
        assert!(waits.await, "there may be one yet");
        leads.send_if_modified(|leadership| leadership.changes(true, 5));
        assert!(agent.await.is_some(), "it is answered all the same");
    }
}
