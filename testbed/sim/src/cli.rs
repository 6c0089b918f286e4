//! The command line, which checks the safety rules in simulated clusters under faults.

mod cases;
mod compare;
mod scripts;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io;
use std::num::NonZero;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::thread;

use crate::campaign::{Outcome, run_simulations};
use crate::mode::Mode;
use crate::output::say;
use crate::selection::select;
use crate::{BUGS, Bug, Report, SimSettings, Simulation, Tracing, seed_list};

/// The cost of all selected seeds, in events of the simulator: about that of 500 seeds in a row.
const SELECTED_EVENTS: u64 = 8_000_000;

/// Run whole clusters in virtual time through faults, and check the safety rules
#[derive(Clone, Debug, clap::Parser)]
pub struct Args {
    /// Which seeds, as FIRST..END
    #[arg(long, value_name = "A..B", default_value = "0..500", value_parser = range)]
    seeds: Range<u64>,
    /// Only this seed
    #[arg(long, value_name = "SEED", conflicts_with = "seeds")]
    replay: Option<u64>,
    /// Print everything that happens
    #[arg(long, requires = "replay")]
    trace: bool,
    /// Stop at this second of virtual time
    #[arg(long, requires = "replay", value_name = "SECONDS")]
    until: Option<f64>,
    /// Write the leader's CIB at the end to this file; without a leader, the latest one
    #[arg(long, requires = "replay", value_name = "FILE")]
    cib: Option<PathBuf>,
    /// Let each seed choose size, fencing and faults, with operators that also stop, remove and fence machines
    #[arg(long, conflicts_with_all = ["halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding"])]
    mixed: bool,
    /// With two or four controllers, half of which may continue alone
    #[arg(long)]
    halves: bool,
    /// Without fence devices: machines reset themselves
    #[arg(long)]
    watchdogs: bool,
    /// Fence through shared disks, which fail, hang and answer late
    #[arg(long, conflicts_with = "watchdogs")]
    disks: bool,
    /// Let faults also strike when something is half done, not only at random times
    #[arg(long)]
    aimed: bool,
    /// Only pause machines briefly, or cut one of two links: no node may be lost
    #[arg(long, conflicts_with = "aimed")]
    harmless: bool,
    /// With 200 workers and 5,000 resources; a seed takes minutes
    #[arg(long, conflicts_with_all = ["halves", "watchdogs", "disks", "harmless"])]
    huge: bool,
    /// Found clusters from corosync.conf: machines start in any order, and are added under faults
    #[arg(long, conflicts_with_all = ["halves", "watchdogs", "disks", "aimed", "harmless", "huge", "until", "cib", "select"])]
    founding: bool,
    /// Compare the previews of five operations with what happens, on clusters that are sick or in the middle of plans
    #[arg(long, conflicts_with_all = ["mixed", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "until", "select"])]
    previews: bool,
    /// Apply ten random edits of a manifest, with renames, reverts and old files, and compare each with its preview
    #[arg(long, conflicts_with_all = ["mixed", "previews", "worn", "grey", "hostile", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "configurations", "until", "select"])]
    manifests: bool,
    /// After brief faults, break something for good in every seed, and follow the advice of the status
    #[arg(long, conflicts_with_all = ["mixed", "previews", "manifests", "worn", "grey", "hostile", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "configurations"])]
    advice: bool,
    /// Damage files and set clocks wrong in every seed, beside its other faults
    #[arg(long, conflicts_with_all = ["mixed", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding"])]
    worn: bool,
    /// As --mixed, with half-broken machines in every seed that has fencing
    #[arg(long, conflicts_with_all = ["mixed", "worn", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding"])]
    grey: bool,
    /// Add random starts, promotions and migrations to the plans: no service may run twice
    #[arg(long, conflicts_with_all = ["mixed", "worn", "grey", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "configurations"])]
    hostile: bool,
    /// Let machines lack the software of services, while an operator excludes them, deletes resources and cleans up
    #[arg(long, conflicts_with_all = ["mixed", "worn", "grey", "hostile", "advice", "manifests", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "configurations"])]
    lacking: bool,
    /// Give every other machine a program that plans differently, and let some decisions panic
    #[arg(long, conflicts_with_all = ["mixed", "worn", "grey", "hostile", "lacking", "advice", "manifests", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "configurations"])]
    builds: bool,
    /// Play each seed with the improvements that act by themselves, and without: they must do no harm
    #[arg(long, conflicts_with_all = ["mixed", "worn", "grey", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "until", "cib", "from", "select", "shrink", "script", "compare", "plant", "plants"])]
    with_and_without: bool,
    /// Take each seed's configuration from the CIBs in FOLDER, in turn; with --script, the CIB that a script names
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["mixed", "worn", "grey", "previews", "halves", "watchdogs", "disks", "aimed", "harmless", "huge", "founding", "with_and_without", "from", "select", "compare", "plants"])]
    configurations: Option<PathBuf>,
    /// Run the seeds in FILE
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "replay", "plants"])]
    from: Option<PathBuf>,
    /// Write the seeds that reach the most different situations to FILE
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "replay", "plants"])]
    select: Option<PathBuf>,
    /// Cut the finding of this seed down to a short script, and write that to FILE
    #[arg(long, value_name = "FILE", requires = "replay", conflicts_with_all = ["trace", "until", "cib"])]
    shrink: Option<PathBuf>,
    /// Play these scripts; with --replay, only that run of each
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["seeds", "from", "select", "plants", "shrink"])]
    script: Vec<PathBuf>,
    /// Check that each seed does the same in another build of lockstep-sim or lockstep-testbed
    #[arg(long, value_name = "PROGRAM", conflicts_with_all = ["replay", "select", "plants", "script"])]
    compare: Option<PathBuf>,
    /// Plant a known bug (`list` names them); it must be found
    #[arg(long, value_name = "BUG")]
    plant: Option<String>,
    /// Plant each known bug in turn and tell after how many seeds it is found
    #[arg(long, conflicts_with_all = ["plant", "replay"])]
    plants: bool,
    /// How many seeds at a time (default: as many as there are processors)
    #[arg(long)]
    jobs: Option<usize>,
    /// Stop after this many findings
    #[arg(long, default_value_t = 1)]
    findings: usize,
}

