//! Lists the controllers, and changes their roles.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_base::text::{listed, some_of};
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::api::types::{MemberText, MembersAnswer};
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::security::files::Files;
use lockstep_model::cluster::view::left_behind::unmanaged_on;

use crate::cli::shared::arguments::{ConfigFile, Target};
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::{Consent, Review};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::process::runtime;
use crate::cli::shared::review::DryRun;
use crate::cli::shared::{output, review};

/// Pause between two checks whether the controller has ended.
const POLL: Duration = Duration::from_millis(300);

/// List the controllers, with their roles and how far they are
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster members --json | jq '.members[].node'")]
pub(super) struct List {
    #[command(flatten)]
    target: Target,
    /// Print everything as JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn list(arguments: &List) -> Outcome {
    let client = arguments.target.client();
    let answer = runtime(1)?.block_on(client.members())?;
    if arguments.json {
        let text = serde_json::to_string_pretty(&answer);
        let text = text.map_err(|error| Failure::new(Exit::Software, error))?;
        return output::print(&(text + "\n"));
    }
    output::print(&text(&answer))
}

/// A table of the controllers.
pub(super) fn text(answer: &MembersAnswer) -> String {
    let mut out = String::new();
    // Writing to a String does not fail.
    let _ = write_text(&mut out, answer);
    out
}

fn write_text(out: &mut String, answer: &MembersAnswer) -> std::fmt::Result {
    let width = |text: fn(&MemberText) -> usize| answer.members.iter().map(text).max();
    let node = width(|member| member.node.len()).unwrap_or(0).max(4);
    let address = width(|member| member.address.len()).unwrap_or(0).max(7);
    let states = width(|member| state(member).chars().count()).unwrap_or(0).max(5);
    writeln!(
        out,
        "{:>4}  {:node$}  {:address$}  {:8} {:states$}  VERSION",
        "ID", "NODE", "ADDRESS", "ROLE", "STATE"
    )?;
    for member in &answer.members {
        let MemberText { id, node: name, address: at, role, .. } = member;
        let (state, version) = (state(member), or_unknown(member.version));
        writeln!(out, "{id:>4}  {name:node$}  {at:address$}  {role:8} {state:states$}  {version}")?;
    }
    writeln!(out, "The cluster's level is {}.", or_unknown(answer.level))?;
    if answer.changing {
        writeln!(out, "A change of the members is under way.")?;
    }
    if answer.leader.is_none() {
        writeln!(out, "There is no leader.")?;
    }
    if answer.disk_full {
        writeln!(out, "The disk of controller {} is full.", answer.controller)?;
    }
    Ok(())
}

fn or_unknown(version: Option<u16>) -> String {
    version.map_or_else(|| "unknown".to_owned(), |version| version.to_string())
}

fn state(member: &MemberText) -> String {
    let mut parts = Vec::new();
    match (member.connected, &member.refused) {
        (None, _) => parts.push("this controller".to_owned()),
        (Some(true), _) => parts.push("connected".to_owned()),
        (Some(false), None) => parts.push("not connected".to_owned()),
        (Some(false), Some(why)) => parts.push(format!("not connected: {why}")),
    }
    if let Some(snapshot) = member.snapshot {
        let percent = (100 * snapshot.sent).checked_div(snapshot.bytes);
        parts.push(match percent {
            Some(percent) => format!("is sent a snapshot: {percent} % of {} bytes", snapshot.bytes),
            None => "waits for a snapshot".to_owned(),
        });
    } else if let Some(behind) = member.behind.filter(|behind| *behind > 0) {
        parts.push(format!("{behind} entries behind"));
    }
    parts.join(", ")
}

/// The controller with this number, or of the node with this name.
pub(super) fn find<'a>(answer: &'a MembersAnswer, who: &str) -> Result<&'a MemberText, Failure> {
    let found =
        answer.members.iter().find(|member| member.node == who || member.id.to_string() == who);
    let unknown = format!("'{who}' is not a controller: `lockstep cluster members` lists them");
    found.ok_or_else(|| Failure::new(Exit::Usage, unknown))
}

