//! What the story needs from a running cluster, whichever program manages it.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// Pause between two questions whether the cluster has finished.
pub(super) const PAUSE: Duration = Duration::from_millis(250);

/// A cluster that is measured.
pub(super) trait Subject {
    /// The file in which its agents record their calls.
    fn witness(&self) -> PathBuf;

    /// Waits until there is a leader, and all workers are online.
    async fn await_workers(&mut self) -> io::Result<()>;

    /// Waits until the cluster has nothing left to do.
    async fn settle(&self) -> io::Result<()>;

    fn set_option(&self, name: &str, value: &str) -> io::Result<()>;

    /// Disables a resource with the command that an operator would use.
    fn disable(&self, resource: &str) -> io::Result<()>;

    /// The same, and waits until it has stopped.
    fn disable_and_wait(&self, resource: &str) -> io::Result<()>;

    /// The ids of the leader's processes.
    fn leader(&self) -> io::Result<Vec<u32>>;

    /// The same for each worker that does not lead.
    fn workers(&self) -> io::Result<Vec<Vec<u32>>>;

    /// Kills a worker, and waits until the cluster declares it lost. Returns the number of its services.
    async fn lose_worker(&self) -> io::Result<usize>;
}
