//! The life cycle of nodes, with real processes: no service starts while it may still run on another machine.

mod confirmations;
mod departures;
mod fenced;
mod lost_entries;
mod namesakes;
mod restarts;
mod services;
mod stand_ins;

use crate::harness::machines::{Machines, Setup};

#[test]
fn a_new_cluster_has_the_present_level_although_a_founder_never_started() {
    let mut machines = Machines::prepare(&Setup::new(&["n1", "n2", "n3"], "n1"));
    machines.start("n1");
    machines.start("n2");
    machines.until_node("n1", |node| node.online);
    let status = machines.status().unwrap();
    assert_eq!(status.level, Some(status.versions["n1"]));
}
