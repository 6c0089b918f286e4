//! The engine's regression cases: `engine/testdata/<feature>/<case>.case`, one test per file.
//!
//! A case consists of a sentence that says what it shows, the description of a cluster, and the
//! expected results. `LOCKSTEP_UPDATE=1` updates the results. `engine/testdata/README.md` has the
//! details.

mod cib;
mod constraints;
mod explain;
mod fit;
mod fit_exchange;
mod fixture;
mod golden;
mod history;
mod random_cluster;
mod replanning;
mod shuffle;
mod without_effect;
mod words;

// Included as a file, because the testbed depends on the engine.
#[path = "../../../testbed/src/bench/families/mod.rs"]
#[allow(dead_code, unreachable_pub, reason = "the testbed uses more of it")]
mod families;

use replanning::{Life, Random};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use golden::Outcome;
use libtest_mimic::{Arguments, Failed, Trial};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::rearrange::Goal;
use lockstep_engine::time::Timestamp;

/// The numbers of clusters in random tests.
#[derive(Clone, Copy)]
struct Counts {
    of_each_family: u64,
    /// Clusters with many parts.
    crowds: u64,
    /// Such clusters that lose nodes.
    losses: u64,
    /// Clusters of guests, for each check.
    clouds: u64,
}

const SHORT: Counts = Counts { of_each_family: 1, crowds: 2, losses: 3, clouds: 20 };
/// For `.ci/long-tests`.
const LONG: Counts = Counts { of_each_family: 4, crowds: 8, losses: 12, clouds: 300 };

/// Number of random events in each of these clusters.
const EVENTS: usize = 12;
/// Number of random events after each case.
const EVENTS_OF_CASE: usize = 4;

/// Settings from the environment.
#[derive(Clone)]
struct Settings {
    /// Whether to update the expected results.
    update: bool,
    /// Where to write CIBs and full outputs, if anywhere.
    render: Option<PathBuf>,
}

