//! `--shrink` and `--script`: writes and plays scripts.

use std::fs::{self, File};
use std::io::{self, Read};
use std::ops::ControlFlow::Continue;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use super::{Args, exit_code, in_file, plant_option, print_finding, print_replay};
use crate::campaign::in_parallel;
use crate::cases::Case;
use crate::cases::folder::Folder;
use crate::output::say;
use crate::script::{Failure, Script, TRIAL_RUNS, shrink};
use crate::{Bug, Simulation};

/// Upper bound on the size of a script.
const MAX_BYTES: u64 = 1 << 20;

/// Writes the script of a finding. Returns whether that script would outlast a change of the timing.
pub(super) fn write(
    simulation: &Simulation,
    case: Option<(String, Arc<Case>)>,
    path: &Path,
) -> io::Result<bool> {
    if path.exists() {
        return Err(in_file(path, "this file exists: choose another name, or delete it"));
    }
    let progress = |script: &Script| {
        let text = script.to_string();
        say!("{} events in {} lines", script.event_count(), text.lines().count());
        // An interrupted run leaves its shortest script. The last write below reports errors.
        fs::write(path, text).ok();
    };
    let shrunk = shrink(simulation, case, &progress).map_err(io::Error::other)?;
    let (script, hits) = (&shrunk.script, shrunk.hits);
    say!("\n{script}");
    fs::write(path, script.to_string()).map_err(|error| in_file(path, error))?;
    say!(
        "{}: {} of {} events are left. They break the rule in {hits} of {TRIAL_RUNS} runs with other timing.",
        path.display(),
        script.event_count(),
        shrunk.events_before,
    );
    if hits == 0 {
        say!(
            "This script depends on its seed. Use it to find the cause, and write a test in the crate at fault."
        );
    }
    Ok(hits > 0)
}

pub(super) fn play(args: &Args, bug: Option<Bug>, jobs: usize) -> io::Result<ExitCode> {
    if !args.mode().options().is_empty() {
        return Err(io::Error::other(format!(
            "a script has its own mode: leave out{}",
            args.mode().options()
        )));
    }
    let mut scripts = Vec::new();
    for path in &args.script {
        let mut script = read(path).map_err(|error| in_file(path, error))?;
        script.plant = bug.or(script.plant);
        if let Some(name) = &script.case_name {
            let Some(folder) = &args.configurations else {
                say!("SKIPPED: {} needs --configurations, a folder with {name}", path.display());
                continue;
            };
            script.case = Some(read_case(folder, name).map_err(|error| in_file(folder, error))?);
        }
        scripts.push((path, script));
    }
    let mut failed = 0;
    if let Some(seed) = args.replay {
        for (path, script) in &scripts {
            let (report, choices) =
                script.play(&args.traced(Simulation { bug, ..script.simulation(seed) }));
            for part in script.unused_parts(&choices.into_used()) {
                say!("this run has not used {part}");
            }
            failed += usize::from(!print_replay(args, &report, &options(path, seed, bug))?);
        }
        return Ok(exit_code(failed == 0));
    }
    let check = |(_, script): &(_, Script)| script.check();
    in_parallel(&scripts, jobs, check, |(path, script), result| {
        if let Err(failure) = result {
            failed += 1;
            print_failure(path, script, failure);
        }
        Continue(())
    });
    let runs: u64 = scripts.iter().map(|(_, script)| script.runs).sum();
    say!("{} scripts with {runs} runs, {failed} failed", scripts.len());
    Ok(exit_code(failed == 0))
}

fn read(path: &Path) -> io::Result<Script> {
    let text = io::read_to_string(File::open(path)?.take(MAX_BYTES + 1))?;
    if text.len() as u64 > MAX_BYTES {
        return Err(io::Error::other(format!("a script has at most {MAX_BYTES} bytes")));
    }
    text.parse().map_err(io::Error::other)
}

fn read_case(path: &Path, name: &str) -> io::Result<Arc<Case>> {
    let folder = Folder::open(path)?;
    let file = folder.named(name).ok_or_else(|| io::Error::other(format!("it has no {name}")))?;
    file.case().cloned().map_err(|why| in_file(&file.path, why))
}

fn print_failure(path: &Path, script: &Script, failure: Failure) {
    say!("FAILED: {}", path.display());
    match failure {
        Failure::Finding(report) => print_finding(&report, &options(path, report.seed, None)),
        Failure::Misses(bug) => say!(
            "  no run breaks rule {} with the bug {}: mend the rule's check, or shrink a new finding",
            script.rule,
            bug.name()
        ),
        Failure::Unused(parts) => {
            parts.iter().for_each(|part| say!("  no run has used {part}"));
            say!(
                "  Correct these names and values: see \"Keep a finding\" in docs/internals/simulation.md."
            );
        }
    }
}

/// The options that replay one run of a script.
fn options(path: &Path, seed: u64, bug: Option<Bug>) -> String {
    format!("--script {} --replay {seed}{}", path.display(), plant_option(bug))
}
