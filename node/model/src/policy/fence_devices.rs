//! Finds fence devices that would not do what an operator expects.

use lockstep_engine::constraint::Constraints;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Diagnostic};

use crate::cluster::fencing::devices::{self, Configured};
use crate::cluster::fencing::topology::topology;
use crate::edit;

pub(super) fn warnings(
    cib: &Document,
    cluster: &Cluster,
    constraints: &Constraints,
    now: Timestamp,
) -> Vec<Diagnostic> {
    let nodes =
        Vec::from_iter(cluster.state.nodes.iter().map(|it| (&it.name, topology(cib, &it.name))));
    let is_hidden = |device: &Configured| {
        let mut targets = nodes.iter().filter(|(node, _)| device.can_fence(node)).peekable();
        targets.peek().is_some()
            && targets.all(|(_, levels)| {
                levels.as_ref().is_some_and(|all| all.values().flatten().all(|id| *id != device.id))
            })
    };
    let mut found = Vec::new();
    for device in devices::enabled(devices::of_state(cib, &cluster.state, constraints, now)) {
        let mut warn = |text: &str| {
            let message = format!("fence device '{}' {text}", device.id);
            found.push(Diagnostic::warning(edit::resource(cib, &device.id), message));
        };
        if device.unfences && !cluster.config.options.unfencing {
            warn("never gives a node its access back: set its option provides=unfencing");
        }
        if is_hidden(&device) {
            warn("fences no node, because no fencing level of its nodes names it: add it to one");
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::admit;

    fn warned(agent: &str, options: &str, nodes_with_levels: &str) -> String {
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
            <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
            <primitive id="old" class="stonith" type="fence_apc"/>
            <primitive id="new" class="stonith" type="{agent}"><meta_attributes id="m">{options}</meta_attributes>
            </primitive></resources><constraints/><fencing-topology>
            <fencing-level id="l" index="1" target-pattern="{nodes_with_levels}" devices="old"/>
            </fencing-topology></configuration></cib>"#
        );
        let notes = admit(cib.as_bytes(), Timestamp::utc(0)).expect("it is valid").notes;
        notes.into_iter().map(|it| it.text).filter(|it| it.starts_with("fence device")).collect()
    }

    #[test]
    fn a_device_that_levels_hide_is_reported() {
        assert!(warned("fence_apc", "", "n.").starts_with("fence device 'new' fences no node"));
        assert_eq!(warned("fence_apc", "", "n1"), "");
    }

    #[test]
    fn a_storage_device_without_unfencing_is_reported() {
        assert!(warned("fence_scsi", "", "n1").ends_with("provides=unfencing"));
        let provides = r#"<nvpair id="p" name="provides" value="unfencing"/>"#;
        assert_eq!(warned("fence_scsi", provides, "n1"), "");
    }
}
