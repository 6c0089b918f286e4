//! What Lockstep knows about the agent `VirtualDomain`, beyond its actions.
//!
//! Its monitor and its validation pass without a hypervisor, and nothing tries the path of a migration before that is
//! needed. A guest that arrives by migration is not started by any agent on its new host.

mod hypervisor;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join_all;
use lockstep_model::checks::{Check, Verdict};
use lockstep_model::orders::{Operation, ResultCode};

pub(crate) use self::hypervisor::{GuestState, Hypervisor, VirshError};

pub(crate) const VIRSH: &str = "virsh";

/// The folder in which libvirt keeps a pid file for each guest of QEMU.
const PID_FILES: &str = "/run/libvirt/qemu";
/// Upper bound on the bytes of a guest's definition that are searched for its name.
const MAX_DEFINITION: u64 = 1 << 20;
/// Time in which a hypervisor has to answer a check.
const ANSWER_TIME: Duration = Duration::from_secs(15);
const DEFAULT_HYPERVISOR: &str = "qemu:///system";

/// The file with the process id of a guest. This reads the guest's definition.
pub(crate) fn pid_file(operation: &Operation) -> Option<PathBuf> {
    let path = Path::new(operation.parameter("config")?);
    let mut definition = String::new();
    let file = std::fs::File::open(path.is_file().then_some(path)?).ok()?;
    file.take(MAX_DEFINITION).read_to_string(&mut definition).ok()?;
    let (name, _) = definition.split_once("<name>")?.1.split_once("</name>")?;
    pid_file_of(name)
}

/// The pid files of a guest that is called like its definition's file, or like its resource.
pub(crate) fn likely_pid_files(operation: &Operation) -> impl Iterator<Item = PathBuf> {
    let file = operation.parameter("config").and_then(|it| Path::new(it).file_stem()?.to_str());
    file.into_iter().chain([operation.resource.as_str()]).filter_map(pid_file_of)
}

pub(crate) fn pid_file_of(guest: &str) -> Option<PathBuf> {
    (!guest.contains('/')).then(|| Path::new(PID_FILES).join(format!("{guest}.pid")))
}

/// Whether this resource runs exactly as long as a process of QEMU on this host. Another provider's agent may only pause
/// its guest, and another hypervisor may have a guest of the same name.
pub(crate) fn runs_local_qemu(operation: &Operation) -> bool {
    operation.agent.provider.as_deref() == Some("heartbeat")
        && hypervisor(operation) == DEFAULT_HYPERVISOR
}

/// The defect of the hypervisor on this host, or of the paths to those of the check's other hosts.
pub(super) async fn check(check: &Check, operation: &Operation) -> Option<Verdict> {
    let own = hypervisor(operation);
    if let Err(why) = connect(own).await {
        let why = format!("the hypervisor {own} does not answer: {why}");
        return Some(Verdict::Fails { code: ResultCode::UNKNOWN_ERROR.0, why });
    }
    let addresses = Vec::from_iter(check.peers.iter().map(|peer| address_of(peer, operation)));
    let answers = join_all(addresses.iter().map(|address| connect(address))).await;
    let peers = check.peers.iter().zip(&addresses).zip(answers);
    let (to, reasons): (Vec<String>, Vec<String>) = peers
        .filter_map(|((peer, address), answer)| {
            Some((peer.clone(), format!("{address} does not answer: {}", answer.err()?)))
        })
        .unzip();
    Some(Verdict::CannotMigrate { to, why: reasons.into_iter().next()? })
}

fn parameter<'a>(operation: &'a Operation, name: &str) -> Option<&'a str> {
    operation.parameter(name).filter(|value| !value.is_empty())
}

/// The address of the guest's hypervisor, if it is configured.
pub(crate) fn address(operation: &Operation) -> Option<&str> {
    parameter(operation, "hypervisor")
}

fn hypervisor(operation: &Operation) -> &str {
    address(operation).unwrap_or(DEFAULT_HYPERVISOR)
}

/// The address under which the agent calls the hypervisor of another host.
fn address_of(host: &str, operation: &Operation) -> String {
    if let Some(pattern) = parameter(operation, "remoteuri") {
        return pattern.replace("%n", host);
    }
    let around = |before: &str, name, after: &str| {
        parameter(operation, name)
            .map(|value| format!("{before}{value}{after}"))
            .unwrap_or_default()
    };
    let own = hypervisor(operation);
    let (driver, rest) = own.split_once("://").unwrap_or((own, ""));
    // The port and the path stay.
    let rest = rest.find([':', '/']).map_or("", |at| &rest[at..]);
    let (name, domain) = host.split_at(host.find('.').unwrap_or(host.len()));
    format!(
        "{driver}{}://{}{name}{}{domain}{rest}",
        around("+", "migration_transport", ""),
        around("", "migration_user", "@"),
        around("", "migration_network_suffix", ""),
    )
}

async fn connect(address: &str) -> Result<(), VirshError> {
    let address = Some(address.to_owned());
    Hypervisor { virsh: VIRSH.into(), address, answer_time: ANSWER_TIME }.connect().await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(parameters: &[(&str, &str)]) -> Operation {
        let mut operation =
            Operation::alone("ocf:heartbeat:VirtualDomain".parse().unwrap(), "monitor");
        operation
            .parameters
            .extend(parameters.iter().map(|&(name, value)| (name.into(), value.into())));
        operation
    }

    #[test]
    fn another_host_has_the_address_that_the_agent_would_use() {
        let (ssh, suffix) = (("migration_transport", "ssh"), ("migration_network_suffix", "-fast"));
        for (parameters, address) in [
            (&[][..], "qemu://n2.example/system"),
            (&[ssh, ("migration_user", "virt")], "qemu+ssh://virt@n2.example/system"),
            (&[ssh, suffix], "qemu+ssh://n2-fast.example/system"),
            (&[("hypervisor", "xen://localhost:99/")], "xen://n2.example:99/"),
            (&[ssh, ("remoteuri", "qemu+tls://%n:1/system")], "qemu+tls://n2.example:1/system"),
        ] {
            assert_eq!(address_of("n2.example", &operation(parameters)), address);
        }
    }

    #[test]
    fn the_pid_file_has_the_name_in_the_definition() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("other.xml");
        let guest = operation(&[("config", path.to_str().unwrap())]);
        assert_eq!(pid_file(&guest), None);
        for (name, file) in [("db", Some("/run/libvirt/qemu/db.pid")), ("../db", None)] {
            std::fs::write(&path, format!("<domain>\n  <name>{name}</name>\n</domain>")).unwrap();
            assert_eq!(pid_file(&guest), file.map(PathBuf::from));
        }
    }
}