#[expect(
    clippy::disallowed_methods,
    reason = "a test runner's switches come from the shell that runs it; no engine reads them"
)]
fn main() -> ExitCode {
    let settings = Settings {
        update: std::env::var_os("LOCKSTEP_UPDATE").is_some(),
        render: std::env::var_os("LOCKSTEP_RENDER").map(PathBuf::from),
    };
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    let mut trials = vec![Trial::test("there are cases of every feature", {
        let root = root.clone();
        move || check_inventory(&root)
    })];
    let update = settings.update;
    trials.push(Trial::test("digests are the same on every machine", {
        let root = root.clone();
        move || check_digests(&root, update)
    }));
    trials.push(Trial::test("fit: all guests change sides", || Ok(fit_exchange::check()?)));
    trials.extend(random_trials("", SHORT));
    trials.extend(random_trials("long_", LONG).into_iter().map(|it| it.with_ignored_flag(true)));
    for (name, path) in cases(&root) {
        let settings = settings.clone();
        trials.push(Trial::test(name.clone(), move || {
            run(&name, &path, &settings).map_err(Failed::from)
        }));
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

fn random_trials(prefix: &str, counts: Counts) -> Vec<Trial> {
    let Counts { of_each_family, crowds, losses, clouds } = counts;
    let mut trials = vec![
        Trial::test(format!("{prefix}planning again: crowd"), move || check_crowds(crowds)),
        Trial::test(format!("{prefix}planning again: lost nodes"), move || check_losses(losses)),
        Trial::test(format!("{prefix}fit: lost hosts"), move || {
            check_clouds(clouds, fit::check_loss)
        }),
    ];
    for family in families::ALL {
        let name = format!("{prefix}planning again: {}", family.name);
        trials.push(Trial::test(name, move || check_family(family, of_each_family)));
    }
    for goal in [Goal::Room, Goal::Reserve, Goal::Balance] {
        let check = move || check_clouds(clouds, |seed| fit::check_rearrangement(seed, goal));
        trials.push(Trial::test(format!("{prefix}fit: rearranging for {goal:?}"), check));
    }
    trials
}

/// Cases by name, sorted.
fn cases(root: &Path) -> Vec<(String, PathBuf)> {
    let entries = |directory: &Path| {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        entries.map(|entry| entry.path()).collect::<Vec<_>>()
    };
    let features = entries(root).into_iter();
    let files = features.flat_map(|feature| entries(&feature));
    let mut cases: Vec<(String, PathBuf)> = files
        .filter(|path| path.extension().is_some_and(|extension| extension == "case"))
        .filter_map(|path| {
            let name = path.strip_prefix(root).ok()?.with_extension("");
            Some((name.to_str()?.to_owned(), path))
        })
        .collect();
    cases.sort();
    cases
}

fn check_inventory(root: &Path) -> Result<(), Failed> {
    let found = cases(root).len();
    if found < 200 {
        return Err(format!("only {found} cases below {}", root.display()).into());
    }
    Ok(())
}

fn run(name: &str, path: &Path, settings: &Settings) -> Result<(), String> {
    let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
    if !text.starts_with("# ") {
        return Err("the first line must begin with \"# \" and say what the case shows".to_owned());
    }
    let (input, golden) = match text.find("--- ") {
        Some(position) => text.split_at(position),
        None => (text.as_str(), ""),
    };
    let fixture = fixture::read(input)?;
    let outcome = Outcome::of(&fixture)?;
    if let Some(directory) = &settings.render {
        render(&directory.join(name), &fixture, &outcome).map_err(|error| error.to_string())?;
    }
    check_determinism(&fixture, &outcome)?;
    let cib = Document::parse(outcome.cib.as_bytes(), &Limits::default());
    let cib = cib.map_err(|error| error.message().to_string())?;
    without_effect::check(&cib, Timestamp::utc(fixture.now))?;
    let life = (Life::Wild, EVENTS_OF_CASE);
    replanning::live(cib, fixture.now, life, name.len() as u64)?;
    outcome.check(&fixture)?;
    let actual = outcome.golden(&fixture);
    if settings.update {
        let input = input.trim_end();
        let text = format!("{input}\n{actual}");
        return fs::write(path, text).map_err(|error| error.to_string());
    }
    if actual == golden {
        return Ok(());
    }
    Err(format!(
        "the outcome changed (LOCKSTEP_UPDATE=1 accepts it):\n{}",
        differences(golden, &actual)
    ))
}

/// Runs small clusters of a family through random events.
fn check_family(family: &families::Family, seeds: u64) -> Result<(), Failed> {
    for seed in 0..seeds {
        let text = (family.make)(4 + seed as usize);
        let limits = Limits::default();
        let cib = Document::parse(text.as_bytes(), &limits).map_err(|error| error.message())?;
        replanning::live(cib, fixture::NOW, (Life::Wild, EVENTS), seed)?;
    }
    Ok(())
}

/// Runs clusters with many small parts through events that affect few of them.
fn check_crowds(seeds: u64) -> Result<(), Failed> {
    for seed in 0..seeds {
        let text = random_cluster::make(&mut Random(seed));
        let limits = Limits::default();
        let cib = Document::parse(text.as_bytes(), &limits).map_err(|error| error.message())?;
        replanning::live(cib, fixture::NOW, (Life::Calm, EVENTS), seed)?;
    }
    Ok(())
}

/// The same with lost nodes, and options under which their loss leaves most resources alone.
fn check_losses(seeds: u64) -> Result<(), Failed> {
    for seed in 0..seeds {
        let mut random = Random(seed);
        let text = random_cluster::make(&mut random);
        let mut cib = Document::parse(text.as_bytes(), &Limits::default())
            .map_err(|error| error.message())?;
        let strategy =
            cib.subtree(cib.root()).find(|e| cib.attr(*e, "name") == Some("placement-strategy"));
        let option = strategy.ok_or("there is no placement strategy")?;
        cib.set_attr(
            option,
            "name",
            random.of(&["fencing-enabled", "enable-startup-probes", "concurrent-fencing"]),
        );
        cib.set_attr(option, "value", "false");
        replanning::live(cib, fixture::NOW, (Life::Losses, EVENTS), seed)?;
    }
    Ok(())
}

/// Runs a check that says whether its cluster needed a migration. Some have to.
fn check_clouds(seeds: u64, check: impl Fn(u64) -> Result<bool, String>) -> Result<(), Failed> {
    let mut migrated = 0;
    for seed in 0..seeds {
        migrated += u64::from(check(seed).map_err(|why| format!("seed {seed}: {why}"))?);
    }
    if migrated < seeds / 50 {
        return Err(format!("only {migrated} clusters needed a migration").into());
    }
    Ok(())
}

/// Checks that repetition gives the same bytes, and that equivalent input gives the same decisions.
fn check_determinism(fixture: &fixture::Fixture, outcome: &Outcome) -> Result<(), String> {
    if Outcome::of(fixture)? != *outcome {
        return Err("two runs differ".to_owned());
    }
    for seed in [0x5eed, 0xf00d] {
        let shuffled =
            fixture::Fixture { cib: shuffle::neutral(&fixture.cib, seed)?, ..fixture.clone() };
        if !Outcome::of(&shuffled)?.decides_like(outcome) {
            return Err(format!(
                "another order of attributes and sections (seed {seed:#x}) changes decisions"
            ));
        }
    }
    Ok(())
}

/// Compares digests of all results, one line per case. They are the same on every machine.
fn check_digests(root: &Path, update: bool) -> Result<(), Failed> {
    let mut digests = String::new();
    for (name, path) in cases(root) {
        let text = fs::read_to_string(path)?;
        let input = text.split("--- ").next().unwrap_or_default();
        let outcome = Outcome::of(&fixture::read(input)?)?;
        digests += &format!("{} {name}\n", outcome.digest());
    }
    let path = root.join("digests");
    if update {
        return Ok(fs::write(path, digests)?);
    }
    let known = fs::read_to_string(&path)?;
    let changed = differences(&known, &digests);
    if changed.is_empty() {
        return Ok(());
    }
    Err(format!("digests changed (LOCKSTEP_UPDATE=1 accepts that):\n{changed}").into())
}

/// Lines that occur in only one of two texts.
fn differences(golden: &str, actual: &str) -> String {
    let only = |sign: char, one: &str, other: &str| {
        let lines = one.lines().filter(|line| !other.lines().any(|known| known == *line));
        lines.map(|line| format!("{sign} {line}\n")).collect::<String>()
    };
    only('-', golden, actual) + &only('+', actual, golden)
}

/// Writes input and expected output for `crm_simulate`.
fn render(stem: &Path, fixture: &fixture::Fixture, outcome: &Outcome) -> std::io::Result<()> {
    if let Some(directory) = stem.parent() {
        fs::create_dir_all(directory)?;
    }
    let files = [
        ("xml", &outcome.cib),
        ("date", &fixture.date),
        ("summary", &outcome.story),
        ("scores", &outcome.scores),
        ("exp", &outcome.xml),
        ("dot", &outcome.dot),
    ];
    for (extension, text) in files {
        fs::write(stem.with_extension(extension), text)?;
    }
    Ok(())
}
