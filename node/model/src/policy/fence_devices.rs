//! Finds fence devices and fencing levels that would not do what an operator expects.

use lockstep_engine::config::NodeKind;
use lockstep_engine::constraint::Constraints;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Diagnostic};

use crate::cluster::fencing::devices::{self, Configured};
use crate::cluster::fencing::topology::{all_levels, devices_of, selects, topology};
use crate::edit;
use crate::orders::Device;

#[cfg(test)]
mod tests;

struct Setup<'c> {
    cib: &'c Document,
    devices: Vec<Configured>,
    /// The nodes that devices fence, each with the devices in its levels, if it has levels.
    nodes: Vec<(&'c str, Option<Vec<&'c str>>)>,
    has_unfencing: bool,
}

pub(super) fn warnings(
    cib: &Document,
    cluster: &Cluster,
    constraints: &Constraints,
    now: Timestamp,
) -> Vec<Diagnostic> {
    let machines = cluster.state.nodes.iter().filter(|node| node.kind != NodeKind::Guest);
    let in_levels = |node| Some(topology(cib, node)?.into_values().flatten().collect());
    let setup = Setup {
        cib,
        devices: devices::enabled(devices::of_state(cib, &cluster.state, constraints, now)),
        nodes: machines.map(|node| (&*node.name, in_levels(&node.name))).collect(),
        has_unfencing: cluster.config.options.unfencing,
    };
    let mut found = Vec::from_iter(all_levels(cib).filter_map(|level| setup.without_nodes(level)));
    for device in &setup.devices {
        let faults = [
            setup.never_on(device),
            setup.hidden(device),
            setup.leaves_a_supply(device),
            device.settings().find_map(stray_entry),
            device.settings().find_map(defused),
        ];
        found.extend(faults.into_iter().flatten().map(|fault| {
            let message = format!("fence device '{}' {fault}", device.id);
            Diagnostic::warning(edit::resource(cib, &device.id), message)
        }));
    }
    found
}

impl Setup<'_> {
    /// The engine reports the levels that name an unknown node.
    fn without_nodes(&self, level: ElementId) -> Option<Diagnostic> {
        let cib = self.cib;
        let is_idle = cib.attr(level, "target").is_none()
            && !self.nodes.is_empty()
            && !self.nodes.iter().any(|(node, _)| selects(cib, level, node));
        let id = cib.id(level).filter(|_| is_idle)?;
        let message = format!("fencing level '{id}' has no effect, because it matches no node");
        Some(Diagnostic::warning(level, message))
    }

    fn never_on(&self, device: &Configured) -> Option<String> {
        let is_undone = device.unfences && self.has_unfencing;
        (device.only_takes_access() && !device.only_listens() && !is_undone)
            .then(|| "never gives a node its access back: set its option provides=unfencing".into())
    }

    fn hidden(&self, device: &Configured) -> Option<String> {
        let mut targets = self.nodes.iter().filter(|(node, _)| device.can_fence(node)).peekable();
        targets.peek()?;
        targets
            .all(|(_, used)| used.as_ref().is_some_and(|used| !used.contains(&&*device.id)))
            .then(|| {
                "fences no node, because no fencing level of its nodes names it: add it to one"
                    .into()
            })
    }

    /// A device that a level combines with another one of its kind only switches one of a machine's supplies or paths.
    fn leaves_a_supply(&self, device: &Configured) -> Option<String> {
        let of_its_kind = |id: &str| {
            self.devices
                .iter()
                .find(|it| it.id == id && it.id != device.id && it.agent == device.agent)
        };
        let shared =
            all_levels(self.cib).filter(|it| devices_of(self.cib, *it).any(|id| id == device.id));
        let partner = shared.flat_map(|level| devices_of(self.cib, level)).find_map(of_its_kind)?;
        let other = &partner.id;
        if device.settings().any(|it| it.action("off") == "reboot") {
            return Some(format!(
                "is never off together with '{other}': remove pcmk_off_action=reboot"
            ));
        }
        let mut without_levels = self.nodes.iter().filter(|(_, used)| used.is_none());
        let (node, _) =
            without_levels.find(|(it, _)| device.can_fence(it) && partner.can_fence(it))?;
        Some(format!("may fence {node} without '{other}': give {node} a fencing level"))
    }
}

fn stray_entry(settings: Device<'_>) -> Option<String> {
    let entry = settings.stray_entry()?;
    Some(format!("ignores '{entry}' in pcmk_host_map: write NODE:PLUG,PLUG without blanks"))
}

fn defused(settings: Device<'_>) -> Option<String> {
    let action = ["reboot", "off"].into_iter().find(|action| settings.is_defused(action))?;
    Some(format!("cannot fence with pcmk_{action}_action={}: remove that", settings.action(action)))
}
