//! The configuration with which a machine founds a cluster.

use std::fs;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};

use super::EnrolError;
use crate::host::founding::members::{FirstMember, FirstMembers};
use crate::host::founding::origin::CIB;
use crate::host::schemas::{cib_schema, empty_cib};

/// The file in the data folder in which the configuration is kept for the leader.
const FIRST_CIB: &str = "first-cib.xml";

/// Writes the configuration with which the cluster begins: the one that Pacemaker has left here, or an empty one with the
/// ids that Corosync has for the nodes.
pub(super) fn write(data_dir: &Path, first: &FirstMembers) -> Result<PathBuf, EnrolError> {
    let path = data_dir.join(FIRST_CIB);
    let failed = EnrolError::writing(&path);
    let text = fs::read(CIB).unwrap_or_else(|_| {
        let schema = cib_schema().map(|schema| schema.name()).unwrap_or_default();
        let mut cib = empty_cib(&schema);
        let nodes = lockstep_engine::places::section_or_new(&mut cib, &["configuration", "nodes"]);
        for FirstMember { id, node, .. } in &first.nodes {
            let element = cib.append(nodes, "node");
            cib.set_attr(element, "id", &id.to_string());
            cib.set_attr(element, "uname", node);
        }
        cib.to_xml().into_bytes()
    });
    fs::create_dir_all(data_dir).map_err(failed)?;
    durable::replace(&path, &text, Access::Private).map_err(failed)?;
    Ok(path)
}
