//! `lockstep report`: collects logs and configuration into one archive for support.

mod archive;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_consensus::tls::Credentials;
use lockstep_daemon::analysis::redact::SECRET_NOTE;
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::api::types::MembersAnswer;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::security::files::Files;
use lockstep_daemon::server::report::wire::{Missing, fetch};
use lockstep_daemon::server::report::{Left, NOTES, Part, SHARED, Scope, gather};
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::process::runtime;
use archive::Archive;

/// Collect logs and configuration into one archive for support
///
/// Leaves out passwords, keys and tokens. If this machine's controller is down, the report has what
/// is on its disk.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep report                      write a file named after the cluster and the time\n  \
    lockstep report /tmp/problem.tar.gz  write this file")]
pub(crate) struct Args {
    /// File to write, or the folder for it; by default the current folder
    file: Option<PathBuf>,
    #[command(flatten)]
    config: ConfigFile,
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    write(&arguments.config, arguments.file.as_deref())
}

/// Writes a report, and prints which nodes are in it.
pub(crate) fn write(config: &ConfigFile, file: Option<&Path>) -> Outcome {
    let config = config.read()?;
    let now_us = Clock::start().unix_us();
    let stamp = clock::formatted(now_us, "%Y%m%d-%H%M%S").unwrap_or_default();
    let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
    let cluster: String = config.cluster.chars().map(plain).collect();
    let name = format!("lockstep-report-{cluster}-{stamp}");
    let path = match file {
        Some(path) if path.is_dir() => path.join(format!("{name}.tar.gz")),
        Some(path) => path.to_owned(),
        None => PathBuf::from(format!("{name}.tar.gz")),
    };
    let credentials = match Files::of_config(&config).credentials() {
        Ok(credentials) => Ok(credentials),
        Err(error) if error.exit() == Exit::NoPermission => {
            let message = format!("{error}\nOnly root can write a report: use sudo");
            return Err(Failure::new(Exit::NoPermission, message));
        }
        Err(error) => Err(error.to_string()),
    };
    let runtime = runtime(2)?;
    let archive = Archive::create(&path, &name, runtime.handle())?;
    let mut report = Report {
        config,
        credentials,
        runtime,
        archive,
        nodes: BTreeMap::new(),
        learnt: Learnt::default(),
        has_shared: false,
    };
    report.fill().map_err(|error| archive::failed(&path, &error))?;
    let when = clock::formatted(now_us, "%Y-%m-%d %H:%M:%S %z").unwrap_or_default();
    let node = &report.config.node;
    let summary = report.summary();
    let about = format!(
        "Report about the cluster {}, made on {node} at {when}.\n\n{summary}\n{CONTENTS}",
        report.config.cluster
    );
    let readme = report.archive.add("README.txt", about.as_bytes());
    let finished = readme.and_then(|()| report.archive.finish());
    let bytes = finished.map_err(|error| archive::failed(&path, &error))?;
    output::print(&format!("{summary}wrote {} ({} KiB)\n", path.display(), bytes.div_ceil(1024)))
}

const CONTENTS: &str = "\
cluster/cib.xml            configuration and status
cluster/history.json       past plans
cluster/history/17.xml     the input of plan 17, for `lockstep simulate -x`
cluster/members.json       the controllers
NODE/machine.txt           versions, load, free space
NODE/status.json           the cluster as this node's controller sees it, with all problems
NODE/failures.json         failed actions, with their agents' messages
NODE/events.json           events
NODE/controller.log        the controller's log; executor.log: the executor's
NODE/lockstep.toml         the node's configuration file

Passwords, keys and tokens are replaced by \"(taken out)\". In a plan made from these files, a resource that has one
looks as if its parameters had changed.
";

/// What a node contributed.
#[derive(Debug, Default)]
struct Told {
    files: usize,
    notes: Vec<String>,
    missing: Option<String>,
}

/// What the collected parts reveal about the rest.
#[derive(Debug, Default)]
struct Learnt {
    /// All nodes, also those without a controller.
    nodes: BTreeSet<String>,
    /// Parameters whose values were removed.
    secrets: BTreeSet<String>,
}

struct Report {
    config: Config,
    /// This node's credentials, or the reason why there are none.
    credentials: Result<Credentials, String>,
    runtime: Runtime,
    archive: Archive,
    nodes: BTreeMap<String, Told>,
    learnt: Learnt,
    /// Whether the part that all controllers share is already included.
    has_shared: bool,
}

impl Report {
    fn fill(&mut self) -> std::io::Result<()> {
        let client = Client::new(self.config.api);
        let members = self.runtime.block_on(client.members());
        let members: Result<MembersAnswer, ClientError> = match self.config.controller() {
            Some(_) => members,
            // Another node's controller may listen there.
            None => Err(ClientError::Unreachable {
                address: self.config.api.into(),
                error: std::io::ErrorKind::NotFound.into(),
            }),
        };
        match members {
            Ok(members) => {
                self.ask_here(&client)?;
                self.ask_others(addresses(&members))
            }
            // Other controllers are more up to date than this one's disk.
            Err(error) => {
                let configured = self.config.controllers.iter();
                let configured = configured.map(|one| (one.node.clone(), one.address));
                self.ask_others(configured.collect())?;
                self.look_here(&error)
            }
        }
    }

