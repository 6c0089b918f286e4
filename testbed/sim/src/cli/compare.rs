//! `--compare`: checks that two builds do the same in each seed.
//!
//! The other build is only asked to `--replay`, so it can be any earlier version.

use std::io;
use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::process::Command;

use super::{in_file, options};
use crate::campaign::in_parallel;
use crate::output::say;
use crate::{Simulation, Tracing};

/// The number of common lines that are shown before a difference.
const CONTEXT: usize = 8;

/// What a cluster did in one run.
#[derive(Clone, Debug)]
struct Behaviour {
    trace: Vec<String>,
    fingerprint: String,
    cib: String,
}

/// Compares runs until `enough` of them differ. Returns whether all are the same.
pub(super) fn run(
    runs: &[Simulation],
    program: &Path,
    jobs: usize,
    enough: usize,
) -> io::Result<bool> {
    let other = Build::at(program).map_err(|error| in_file(program, error))?;
    let compare = |run: &Simulation| Ok(difference(&own_behaviour(run), &other.behaviour(run)?));
    let (mut same, mut different, mut failure) = (0, 0, None);
    in_parallel(runs, jobs, compare, |run, result: io::Result<_>| {
        match result {
            Ok(None) => same += 1,
            Ok(Some(difference)) => {
                different += 1;
                say!("{}: {difference}\n", options(run));
            }
            Err(error) => failure = Some(in_file(program, error)),
        }
        if failure.is_some() || different >= enough.max(1) { Break(()) } else { Continue(()) }
    });
    if let Some(error) = failure {
        return Err(error);
    }
    say!("of {} seeds, {same} do the same in both builds, and {different} differ", runs.len());
    Ok(different == 0)
}

fn own_behaviour(run: &Simulation) -> Behaviour {
    let report = Simulation { tracing: Tracing::All, ..run.clone() }.run();
    Behaviour {
        trace: report.trace.iter().flat_map(|note| note.lines()).map(String::from).collect(),
        fingerprint: format!("{:016x}", report.fingerprint),
        cib: report.cib.unwrap_or_default(),
    }
}

/// Another program that has the simulator.
struct Build<'a> {
    program: &'a Path,
    /// `lockstep-testbed` needs this word before the options.
    command: Option<&'static str>,
}

impl<'a> Build<'a> {
    fn at(program: &'a Path) -> io::Result<Self> {
        let has_command = Command::new(program).args(["sim", "--help"]).output()?.status.success();
        Ok(Self { program, command: has_command.then_some("sim") })
    }

    fn behaviour(&self, run: &Simulation) -> io::Result<Behaviour> {
        let mut command = Command::new(self.program);
        command.args(self.command).args(options(run).split(' ')).arg("--trace");
        if run.mode.setup(run.seed).is_some() {
            command.args(["--cib", "/dev/stdout"]);
        }
        let output = command.output()?;
        read(&String::from_utf8_lossy(&output.stdout)).ok_or_else(|| {
            io::Error::other(format!(
                "`{}` printed no fingerprint ({}); name a build of the simulator that has these options\n{}",
                options(run),
                output.status,
                String::from_utf8_lossy(&output.stderr).trim_end()
            ))
        })
    }
}

/// Reads the output of a replay: the trace, a line with the verdict, the fingerprint, and the CIB.
fn read(output: &str) -> Option<Behaviour> {
    let (before, rest) = output.split_once("\nfingerprint ")?;
    let ((trace, _verdict), (fingerprint, cib)) =
        (before.rsplit_once('\n')?, rest.split_once('\n')?);
    let trace = trace.lines().map(String::from).collect();
    Some(Behaviour { trace, fingerprint: fingerprint.into(), cib: cib.into() })
}

fn difference(own: &Behaviour, other: &Behaviour) -> Option<String> {
    if own.fingerprint == other.fingerprint {
        let [own, other] = [own, other].map(|it| Vec::from_iter(it.cib.lines().map(String::from)));
        return Some(format!("the last CIBs differ\n{}", first_difference(&own, &other)?));
    }
    Some(match first_difference(&own.trace, &other.trace) {
        Some(lines) => format!("the traces differ\n{lines}"),
        None => {
            "the traces are equal, but the messages or timers between their lines differ".into()
        }
    })
}

fn first_difference(own: &[String], other: &[String]) -> Option<String> {
    let at = (0..own.len().max(other.len())).find(|at| own.get(*at) != other.get(*at))?;
    let common = own[at.saturating_sub(CONTEXT)..at].iter().map(|line| format!("both:  {line}\n"));
    let [own, other] = [own, other].map(|lines| lines.get(at).map_or("(ends)", String::as_str));
    Some(format!("{}this:  {own}\nother: {other}", String::from_iter(common)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLAY: &str = "1 starts\n2 stops\nseed 7: no rule was broken\nfingerprint 0a\n<cib/>\n";

    fn after(changes: &[(&str, &str)]) -> Option<String> {
        let changed = changes.iter().fold(REPLAY.to_owned(), |text, (a, b)| text.replace(a, b));
        difference(&read(REPLAY).unwrap(), &read(&changed).unwrap())
    }

    #[test]
    fn each_kind_of_difference_is_shown() {
        assert_eq!(after(&[]), None);
        assert_eq!(
            after(&[("0a", "0b"), ("2 stops\n", "")]).unwrap(),
            "the traces differ\nboth:  1 starts\nthis:  2 stops\nother: (ends)"
        );
        assert!(after(&[("0a", "0b")]).unwrap().contains("messages or timers"));
        assert!(after(&[("<cib/>", "<cib a='1'/>")]).unwrap().contains("CIBs differ"));
    }

    #[test]
    fn a_program_that_replays_nothing_proves_nothing() {
        let runs = [Simulation::new(0, crate::mode::Mode::Founding)];
        let error = run(&runs, Path::new("true"), 1, 1).unwrap_err();
        assert!(error.to_string().contains("printed no fingerprint"), "{error}");
    }
}
