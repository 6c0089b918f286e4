//! Keeps the executors of removed machines out. Their certificates are still valid, so TLS alone would accept them.

use std::collections::BTreeMap;

use lockstep_consensus::tls::PublicKey;
use lockstep_model::cluster::nodes::removal::Restriction;
use tokio::sync::watch;

use crate::host::fabric::Welcome;
use crate::server::driver::{Asker, CoreHandle};

/// An executor that has connected.
#[derive(Clone, Debug)]
pub(super) struct Applicant {
    pub(super) node: String,
    /// The key in its certificate.
    pub(super) key: PublicKey,
    /// The id of its process.
    pub(super) incarnation: u64,
}

impl Applicant {
    fn passes(&self, restriction: Option<Restriction>) -> bool {
        restriction.is_none_or(|only| only.admits(&self.key.0, self.incarnation))
    }

    async fn is_admitted(&self, core: &CoreHandle) -> bool {
        let node = self.node.clone();
        // If the core has ended, the connection ends as well.
        self.passes(core.ask(move |view| view.cluster().restriction(&node)).await.flatten())
    }

    /// The answer to its greeting, if the executor has to stay out.
    pub(super) async fn refusal(&self, core: &CoreHandle) -> Option<Welcome> {
        if self.is_admitted(core).await {
            return None;
        }
        // An executor ends when it hears of its removal. An outdated state may lack its later admission.
        if let Some(behind) = core.behind(Asker::Operator).await {
            return Some(Welcome::No(format!("'{}' was removed; {}", self.node, behind.why)));
        }
        (!self.is_admitted(core).await).then_some(Welcome::Removed)
    }
}

/// The key with which the present machine of a name has joined, if no other key is accepted.
///
/// It stands in for the key of a controller, which changes with the authority. The id in a controller's certificate
/// already tells it from earlier machines of that name.
pub(super) async fn admitted_key(node: &str, core: &CoreHandle) -> Option<PublicKey> {
    let node = node.to_owned();
    match core.ask(move |view| view.cluster().restriction(&node)).await?? {
        Restriction::Key(key) => Some(PublicKey(key)),
        Restriction::Closed | Restriction::Process(_) => None,
    }
}

/// A copy of the restrictions in the replicated state. All connections watch it, so that they do not each query the
/// core after every entry.
#[derive(Clone, Debug, Default)]
pub(super) struct Restrictions(watch::Sender<BTreeMap<String, Restriction>>);

impl Restrictions {
    /// Keeps the copy up to date until the core ends.
    pub(super) async fn follow(self, core: CoreHandle) {
        let mut news = core.news();
        while let Some(now) = core.ask(|view| view.cluster().restrictions()).await {
            if *self.0.borrow() != now {
                self.0.send_replace(now);
            }
            if news.changed().await.is_err() {
                return;
            }
        }
    }

    /// Completes when an executor may no longer be connected.
    pub(super) async fn exclude(&self, applicant: &Applicant) {
        let mut all = self.0.subscribe();
        // Never fails: `self` is the sender.
        let _ = all.wait_for(|all| !applicant.passes(all.get(&applicant.node).copied())).await;
    }

    /// Whether a connected worker may get a certificate for this key. A worker that is being removed may not.
    pub(super) fn allow_renewal(&self, node: &str, key: &PublicKey) -> bool {
        self.0.borrow().get(node).is_none_or(|only| *only == Restriction::Key(key.0))
    }
}
