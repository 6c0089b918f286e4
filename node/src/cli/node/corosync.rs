//! Makes this machine a member of the cluster that its `corosync.conf` describes, before its controller starts.
//!
//! pcs, crmsh and Ansible roles write that file and start Corosync and Pacemaker, which are Lockstep here. They also throw a
//! cluster away by deleting the files: a new secret without Pacemaker's configuration is a new cluster.

mod settings;

use std::fs;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_consensus::durable::{self, Access};

use super::super::cluster::machine::{self, Machine};
use super::super::tools::{cib_schema, empty_cib};
use super::super::{ConfigFile, Failure, Outcome, address, runtime};
use crate::base::exit::Exit;
use crate::host::config::{ControllerAddress, Timers};
use crate::host::founding::admission::{Answer, Past, Step, next_step};
use crate::host::founding::ask::{AskError, Question, ask_all};
use crate::host::founding::members::{FirstMember, FirstMembers};
use crate::host::founding::origin::{
    self, CIB, Description, Origin, host_name, is_own, source_towards,
};
use crate::host::security::files::Files;
use crate::server::daemon::copies::{self, TOOLS_FOLDER, is_link_to_lockstep};

/// Pause between two attempts.
const AGAIN: Duration = Duration::from_secs(1);
/// The folder in which the cluster's first configuration is kept for the leader.
const FIRST_CIB: &str = "first-cib.xml";

/// Whether a `corosync.conf` describes a cluster. The one that Lockstep keeps for programs does not.
fn describes(conf: &Path) -> bool {
    fs::read_to_string(conf).is_ok_and(|text| !copies::is_kept(&text))
}

/// Makes this machine a member if a `corosync.conf` says so and it is none. Waits as long as the others have no quorum.
pub(super) fn ensure_member(file: &ConfigFile, conf: &Path) -> Outcome {
    enrol(file, conf)?;
    settings::follow(&file.config, conf);
    Ok(())
}

fn enrol(file: &ConfigFile, conf: &Path) -> Outcome {
    let path = &file.config;
    let failed = |error| Failure::new(Exit::CannotCreate, error);
    let origin = Origin::read(path).map_err(|error| {
        Failure::new(Exit::Config, format!("{}: {error}", origin::path(path).display()))
    })?;
    let is_configured = path.exists();
    if !describes(conf) {
        if origin.is_some() {
            tracing::warn!(path = %conf.display(), "this file is gone: the cluster goes on as it was");
        }
        return Ok(());
    }
    let corosync = Path::new(TOOLS_FOLDER).join("corosync");
    if !is_configured && corosync.exists() && !is_link_to_lockstep(&corosync) {
        let message = "Corosync is installed on this machine. `lockstep migrate` takes over its cluster while services run";
        return Err(Failure::new(Exit::Config, message));
    }
    let mut past = Past::New;
    match origin {
        None if is_configured => return Ok(()),
        Some(origin) if is_configured => {
            let config = file.read()?;
            if was_thrown_away(&origin, conf)? {
                tracing::warn!(
                    "corosync.conf describes a new cluster: the data of the former one is set aside"
                );
                set_aside(&[path, &config.data_dir, &origin::path(path)]).map_err(failed)?;
            } else if Files::of_config(&config).ensure_new().is_ok() {
                tracing::warn!("the data of this machine is lost: it joins its cluster again");
                prepare_to_rejoin(origin, path, &config.data_dir).map_err(failed)?;
                past = Past::Member;
            } else {
                return Ok(());
            }
        }
        // An earlier process has ended while it waited.
        Some(origin) if origin.past() != Past::New && !was_thrown_away(&origin, conf)? => {
            past = origin.past()
        }
        _ => {}
    }
    become_member(file, conf, past)
}

/// Makes a former member a member again, if its `corosync.conf` still lists it. Returns whether it is one.
pub(super) fn rejoin(file: &ConfigFile, conf: &Path) -> Result<bool, Failure> {
    let Some(origin) = Origin::read(&file.config).ok().flatten().filter(|_| describes(conf)) else {
        return Ok(false);
    };
    let data_dir = end_executor(file)?;
    prepare_to_rejoin(origin, &file.config, &data_dir)
        .map_err(|error| Failure::new(Exit::CannotCreate, error))?;
    become_member(file, conf, Past::Member)?;
    Ok(true)
}