/// Have another controller lead
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster transfer n2")]
pub(super) struct Transfer {
    /// The controller: the name of its node, or its number; the one that is furthest along if not
    /// given
    to: Option<String>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) fn transfer(arguments: &Transfer) -> Outcome {
    if arguments.dry_run.is_set {
        let answer = Live::new(&arguments.target)?.members()?;
        let to = match &arguments.to {
            Some(who) => &find(&answer, who)?.node,
            None => "the controller that is furthest along",
        };
        return arguments
            .dry_run
            .stops_before(&format!("let {to} lead; services are not affected"));
    }
    let client = arguments.target.client();
    let answer = runtime(1)?.block_on(client.transfer_lead(arguments.to.as_deref()))?;
    output::print(&format!("controller {} leads\n", answer.controller))
}

/// Go on without controllers that are gone for good, when those that are left have no quorum
///
/// Whatever the others decided without this controller is lost. Run it where the controller is that shall go on, and
/// first without --force: it then lists the connected machines. All others have to be off, workers too, or services run
/// twice. Two machines with fence devices do this by themselves.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster take-over --force")]
pub(super) struct TakeOver {
    /// The others are off, and stay off
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    dry_run: DryRun,
}

pub(super) fn take_over(arguments: &TakeOver) -> Outcome {
    if arguments.dry_run.is_set {
        let MembersAnswer { members, leader, .. } = Live::new(&arguments.target)?.members()?;
        let gone = members.into_iter().filter(|member| member.connected == Some(false));
        let gone = Vec::from_iter(gone.map(|member| member.node));
        return arguments.dry_run.stops_before(&match leader {
            None if !gone.is_empty() => format!(
                "count {} as switched off, and recover the services from there",
                listed(&gone)
            ),
            _ => "none: the cluster has a quorum".to_owned(),
        });
    }
    let client = arguments.target.client();
    let answer = runtime(1)?.block_on(client.take_over(arguments.force))?;
    let id = answer.controller;
    if arguments.force {
        output::remark(
            "warning: keep the other controllers off the network until their /var/lib/lockstep is deleted: \
             together they could form a second cluster, and run all services twice",
        );
    }
    output::print(&format!("controller {id} goes on without the others\n"))
}

/// Take this machine out of the cluster for good
///
/// What runs here is moved to other nodes first; then the controller stops being a member, forgets
/// its keys, and ends.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: lockstep cluster leave")]
pub(super) struct Leave {
    #[command(flatten)]
    dry_run: DryRun,
    #[command(flatten)]
    file: ConfigFile,
}

pub(super) fn leave(arguments: &Leave) -> Outcome {
    let config = arguments.file.read()?;
    let review =
        if arguments.dry_run.is_set { Review::DryRun { json: false } } else { Review::Ask };
    let live = Live::new(&Target { api: config.api })?.reviewing(review);
    confirm_departure(&live, &live.members()?, &config.node, false)?;
    if live.is_dry_run() {
        return review::departure(&live, &config.node, false, Consent::NEVER_REFUSED);
    }
    let leaving = Leaving::begin(&config)?;
    output::print("leaving: managed services are moved to other nodes\n")?;
    let id = leaving.finish()?;
    output::print(&format!("controller {id} is not a member any more\n"))
}

/// Asks before a machine leaves for good, if that costs the quorum or leaves services behind.
pub(super) fn confirm_departure(
    live: &Live,
    group: &MembersAnswer,
    node: &str,
    force: bool,
) -> Outcome {
    let left = danger_of_unmanaged(live, node);
    let mut dangers = danger_to_quorum(group, node).into_iter().chain(left);
    dangers.try_for_each(|danger| live.confirm(&danger, force, Unattended::Proceeds))
}

/// Describes the loss of the quorum that would follow if a voter left for good.
pub(crate) fn danger_to_quorum(answer: &MembersAnswer, node: &str) -> Option<String> {
    let voters = answer.members.iter().filter(|it| ["leader", "voter"].contains(&it.role.as_str()));
    let (own, others): (Vec<_>, Vec<_>) = voters.partition(|it| it.node == node);
    let silent = others.iter().filter(|it| it.connected == Some(false));
    let silent = Vec::from_iter(silent.map(|it| it.node.clone()));
    (!own.is_empty() && !silent.is_empty() && 2 * silent.len() >= others.len()).then(|| {
        let silent = listed(&silent);
        format!(
            "without {node}, no majority of the controllers runs. The rest would fence {silent}, or stop all services. \
             Start or remove {silent} first"
        )
    })
}

