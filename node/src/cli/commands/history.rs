//! `lockstep history`: past plans, their reasons, and their replay.
//!
//! Inputs come from a controller; the engine that runs on them is the one in this program. `replay`
//! shows whether both agree.

use std::collections::BTreeSet;

use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{ConfigVersion, ProgressText, SavedPlanText, action_words};
use lockstep_engine::encode::{self, graph_xml};
use lockstep_engine::graph::{GraphActionKind, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::simulate::{self, Settings};
use lockstep_engine::time::{Date, Timestamp};
use lockstep_engine::{Cluster, Plan};
use serde::Serialize;

use super::explain;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep history list                past plans and their reasons\n  \
    lockstep history show 17             the actions of plan 17 and their results\n  \
    lockstep history show                the same for the latest plan\n  \
    lockstep history replay 17           repeat plan 17 and compare\n  \
    lockstep history explain 17 db       explain what it did to db\n  \
    lockstep history graph 17 --dot      its graph, for Graphviz\n  \
    lockstep history input 17 > cib.xml  its input, for `lockstep simulate -x`\n\n\
    For changes of the configuration, use `config history`.")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List saved plans, the latest last
    #[command(after_help = "Example: lockstep history list -n 5")]
    List {
        /// Number of plans to list
        #[arg(short = 'n', long, value_name = "COUNT", default_value_t = 20)]
        last: usize,
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Show a plan's actions and their results
    #[command(after_help = "Example: lockstep history show 17")]
    Show {
        #[command(flatten)]
        which: Which,
        /// Print as JSON
        #[arg(long)]
        json: bool,
    },
    /// Print a plan's graph, as XML or for Graphviz
    #[command(after_help = "Example: lockstep history graph 17 --dot")]
    Graph {
        #[command(flatten)]
        which: Which,
        /// In Graphviz's format
        #[arg(long)]
        dot: bool,
    },
    /// Print the CIB that a plan was made from
    #[command(after_help = "Example: lockstep history input 17")]
    Input {
        #[command(flatten)]
        which: Which,
    },
    /// Explain what a plan did to a resource, to a node or by an action
    #[command(after_help = "Example: lockstep history explain 17 db")]
    Explain {
        /// The plan's number, as `history list` shows it
        plan: u64,
        #[command(flatten)]
        question: explain::Question,
        #[command(flatten)]
        target: Target,
    },
    /// Repeat a plan from its saved input, and compare the digests
    #[command(after_help = "Example: lockstep history replay 17")]
    Replay {
        #[command(flatten)]
        which: Which,
        /// Repeat all saved plans
        #[arg(long, conflicts_with = "plan")]
        all: bool,
    },
}

// Selects a plan.
#[derive(Debug, clap::Args)]
struct Which {
    /// Number of the plan, from `history list`; by default the latest
    plan: Option<u64>,
    #[command(flatten)]
    target: Target,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::List { last, json, target } => list(&target, last, json),
        Command::Show { which, json } => show(&which, json),
        Command::Graph { which, dot } => {
            let (live, entry) = find(&which)?;
            let saved = Saved::read(&live, entry)?;
            let (cluster, plan) = saved.plan()?;
            if dot {
                let world = cluster.world(&saved.cib, &plan.decided.constraints, saved.now());
                return output::print(&encode::dot(world, &plan.decided.transition, false, false));
            }
            output::print(&graph_xml(&plan.graph))
        }
        Command::Input { which } => {
            let (live, entry) = find(&which)?;
            output::print(&live.send(|client| client.plan_input(entry.transition))?)
        }
        Command::Explain { plan, question, target } => {
            let plan = Some(plan);
            let (live, entry) = find(&Which { plan, target })?;
            let saved = Saved::read(&live, entry)?;
            let name = format!("plan {}", saved.entry.transition);
            let again = format!("lockstep history explain {}", saved.entry.transition);
            explain::about(&question, &name, &saved.cib, saved.now(), &again)
        }
        Command::Replay { which, all } => replay(&which, all),
    }
}

/// All saved plans, oldest first.
fn all(live: &Live) -> Result<Vec<SavedPlanText>, Failure> {
    live.ask(Client::history)
}

