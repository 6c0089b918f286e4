//! The links between members, in the formats of `corosync-cfgtool`.

use lockstep_daemon::api::types::LinkText;
use lockstep_daemon::host::address;
use lockstep_daemon::host::founding::described::LinkNumbers;

use super::{Member, Membership};
use crate::cli::shared::arguments::ConfigFile;

/// A member's address on one link.
pub(super) struct Link {
    pub(super) host: String,
    is_up: bool,
}

/// The links of a member, in the order of their numbers.
pub(super) fn links(membership: &Membership, member: &Member) -> Vec<Link> {
    let controllers = &membership.network.controllers;
    let Some(known) = controllers.iter().find(|known| known.node == member.voter.name) else {
        return vec![Link { host: member.voter.address.clone(), is_up: member.is_here }];
    };
    let link = |LinkText { address, connected }: &LinkText| {
        let host = address::split(address, address::CLUSTER).map_or("", |(host, _)| host);
        Link { host: host.to_owned(), is_up: connected.unwrap_or(true) }
    };
    known.links.iter().map(link).collect()
}

/// The first line of a status, and the links of this node.
fn begin(membership: &Membership) -> (String, Vec<Link>) {
    let own = membership.members.iter().find(|member| member.voter.name == membership.own);
    let id = own.map_or("", |own| &own.voter.id);
    let links = own.map(|own| links(membership, own)).unwrap_or_default();
    (format!("Local node ID {id}, transport knet\n"), links)
}

/// `-a`: the addresses of the node with this id.
pub(super) fn addresses(membership: &Membership, id: &str) -> Option<String> {
    let member = membership.members.iter().find(|member| member.voter.id == id)?;
    let hosts: Vec<String> = links(membership, member).into_iter().map(|link| link.host).collect();
    Some(hosts.join(" ") + "\n")
}

/// `-n`: each node that this one reaches, with its links.
pub(super) fn by_node(membership: &Membership) -> String {
    let (mut text, own) = begin(membership);
    let numbers = LinkNumbers::read(&ConfigFile::default().config);
    let is_reached = |member: &&Member| member.is_here && member.voter.name != membership.own;
    for member in membership.members.iter().filter(is_reached) {
        text += &format!("nodeid: {} reachable\n", member.voter.id);
        for (place, (from, to)) in own.iter().zip(links(membership, member)).enumerate() {
            let number = numbers.at(place);
            let state = if to.is_up { " connected" } else { "" };
            text += &format!("   LINK: {number} udp ({}->{}) enabled{state}\n", from.host, to.host);
        }
        text += "\n";
    }
    text
}

/// `-s`: each link of this node, with the state of all nodes on it.
pub(super) fn by_link(membership: &Membership, is_brief: bool) -> String {
    let (mut text, own) = begin(membership);
    let numbers = LinkNumbers::read(&ConfigFile::default().config);
    for (place, Link { host, .. }) in own.iter().enumerate() {
        let number = numbers.at(place);
        let (mut brief, mut long) = (String::new(), String::new());
        for member in &membership.members {
            let (letter, word) = match links(membership, member).get(place) {
                _ if member.voter.name == membership.own => ('n', "localhost"),
                Some(Link { is_up: true, .. }) => ('3', "connected"),
                _ => ('1', "disconnected"),
            };
            brief.push(letter);
            long += &format!("\t\tnodeid: {:>10}:\t{word}\n", member.voter.id);
        }
        let status = if is_brief { format!("\t= {brief}\n") } else { format!(":\n{long}") };
        text += &format!("LINK ID {number} udp\n\taddr\t= {host}\n\tstatus{status}");
    }
    text
}
