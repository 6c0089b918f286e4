//! The threads that work for clients. Those that keep the cluster alive do not.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinSet;

/// The nice value of the threads for users who may not do everything.
const NICENESS: i32 = 10;
/// Number of their requests that are worked on at once. Each has a thread, and may hold a copy of the CIB.
pub(super) const TURNS: usize = 4;

/// The threads that serve connections, and answer root and agents.
pub(super) fn of_clients() -> Handle {
    static THREADS: LazyLock<Option<Runtime>> =
        LazyLock::new(|| start(Builder::new_multi_thread().worker_threads(1).thread_name("api")));
    handle(THREADS.as_ref())
}

/// The threads that answer all other users. They are few, and give way to every other thread.
pub(super) fn of_other_users() -> Handle {
    static THREADS: LazyLock<Option<Runtime>> = LazyLock::new(|| {
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(1).max_blocking_threads(TURNS).thread_name("api-others");
        // On Linux this concerns only the calling thread. If it fails, the thread keeps its priority.
        start(builder.on_thread_start(|| _ = rustix::process::setpriority_process(None, NICENESS)))
    });
    handle(THREADS.as_ref())
}

fn start(builder: &mut Builder) -> Option<Runtime> {
    let started = builder.enable_all().build();
    started.inspect_err(|error| tracing::error!(%error, "cannot start threads for the API")).ok()
}

fn handle(threads: Option<&Runtime>) -> Handle {
    threads.map_or_else(Handle::current, |threads| threads.handle().clone())
}

/// Has these threads do some work, until it is done or no longer awaited. `None` if it panicked.
pub(super) async fn run_on<T: Send + 'static>(
    threads: &Handle,
    work: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let mut task = JoinSet::new();
    task.spawn_on(work, threads);
    task.join_next().await?.ok()
}
