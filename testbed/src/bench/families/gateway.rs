//! Services that prefer the nodes which reach the gateway, as in the guide to half-broken machines.

use super::cib::{Cib, DUMMY, Role};

pub(super) fn make(services: usize) -> String {
    let (mut cib, nodes) = Cib::growing_with(services);
    cib.clone_everywhere("gateway", DUMMY);
    for node in 0..nodes {
        cib.attribute(node, "pingd", if node == 2 { "0" } else { "2000" });
    }
    for number in 0..services {
        let id = format!("service{number}");
        let primitive = cib.primitive(&id, DUMMY, &[(number % nodes, Role::Started)]);
        cib.resources(&primitive);
        cib.follow_attribute(&id, "pingd");
    }
    cib.write(true)
}
