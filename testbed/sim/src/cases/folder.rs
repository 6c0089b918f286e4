//! Reads the cases of a folder, and gives each seed one of them.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use lockstep_base::suffix::has_suffix;

use super::{Case, Unplayable};

/// Upper bound on the size of a CIB, in MiB.
const MAX_MIB: u64 = 64;

/// The CIBs of a folder, in the order of their names.
pub(crate) struct Folder {
    files: Vec<File>,
}

/// A CIB, which is read when its first seed is played.
pub(crate) struct File {
    pub(crate) path: PathBuf,
    case: OnceLock<Result<Arc<Case>, Unplayable>>,
}

impl Folder {
    /// Lists the files that end with `.xml`, also in subfolders. The path may name a single file instead.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let (mut paths, mut folders) = (Vec::new(), Vec::new());
        if path.is_file() { &mut paths } else { &mut folders }.push(path.to_owned());
        while let Some(folder) = folders.pop() {
            for entry in folder.read_dir()? {
                let entry = entry?;
                if entry.file_type()?.is_dir() {
                    folders.push(entry.path());
                } else if has_suffix(&entry.path(), "xml") {
                    paths.push(entry.path());
                }
            }
        }
        if paths.is_empty() {
            return Err(io::Error::other("it has no CIB: their names have to end with .xml"));
        }
        paths.sort();
        let files = paths.into_iter().map(|path| File { path, case: OnceLock::new() });
        Ok(Self { files: files.collect() })
    }

    /// Consecutive seeds take the files in turn.
    pub(crate) fn of_seed(&self, seed: u64) -> &File {
        &self.files[(seed % self.files.len() as u64) as usize]
    }

    pub(crate) fn named(&self, name: &str) -> Option<&File> {
        self.files.iter().find(|file| file.name() == name)
    }

    pub(crate) fn len(&self) -> usize {
        self.files.len()
    }
}

impl File {
    pub(crate) fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    pub(crate) fn case(&self) -> Result<&Arc<Case>, &Unplayable> {
        let read = || {
            let bytes = lockstep_base::bounded::bytes(&self.path, MAX_MIB);
            let bytes = bytes.map_err(|error| Unplayable::Unreadable(error.to_string()))?;
            Case::read(&bytes).map(Arc::new)
        };
        self.case.get_or_init(read).as_ref()
    }
}
