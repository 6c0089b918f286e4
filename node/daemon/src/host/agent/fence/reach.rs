//! Finds out whether a device can fence a node.
//!
//! Its parameters say so, or it is asked: by `list`, or by `status` for the node.

use std::sync::Arc;

use lockstep_model::orders::{Ask, Device, Operation, Reach, ResultCode, TARGET, lists};

use super::{Fence, IS_OFF, locked};
use crate::host::agent::{Run, process};

/// Greatest length of a device's answer to `list`, in bytes.
const MAX_LIST: usize = 1 << 20;
/// Time limit for a question unless a parameter sets another, in milliseconds.
const QUESTION_MS: u64 = 20_000;
/// Time for which an answer to `list` is kept, in milliseconds.
const LISTED_MS: u64 = 60_000;

/// A device's answer to `list`.
#[derive(Clone)]
pub(super) struct Listed {
    /// The device's parameters when it was asked.
    parameters: Vec<(String, String)>,
    at_ms: u64,
    output: Arc<[u8]>,
}

impl Fence {
    /// Why the device cannot fence a node; asks it if its parameters do not say.
    pub(super) async fn obstacle(
        &self,
        operation: &Operation,
        target: &str,
        run: &Run,
    ) -> Option<&'static str> {
        let device = Device::new(&operation.parameters);
        let ask = match device.reach(target) {
            Reach::Yes => return None,
            Reach::No => return Some("its parameters exclude it"),
            // The target's announcement decides.
            Reach::Ask(_) if self.uses_disks(&operation.agent.kind) => return None,
            Reach::Ask(ask) => ask,
        };
        let metadata = self.metadata(&operation.agent).await;
        let has = |action| metadata.as_ref().is_some_and(|metadata| metadata.has_action(action));
        let is_listed = match ask {
            Ask::Status => None,
            Ask::Either if !has("list") => None,
            Ask::List | Ask::Either => self.is_listed(operation, target, run).await,
        };
        // Some agents say that they can list, and cannot.
        let goes_by_status = ask == Ask::Status || ask == Ask::Either && has("status");
        let (is_reached, otherwise) = match is_listed {
            Some(is_listed) => (is_listed, "its list lacks it, and no pcmk_host_list decides"),
            None if goes_by_status => (self.has_status(operation, run).await, "status fails"),
            None => (ask == Ask::Either && !has("list"), "list fails"),
        };
        (!is_reached).then_some(otherwise)
    }

    /// Whether a device's list decides which nodes it serves, and lacks the target. One that never answers may serve it.
    pub(super) async fn lists_others(&self, operation: &Operation, run: &Run) -> bool {
        let target = operation.parameter(TARGET).unwrap_or_default();
        self.goes_by_list(operation).await
            && self.is_listed(operation, target, run).await == Some(false)
    }

    async fn goes_by_list(&self, operation: &Operation) -> bool {
        let metadata = self.metadata(&operation.agent).await;
        let nobody = "";
        let reach = Device::new(&operation.parameters).reach(nobody);
        metadata.is_some_and(|metadata| metadata.has_action("list"))
            && matches!(reach, Reach::Ask(Ask::List | Ask::Either))
    }

    /// Whether the device lists a node, with all of its plugs; `None` if it never listed any.
    pub(super) async fn is_listed(
        &self,
        operation: &Operation,
        target: &str,
        run: &Run,
    ) -> Option<bool> {
        let device = Device::new(&operation.parameters);
        let has_all = |listed: &Listed| {
            let mut plugs = device.plugs(target).into_iter();
            lists(&listed.output, &device.plug(target))
                || plugs.all(|plug| lists(&listed.output, plug))
        };
        let own = device.own();
        let known = || {
            let devices = locked(&self.devices);
            let listed = devices.get(&operation.resource)?.listed.clone();
            listed.filter(|listed| listed.parameters == own)
        };
        let now_ms = self.clock.monotonic_ms();
        let is_fresh = |listed: &Listed| now_ms < listed.at_ms + LISTED_MS;
        // A list that is a moment old may still lack new plugs: it only counts if it has all of
        // them.
        if known().is_some_and(|listed| is_fresh(&listed) && has_all(&listed)) {
            return Some(true);
        }
        self.list(operation, run).await;
        // If it does not answer now, what it said last has to do.
        known().map(|listed| has_all(&listed))
    }

    /// Asks the device whom it can fence, and remembers the answer.
    async fn list(&self, operation: &Operation, run: &Run) {
        let device = Device::new(&operation.parameters);
        let mut question = operation.clone();
        question.timeout_ms = device.timeout_ms("list").unwrap_or(QUESTION_MS);
        // It is not about a node.
        question.parameters = device.own();
        let action = device.action("list");
        let Ok(mut invocation) = self.question(&question, action, run).await else { return };
        invocation.keep = Some(MAX_LIST);
        // A plug may have the same name as a password.
        let finished = process::run_verbatim(invocation, |group| (run.started)(group)).await;
        if !finished.succeeded() {
            return;
        }
        let mut devices = locked(&self.devices);
        let device = devices.entry(operation.resource.clone()).or_default();
        device.listed = Some(Listed {
            parameters: question.parameters,
            at_ms: self.clock.monotonic_ms(),
            output: finished.stdout.into(),
        });
    }

    async fn has_status(&self, operation: &Operation, run: &Run) -> bool {
        let mut question = operation.clone();
        question.timeout_ms = QUESTION_MS;
        let code = self.call(&question, "status", run).await.code;
        matches!(code, ResultCode::OK | IS_OFF)
    }

    /// Asks the device in advance, because at a fencing there is no time to lose.
    pub(super) async fn look_ahead(self: Arc<Self>, operation: Operation) {
        if self.goes_by_list(&operation).await {
            let quiet = Run { order: String::new(), started: Box::new(|_| ()) };
            self.list(&operation, &quiet).await;
        }
    }
}
