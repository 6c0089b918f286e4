//! A tar.gz archive that appears under its name only when it is complete.

use std::io::{self, BufWriter, ErrorKind};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use tempfile::NamedTempFile;
use tokio::runtime::Handle;

use crate::cli::shared::failure::Failure;
use crate::cli::shared::process::signals;

/// An unfinished archive. It has a temporary name, and is deleted if it is never finished.
pub(super) struct Archive {
    tar: tar::Builder<GzEncoder<BufWriter<NamedTempFile>>>,
    path: PathBuf,
    /// The folder within the archive.
    folder: String,
    at: u64,
}

/// Explains an error while writing a file.
pub(super) fn failed(path: &Path, error: &io::Error) -> Failure {
    let (exit, why) = match error.kind() {
        ErrorKind::AlreadyExists => (Exit::Exists, "it already exists, and was not changed"),
        ErrorKind::NotFound | ErrorKind::NotADirectory => {
            (Exit::CannotCreate, "that folder does not exist")
        }
        ErrorKind::PermissionDenied => (Exit::CannotCreate, "permission denied"),
        ErrorKind::ReadOnlyFilesystem => (Exit::CannotCreate, "the file system is read-only"),
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            (Exit::Io, "the disk is full; nothing was kept")
        }
        _ => (Exit::Io, ""),
    };
    let why = match why {
        "" => error.to_string(),
        why => why.to_owned(),
    };
    let message = format!(
        "cannot write {}: {why}. Name another file: `lockstep report FILE`",
        path.display()
    );
    Failure::new(exit, message)
}

impl Archive {
    /// Starts an archive for this path.
    pub(super) fn create(path: &Path, folder: &str, runtime: &Handle) -> Result<Self, Failure> {
        if path.symlink_metadata().is_ok() {
            return Err(failed(path, &ErrorKind::AlreadyExists.into()));
        }
        let above = path.parent().filter(|above| !above.as_os_str().is_empty());
        let mut name = tempfile::Builder::new();
        let file = name.prefix(".lockstep-report-").tempfile_in(above.unwrap_or(Path::new(".")));
        let file = file.map_err(|error| failed(path, &error))?;
        remove_if_ended(file.path().to_owned(), runtime)?;
        let packed = GzEncoder::new(BufWriter::new(file), Compression::default());
        Ok(Self {
            tar: tar::Builder::new(packed),
            path: path.to_owned(),
            folder: folder.to_owned(),
            at: u64::try_from(Clock::start().unix_s()).unwrap_or(0),
        })
    }

    /// Adds a file.
    pub(super) fn add(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(self.at);
        let name = format!("{}/{name}", self.folder);
        self.tar.append_data(&mut header, name, bytes)
    }

    /// Gives the archive its final name, and returns its size.
    pub(super) fn finish(self) -> io::Result<u64> {
        let packed = self.tar.into_inner()?.finish()?;
        let file = packed.into_inner().map_err(io::IntoInnerError::into_error)?;
        file.as_file().sync_all()?;
        let bytes = file.as_file().metadata()?.len();
        file.persist_noclobber(&self.path)?;
        Ok(bytes)
    }
}

/// Deletes the unfinished file on Ctrl-C.
fn remove_if_ended(path: PathBuf, runtime: &Handle) -> Result<(), Failure> {
    let _entered = runtime.enter();
    let mut count = signals()?;
    runtime.spawn(async move {
        if count.wait_for(|count| *count > 0).await.is_ok() {
            let _ = std::fs::remove_file(path);
            std::process::exit(i32::from(Exit::Error as u8));
        }
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(folder).expect("it is there").flatten();
        let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        names.collect()
    }

    #[tokio::test]
    async fn an_archive_is_there_whole_or_not_at_all() {
        let home = tempfile::tempdir().expect("a folder");
        let path = home.path().join("a.tar.gz");
        let runtime = Handle::current();
        let mut archive = Archive::create(&path, "r", &runtime).expect("it is new");
        archive.add("n1/log", b"text").expect("there is room");
        assert!(!path.exists(), "it is not whole yet");
        archive.finish().expect("there is room");
        let packed = std::fs::File::open(&path).expect("it is there");
        let mut tar = tar::Archive::new(flate2::read::GzDecoder::new(packed));
        let mut entries = tar.entries().expect("an archive");
        let mut entry = entries.next().expect("one file").expect("it is whole");
        assert_eq!(entry.path().expect("a name"), Path::new("r/n1/log"));
        let mut text = String::new();
        entry.read_to_string(&mut text).expect("it is whole");
        assert_eq!(text, "text");

        let Err(there) = Archive::create(&path, "r", &runtime) else {
            panic!("it is there already");
        };
        assert_eq!(there.exit, Exit::Exists);
        let Err(nowhere) = Archive::create(&home.path().join("x/y"), "r", &runtime) else {
            panic!("there is no such folder");
        };
        assert_eq!(nowhere.exit, Exit::CannotCreate);
        // One that is given up.
        let given_up = Archive::create(&home.path().join("b"), "r", &runtime).expect("it is new");
        drop(given_up);
        assert_eq!(names(home.path()), ["a.tar.gz"]);
    }
}
