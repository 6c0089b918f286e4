//! The name, the addresses and the free space of this machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

/// The name of this machine.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// The address from which this machine would send to another one. Nothing is sent.
///
/// # Errors
/// If the other one cannot be reached from here.
pub fn source_towards(other: IpAddr) -> std::io::Result<IpAddr> {
    let any: IpAddr = match other {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((any, 0))?;
    // Any port will do.
    socket.connect((other, 9))?;
    Ok(socket.local_addr()?.ip())
}

/// Whether an address belongs to this machine: then it is also the source.
pub fn is_own(address: IpAddr) -> bool {
    source_towards(address).is_ok_and(|source| source == address)
}

/// The bytes that are free on the file system of a folder.
pub fn free_space(folder: &std::path::Path) -> Option<u64> {
    let system = rustix::fs::statvfs(folder).ok()?;
    Some(system.f_bavail.saturating_mul(system.f_frsize))
}

/// The unit of Lockstep that this process belongs to, if any.
pub fn own_unit() -> Option<&'static str> {
    let groups = std::fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let is_own = |unit: &&str| groups.lines().any(|line| line.rsplit('/').next() == Some(unit));
    ["lockstep.service", "lockstep-executor.service"].into_iter().find(is_own)
}
