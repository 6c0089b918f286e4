//! Detects where this machine runs, and chooses how long it may pause before it counts as lost.
//!
//! Live migration, snapshots and maintenance of the host suspend a virtual machine for seconds. Only local files and
//! `systemd-detect-virt` are read: a metadata server may not be there, and need not be asked.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use lockstep_daemon::host::config::Timers;

/// What the firmware tells about the machine.
const FIRMWARE: &str = "/sys/class/dmi/id";
/// The asset tag of virtual machines on Azure. Others on Hyper-V do not have it.
const AZURE: &str = "7783-7084-3265-9085-8269-3286-77";

/// Where a machine runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum Platform {
    BareMetal,
    /// A virtual machine elsewhere than on the clouds below
    Hypervisor,
    GoogleCloud,
    Aws,
    Azure,
}

/// What is known about a machine.
#[derive(Default)]
struct Evidence {
    vendor: String,
    bios_version: String,
    asset_tag: String,
    /// The answer of `systemd-detect-virt --vm`: `none`, `kvm`, `vmware` and others. Empty without that program.
    hypervisor: String,
    processor: String,
}

impl Platform {
    /// The platform of this machine.
    pub(crate) fn detect() -> Self {
        let read = |path: &Path| fs::read_to_string(path).unwrap_or_default().trim().to_owned();
        let firmware = |name: &str| read(&Path::new(FIRMWARE).join(name));
        let detected = Command::new("systemd-detect-virt")
            .arg("--vm")
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .output();
        let detected = detected.map(|output| output.stdout).unwrap_or_default();
        Self::of(&Evidence {
            vendor: firmware("sys_vendor"),
            bios_version: firmware("bios_version"),
            asset_tag: firmware("chassis_asset_tag"),
            hypervisor: String::from_utf8_lossy(&detected).trim().to_owned(),
            processor: read(Path::new("/proc/cpuinfo")),
        })
    }

    fn of(evidence: &Evidence) -> Self {
        let Evidence { vendor, bios_version, asset_tag, hypervisor, processor } = evidence;
        // Virtual machines of the first generations name Xen as their vendor.
        if vendor.starts_with("Amazon") || bios_version.contains("amazon") {
            return Self::Aws;
        }
        if vendor == "Google" {
            return Self::GoogleCloud;
        }
        if asset_tag == AZURE {
            return Self::Azure;
        }
        let is_virtual = match hypervisor.as_str() {
            "" => processor.split_whitespace().any(|word| word == "hypervisor"),
            found => found != "none",
        };
        if is_virtual { Self::Hypervisor } else { Self::BareMetal }
    }

    /// The platform, for operators.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::BareMetal => "bare metal",
            Self::Hypervisor => "a hypervisor",
            Self::GoogleCloud => "Google Cloud",
            Self::Aws => "AWS",
            Self::Azure => "Azure",
        }
    }

    /// A sentence about the timers of this platform.
    pub(crate) fn describe_timers(self) -> String {
        let (name, ms) = (self.name(), self.timers().node_lost_ms);
        format!(
            "On {name}, a node that is silent for {ms} ms counts as lost (timers.node_lost_ms)."
        )
    }

    /// Timers for a cluster of such machines. On clouds, a node may pause as long as the guides of their vendors
    /// have Corosync wait for its token.
    pub(crate) fn timers(self) -> Timers {
        match self {
            Self::BareMetal => Timers::default(),
            Self::Hypervisor => Timers::with_node_lost_ms(5_000),
            Self::GoogleCloud => Timers::with_node_lost_ms(20_000),
            Self::Aws | Self::Azure => Timers::with_node_lost_ms(30_000),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn evidence(vendor: &str, hypervisor: &str) -> Evidence {
        let (vendor, hypervisor) = (vendor.to_owned(), hypervisor.to_owned());
        Evidence { vendor, hypervisor, ..Evidence::default() }
    }

    #[test]
    fn a_machine_is_known_by_its_firmware_and_its_processor() {
        let azure =
            Evidence { asset_tag: AZURE.into(), ..evidence("Microsoft Corporation", "microsoft") };
        let xen = Evidence { bios_version: "4.11.amazon".into(), ..evidence("Xen", "xen") };
        let flags = |processor: &str| Evidence { processor: processor.into(), ..evidence("", "") };
        for (evidence, expected) in [
            (evidence("Dell Inc.", "none"), Platform::BareMetal),
            (evidence("QEMU", "kvm"), Platform::Hypervisor),
            (evidence("Microsoft Corporation", "microsoft"), Platform::Hypervisor),
            (azure, Platform::Azure),
            (evidence("Amazon EC2", "amazon"), Platform::Aws),
            (xen, Platform::Aws),
            (evidence("Google", "google"), Platform::GoogleCloud),
            (flags("flags : fpu hypervisor lahf_lm"), Platform::Hypervisor),
            (flags("flags : fpu lahf_lm"), Platform::BareMetal),
        ] {
            assert_eq!(Platform::of(&evidence), expected);
        }
    }
}
