//! What hosts report about their hypervisors and guests.

use lockstep_engine::Severity;
use lockstep_model::checks::{Subject, Verdict};
use lockstep_model::cluster::base_name;
use lockstep_model::command_line::CommandLine;

use super::{Problem, duration};

/// libvirt's reason for a guest that an operator has suspended.
const BY_USER: &str = "user";

/// The problem of a host's finding; `None` if the finding is of another kind.
pub(super) fn problem(
    subject: &Subject,
    verdict: &Verdict,
    host: &str,
    now: i64,
) -> Option<Problem> {
    let problem = match (subject, verdict) {
        (Subject::Machine, Verdict::NoHypervisor { why }) => no_hypervisor(host, why),
        (Subject::Service { resource }, _) => {
            let guest = base_name(resource);
            of_guest(guest, verdict, host, now)?.of(guest)
        }
        _ => return None,
    };
    Some(problem.at(host))
}

fn no_hypervisor(host: &str, why: &str) -> Problem {
    Problem::new(Severity::Warning, format!("The hypervisor of {host} does not answer"))
        .because(&format!("{why}. Its guests count as running while their processes live"))
        .advised(format!(
            "restart libvirt's daemon on {host}. Until then, a guest that has to stop there gets {host} fenced"
        ))
}

fn of_guest(guest: &str, verdict: &Verdict, host: &str, now: i64) -> Option<Problem> {
    Some(match verdict {
        Verdict::Paused { why } => {
            let severity = if why == BY_USER { Severity::Notice } else { Severity::Error };
            Problem::new(severity, format!("{guest} is paused on {host}"))
                .because(&format!("libvirt gives the reason \"{why}\""))
                .advised(format!(
                    "remove the cause, and resume the guest with `virsh resume` on {host}"
                ))
        }
        Verdict::Overlooked => Problem::new(
            Severity::Warning,
            format!("{guest} runs on {host}, but its agent does not find it"),
        )
        .because("it can neither migrate nor shut down in order")
        .advised(format!("let {host} read the definition of {guest} again")),
        Verdict::Migrates { to, since, timeout_s, percent } => {
            let lasted_s = now.saturating_sub(*since);
            let mut progress = format!("it has run for {}", duration(lasted_s));
            if let Ok(timeout_s @ 1..) = i64::try_from(*timeout_s) {
                progress += &format!(" of at most {}", duration(timeout_s));
            }
            progress
                .extend(percent.map(|percent| format!(", and has sent {percent} % of the memory")));
            Problem::new(Severity::Notice, format!("{guest} is migrating from {host} to {to}"))
                .because(&progress)
                .advised(format!("to keep it on {host}:"))
                .helped_by(CommandLine::new("lockstep resource cancel-migration").arg(guest))
        }
        _ => return None,
    })
}
