//! Fences a node with a device, and confirms it.
//!
//! When a device says that it did what was wanted, to all plugs of the node; of several devices
//! together, when each of them says so. What is switched on again afterwards does not count.

use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_model::orders::{
    Attempt, Device, Fencing, IF_LISTED, Operation, Outcome, ResultCode, Status, TARGET,
    fencing_report, left_off_report,
};

use super::Fence;
use super::reboot::{LEFT_OFF, stays_off};
use crate::host::agent::Run;
use crate::host::agent::metadata::Metadata;

/// Is called before a level switches anything. The caller may then drop the fencing.
type AtRest<'a> = &'a (dyn Fn() + Sync);

impl Fence {
    /// Fences with one device, after the delay that the cluster wants besides the device's own. The reason of a failure
    /// begins with the name of the device.
    pub(super) async fn fence(
        self: &Arc<Self>,
        operation: &Operation,
        delay_ms: u64,
        run: &Run,
        at_rest: Option<AtRest<'_>>,
    ) -> Outcome {
        let mut outcome = self.attempt(operation, delay_ms, run, at_rest).await;
        if outcome.code != ResultCode::OK {
            outcome.reason = format!("{}: {}", operation.resource, outcome.reason);
        }
        outcome
    }

    async fn attempt(
        self: &Arc<Self>,
        operation: &Operation,
        delay_ms: u64,
        run: &Run,
        at_rest: Option<AtRest<'_>>,
    ) -> Outcome {
        let device = Device::new(&operation.parameters);
        let mut action = device.last("action").unwrap_or("reboot");
        let target = device.last(TARGET).unwrap_or_default();
        if !target.is_empty()
            && let Some(why) = self.obstacle(operation, target, run).await
        {
            let reason = format!("the device cannot fence {target}: {why}");
            return Outcome::new(ResultCode::UNKNOWN_ERROR, Status::NoFenceDevice, reason);
        }
        let metadata = self.metadata(&operation.agent).await;
        let metadata = metadata.as_deref();
        let lacks_reboot = metadata.is_some_and(|metadata| !metadata.has_action("reboot"));
        if action == "reboot" && lacks_reboot {
            action = "off";
        }
        if !target.eq_ignore_ascii_case(&self.site.node) && is_for_target_only(action, metadata) {
            // Leaders have the target itself do it when they see this status.
            let reason = format!("only {target} itself can do '{action}'");
            return Outcome::not_supported(reason);
        }
        if device.is_defused(action) {
            let of_agent = device.action(action);
            let reason = format!("pcmk_{action}_action={of_agent} does not fence a node");
            return Outcome::error(reason);
        }
        if let Some(at_rest) = at_rest {
            at_rest();
            tokio::task::yield_now().await;
        }
        if matches!(action, "off" | "reboot") {
            let (base_ms, max_ms) = device.delay_ms(target);
            let delay_ms = delay_ms.saturating_add(base_ms + random_below(max_ms - base_ms));
            tokio::time::sleep(Duration::from_millis(delay_ms)).await;
        }
        let mut outcome = if action == "reboot" && self.reboots_in_steps(operation).await {
            self.reboot_in_steps(operation, target, run).await
        } else {
            self.switch(operation, action, target, run).await
        };
        if outcome.code == ResultCode::OK {
            let action = if stays_off(operation, &outcome) { "off" } else { action };
            outcome.reason = fencing_report(action, target, &operation.resource);
            if outcome.output == LEFT_OFF {
                outcome.reason = [outcome.reason, left_off_report(&operation.resource)].join(", ");
            }
        } else if outcome.reason.is_empty() {
            // No line is marked as an error. The last one may be any command that the agent ran.
            outcome.reason =
                format!("{} exited with code {}", operation.agent.kind, outcome.code.0);
        }
        outcome
    }

