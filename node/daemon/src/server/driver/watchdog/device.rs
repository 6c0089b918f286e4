//! Access to a watchdog device and to what the kernel reports about it.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use lockstep_model::controller::alone::self_fencing;
use rustix::fs::{major, minor};
use watchdog_device::Watchdog;

/// Resets the timer. Any byte but the magic one does.
const ALIVE: &[u8] = b"\0";
/// Written before closing, it disarms the device.
const MAGIC_CLOSE: &[u8] = b"V";
/// The flag of drivers that stop only after that byte (`WDIOF_MAGICCLOSE`).
const HAS_MAGIC_CLOSE: u32 = 0x100;
/// The number of `/dev/watchdog`, which is an alias of the first device.
const FIRST: (u32, u32) = (10, 130);

/// An armed device.
enum Open {
    /// One that takes the kernel's requests for watchdogs.
    Driver(Watchdog),
    File(File),
}

impl std::fmt::Debug for Open {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(if matches!(self, Self::Driver(_)) { "Driver" } else { "File" })
    }
}

impl Open {
    fn new(path: &Path) -> io::Result<Self> {
        match driver_number(path).as_deref().map(|number| (number, number.parse())) {
            Some(("", _)) => Watchdog::new().map(Self::Driver),
            Some((_, Ok(number))) => Watchdog::new_by_id(number).map(Self::Driver),
            _ => File::options().write(true).open(path).map(Self::File),
        }
    }
}

/// What follows `/dev/watchdog` in the real name of a device; `None` for any other file.
fn driver_number(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let is_device = path.metadata().ok()?.file_type().is_char_device();
    path.to_str()?.strip_prefix("/dev/watchdog").filter(|_| is_device).map(str::to_owned)
}

/// A watchdog device, or a file that stands in for one.
#[derive(Debug)]
pub(in crate::server::driver) struct Device {
    path: PathBuf,
    /// The folder in which the kernel describes devices (`/sys`).
    sys: PathBuf,
    /// The open device, while it is armed.
    open: Option<Open>,
    /// Whether it was checked that no earlier process left it running for good, and at all.
    looked: bool,
    was_asked: bool,
}

