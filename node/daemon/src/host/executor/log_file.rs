//! Limits the size of `executor.log`, to which a controller directs the output of its executor.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The name of the file in the data folder.
pub(crate) const NAME: &str = "executor.log";
/// A longer file is moved to `executor.log.1`. In bytes.
const MAX_BYTES: u64 = 8 << 20;
/// Pause between two looks at its size.
const LOOK: Duration = Duration::from_secs(2);

/// Rotates the file whenever that is due. Never ends.
pub async fn keep_short(data_dir: PathBuf) {
    loop {
        tokio::time::sleep(LOOK).await;
        let data_dir = data_dir.clone();
        let _ = tokio::task::spawn_blocking(move || rotate_if_long(&data_dir)).await;
    }
}

/// The file stays in its place, because the executor has it open for appending.
pub(crate) fn rotate_if_long(data_dir: &Path) {
    let path = data_dir.join(NAME);
    if !path.metadata().is_ok_and(|file| file.len() > MAX_BYTES) {
        return;
    }
    let rotated = {
        // New lines wait, so that none is lost.
        let _writers = io::stderr().lock();
        let copied = fs::copy(&path, path.with_extension("log.1"));
        // Without room for the copy, the journal needs the space all the more.
        File::options().write(true).open(&path).and_then(|file| file.set_len(0)).and(copied)
    };
    if let Err(error) = rotated {
        tracing::warn!(%error, "cannot rotate {NAME}");
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_long_file_is_rotated_while_it_is_open() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(NAME);
        let mut log = File::options().create(true).append(true).open(&path).unwrap();
        log.set_len(MAX_BYTES).unwrap();
        for line in ["first\n", "second\n"] {
            rotate_if_long(folder.path());
            log.write_all(line.as_bytes()).unwrap();
        }
        assert_eq!(fs::read_to_string(&path).unwrap(), "second\n");
        assert!(fs::read(path.with_extension("log.1")).unwrap().ends_with(b"first\n"));
    }
}
