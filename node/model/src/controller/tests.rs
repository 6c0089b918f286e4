//! Whole clusters of real cores in one thread: what a user may rely on when controllers and nodes
//! come and go. Nothing here waits.

mod absence;
mod cleanups;
mod delays;
mod dependence;
mod drafts;
mod fencing;
mod fencing_requests;
mod growth;
mod leaders;
mod loops;
mod namesakes;
mod nodes;
mod old_logs;
mod orders;
mod overtaking;
mod proposals;
mod renames;
mod resets;
mod retirement;
mod secrets;
mod start_and_plan;

use std::collections::{BTreeMap, BTreeSet};

use super::testing::Sim;
use super::*;
use crate::cluster::command::Lifetime;
use crate::cluster::event::What;
use crate::cluster::testing::{Scripted, Step, cluster_step, graph, lasting, probe, pseudo, step};
use crate::executor::{Input as ExecutorInput, Record};
use crate::orders::{Outcome, ResultCode, Status};

/// Probes on all nodes, then a chain over them.
fn story() -> Vec<Step> {
    vec![
        probe("db_monitor_0", "n1", &[]),
        probe("db_monitor_0", "n2", &[]),
        probe("db_monitor_0", "n3", &[]),
        pseudo("probed_all_0", &[0, 1, 2]),
        step("db_start_0", "n2", &[3]),
        step("db_monitor_10000", "n2", &[4]),
        step("web_start_0", "n3", &[4]),
        step("ip_start_0", "n1", &[6]),
    ]
}
