//! The file operations of the log, on a real or a simulated disk.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Advice, fadvise};

use super::StoreError;
use crate::durable::is_full;

/// A folder of flat files. Creating, renaming and removing are durable after
/// [`Folder::sync`]; bytes are after [`FolderFile::sync`].
pub trait Folder: std::fmt::Debug + Send + 'static {
    /// An open file.
    type File: FolderFile;

    /// Names of all files, in ascending order.
    fn list(&self) -> io::Result<Vec<String>>;
    /// The whole content of a file.
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// A new, empty file; one of that name is emptied.
    fn create(&mut self, name: &str) -> io::Result<Self::File>;
    /// An existing file, for writing.
    fn open(&mut self, name: &str) -> io::Result<Self::File>;
    /// Gives a file another name, in place of whatever had it.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;
    /// Makes names durable.
    fn sync(&mut self) -> io::Result<()>;
    /// The folder, for messages.
    fn path(&self) -> &Path;

    /// Makes the next reads come from the disk, and not from the system's cache.
    fn drop_cache(&self) {}

    /// A file, for messages.
    fn path_of(&self, name: &str) -> PathBuf {
        self.path().join(name)
    }
}

/// An open file of a [`Folder`].
pub trait FolderFile: std::fmt::Debug + Send + 'static {
    /// Writes all of `bytes` at `offset`. After an error any part may be written.
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Cuts the file, or extends it by zeros.
    fn set_len(&mut self, len: u64) -> io::Result<()>;
    /// Makes the content durable.
    fn sync(&mut self) -> io::Result<()>;
}

/// Extends a file of `len` bytes by written zeros, up to `target`: what is written there later
/// finds room, also when the disk is full by then. Where there is less room now it takes what there
/// is. If that is not even up to `needed`, it fails, and the file is as before.
pub fn reserve(
    file: &mut impl FolderFile,
    len: &mut u64,
    needed: u64,
    target: u64,
) -> io::Result<()> {
    static ZEROS: [u8; 64 << 10] = [0; 64 << 10];
    let mut at = *len;
    while at < target {
        // There may be room for just the bytes that are needed.
        let upto = if at < needed { needed } else { target };
        let step = (upto - at).min(ZEROS.len() as u64);
        if let Err(error) = file.write_at(at, &ZEROS[..step as usize]) {
            let is_enough = at >= needed;
            if is_enough {
                *len = at;
            }
            // If not even this works, the leftover zeros do no harm.
            let _ = file.set_len(*len);
            return if is_enough { Ok(()) } else { Err(error) };
        }
        at += step;
    }
    *len = at;
    Ok(())
}

/// Makes durable what was read from a file: `content`, and that the file has `len` bytes.
///
/// A sync is not enough. When the disk refuses a write, the system reports it once, keeps the bytes
/// readable and counts them as written. A process that starts then reads them, and its sync has
/// nothing to write. So everything that is relied upon is written again.
///
/// # Errors
/// If the disk refuses it again.
pub fn persist_content(file: &mut impl FolderFile, content: &[u8], len: u64) -> io::Result<()> {
    file.set_len(len)?;
    file.write_at(0, content)?;
    file.sync()
}

/// Makes durable which files there are, also after a sync of the folder failed: for the reason that
/// [`persist_content`] gives, a name has to change first. `unused` is a name that no file has.
///
/// # Errors
/// If the disk refuses it.
pub fn persist_names(folder: &mut impl Folder, unused: &str) -> io::Result<()> {
    let changed = folder.create(unused).and_then(|_| folder.remove(unused));
    match changed {
        // A full disk may have no room for one more name. It keeps those that it has.
        Err(error) if !is_full(&error) => Err(error),
        _ => folder.sync(),
    }
}

/// Name of the file that tells other processes that the folder is in use.
pub(super) const LOCK: &str = "lock";

/// A folder on the disk, held by this process alone.
#[derive(Debug)]
pub struct DiskFolder {
    path: PathBuf,
    /// Keeps the lock while it is open.
    _lock: File,
}

impl DiskFolder {
    /// Opens the folder, making it if it is missing, and takes its lock. Only its owner gets in:
    /// what commands say may be secret.
    pub fn open(path: impl Into<PathBuf>) -> Result<Self, StoreError> {
        let path = path.into();
        let failed = |what| {
            let path = path.clone();
            move |source| StoreError::io(what, path, source)
        };
        create_durably(&path).map_err(failed("create"))?;
        // An existing file may have wider permissions. A file system without permissions protects
        // nothing anyway.
        let _ = fs::set_permissions(&path, fs::Permissions::from_mode(0o700));
        let lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(path.join(LOCK))
            .map_err(failed("lock"))?;
        match lock.try_lock() {
            Ok(()) => Ok(DiskFolder { path, _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(StoreError::Locked { path }),
            Err(TryLockError::Error(error)) => Err(failed("lock")(error)),
        }
    }
}

/// Makes a folder and those above it, so that they are still there after a power failure.
fn create_durably(path: &Path) -> io::Result<()> {
    let is_missing = |path: &&Path| !path.as_os_str().is_empty() && !path.exists();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    for made in missing {
        let above = made.parent().filter(|above| !above.as_os_str().is_empty());
        File::open(above.unwrap_or(Path::new(".")))?.sync_all()?;
    }
    Ok(())
}

impl Folder for DiskFolder {
    type File = File;

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            // A name that is not UTF-8 is none of ours, but it is there: show it somehow.
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort();
        Ok(names)
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        fs::read(self.path.join(name))
    }

    fn create(&mut self, name: &str) -> io::Result<File> {
        File::create(self.path.join(name))
    }

    fn open(&mut self, name: &str) -> io::Result<File> {
        OpenOptions::new().write(true).open(self.path.join(name))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path.join(name))
    }

    fn sync(&mut self) -> io::Result<()> {
        File::open(&self.path)?.sync_all()
    }

    fn path(&self) -> &Path {
        &self.path
    }

    fn drop_cache(&self) {
        for name in self.list().unwrap_or_default() {
            // If this fails, the read only proves less.
            let _ = File::open(self.path.join(name))
                .map(|file| fadvise(file, 0, None, Advice::DontNeed));
        }
    }
}

impl FolderFile for File {
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        File::set_len(self, len)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}