fn range(text: &str) -> Result<Range<u64>, String> {
    let wrong = || format!("'{text}' is not a range: write 0..500");
    let (first, end) = text.split_once("..").ok_or_else(wrong)?;
    let first = first.parse().map_err(|_| wrong())?;
    let end = end.parse().map_err(|_| wrong())?;
    if first < end { Ok(first..end) } else { Err(wrong()) }
}

/// Runs the command.
///
/// # Errors
/// If no such bug can be planted, or a file or another program cannot be used.
pub fn run(args: Args) -> io::Result<ExitCode> {
    // A panic of a core is a finding, and told as one.
    std::panic::set_hook(Box::new(|_| {}));
    let processors = thread::available_parallelism().map_or(1, NonZero::get);
    let jobs = args.jobs.unwrap_or(processors);
    let bug = match args.plant.as_deref() {
        None => None,
        Some("list") => {
            list();
            return Ok(ExitCode::SUCCESS);
        }
        Some(name) => Some(Bug::by_name(name).ok_or_else(|| {
            let text =
                format!("no bug '{name}' can be planted; `--plant list` names those that can");
            io::Error::new(io::ErrorKind::InvalidInput, text)
        })?),
    };
    if args.with_and_without {
        let replayed = args.replay.map(|seed| vec![args.traced(args.simulation(seed, None))]);
        let runs = replayed.unwrap_or_else(|| args.simulations(None));
        return Ok(exit_code(crate::harm::run(&runs, jobs, args.findings)));
    }
    if args.plants {
        return Ok(plant_all(&args, jobs));
    }
    if !args.script.is_empty() {
        return scripts::play(&args, bug, jobs);
    }
    if let Some(folder) = &args.configurations {
        return cases::play(&args, folder, bug, jobs).map(exit_code);
    }
    if let Some(seed) = args.replay {
        let simulation = args.traced(args.simulation(seed, bug));
        return match &args.shrink {
            Some(path) => scripts::write(&simulation, None, path).map(exit_code),
            None => print_replay(&args, &simulation.run(), &options(&simulation)).map(exit_code),
        };
    }
    let tell = |seeds: u64, found: usize| {
        if seeds.is_multiple_of(500) {
            say!("{seeds} seeds, {found} with findings");
        }
    };
    let runs = match &args.from {
        Some(path) => listed(path, bug)?,
        None => args.simulations(bug),
    };
    if let Some(program) = &args.compare {
        return compare::run(&runs, program, jobs, args.findings).map(exit_code);
    }
    let outcome = run_simulations(&runs, jobs, args.findings, &tell);
    say!("{}", told(&outcome));
    for report in &outcome.found {
        if let Some(simulation) = runs.iter().find(|simulation| simulation.seed == report.seed) {
            print_finding(report, &options(simulation));
        }
    }
    let holds = outcome.found.is_empty();
    if let Some(path) = &args.select {
        std::fs::write(path, selection(&args, outcome))?;
    }
    Ok(exit_code(holds))
}

