//! Fences through shared disks, in place of `fence_sbd` and `external/sbd`.
//!
//! Those agents call `sbd message`, which reports success even if its writes fail or the target does not watch.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_engine::value::duration_ms;
use lockstep_model::orders::{Device, Operation, Outcome, ResultCode, Status};
use lockstep_model::sbd::{self, DiskError, Pill, Slot, Undeliverable};
use tokio::sync::{Semaphore, mpsc};

use super::locked;
use crate::host::block_device::BlockDevice;
use crate::host::stock_sbd;

/// Upper bound on the threads that wait for one disk.
const MAX_THREADS: usize = 32;
/// Minimum time for the disks to answer, in milliseconds.
const MIN_ANSWER_MS: u64 = 3_000;

/// The metadata for machines on which the agent is not installed.
pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="fence_sbd" shortdesc="Fencing through shared disks">
  <parameters>
    <parameter name="devices"><content type="string"/><shortdesc lang="en">One to three disks, separated by commas</shortdesc></parameter>
    <parameter name="sbd_device" deprecated="1"><content type="string"/><shortdesc lang="en">The same as devices</shortdesc></parameter>
    <parameter name="delay"><content type="second" default="0"/><shortdesc lang="en">Seconds to wait before fencing</shortdesc></parameter>
  </parameters>
  <actions>
    <action name="on"/>
    <action name="off"/>
    <action name="reboot"/>
    <action name="monitor"/>
    <action name="metadata"/>
  </actions>
</resource-agent>
"#;

/// What the sender of a pill does with one disk.
type Step = fn(&Pill, BlockDevice) -> Result<Slot, DiskError>;

/// Sends pills.
#[derive(Default)]
pub(super) struct Sender {
    /// The threads that are left for each disk, by path.
    threads: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl Sender {
    /// Carries out an action of a fence device on the node `own`.
    pub(super) async fn call(&self, operation: &Operation, action: &str, own: &str) -> Outcome {
        let sent = match action {
            // The controllers watch the disks, and report those that are missing. A node clears its own slot.
            "monitor" | "validate-all" | "on" => Ok(()),
            _ => self.send(operation, own).await,
        };
        sent.err().unwrap_or_else(|| Outcome::new(ResultCode::OK, Status::Done, ""))
    }

    async fn send(&self, operation: &Operation, own: &str) -> Result<(), Outcome> {
        let pill = Pill::for_order(operation, own).map_err(|error| {
            let status = match error {
                Undeliverable::Unwatched(_) => Status::NoFenceDevice,
                Undeliverable::UnknownAction(_) => Status::Error,
            };
            Outcome::new(ResultCode::UNKNOWN_ERROR, status, error.to_string())
        })?;
        let device = Device::new(&operation.parameters);
        let mut paths = sbd::configured_paths(device);
        if paths.is_empty() {
            paths = stock_sbd::Settings::read().paths;
        }
        paths.truncate(sbd::MAX_DISKS);
        let wait_ms = pill.watch.off_within_ms;
        let spare_ms = operation.timeout_ms.saturating_sub(wait_ms);
        let delay_ms = device.get("delay").and_then(duration_ms).and_then(|ms| ms.try_into().ok());
        let delay_ms = spare_ms.min(delay_ms.unwrap_or(0));
        let answer_ms = ((spare_ms - delay_ms) / 2).max(MIN_ANSWER_MS);

        tokio::time::sleep(Duration::from_millis(delay_ms)).await;
        let reached = self.on_enough_disks(&pill, Pill::deliver, paths, answer_ms).await?;
        tracing::info!(slot = pill.watch.name, wait_ms, "the pill is on the shared disks");
        tokio::time::sleep(Duration::from_millis(wait_ms)).await;
        self.on_enough_disks(&pill, Pill::confirm, reached, answer_ms).await.map(drop)
    }

    /// Runs a step on all disks at once, until it has succeeded on enough of them. Returns the paths of those.
    async fn on_enough_disks(
        &self,
        pill: &Pill,
        step: Step,
        paths: Vec<String>,
        limit_ms: u64,
    ) -> Result<Vec<String>, Outcome> {
        let clock = Clock::start();
        let mut answers = self.spawn_all(pill, step, &paths);
        let mut failed: BTreeMap<String, String> =
            paths.into_iter().map(|path| (path, "it does not answer".to_owned())).collect();
        let mut reached = BTreeMap::new();
        while let Ok(Some((path, answer))) =
            tokio::time::timeout(clock.until_ms(limit_ms), answers.recv()).await
        {
            match answer {
                Ok(slot) => {
                    failed.remove(&path);
                    reached.insert(path, slot);
                }
                Err(error) => drop(failed.insert(path, error.to_string())),
            }
            if pill.is_enough(reached.values()) {
                return Ok(reached.into_keys().collect());
            }
        }
        let reasons = failed.iter().map(|(path, reason)| format!("; {path}: {reason}"));
        let text = format!("too few shared disks have the message{}", reasons.collect::<String>());
        Err(Outcome::error(&text).with_output(text.as_bytes()))
    }

    /// Starts a thread for each disk. A disk that gets none does not answer. The runtime's own threads would not do,
    /// because it waits for them when the executor ends.
    fn spawn_all(
        &self,
        pill: &Pill,
        step: Step,
        paths: &[String],
    ) -> mpsc::Receiver<(String, Result<Slot, DiskError>)> {
        let (answer, answers) = mpsc::channel(sbd::MAX_DISKS);
        let mut threads = locked(&self.threads);
        for path in paths {
            let all = || Arc::new(Semaphore::new(MAX_THREADS));
            let left = threads.entry(path.clone()).or_insert_with(all);
            let Ok(permit) = left.clone().try_acquire_owned() else {
                continue;
            };
            let (path, pill, answer) = (path.clone(), pill.clone(), answer.clone());
            let _ = std::thread::Builder::new().name("shared disk".into()).spawn(move || {
                let device = BlockDevice::open(&path).map_err(DiskError::from);
                let _ = answer.try_send((path, device.and_then(|device| step(&pill, device))));
                drop(permit);
            });
        }
        answers
    }
}
