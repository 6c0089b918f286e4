//! Keeps a second state beside each controller's, which only gets the changes of each entry.

use std::collections::BTreeMap;

use lockstep_base::codec;
use lockstep_engine::parse::Matches;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::store::Changes;

use super::super::world::{MachineId, World};

#[derive(Default)]
pub(crate) struct Shadows(BTreeMap<MachineId, (Cluster, Matches)>);

impl World {
    /// A controller has taken an input from the log, which was an entry or not.
    pub(crate) fn check_shadow(&mut self, machine: MachineId, is_entry: bool) {
        let Some(controller) = &mut self.machines[machine].controller else { return };
        let cluster = controller.core.cluster_mut();
        let known = self.shadows.0.get_mut(&machine).filter(|_| is_entry);
        let Some((shadow, matches)) = known else {
            self.shadows.0.insert(machine, (cluster.clone(), Matches::default()));
            return;
        };
        let bytes = codec::encode(&Changes::between(shadow, cluster, matches));
        let changes: Changes = codec::decode(&bytes).expect("it was just encoded");
        let applied = changes.apply(shadow, None);
        shadow.follow_index(cluster);
        if applied.is_err() || shadow.freeze().digest() != cluster.freeze().digest() {
            let what = format!("the shadow differs at {}: {applied:?}", cluster.index());
            self.violate("5 (all controllers agree)", what);
        }
    }
}