    /// Has all plugs of a node switched.
    pub(super) async fn switch(
        &self,
        operation: &Operation,
        action: &str,
        target: &str,
        run: &Run,
    ) -> Outcome {
        let clock = Clock::start();
        let outcome = self.call(operation, action, run).await;
        let device = Device::new(&operation.parameters);
        let plugs = device.plugs(target);
        let refused = outcome.code != ResultCode::OK && outcome.status == Status::Done;
        if plugs.len() < 2 || !refused {
            return outcome;
        }
        let metadata = self.metadata(&operation.agent).await;
        if metadata.is_some_and(|metadata| metadata.has_parameter("plug_separator")) {
            // It knows lists, and failed for another reason.
            return outcome;
        }
        let timeout_ms = device.timeout_ms(action).unwrap_or(operation.timeout_ms);
        // The remaining time is for all attempts together; 0 means no limit.
        let left_ms = || match timeout_ms {
            0 => Some(0),
            limit => limit.checked_sub(clock.monotonic_ms()).filter(|ms| *ms > 0),
        };
        let takes_power = if action == "on" { "on" } else { "off" };
        for plug in &plugs {
            let Some(left_ms) = left_ms() else {
                return outcome;
            };
            let one = with_plug(operation, target, plug, left_ms);
            let switched = self.call(&one, takes_power, run).await;
            if switched.code != ResultCode::OK {
                return switched;
            }
        }
        let gives_back = action == "reboot" && self.gives_back(operation).await;
        for plug in plugs.iter().filter(|_| gives_back) {
            let Some(left_ms) = left_ms() else { break };
            let one = with_plug(operation, target, plug, left_ms);
            let switched = self.call(&one, "on", run).await;
            if switched.code != ResultCode::OK {
                let (device, reason) = (&operation.resource, switched.reason);
                tracing::warn!(device, plug, reason, "stays off");
            }
        }
        Outcome::new(ResultCode::OK, Status::Done, "")
    }

    /// Whether a device is to give power back after all plugs and devices of a reboot took it away.
    pub(super) async fn gives_back(&self, operation: &Operation) -> bool {
        if Device::new(&operation.parameters).action("reboot") == "off" {
            return false;
        }
        let metadata = self.metadata(&operation.agent).await;
        // A node that has to be let in again is when it joins, not before. An agent without `reboot` may be of that kind.
        metadata.is_none_or(|metadata| {
            metadata.has_action("on")
                && metadata.has_action("reboot")
                && !metadata.unfences()
                && !metadata.is_for_target_only("on")
        })
    }

