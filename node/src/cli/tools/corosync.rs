//! Corosync's tools that scripts call to list members and to check for a quorum. Lockstep's controllers are the members, and
//! vote.

pub(super) mod keygen;
mod link_status;
pub(super) mod map;
pub(super) mod quorum;
mod reload;

use std::path::{Path, PathBuf};

use clap::Parser;
use lockstep_base::bounded;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{LinksAnswer, MemberText, QuorumAnswer};
use lockstep_daemon::host::founding::QDEVICE;
use lockstep_daemon::host::founding::conf::Parsed;
use lockstep_daemon::host::founding::origin::Origin;
use lockstep_daemon::server::daemon::copies::{self, Voter};
use lockstep_model::cluster::status;

use super::call::{About, caller_has};
use super::place::Place;
use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// The version of Corosync that programs are told.
const VERSION: &str = "3.1.10";

/// The controllers, as Corosync would know them.
pub(super) struct Membership {
    cluster: String,
    members: Vec<Member>,
    /// The witness on a quorum device, which votes but is not a node.
    device: Option<Member>,
    /// Whether there are two nodes and no device, as with `two_node: 1`.
    is_pair: bool,
    network: LinksAnswer,
    own: String,
    leader: Option<String>,
    term: u64,
}

struct Member {
    voter: Voter,
    is_here: bool,
}

impl Membership {
    pub(super) fn ask(live: &Live) -> Result<Self, Failure> {
        let answer = live.members()?;
        let present = live.status()?;
        let cib = live.cib()?;
        let is_pair =
            answer.members.len() == 2 && answer.members.iter().all(|member| member.node != QDEVICE);
        let votes = |member: &MemberText| member.role != "learner";
        // One of two controllers has no vote while it is away, but is still expected.
        let controllers = answer.members.into_iter().filter(|member| is_pair || votes(member));
        let members = controllers.map(|member| {
            let id = status::node_id(&cib, &member.node).unwrap_or_else(|| member.id.to_string());
            let is_here =
                member.connected.is_none_or(|is_connected| is_connected && votes(&member));
            Member { voter: Voter::new(id, member.node, &member.address), is_here }
        });
        let (mut devices, members): (Vec<_>, _) =
            members.partition(|member| member.voter.name == QDEVICE);
        Ok(Self {
            cluster: present.cluster,
            members,
            device: devices.pop(),
            is_pair,
            network: live.ask(Client::links).unwrap_or_default(),
            own: present.controller.node,
            leader: present.controller.leader_node,
            term: answer.term,
        })
    }

    /// `corosync.conf` as it is now.
    pub(super) fn configuration(&self) -> String {
        let voters: Vec<Voter> = self.members.iter().map(|member| member.voter.clone()).collect();
        copies::corosync_conf(&self.cluster, &voters)
    }

    /// The votes of all nodes and of the device.
    fn expected_votes(&self) -> usize {
        self.members.len() + usize::from(self.device.is_some())
    }

    /// Whether this is one machine of a pair that cannot continue without the other, as under `wait_for_all`.
    fn waits_for_all(&self) -> bool {
        self.is_pair && self.leader.is_none() && self.members.iter().any(|member| !member.is_here)
    }

    fn present(&self) -> impl Iterator<Item = &Voter> {
        let present = self.members.iter().filter(|member| member.is_here);
        present.map(|member| &member.voter)
    }

    fn named(&self, name: &str) -> Option<&Voter> {
        let mut voters = self.members.iter().map(|member| &member.voter);
        voters.find(|voter| voter.name == name)
    }
}

/// Whether Corosync would say that this machine has a quorum.
pub(super) fn is_quorate(live: &Live) -> Result<bool, Failure> {
    match live.ask(Client::quorum) {
        Ok(QuorumAnswer { quorate }) => Ok(quorate),
        // ACLs may forbid this request.
        Err(_) => Ok(live.brief_status()?.controller.leader.is_some()),
    }
}

/// Displays the status of the links between members
#[derive(Debug, Parser)]
#[command(name = "corosync-cfgtool", version, disable_version_flag = true)]
pub(super) struct Links {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    about: About,
    /// Status of this node's links
    #[arg(short)]
    status: bool,
    /// The nodes that this one reaches
    #[arg(short)]
    nodes: bool,
    /// With -s: one character for each node
    #[arg(short)]
    brief: bool,
    /// The addresses of a node
    #[arg(short, value_name = "NODEID")]
    addresses: Option<String>,
    /// Open logs again (ignored)
    #[arg(short = 'L')]
    logs: bool,
    /// Have all nodes read their configuration again
    #[arg(short = 'R')]
    reload: bool,
    /// Have a node leave
    #[arg(short = 'H')]
    shutdown: bool,
}

