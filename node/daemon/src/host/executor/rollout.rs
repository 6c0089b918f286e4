//! Does this machine's part of a rolling restart: runs the hook, and has systemd reboot or restart.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::machine::own_unit;
use lockstep_base::process::Process;
use lockstep_base::text::for_log;
use lockstep_model::checks::{Chore, Demand};
use lockstep_model::cluster::command::{RolloutJob, RolloutStep};
use lockstep_model::cluster::rollout::Stage;
use tokio::sync::watch;

use super::checker::ask;
use super::relay::Relay;
use crate::analysis::rollout::HOOK_TIMEOUT_S;
use crate::host::agent::process::{self, Ended, Invocation};
use crate::host::fabric::peer_request::PeerRequest;

/// Pause after a request that failed.
const RETRY: Duration = Duration::from_secs(1);
/// Upper bound on the characters of a program's output in a reason.
const MAX_REASON: usize = 300;

/// Never ends.
pub(super) async fn do_chores(relay: Relay, mut demands: watch::Receiver<Demand>) {
    let mut seen = None;
    while let Some(chore) = next_chore(&mut demands, &mut seen).await {
        // A controller that is reading its log passes through the states of earlier rollouts.
        if report(&relay, chore.version, None).await {
            let step =
                carry_out(&chore).await.unwrap_or_else(|why| Some(RolloutStep::Stop { why }));
            report(&relay, chore.version, step).await;
        }
    }
}

/// Waits for another chore than the one last seen. Its version may be lower, because a log can lose entries.
async fn next_chore(
    demands: &mut watch::Receiver<Demand>,
    seen: &mut Option<Chore>,
) -> Option<Chore> {
    loop {
        *seen = demands.wait_for(|demand| demand.chore != *seen).await.ok()?.chore.clone();
        if seen.is_some() {
            return seen.clone();
        }
    }
}

/// Returns whether the chore was still at this version.
async fn report(relay: &Relay, version: u64, step: Option<RolloutStep>) -> bool {
    loop {
        let request = PeerRequest::Rollout { version, step: step.clone() };
        if let Some(is_current) = ask(relay, request).await {
            return is_current;
        }
        tokio::time::sleep(RETRY).await;
    }
}

async fn carry_out(Chore { job, stage, .. }: &Chore) -> Result<Option<RolloutStep>, String> {
    let unit =
        own_unit().ok_or("systemd has not started Lockstep there, so it cannot restart it")?;
    let systemctl = |arguments| run(Path::new("systemctl"), arguments);
    let Stage::Restarting { life } = stage else {
        if job.reboot && systemctl(vec!["is-enabled", unit]).await.is_err() {
            return Err(format!(
                "Lockstep would not start after the reboot: `systemctl enable {unit}`"
            ));
        }
        if let Some(hook) = &job.hook {
            run(&owned_by_root(Path::new(hook))?, Vec::new()).await?;
        }
        return Ok(Some(RolloutStep::Restart { life: present_life(job)? }));
    };
    if *life != present_life(job)? {
        return Ok(Some(RolloutStep::Rejoin));
    }
    systemctl(if job.reboot {
        vec!["--no-block", "reboot"]
    } else {
        vec!["--no-block", "restart", unit]
    })
    .await?;
    Ok(None)
}

/// An id that the restart changes.
fn present_life(job: &RolloutJob) -> Result<String, String> {
    const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
    let boot = std::fs::read_to_string(BOOT_ID).map_err(|error| format!("{BOOT_ID}: {error}"))?;
    Ok(if job.reboot { boot } else { format!("{boot}{}", Process::own()) })
}

/// The real path of a program that only root can change or replace.
fn owned_by_root(path: &Path) -> Result<PathBuf, String> {
    let failed = |error| format!("{}: {error}", path.display());
    let real = path.canonicalize().map_err(failed)?;
    for part in path.ancestors().chain(real.ancestors()) {
        let found = part.metadata().map_err(failed)?;
        if found.uid() != 0 || found.mode() & 0o022 != 0 {
            return Err(format!(
                "{} is not run, because other users than root can change {}",
                path.display(),
                part.display()
            ));
        }
    }
    Ok(real)
}

async fn run(program: &Path, arguments: Vec<&str>) -> Result<(), String> {
    let invocation = Invocation {
        program: program.to_owned(),
        arguments: arguments.iter().map(Into::into).collect(),
        environment: vec![(
            "PATH".into(),
            "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin".into(),
        )],
        timeout: Some(Duration::from_secs(HOOK_TIMEOUT_S.unsigned_abs())),
        ..Invocation::default()
    };
    let finished = process::run(invocation, |_| ()).await;
    let output = String::from_utf8_lossy_owned([&*finished.stdout, &*finished.stderr].concat());
    tracing::info!(program = %program.display(), ?arguments, output, "rolling restart");
    let last: String =
        output.trim().lines().last().unwrap_or("no output").chars().take(MAX_REASON).collect();
    let failure = match finished.ended {
        Ended::Exited(status) if status.success() => return Ok(()),
        Ended::Exited(status) => format!("failed ({status}): {}", for_log(&last)),
        Ended::TimedOut => format!("took too long: {}", for_log(&last)),
        Ended::NotStarted(error) => format!("cannot be run: {error}"),
    };
    Err(format!("{} {failure}", program.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[tokio::test]
    async fn a_chore_is_taken_once_even_if_its_version_is_lower() {
        let chore =
            |version| Some(Chore { version, job: RolloutJob::default(), stage: Stage::Preparing });
        let (sender, mut demands) = watch::channel(Demand::default());
        let mut seen = None;
        for version in [9, 3] {
            sender.send_modify(|demand| demand.chore = chore(version));
            assert_eq!(next_chore(&mut demands, &mut seen).await, chore(version));
        }
        sender.send_modify(|demand| demand.has_report = true);
        drop(sender);
        assert_eq!(next_chore(&mut demands, &mut seen).await, None);
    }

    #[tokio::test]
    async fn the_failure_of_a_hook_has_no_password() {
        let script = "echo E: Failed to fetch https://apt:RepoPw98765@repo.example/x; exit 1";
        let why = run(Path::new("/bin/sh"), vec!["-c", script]).await.unwrap_err();
        assert!(why.ends_with("https://apt:(taken out)@repo.example/x"), "{why}");
    }

    #[test]
    fn a_hook_that_other_users_could_replace_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::set_permissions(&folder, PermissionsExt::from_mode(0o777)).unwrap();
        let link = folder.path().join("hook");
        symlink("/bin/sh", &link).unwrap();
        assert!(owned_by_root(&link).unwrap_err().contains("other users than root"));
        assert!(owned_by_root(Path::new("/bin/sh -c reboot")).is_err());
    }
}
