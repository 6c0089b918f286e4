//! `lockstep incident`: saves the plans around an event as a file, and replays it.

use std::fs::File;
use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_base::{clock, private};
use lockstep_daemon::analysis::drill::{TimedFault, saved};
use lockstep_daemon::analysis::incident::{
    Incident, IncidentError, MAX_PLANS, PastPlan, Timeout, Variation,
};
use lockstep_daemon::analysis::redact::Secrets;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::SavedPlanText;
use lockstep_daemon::host::agent::secrets::stored_values;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Date;
use lockstep_model::edit;
use serde_json::json;

use super::drill::text;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::review::DryRun;
use crate::cli::shared::{cib_file, output};

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep incident save 4711 --as backup-night\n  \
    lockstep incident play backup-night.incident --timeout db:monitor=2min\n  \
    lockstep incident list")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Save the plans around an event as NAME.incident, and add its faults to the cluster's drills
    #[command(after_help = "Example: lockstep incident save 4711 --as backup-night")]
    Save(SaveArgs),
    /// Replay a file, and show what would have been different
    #[command(after_help = "Example: lockstep incident play backup-night.incident --cib new.xml")]
    Play(PlayArgs),
    /// Print the CIB that a plan in a file was made from
    #[command(after_help = "Example: lockstep incident input backup-night.incident 4711")]
    Input {
        /// A file from `incident save`
        file: PathBuf,
        /// Number of the plan; by default the first one
        plan: Option<u64>,
    },
    /// List the incidents that the cluster plays after each change
    #[command(after_help = "Example: lockstep incident list")]
    List {
        #[command(flatten)]
        target: Target,
    },
    /// Remove an incident from the cluster's drills; its file stays
    #[command(after_help = "Example: lockstep incident delete backup-night")]
    Delete {
        /// Its name, from `incident list`
        name: String,
        #[command(flatten)]
        dry_run: DryRun,
        #[command(flatten)]
        target: Target,
    },
}

#[derive(Debug, clap::Args)]
struct SaveArgs {
    /// Number of one of the event's plans, from `history list`
    plan: u64,
    /// Name the incident and its file
    #[arg(long = "as", value_name = "NAME", value_parser = valid_name)]
    name: String,
    /// Include earlier and later plans, up to a pause of more than SECONDS
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    within: u64,
    /// Only write the file, and change nothing in the cluster
    #[arg(long)]
    file_only: bool,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, clap::Args)]
struct PlayArgs {
    /// A file from `incident save`
    file: PathBuf,
    /// Use the configuration in FILE
    #[arg(long, value_name = "FILE")]
    cib: Option<PathBuf>,
    /// Use another timeout, for example db:start=2min or node-lost=5s
    #[arg(long, value_name = "WHAT=DURATION")]
    timeout: Vec<Timeout>,
    /// Print as JSON
    #[arg(long)]
    json: bool,
}

fn valid_name(name: &str) -> Result<String, &'static str> {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    (is_plain && (1..=64).contains(&name.len()))
        .then(|| name.to_owned())
        .ok_or("use up to 64 letters, digits, '-' and '_'")
}