/// Gives up a group that will never begin, and continues like a new machine. Returns whether it is a member then.
pub(super) fn start_over(file: &ConfigFile, conf: &Path) -> Result<bool, Failure> {
    if !describes(conf) {
        return Ok(false);
    }
    let data_dir = end_executor(file)?;
    set_aside(&[&file.config, &data_dir])
        .map_err(|error| Failure::new(Exit::CannotCreate, error))?;
    become_member(file, conf, Past::New)?;
    Ok(true)
}

/// Ends this machine's executor, and returns the data folder. Services keep running, and the next executor finds them.
fn end_executor(file: &ConfigFile) -> Result<PathBuf, Failure> {
    let config = file.read()?;
    if let Some(executor) = crate::base::lock::holder(&config.executor_dir()) {
        executor.kill();
    }
    Ok(config.data_dir)
}

/// Whether the former cluster was thrown away. `pcs cluster destroy` and `crm cluster init` delete Pacemaker's
/// configuration; a new secret alone does not end a cluster.
fn was_thrown_away(origin: &Origin, conf: &Path) -> Result<bool, Failure> {
    if Path::new(CIB).exists() {
        return Ok(false);
    }
    let now = Description::read(conf).map_err(|error| Failure::new(Exit::Config, error))?;
    Ok(now.secret.fingerprint() != origin.secret)
}

/// Ends a membership, and records that this machine must not found the cluster again, even after a restart.
fn prepare_to_rejoin(mut origin: Origin, config: &Path, data_dir: &Path) -> std::io::Result<()> {
    origin.first = None;
    origin.was_member = true;
    origin.write(config)?;
    set_aside(&[config, data_dir])
}

