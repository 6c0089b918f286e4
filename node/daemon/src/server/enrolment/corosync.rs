//! Makes this machine a member of the cluster that its `corosync.conf` describes, before its controller starts.
//!
//! pcs, crmsh and Ansible roles write that file and start Corosync and Pacemaker, which are Lockstep here. They also throw a
//! cluster away by deleting the files: another secret, name or UUID without Pacemaker's configuration is a new cluster.

use std::fs;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::clock::Clock;

use super::{EnrolError, Machine, addresses, block_on, data_owner};
use crate::host::config::{Config, ControllerAddress, Timers};
use crate::host::founding::admission::{Answer, Past, Step, next_step};
use crate::host::founding::ask::{AskError, Question, ask_all};
use crate::host::founding::cib_file::CibFile;
use crate::host::founding::described::Described;
use crate::host::founding::members::{FirstMember, FirstMembers};
use crate::host::founding::offers::{Offer, OfferedFile, Source};
use crate::host::founding::origin::{self, CIB, Origin};
use crate::host::security::files::Files;
use crate::host::settings::syntax;
use crate::server::daemon::copies::{self, TOOLS_FOLDER, is_link_to_lockstep};

/// Pause between two attempts to become a member.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Whether a `corosync.conf` describes a cluster. The one that Lockstep keeps for programs does not.
pub(super) fn describes(conf: &Path) -> bool {
    syntax::read(conf).is_ok_and(|text| !copies::is_kept(&text))
}

/// Makes this machine a member if a `corosync.conf` says so and it is none. Waits as long as the others have no quorum.
pub fn ensure_member(path: &Path, conf: &Path) -> Result<(), EnrolError> {
    enrol(path, conf)?;
    data_owner::check(path)?;
    addresses::follow(path, conf);
    check_restored_cib(path)
}

/// Refuses to start with a restored `cib.xml` that cannot be used: the cluster would run what the operator wanted to undo.
fn check_restored_cib(path: &Path) -> Result<(), EnrolError> {
    let is_kept = origin::path(path).exists() || copies::are_kept();
    let Some(config) = Config::read(path).ok().filter(|_| is_kept) else { return Ok(()) };
    let file = CibFile::new(Path::new(CIB), &config.data_dir);
    match file.find(Clock::start().local()).offer() {
        Offer::File(OfferedFile { source: Source::Restored, refusal: Some(refusal), .. }) => {
            Err(EnrolError::Restored { path: file.path, refusal })
        }
        _ => Ok(()),
    }
}

