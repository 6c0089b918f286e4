//! Reads from systemd's journal why a unit or a service has failed. The result of a job does not say that.

use std::time::Duration;

use crate::host::agent::process::{self, Invocation};

/// Time limit for the journal. The recovery waits that long.
const JOURNAL_TIME: Duration = Duration::from_millis(500);

/// The last messages of a unit since a time, without secrets. Without any, the command that shows them.
pub(super) async fn of_unit(unit: &str, since_s: i64) -> Vec<u8> {
    let (selection, since) = (format!("--unit={unit}"), format!("--since=@{since_s}"));
    let hint =
        || format!("`journalctl --unit {unit}` on that node shows its messages").into_bytes();
    read(&[&selection, &since, "--lines=20", "--output=cat"]).await.unwrap_or_else(hint)
}

/// The last output of the service that an agent has started. It has times, because the cause may be older than a boot.
pub(in crate::host::agent) async fn of_service(resource: &str) -> Option<Vec<u8>> {
    let selection = format!("--identifier={resource}");
    read(&[&selection, "--lines=8", "--output=short", "--no-hostname"]).await
}

async fn read(options: &[&str]) -> Option<Vec<u8>> {
    let invocation = Invocation {
        program: "journalctl".into(),
        arguments: options.iter().chain(&["--quiet", "--no-pager"]).map(Into::into).collect(),
        timeout: Some(JOURNAL_TIME),
        ..Invocation::default()
    };
    let finished = process::run(invocation, |_| ()).await;
    (finished.succeeded() && !finished.stdout.is_empty()).then_some(finished.stdout)
}