/// Renames what makes this machine a member. Nothing is deleted.
fn set_aside(paths: &[&Path]) -> std::io::Result<()> {
    for path in paths {
        match fs::rename(path, free_name(path)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// The first of `PATH.old`, `PATH.old2` and so on that does not exist.
fn free_name(path: &Path) -> PathBuf {
    let names = (1..).map(|number: u32| {
        let mut name = path.as_os_str().to_owned();
        name.push(if number == 1 { ".old".to_owned() } else { format!(".old{number}") });
        PathBuf::from(name)
    });
    let mut free = names.skip_while(|name| name.symlink_metadata().is_ok());
    free.next().unwrap_or_else(|| unreachable!("there are always further numbers"))
}

fn become_member(file: &ConfigFile, conf: &Path, past: Past) -> Outcome {
    let mut told = String::new();
    loop {
        match attempt(file, conf, past)? {
            None => return Ok(()),
            // The same reason is logged once.
            Some(reason) if reason != told => {
                tracing::warn!("this machine is not a member yet: {reason}");
                told = reason;
            }
            Some(_) => {}
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "no event says that another machine is ready"
        )]
        std::thread::sleep(AGAIN);
    }
}

/// Tries to become a member. Returns what it has to wait for.
fn attempt(file: &ConfigFile, conf: &Path, past: Past) -> Result<Option<String>, Failure> {
    let wrong = |error: String| Failure::new(Exit::Config, error);
    let described = Description::read(conf).map_err(wrong)?;
    let members = &described.members;
    let me = own(members).map_err(|error| wrong(format!("{}: {error}", conf.display())))?;
    let others = members.nodes.iter().filter(|node| node.id != me.id);
    let others = match others.map(|node| address::of_cluster(&node.address)).collect() {
        Ok(others) => others,
        Err(error) => return Ok(Some(error)),
    };
    let others: Vec<SocketAddr> = others;
    let question = Question::new(&members.cluster, &me.node, past);
    let answers = runtime(1)?.block_on(ask_all(&others, &described.secret, &question));
    let mut said: Vec<Answer> = Vec::new();
    for (from, answer) in answers {
        match answer {
            Ok(answer) => said.push(answer),
            // A cluster may exist there, which this machine must not found a second time.
            Err(error @ (AskError::OtherSecret | AskError::Malformed(_))) => {
                said.push(Answer::Wait { reason: format!("{from}: {error}") });
            }
            Err(AskError::Unreachable(error)) => {
                tracing::debug!(%from, %error, "no member answers")
            }
        }
    }
    let origin = |first| Origin::new(conf, described.secret.fingerprint(), first);
    let record = |origin: Origin| {
        machine::make_folder(&file.config).and_then(|()| origin.write(&file.config)).map_err(
            |error| Failure::new(Exit::CannotCreate, format!("{}: {error}", file.config.display())),
        )
    };
    let machine = |address| Machine::of(file, me.node.clone(), address);
    match next_step(&me.node, members, past, &said) {
        Step::Wait(reason) => Ok(Some(reason)),
        Step::Join(token) => {
            let mut origin = origin(None);
            origin.was_member = past == Past::Member;
            record(origin)?;
            let machine = machine(own_address(me, &others)?);
            discard_attempt(machine.data_dir())?;
            match machine::enter(&token, false, &machine) {
                Ok(_) => {
                    tracing::info!(
                        node = me.node,
                        cluster = members.cluster,
                        "joined the cluster of corosync.conf"
                    );
                    Ok(None)
                }
                // Another machine may join at the same time, or the quorum be lost.
                Err(Failure { message, .. }) => Ok(Some(message)),
            }
        }
        Step::Found(first) => {
            let mut controllers = Vec::new();
            for FirstMember { id, node, address: host } in &first.nodes {
                let address = if *node == me.node {
                    own_address(me, &others)?
                } else {
                    match address::of_cluster(host) {
                        Ok(address) => address,
                        Err(error) => return Ok(Some(error)),
                    }
                };
                controllers.push(ControllerAddress { id: *id, node: node.clone(), address });
            }
            let machine = machine(own_address(me, &others)?);
            discard_attempt(machine.data_dir())?;
            let authority = described.secret.authority(&first);
            let authority = authority.map_err(|error| Failure::new(Exit::Config, error))?;
            let first_cib = write_first_cib(machine.data_dir(), &first)?;
            record(origin(Some(first.clone())))?;
            let timers = Timers::with_node_lost_ms(described.conf.token_ms);
            machine::found_with(
                &machine,
                &first.cluster,
                &authority,
                controllers,
                timers,
                Some(first_cib),
            )?;
            tracing::info!(
                node = me.node,
                cluster = first.cluster,
                "a first member of the cluster of corosync.conf"
            );
            Ok(None)
        }
    }
}

/// Removes what an attempt has left that did not come as far as the configuration file. Other data is set aside.
fn discard_attempt(data_dir: &Path) -> Outcome {
    let is_empty = fs::read_dir(data_dir).map_or(true, |mut entries| entries.next().is_none());
    if is_empty {
        return Ok(());
    }
    fs::rename(data_dir, free_name(data_dir)).map_err(|error| {
        Failure::new(Exit::CannotCreate, format!("{}: {error}", data_dir.display()))
    })
}

/// This machine in the list: by its host name, or by its address.
fn own(members: &FirstMembers) -> Result<&FirstMember, String> {
    let host = host_name();
    let short = host.split('.').next().unwrap_or_default();
    let by_name = members.named(&host).or_else(|| members.named(short));
    let has_address =
        |node: &&FirstMember| address::of_cluster(&node.address).is_ok_and(|at| is_own(at.ip()));
    by_name.or_else(|| members.nodes.iter().find(has_address)).ok_or_else(|| {
        let names: Vec<&str> = members.nodes.iter().map(|node| node.node.as_str()).collect();
        format!("it lists {}, but not this machine, '{host}'", names.join(", "))
    })
}

/// The address at which the others reach this machine. Its own name often resolves to a loopback address.
fn own_address(me: &FirstMember, others: &[SocketAddr]) -> Result<SocketAddr, Failure> {
    let resolved = address::of_cluster(&me.address);
    let source = || {
        let other = others.first()?;
        Some(SocketAddr::new(source_towards(other.ip()).ok()?, other.port()))
    };
    match resolved {
        Ok(address) => Ok(address),
        Err(error) => source().ok_or_else(|| Failure::new(Exit::Config, error)),
    }
}

/// Writes the configuration with which the cluster begins: the one that Pacemaker has left here, or an empty one with the
/// ids that Corosync has for the nodes.
fn write_first_cib(data_dir: &Path, first: &FirstMembers) -> Result<PathBuf, Failure> {
    let path = data_dir.join(FIRST_CIB);
    let failed = |error| Failure::new(Exit::CannotCreate, format!("{}: {error}", path.display()));
    let text = fs::read(CIB).unwrap_or_else(|_| {
        let schema = cib_schema().map(|schema| schema.name()).unwrap_or_default();
        let mut cib = empty_cib(&schema);
        let nodes = lockstep_engine::places::section_or_new(&mut cib, &["configuration", "nodes"]);
        for FirstMember { id, node, .. } in &first.nodes {
            let element = cib.append(nodes, "node");
            cib.set_attr(element, "id", &id.to_string());
            cib.set_attr(element, "uname", node);
        }
        cib.to_xml().into_bytes()
    });
    fs::create_dir_all(data_dir).map_err(failed)?;
    durable::replace(&path, &text, Access::Private).map_err(failed)?;
    Ok(path)
}
