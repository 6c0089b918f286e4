//! Follows the file in which stand-ins record their calls. Reading it costs the controllers nothing.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::time::Duration;

use lockstep_daemon::host::agent::bundled::{Phase, Testimony};

/// Pause before the end of the file is read again. Calls carry their own times.
const PAUSE: Duration = Duration::from_millis(50);

pub(super) struct Calls {
    file: BufReader<File>,
    /// The beginning of a line that is being written.
    line: String,
}

impl Calls {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = File::options().read(true).append(true).create(true).open(path)?;
        Ok(Self { file: BufReader::new(file), line: String::new() })
    }

    /// The next `count` calls of a task that reach this phase.
    pub(super) async fn next(
        &mut self,
        count: usize,
        task: &str,
        phase: Phase,
    ) -> io::Result<Vec<Testimony>> {
        let mut found = Vec::new();
        while found.len() < count {
            self.file.read_line(&mut self.line)?;
            if !self.line.ends_with('\n') {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            let call: Testimony = serde_json::from_str(&std::mem::take(&mut self.line))?;
            if call.task == task && call.phase == phase {
                found.push(call);
            }
        }
        Ok(found)
    }
}
