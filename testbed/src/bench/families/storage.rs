//! Services on shared storage: each one runs with and after a clone that is on every node.

use super::cib::{Cib, DUMMY, Role};

pub(super) fn make(services: usize) -> String {
    let (mut cib, nodes) = Cib::growing_with(services);
    cib.clone_everywhere("storage", DUMMY);
    for number in 0..services {
        let id = format!("service{number}");
        let primitive = cib.primitive(&id, DUMMY, &[(number % nodes, Role::Started)]);
        cib.resources(&primitive);
        cib.colocation(&id, "storage-clone", "INFINITY", "");
        cib.order("storage-clone", &id, "Mandatory", "");
    }
    cib.write(true)
}
