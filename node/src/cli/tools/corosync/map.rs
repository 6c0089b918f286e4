//! `corosync-cmapctl`: the keys of Corosync's database that pcs, crmsh and scripts read.

use std::collections::BTreeMap;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::founding::conf::Parsed;
use lockstep_daemon::host::settings::syntax::{self, Entry};
use lockstep_daemon::server::daemon::copies::{self, Voter};

use super::super::call::About;
use super::super::place::Place;
use super::{Membership, link_status, refuse};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// Where Corosync 3 and 2 keep their members. crmsh 4 reads the latter.
const MEMBERS_KEYS: [&str; 2] = ["runtime.members", "runtime.totem.pg.mrp.srp.members"];
/// The key by which `pcs quorum unblock` ends the wait for the other nodes.
const CANCEL_WAIT: &str = "quorum.cancel_wait_for_all";

/// Access the object database
#[derive(Debug, Parser)]
#[command(name = "corosync-cmapctl", version, disable_version_flag = true)]
pub(in crate::cli::tools) struct Args {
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
    /// Only keys that begin so; with -s: the type and the value
    #[arg(value_name = "PREFIX")]
    prefixes: Vec<String>,
}

/// Keys, each with its type and value.
#[derive(Default)]
struct Keys(BTreeMap<String, (&'static str, String)>);

pub(in crate::cli::tools) fn run(arguments: &Args) -> Outcome {
    let Args { place, get, set, delete, prefixes, .. } = arguments;
    if set.as_deref() == Some(CANCEL_WAIT) && *prefixes == ["u8", "1"] {
        return unblock(&place.cluster()?);
    }
    if set.is_some() || delete.is_some() {
        return refuse("`lockstep cluster` changes the members");
    }
    let membership = Membership::ask(&place.cluster()?)?;
    let mut keys = Keys::default();
    let conf = std::fs::read_to_string(copies::COROSYNC).unwrap_or_default();
    keys.add_settings(&conf);
    keys.add_timers(&conf, membership.network.node_lost_ms);
    keys.add_cluster(&membership);
    keys.add_nodes(&membership);
    let is_wanted = |key: &str| {
        (get.is_empty() && prefixes.is_empty())
            || get.iter().any(|one| one == key)
            || prefixes.iter().any(|one| key.starts_with(one))
    };
    let wanted = keys.0.iter().filter(|(key, _)| is_wanted(key));
    let text: String =
        wanted.map(|(key, (kind, value))| format!("{key} ({kind}) = {value}\n")).collect();
    if text.is_empty() {
        let key = get.iter().chain(prefixes).next().map_or("", String::as_str);
        return Err(Failure::new(
            Exit::Error,
            format!("Can't get key {key}. Error CS_ERR_NOT_EXIST"),
        ));
    }
    output::print(&text)
}

/// Lets one machine of a pair continue without the other, like `lockstep cluster take-over --force`.
fn unblock(live: &Live) -> Outcome {
    if Membership::ask(live)?.waits_for_all() {
        live.send(|client| client.take_over(true))?;
    }
    live.catch_up()
}

impl Keys {
    fn add(&mut self, key: impl Into<String>, kind: &'static str, value: impl ToString) {
        self.0.insert(key.into(), (kind, value.to_string()));
    }

    /// Adds the settings of a `corosync.conf`, except its secret.
    fn add_settings(&mut self, conf: &str) {
        for Entry { key, value, .. } in syntax::sections(conf).unwrap_or_default().entries {
            let is_number = value.parse::<u32>().is_ok();
            let is_flag = ["two_node", "wait_for_all", "auto_tie_breaker", "last_man_standing"];
            let kind = match key.strip_prefix("quorum.") {
                _ if key == "totem.key" => continue,
                Some(name) if is_flag.contains(&name) => "u8",
                _ if is_number => "u32",
                _ => "str",
            };
            if is_number && key.starts_with("totem.") {
                self.add(format!("runtime.config.{key}"), kind, value);
            }
            self.add(key, kind, value);
        }
    }

    /// Adds the time after which a node is lost: as its two parts if it comes from `conf`, and otherwise as the token.
    fn add_timers(&mut self, conf: &str, node_lost_ms: u64) {
        let token_ms = match Parsed::new(conf) {
            Ok(parsed) if parsed.node_lost_ms() == node_lost_ms => {
                self.add("runtime.config.totem.consensus", "u32", parsed.consensus_ms);
                parsed.conf.token_ms
            }
            _ => node_lost_ms,
        };
        if token_ms > 0 {
            self.add("runtime.config.totem.token", "u32", token_ms);
            self.0.entry("totem.token".into()).or_insert(("u32", token_ms.to_string()));
        }
    }

    /// Adds what is in force, instead of what the file says about it.
    fn add_cluster(&mut self, membership: &Membership) {
        self.add("totem.cluster_name", "str", &membership.cluster);
        self.add("totem.transport", "str", "knet");
        self.add("quorum.provider", "str", "corosync_votequorum");
        for key in ["quorum.two_node", "runtime.votequorum.two_node"] {
            self.add(key, "u8", u8::from(membership.is_pair));
        }
        self.add(
            "runtime.votequorum.wait_for_all_status",
            "u8",
            u8::from(membership.waits_for_all()),
        );
        self.add("runtime.votequorum.ev_barrier", "u32", membership.expected_votes());
    }

    fn add_nodes(&mut self, membership: &Membership) {
        for (at, member) in membership.members.iter().enumerate() {
            let Voter { id, name, address } = &member.voter;
            let node = format!("nodelist.node.{at}");
            self.add(format!("{node}.name"), "str", name);
            self.add(format!("{node}.nodeid"), "u32", id);
            for (number, link) in link_status::links(membership, member).into_iter().enumerate() {
                self.add(format!("{node}.ring{number}_addr"), "str", link.host);
            }
            let state = if member.is_here { "joined" } else { "left" };
            for members in MEMBERS_KEYS {
                let runtime = format!("{members}.{id}");
                self.add(format!("{runtime}.ip"), "str", format!("r(0) ip({address}) "));
                self.add(format!("{runtime}.status"), "str", state);
                self.add(format!("{runtime}.config_version"), "u64", 0);
                self.add(format!("{runtime}.join_count"), "u32", 1);
            }
            if *name == membership.own {
                self.add("nodelist.local_node_pos", "u32", at);
                self.add("runtime.votequorum.this_node_id", "u32", id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_in_force_is_shown_without_the_consensus() {
        let conf = "totem {\n token: 5000\n}\nnodelist {\n node {\n ring0_addr: 10.0.0.1\n }\n}\n";
        for (node_lost_ms, token) in [(11_000, "5000"), (30_000, "30000")] {
            let mut keys = Keys::default();
            keys.add_timers(conf, node_lost_ms);
            assert_eq!(keys.0["runtime.config.totem.token"].1, token);
        }
    }

    #[test]
    fn the_settings_of_the_file_are_keys_and_its_secret_is_not() {
        let mut keys = Keys::default();
        keys.add_settings("totem {\n token: 5000\n consensus: 6000\n key: secret\n}\nquorum {\n wait_for_all: 1\n}\n");
        let lines: Vec<_> =
            keys.0.iter().map(|(key, (kind, value))| format!("{key} {kind} {value}")).collect();
        assert_eq!(
            lines,
            [
                "quorum.wait_for_all u8 1",
                "runtime.config.totem.consensus u32 6000",
                "runtime.config.totem.token u32 5000",
                "totem.consensus u32 6000",
                "totem.token u32 5000",
            ]
        );
    }
}
