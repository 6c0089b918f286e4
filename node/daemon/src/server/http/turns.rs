//! Shares the API among users who may not do everything, and keeps room for root.
//!
//! Their requests are answered in turns, a few at a time, and no user gets all turns. A request that only waits for
//! events gives its turn back. If too many requests are open, further ones are refused.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};

use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::RETRY_AFTER;
use axum::response::{IntoResponse, Response};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::server::{max_connections, problem, stopping};
use super::threads::{self, TURNS};

/// The part of the turns that one user can have.
const TURNS_EACH: usize = 2;

/// The sender of a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sender {
    User(u32),
    /// A remote node, a guest or a container.
    Node(String),
    /// A client of the port for metrics, or one that the kernel does not know.
    Unknown,
}

/// The right of a request to be worked on.
#[derive(Clone)]
pub(super) struct Turn(Arc<Mutex<Option<[OwnedSemaphorePermit; 2]>>>);

impl Turn {
    /// Lets the next request have it.
    pub(super) fn give_back(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}

/// Limits on the requests that are open, and on those that are worked on.
struct Share {
    places: Arc<Semaphore>,
    turns: Arc<Semaphore>,
}

impl Share {
    fn new(places: usize, turns: usize) -> Self {
        Self { places: Arc::new(Semaphore::new(places)), turns: Arc::new(Semaphore::new(turns)) }
    }
}

struct Queue {
    connections: usize,
    all: Share,
    /// The senders that have open requests.
    each: Mutex<BTreeMap<Sender, Weak<Share>>>,
}

/// An open request.
struct Place {
    share: Arc<Share>,
    _permits: [OwnedSemaphorePermit; 2],
}

impl Queue {
    /// One sender gets half of the connections, and all together three quarters.
    fn new(connections: usize) -> Self {
        Self { connections, all: Share::new(connections * 3 / 4, TURNS), each: Mutex::default() }
    }

    fn enter(&self, sender: Sender) -> Option<Place> {
        let mut each = self.each.lock().unwrap_or_else(PoisonError::into_inner);
        each.retain(|_, share| share.strong_count() > 0);
        let known = each.get(&sender).and_then(Weak::upgrade);
        let share = known.unwrap_or_else(|| Arc::new(Share::new(self.connections / 2, TURNS_EACH)));
        each.insert(sender, Arc::downgrade(&share));
        let take = |share: &Share| share.places.clone().try_acquire_owned().ok();
        Some(Place { _permits: [take(&share)?, take(&self.all)?], share })
    }

    /// A sender waits for all others with a few requests only, so each gets its turn.
    async fn turn(&self, place: &Place) -> Option<Turn> {
        let own = place.share.turns.clone().acquire_owned().await.ok()?;
        let common = self.all.turns.clone().acquire_owned().await.ok()?;
        Some(Turn(Arc::new(Mutex::new(Some([own, common])))))
    }
}

/// Answers a request in its turn. The request gets that [`Turn`] as an extension.
pub(super) async fn take<F: Future<Output = Response> + Send + 'static>(
    sender: Sender,
    mut request: Request,
    answer: impl FnOnce(Request) -> F,
) -> Response {
    static QUEUE: LazyLock<Queue> = LazyLock::new(|| Queue::new(max_connections()));
    let Some(place) = QUEUE.enter(sender) else {
        let text = "too many requests are open";
        let hint = "ask again later. One stream of events can replace many polls";
        let refusal = problem(StatusCode::TOO_MANY_REQUESTS, text, Some(hint));
        return ([(RETRY_AFTER, "1")], refusal).into_response();
    };
    let Some(turn) = QUEUE.turn(&place).await else {
        return stopping();
    };
    request.extensions_mut().insert(turn.clone());
    let answered = threads::run_on(&threads::of_other_users(), answer(request)).await;
    turn.give_back();
    answered.unwrap_or_else(stopping)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn no_user_takes_all_places_and_a_quarter_is_left_for_root() {
        let queue = Queue::new(16);
        let fill = |uid| std::iter::from_fn(|| queue.enter(Sender::User(uid))).collect::<Vec<_>>();
        let (first, second, third) = (fill(1), fill(2), fill(3));
        assert_eq!([first.len(), second.len(), third.len()], [8, 4, 0]);
        drop(first);
        assert_eq!(fill(3).len(), 8);
    }

    #[test]
    fn a_busy_user_leaves_turns_to_others_and_a_poll_gives_its_turn_back() {
        let queue = Queue::new(16);
        let (busy, other) = (queue.enter(Sender::User(1)), queue.enter(Sender::Unknown));
        let (busy, other) = (busy.unwrap(), other.unwrap());
        let turn = |place| queue.turn(place).now_or_never().flatten();
        let taken: Vec<Turn> = std::iter::from_fn(|| turn(&busy)).collect();
        assert_eq!(taken.len(), TURNS_EACH);
        assert!(turn(&other).is_some());
        taken[0].give_back();
        assert!(turn(&busy).is_some());
    }
}