impl Device {
    pub(super) fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            sys: "/sys".into(),
            open: None,
            looked: false,
            was_asked: false,
        }
    }

    /// The same, with another folder instead of `/sys`.
    #[cfg(test)]
    pub(super) fn told_by(mut self, sys: &Path) -> Self {
        self.sys = sys.to_owned();
        self
    }

    /// Whether this is a watchdog of the kernel, and not a stand-in.
    pub(super) fn is_real(&self) -> bool {
        let kind = std::fs::metadata(&self.path).map(|metadata| metadata.file_type());
        kind.is_ok_and(|kind| kind.is_char_device()) && self.timeout_ms().is_ok()
    }

    fn open(&mut self) -> io::Result<()> {
        if self.open.is_none() {
            // `ipmi_watchdog` only starts when it is fed.
            if let Open::Driver(driver) = self.open.insert(Open::new(&self.path)?) {
                driver.keep_alive()?;
            }
        }
        Ok(())
    }

    /// Arms the device and, if possible, sets its timeout. Returns the actual timeout, in
    /// milliseconds.
    fn open_for(&mut self, timeout_ms: u64) -> io::Result<u64> {
        // An open device keeps its timeout: the cluster may count on it.
        if self.open.is_none() {
            // Only a driver has to be open to tell its timeout. A wrong path is not written to.
            if driver_number(&self.path).is_none() {
                self.timeout_ms()?;
            }
            self.open()?;
            let seconds = i32::try_from(timeout_ms / 1_000).unwrap_or(i32::MAX);
            if let Some(Open::Driver(driver)) = &self.open
                && let Err(error) = driver.set_timeout(seconds)
            {
                tracing::warn!(%error, seconds, "cannot set the watchdog's timeout");
            }
        }
        let actual_ms = self.timeout_ms()?;
        if actual_ms < timeout_ms {
            tracing::warn!(
                actual_ms,
                timeout_ms,
                "the watchdog keeps a shorter timeout than requested"
            );
        }
        Ok(actual_ms)
    }

    /// Resets the timer.
    fn feed(&mut self) -> io::Result<()> {
        match &mut self.open {
            Some(Open::Driver(driver)) => Ok(driver.keep_alive()?),
            Some(Open::File(file)) => file.write_all(ALIVE),
            None => Ok(()),
        }
    }

    /// Disarms the device. Some drivers do not support that (`nowayout`); such a device stays in
    /// use until the machine is off.
    fn close(&mut self) -> io::Result<()> {
        if self.open.is_some() && self.runs_for_good() {
            tracing::warn!(
                path = %self.path.display(),
                "this watchdog cannot be disarmed: the machine will be reset if Lockstep ends"
            );
            return Ok(());
        }
        match self.open.take() {
            Some(Open::Driver(mut driver)) => driver.magic_close(),
            Some(Open::File(mut file)) => file.write_all(MAGIC_CLOSE),
            None => Ok(()),
        }
    }

    fn is_active(&self) -> bool {
        self.says("state").is_ok_and(|says| says.trim() == "active")
    }

    fn runs_for_good(&self) -> bool {
        self.says("nowayout").is_ok_and(|says| says.trim() == "1")
    }

    fn timeout_ms(&self) -> io::Result<u64> {
        // Some drivers, such as `ipmi_watchdog`, have no folder below `/sys`.
        if let Some(Open::Driver(driver)) = &self.open {
            return Ok(u64::from(driver.get_timeout()?.unsigned_abs()) * 1_000);
        }
        let text = self.says("timeout")?;
        let seconds = text.trim().parse::<u64>().map_err(io::Error::other)?;
        Ok(seconds.saturating_mul(1_000))
    }

    /// The kernel's value for a property of the device.
    fn says(&self, what: &str) -> io::Result<String> {
        let number = std::fs::metadata(&self.path)?.rdev();
        let number = (major(number), minor(number));
        let folder = match number {
            FIRST => self.sys.join("class/watchdog/watchdog0"),
            (major, minor) => self.sys.join(format!("dev/char/{major}:{minor}")),
        };
        let path = folder.join(what);
        std::fs::read_to_string(&path)
            .map_err(|error| io::Error::other(format!("{}: {error}", path.display())))
    }
}

impl self_fencing::Device for Device {
    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn is_armed(&self) -> bool {
        self.open.is_some()
    }

    fn arm(&mut self) -> Result<(), String> {
        self.open().map_err(|error| error.to_string())
    }

    fn arm_for(&mut self, timeout_ms: u64) -> Result<u64, String> {
        self.open_for(timeout_ms).map_err(|error| error.to_string())
    }

    fn put_off(&mut self) -> Result<(), String> {
        self.feed().map_err(|error| error.to_string())
    }

    fn disarm(&mut self) -> Result<(), String> {
        self.close().map_err(|error| error.to_string())
    }

    fn take_up(&mut self) -> Result<(), String> {
        if !std::mem::replace(&mut self.looked, true) && self.is_active() && self.runs_for_good() {
            self.arm()
        } else {
            Ok(())
        }
    }

    fn was_left_running(&mut self) -> bool {
        !std::mem::replace(&mut self.was_asked, true) && self.open.is_none() && self.is_active()
    }

    fn check_outlasts_process(&self) -> Result<(), String> {
        // Older kernels do not report that.
        let options = self.says("options").unwrap_or_default();
        let options = u32::from_str_radix(options.trim().trim_start_matches("0x"), 16);
        if options.is_ok_and(|options| options & HAS_MAGIC_CLOSE == 0) && !self.runs_for_good() {
            return Err("it stops when it is closed; load its driver with nowayout=1".to_owned());
        }
        Ok(())
    }
}
