//! Keeps calls that may hang away from the threads that send heartbeats.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Does work that may wait for the disk. Meanwhile, another thread serves the connections, so the node does not look lost.
pub(crate) fn may_block<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}
