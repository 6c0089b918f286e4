//! The commands that make this machine a node, or let another one in: `init`, `token`, `replace`, `join`, `renew`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::address;
use lockstep_daemon::host::config::{Config, Timers};
use lockstep_daemon::host::founding::origin::{self, host_name};
use lockstep_daemon::host::security::files::Files;
use lockstep_daemon::host::security::token::Admits;
use lockstep_daemon::host::security::{SecurityError, renew as renewal};
use lockstep_daemon::server::enrolment::{DEFAULT_DATA, Enrolled, Machine, new_token};
use lockstep_engine::explain::quoted;

use crate::cli::shared::arguments::{ConfigFile, Target};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::platform::Platform;
use crate::cli::shared::process::runtime;
use crate::cli::shared::review::DryRun;
use crate::cli::shared::{output, secrets};

/// The folder that exists while systemd is in charge of the machine.
const SYSTEMD: &str = "/run/systemd/system";

/// Options of a machine that founds a cluster or joins one.
#[derive(Debug, clap::Args)]
struct MachineArgs {
    /// Name of this node in the cluster's configuration; the host's name if not given
    #[arg(long, value_name = "NAME")]
    node: Option<String>,
    /// Address at which the other nodes reach this one: name or IP address, and a port if it is not 4748
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::of_cluster)]
    address: SocketAddr,
    /// Address of this machine on a further network, which is used when the first one fails; can be repeated
    #[arg(long = "link", value_name = "HOST[:PORT]", value_parser = address::of_cluster)]
    links: Vec<SocketAddr>,
    /// Address to listen on, if it differs (for example behind address translation)
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::of_cluster)]
    listen: Option<SocketAddr>,
    /// Folder for all durable data
    #[arg(long, value_name = "FOLDER", default_value = DEFAULT_DATA)]
    data_dir: PathBuf,
    /// Address of the local API, on loopback
    #[arg(long, value_name = "HOST[:PORT]", default_value = "127.0.0.1:4747", value_parser = address::of_api)]
    api: SocketAddr,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

impl MachineArgs {
    /// Ends a dry run. `deed` is what the machine would do.
    fn preview(&self, deed: &str) -> Outcome {
        if self.dry_run.is_set {
            Files::of(&self.data_dir).ensure_new().map_err(security)?;
        }
        let Machine { node, address, config, data_dir, .. } = self.machine();
        self.dry_run.stops_before(&format!(
            "write {} and {}\n{node} at {address}: {deed}",
            config.display(),
            data_dir.display()
        ))
    }

    fn machine(&self) -> Machine {
        Machine {
            node: self.node.clone().unwrap_or_else(host_name),
            address: self.address,
            links: self.links.clone(),
            listen: self.listen,
            api: self.api,
            data_dir: self.data_dir.clone(),
            config: self.file.config.clone(),
        }
    }
}

fn security(error: SecurityError) -> Failure {
    Failure::new(error.exit(), error)
}

/// Make a new cluster, with this machine as its first controller
///
/// Makes the cluster's certificate authority, this node's certificate and its configuration file.
/// Nothing is started.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster init --name web --address 10.0.0.1")]
pub(super) struct Init {
    /// Name of the cluster
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Where the cluster's machines run: decides how long one may pause before it counts as lost. Detected for
    /// this machine if not given
    #[arg(long, value_name = "PLATFORM")]
    platform: Option<Platform>,
    #[command(flatten)]
    machine: MachineArgs,
}

pub(super) fn init(arguments: &Init) -> Outcome {
    let Init { name, platform, machine } = arguments;
    let platform = platform.unwrap_or_else(Platform::detect);
    machine.preview(&format!("found cluster '{name}'\n{}", platform.describe_timers()))?;
    let founder = machine.machine();
    founder.found(name, platform.timers())?;
    let node = founder.node;
    let option = config_option(&machine.file);
    output::print(&format!(
        "Cluster '{name}' begins here, on node '{node}'.\n\
         {}\n\
         \n\
         Start it:            {}\n\
         Add a machine:       lockstep cluster token{option}\n\
         Add a fence device:  lockstep fence create --help\n\
         Add a service:       lockstep resource create --help\n",
        platform.describe_timers(),
        start_command("node", &machine.file),
    ))
}