impl From<IncidentError> for Failure {
    fn from(error: IncidentError) -> Self {
        match error {
            IncidentError::Damaged(_) | IncidentError::Newer(_) => Self::new(Exit::BadData, error),
            IncidentError::Refused(..) => Self::new(Exit::Config, error),
            IncidentError::UnknownResource(_) => Self::new(Exit::NoSuch, error),
            IncidentError::Drill(error) => error.into(),
        }
    }
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::Save(arguments) => save(&arguments),
        Command::Play(arguments) => play(arguments),
        Command::Input { file, plan } => {
            let incident = read(&file)?;
            let at = incident
                .plans
                .iter()
                .position(|one| plan.is_none_or(|number| number == one.number));
            let at = at.ok_or_else(|| {
                Failure::new(Exit::NoSuch, format!("the file has only {}", extent(&incident)))
            })?;
            output::print(&incident.inputs()?[at].to_xml())
        }
        Command::List { target } => {
            let cib = Live::new(&target)?.cib()?;
            let each =
                saved::all(&cib).map(|(name, faults)| format!("{name}\n{}", fault_lines(&faults)));
            output::print(&each.collect::<String>())
        }
        Command::Delete { name, dry_run, target } => {
            let changed = Live::unless_file(&target)?.change(|cib| {
                if saved::all(cib).any(|(known, _)| known == name) {
                    dry_run.stops_before(&format!("no longer play incident {name}"))?;
                }
                saved::remove(cib, &name);
                Ok(())
            })?;
            let unknown =
                format!("there is no incident '{name}': `lockstep incident list` shows all");
            changed.index.ok_or_else(|| Failure::new(Exit::NoSuch, unknown))?;
            output::print(&format!("incident {name} is no longer played\n"))
        }
    }
}

fn save(SaveArgs { plan, name, within, file_only, target, dry_run }: &SaveArgs) -> Outcome {
    let live = Live::new(target)?;
    if !file_only && saved::all(&live.cib()?).any(|(known, _)| known == name) {
        return Err(Failure::new(
            Exit::Exists,
            format!("the cluster already has an incident '{name}': choose another name"),
        ));
    }
    let mut conditions = live.ask(Client::drill_conditions)?;
    // After a take-over, the lost controllers have no vote until they return.
    let members = live.members()?;
    conditions.voters.extend(members.members.into_iter().map(|member| member.node));
    let plans = plans_around(&live, *plan, *within)?;
    let incident = Incident::new(name, conditions, plans, Secrets::with_values(&stored_values()))?;
    let faults = incident.faults()?;
    if incident.compare(&Variation::default())?.iter().any(Option::is_some) {
        output::remark(
            "warning: this program does not repeat all saved decisions; `incident play` shows which",
        );
    }
    let path = format!("{name}.incident");
    dry_run.stops_before(&format!(
        "save {} as {path}\n{}",
        extent(&incident),
        fault_lines(&faults)
    ))?;
    let written = incident.to_bytes().and_then(|bytes| {
        private::write_new(Path::new(&path), &bytes)?;
        Ok(bytes.len().div_ceil(1000))
    });
    let size =
        written.map_err(|error| Failure::new(Exit::CannotCreate, format!("{path}: {error}")))?;
    output::print(&format!("{path}: {}, {size} kB\n{}", extent(&incident), fault_lines(&faults)))?;
    if *file_only || faults.is_empty() {
        return Ok(());
    }
    live.change(|cib| {
        saved::add(cib, name, &faults);
        Ok(())
    })?;
    output::print("The cluster now plays these faults after each change.\n")
}

/// A plan with its neighbours, the oldest first. A pause or a change of the resources ends them. The last plan before
/// a pause is included, because it has the state before the event.
fn plans_around(live: &Live, number: u64, within_s: u64) -> Result<Vec<PastPlan>, Failure> {
    let fetch = |entry: &SavedPlanText| -> Result<PastPlan, Failure> {
        let graph = live.ask(|client| client.plan_graph(entry.transition))?;
        Ok(PastPlan {
            entry: entry.clone(),
            cib: crate::cli::shared::live::parse_cib(
                &live.send(|client| client.plan_input(entry.transition))?,
            )?,
            actions: graph.actions,
        })
    };
    let middle = fetch(&live.ask(|client| client.saved_plan(number))?)?;
    let (wanted, at) = (services(&middle.cib), middle.entry.now);
    let mut all = live.ask(Client::brief_history)?;
    all.retain(|entry| entry.digest.is_some() && !entry.input_lost);
    let earlier: Vec<_> = all.iter().rev().filter(|entry| entry.transition < number).collect();
    let later: Vec<_> = all.iter().filter(|entry| entry.transition > number).collect();
    let mut plans = vec![middle];
    for (side, beyond_pause) in [(earlier, 1), (later, 0)] {
        let times: Vec<i64> = [at].into_iter().chain(side.iter().map(|entry| entry.now)).collect();
        let close = times.array_windows().take_while(|&&[a, b]| a.abs_diff(b) <= within_s).count();
        for entry in side.into_iter().take((close + beyond_pause).min(MAX_PLANS / 2)) {
            let plan = fetch(entry)?;
            if services(&plan.cib) != wanted {
                break;
            }
            plans.push(plan);
        }
    }
    plans.sort_by_key(|plan| plan.entry.transition);
    Ok(plans)
}

