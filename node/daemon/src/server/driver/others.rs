//! Collects facts that are not in the log from the other controllers.
//!
//! The log has the state of the cluster. It does not say that the disk of a controller is full, or why the leader holds
//! an action back. Each controller asks the others for that, so that it makes no difference which one an operator asks.

use std::time::Duration;

use lockstep_base::clock::{Clock, date_and_time};
use lockstep_base::machine::free_space;

use super::board::Findings;
use super::discarded;
use super::handle::CoreHandle;
use super::proposer::Forwarder;
use crate::analysis::assessment::{OwnFacts, Remark, Weight};
use crate::host::fabric::Answer;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::security::SecurityError;
use crate::host::security::files::Files;
use crate::host::security::renew::check_clock;

/// Time limit for the answers of other controllers.
const ANSWER_TIME: Duration = Duration::from_millis(500);
/// Time limit for the own files. A status is needed most while their disk hangs.
const DISK_TIME: Duration = Duration::from_secs(3);

impl CoreHandle {
    /// Lets this core ask other controllers.
    pub(crate) fn connect(&self, others: Forwarder) {
        // There is one per process.
        let _ = self.others.set(others);
    }

    /// What each controller that answers in time knows about itself, this one first.
    pub(crate) async fn facts(&self) -> Vec<OwnFacts> {
        let others = self.others.get();
        let silent = self.silent();
        let ids = self.group().members.ids().into_iter().filter(|id| !silent.contains(id));
        let answers: Vec<_> =
            ids.filter_map(|id| others?.question(id, PeerRequest::OwnFacts)).collect();
        let mut own = self.own_facts().await;
        // Every controller knows of it, so only this one reports it.
        own.remarks.extend(self.rotation_remark().await);
        let mut facts = vec![own];
        let until = tokio::time::Instant::now() + ANSWER_TIME;
        for answer in answers {
            let Ok(Ok(answer)) = tokio::time::timeout_at(until, answer).await else {
                continue;
            };
            facts.extend(serde_json::from_slice::<OwnFacts>(&answer.body));
        }
        facts
    }

    async fn own_facts(&self) -> OwnFacts {
        let known = self.ask(|view| (view.config(), view.time().seconds, view.own_facts()));
        let Some((config, now, of_core)) = known.await else {
            return OwnFacts::default();
        };
        let read = move || {
            let space = free_space(&config.data_dir);
            let space = space.map(|bytes| (config.data_dir.display().to_string(), bytes));
            let discarded = discarded::remarks(&config.data_dir);
            (Some(Files::of_config(&config).good_until()), space, discarded)
        };
        let read = tokio::time::timeout(DISK_TIME, tokio::task::spawn_blocking(read)).await;
        let (keys, free_space, discarded) = read.ok().and_then(Result::ok).unwrap_or_default();
        let (until, lost_keys) = match keys {
            Some(Err(SecurityError::NoNode { path })) => (None, Some(path)),
            keys => (keys.and_then(Result::ok), None),
        };
        let until = until.filter(|until| *until > 0);
        let Findings { remarks, link_numbers, blocked, late, turned_away, .. } =
            self.board.borrow().clone();
        let clock = until.and_then(|until| clock_remark(&of_core.node, until));
        OwnFacts {
            disk_full: self.is_disk_full(),
            free_space,
            certificate_left: until.map(|until| until - now),
            lost_keys,
            refused: self.refused_connections(),
            links: self.link_states(),
            link_numbers,
            remarks: blocked
                .into_iter()
                .chain(clock)
                .chain(late)
                .chain(discarded)
                .chain(self.freshness.group.damage().and_then(Remark::of_damage))
                .chain(turned_away.remarks())
                .chain(remarks)
                .chain(of_core.remarks)
                .collect(),
            ..of_core
        }
    }

    pub(crate) async fn answer_with_facts(&self) -> Answer {
        let body = serde_json::to_vec(&self.own_facts().await).unwrap_or_default();
        Answer { code: 200, body }
    }
}

/// The error of a machine whose clock is not set, and whose certificate is good until then.
fn clock_remark(node: &str, good_until: i64) -> Option<Remark> {
    let now = Clock::start().unix_s();
    check_clock(good_until, now).err()?;
    let remark = Remark::warning(
        format!("The clock of {node} is not set"),
        format!("it shows {}, and no certificate is valid at that time", date_and_time(now)),
        format!("on {node}, set the clock. The node then returns by itself:"),
    );
    Some(Remark { weight: Weight::Error, ..remark }.with_command("timedatectl set-ntp true"))
}
