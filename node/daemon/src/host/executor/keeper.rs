//! Keeps attributes that agents set while there is no leader.
//!
//! Pacemaker lets a node set its transient attributes without a quorum, and agents do that in the middle of a stop. So
//! such a change waits a moment for a controller. Then the executor buffers it, and sends it as soon as there is a
//! quorum. Until then, agents on this node read the buffered value. The buffer ends with the executor.
//!
//! An older value never overwrites a newer one: changes go to the controllers one after the other, and none overtakes a
//! buffered one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::attributes;
use lockstep_model::cluster::nodes::hidden_attributes;
use tokio::sync::Notify;

use super::relay::{self, Relay};
use crate::api::types::{
    AppliedAnswer, AttributeBody, AttributeRequest, HoldRequest, LifetimeText, behalf,
    check_storable,
};
use crate::host::fabric::{Answer, Asked};

#[cfg(test)]
mod tests;

/// Time for controllers to set an attribute, or to come back, before an agent goes on without them.
/// An election takes less.
const PATIENCE: Duration = Duration::from_secs(2);
/// Number of attributes that are kept; for others agents wait.
const MOST: usize = 256;
/// A longer request is not kept, in bytes: no value that controllers take in makes one.
const LONGEST: usize = 128 << 10;
/// No longer CIB is remembered, in bytes.
const LONGEST_CIB: usize = 8 << 20;
/// The request of the API that sets an attribute.
const ATTRIBUTE: &str = "/v1/attribute";
/// The request of the API for configuration and status.
const CIB: &str = "/v1/cib";
/// A name that no attribute has.
const NEVER_SET: &str = "#never-set";

/// Answers agents, with the help of controllers if there are any.
#[derive(Clone)]
pub(super) struct Keeper {
    /// The name of this node.
    node: Arc<str>,
    relay: Relay,
    patience: Duration,
    kept: Arc<Mutex<Kept>>,
    /// Wakes the task that hands kept attributes to the controllers.
    news: Arc<Notify>,
    /// Held by the change that goes to the controllers.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// The latest CIB that a controller sent.
    last: Arc<Mutex<Option<Vec<u8>>>>,
}

/// Attributes that controllers have not taken in yet.
#[derive(Default)]
struct Kept {
    /// The newest value of each, with the number of its change.
    all: BTreeMap<Key, (u64, AttributeBody)>,
    /// Number of changes so far.
    changes: u64,
}

/// Node, name, and whether it outlasts the node's present life.
type Key = (String, String, bool);

impl Kept {
    /// The oldest of the kept changes, with its number.
    fn oldest(&self) -> Option<(u64, AttributeBody)> {
        let oldest = self.all.values().min_by_key(|(number, _)| *number);
        oldest.cloned()
    }
}

