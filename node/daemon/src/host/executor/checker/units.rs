//! Watches the units whose state can change at any time, and that no monitor covers: a real Pacemaker, and the parts of
//! wrappers.

use std::path::Path;
use std::time::Duration;

use lockstep_base::machine::own_unit;
use lockstep_model::checks::{OtherManager, Report, Verdict};
use lockstep_model::orders::AgentName;
use tokio::time::sleep;

use crate::host::agent::{Activity, Agents};
use crate::host::founding::MIGRATION;

/// Pause between two looks.
const LOOK_AGAIN: Duration = Duration::from_secs(10);
/// The same during a migration, whose finding must be gone when maintenance ends.
const LOOK_IN_MIGRATION: Duration = Duration::from_millis(250);

/// The daemons of the other manager, each with its unit. Lockstep's programs of these names are links.
const DAEMONS: [(&str, &str); 2] =
    [("/usr/sbin/corosync", "corosync.service"), ("/usr/sbin/pacemakerd", "pacemaker.service")];

/// The real Pacemaker or Corosync, if it runs or is enabled. A trial shares its machine, and has no rival there.
pub(super) async fn other_manager(agents: &Agents) -> Option<OtherManager> {
    own_unit()?;
    let was_migrating = Path::new(MIGRATION).exists();
    let (mut units, mut is_running) = (Vec::new(), false);
    for (program, unit) in DAEMONS {
        let is_real = Path::new(program).symlink_metadata().is_ok_and(|file| file.is_file());
        if is_real && let Some(activity) = agents.activity_of(unit).await {
            units.push(unit.to_owned());
            is_running |= activity == Activity::Running;
        }
    }
    // A migration may begin or end during this look.
    let is_migrating = was_migrating || Path::new(MIGRATION).exists();
    (!units.is_empty()).then_some(OtherManager { units, is_running, is_migrating })
}

/// Returns once the other manager differs from `known`, which is then updated, or a wrapper from the report.
pub(super) async fn watch(
    agents: &Agents,
    known: &mut Option<OtherManager>,
    report: Option<&Report>,
) {
    loop {
        let is_migrating = known.as_ref().is_some_and(|other| other.is_migrating);
        sleep(if is_migrating { LOOK_IN_MIGRATION } else { LOOK_AGAIN }).await;
        let other = other_manager(agents).await;
        if other != *known {
            *known = other;
            return;
        }
        for finding in report.iter().flat_map(|report| &report.findings) {
            let Verdict::Wraps(known) = &finding.verdict else { continue };
            let agent =
                AgentName { class: "systemd".into(), provider: None, kind: known.unit.clone() };
            if agents.wrapper(&agent).await.is_some_and(|present| present != *known) {
                return;
            }
        }
    }
}
