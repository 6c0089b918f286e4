//! Plays the configurations of a folder.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;

use super::{Args, in_file, plant_option, print_finding, print_replay, scripts, told};
use crate::campaign::{Outcome, in_parallel};
use crate::cases::folder::Folder;
use crate::mode::Mode;
use crate::output::say;
use crate::{Bug, Simulation};

/// Returns whether all runs have kept the rules.
pub(super) fn play(args: &Args, path: &Path, bug: Option<Bug>, jobs: usize) -> io::Result<bool> {
    let folder = Folder::open(path).map_err(|error| in_file(path, error))?;
    // A single file gives a seed the same run, whatever else is in its folder.
    let options = |seed| {
        let file = folder.of_seed(seed).path.display();
        format!("--replay {seed} --configurations {file}{}", plant_option(bug))
    };
    if let Some(seed) = args.replay {
        let file = folder.of_seed(seed);
        let case = file.case().map_err(|why| in_file(&file.path, why))?;
        if let Some(script) = &args.shrink {
            let simulation = Simulation { bug, ..Simulation::new(seed, Mode::Mixed) };
            return scripts::write(&simulation, Some((file.name(), case.clone())), script);
        }
        let report = args.traced(args.simulation(seed, bug)).run_case(case);
        return print_replay(args, &report, &options(seed));
    }
    let (mut outcome, mut played, mut unplayable) =
        (Outcome::default(), BTreeSet::new(), BTreeMap::new());
    let run = |it: &Simulation| folder.of_seed(it.seed).case().map(|case| it.run_case(case));
    in_parallel(&args.simulations(bug), jobs, run, |simulation, result| {
        let file = &folder.of_seed(simulation.seed).path;
        match result {
            Ok(report) => {
                played.insert(file);
                outcome.add(report);
            }
            Err(why) => drop(unplayable.insert(file, why)),
        }
        if outcome.found.len() < args.findings { Continue(()) } else { Break(()) }
    });
    say!("{}", told(&outcome));
    let (all, refused) = (folder.len(), unplayable.len());
    say!("{} of {all} configurations were played, and {refused} cannot be played", played.len());
    for (file, why) in unplayable {
        say!("  {}: {why}", file.display());
    }
    outcome.found.sort_by_key(|report| report.seed);
    for report in &outcome.found {
        print_finding(report, &options(report.seed));
    }
    Ok(outcome.found.is_empty() && !played.is_empty())
}
