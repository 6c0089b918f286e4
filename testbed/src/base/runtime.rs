//! The runtime for parts of the testbed that mostly wait.

use std::io;

use tokio::runtime::{Builder, Runtime};

/// A runtime with this many threads.
pub(crate) fn runtime(threads: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread().worker_threads(threads).enable_all().build()
}
