//! Reads from systemd's journal why a unit has failed. The result of a job does not say that.

use std::time::Duration;

use crate::host::agent::process::{self, Invocation};

/// Time limit for the journal. The unit's recovery waits that long.
const JOURNAL_TIME: Duration = Duration::from_millis(500);

/// The last messages of a unit since a time, without secrets. Without any, the command that shows them.
pub(super) async fn last_lines(unit: &str, since_s: i64) -> Vec<u8> {
    let selection = [format!("--unit={unit}"), format!("--since=@{since_s}")];
    let form = ["--lines=20", "--output=cat", "--quiet", "--no-pager"].map(str::to_owned);
    let invocation = Invocation {
        program: "journalctl".into(),
        arguments: selection.into_iter().chain(form).map(Into::into).collect(),
        timeout: Some(JOURNAL_TIME),
        ..Invocation::default()
    };
    let finished = process::run(invocation, |_| ()).await;
    if finished.succeeded() && !finished.stdout.is_empty() {
        return finished.stdout;
    }
    format!("`journalctl --unit {unit}` on that node shows its messages").into_bytes()
}