fn find(which: &Which) -> Result<(Live, SavedPlanText), Failure> {
    let live = Live::new(&which.target)?;
    let entry = match which.plan {
        Some(plan) => live.ask(|client| client.saved_plan(plan))?,
        None => {
            all(&live)?.pop().ok_or_else(|| Failure::new(Exit::NoSuch, "there is no plan yet"))?
        }
    };
    Ok((live, entry))
}

/// A saved input, with what the controller knows about its plan.
struct Saved {
    entry: SavedPlanText,
    cib: Document,
}

impl Saved {
    fn read(live: &Live, entry: SavedPlanText) -> Result<Self, Failure> {
        let cib = crate::cli::shared::live::parse_cib(
            &live.send(|client| client.plan_input(entry.transition))?,
        )?;
        Ok(Self { entry, cib })
    }

    fn now(&self) -> Timestamp {
        Timestamp { seconds: self.entry.now, offset: self.entry.utc_offset }
    }

    /// Repeats the plan.
    fn plan(&self) -> Result<(Cluster, Plan), Failure> {
        let cluster = Cluster::read(&self.cib, self.now()).map_err(|error| {
            let message = format!("plan {}: {error}", self.entry.transition);
            Failure::new(Exit::Config, message)
        })?;
        let mut plan = cluster.plan(&self.cib, self.now());
        plan.graph.attributes.transition_id = self.entry.transition;
        Ok((cluster, plan))
    }

    /// The actions of the graph, and the other orders of the plan: those that it has taken along or put first. If this
    /// engine has another graph, only the orders are known.
    fn actions(&self) -> Result<Vec<ActionRow>, Failure> {
        let (graph, SavedPlanText { digest, progress, orders, .. }) =
            (self.plan()?.1.graph, &self.entry);
        let is_same = *digest == Some(hex::encode(encode::digest(&graph).0));
        let planned = graph.synapses.into_iter().enumerate().filter(|(_, synapse)| {
            synapse.action.kind != GraphActionKind::Pseudo && (is_same || orders.is_empty())
        });
        let mut rows = Vec::from_iter(planned.map(|(at, Synapse { action, .. })| ActionRow {
            action: action.id,
            key: action.key,
            node: action.node.map(|node| node.name),
            progress: progress.get(at).copied(),
        }));
        let known = BTreeSet::from_iter(rows.iter().map(|row| row.action));
        rows.extend(orders.iter().filter(|it| !known.contains(&it.action)).map(|order| {
            ActionRow {
                action: order.action,
                key: order.key.clone(),
                node: order.node.clone(),
                progress: Some(order.progress),
            }
        }));
        Ok(rows)
    }
}

fn when(seconds: i64) -> String {
    Date::new(clock::local(seconds)).to_string()
}

fn count(entry: &SavedPlanText, wanted: ProgressText) -> usize {
    entry.progress.iter().filter(|at| **at == wanted).count()
}

/// Empty if this user may not read them.
fn versions(live: &Live) -> Vec<ConfigVersion> {
    live.ask(|client| client.config_history(0, None)).unwrap_or_default()
}

/// The reason for a plan, with the operators' changes since the plan before it.
fn reason(plan: &SavedPlanText, all: &[SavedPlanText], versions: &[ConfigVersion]) -> String {
    let earlier = all.iter().rfind(|other| other.index < plan.index).unwrap_or(plan).index;
    let causes = versions
        .iter()
        .filter(|one| one.author.is_some() && (earlier..plan.index).contains(&one.index));
    let reason = Vec::from_iter(plan.reason.split(' ').map(action_words)).join(" ");
    match Vec::from_iter(causes.map(crate::cli::shared::versions::summary)).join("; ") {
        changes if changes.is_empty() => reason,
        changes => format!("{reason} ({changes})"),
    }
}

