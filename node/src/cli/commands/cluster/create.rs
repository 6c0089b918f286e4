//! `lockstep cluster create`: makes a cluster of this machine and others, over SSH.
//!
//! It runs the steps of `init`, `token` and `join`, and starts Lockstep on each machine. Whatever is done already stays,
//! so after a failure the same command continues.

use std::net::{IpAddr, SocketAddr};
use std::process::{Command, Stdio};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::machine::{host_name, is_own, source_towards};
use lockstep_base::text::listed;
use lockstep_daemon::api::types::MembersAnswer;
use lockstep_daemon::host::address;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::security::token::Admits;
use lockstep_daemon::server::enrolment::{Machine, new_token};

use super::members;
use super::ssh::{Found, Remote};
use crate::cli::shared::arguments::{ConfigFile, Target};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::platform::Platform;
use crate::cli::shared::process::runtime;
use crate::cli::shared::review::DryRun;

/// Time for a controller to answer after its start, or to become a voter, in milliseconds.
const PATIENCE_MS: u64 = 60_000;
/// Pause between two queries.
const AGAIN: Duration = Duration::from_millis(200);
/// Validity of the join tokens, in minutes.
const TOKEN_MINUTES: u16 = 10;
/// The command that starts Lockstep now and at each boot.
const START: [&str; 4] = ["systemctl", "enable", "--now", "lockstep"];

/// Make a cluster of this machine and others, over SSH
///
/// Makes each of them a controller, and starts Lockstep there. All need the `lockstep` package, and this one needs to
/// reach the others as root: `ssh n2` must work, or `--ssh 'ssh -l admin'` with sudo. If it stops halfway, solve the
/// problem and run it again: it continues.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster create --name shop n1 n2 n3")]
pub(super) struct Create {
    /// The machines, this one among them: names or IP addresses at which they reach each other
    #[arg(value_name = "MACHINE", required = true, num_args = 2..)]
    machines: Vec<String>,
    /// Name of the cluster
    #[arg(long, value_name = "NAME", default_value = "cluster")]
    name: String,
    /// Where the machines run: decides how long one may pause before it counts as lost. Detected if not given
    #[arg(long, value_name = "PLATFORM")]
    platform: Option<Platform>,
    /// The command for SSH, with its options
    #[arg(long, value_name = "COMMAND", default_value = "ssh")]
    ssh: String,
    #[command(flatten)]
    dry_run: DryRun,
}

/// The machines of the new cluster.
#[derive(Debug, PartialEq, Eq)]
struct Machines {
    /// The address of this one.
    own: SocketAddr,
    /// The others: host for SSH, and address for the cluster.
    others: Vec<(String, SocketAddr)>,
}

pub(super) fn create(arguments: &Create) -> Outcome {
    let Create { machines, name, platform, ssh, dry_run } = arguments;
    let usage = |message: String| Failure::new(Exit::Usage, message);
    let own_name = host_name();
    let machines = Machines::of(machines, &own_name, &Resolver).map_err(usage)?;
    let remotes = machines.others.iter().map(|(host, at)| (Remote::new(ssh, host), *at));
    let remotes: Vec<_> = remotes.collect();
    // Everything is checked before anything is changed.
    let mut found = Vec::new();
    for (remote, _) in &remotes {
        found.push(remote.look()?);
    }
    let config = ConfigFile::default().config;
    let known = if config.exists() {
        Some(Config::read(&config).map_err(|error| Failure::new(error.exit(), error))?)
    } else {
        None
    };
    let own = Found {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        node: known.as_ref().map_or(own_name, |config| config.node.clone()),
        cluster: known.as_ref().map(|config| config.cluster.clone()),
    };
    let hosts = machines.others.iter().map(|(host, _)| host.as_str());
    let all: Vec<_> = std::iter::once(("this machine", &own)).chain(hosts.zip(&found)).collect();
    check(name, &all)?;
    let nodes = Vec::from_iter(all.iter().map(|(_, found)| found.node.clone()));
    dry_run.stops_before(&format!(
        "make cluster '{name}' of {}, and start Lockstep there",
        listed(&nodes)
    ))?;

    if known.is_none() {
        let platform = platform.unwrap_or_else(Platform::detect);
        Machine::new(own.node.clone(), machines.own).found(name, platform.timers())?;
        output::print(&format!(
            "{}: founded cluster '{name}'\n{}\n",
            own.node,
            platform.describe_timers()
        ))?;
    }
    start_here()?;
    let config = Config::read(&config).map_err(|error| Failure::new(error.exit(), error))?;
    let target = Target { api: config.api };
    let is_led = |answer: &MembersAnswer| answer.leader.is_some();
    let members = until(&target, is_led).ok_or_else(|| {
        let message = "Lockstep was started on this machine, but does not answer. See: journalctl -u lockstep";
        Failure::new(Exit::Unavailable, message)
    })?;
    for ((remote, at), found) in remotes.iter().zip(&found) {
        let node = &found.node;
        if !members.members.iter().any(|member| member.node == *node) {
            if found.cluster.is_some() {
                return Err(Failure::new(Exit::Exists, of_another(remote.host(), name)));
            }
            let token = new_token(&config, Admits::Controller, None, TOKEN_MINUTES)?;
            remote.join(&token.to_string(), *at)?;
            output::print(&format!("{node}: joined\n"))?;
        }
        remote.start(&START.join(" "))?;
    }
    let count = remotes.len() + 1;
    let is_complete = |answer: &MembersAnswer| {
        let votes = |role: &str| ["leader", "voter"].contains(&role);
        let ready = answer.members.iter().filter(|m| votes(&m.role) && m.connected != Some(false));
        ready.count() >= count
    };
    let Some(members) = until(&target, is_complete) else {
        let message = "not all machines vote yet. See why: lockstep cluster members";
        return Err(Failure::new(Exit::Timeout, message));
    };
    output::print(&format!("\n{}\n{NEXT}", members::text(&members)))
}

