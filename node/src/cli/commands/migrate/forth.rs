//! Changes a machine from Pacemaker to Lockstep.

use lockstep_base::exit::Exit;
use lockstep_daemon::host::config::Timers;
use lockstep_daemon::server::enrolment::Machine;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;
use lockstep_model::edit::option;

use super::pacemaker::{Here, Pacemaker};
use super::system::{MAINTENANCE, System, hand_over, lockstep, unmark};
use super::units::{self, BY_LOCKSTEP, BY_PACEMAKER, LOCKSTEP, Orders, PACEMAKER};
use super::{Failure, Outcome, adoption, is_ours, review, step};
use crate::cli::commands::cluster::machine::{read_token, warn_of_pauses};
use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::platform::Platform;
use crate::cli::shared::review::DryRun;

pub(super) fn check() -> Outcome {
    review::look_at(&Pacemaker::running()?.cib()?, false)?;
    // Without systemd, `migrate begin` says that it cannot go on.
    if let Some(orders) = Orders::here().ok().filter(|orders| !orders.after.is_empty()) {
        let units = Vec::from_iter(orders.after).join(", ");
        output::remark(&format!(
            "lockstep.service will start after these units, as Pacemaker does: {units}"
        ));
    }
    output::print("nothing stands in the way: `lockstep migrate begin` on the first machine\n")
}

pub(super) fn begin(force: bool, dry_run: DryRun) -> Outcome {
    if was_interrupted() {
        return resume(dry_run);
    }
    let pacemaker = Pacemaker::running()?;
    review::look_at(&pacemaker.cib()?, force)?;
    dry_run.stops_before(
        "found the cluster, and end Pacemaker here; services run on, in maintenance",
    )?;
    step("Pacemaker leaves all services as they are")?;
    pacemaker.maintain(true)?;
    let Here { cluster, node, address, links, node_lost_ms } = pacemaker.here()?;
    units::begin_overlap()?;
    if !is_ours() {
        step(&format!("cluster '{cluster}' is founded, with node '{node}' at {address}"))?;
        let timers = match node_lost_ms {
            Some(ms) => {
                step(&format!("a node counts as lost after {ms} ms, as under Corosync"))?;
                Timers::with_node_lost_ms(ms)
            }
            None => Platform::detect().timers(),
        };
        Machine { links, ..Machine::new(node.clone(), address) }.found(&cluster, timers)?;
    }
    units::start(&[LOCKSTEP])?;
    let live = lockstep()?.insisting(force);
    if !live.brief_status()?.configured {
        step("it gets Pacemaker's configuration")?;
        let mut cib = pacemaker.cib()?;
        let nodes = status::node_names(&cib);
        status::pacemaker::mark(&mut cib, &nodes);
        live.connection()?.replace(None, cib.to_xml().into_bytes())?;
    }
    change_over(&pacemaker, &live, &node)?;
    output::print(
        "On each other machine:  lockstep migrate join -    (`lockstep cluster token` prints one)\n\
         When all are moved:     lockstep migrate finish\n\
         To take this back:      lockstep migrate back\n",
    )
}

pub(super) fn join(token: &str, dry_run: DryRun) -> Outcome {
    if was_interrupted() {
        return resume(dry_run);
    }
    let pacemaker = Pacemaker::running()?;
    if !option::all(&pacemaker.cib()?).contains(&(MAINTENANCE, "true")) {
        let message =
            "Pacemaker still looks after services: `lockstep migrate begin` on the first machine";
        return Err(Failure::new(Exit::NotSafe, message));
    }
    let Here { node, address, links, .. } = pacemaker.here()?;
    dry_run.stops_before(&format!(
        "{node} joins at {address}, and ends its Pacemaker; services run on"
    ))?;
    units::begin_overlap()?;
    if !is_ours() {
        step(&format!("node '{node}' joins, at {address}"))?;
        let machine = Machine { links, ..Machine::new(node.clone(), address) };
        let enrolled = machine.join(&read_token(token)?, false)?;
        warn_of_pauses(Platform::detect(), &enrolled.timers);
    }
    units::start(&[LOCKSTEP])?;
    change_over(&pacemaker, &lockstep()?, &node)
}

/// Ends Pacemaker on this machine, once Lockstep has found what runs here.
fn change_over(pacemaker: &Pacemaker, live: &Live, node: &str) -> Outcome {
    step("Lockstep finds what runs here")?;
    let before = pacemaker.cib()?;
    hand_over(&before, live, node)?;
    Orders::here()?.keep()?;
    end_pacemaker(live, &before, node)
}

fn end_pacemaker(live: &Live, cib: &Document, node: &str) -> Outcome {
    step("Pacemaker and Corosync end here; services run on")?;
    units::stop(&PACEMAKER)?;
    units::inherit_here(&BY_PACEMAKER, &BY_LOCKSTEP)?;
    adoption::adopt(cib, node)?;
    unmark(live, node)?;
    units::end_overlap()
}

/// Whether an earlier command has ended between the stop of Pacemaker and its own last step.
fn was_interrupted() -> bool {
    is_ours() && units::is_overlapping() && !PACEMAKER.into_iter().all(units::is_active)
}

fn resume(dry_run: DryRun) -> Outcome {
    dry_run.stops_before("complete the migration of this machine; services run on")?;
    units::start(&[LOCKSTEP])?;
    let live = lockstep()?;
    end_pacemaker(&live, &live.cib()?, &ConfigFile::default().read()?.node)
}