fn list(target: &Target, last: usize, json: bool) -> Outcome {
    let live = Live::new(target)?;
    let all = all(&live)?;
    let shown = &all[all.len().saturating_sub(last)..];
    if json {
        return output::json(&shown);
    }
    let versions = versions(&live);
    let lines = shown.iter().map(|entry| {
        let digest = entry.digest.as_deref().and_then(|digest| digest.get(..8));
        let failed = match count(entry, ProgressText::Failed) {
            0 => String::new(),
            // A probe that finds a service running has not failed.
            failed => format!(", {failed} with another result than planned"),
        };
        let lost = if entry.input_lost { ", input lost" } else { "" };
        vec![
            entry.transition.to_string(),
            when(entry.now),
            digest.unwrap_or("-").to_owned(),
            format!("{}{failed}{lost}", entry.state),
            reason(entry, &all, &versions),
        ]
    });
    output::print(&output::table(&lines.collect::<Vec<_>>()))
}

/// An action of a saved plan, as `history show --json` prints it.
#[derive(Debug, Serialize)]
struct ActionRow {
    action: u32,
    key: String,
    node: Option<String>,
    progress: Option<ProgressText>,
}

/// A saved plan, as `history show --json` prints it.
#[derive(Debug, Serialize)]
struct Shown {
    #[serde(flatten)]
    entry: SavedPlanText,
    actions: Vec<ActionRow>,
}

fn show(which: &Which, json: bool) -> Outcome {
    let (live, entry) = find(which)?;
    // Only the answer about one plan has its orders.
    let saved = Saved::read(&live, live.ask(|client| client.saved_plan(entry.transition))?)?;
    let actions = saved.actions()?;
    if json {
        let entry = saved.entry;
        return output::json(&Shown { entry, actions });
    }
    let entry = &saved.entry;
    let mut text = format!(
        "Plan {} of {}, log index {}, because {}\nIt is {}",
        entry.transition,
        when(entry.now),
        entry.index,
        reason(entry, &all(&live)?, &versions(&live)),
        entry.state
    );
    match &entry.abandoned {
        Some(reason) => text += &format!(": {reason}\n"),
        None => text.push('\n'),
    }
    let rows = actions.iter().map(|action| {
        let progress = match action.progress {
            Some(ProgressText::Done) => "done",
            Some(ProgressText::Failed) => "FAILED",
            Some(ProgressText::Waiting) => "not done",
            None => "?",
        };
        vec![
            format!("{}:{}", entry.transition, action.action),
            action.key.clone(),
            action.node.clone().unwrap_or_else(|| "-".into()),
            progress.to_owned(),
        ]
    });
    text += &format!("\n{}", output::table(&rows.collect::<Vec<_>>()));
    let mut after = saved.cib.clone();
    let settings = Settings { schedule: true, wall_clock: entry.now, ..Settings::default() };
    if let Ok(simulated) = simulate::run(&mut after, saved.now(), &settings) {
        text += &format!("\n{}", simulated.output.trim_start());
    }
    output::print(&text)
}

fn replay(which: &Which, every: bool) -> Outcome {
    let (live, chosen) = if every {
        let live = Live::new(&which.target)?;
        let chosen = all(&live)?;
        (live, chosen)
    } else {
        find(which).map(|(live, entry)| (live, vec![entry]))?
    };
    let mut different = 0;
    for entry in chosen {
        if every && entry.input_lost {
            output::print(&format!("plan {}: input lost\n", entry.transition))?;
            continue;
        }
        let saved = Saved::read(&live, entry)?;
        let computed =
            saved.plan().ok().map(|(_, plan)| hex::encode(encode::digest(&plan.graph).0));
        let equal = computed == saved.entry.digest;
        different += usize::from(!equal);
        let shown = |digest: &Option<String>| match digest {
            Some(digest) => digest.clone(),
            None => "refused".to_owned(),
        };
        let (number, theirs) = (saved.entry.transition, shown(&saved.entry.digest));
        output::print(&if equal {
            format!("plan {number} [{theirs}]: equal\n")
        } else {
            format!(
                "plan {number}: DIFFERENT: the controller has {theirs}, this program {}\n",
                shown(&computed)
            )
        })?;
    }
    match different {
        0 => Ok(()),
        // The exit code of Pacemaker's tools for different digests.
        _ => Err(Failure::new(
            Exit::DigestMismatch,
            "another version of the engine made this plan: compare `lockstep --version` on both machines",
        )),
    }
}
