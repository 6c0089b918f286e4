//! Decides about commands, and collects in an entry what they lead to besides changes.

use crate::cluster::command::{Command, Submission};
use crate::cluster::event::Event;
use crate::cluster::fencing::news::FencingNews;
use crate::cluster::store::{Entry, UNCOMMITTED};
use crate::cluster::{Applied, Cluster, Refusal};

impl Entry {
    /// Decides about a command on a draft.
    pub fn decide(&mut self, draft: &mut Cluster, submission: Submission) -> Applied {
        let request = submission.request;
        self.fencing_news.extend(FencingNews::of(submission.at, &submission.command));
        let applied = draft.apply(UNCOMMITTED, submission);
        self.events.extend(applied.events.iter().map(|event| event.what.clone()));
        self.answers.extend(request.map(|request| (request, applied.outcome.clone())));
        applied
    }

    /// Refuses a command whose decision has a bug. The later reports of a journal must not wait for it.
    pub(crate) fn set_aside(&mut self, draft: &mut Cluster, submission: &Submission) {
        if let Command::Report { node, journal, report } = &submission.command {
            // A refusal says that it has been counted before.
            let _ = draft.count_report(node, *journal, report);
        }
        self.answers.extend(submission.request.map(|request| (request, Err(Refusal::SetAside))));
    }

    /// Raises the level if the voters have changed so. Returns whether it has risen.
    pub(crate) fn raise_level(&mut self, draft: &mut Cluster) -> bool {
        let risen = draft.raise_level();
        self.events.extend(risen.clone());
        risen.is_some()
    }
}

impl Cluster {
    /// Decides about a command whose entry has this index.
    pub fn apply(&mut self, index: u64, submission: Submission) -> Applied {
        let Submission { at, signature, command, .. } = submission;
        self.index = index;
        let mut happened = Vec::new();
        // A rolling restart changes something without an event.
        let is_silent = matches!(command, Command::Rollout { .. });
        let outcome = self.take_command(at, command, &mut happened);
        self.complete_removals(&mut happened);
        self.claim_due_actions(&mut happened);
        self.note_watchdogs();
        self.compact_cib_if_due();
        if outcome.is_ok() && (is_silent || !happened.is_empty()) {
            self.sign(signature, &mut happened);
        }
        let event = |what| Event { index, at: self.cib.time, what };
        Applied { outcome, events: happened.into_iter().map(event).collect() }
    }
}
