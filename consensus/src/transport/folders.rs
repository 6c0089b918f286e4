//! Detects members that lost their data folder. One whose folder was lost, or restored from an old
//! copy, has forgotten votes and entries that it acknowledged. It must not take part under its old
//! id, because entries acknowledged by a majority could then be lost.
//!
//! Each data folder has a random number from its creation, which members send in their greeting.
//! Each member stores the first number of every other one on its own disk, and refuses other
//! numbers from then on. Ids are never reused, so nothing has to be forgotten.
//!
//! A member that never had a connection to another one cannot compare, and accepts the first
//! number. So the check begins with the first contact of two members, in practice moments after the
//! second one first started.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::durable::{self, Access};
use crate::types::NodeId;

/// The file, and its copy. The own number cannot be learned from the peers.
const NAMES: [&str; 2] = ["folders", "folders.spare"];
/// Numbers of more members than any group will ever have had.
const MAX_KNOWN: usize = 10_000;

/// The numbers of data folders: this member's own, and those of its peers.
#[derive(Debug, Default)]
pub struct Folders {
    /// 0 if it should not be checked.
    own: u64,
    /// The folder of this member; `None` keeps everything in memory.
    path: Option<PathBuf>,
    known: Mutex<BTreeMap<NodeId, u64>>,
}

impl Folders {
    /// Reads what this member knows. A folder without that gets `new` as its number.
    ///
    /// # Errors
    /// If the files cannot be read or written, or both are damaged.
    pub fn open(folder: &Path, new: u64) -> io::Result<Self> {
        let is_missing = |error: &io::Error| error.kind() == io::ErrorKind::NotFound;
        let [first, spare] = NAMES.map(|name| read(&folder.join(name)));
        let is_whole = matches!((&first, &spare), (Ok(first), Ok(spare)) if first == spare);
        let is_new = first.as_ref().is_err_and(is_missing) && spare.as_ref().is_err_and(is_missing);
        let (own, known) = if is_new {
            (new.max(1), BTreeMap::new())
        } else {
            first.or_else(|error| spare.or(Err(error)))?
        };
        match (!is_whole).then(|| write(folder, own, &known)) {
            Some(Err(error)) if is_new => return Err(error),
            Some(Err(error)) => {
                tracing::warn!(%error, "cannot repair the numbers of the data folders")
            }
            _ => {}
        }
        Ok(Folders { own, path: Some(folder.to_owned()), known: Mutex::new(known) })
    }

    /// This member's own number.
    pub(super) fn own(&self) -> u64 {
        self.own
    }

    /// Whether this is the folder that the member was known to have. One that is heard of for the
    /// first time is, and is remembered.
    pub(super) fn is_the_same(&self, id: NodeId, folder: u64) -> bool {
        if folder == 0 || self.own == 0 {
            return true;
        }
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(&first) = known.get(&id) {
            return first == folder;
        }
        if known.len() >= MAX_KNOWN {
            return true;
        }
        known.insert(id, folder);
        if let Some(path) = &self.path
            && let Err(error) = write(path, self.own, &known)
        {
            // Others remember it too, and this one for as long as it runs.
            tracing::warn!(%error, "cannot note a peer's data folder");
        }
        true
    }
}

fn read(path: &Path) -> io::Result<(u64, BTreeMap<NodeId, u64>)> {
    let damaged =
        || io::Error::new(io::ErrorKind::InvalidData, format!("{} is damaged", path.display()));
    parse(&String::from_utf8_lossy(&std::fs::read(path)?)).ok_or_else(damaged)
}

fn parse(text: &str) -> Option<(u64, BTreeMap<NodeId, u64>)> {
    let (body, sum) = text.rsplit_once("sum ")?;
    if u32::from_str_radix(sum.trim_end(), 16).ok()? != crc32fast::hash(body.as_bytes()) {
        return None;
    }
    let (mut own, mut known) = (None, BTreeMap::new());
    for line in body.lines() {
        let (whose, number) = line.split_once(' ')?;
        let number = u64::from_str_radix(number, 16).ok()?;
        match whose {
            "own" => own = Some(number),
            id => _ = known.insert(id.parse().ok()?, number),
        }
    }
    Some((own?, known))
}

fn write(folder: &Path, own: u64, known: &BTreeMap<NodeId, u64>) -> io::Result<()> {
    let mut text = format!("own {own:x}\n");
    for (id, number) in known {
        // Writing to a String does not fail; here and below.
        let _ = writeln!(text, "{id} {number:x}");
    }
    let sum = crc32fast::hash(text.as_bytes());
    let _ = writeln!(text, "sum {sum:08x}");
    NAMES
        .iter()
        .try_for_each(|name| durable::replace(&folder.join(name), text.as_bytes(), Access::Shared))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_known_again_and_another_one_is_not() {
        let home = tempfile::tempdir().expect("a folder");
        let folders = Folders::open(home.path(), 7).expect("a new one");
        assert!(folders.is_the_same(2, 20) && folders.is_the_same(3, 30));
        assert!(!folders.is_the_same(2, 21));
        drop(folders);
        let folders = Folders::open(home.path(), 8).expect("it is there");
        assert_eq!(folders.own(), 7);
        assert!(folders.is_the_same(2, 20) && !folders.is_the_same(3, 31));
    }

    #[test]
    fn a_damaged_file_is_not_believed_and_its_copy_is() {
        let home = tempfile::tempdir().expect("a folder");
        Folders::open(home.path(), 7).expect("a new one");
        let paths = NAMES.map(|name| home.path().join(name));
        let sound = std::fs::read(&paths[0]).expect("it is there");
        for at in 0..sound.len() - 1 {
            let mut bytes = sound.clone();
            bytes[at] = if bytes[at] == b'1' { b'2' } else { b'1' };
            for path in &paths {
                std::fs::write(path, &bytes).expect("it is there");
                assert_eq!(Folders::open(home.path(), 8).expect("one is sound").own(), 7);
                assert_eq!(std::fs::read(path).expect("it is there"), sound, "byte {at}");
            }
            paths.iter().for_each(|path| std::fs::write(path, &bytes).expect("it is there"));
            assert!(Folders::open(home.path(), 8).is_err(), "byte {at}");
            paths.iter().for_each(|path| std::fs::write(path, &sound).expect("it is there"));
        }
    }
}
