//! Nodes without a controller: starts their executors as their machines are switched on and off.

use super::{LocalCluster, LocalClusterError, Process, is_off};

/// Time that a machine takes to boot after it was fenced or has crashed, in milliseconds.
const BOOT_MS: u64 = 1_000;

/// A node without a controller.
#[derive(Debug)]
pub(super) struct Worker {
    node: String,
    executor: Process,
    /// The earliest time for the next start.
    boots_at_ms: u64,
}

impl Worker {
    pub(super) fn new(node: String, executor: Process) -> Self {
        Self { node, executor, boots_at_ms: 0 }
    }

    /// Waits until the executor has ended.
    pub(super) fn wait(&mut self) {
        if let Some(child) = &mut self.executor.child {
            let _ = child.wait();
        }
    }
}

impl LocalCluster {
    /// Starts the executors of machines that are on and have booted. To be called again and again.
    ///
    /// # Errors
    /// If a process cannot be started.
    pub fn tend_workers(&mut self) -> Result<(), LocalClusterError> {
        let now_ms = self.clock.monotonic_ms();
        for worker in &mut self.workers {
            if worker.executor.ended().is_some() {
                worker.boots_at_ms = now_ms + BOOT_MS;
            }
            let is_due = worker.executor.child.is_none() && worker.boots_at_ms <= now_ms;
            if is_due && !is_off(&self.folder, &worker.node) {
                self.launcher.start(&mut worker.executor)?;
            }
        }
        Ok(())
    }
}
