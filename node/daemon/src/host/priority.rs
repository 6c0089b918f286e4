//! Keeps heartbeats and the watchdog going on a machine that is short of processors or memory.
//!
//! Their threads get real-time priority with the flag `SCHED_RESET_ON_FORK`, so the threads and processes that they
//! start have the normal one. No library sets that flag without unsafe code, so `chrt` does it.

use std::io;
use std::process::{Command, Stdio};
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use nix::sys::mman::{MlockAllFlags, mlockall};
use rustix::process::{Resource, Rlimit, getrlimit, setpriority_process, setrlimit};

/// The nice value of a thread that is denied real-time priority.
const MOST_FAVOURED: i32 = -20;
/// The nice value of a thread for which the watchdog waits.
const FAVOURED: i32 = -10;

/// Whether this process is a daemon that has its machine to itself.
static IS_PROTECTED: AtomicBool = AtomicBool::new(false);

/// The work of a thread, with its real-time priority. Both are low, so that the kernel's own threads come first.
#[derive(Clone, Copy, Debug)]
pub enum Duty {
    Watchdog = 1,
    Heartbeats = 2,
}

/// Locks this process's memory, and lets the other functions of this module take effect.
pub fn protect_this_process() {
    IS_PROTECTED.store(true, Ordering::Relaxed);
    if let Err(error) = lock_memory() {
        tracing::warn!(%error, "cannot lock memory: swapping may delay heartbeats");
    }
}

/// Locks each page from its first use on, but only if no limit applies. At a limit, allocations would fail.
fn lock_memory() -> io::Result<()> {
    let limit = getrlimit(Resource::Memlock);
    // With a limit of 0, the call succeeds only for a process that is exempt from it.
    setrlimit(Resource::Memlock, Rlimit { current: limit.current.map(|_| 0), ..limit })?;
    let on_first_use = MlockAllFlags::from_bits_retain(nix::libc::MCL_ONFAULT);
    let locked = mlockall(MlockAllFlags::MCL_CURRENT | MlockAllFlags::MCL_FUTURE | on_first_use);
    setrlimit(Resource::Memlock, limit)?;
    Ok(locked?)
}

/// Gives the calling thread real-time priority. Further calls on that thread do nothing.
pub fn raise_this_thread(duty: Duty) {
    thread_local!(static RAISED: Once = const { Once::new() });
    let raise = || {
        if let Err(error) = schedule("--rr", duty as u8) {
            // Some kernels give real-time threads no time in control groups.
            let is_favoured =
                schedule("--other", 0).is_ok() && setpriority_process(None, MOST_FAVOURED).is_ok();
            tracing::warn!(?duty, %error, is_favoured, "no real-time priority");
        }
    };
    if IS_PROTECTED.load(Ordering::Relaxed) {
        RAISED.with(|once| once.call_once(raise));
    }
}

fn schedule(policy: &str, priority: u8) -> io::Result<()> {
    let thread = std::fs::read_link("/proc/thread-self")?;
    let mut chrt = Command::new("chrt");
    chrt.args([policy, "--reset-on-fork", "--pid", &priority.to_string()]);
    let ended = chrt.args(thread.file_name()).stdin(Stdio::null()).output()?;
    if ended.status.success() {
        return Ok(());
    }
    Err(io::Error::other(String::from_utf8_lossy(&ended.stderr).trim().to_owned()))
}

/// Gives the calling thread a larger share of the processors. It must not start processes, which would inherit that.
pub(crate) fn favour_this_thread() {
    if IS_PROTECTED.load(Ordering::Relaxed) {
        // The thread that started this one has reported if that is not permitted.
        let _ = setpriority_process(None, FAVOURED);
    }
}

/// Does long work without real-time priority, and waits for it.
pub(crate) fn without_real_time<T: Send>(work: impl Fn() -> T + Sync) -> T {
    if !IS_PROTECTED.load(Ordering::Relaxed) {
        return work();
    }
    std::thread::scope(|scope| {
        let aside = std::thread::Builder::new().name("planning".into()).spawn_scoped(scope, || {
            favour_this_thread();
            work()
        });
        match aside {
            Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(_) => work(),
        }
    })
}
