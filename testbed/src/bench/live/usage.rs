//! The processor time and memory of running processes.

use std::io;
use std::time::Duration;

use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;

/// The processor time that these processes have used so far.
pub(super) fn processor_time(processes: &[u32]) -> io::Result<Duration> {
    let of = |id: &u32| {
        let clock = clock_getcpuclockid(Pid::from_raw(id.cast_signed()))?;
        Ok(Duration::from(clock.now()?))
    };
    processes.iter().map(of).sum()
}

/// The memory of a process without its program, which all processes of a machine share. In MiB.
pub(super) fn own_memory(process: u32) -> io::Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    let kib = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<f64>().ok());
    kib.map(|kib| kib / 1024.0)
        .ok_or_else(|| io::Error::other("the kernel does not report RssAnon"))
}