fn enrol(path: &Path, conf: &Path) -> Result<(), EnrolError> {
    let origin = Origin::read(path).map_err(|error| {
        EnrolError::Description(format!("{}: {error}", origin::path(path).display()))
    })?;
    let is_configured = path.exists();
    if !describes(conf) {
        if origin.is_some() {
            if !conf.exists() && !Path::new(CIB).exists() {
                return Err(EnrolError::Destroyed {
                    conf: conf.to_owned(),
                    record: origin::path(path),
                });
            }
            tracing::warn!(path = %conf.display(), "this file is gone: the cluster goes on as it was");
        }
        return Ok(());
    }
    let corosync = Path::new(TOOLS_FOLDER).join("corosync");
    if !is_configured && corosync.exists() && !is_link_to_lockstep(&corosync) {
        return Err(EnrolError::CorosyncInstalled);
    }
    let mut past = Past::New;
    match origin {
        None if is_configured => return Ok(()),
        Some(origin) if is_configured => {
            let config = Config::read(path)?;
            if was_thrown_away(&origin, conf)? {
                tracing::warn!(
                    "corosync.conf describes a new cluster: the data of the former one is set aside"
                );
                end_executor(path)?;
                set_aside(&[path, &config.data_dir, &origin::path(path)])?;
            } else if Files::of_config(&config).ensure_new().is_ok() {
                tracing::warn!("the data of this machine is lost: it joins its cluster again");
                prepare_to_rejoin(origin, path, &config.data_dir)?;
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
    become_member(path, conf, past)
}

/// Makes a former member a member again, if its `corosync.conf` still lists it. Returns whether it is one.
pub fn rejoin(path: &Path, conf: &Path) -> Result<bool, EnrolError> {
    let Some(origin) = Origin::read(path).ok().flatten().filter(|_| describes(conf)) else {
        return Ok(false);
    };
    let data_dir = end_executor(path)?;
    prepare_to_rejoin(origin, path, &data_dir)?;
    become_member(path, conf, Past::Member)?;
    Ok(true)
}

/// Gives up a group that will never begin, and continues like a new machine. Returns whether it is a member then.
pub fn start_over(path: &Path, conf: &Path) -> Result<bool, EnrolError> {
    if !describes(conf) {
        return Ok(false);
    }
    let data_dir = end_executor(path)?;
    set_aside(&[path, &data_dir])?;
    become_member(path, conf, Past::New)?;
    Ok(true)
}

/// Ends this machine's executor, and returns the data folder. Services keep running, and the next executor finds them.
fn end_executor(path: &Path) -> Result<PathBuf, EnrolError> {
    let config = Config::read(path)?;
    if let Some(executor) = lockstep_base::lock::holder(&config.executor_dir()) {
        executor.kill();
    }
    Ok(config.data_dir)
}

/// Whether the former cluster was thrown away. `pcs cluster destroy` and `crm cluster init` delete Pacemaker's
/// configuration; a new secret or name alone does not end a cluster.
fn was_thrown_away(origin: &Origin, conf: &Path) -> Result<bool, EnrolError> {
    if Path::new(CIB).exists() {
        return Ok(false);
    }
    let now = Described::read_quickly(conf).map_err(EnrolError::Description)?;
    Ok(origin.differs_from(&now))
}

/// Ends a membership, and records that this machine must not found the cluster again, even after a restart.
fn prepare_to_rejoin(mut origin: Origin, config: &Path, data_dir: &Path) -> Result<(), EnrolError> {
    origin.first = None;
    origin.was_member = true;
    origin.write(config).map_err(EnrolError::writing(&origin::path(config)))?;
    set_aside(&[config, data_dir])
}

/// Renames what makes this machine a member. Nothing is deleted.
fn set_aside(paths: &[&Path]) -> Result<(), EnrolError> {
    for path in paths {
        let renamed = fs::rename(path, free_name(path)).or_else(|error| match error.kind() {
            ErrorKind::ResourceBusy => set_content_aside(path),
            _ => Err(error),
        });
        match renamed {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(EnrolError::writing(path)(error));
            }
            _ => {}
        }
    }
    Ok(())
}

/// A mount point cannot be renamed. Its content moves into a folder in it.
fn set_content_aside(folder: &Path) -> std::io::Result<()> {
    let aside = free_name(&folder.join("content"));
    for entry in fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()? {
        let name = entry.file_name();
        if name != "lost+found" && !name.to_string_lossy().starts_with("content.old") {
            fs::create_dir_all(&aside)?;
            fs::rename(entry.path(), aside.join(name))?;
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

fn become_member(path: &Path, conf: &Path, past: Past) -> Result<(), EnrolError> {
    let mut logged = String::new();
    while let Attempt::Wait(reason) = attempt(path, conf, past)? {
        if reason != logged {
            tracing::warn!("this machine is not a member yet: {reason}");
            logged = reason;
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "no event says that another machine is ready"
        )]
        std::thread::sleep(RETRY_PAUSE);
    }
    Ok(())
}

/// The result of an attempt to become a member.
enum Attempt {
    /// The machine has joined the cluster, or is one of its first members.
    Joined,
    /// The machine must try again, for this reason.
    Wait(String),
}

/// Asks the other machines, and founds or joins the cluster if their answers allow it.
fn attempt(path: &Path, conf: &Path, past: Past) -> Result<Attempt, EnrolError> {
    let described = Described::read(conf).map_err(EnrolError::Description)?;
    let members = &described.members;
    let me = described.own().map_err(EnrolError::Description)?;
    if past == Past::New {
        described.check_own_name(me).map_err(EnrolError::Description)?;
    }
    let others = members.nodes.iter().filter(|node| node.id != me.id);
    let others: Vec<_> = match others.map(|node| described.resolve(&node.address)).collect() {
        Ok(others) => others,
        Err(unresolved) => return Ok(Attempt::Wait(unresolved)),
    };
    let answers = ask(&others, &described, &Question::new(&members.cluster, &me.node, past))?;
    let address = described.own_address(me, &others).map_err(EnrolError::Description)?;
    let machine = Machine::with_config(path, me.node.clone(), address);
    let origin =
        |first| Origin::new(conf, described.secret.fingerprint(), first).labelled(&described);
    match next_step(&me.node, members, past, &answers) {
        Step::Wait(reason) => Ok(Attempt::Wait(reason)),
        Step::Join(token) => {
            let mut origin = origin(None);
            origin.was_member = past == Past::Member;
            join(&machine, &origin, &token)
        }
        Step::Found(first) => found(&machine, &origin(Some(first.clone())), &first, &described),
    }
}

/// The answers of the members at these addresses.
fn ask(
    others: &[SocketAddr],
    described: &Described,
    question: &Question,
) -> Result<Vec<Answer>, EnrolError> {
    let answers = block_on(ask_all(others, &described.secret, question))?;
    let answers = answers.into_iter().filter_map(|(from, answer)| match answer {
        Ok(answer) => Some(answer),
        // A cluster may exist there, which this machine must not found a second time.
        Err(error @ (AskError::OtherSecret | AskError::Malformed(_))) => {
            Some(Answer::Wait { reason: format!("{from}: {error}") })
        }
        Err(AskError::Unreachable(error)) => {
            tracing::debug!(%from, %error, "no member answers");
            None
        }
    });
    Ok(answers.collect())
}

fn join(machine: &Machine, origin: &Origin, token: &str) -> Result<Attempt, EnrolError> {
    record(machine, origin)?;
    discard_attempt(&machine.data_dir)?;
    match machine.join(token, false) {
        Ok(enrolled) => {
            // A former member wrote its `cib.xml` itself.
            if !origin.was_member {
                offer_cib(machine, Source::Newcomer)?;
            }
            let (node, cluster) = (&machine.node, enrolled.cluster);
            tracing::info!(node, cluster, "joined the cluster of corosync.conf");
            Ok(Attempt::Joined)
        }
        // Another machine may join at the same time, or the quorum be lost.
        Err(error) => Ok(Attempt::Wait(error.to_string())),
    }
}

fn found(
    machine: &Machine,
    origin: &Origin,
    first: &FirstMembers,
    described: &Described,
) -> Result<Attempt, EnrolError> {
    let controller = |FirstMember { id, node, address: host }: &FirstMember| {
        let is_me = *node == machine.node;
        let address = if is_me { machine.address } else { described.resolve(host)? };
        Ok(ControllerAddress { id: *id, node: node.clone(), address })
    };
    let controllers = match first.nodes.iter().map(controller).collect() {
        Ok(controllers) => controllers,
        Err(unresolved) => return Ok(Attempt::Wait(unresolved)),
    };
    discard_attempt(&machine.data_dir)?;
    let authority = described.secret.authority(first);
    let authority = authority.map_err(|error| EnrolError::Description(error.to_string()))?;
    offer_cib(machine, Source::Founder)?;
    record(machine, origin)?;
    let timers = Timers::with_node_lost_ms(described.parsed.node_lost_ms());
    machine.found_with(&first.cluster, &authority, controllers, timers)?;
    let (node, cluster) = (&machine.node, &first.cluster);
    tracing::info!(node, cluster, "a first member of the cluster of corosync.conf");
    Ok(Attempt::Joined)
}

/// Has the controller offer the `cib.xml` that it finds at its first start.
fn offer_cib(machine: &Machine, source: Source) -> Result<(), EnrolError> {
    let file = CibFile::new(Path::new(CIB), &machine.data_dir);
    file.begin(source).map_err(EnrolError::writing(&machine.data_dir))
}

fn record(machine: &Machine, origin: &Origin) -> Result<(), EnrolError> {
    let written = machine.ensure_writable().and_then(|()| origin.write(&machine.config));
    written.map_err(EnrolError::writing(&machine.config))
}

/// Sets aside what an attempt has left that did not come as far as the configuration file.
fn discard_attempt(data_dir: &Path) -> Result<(), EnrolError> {
    let is_empty = fs::read_dir(data_dir).map_or(true, |mut entries| entries.next().is_none());
    if is_empty { Ok(()) } else { set_aside(&[data_dir]) }
}
