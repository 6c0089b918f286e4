//! `corosync-quorumtool`: the quorum, and the members with their votes.

use std::fmt::Write;

use clap::Parser;
use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_daemon::host::founding::QDEVICE;
use lockstep_daemon::server::daemon::copies::Voter;

use super::super::call::About;
use super::super::place::Place;
use super::{Member, Membership, VERSION, is_quorate, refuse};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// Display the current state of quorum and set vote quorum options
#[derive(Debug, Parser)]
#[command(name = "corosync-quorumtool", version, disable_version_flag = true)]
pub(in crate::cli::tools) struct Args {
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

pub(in crate::cli::tools) fn run(arguments: &Args) -> Outcome {
    if arguments.print_version {
        return output::print(&format!("corosync-quorumtool version: {VERSION}\n"));
    }
    let live = arguments.place.cluster()?;
    if let Some(expected) = &arguments.expected {
        return expect(&live, expected);
    }
    let membership = Membership::ask(&live)?;
    let table = member_table(&membership, arguments);
    if arguments.list {
        return output::print(&table);
    }
    let is_quorate = is_quorate(&live)?;
    output::print(&(summary(&membership, is_quorate) + &table))?;
    if is_quorate { Ok(()) } else { Err(Failure::new(Exit::INVALID_PARAMETER, "")) }
}

/// `-e`: accepts only the number of votes that the cluster has anyway.
fn expect(live: &Live, votes: &str) -> Outcome {
    if votes.parse() == Ok(Membership::ask(live)?.expected_votes()) {
        return live.catch_up();
    }
    refuse(
        "every controller has a vote (`lockstep cluster take-over` goes on without those that are gone for good)",
    )
}

/// The quorum and the votes.
fn summary(membership: &Membership, is_quorate: bool) -> String {
    let id = membership.named(&membership.own).map_or("", |own| &own.id);
    let leader = membership.leader.as_deref().and_then(|leader| membership.named(leader));
    let ring = leader.and_then(|leader| leader.id.parse::<u64>().ok()).unwrap_or(0);
    let present = membership.present().count();
    let total =
        present + usize::from(membership.device.as_ref().is_some_and(|device| device.is_here));
    let votes = membership.expected_votes();
    // pcs concludes from this number whether a node may be stopped.
    let needed = if membership.is_pair { 1 } else { votes / 2 + 1 };
    let (quorate, blocked) = if is_quorate { ("Yes", "") } else { ("No", "Activity blocked") };
    let flags = [
        (membership.is_pair, "2Node "),
        (is_quorate, "Quorate "),
        (membership.is_pair, "WaitForAll "),
        (membership.device.is_some(), "Qdevice "),
    ];
    let flags: String =
        flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag)).collect();
    let now = clock::zone().ctime(Clock::start().unix_s());
    format!(
        "Quorum information\n------------------\nDate:             {now}\n\
         Quorum provider:  corosync_votequorum\nNodes:            {present}\nNode ID:          {id}\n\
         Ring ID:          {ring:x}.{:x}\nQuorate:          {quorate}\n\n\
         Votequorum information\n----------------------\nExpected votes:   {votes}\nHighest expected: {votes}\n\
         Total votes:      {total}\nQuorum:           {needed} {blocked} \nFlags:            {flags}\n",
        membership.term,
    )
}

/// The members that are present, with their votes.
fn member_table(membership: &Membership, arguments: &Args) -> String {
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