/// The option that names this configuration file to other commands; empty for the default.
fn config_option(file: &ConfigFile) -> String {
    if file.config == ConfigFile::default().config {
        String::new()
    } else {
        format!(" --config {}", quoted(&file.config.to_string_lossy()))
    }
}

/// The command that starts `lockstep node` or `lockstep executor`, as a unit if there is one for this configuration file.
fn start_command(command: &str, file: &ConfigFile) -> String {
    let unit = if command == "executor" { "lockstep-executor" } else { "lockstep" };
    match config_option(file).as_str() {
        "" if Path::new(SYSTEMD).exists() => format!("systemctl enable --now {unit}"),
        option => format!("lockstep {command}{option}"),
    }
}

/// Print a join token, which lets one machine into the cluster
///
/// It works once and for a limited time. Treat it as a password: its holder can become a controller. This
/// controller has to be running when the machine joins.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster token --minutes 10")]
pub(super) struct TokenArgs {
    /// Let the machine in as a worker, which runs resources and does not vote
    #[arg(long)]
    worker: bool,
    #[command(flatten)]
    life: Life,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, clap::Args)]
struct Life {
    /// Validity of the token
    #[arg(long, value_name = "MINUTES", default_value_t = 30,
          value_parser = clap::value_parser!(u16).range(1..=10_080))]
    minutes: u16,
}

pub(super) fn token(arguments: &TokenArgs) -> Outcome {
    let admits = if arguments.worker { Admits::Worker } else { Admits::Controller };
    let config = arguments.file.read()?;
    arguments.dry_run.stops_before(&format!(
        "make a token that admits one machine to cluster '{}'",
        config.cluster
    ))?;
    give_out(&config, admits, None, &arguments.life)
}

fn give_out(config: &Config, admits: Admits, replaces: Option<u64>, life: &Life) -> Outcome {
    let token = new_token(config, admits, replaces, life.minutes)?;
    output::print(&format!("{token}\n"))
}

/// Print a join token for a machine that takes the place of a controller whose data is lost
///
/// When the machine joins, the old controller is removed in the same step. The new one gets a
/// number of its own; its node may have the name of the old one.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster replace n2")]
pub(super) struct Replace {
    /// The controller: the name of its node, or its number
    who: String,
    #[command(flatten)]
    life: Life,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) fn replace(arguments: &Replace) -> Outcome {
    let config = arguments.file.read()?;
    let target = Target { api: config.api };
    let answer = runtime(1)?.block_on(target.client().members())?;
    let old = super::members::find(&answer, &arguments.who)?;
    if old.id == answer.controller || old.connected == Some(true) {
        let message = format!(
            "the controller of '{0}' is running: run `lockstep cluster leave` on {0}, then join again with a new token",
            old.node
        );
        return Err(Failure::new(Exit::Usage, message));
    }
    arguments.dry_run.stops_before(&format!(
        "make a token whose holder replaces the controller of {}",
        old.node
    ))?;
    give_out(&config, Admits::Controller, Some(old.id), &arguments.life)
}

/// Make this machine a node of an existing cluster, with a token that a controller printed
///
/// Gets a certificate and writes the configuration file. Nothing is started; a new controller is a
/// learner until it has caught up, and votes from then on.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep cluster join - --address 10.0.0.2\n  \
    lockstep cluster join - --address 10.0.0.9 --witness")]
pub(super) struct Join {
    /// - to read the token from the terminal or standard input; or the token itself, which other users can see
    token: String,
    /// Only vote, and keep the log: this machine runs no resources, and leads no longer than it has
    /// to
    #[arg(long)]
    witness: bool,
    #[command(flatten)]
    machine: MachineArgs,
}

