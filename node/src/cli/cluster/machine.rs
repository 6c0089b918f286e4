//! Makes this machine a node: founds a cluster, hands out join tokens, joins with one.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::tls::Authority;

use super::super::{ConfigFile, Failure, Outcome, Target, address, output, runtime};
use super::links;
use super::platform::Platform;
use crate::api::types::MembersAnswer;
use crate::base::clock::Clock;
use crate::base::exit::Exit;
use crate::host::config::network::NetworkSettings;
use crate::host::config::{AgentSettings, Config, ControllerAddress, Timers, is_name};
use crate::host::security::files::{self, Files};
use crate::host::security::join::{self, JoinError};
use crate::host::security::token::{self, Admits, Token};
use crate::host::security::{SecurityError, renew as renewal};
use crate::server::daemon::{IdentityError, claim_new};

/// The folder that exists while systemd is in charge of the machine.
const SYSTEMD: &str = "/run/systemd/system";

/// Options of a machine that founds a cluster or joins one.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Machine {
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
    #[arg(long, value_name = "FOLDER", default_value = Self::DATA)]
    data_dir: PathBuf,
    /// Address of the local API, on loopback
    #[arg(long, value_name = "HOST[:PORT]", default_value = "127.0.0.1:4747", value_parser = address::of_api)]
    api: SocketAddr,
    #[command(flatten)]
    file: ConfigFile,
}

impl Machine {
    /// The folder for everything durable if no other is given.
    const DATA: &str = "/var/lib/lockstep";

    /// A machine with defaults for everything else.
    pub(in crate::cli) fn new(node: String, address: SocketAddr) -> Self {
        Self {
            node: Some(node),
            address,
            links: Vec::new(),
            listen: None,
            data_dir: Self::DATA.into(),
            api: Target::local().api,
            file: ConfigFile::default(),
        }
    }

    /// A machine with this configuration file. Its data is in the usual place, or beside another file.
    pub(in crate::cli) fn of(file: &ConfigFile, node: String, address: SocketAddr) -> Self {
        let mut machine = Self::new(node, address);
        if file.config != ConfigFile::default().config {
            machine.data_dir = file.config.with_file_name("data");
        }
        machine.file.config.clone_from(&file.config);
        machine
    }

    /// The same machine with addresses on further networks.
    pub(in crate::cli) fn with_links(self, links: Vec<SocketAddr>) -> Self {
        Self { links, ..self }
    }

    /// The same machine with another address for its API.
    pub(super) fn with_api(self, api: SocketAddr) -> Self {
        Self { api, ..self }
    }

    /// The folder for its durable data.
    pub(in crate::cli) fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    fn node(&self) -> Result<String, Failure> {
        let name = match &self.node {
            Some(name) => name.clone(),
            None => rustix::system::uname().nodename().to_string_lossy().into(),
        };
        if is_name(&name) {
            return Ok(name);
        }
        let message = format!(
            "'{name}' cannot be the name of a node: use --node with 1 to 128 characters and no spaces"
        );
        Err(Failure::new(Exit::Usage, message))
    }

    /// Checks the options before anything is changed.
    fn ensure_new(&self) -> Result<(), Failure> {
        let path = &self.file.config;
        if path.symlink_metadata().is_ok() {
            let message = format!(
                "{} is there already: this machine is configured. Give --config another file, or \
                 move that one away",
                path.display()
            );
            return Err(Failure::new(Exit::Exists, message));
        }
        let address = self.address;
        if address.port() == 0 || address.ip().is_unspecified() {
            let message = format!("--address {address}: others cannot connect to that");
            return Err(Failure::new(Exit::Usage, message));
        }
        links::check_new(address, &self.links)?;
        if !self.api.ip().is_loopback() {
            let message = format!("--api {}: it must be on loopback", self.api);
            return Err(Failure::new(Exit::Usage, message));
        }
        Files::of(&self.data_dir).ensure_new().map_err(security)?;
        // A token works once: do not use it up if the result cannot be written.
        self.ensure_writable().map_err(|error| self.not_written(&error))
    }

    /// Makes the folder of the configuration file, and checks that a file can be written there.
    fn ensure_writable(&self) -> std::io::Result<()> {
        let path = &self.file.config;
        make_folder(path)?;
        let beside = path.with_extension("new");
        std::fs::write(&beside, "")?;
        std::fs::remove_file(&beside)
    }

    fn not_written(&self, error: &dyn std::fmt::Display) -> Failure {
        let path = self.file.config.display();
        Failure::new(Exit::CannotCreate, format!("{path}: {error}"))
    }

