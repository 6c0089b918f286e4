//! Runs alert agents.
//!
//! Each recipient has a queue, so that it learns of events in order. Recipients do not wait for
//! each other, and the cluster waits for none of them.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::time::Duration;

use lockstep_base::clock::{self, Clock};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

use super::{Notice, Recipient};
use crate::host::agent::process::{self, Ended, Invocation};

/// Maximum number of queued alerts per recipient; more are dropped and logged.
const WAITING: usize = 1024;
/// `PATH` of alert agents.
const SEARCH_PATH: &str = "/usr/sbin:/usr/bin:/sbin:/bin";

/// The alert agents of one controller.
pub(crate) struct Agents {
    runtime: Handle,
    clock: Clock,
    /// Number of alerts sent by this controller: `CRM_alert_node_sequence`.
    told: u64,
    queues: BTreeMap<String, mpsc::Sender<Call>>,
}

/// One run of an agent.
struct Call {
    id: String,
    invocation: Invocation,
}

impl Agents {
    /// Agents will run on `runtime`.
    pub(crate) fn new(runtime: Handle, clock: Clock) -> Self {
        Self { runtime, clock, told: 0, queues: BTreeMap::new() }
    }

    /// Sends an alert to the recipients that selected its kind.
    pub(crate) fn tell(&mut self, notice: &Notice, recipients: &[Recipient]) {
        let all: Vec<&Recipient> = recipients.iter().filter(|one| one.selects(notice)).collect();
        if all.is_empty() {
            return;
        }
        self.told += 1;
        let now_us = self.clock.unix_us();
        for recipient in all {
            let call = Call {
                id: recipient.id.clone(),
                invocation: invocation(notice, recipient, self.told, now_us),
            };
            let runtime = &self.runtime;
            let id = &recipient.id;
            let queue = self.queues.entry(id.clone()).or_insert_with(|| {
                let (queue, calls) = mpsc::channel(WAITING);
                runtime.spawn(run_all(calls));
                queue
            });
            if queue.try_send(call).is_err() {
                tracing::warn!(recipient = id, "alert DROPPED: too many wait for this agent");
            }
        }
        // A recipient that was removed still gets its queued alerts; then its queue ends.
        self.queues.retain(|id, _| recipients.iter().any(|recipient| recipient.id == *id));
    }
}

async fn run_all(mut calls: mpsc::Receiver<Call>) {
    while let Some(Call { id, invocation }) = calls.recv().await {
        let program = invocation.program.display().to_string();
        // A script on storage that hangs must only hold up its own alerts. Its start would block a thread for heartbeats.
        let path = invocation.program.clone();
        let _ = spawn_blocking(move || File::open(path)?.read_exact(&mut [0])).await;
        let finished = process::run(invocation, |_| ()).await;
        if finished.succeeded() {
            continue;
        }
        let why = match finished.ended {
            Ended::Exited(status) => status.to_string(),
            Ended::TimedOut => "timed out".to_owned(),
            Ended::NotStarted(error) => error.to_string(),
        };
        let said = String::from_utf8_lossy(&finished.stderr).trim().to_owned();
        tracing::warn!(recipient = id, program, why, said, "an alert agent FAILED");
    }
}

fn invocation(notice: &Notice, recipient: &Recipient, told: u64, now_us: u64) -> Invocation {
    let mut environment: Vec<(OsString, OsString)> = vec![("PATH".into(), SEARCH_PATH.into())];
    let mut set = |name: &str, value: &str| {
        // An environment cannot contain every value: others are left out.
        if !name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0') {
            environment.push((name.into(), value.into()));
        }
    };
    for (name, value) in &notice.variables {
        set(&format!("CRM_alert_{name}"), value);
    }
    set("CRM_alert_kind", notice.kind.name());
    set("CRM_alert_version", env!("CARGO_PKG_VERSION"));
    set("CRM_alert_recipient", &recipient.value);
    set("CRM_alert_node_sequence", &told.to_string());
    // An invalid format is passed on unchanged, so that its author sees the mistake.
    let format = &recipient.timestamp_format;
    let time = clock::formatted(now_us, format);
    set("CRM_alert_timestamp", time.as_deref().unwrap_or(format));
    set("CRM_alert_timestamp_epoch", &(now_us / 1_000_000).to_string());
    set("CRM_alert_timestamp_usec", &format!("{:06}", now_us % 1_000_000));
    for (name, value) in &recipient.environment {
        set(name, value);
    }
    Invocation {
        program: PathBuf::from(&recipient.program),
        environment,
        timeout: Some(Duration::from_millis(recipient.timeout_ms)),
        ..Invocation::default()
    }
}
