//! Asks libvirt about its guests, through `virsh`.

use std::path::PathBuf;
use std::time::Duration;

use crate::host::agent::process::{self, Ended, Invocation};

/// The number of an outgoing migration among libvirt's jobs (`VIR_DOMAIN_JOB_OPERATION_MIGRATION_OUT`).
const MIGRATION_OUT: u64 = 5;
/// A part of the error with which the target of a migration answers a question about that job.
const ONLY_ON_SOURCE: &str = "only on the source host";

/// A connection to libvirt, which is opened for each question.
#[derive(Clone, Debug)]
pub(crate) struct Hypervisor {
    pub virsh: PathBuf,
    /// `None` for the default of `virsh`.
    pub address: Option<String>,
    pub answer_time: Duration,
}

/// The state of a guest, according to its hypervisor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GuestState {
    /// It runs, or libvirt has paused it for a job that ends by itself.
    Running,
    /// It stays paused until an operator resumes it. The reason is in libvirt's words.
    Paused(String),
    /// It is a paused half of a migration that this host cannot complete.
    Stranded,
    /// It runs, but a failed post-copy migration has left a part of its memory on the source.
    Incomplete,
    /// It is absent, starting, ending, or in a state that only the agent can judge.
    Other,
    /// The hypervisor does not answer, for this reason.
    Unknown(String),
}

/// Why `virsh` has no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum VirshError {
    #[error("{0}")]
    Refused(String),
    #[error("it is silent for {} s", .0.as_secs())]
    Silent(Duration),
    #[error("virsh cannot be run: {0}")]
    NotRun(std::io::Error),
}

impl Hypervisor {
    /// Opens a connection, and closes it again.
    pub(crate) async fn connect(&self) -> Result<(), VirshError> {
        self.virsh(&["uri"]).await.map(drop)
    }

    /// The state of a guest. Without a name, it only tells whether the hypervisor answers.
    pub(crate) async fn state_of(&self, guest: Option<&str>) -> GuestState {
        let state = match guest {
            Some(guest) => self.ask_for_state(guest).await,
            None => self.connect().await.map(|()| GuestState::Other),
        };
        let error = match state {
            Ok(state) => return state,
            // `virsh` has the same error for an absent guest as for a daemon that has just died.
            Err(VirshError::Refused(_)) if guest.is_some() => self.connect().await.err(),
            Err(error) => Some(error),
        };
        match error {
            None | Some(VirshError::NotRun(_)) => GuestState::Other,
            Some(error) => GuestState::Unknown(error.to_string()),
        }
    }

    async fn ask_for_state(&self, guest: &str) -> Result<GuestState, VirshError> {
        let ask = async || self.virsh(&["domstate", "--reason", "--domain", guest]).await;
        let words = ask().await?;
        if let Some(state) = state_in(&words) {
            return Ok(state);
        }
        let is_sending = match self.job_of(guest).await {
            Ok(job) => is_outgoing_migration(&job),
            Err(VirshError::Refused(why)) if why.contains(ONLY_ON_SOURCE) => false,
            Err(error) => return Err(error),
        };
        if is_sending {
            return Ok(GuestState::Running);
        }
        // The job may have ended between the two questions.
        Ok(state_in(&ask().await?).unwrap_or(GuestState::Stranded))
    }

    /// The share of a guest's memory that need not be sent again, in percent.
    pub(crate) async fn progress_of(&self, guest: &str) -> Option<u8> {
        percent_in(&self.job_of(guest).await.ok()?)
    }

    /// Ends an outgoing migration, and resumes the guest here. libvirt refuses that once the target runs the guest.
    pub(crate) async fn abort_migration(&self, guest: &str) -> Result<(), VirshError> {
        // The migration may still wait for a backup or a snapshot, which the same command would end.
        if !is_outgoing_migration(&self.job_of(guest).await?) {
            return Err(VirshError::Refused("its migration has not begun".to_owned()));
        }
        self.virsh(&["domjobabort", "--domain", guest]).await.map(drop)
    }

    /// Switches a guest off.
    pub(crate) async fn destroy(&self, guest: &str) -> Result<(), VirshError> {
        self.virsh(&["destroy", "--domain", guest]).await.map(drop)
    }

    async fn job_of(&self, guest: &str) -> Result<String, VirshError> {
        self.virsh(&["domjobinfo", "--rawstats", "--domain", guest]).await
    }

    async fn virsh(&self, command: &[&str]) -> Result<String, VirshError> {
        let connect = self.address.as_ref().map(|address| format!("--connect={address}"));
        let options = ["--quiet"].into_iter().chain(connect.as_deref());
        let invocation = Invocation {
            program: self.virsh.clone(),
            arguments: options.chain(command.iter().copied()).map(Into::into).collect(),
            environment: vec![("LC_ALL".into(), "C".into())],
            timeout: Some(self.answer_time),
            ..Invocation::default()
        };
        let finished = process::run(invocation, |_| ()).await;
        match finished.ended {
            Ended::Exited(status) if status.success() => {
                Ok(String::from_utf8_lossy_owned(finished.stdout))
            }
            Ended::Exited(_) => {
                let said = String::from_utf8_lossy(&finished.stderr);
                let lines = said.lines().map(|line| line.trim_start_matches("error: ").trim());
                let reasons = lines.filter(|line| *line != "failed to connect to the hypervisor");
                Err(VirshError::Refused(Vec::from_iter(reasons).join(" ")))
            }
            Ended::TimedOut => Err(VirshError::Silent(self.answer_time)),
            Ended::NotStarted(error) => Err(VirshError::NotRun(error)),
        }
    }
}

/// Reads an answer such as `paused (I/O error)`. `None` if the guest is paused for a migration that may still go on.
fn state_in(words: &str) -> Option<GuestState> {
    let parts = words.trim().strip_suffix(')').and_then(|words| words.split_once(" ("));
    Some(match parts.unwrap_or_default() {
        ("running", "post-copy failed") => GuestState::Incomplete,
        ("paused", "post-copy failed") => GuestState::Stranded,
        ("paused", "migrating" | "post-copy") => return None,
        ("paused", "starting up" | "shutting down") => GuestState::Other,
        ("running", _) | ("paused", "saving" | "dumping" | "creating snapshot") => {
            GuestState::Running
        }
        ("paused", reason) => GuestState::Paused(reason.to_owned()),
        _ => GuestState::Other,
    })
}

fn is_outgoing_migration(job: &str) -> bool {
    number_in(job, "operation") == Some(MIGRATION_OUT)
}

fn number_in(job: &str, name: &str) -> Option<u64> {
    job.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')?.trim().parse().ok())
}

fn percent_in(job: &str) -> Option<u8> {
    let total = number_in(job, "data_total")?;
    let sent = total.saturating_sub(number_in(job, "data_remaining")?);
    sent.checked_mul(100)?.checked_div(total)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_has_a_progress_once_it_has_a_size() {
        for (job, percent) in [
            ("Job type: 2\n\noperation: 5\ndata_total: 400\ndata_remaining: 100\n", Some(75)),
            ("data_total: 400\ndata_remaining: 500\n", Some(0)),
            ("data_total: 0\ndata_remaining: 0\n", None),
            ("Job type: 0\n", None),
        ] {
            assert_eq!(percent_in(job), percent, "{job}");
        }
    }
}