    /// Writes the configuration file. A `witness` runs no resources.
    fn configure(
        &self,
        cluster: &str,
        node: &str,
        controllers: Vec<ControllerAddress>,
        timers: Timers,
        witness: bool,
        first_cib: Option<PathBuf>,
    ) -> Result<(), Failure> {
        let data_dir =
            std::path::absolute(&self.data_dir).map_err(|error| self.not_written(&error))?;
        let config = Config {
            cluster: cluster.to_owned(),
            node: node.to_owned(),
            data_dir,
            api: self.api,
            metrics: None,
            page: None,
            page_certificate: None,
            page_key: None,
            executor: !witness,
            witness,
            first_cib,
            watchdog: None,
            listen: self.listen,
            controllers,
            agents: AgentSettings::default(),
            timers,
        };
        let network = NetworkSettings { links: self.links.clone(), token_ms: None };
        network.write(&self.file.config).map_err(|error| self.not_written(&error))?;
        let text = toml::to_string(&config).map_err(|error| self.not_written(&error))?;
        durable::replace(&self.file.config, text.as_bytes(), Access::Shared)
            .map_err(|error| self.not_written(&error))
    }
}

/// Makes the folder of a configuration file.
pub(in crate::cli) fn make_folder(config: &Path) -> std::io::Result<()> {
    config.parent().map_or(Ok(()), std::fs::create_dir_all)
}

fn security(error: SecurityError) -> Failure {
    Failure::new(error.exit(), error)
}

fn identity(error: IdentityError) -> Failure {
    Failure::new(Exit::CannotCreate, error)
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
    machine: Machine,
}

pub(super) fn init(arguments: &Init) -> Outcome {
    let Init { name, platform, machine } = arguments;
    let platform = platform.unwrap_or_else(Platform::detect);
    let timers = platform.timers();
    let node_lost_ms = timers.node_lost_ms;
    let node = found(name, machine, timers)?;
    let option = config_option(&machine.file);
    output::print(&format!(
        "Cluster '{name}' begins here, on node '{node}'.\n\
         On {}, a node that is silent for {node_lost_ms} ms counts as lost (timers.node_lost_ms).\n\
         \n\
         Start it:            {}\n\
         Add a machine:       lockstep cluster token{option}\n\
         Add a fence device:  lockstep fence create --help\n\
         Add a service:       lockstep resource create --help\n",
        platform.name(),
        start_command("node", &machine.file),
    ))
}