fn danger_of_unmanaged(live: &Live, node: &str) -> Option<String> {
    let staying = Vec::from_iter(unmanaged_on(&live.cib().ok()?, node, Live::now())?);
    (!staying.is_empty()).then(|| {
        format!(
            "services that are unmanaged or in maintenance stay on {node}: {}",
            some_of(&staying)
        )
    })
}

/// This machine while it leaves the cluster for good.
pub(crate) struct Leaving {
    client: Client,
    data_dir: PathBuf,
    controller: u64,
}

impl Leaving {
    pub(crate) fn begin(config: &Config) -> Result<Self, Failure> {
        let client = Target { api: config.api }.client();
        let answer = runtime(1)?.block_on(client.leave())?;
        Ok(Self { client, data_dir: config.data_dir.clone(), controller: answer.controller })
    }

    /// Waits until it has left. Returns the number that its controller had.
    pub(crate) fn finish(self) -> Result<u64, Failure> {
        // The daemon bounds how long it takes.
        runtime(1)?.block_on(async {
            while !matches!(self.client.members().await, Err(ClientError::Unreachable { .. })) {
                tokio::time::sleep(POLL).await;
            }
        });
        if is_node(&self.data_dir) {
            let message = "the controller stopped, and is still a member: see its log";
            return Err(Failure::new(Exit::Error, message));
        }
        Ok(self.controller)
    }
}

/// Whether the cluster has no other controller than this machine's.
pub(crate) fn is_last(config: &Config) -> Result<bool, Failure> {
    let client = Target { api: config.api }.client();
    let answer = runtime(1)?.block_on(client.members())?;
    Ok(answer.members.len() == 1)
}

/// Whether the machine whose data folder this is belongs to a cluster.
fn is_node(data_dir: &Path) -> bool {
    Files::of(data_dir).ensure_new().is_err()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The answer of a controller that reports no versions.
    fn older_answer() -> MembersAnswer {
        let members = json!([
            {"id": 1, "node": "n1", "address": "10.0.0.1:4748", "role": "leader", "connected": null},
            {"id": 2, "node": "n2", "address": "10.0.0.2:4748", "role": "learner", "connected": true},
        ]);
        let answer = json!({"controller": 1, "leader": 1, "term": 1, "changing": false, "disk_full": false, "members": members});
        serde_json::from_value(answer).expect("a list of members")
    }

    #[test]
    fn a_voter_is_warned_before_it_leaves_no_majority_behind() {
        for (voters, silent, is_warned) in
            [(1, 0, false), (2, 0, false), (3, 1, true), (4, 1, false), (5, 2, true)]
        {
            let members = (1..=voters).map(|id| {
                let connected = id + silent <= voters;
                json!({"id": id, "node": format!("n{id}"), "address": "", "role": "voter", "connected": connected})
            });
            let members = serde_json::from_value(members.collect()).expect("a list of members");
            let answer = MembersAnswer { members, ..older_answer() };
            assert_eq!(
                danger_to_quorum(&answer, "n1").is_some(),
                is_warned,
                "{silent} of {voters}"
            );
            assert_eq!(danger_to_quorum(&answer, "w1"), None);
        }
    }

    #[test]
    fn the_version_is_the_last_column() {
        let mut answer = older_answer();
        (answer.level, answer.members[0].version) = (Some(7), Some(8));
        let expected = [
            "  ID  NODE  ADDRESS        ROLE     STATE            VERSION",
            "   1  n1    10.0.0.1:4748  leader   this controller  8",
            "   2  n2    10.0.0.2:4748  learner  connected        unknown",
            "The cluster's level is 7.",
        ];
        assert_eq!(Vec::from_iter(text(&answer).lines()), expected);
    }

    #[test]
    fn a_status_without_a_level_leaves_all_versions_unknown() {
        assert_eq!(text(&older_answer()).matches("unknown").count(), 3);
    }
}
