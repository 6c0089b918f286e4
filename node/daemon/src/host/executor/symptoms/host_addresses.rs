//! Keeps the addresses of a health check's host, so that no request waits for a name server.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use lockstep_model::checks::Verdict;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use crate::host::executor::warnings::Warning;

/// Pause between a look-up that has failed and the next one, unless a request fails first.
const RETRY: Duration = Duration::from_secs(10);
/// Least pause between two look-ups.
const LEAST_PAUSE: Duration = Duration::from_millis(100);

/// The last known addresses of a host. Clones share them.
#[derive(Clone)]
pub(super) struct HostAddresses {
    host: String,
    known: watch::Sender<Vec<IpAddr>>,
    doubted: Arc<Notify>,
}

impl HostAddresses {
    pub(super) fn new(host: &str) -> Self {
        let known = watch::Sender::new(fixed(host).unwrap_or_default());
        Self { host: host.to_owned(), known, doubted: Arc::default() }
    }

    /// Waits until there is at least one.
    pub(super) async fn get(&self) -> Vec<IpAddr> {
        let mut known = self.known.subscribe();
        known.wait_for(|all| !all.is_empty()).await.map(|all| all.clone()).unwrap_or_default()
    }

    /// Has the name looked up again: its addresses may have changed.
    pub(super) fn doubt(&self) {
        self.doubted.notify_waiters();
    }

    /// Looks the name up at once, and after each doubt. A failure only raises the warning.
    pub(super) async fn keep_current<Answer: Future<Output = io::Result<Vec<IpAddr>>>>(
        self,
        look_up: impl Fn(String) -> Answer,
        warning: Warning,
    ) {
        while fixed(&self.host).is_none() {
            let doubted = self.doubted.notified();
            match look_up(self.host.clone()).await {
                Ok(found) => {
                    warning.clear();
                    self.known.send_replace(found);
                    doubted.await;
                }
                Err(error) => {
                    let is_checked = !self.known.borrow().is_empty();
                    warning.raise(Verdict::Unresolved { why: error.to_string(), is_checked });
                    let _ = timeout(RETRY, doubted).await;
                }
            }
            sleep(LEAST_PAUSE).await;
        }
    }
}

/// The addresses of a host that needs no look-up.
fn fixed(host: &str) -> Option<Vec<IpAddr>> {
    // `getent` leaves out the loopback address of an IP version that no interface uses.
    if host.eq_ignore_ascii_case("localhost") {
        return Some(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]);
    }
    host.parse().ok().map(|address| vec![address])
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use tokio::task::JoinSet;

    use super::*;
    use crate::host::executor::warnings::{Topic, Warnings};

    #[tokio::test(start_paused = true)]
    async fn a_failed_look_up_is_a_warning_and_keeps_the_last_addresses() {
        let [first, second] = [1, 2].map(|host| IpAddr::from([10, 0, 0, host]));
        let answers = Mutex::new([None, Some(first), None, Some(second)].into_iter());
        let look_up = move |_| {
            let answer = answers.lock().unwrap().next().flatten();
            async move {
                sleep(Duration::from_secs(5)).await;
                answer.map(|address| vec![address]).ok_or_else(|| io::Error::other("silent"))
            }
        };
        let (addresses, warnings) = (HostAddresses::new("web.example"), Warnings::default());
        let mut shown = warnings.subscribe();
        let mut next_warning = async || {
            shown.changed().await.unwrap();
            shown.borrow_and_update().values().next().cloned()
        };
        let unresolved =
            |is_checked| Some(Verdict::Unresolved { why: "silent".into(), is_checked });
        let warning = Warning::new(&warnings, "web", Topic::Name);
        let _task = JoinSet::from_iter([addresses.clone().keep_current(look_up, warning)]);

        assert_eq!(next_warning().await, unresolved(false));
        assert_eq!((next_warning().await, addresses.get().await), (None, vec![first]));
        addresses.doubt();
        assert_eq!((next_warning().await, addresses.get().await), (unresolved(true), vec![first]));
        assert_eq!((next_warning().await, addresses.get().await), (None, vec![second]));
    }
}