/// The option that names this configuration file to other commands; empty for the default.
fn config_option(file: &ConfigFile) -> String {
    if file.config == ConfigFile::default().config {
        String::new()
    } else {
        format!(" --config {}", output::shell_word(&file.config.to_string_lossy()))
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

/// Makes a machine the first controller of a new cluster. Returns the name of its node.
pub(in crate::cli) fn found(
    name: &str,
    machine: &Machine,
    timers: Timers,
) -> Result<String, Failure> {
    if !is_name(name) {
        let message = format!("--name {name}: 1 to 128 characters and no spaces");
        return Err(Failure::new(Exit::Usage, message));
    }
    let node = machine.node()?;
    machine.ensure_new()?;
    let now = Clock::start().unix_s();
    let authority = files::found(name, now).map_err(security)?;
    let me = ControllerAddress { id: 1, node: node.clone(), address: machine.address };
    found_with(machine, name, &authority, vec![me], timers, None)?;
    Ok(node)
}

/// Makes a machine one of the first controllers of a new cluster, which are equal on all of them.
pub(in crate::cli) fn found_with(
    machine: &Machine,
    cluster: &str,
    authority: &Authority,
    controllers: Vec<ControllerAddress>,
    timers: Timers,
    first_cib: Option<PathBuf>,
) -> Result<(), Failure> {
    let node = machine.node()?;
    let id = controllers.iter().find(|controller| controller.node == node).map(|own| own.id);
    let now = Clock::start().unix_s();
    machine.configure(cluster, &node, controllers, timers, false, first_cib)?;
    let files = Files::of(&machine.data_dir);
    files.admit_by(authority, &node, id, now).map_err(security)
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
    give_out(&config, admits, None, &arguments.life)
}

fn give_out(config: &Config, admits: Admits, replaces: Option<u64>, life: &Life) -> Outcome {
    let token = new_token(config, admits, replaces, life.minutes)?;
    output::print(&format!("{token}\n"))
}

/// Makes a join token.
pub(super) fn new_token(
    config: &Config,
    admits: Admits,
    replaces: Option<u64>,
    minutes: u16,
) -> Result<Token, Failure> {
    let files = Files::of_config(config);
    // A worker has no address to be reached at; what it lacks first is the authority's key.
    files.authority(&config.cluster).map_err(security)?;
    let Some(me) = config.controller() else {
        let message = format!("node '{}' has no controller: ask one", config.node);
        return Err(Failure::new(Exit::Config, message));
    };
    let now = Clock::start().unix_s();
    let life = 60 * i64::from(minutes);
    let (cluster, address) = (&config.cluster, me.address);
    token::give_out(&files, cluster, address, admits, replaces, (now, life)).map_err(security)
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
}

pub(super) fn replace(arguments: &Replace) -> Outcome {
    let config = arguments.file.read()?;
    let target = Target { api: config.api };
    let answer: MembersAnswer = runtime(1)?.block_on(target.client().get("/v1/members"))?;
    let who = &arguments.who;
    let found =
        answer.members.iter().find(|member| member.node == *who || member.id.to_string() == *who);
    let Some(old) = found else {
        let message = format!("'{who}' is not a controller: `lockstep cluster members` lists them");
        return Err(Failure::new(Exit::Usage, message));
    };
    if old.id == answer.controller || old.connected == Some(true) {
        let message = format!(
            "the controller of '{0}' is running: run `lockstep cluster leave` on {0}, then join again with a new token",
            old.node
        );
        return Err(Failure::new(Exit::Usage, message));
    }
    give_out(&config, Admits::Controller, Some(old.id), &arguments.life)
}

/// Make this machine a node of an existing cluster, with a token that a controller printed
///
/// Gets a certificate and writes the configuration file. Nothing is started; a new controller is a
/// learner until it has caught up, and votes from then on.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep cluster join lockstep1/10.0.0.1:4748/… --address 10.0.0.2\n  \
    lockstep cluster join lockstep1/10.0.0.1:4748/… --address 10.0.0.9 --witness")]
pub(super) struct Join {
    /// The token; - to read it from standard input, where no other process of this host sees it
    token: String,
    /// Only vote, and keep the log: this machine runs no resources, and leads no longer than it has
    /// to
    #[arg(long)]
    witness: bool,
    #[command(flatten)]
    machine: Machine,
}

pub(super) fn join(arguments: &Join) -> Outcome {
    let Join { token, witness, machine } = arguments;
    let Joined { node, cluster, id, voters } = enter(token, *witness, machine)?;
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
    if id.is_some() && voters == 2 {
        output::print(TWO_CONTROLLERS)?;
    }
    Ok(())
}

/// The result of joining a cluster.
pub(in crate::cli) struct Joined {
    node: String,
    cluster: String,
    /// The number of its controller; none if it is a worker.
    id: Option<u64>,
    /// The number of controllers that there are now.
    voters: usize,
}

/// Makes a machine a node of the cluster that gave out the token; a `witness` if that is asked for
/// and it votes.
pub(in crate::cli) fn enter(
    token: &str,
    witness: bool,
    machine: &Machine,
) -> Result<Joined, Failure> {
    let token = read_token(token)?;
    let node = machine.node()?;
    machine.ensure_new()?;
    let files = Files::of(&machine.data_dir);
    let joined = runtime(1)?.block_on(join::join(&token, &node, machine.address, &files));
    let joined = joined.map_err(|error: JoinError| Failure::new(error.exit(), error))?;
    let (id, cluster) = (joined.id, joined.cluster);
    if let Some(id) = id {
        claim_new(&machine.data_dir, &cluster, &node, id).map_err(identity)?;
    }
    warn_of_pauses(Platform::detect(), &joined.timers);
    let voters = joined.controllers.len();
    let is_witness = witness && id.is_some();
    machine.configure(&cluster, &node, joined.controllers, joined.timers, is_witness, None)?;
    Ok(Joined { node, cluster, id, voters })
}

/// Tells the operator if the cluster, founded elsewhere, takes this machine for lost during pauses that are usual for it.
fn warn_of_pauses(platform: Platform, timers: &Timers) {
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
    witness: lockstep cluster join TOKEN --witness\n\
    What is missing is in:  lockstep status\n";

fn read_token(text: &str) -> Result<Token, Failure> {
    let mut line = String::new();
    let text = if text == "-" {
        let read = std::io::stdin().read_line(&mut line);
        read.map_err(|error| Failure::new(Exit::NoInput, error))?;
        &line
    } else {
        text
    };
    text.parse().map_err(|error| Failure::new(Exit::Usage, error))
}

/// Renew this controller's certificate now; it is renewed by itself when a third of its life is
/// left
///
/// The daemon shows the new one within a minute.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster renew")]
pub(super) struct Renew {
    #[command(flatten)]
    file: ConfigFile,
}

pub(super) fn renew(arguments: &Renew) -> Outcome {
    let config = arguments.file.read()?;
    let files = Files::of_config(&config);
    files.authority(&config.cluster).map_err(security)?;
    let Some(me) = config.controller() else {
        let message = format!("node '{}' has no controller", config.node);
        return Err(Failure::new(Exit::Config, message));
    };
    let now = Clock::start().unix_s();
    let renewed = renewal::renew(&files, &config.cluster, &config.node, me.id, now);
    let days = (renewed.map_err(security)? - now) / (24 * 3_600);
    output::print(&format!("the certificate is good for {days} days\n"))
}

/// Whether the machine whose data folder this is belongs to a cluster.
pub(super) fn is_node(data_dir: &Path) -> bool {
    Files::of(data_dir).ensure_new().is_err()
}