pub(super) fn links(arguments: &Links) -> Outcome {
    let path = ConfigFile::default().config;
    let is_described = Origin::read(&path).is_ok_and(|origin| origin.is_some());
    if arguments.reload && is_described && !copies::are_kept() {
        return reload::apply(&arguments.place.cluster()?, Path::new(copies::COROSYNC));
    }
    if arguments.reload && copies::are_kept() {
        let in_force = Membership::ask(&arguments.place.cluster()?)?.configuration();
        let written = std::fs::read_to_string(copies::COROSYNC).unwrap_or_default();
        return compare(&written, &in_force);
    }
    if arguments.reload || arguments.shutdown {
        return refuse(
            "corosync.conf is not read: `lockstep cluster` and `lockstep node` change the members",
        );
    }
    let membership = Membership::ask(&arguments.place.cluster()?)?;
    output::print(&match &arguments.addresses {
        Some(id) => link_status::addresses(&membership, id).ok_or_else(|| {
            Failure::new(Exit::Error, "The nodeid was not valid, try a positive number")
        })?,
        None if arguments.nodes => link_status::by_node(&membership),
        None => link_status::by_link(&membership, arguments.brief),
    })
}

/// Answers a request to read `corosync.conf` again. A file as Lockstep has written it is in force already; an edited
/// one never will be.
fn compare(written: &str, in_force: &str) -> Outcome {
    if written == in_force {
        return output::print("Reloading corosync.conf...\nDone\n");
    }
    refuse(
        "changes in corosync.conf have no effect. For `token`, set timers.node_lost_ms in lockstep.toml on every \
         controller; `lockstep cluster` changes the members",
    )
}

/// Corosync itself, of which only questions are answered
#[derive(Debug, Parser)]
#[command(name = "corosync", disable_version_flag = true)]
pub(super) struct Daemon {
    /// Display version and SVN revision of Corosync and exit
    #[arg(short)]
    version: bool,
    /// Test configuration and exit
    #[arg(short)]
    test: bool,
    /// The configuration to test
    #[arg(short, value_name = "FILE", default_value = copies::COROSYNC)]
    conf: PathBuf,
    /// Run in foreground
    #[arg(short)]
    foreground: bool,
}

pub(super) fn daemon(arguments: &Daemon) -> Outcome {
    if arguments.version {
        return output::print(&format!("Corosync Cluster Engine, version '{VERSION}'\n"));
    }
    if !arguments.test {
        return refuse("`systemctl start lockstep` starts it");
    }
    let wrong =
        |why: String| Failure::new(Exit::Config, format!("{}: {why}", arguments.conf.display()));
    let text = bounded::text(&arguments.conf).map_err(|error| wrong(error.to_string()))?;
    Parsed::new(&text).map(drop).map_err(|error| wrong(error.to_string()))
}

/// Whether the caller is `pcs quorum unblock`.
///
/// That command first confirms that the missing nodes are down, and gives up if this fails. Only its next step says that
/// the cluster shall continue without what they decided last ([`map`]). pcs makes the same call for `stonith confirm`, which
/// must not take that risk, so only its command line tells the two apart.
pub(super) fn is_called_to_unblock() -> bool {
    caller_has(&["quorum", "unblock"])
}

fn refuse(instead: &str) -> Outcome {
    let message = format!("Lockstep needs no Corosync: {instead}");
    Err(Failure::new(Exit::Unimplemented, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_file_is_tested() {
        let folder = tempfile::tempdir().expect("a folder");
        let conf = folder.path().join("edited.conf");
        let test = |text: &str| {
            std::fs::write(&conf, text).expect("a file");
            daemon(&Daemon { version: false, test: true, conf: conf.clone(), foreground: false })
        };
        let voters = [Voter::new("1".into(), "n1".into(), "10.0.0.1:4748")];
        assert!(test(&copies::corosync_conf("web", &voters)).is_ok());
        let refused = test("totem {\n").expect_err("the section does not end");
        assert!(refused.message.contains("edited.conf: line "), "{}", refused.message);
    }

    #[test]
    fn an_edited_file_is_not_said_to_be_in_force() {
        let voters = [Voter::new("1".into(), "n1".into(), "10.0.0.1:4748")];
        let in_force = copies::corosync_conf("web", &voters);
        assert!(compare(&in_force, &in_force).is_ok());
        let edited = in_force.replace("version: 2", "version: 2\n    token: 30000");
        let refused = compare(&edited, &in_force).expect_err("the token is not in force");
        assert!(refused.message.contains("node_lost_ms"), "{}", refused.message);
    }
}