impl Args {
    fn mode(&self) -> Mode {
        if self.mixed {
            return Mode::Mixed;
        }
        if self.previews {
            return Mode::Previews;
        }
        if self.manifests {
            return Mode::Manifests;
        }
        if self.advice {
            return Mode::Advice;
        }
        if self.worn {
            return Mode::Worn;
        }
        if self.grey {
            return Mode::Grey;
        }
        if self.hostile {
            return Mode::Hostile;
        }
        if self.builds {
            return Mode::Builds;
        }
        if self.lacking {
            return Mode::Lacking;
        }
        let Self { halves, watchdogs, disks, aimed, harmless, huge, founding, .. } = *self;
        let flags = SimSettings {
            halves,
            watchdogs,
            disks,
            aimed,
            harmless,
            huge,
            founding,
            ..SimSettings::new(0)
        };
        Simulation::from(&flags).mode
    }

    fn simulation(&self, seed: u64, bug: Option<Bug>) -> Simulation {
        Simulation { bug, ..Simulation::new(seed, self.mode()) }
    }

    /// The run with the options of `--replay`.
    fn traced(&self, simulation: Simulation) -> Simulation {
        let until_us = self.until.map(|seconds| (seconds * 1e6) as u64);
        let tracing = if self.trace { Tracing::Print } else { Tracing::Last };
        Simulation { until_us, tracing, ..simulation }
    }

    fn simulations(&self, bug: Option<Bug>) -> Vec<Simulation> {
        self.seeds.clone().map(|seed| self.simulation(seed, bug)).collect()
    }
}

/// Reads the seeds of a file.
fn listed(path: &Path, bug: Option<Bug>) -> io::Result<Vec<Simulation>> {
    let text = std::fs::read_to_string(path).map_err(|error| in_file(path, error))?;
    let listed = seed_list::read_simulations(&text).map_err(|error| in_file(path, error))?;
    Ok(listed.into_iter().map(|simulation| Simulation { bug, ..simulation }).collect())
}

/// The text of a file with the seeds of a campaign that reach most.
fn selection(args: &Args, outcome: Outcome) -> String {
    let all: BTreeSet<_> =
        outcome.candidates.iter().flat_map(|candidate| &candidate.situations).collect();
    let all = all.len();
    let selected = select(outcome.candidates, SELECTED_EVENTS);
    let reached: usize = selected.iter().map(|(_, new)| new).sum();
    let Range { start, end } = args.seeds;
    let options = args.mode().options();
    let mut text = format!(
        "# Seeds that reach {reached} of the {all} situations that seeds {start}..{end} reach, each with the number that it adds.\n\
         # `lockstep-testbed sim --seeds {start}..{end}{options} --select FILE` made this list.\n"
    );
    for (seed, new) in selected {
        text.push_str(&format!("{seed}{options}  {new}\n"));
    }
    text
}

fn list() {
    for (_, name, what) in BUGS {
        say!("{name:<26}{what}");
    }
}

