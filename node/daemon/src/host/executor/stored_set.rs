//! A set of notes about processes, which a file passes on to the next executor.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::host::blocking::may_block;

#[derive(Clone)]
pub(super) struct StoredSet<T> {
    path: PathBuf,
    all: Arc<Mutex<BTreeSet<T>>>,
}

impl<T: Clone + Ord + Serialize + DeserializeOwned> StoredSet<T> {
    pub(super) fn open(path: PathBuf) -> Self {
        let stored = std::fs::read(&path).ok().and_then(|text| serde_json::from_slice(&text).ok());
        Self { path, all: Arc::new(Mutex::new(stored.unwrap_or_default())) }
    }

    /// Works on the set, and writes the file if the set has changed.
    pub(super) fn change<R>(&self, work: impl FnOnce(&mut BTreeSet<T>) -> R) -> R {
        let mut all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        let before = all.clone();
        let result = work(&mut all);
        if *all != before {
            self.store(&all);
        }
        result
    }

    /// Lets `edit` change each note.
    pub(super) fn edit_each(&self, edit: impl Fn(&mut T)) {
        let edited = |mut note| {
            edit(&mut note);
            note
        };
        self.change(|all| *all = std::mem::take(all).into_iter().map(edited).collect());
    }

    fn store(&self, all: &BTreeSet<T>) {
        // A boot ends all processes, so the file need not be durable.
        let new = self.path.with_extension("new");
        let write = || {
            std::fs::write(&new, serde_json::to_vec(all)?)?;
            std::fs::rename(&new, &self.path)
        };
        if let Err(error) = may_block(write) {
            let file = self.path.display();
            tracing::warn!(%file, %error, "the next executor will not know of these processes");
        }
    }
}
