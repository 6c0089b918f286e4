//! Reads the result of an agent's run: its code, and what the agent has said about a failure.
//!
//! Many agents repeat an attempt until they are killed. So their words count however they have ended.

use lockstep_base::machine::own_unit;
use lockstep_model::orders::{Operation, Outcome, ResultCode, Status};

use super::process::{Ended, Finished, Invocation};
use super::redaction::redact;
use super::systemd::journal;

/// Number of bytes that are kept of a service's own output. The agent's output gets the rest of an outcome.
const OF_SERVICE: usize = 1024;

/// The outcome that the end of an agent's process means.
pub fn read_result(operation: &Operation, finished: Finished) -> Outcome {
    read_logged_result(operation, finished, "")
}

/// The same for an agent that has also written these lines to its log.
pub(super) fn read_logged_result(
    operation: &Operation,
    finished: Finished,
    logged: &str,
) -> Outcome {
    let Finished { ended, stdout, stderr } = finished;
    let (outcome, stderr) = (of_end(operation, ended), String::from_utf8_lossy(&stderr));
    if !is_failure(operation, &outcome) {
        return quoting(outcome, exit_reason(&stderr));
    }
    // Alerts derive the code of a failed fencing from its standard error alone.
    let stdout = if operation.agent.class == "stonith" { &[][..] } else { &stdout };
    let output = format!("{}{logged}{stderr}", String::from_utf8_lossy(stdout));
    with_reason_in(outcome, &output)
}

/// Whether an outcome is a failure of its operation. Only a probe expects to find nothing.
pub(super) fn is_failure(operation: &Operation, outcome: &Outcome) -> bool {
    let is_probe =
        matches!(operation.task.as_str(), "monitor" | "status") && operation.interval_ms == 0;
    !outcome.is_running() && (outcome.code != ResultCode::NOT_RUNNING || !is_probe)
}

/// Gives a failure an agent's output, and adds the reason in that output to its own.
pub(crate) fn with_reason_in(failure: Outcome, output: &str) -> Outcome {
    quoting(failure, exit_reason(output).or_else(|| last_error(output)))
        .with_output(output.as_bytes())
}

/// Adds the last lines of the service to a timeout. An agent that waits for its service seldom knows why.
pub(super) async fn with_service_output(
    operation: &Operation,
    agent: &Invocation,
    outcome: Outcome,
) -> Outcome {
    if outcome.status != Status::Timeout || own_unit().is_none() {
        return outcome;
    }
    let Some(lines) = journal::of_service(&operation.resource).await else { return outcome };
    let heading = format!("{}\njournalctl -t {}:\n", outcome.output, operation.resource);
    outcome.with_output(&[heading.into_bytes(), redact(agent, &lines, OF_SERVICE)].concat())
}

/// The outcome without the agent's words.
fn of_end(operation: &Operation, ended: Ended) -> Outcome {
    let Operation { agent, task, timeout_ms, .. } = operation;
    match ended {
        Ended::Exited(status) => match status.code() {
            // Also "not installed" and "not implemented": the engine reads those from the code.
            Some(exit) if agent.class != "ocf" || ResultCode::of_ocf_agent(exit).0 == exit => {
                Outcome::new(ResultCode(exit), Status::Done, "")
            }
            Some(exit) => {
                let reason = format!("the agent exited with the unknown code {exit}");
                Outcome::new(ResultCode::of_ocf_agent(exit), Status::Done, reason)
            }
            None => Outcome::error(format!("'{agent}' was ended by a signal: {status}")),
        },
        Ended::TimedOut => {
            let reason = format!("{task} did not complete within {timeout_ms} ms");
            Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, reason)
        }
        Ended::NotStarted(error) => Outcome::error(format!("'{agent}' cannot be run: {error}")),
    }
}

fn quoting(outcome: Outcome, said: Option<&str>) -> Outcome {
    let reason = match said {
        None => return outcome,
        Some(said) if outcome.reason.is_empty() => said.to_owned(),
        Some(said) => format!("{}: {said}", outcome.reason),
    };
    Outcome::new(outcome.code, outcome.status, reason)
}

/// The last line of an agent's output that is marked as an error, without the mark.
fn last_error(output: &str) -> Option<&str> {
    let errors = output.lines().filter_map(|line| Some(line.split_once("ERROR:")?.1.trim()));
    errors.rev().find(|error| !error.is_empty()).map(|error| error.trim_end_matches(':'))
}

/// The rest of the last line with `ocf-exit-reason:` (OCF 1.1).
fn exit_reason(output: &str) -> Option<&str> {
    let reason = output.rsplit_once("ocf-exit-reason:")?.1.lines().next()?.trim();
    (!reason.is_empty()).then_some(reason)
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::ExitStatus;

    use super::*;

    fn reason(agent: &str, task: &str, ended: Ended, stderr: &str) -> String {
        let operation =
            Operation { timeout_ms: 12_000, ..Operation::alone(agent.parse().unwrap(), task) };
        read_result(&operation, Finished { ended, stdout: Vec::new(), stderr: stderr.into() })
            .reason
    }

    fn exited(code: i32) -> Ended {
        Ended::Exited(ExitStatus::from_raw(code << 8))
    }

    #[test]
    fn a_failure_has_the_exit_reason_or_the_last_error() {
        let several = "ERROR: first\nMay 4 ERROR: unknown directive\nINFO: done\nERROR:";
        for (task, code, output, expected) in [
            ("start", 1, several, "unknown directive"),
            ("start", 1, "ERROR: cannot open:", "cannot open"),
            ("start", 1, "ocf-exit-reason:refused\nERROR: other", "refused"),
            ("start", 1, "INFO: starting", ""),
            ("start", 7, "ERROR: not running", "not running"),
            ("monitor", 7, "ERROR: not running", ""),
        ] {
            assert_eq!(reason("ocf:a:B", task, exited(code), output), expected, "{output}");
        }
    }

    #[test]
    fn a_failure_has_the_words_of_its_agent_however_that_has_ended() {
        for agent in ["ocf:a:B", "lsb:b", "stonith:fence_b"] {
            for said in ["ocf-exit-reason:busy\nINFO: again", "ERROR: busy\nINFO: again"] {
                let late = reason(agent, "stop", Ended::TimedOut, said);
                assert_eq!(late, "stop did not complete within 12000 ms: busy");
                for ended in [Ended::Exited(ExitStatus::from_raw(9)), exited(1), exited(127)] {
                    assert!(reason(agent, "stop", ended, said).ends_with("busy"), "{agent}");
                }
            }
        }
    }
}