/// The resources and constraints of a CIB. Agents change other sections during an incident.
fn services(cib: &Document) -> String {
    let mut text = String::new();
    for section in
        ["resources", "constraints"].into_iter().filter_map(|name| edit::section(cib, name))
    {
        cib.write_xml(section, &mut text);
    }
    text
}

fn play(PlayArgs { file, cib, timeout, json }: PlayArgs) -> Outcome {
    let incident = read(&file)?;
    let variation = Variation {
        configuration: cib.as_deref().map(cib_file::read_upgraded).transpose()?,
        timeouts: timeout,
    };
    let faults = incident.faults()?;
    let plans = incident.plans.iter().zip(incident.compare(&variation)?);
    let as_saved = incident.play(&Variation::default())?;
    let changed = if variation.is_empty() { None } else { incident.play(&variation)? };
    if json {
        let plans = plans.map(|(plan, difference)| json!({"plan": plan.number, "reason": plan.reason, "difference": difference}));
        let plans: Vec<_> = plans.collect();
        return output::json(
            &json!({"name": incident.name, "faults": faults, "plans": plans, "as_saved": as_saved, "changed": changed}),
        );
    }
    let Incident { name, release, .. } = &incident;
    let mut out = format!(
        "Incident {name}: {}, saved by Lockstep {release}\n{}",
        extent(&incident),
        fault_lines(&faults)
    );
    for (heading, drill) in
        [("With the saved configuration", &as_saved), ("With the changes", &changed)]
    {
        out.extend(drill.iter().map(|drill| format!("\n{heading}\n{}", text::outcome(drill))));
    }
    out += &text::footnotes(&as_saved.into_iter().chain(changed).collect::<Vec<_>>());
    let different: Vec<_> =
        plans.filter_map(|(plan, difference)| Some((plan, difference?))).collect();
    let count = incident.plans.len();
    out += &format!(
        "\n{} of {count} saved inputs lead to the same decisions.\n",
        count - different.len()
    );
    for (plan, difference) in different {
        out +=
            &format!("Plan {} ({})\n{}", plan.number, plan.reason, difference.lines("then", "now"));
    }
    output::print(&out)
}

fn read(path: &Path) -> Result<Incident, Failure> {
    let name = path.display();
    let file = File::open(path)
        .map_err(|error| Failure::new(Exit::NoInput, format!("{name}: {error}")))?;
    Incident::read(file).map_err(|error| Failure::new(Exit::BadData, format!("{name}: {error}")))
}

/// The numbers of an incident's plans, and the time of the last one.
fn extent(incident: &Incident) -> String {
    let date = |at: u32| Date::new(clock::local(at.into()));
    match &incident.plans[..] {
        [first, .., last] => {
            format!("plans {} to {} until {}", first.number, last.number, date(last.at))
        }
        [only] => format!("plan {} of {}", only.number, date(only.at)),
        [] => "no plans".to_owned(),
    }
}

fn fault_lines(faults: &[TimedFault]) -> String {
    if faults.is_empty() {
        return "  nothing failed\n".to_owned();
    }
    faults.iter().map(|TimedFault { at, fault }| format!("  at {at} s, {fault}\n")).collect()
}