impl Keeper {
    pub(super) fn new(node: &str, relay: Relay) -> Self {
        Self {
            node: node.into(),
            relay,
            patience: PATIENCE,
            kept: Arc::default(),
            news: Arc::default(),
            turn: Arc::default(),
            last: Arc::default(),
        }
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers an agent.
    pub(super) async fn answer(&self, asked: Asked) -> Answer {
        // Only a controller knows what ACLs let a user see and change.
        if behalf::take(&asked.path).is_some() {
            return self.relay.ask(asked).await;
        }
        match needs_no_quorum(&asked) {
            Some(body) => self.set(body, asked).await,
            None if !asked.change && asked.path.split('?').next() == Some(CIB) => {
                self.cib(asked).await
            }
            None => self.relay.ask(asked).await,
        }
    }

    async fn set(&self, body: AttributeBody, asked: Asked) -> Answer {
        let turn = self.turn.lock().await;
        if self.kept().all.is_empty() {
            let answer = self.relay.ask_within(self.patience, asked.clone()).await;
            if !is_open(&answer) {
                return answer;
            }
        }
        if self.keep(body) {
            let answer = AppliedAnswer { index: 0, events: Vec::new() };
            return Answer { code: 200, body: serde_json::to_vec(&answer).unwrap_or_default() };
        }
        drop(turn);
        self.relay.ask(asked).await
    }

    /// Returns whether there was room.
    fn keep(&self, body: AttributeBody) -> bool {
        let (mut kept, request) = (self.kept(), &body.request);
        let is_permanent = request.lifetime == LifetimeText::Forever;
        let key = (request.node.clone(), request.name.clone(), is_permanent);
        if kept.all.len() >= MOST && !kept.all.contains_key(&key) {
            return false;
        }
        let (node, name) = (&request.node, &request.name);
        tracing::warn!(
            node,
            name,
            "no controller accepted the attribute; buffering it until there is a quorum"
        );
        kept.changes += 1;
        let number = kept.changes;
        kept.all.insert(key, (number, body));
        self.news.notify_one();
        true
    }

    /// Hands the kept attributes to the controllers, in the order in which they were set. Never
    /// ends.
    pub(super) async fn tell(self) {
        loop {
            if self.kept().all.is_empty() {
                self.news.notified().await;
                continue;
            }
            let mut told = None;
            // Asked for whenever a controller may listen: there may be a newer value by then.
            let next = || {
                let oldest = self.kept().oldest();
                let asked = self.telling(oldest.as_ref().map(|(_, body)| body));
                told = oldest;
                asked
            };
            let answer = self.relay.ask_newest(relay::PATIENCE, next).await;
            if let Some((number, AttributeBody { request, .. })) = told
                && !is_open(&answer)
            {
                self.strike_out(number, &request, &answer);
            }
        }
    }

    /// The request that hands a kept change to the controllers. Attributes of other nodes are for
    /// their own executors: for them, a change without effect is sent, which only shows whether
    /// there is a quorum again.
    fn telling(&self, body: Option<&AttributeBody>) -> Asked {
        let without_effect = AttributeRequest {
            node: self.node.as_ref().into(),
            name: NEVER_SET.into(),
            value: None,
            lifetime: LifetimeText::Reboot,
        };
        match body.filter(|body| *body.request.node == *self.node) {
            Some(body) => setting(body.request.clone(), body.hold),
            None => setting(without_effect, HoldRequest::default()),
        }
    }

    /// Takes in the controllers' answer to a kept attribute.
    fn strike_out(&self, number: u64, request: &AttributeRequest, answer: &Answer) {
        let (node, name) = (&request.node, &request.name);
        match answer.code {
            200 if **node == *self.node => {
                tracing::info!(node, name, "the kept attribute is taken in");
            }
            200 => tracing::info!(node, name, "the kept attribute is left to the other nodes"),
            _ => {
                let why = answer.reason();
                tracing::error!(node, name, why, "a kept attribute is REFUSED");
            }
        }
        // There may be a newer value already.
        self.kept().all.retain(|_, (newest, _)| *newest != number);
    }

    /// Configuration and status, with the kept attributes in them.
    async fn cib(&self, asked: Asked) -> Answer {
        let last = || self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.relay.has_a_way_within(self.patience).await
            && let Some(body) = last().clone()
        {
            // Without a controller to ask, the latest known answer has to do.
            return self.with_kept(Answer { code: 200, body });
        }
        let answer = self.relay.ask(asked).await;
        if answer.code != 200 {
            return answer;
        }
        *last() = (answer.body.len() <= LONGEST_CIB).then(|| answer.body.clone());
        self.with_kept(answer)
    }

    fn with_kept(&self, answer: Answer) -> Answer {
        let kept = self.kept();
        if kept.all.is_empty() {
            return answer;
        }
        let Ok(mut cib) = Document::parse(&answer.body, &Limits::default()) else {
            return answer;
        };
        for (_, AttributeBody { request, .. }) in kept.all.values() {
            if request.lifetime == LifetimeText::Reboot {
                hidden_attributes::forget_one(&mut cib, &request.node, &request.name);
            }
            let set = match request.lifetime {
                LifetimeText::Forever => attributes::set_permanent,
                LifetimeText::Reboot => attributes::set_transient,
            };
            set(&mut cib, &request.node, &request.name, request.value.as_deref());
        }
        Answer { body: cib.to_xml().into_bytes(), ..answer }
    }
}

/// The attribute that is to be set, if that is for this node to say: one of its present life, or a promotion
/// score.
fn needs_no_quorum(asked: &Asked) -> Option<AttributeBody> {
    if !asked.change || asked.path != ATTRIBUTE || asked.body.len() > LONGEST {
        return None;
    }
    let body: AttributeBody = serde_json::from_slice(&asked.body).ok()?;
    let request = &body.request;
    let is_own = request.lifetime == LifetimeText::Reboot || request.name.starts_with("master-");
    // Controllers have to see every request that they may refuse.
    let is_valid =
        check_storable(&[&request.node, &request.name], request.value.as_deref()).is_ok();
    (is_own && is_valid).then_some(body)
}

/// Answers the agents of the node `a`, which has lost all controllers after it has seen this CIB.
#[cfg(fuzzing)]
pub fn cut_off(cib: &str) -> impl AsyncFn(Asked) -> Answer + use<> {
    let keeper = Keeper {
        last: Arc::new(Mutex::new(Some(cib.into()))),
        ..Keeper::new("a", Relay::default())
    };
    async move |asked| keeper.answer(asked).await
}

fn setting(request: AttributeRequest, hold: HoldRequest) -> Asked {
    Asked {
        change: true,
        path: ATTRIBUTE.to_owned(),
        body: serde_json::to_vec(&AttributeBody { request, hold }).unwrap_or_default(),
    }
}

/// Whether there is no decision yet.
fn is_open(answer: &Answer) -> bool {
    matches!(answer.code, 503 | 504)
}
