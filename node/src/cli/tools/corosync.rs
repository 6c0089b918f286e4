//! Corosync's tools that scripts call to list members and to check for a quorum. Lockstep's controllers are the members, and
//! vote.

pub(super) mod keygen;
mod link_status;
mod reload;

use std::fmt::Write;
use std::path::Path;

use clap::Parser;

use super::super::live::Live;
use super::super::{ConfigFile, Failure, Outcome, output};
use super::call::About;
use super::place::Place;
use crate::api::types::{LinksAnswer, MembersAnswer};
use crate::base::clock::{self, Clock};
use crate::base::exit::Exit;
use crate::host::founding::QDEVICE;
use crate::host::founding::origin::Origin;
use crate::model::cluster::status;
use crate::server::daemon::copies::{self, Voter};

/// Where Corosync 3 and 2 keep their members. crmsh 4 reads the latter.
const MEMBERS_KEYS: [&str; 2] = ["runtime.members", "runtime.totem.pg.mrp.srp.members"];
/// The version of Corosync that programs are told.
const VERSION: &str = "3.1.10";

/// The controllers, as Corosync would know them.
pub(super) struct Membership {
    cluster: String,
    members: Vec<Member>,
    /// The witness on a quorum device, which votes but is not a node.
    device: Option<Member>,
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
        let answer: MembersAnswer = live.get("/v1/members")?;
        let present = live.status()?;
        let cib = live.cib()?;
        let controllers = answer.members.into_iter().filter(|member| member.role != "learner");
        let members = controllers.map(|member| {
            let id = status::node_id(&cib, &member.node).unwrap_or_else(|| member.id.to_string());
            Member {
                voter: Voter::new(id, member.node, &member.address),
                is_here: member.connected.unwrap_or(true),
            }
        });
        let (mut devices, members): (Vec<_>, _) =
            members.partition(|member| member.voter.name == QDEVICE);
        Ok(Self {
            cluster: present.cluster,
            members,
            device: devices.pop(),
            // An older controller does not know this request.
            network: live.get("/v1/links").unwrap_or_default(),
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

    fn present(&self) -> impl Iterator<Item = &Voter> {
        let present = self.members.iter().filter(|member| member.is_here);
        present.map(|member| &member.voter)
    }

    fn named(&self, name: &str) -> Option<&Voter> {
        let mut voters = self.members.iter().map(|member| &member.voter);
        voters.find(|voter| voter.name == name)
    }
}

/// Display the current state of quorum and set vote quorum options
#[derive(Debug, Parser)]
#[command(name = "corosync-quorumtool", version, disable_version_flag = true)]
pub(super) struct Quorum {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    about: About,
    /// Show quorum status (the default)
    #[arg(short)]
    status: bool,
    /// List nodes
    #[arg(short)]
    list: bool,
    /// In a form for programs: with a column for a quorum device
    #[arg(short)]
    parseable: bool,
    /// Show addresses instead of names
    #[arg(short = 'i')]
    addresses: bool,
    /// Node IDs in hexadecimal (ignored)
    #[arg(short = 'H')]
    hexadecimal: bool,
    /// Show names (always done)
    #[arg(short = 'a')]
    all: bool,
    /// By address, name or node ID: `a`, `n`, `i`
    #[arg(short = 'o', value_name = "ORDER", default_value = "i")]
    order: String,
    /// Ignored: every node has one vote
    #[arg(short = 'n', value_name = "NODEID")]
    node: Option<String>,
    /// Print the version
    #[arg(short = 'V')]
    print_version: bool,
    /// Change the number of expected votes
    #[arg(short, value_name = "VOTES")]
    expected: Option<String>,
}

pub(super) fn quorum(arguments: &Quorum) -> Outcome {
    if arguments.print_version {
        return output::print(&format!("corosync-quorumtool version: {VERSION}\n"));
    }
    let membership = Membership::ask(&arguments.place.cluster()?)?;
    let device_votes = membership.device.as_ref().map(|device| usize::from(device.is_here));
    let votes = membership.members.len() + usize::from(device_votes.is_some());
    if let Some(expected) = &arguments.expected {
        return if expected.parse() == Ok(votes) {
            Ok(())
        } else {
            refuse(
                "every controller has a vote (`lockstep cluster take-over` goes on without those that are gone for good)",
            )
        };
    }
    let is_quorate = membership.leader.is_some();
    let mut text = String::new();
    if !arguments.list {
        let id = membership.named(&membership.own).map_or("", |own| &own.id);
        let leader = membership.leader.as_deref();
        let leader = leader.and_then(|leader| membership.named(leader));
        let ring = leader.and_then(|leader| leader.id.parse::<u64>().ok()).unwrap_or(0);
        let present = membership.present().count();
        let (quorate, flags) = if is_quorate { ("Yes", "Quorate ") } else { ("No", "") };
        let total = present + device_votes.unwrap_or(0);
        let device = if device_votes.is_some() { "Qdevice " } else { "" };
        let blocked = if is_quorate { "" } else { "Activity blocked" };
        let now = clock::zone().ctime(Clock::start().unix_s());
        // Writing to a String does not fail.
        let _ = write!(
            text,
            "Quorum information\n------------------\nDate:             {now}\n\
             Quorum provider:  corosync_votequorum\nNodes:            {present}\nNode ID:          {id}\n\
             Ring ID:          {ring:x}.{:x}\nQuorate:          {quorate}\n\n\
             Votequorum information\n----------------------\nExpected votes:   {votes}\nHighest expected: {votes}\n\
             Total votes:      {total}\nQuorum:           {} {blocked} \nFlags:            {flags}{device}\n",
            membership.term,
            votes / 2 + 1,
        );
    }
    output::print(&(text + &member_table(&membership, arguments)))?;
    if is_quorate || arguments.list {
        Ok(())
    } else {
        Err(Failure::new(Exit::INVALID_PARAMETER, ""))
    }
}

/// The members that are present, with their votes.
fn member_table(membership: &Membership, arguments: &Quorum) -> String {
    // Alive, voting or not, and without `master_wins`; or not registered.
    let device = match &membership.device {
        Some(Member { is_here: true, .. }) => "    A,V,NMW",
        Some(_) => "   A,NV,NMW",
        None if arguments.parseable => "         NR",
        None => "",
    };
    let column = if device.is_empty() { "" } else { "    Qdevice" };
    let mut text = String::new();
    let _ = write!(
        text,
        "\nMembership information\n----------------------\n    Nodeid      Votes{column} Name\n"
    );
    let mut present: Vec<&Voter> = membership.present().collect();
    match arguments.order.as_str() {
        "a" => present.sort_by(|a, b| a.address.cmp(&b.address)),
        "n" => present.sort_by(|a, b| a.name.cmp(&b.name)),
        _ => present.sort_by_key(|member| member.id.parse::<u64>().ok()),
    }
    for member in present {
        let name = if arguments.addresses { &member.address } else { &member.name };
        let own = if member.name == membership.own { " (local)" } else { "" };
        let _ = writeln!(text, "{:>10} {:>10}{device} {}{own}", member.id, 1, name);
    }
    if let Some(device) = &membership.device {
        let _ = writeln!(text, "{:>10} {:>10}            {QDEVICE}", 0, u8::from(device.is_here));
    }
    text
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

/// Access the object database
#[derive(Debug, Parser)]
#[command(name = "corosync-cmapctl", version, disable_version_flag = true)]
pub(super) struct Map {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    about: About,
    /// Print a key
    #[arg(short, value_name = "KEY")]
    get: Vec<String>,
    /// Ignored: nothing is binary
    #[arg(short)]
    binary: bool,
    /// Set a key
    #[arg(short, value_name = "KEY")]
    set: Option<String>,
    /// Delete a key
    #[arg(short = 'D', value_name = "KEY")]
    delete: Option<String>,
    /// Only keys that begin so
    #[arg(value_name = "PREFIX")]
    prefixes: Vec<String>,
}

pub(super) fn map(arguments: &Map) -> Outcome {
    if arguments.set.is_some() || arguments.delete.is_some() {
        return refuse("`lockstep cluster` changes the members");
    }
    let membership = Membership::ask(&arguments.place.cluster()?)?;
    let mut keys = vec![
        ("totem.cluster_name".to_owned(), "str", membership.cluster.clone()),
        ("totem.transport".to_owned(), "str", "knet".to_owned()),
        ("quorum.provider".to_owned(), "str", "corosync_votequorum".to_owned()),
    ];
    for (at, member) in membership.members.iter().enumerate() {
        let Voter { id, name, address } = &member.voter;
        let node = format!("nodelist.node.{at}");
        keys.push((format!("{node}.name"), "str", name.clone()));
        keys.push((format!("{node}.nodeid"), "u32", id.clone()));
        for (number, link) in link_status::links(&membership, member).into_iter().enumerate() {
            keys.push((format!("{node}.ring{number}_addr"), "str", link.host));
        }
        let state = if member.is_here { "joined" } else { "left" };
        for members in MEMBERS_KEYS {
            let runtime = format!("{members}.{id}");
            keys.push((format!("{runtime}.ip"), "str", format!("r(0) ip({address}) ")));
            keys.push((format!("{runtime}.status"), "str", state.to_owned()));
            keys.push((format!("{runtime}.config_version"), "u64", "0".to_owned()));
            keys.push((format!("{runtime}.join_count"), "u32", "1".to_owned()));
        }
        if member.voter.name == membership.own {
            let own = "nodelist.local_node_pos".to_owned();
            keys.push((own, "u32", at.to_string()));
        }
    }
    if let token @ 1.. = membership.network.node_lost_ms {
        keys.push(("runtime.config.totem.token".to_owned(), "u32", token.to_string()));
    }
    keys.sort();
    let wanted = |key: &str| match (&arguments.get, &arguments.prefixes) {
        (get, prefixes) if get.is_empty() && prefixes.is_empty() => true,
        (get, prefixes) => {
            get.iter().any(|one| one == key) || prefixes.iter().any(|one| key.starts_with(one))
        }
    };
    let lines = keys.iter().filter(|(key, ..)| wanted(key));
    let text: String =
        lines.map(|(key, kind, value)| format!("{key} ({kind}) = {value}\n")).collect();
    if !text.is_empty() {
        output::print(&text)
    } else {
        Err(Failure::new(Exit::Error, "Can't get key: CS_ERR_NOT_EXIST"))
    }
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
    /// Run in foreground
    #[arg(short)]
    foreground: bool,
}

pub(super) fn daemon(arguments: &Daemon) -> Outcome {
    if arguments.version {
        return output::print(&format!("Corosync Cluster Engine, version '{VERSION}'\n"));
    }
    if arguments.test && Path::new(copies::COROSYNC).exists() {
        Ok(())
    } else {
        refuse("`systemctl start lockstep` starts it")
    }
}

fn refuse(instead: &str) -> Outcome {
    let message = format!("Lockstep needs no Corosync: {instead}");
    Err(Failure::new(Exit::Unimplemented, message))
}

#[cfg(test)]
mod tests {
    use super::*;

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
