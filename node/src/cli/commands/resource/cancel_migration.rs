//! `resource cancel-migration`: has the source of a live migration abort it.
//!
//! The migration then counts as failed, so an inquiry finds the guest on its source, and it stays there.

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{
    ActionStatus, AttributeBody, AttributeRequest, HoldRequest, LifetimeText, Status,
};
use lockstep_engine::parse::Document;
use lockstep_model::checks::{self, Subject, Verdict, is_libvirt};
use lockstep_model::cluster::migrations::marks;
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::edit;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::{Goal, Promoted};
use crate::cli::shared::live::{Live, POLL};
use crate::cli::shared::lookup::find;
use crate::cli::shared::output;
use crate::cli::shared::status_text::plan;
use crate::cli::shared::wait::Patience;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// The guest that is migrating
    resource: String,
    /// Cancel it even if the guest may then be restarted
    #[arg(long)]
    force: bool,
    /// Only check whether it can be cancelled, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Stop waiting after SECONDS (exit code 124)
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    timeout: u64,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(Args { resource: id, force, dry_run, timeout, target }: &Args) -> Outcome {
    let live = Live::unless_file(target)?;
    let (status, cib) = (live.current_status()?, live.cib()?);
    find(&cib, id)?;
    if !edit::update::agent_of(&cib, id).is_some_and(|agent| is_libvirt(&agent)) {
        let message =
            format!("{id} is not a guest of libvirt, so its migration cannot be cancelled");
        return Err(Failure::new(Exit::Usage, message));
    }
    let Some(ActionStatus { order, node: Some(source), .. }) = migration(&status, id) else {
        let message = format!("{id} is not migrating: `lockstep status` shows what is under way");
        return Err(Failure::new(Exit::NoSuch, message));
    };
    if let Some(why) = danger(&cib, id, source).filter(|_| !force) {
        let message =
            format!("{id} may be restarted: {why}\nNothing was changed. Confirm it with --force.");
        return Err(Failure::new(Exit::NotSafe, message));
    }
    if *dry_run {
        return output::print(&format!("the migration of {id} from {source} would be cancelled\n"));
    }
    let clock = Clock::start();
    while migration(&live.current_status()?, id).is_some_and(|it| it.order == *order) {
        // A node has one such attribute, which the cancellation of another guest may have taken.
        if hidden_attributes::latest(&live.cib()?, source, checks::CANCEL) != Some(order) {
            request(&live, source, order)?;
        }
        if clock.until_ms(timeout.saturating_mul(1000)).is_zero() {
            let message = format!(
                "{id} is still migrating after {timeout} s: libvirt does not answer, the migration is in its \
                 post-copy phase, or Lockstep on {source} is not upgraded. The request stays"
            );
            return Err(Failure::new(Exit::Timeout, message));
        }
        live.pause(POLL);
    }
    let goal = Goal::On(id, source, Promoted(false));
    live.reach(status.controller.applied, &Patience::seconds(*timeout), false, Some(goal))
}

/// The first half of a guest's migration, if that is under way.
fn migration<'s>(status: &'s Status, guest: &str) -> Option<&'s ActionStatus> {
    let key = format!("{guest}_migrate_to_0");
    plan::under_way(plan::current(status)?).find(|action| action.key == key)
}

/// Why the guest may not keep running after the cancellation.
fn danger(cib: &Document, guest: &str, source: &str) -> Option<String> {
    if !marks::could_stay(cib, source, guest, Live::now()) {
        return Some(format!(
            "a shutdown, a constraint or on-fail does not let it stay on {source}"
        ));
    }
    let subject = Subject::Service { resource: guest.to_owned() };
    let target = checks::findings(cib).find_map(|(_, finding)| match finding.verdict {
        Verdict::Migrates { to, .. } if finding.subject == subject => Some(to),
        _ => None,
    })?;
    checks::findings(cib).find(|(node, finding)| {
        *node == target && matches!(finding.verdict, Verdict::NoHypervisor { .. })
    })?;
    Some(format!("the hypervisor of {target} cannot confirm that its copy is gone"))
}

fn request(live: &Live, source: &str, order: &str) -> Outcome {
    let request = AttributeRequest {
        node: source.to_owned(),
        name: checks::CANCEL.to_owned(),
        value: Some(order.to_owned()),
        lifetime: LifetimeText::Reboot,
    };
    let body = AttributeBody { request, hold: HoldRequest { private: true, delay_ms: 0 } };
    live.send(|client| client.hide_attribute(&body)).map(drop)
}