/// Prints the end of a single run. Returns whether it has kept the rules.
fn print_replay(args: &Args, report: &Report, options: &str) -> io::Result<bool> {
    let seed = report.seed;
    match &report.finding {
        Some(finding) if args.trace => {
            say!("\nrule {}: {}", finding.rule, finding.what)
        }
        Some(_) => print_finding(report, options),
        None => say!("seed {seed}: no rule was broken; {:?}", report.summary),
    }
    say!("fingerprint {:016x}", report.fingerprint);
    if let Some((path, text)) = args.cib.as_ref().zip(report.cib.as_deref()) {
        std::fs::write(path, text)?;
    }
    Ok(report.finding.is_none())
}

fn plant_all(args: &Args, jobs: usize) -> ExitCode {
    let mut missed = 0;
    for (bug, name, _) in BUGS {
        let outcome = run_simulations(&args.simulations(Some(*bug)), jobs, 1, &|_, _| {});
        match outcome.found.first() {
            Some(Report { seed, finding: Some(finding), .. }) => say!(
                "{name:<26}found after {:>4} seeds, by seed {seed}: rule {}: {}",
                outcome.seeds,
                finding.rule,
                finding.what
            ),
            _ => {
                missed += 1;
                say!("{name:<26}NOT FOUND in {} seeds", outcome.seeds);
            }
        }
    }
    exit_code(missed == 0)
}

fn told(outcome: &Outcome) -> String {
    let Outcome { seeds, total, found, .. } = outcome;
    if total.manifests > 0 {
        return format!(
            "{seeds} seeds, {} with findings: {} manifests applied, {} of them with a rename; \
             {} did not end as previewed because of an assumption that the preview had named",
            found.len(),
            total.manifests,
            total.renames,
            total.previews_excused,
        );
    }
    if total.previews > 0 {
        return format!(
            "{seeds} seeds, {} with findings: {} previews, {} of them in the middle of a plan or with a lost machine; \
             {} did not come true because of an assumption that they had named",
            found.len(),
            total.previews,
            total.previews_in_trouble,
            total.previews_excused,
        );
    }
    let uses =
        total.excuses.iter().map(|(excuse, uses)| format!("\n{uses:>9} times excused: {excuse:?}"));
    format!(
        "{seeds} seeds, {} with findings: {:.1} h of virtual time, {} faults, {} operations, \
         {} elections, {} log entries, {} changes acknowledged, {} plans, {} agent runs, \
         {} fencings, {} resets by watchdogs, {} snapshots made and {} taken up, {} writes to full disks, \
         {} damaged files, {} workers put back, {} wrong clocks, \
         {} half-broken states, {} renames, {} waits that came true, {} first remedies, \
         {} changes of members, {} configurations without rest{}",
        found.len(),
        total.time_us as f64 / 3.6e9,
        total.faults,
        total.operations,
        total.elections,
        total.entries,
        total.acknowledged,
        total.plans,
        total.runs,
        total.fencings,
        total.resets,
        total.snapshots,
        total.restores,
        total.full_disks,
        total.damaged_files,
        total.restored_memories,
        total.wrong_clocks,
        total.grey_faults,
        total.renames,
        total.waits,
        total.first_remedies,
        total.membership_changes,
        total.restless,
        String::from_iter(uses),
    )
}

fn print_finding(report: &Report, options: &str) {
    let Some(finding) = &report.finding else {
        return;
    };
    say!("\nseed {}: rule {} does NOT hold:", report.seed, finding.rule);
    say!("  {}", finding.what);
    say!("the last events:");
    for line in &report.trace {
        say!("  {line}");
    }
    say!("again: cargo run --profile ci -p lockstep-sim -- {options} --trace");
}

/// The options that replay a run.
fn options(simulation: &Simulation) -> String {
    let Simulation { seed, mode, bug, .. } = simulation;
    format!("--replay {seed}{}{}", mode.options(), plant_option(*bug))
}

fn plant_option(bug: Option<Bug>) -> String {
    bug.map(|bug| format!(" --plant {}", bug.name())).unwrap_or_default()
}

/// An error that begins with the name of its file.
fn in_file(path: &Path, error: impl Display) -> io::Error {
    io::Error::other(format!("{}: {error}", path.display()))
}

fn exit_code(holds: bool) -> ExitCode {
    if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
