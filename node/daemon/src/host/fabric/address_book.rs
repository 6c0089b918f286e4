//! The addresses of controllers on all their links.
//!
//! A controller announces its addresses on every connection. Its clients keep them in a file, so that they also find it
//! if they start while its first link is down.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::routes::Routes;
use tokio::sync::{mpsc, watch};

use super::source::Sources;
use super::{Answer, FromController};

/// Greatest number of links of one machine, as in Corosync.
pub const MAX_LINKS: usize = 8;
/// An announcement is sent as the answer to a request with this number, which no client makes. Older clients ignore such an
/// answer, but would close the connection after a new kind of message.
pub(crate) const ANNOUNCEMENT: u64 = u64::MAX - 1;

/// Announces a controller's addresses to a client, now and after each change, until the connection ends.
pub(crate) async fn announce(
    mut own: watch::Receiver<Vec<SocketAddr>>,
    client: mpsc::WeakSender<FromController>,
) {
    while let Some(send) = client.upgrade() {
        let body = serde_json::to_vec(&*own.borrow_and_update()).unwrap_or_default();
        let answer = Answer { code: 200, body };
        let sent = send.send(FromController::Answered { number: ANNOUNCEMENT, answer }).await;
        // A sender would keep the connection open.
        drop(send);
        if sent.is_err() || own.changed().await.is_err() {
            return;
        }
    }
}

/// What controllers have announced.
#[derive(Clone, Debug, Default)]
pub struct AddressBook {
    pub routes: Routes,
    /// Locked while it is written.
    file: Arc<Mutex<PathBuf>>,
}

impl AddressBook {
    /// Opens the book in a folder. A damaged one counts as empty, because controllers announce their addresses again.
    pub fn open(folder: &Path) -> Self {
        let file = folder.join("links.json");
        let text = std::fs::read(&file).unwrap_or_default();
        let known: BTreeMap<String, Vec<SocketAddr>> =
            serde_json::from_slice(&text).unwrap_or_default();
        let routes = Routes::default();
        for (controller, addresses) in known {
            routes.set(&controller, &addresses);
        }
        Self { routes, file: Arc::new(Mutex::new(file)) }
    }

    /// The same book, whose connections leave from lasting addresses.
    pub(crate) fn leaving_from(self, sources: Sources) -> Self {
        Self { routes: self.routes.leaving_from(sources), ..self }
    }

    /// Records an announcement, whose first address is the one by which the controller is known.
    pub(crate) fn record(&self, announcement: &Answer) {
        let mut addresses: Vec<SocketAddr> =
            serde_json::from_slice(&announcement.body).unwrap_or_default();
        addresses.truncate(MAX_LINKS);
        let Some(controller) = addresses.first() else { return };
        let before = self.routes.addresses();
        self.routes.set(&controller.to_string(), &addresses);
        if self.routes.addresses() != before {
            let book = self.clone();
            tokio::task::spawn_blocking(move || book.save());
        }
    }

    fn save(&self) {
        let file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let text = serde_json::to_vec(&self.routes.addresses()).unwrap_or_default();
        if let Err(error) = durable::replace(&file, &text, Access::Shared) {
            tracing::warn!(path = %file.display(), %error, "cannot save the controllers' links");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn announced_links_survive_a_restart_until_they_are_withdrawn() {
        let folder = tempfile::tempdir().expect("a folder");
        let book = AddressBook::open(folder.path());
        let after_restart = |announced: &str| {
            book.record(&Answer { code: 200, body: announced.into() });
            book.save();
            AddressBook::open(folder.path()).routes.to("127.0.0.1:1").len()
        };
        assert_eq!(after_restart(r#"["127.0.0.1:1", "127.0.0.2:1"]"#), 2);
        assert_eq!(after_restart("garbage"), 2);
        assert_eq!(after_restart(r#"["127.0.0.1:1"]"#), 0);
    }
}
