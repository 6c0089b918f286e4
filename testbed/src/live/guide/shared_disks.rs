//! Shared disks and watchdogs for the hosts of a guide.
//!
//! The disks are loop devices. A watchdog is a named pipe, and a thread of the testbed resets the host if the pipe
//! stays silent. No host has a real watchdog, and a host that switches itself off only ends its own namespaces.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use lockstep_base::clock::Clock;

use crate::live::hosts::host::{Off, Unit};
use crate::live::hosts::{Machines, system};

/// The beginning of the disks' paths on the hosts. A number from 1 follows.
pub(super) const PATH: &str = "/dev/disk/by-id/shared-";
const SECTOR_SIZES: [&str; 3] = ["512", "512", "4096"];
const WATCHDOG_MS: u64 = 5_000;

/// Makes the devices at each boot. The kernel's description of a pipe would be under the number 0:0.
const ATTACH: &str = r#"
mount -t tmpfs devices /sys/dev/char
mkdir -p /sys/dev/char/0:0 /dev/disk/by-id
echo "$1" >/sys/dev/char/0:0/timeout
ln -s "/testbed/watchdogs/$(hostname)" /dev/watchdog
cp -a /testbed/disks/* /dev/disk/by-id
"#;

/// Holds the loop devices. The kernel frees them when this process ends.
pub(super) struct SharedDisks {
    _devices: Vec<File>,
    /// One pipe for each host.
    watchdogs: Vec<File>,
}

impl SharedDisks {
    /// Gives the devices to hosts that have not booted yet.
    pub(super) fn attach(machines: &Machines) -> io::Result<Self> {
        let shared = &machines.shared;
        fs::create_dir(shared.join("disks"))?;
        fs::create_dir(shared.join("watchdogs"))?;
        fs::write(shared.join("attach.sh"), ATTACH)?;
        let devices = (1..).zip(SECTOR_SIZES).map(|(number, size)| make_disk(shared, number, size));
        let watchdogs = machines.numbers().map(|number| {
            let seconds = (WATCHDOG_MS / 1_000).to_string();
            let command = ["sh", "-e", "/testbed/attach.sh", &seconds].map(str::to_owned).to_vec();
            machines.host(number).units.push(Unit { name: "disks".into(), command });
            let pipe = shared.join(format!("watchdogs/n{number}"));
            system::run(&["mkfifo".as_ref(), pipe.as_os_str()])?;
            File::options().read(true).write(true).custom_flags(nix::libc::O_NONBLOCK).open(pipe)
        });
        Ok(Self {
            _devices: devices.collect::<io::Result<_>>()?,
            watchdogs: watchdogs.collect::<io::Result<_>>()?,
        })
    }

    /// Runs the watchdogs until `work` is done.
    pub(super) fn guard<T>(&self, machines: &Machines, work: impl FnOnce() -> T) -> io::Result<T> {
        let is_over = &AtomicBool::new(false);
        std::thread::scope(|scope| {
            let threads: Vec<_> = (1..)
                .zip(&self.watchdogs)
                .map(|(number, pipe)| scope.spawn(move || watch(machines, number, pipe, is_over)))
                .collect();
            let result = work();
            is_over.store(true, Ordering::Release);
            for thread in threads {
                thread.join().map_err(|_| io::Error::other("a watchdog panicked"))??;
            }
            Ok(result)
        })
    }
}

fn make_disk(shared: &Path, number: usize, sector_size: &str) -> io::Result<File> {
    let image = shared.join(format!("disk-{number}.img")).display().to_string();
    File::create(&image)?.set_len(4 << 20)?;
    let path = system::run(&["losetup", "--find", "--show", "--sector-size", sector_size, &image])?;
    let path = path.trim();
    let device = File::open(path);
    // An open device is detached when it is closed.
    system::run(&["losetup", "--detach", path])?;
    let node = shared.join(format!("disks/shared-{number}")).display().to_string();
    system::run(&["cp", "-a", path, &node])?;
    // For `sbd`, which tests run without privileges.
    system::run(&["chmod", "666", &node])?;
    device
}

/// Plays the watchdog of a host. The file `watchdogs/NODE.reset` or `watchdogs/NODE.off` records what happened.
fn watch(
    machines: &Machines,
    number: usize,
    mut pipe: &File,
    is_over: &AtomicBool,
) -> io::Result<()> {
    let mut fed: Option<Clock> = None;
    while !is_over.load(Ordering::Acquire) {
        let mut bytes = [0; 4096];
        if let Ok(count @ 1..) = pipe.read(&mut bytes) {
            fed = (bytes[count - 1] != b'V').then(Clock::start);
        } else if fed.take_if(|fed| fed.monotonic_ms() >= WATCHDOG_MS).is_some() {
            let mut host = machines.host(number);
            let was_on = host.inside().and_then(|inside| inside.run(&["true"])).is_ok();
            host.power_off(Off::Gently)?;
            if was_on {
                host.boot()?;
            }
            let event = if was_on { "reset" } else { "off" };
            fs::write(machines.shared.join(format!("watchdogs/n{number}.{event}")), "")?;
        }
        std::thread::park_timeout(Duration::from_millis(50));
    }
    Ok(())
}