    fn scope(&self) -> Scope {
        if self.has_shared { Scope::Machine } else { Scope::All }
    }

    fn ask_here(&mut self, client: &Client) -> std::io::Result<()> {
        let scope = self.scope();
        let Self { config, runtime, archive, nodes, learnt, .. } = self;
        let ask = |path: &str| {
            let answer = runtime.block_on(client.get_text(path));
            answer.map_err(|error| error.to_string())
        };
        let told = nodes.entry(config.node.clone()).or_default();
        let mut take = |part| put(archive, &config.node, told, learnt, part);
        gather(config, scope, &ask, &mut take)?;
        self.has_shared = true;
        Ok(())
    }

    /// Collects what is available without this node's controller.
    fn look_here(&mut self, error: &ClientError) -> std::io::Result<()> {
        let scope = self.scope();
        let left = match self.config.controller() {
            Some(_) => Left::of(&self.config),
            None => Err("this node has no controller".to_owned()),
        };
        let told = self.nodes.entry(self.config.node.clone()).or_default();
        if self.config.controller().is_some() {
            told.notes.push(error.to_string());
        }
        if let (Ok(left), Scope::All) = (&left, scope) {
            let index = left.index();
            let note =
                format!("configuration and plans come from its disk, up to log index {index}");
            told.notes.push(note);
        }
        let ask = |path: &str| match &left {
            Ok(left) => left.answer(path),
            Err(why) => Err(why.clone()),
        };
        let (archive, learnt) = (&mut self.archive, &mut self.learnt);
        let mut take = |part| put(archive, &self.config.node, told, learnt, part);
        gather(&self.config, scope, &ask, &mut take)?;
        self.has_shared |= left.is_ok();
        Ok(())
    }

    /// Requests the parts of other nodes from their controllers.
    fn ask_others(&mut self, all: BTreeMap<String, SocketAddr>) -> std::io::Result<()> {
        for (node, address) in all {
            if node == self.config.node {
                continue;
            }
            let scope = self.scope();
            let told = self.nodes.entry(node.clone()).or_default();
            let credentials = match (&self.credentials, self.config.controller()) {
                (Ok(credentials), Some(_)) => credentials,
                (Ok(_), None) => {
                    let why = "not asked: run `lockstep report` on a node with a controller";
                    told.missing = Some(why.to_owned());
                    continue;
                }
                (Err(why), _) => {
                    told.missing = Some(why.clone());
                    continue;
                }
            };
            let (archive, learnt) = (&mut self.archive, &mut self.learnt);
            let mut take = |part| put(archive, &node, told, learnt, part);
            let fetched = fetch(credentials, (&node, address), scope, &mut take);
            match self.runtime.block_on(fetched) {
                Ok(()) => self.has_shared = true,
                Err(Missing::There(why)) => told.missing = Some(why),
                Err(Missing::Here(error)) => return Err(error),
            }
        }
        Ok(())
    }

    /// Lists which nodes are included, and which are not.
    fn summary(&self) -> String {
        let mut text = String::new();
        for (node, told) in &self.nodes {
            // Writing to a String does not fail.
            let _ = match &told.missing {
                Some(why) if told.files == 0 => writeln!(text, "{node}: MISSING: {why}"),
                Some(why) => writeln!(text, "{node}: incomplete: {why}"),
                None => writeln!(text, "{node}: {} files", told.files),
            };
            for note in &told.notes {
                let _ = writeln!(text, "  {note}");
            }
        }
        for node in self.learnt.nodes.iter().filter(|node| !self.nodes.contains_key(*node)) {
            let _ = writeln!(
                text,
                "{node}: MISSING: it has no controller; run `lockstep report` there, too"
            );
        }
        if !self.learnt.secrets.is_empty() {
            let secrets: Vec<&str> = self.learnt.secrets.iter().map(String::as_str).collect();
            let _ = writeln!(text, "Removed: the values of {}", secrets.join(", "));
        }
        text
    }
}

/// Adds a node's part to the archive.
fn put(
    archive: &mut Archive,
    node: &str,
    told: &mut Told,
    learnt: &mut Learnt,
    Part { name, bytes }: Part,
) -> std::io::Result<()> {
    if name == NOTES {
        for line in String::from_utf8_lossy(&bytes).lines() {
            match line.strip_prefix(SECRET_NOTE) {
                Some(parameter) => drop(learnt.secrets.insert(parameter.to_owned())),
                None => told.notes.push(line.to_owned()),
            }
        }
        return Ok(());
    }
    if name == "status.json" {
        let status: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let nodes = status["nodes"].as_array().into_iter().flatten();
        let others = &mut learnt.nodes;
        others.extend(nodes.filter_map(|node| Some(node["name"].as_str()?.to_owned())));
    }
    if name.starts_with(SHARED) {
        archive.add(&name, &bytes)
    } else {
        told.files += 1;
        let plain = |c: char| if c == '/' { '-' } else { c };
        let folder: String = node.chars().map(plain).collect();
        archive.add(&format!("{folder}/{name}"), &bytes)
    }
}

/// Addresses of the controllers, by node.
fn addresses(members: &MembersAnswer) -> BTreeMap<String, SocketAddr> {
    let members = members.members.iter();
    let known = members.filter_map(|one| Some((one.node.clone(), one.address.parse().ok()?)));
    known.collect()
}