/// The steps after a cluster was made.
pub(super) const NEXT: &str = "\
    Nothing starts until a fence device can switch off a machine that fails. Add one for each machine:\n  \
    lockstep fence create --help\n\
    Then add your services:\n  \
    lockstep resource create --help\n";

/// Finds a reason why these machines cannot become a cluster, if there is one.
fn check(name: &str, all: &[(&str, &Found)]) -> Outcome {
    let refused = |exit, message: String| Err(Failure::new(exit, message));
    let own = all[0].1;
    for (at, (host, found)) in all.iter().enumerate() {
        if let Some(other) = found.cluster.as_ref().filter(|cluster| *cluster != name) {
            let message = format!(
                "{host} belongs to the cluster '{other}'. To continue with that one, add --name {other}. To use the \
                 machine for another cluster, run `lockstep cluster leave` on it"
            );
            return refused(Exit::Exists, message);
        }
        if own.cluster.is_none() && found.cluster.is_some() {
            return refused(Exit::Exists, of_another(host, name));
        }
        if found.version != own.version {
            let message = format!(
                "{host} has Lockstep {}, and this machine has {}: install the same version on all of them",
                found.version, own.version
            );
            return refused(Exit::Config, message);
        }
        if let Some((other, _)) = all[..at].iter().find(|(_, other)| other.node == found.node) {
            let node = &found.node;
            let message = format!(
                "{other} and {host} both have the host name '{node}'. Give each machine its own: hostnamectl \
                 set-hostname NAME"
            );
            return refused(Exit::Config, message);
        }
    }
    Ok(())
}

fn of_another(host: &str, name: &str) -> String {
    format!(
        "{host} belongs to another cluster with the name '{name}'. Run `lockstep cluster leave` on it. If that cluster \
         is gone, move /etc/lockstep/lockstep.toml and /var/lib/lockstep away there"
    )
}

fn start_here() -> Outcome {
    let [program, arguments @ ..] = START;
    let started = Command::new(program).args(arguments).stdin(Stdio::null()).output();
    let why = match started {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    let message = format!(
        "cannot start Lockstep on this machine: {}: {why}\nStart it with `lockstep node` or your init system, and \
         repeat this command",
        START.join(" ")
    );
    Err(Failure::new(Exit::Unavailable, message))
}

/// Asks for the controllers until they are as wanted; `None` if that takes too long.
fn until(target: &Target, wanted: impl Fn(&MembersAnswer) -> bool) -> Option<MembersAnswer> {
    let client = lockstep_daemon::api::client::Client::new(target.api);
    let clock = Clock::start();
    runtime(1).ok()?.block_on(async {
        loop {
            match client.members().await {
                Ok(answer) if wanted(&answer) => return Some(answer),
                _ if clock.until_ms(PATIENCE_MS).is_zero() => return None,
                _ => tokio::time::sleep(AGAIN).await,
            }
        }
    })
}

/// Knows addresses.
trait Addresses {
    /// The address at which other machines reach a host.
    fn resolve(&self, text: &str) -> Result<SocketAddr, String>;
    /// Whether this machine has an address.
    fn is_own(&self, ip: IpAddr) -> bool;
    /// This machine's address on the way to another one.
    fn towards(&self, other: SocketAddr) -> Option<IpAddr>;
}

struct Resolver;

impl Addresses for Resolver {
    fn resolve(&self, text: &str) -> Result<SocketAddr, String> {
        address::of_cluster(text)
    }

    fn is_own(&self, ip: IpAddr) -> bool {
        is_own(ip)
    }

    fn towards(&self, other: SocketAddr) -> Option<IpAddr> {
        source_towards(other.ip()).ok()
    }
}

impl Machines {
    fn of(machines: &[String], own_name: &str, addresses: &dyn Addresses) -> Result<Self, String> {
        let mut own = None;
        let mut others: Vec<(String, SocketAddr)> = Vec::new();
        for text in machines {
            let (host, port) = address::split(text, address::CLUSTER)?;
            let resolved = addresses.resolve(text);
            let is_own = match &resolved {
                Ok(at) => addresses.is_own(at.ip()),
                // The machine's own name often resolves to loopback.
                Err(_) => host.split('.').next() == own_name.split('.').next(),
            };
            if is_own {
                if own.replace((resolved.ok(), port)).is_some() {
                    return Err(format!("'{text}' is this machine, which is there already"));
                }
                continue;
            }
            let at = resolved?;
            if let Some((other, _)) = others.iter().find(|(_, known)| *known == at) {
                return Err(format!("'{other}' and '{text}' are the same machine"));
            }
            others.push((host.to_owned(), at));
        }
        let Some((own, port)) = own else {
            return Err("this machine is not among them: add its name, or its address".into());
        };
        let Some((_, other)) = others.first() else {
            return Err("name the other machines, too".into());
        };
        let own = own.or_else(|| Some(SocketAddr::new(addresses.towards(*other)?, port)));
        let own = own.ok_or(
            "this machine has no route to the others: use its IP address instead of its name",
        )?;
        Ok(Self { own, others })
    }
}

#[cfg(test)]
mod tests;
