//! Keeps a check apart from the other actions of its resource. The check is the one that gives way.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_model::orders::Operation;

use tokio::sync::watch;
use tokio::time::timeout;

/// Time for which a recurring operation lets a check go on. Otherwise a frequent monitor would never let one end.
const PATIENCE: Duration = Duration::from_secs(5);
/// Time that a check gets to end its agent.
const GIVE_WAY: Duration = Duration::from_secs(1);

/// What runs for which resource. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Turns(watch::Sender<State>);

#[derive(Default)]
struct State {
    /// The number of actions of each resource that has some.
    actions: BTreeMap<String, usize>,
    checked: Option<String>,
}

/// The turn of an action, or of a check, until it is dropped.
pub(super) struct Turn {
    turns: Turns,
    resource: String,
    is_check: bool,
}

impl Turns {
    pub(super) async fn for_action(self, operation: Operation) -> Turn {
        let (resource, mut state) = (operation.resource, self.0.subscribe());
        let is_free = |state: &State| state.checked.as_ref() != Some(&resource);
        if operation.interval_ms > 0 {
            let _ = timeout(PATIENCE, state.wait_for(is_free)).await;
        }
        self.0.send_modify(|state| *state.actions.entry(resource.clone()).or_default() += 1);
        let turn = Turn { turns: self, resource: resource.clone(), is_check: false };
        let _ = timeout(GIVE_WAY, state.wait_for(is_free)).await;
        turn
    }

    /// Waits until a resource is idle.
    pub(super) async fn for_check(&self, resource: &str) -> Turn {
        let mut state = self.0.subscribe();
        let take = |state: &mut State| {
            let is_idle = !state.actions.contains_key(resource);
            state.checked = is_idle.then(|| resource.to_owned());
            is_idle
        };
        while !self.0.send_if_modified(take) {
            // `self` keeps the sender.
            let _ = state.changed().await;
        }
        Turn { turns: self.clone(), resource: resource.to_owned(), is_check: true }
    }
}

impl Turn {
    /// Returns when an action wants the resource.
    pub(super) async fn is_wanted(&self) {
        let _ =
            self.turns.0.subscribe().wait_for(|it| it.actions.contains_key(&self.resource)).await;
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.turns.0.send_modify(|state| match state.actions.get_mut(&self.resource) {
            _ if self.is_check => state.checked = None,
            Some(count @ 2..) => *count -= 1,
            _ => drop(state.actions.remove(&self.resource)),
        });
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_check_waits_for_an_action_and_gives_way_to_the_next() {
        let turns = Turns::default();
        let start = || Operation::alone("ocf:any:db".parse().unwrap(), "start");
        let action = turns.clone().for_action(start()).await;
        assert!(turns.for_check("db").now_or_never().is_none());
        assert!(turns.for_check("web").now_or_never().is_some());
        drop(action);
        let check = turns.for_check("db").await;
        assert!(check.is_wanted().now_or_never().is_none());
        let mut next = Box::pin(turns.clone().for_action(start()));
        assert!((&mut next).now_or_never().is_none());
        check.is_wanted().await;
        drop(check);
        assert!(next.now_or_never().is_some());
    }
}
