//! Replicated services, as in the guides to NFS, databases and SAP HANA: a promotable clone, and a
//! group that runs with and after its promoted instance.

use super::cib::{Cib, DUMMY, Role, STATEFUL};

pub(super) fn make(nodes: usize, size: usize) -> String {
    let mut cib = Cib::new(nodes, &[1]);
    for number in 0..size {
        let (clone, group) = (format!("mirror{number}"), format!("service{number}"));
        let home = number % nodes;
        let runs = [(home, Role::Promoted), ((home + 1) % nodes, Role::Unpromoted)];
        let primitive = cib.primitive(&format!("m{number}"), STATEFUL, &runs);
        let meta = [("promotable", "true"), ("clone-max", "2"), ("notify", "true")];
        cib.clone_of(&clone, &meta, &primitive);
        for (node, role) in runs {
            let score = if role == Role::Promoted { "10" } else { "5" };
            cib.attribute(node, &format!("master-m{number}"), score);
        }
        let members = ["disk", "address"]
            .map(|name| cib.primitive(&format!("{name}{number}"), DUMMY, &[(home, Role::Started)]));
        cib.resources(&format!("<group id=\"{group}\">{}</group>\n", members.concat()));
        cib.colocation(&group, &clone, "INFINITY", " with-rsc-role=\"Master\"");
        cib.order(&clone, &group, "Mandatory", " first-action=\"promote\" then-action=\"start\"");
    }
    cib.write(true)
}