    /// The attempts of a level. An unfencing, or a level of all outlets, does without the devices that only list other
    /// nodes, unless all do.
    async fn concerned<'l>(&self, level: &'l [Attempt], run: &Run) -> Vec<&'l Attempt> {
        let is_unfencing = level.iter().all(|it| it.operation.parameter("action") == Some("on"));
        let mut concerned = Vec::new();
        for attempt in level {
            let is_optional = is_unfencing || attempt.operation.parameter(IF_LISTED).is_some();
            if !(is_optional && self.lists_others(&attempt.operation, run).await) {
                concerned.push(attempt);
            }
        }
        if concerned.is_empty() { level.iter().collect() } else { concerned }
    }

    /// Switches a device on again, if it is meant to. Returns the part of the report that tells of a failure.
    async fn restore(self: &Arc<Self>, on: &Operation, run: &Run) -> Option<String> {
        let has_failed = self.gives_back(on).await && self.switch_on(on, run).await.is_err();
        has_failed.then(|| left_off_report(&on.resource))
    }

    /// Fences with one device after the other.
    pub(in crate::host::agent) async fn carry_out(
        self: &Arc<Self>,
        fencing: Fencing,
        run: Run,
        at_rest: AtRest<'_>,
    ) -> Outcome {
        let mut failures: Vec<String> = Vec::new();
        let mut last = Outcome::new(ResultCode::UNKNOWN_ERROR, Status::NoFenceDevice, "");
        // The `on` of each device that a failed level has switched off.
        let mut owed: Vec<&Operation> = Vec::new();
        for level in &fencing.levels {
            let mut done = Vec::new();
            let mut left_off = Vec::new();
            let mut failed = false;
            // The first device has the delay, and the level may do without that device.
            let mut delay_ms = level.first().map_or(0, |first| first.operation.start_delay_ms);
            for Attempt { operation, required } in self.concerned(level, &run).await {
                if !required {
                    if left_off.contains(&&operation.resource) || !self.gives_back(operation).await
                    {
                        continue;
                    }
                    if self.reboots_in_steps(operation).await {
                        done.extend(self.restore(operation, &run).await);
                        continue;
                    }
                }
                let delay_ms = std::mem::take(&mut delay_ms);
                let at_rest = done.is_empty().then_some(at_rest);
                let outcome = self.fence(operation, delay_ms, &run, at_rest).await;
                let succeeded = outcome.code == ResultCode::OK;
                done.extend(succeeded.then(|| outcome.reason.clone()));
                done.extend(
                    (!succeeded && !required).then(|| left_off_report(&operation.resource)),
                );
                if stays_off(operation, &outcome) {
                    left_off.push(&operation.resource);
                } else if succeeded && owed.iter().all(|it| it.resource != operation.resource) {
                    let on = level
                        .iter()
                        .find(|it| !it.required && it.operation.resource == operation.resource);
                    owed.extend(on.map(|it| &it.operation));
                }
                if !succeeded {
                    let device = &operation.resource;
                    tracing::warn!(device, order = run.order, reason = outcome.reason, "failed");
                    failures.push(outcome.reason.clone());
                    // Only if none of them can is there no device.
                    if outcome.status != Status::NoFenceDevice
                        || last.status == Status::NoFenceDevice
                    {
                        last = outcome;
                    }
                }
                failed = !succeeded && *required;
                if failed {
                    break;
                }
            }
            if !failed {
                owed.retain(|on| level.iter().all(|it| it.operation.resource != on.resource));
                for on in owed {
                    done.extend(self.restore(on, &run).await);
                }
                // The cluster reads the devices from this report, so it is not shortened like other reasons.
                let reason = done.join(", ");
                return Outcome { reason, ..Outcome::new(ResultCode::OK, Status::Done, "") };
            }
        }
        // The node may return without a fencing, and would then run on one supply.
        for on in owed {
            failures.extend(self.restore(on, &run).await);
        }
        let reason = failures.join("; ");
        Outcome::new(last.code, last.status, reason).with_output(last.output.as_bytes())
    }
}

/// Whether an action would change the machine that runs the agent, and not the target. An agent that does not
/// describe itself may be of that kind, such as `fence_scsi`, whose `on` registers the own machine with a disk.
fn is_for_target_only(action: &str, metadata: Option<&Metadata>) -> bool {
    metadata.map_or(action == "on", |metadata| metadata.is_for_target_only(action))
}

/// The same operation for one plug of several.
fn with_plug(operation: &Operation, target: &str, plug: &str, timeout_ms: u64) -> Operation {
    let mut one = operation.clone();
    one.timeout_ms = timeout_ms;
    let replaced = |name: &str| {
        let is_timeout = name.starts_with("pcmk_") && name.ends_with("_timeout");
        is_timeout || name == "pcmk_host_map"
    };
    one.parameters.retain(|(name, _)| !replaced(name));
    let map = format!("{target}:{plug}");
    one.parameters.push(("pcmk_host_map".into(), map));
    one
}

/// A number below a bound, 0 for 0, so that two nodes do not draw the same.
fn random_below(bound: u64) -> u64 {
    let mut bytes = [0; 8];
    let filled = ring::rand::SecureRandom::fill(&ring::rand::SystemRandom::new(), &mut bytes);
    match filled {
        Ok(()) => u64::from_le_bytes(bytes).checked_rem(bound).unwrap_or(0),
        // Without randomness the longest delay is as good as any.
        Err(_) => bound,
    }
}