pub(super) fn join(arguments: &Join) -> Outcome {
    let Join { token, witness, machine } = arguments;
    machine.preview("join the cluster that made the token, if that is still valid")?;
    let newcomer = machine.machine();
    let Enrolled { cluster, id, controllers, timers } =
        newcomer.join(&read_token(token)?, *witness)?;
    warn_of_pauses(Platform::detect(), &timers);
    let node = newcomer.node;
    let is_witness = *witness && id.is_some();
    let (what, command) = match id {
        Some(id) if is_witness => (format!("controller {id}, a witness"), "node"),
        Some(id) => (format!("controller {id}"), "node"),
        None => ("a worker".to_owned(), "executor"),
    };
    output::print(&format!(
        "Node '{node}' belongs to cluster '{cluster}', as {what}.\n\
         \n\
         Start it:            {}\n\
         See the controllers: lockstep cluster members\n",
        start_command(command, &machine.file)
    ))?;
    if *witness && !is_witness {
        let message =
            "it is not a witness: the token was made with --worker, and workers do not vote";
        return Err(Failure::new(Exit::Error, message));
    }
    if id.is_some() && controllers == 2 {
        output::print(TWO_CONTROLLERS)?;
    }
    Ok(())
}

/// Tells the operator if the cluster, founded elsewhere, takes this machine for lost during pauses that are usual for it.
pub(crate) fn warn_of_pauses(platform: Platform, timers: &Timers) {
    let (present, advised) = (timers.node_lost_ms, platform.timers().node_lost_ms);
    if present < advised {
        output::remark(&format!(
            "on {}, a machine may pause for seconds, but the cluster takes it for lost after {present} ms: set \
             timers.node_lost_ms to {advised} in the configuration file of every controller",
            platform.name()
        ));
    }
}

/// A hint for operators whose cluster has just got its second controller.
const TWO_CONTROLLERS: &str = "\n\
    The cluster has two controllers now. One goes on without the other if it can switch that\n\
    machine off: each needs a fence device for the other one. Or a third machine votes, as a\n\
    witness: lockstep cluster join - --witness\n\
    What is missing is in:  lockstep status\n";

/// The token in an argument, or on standard input if that is `-`.
pub(crate) fn read_token(argument: &str) -> Result<String, Failure> {
    if argument != "-" {
        return Ok(argument.to_owned());
    }
    secrets::read_line("token").map_err(|why| Failure::new(Exit::NoInput, format!("token: {why}")))
}

/// Renew this controller's certificate now, or replace the cluster's authority
///
/// A certificate is renewed by itself when a third of its life is left. The daemon shows the new one within a minute.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster renew --authority")]
pub(super) struct Renew {
    /// Replace the authority and the certificates of all machines, so that a leaked key is worth nothing. Services keep
    /// running
    #[arg(long)]
    authority: bool,
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) fn renew(arguments: &Renew) -> Outcome {
    let config = arguments.file.read()?;
    let files = Files::of_config(&config);
    files.authority(&config.cluster).map_err(security)?;
    let Some(me) = config.controller() else {
        let message = format!("node '{}' has no controller", config.node);
        return Err(Failure::new(Exit::Config, message));
    };
    if arguments.authority {
        return renew_authority(arguments, &config);
    }
    arguments.dry_run.stops_before(&format!("renew the certificate of {}", config.node))?;
    let now = Clock::start().unix_s();
    let renewed = renewal::renew(&files, &config.cluster, &config.node, me.id, now);
    let days = (renewed.map_err(security)? - now) / (24 * 3_600);
    output::print(&format!("the certificate is good for {days} days\n"))
}

fn renew_authority(arguments: &Renew, config: &Config) -> Outcome {
    arguments.dry_run.stops_before("replace the cluster's authority, and all certificates")?;
    runtime(1)?.block_on(Target { api: config.api }.client().renew_authority())?;
    output::print(
        "The replacement of the authority has begun. The old key counts until `lockstep status` no longer warns of it.\n",
    )?;
    if origin::path(&arguments.file.config).exists() {
        output::print(
            "Corosync's authkey also lets a machine join. If it may have leaked, replace it on all machines now.\n",
        )?;
    }
    Ok(())
}
