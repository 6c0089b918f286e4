//! `lockstep resource`: one module per group of subcommands.

mod add_guest;
mod cancel_migration;
mod create;
mod defaults;
mod delete;
mod describe;
mod disks;
mod group;
mod log;
mod place;
mod rename;
pub(crate) mod restart;
mod role;
pub(crate) mod show;
mod update;
mod upkeep;

pub(crate) use create::{FenceArgs, check_options, fence as make_fence_device};

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::operation::{Operation, Whereabouts};

use super::explain;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::Live;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep resource list                        all resources, and where they run\n  \
    lockstep resource create web systemd:nginx    run nginx somewhere\n  \
    lockstep resource update db port=5433         change a parameter\n  \
    lockstep resource move db n2 --wait           run db on n2 from now on\n  \
    lockstep resource move db n2 --lifetime 1h    … for an hour\n  \
    lockstep resource clear db                    let the cluster choose again\n  \
    lockstep resource disable web --wait          stop web\n  \
    lockstep resource cleanup db                  clear db's failures, and try again\n  \
    lockstep resource wait                        wait until the cluster has nothing left to do")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List all resources and where they run
    #[command(after_help = "Example: lockstep resource list --json")]
    List(show::ListArgs),
    /// Show one resource: its state, settings, constraints and failures
    #[command(after_help = "Example: lockstep resource show db")]
    Show(show::ShowArgs),
    /// Create a resource, with the timeouts that its agent recommends
    #[command(after_help = "Examples:\n  \
        lockstep resource create vip ocf:heartbeat:IPaddr2 ip=10.0.0.7 --group web\n  \
        lockstep resource create db ocf:heartbeat:pgsql --promotable")]
    Create(create::CreateArgs),
    /// Add a guest of libvirt from its definition, with its needs, and let it migrate live
    ///
    /// The definition must have the same path on all hosts. The guest prefers hosts on which the resource `hypervisor`
    /// runs, if there is one.
    #[command(after_help = "Examples:\n  \
        lockstep resource add-guest /srv/vm/db.xml --wait\n  \
        lockstep resource add-guest /srv/vm/app.xml migration_transport=tls --option priority=10")]
    AddGuest(add_guest::Args),
    /// Change a resource: its parameters, options and timeouts
    ///
    /// An empty value removes a setting, so that its default applies.
    #[command(after_help = "Examples:
  lockstep resource update vip ip=10.0.0.8
  lockstep resource update db --op start.timeout=5min --op monitor.interval=30s
  lockstep resource update db --option migration-threshold=3 --option priority=")]
    Update(update::Args),
    /// Rename a resource without interrupting it
    ///
    /// Its constraints, failures and promotion scores follow, and so does a clone that is called ID-clone.
    #[command(after_help = "Example: lockstep resource rename db pg")]
    Rename(rename::Args),
    /// Show or set the options of resources that do not set their own
    #[command(after_help = "Example: lockstep resource defaults resource-stickiness=100")]
    Defaults(defaults::Args),
    /// Put resources into a group, which runs them on one node, one after the other
    Group(group::Args),
    /// Delete a resource, and its constraints
    ///
    /// A running resource is stopped first, with everything that depends on it. If it does not stop, it is not deleted.
    #[command(after_help = "Example: lockstep resource delete db")]
    Delete(delete::Args),
    /// Show failures, with the output of their agents
    #[command(after_help = "Example: lockstep resource log db")]
    Log(log::Args),
    /// Move a resource to another node, and prefer that node until `clear`
    ///
    /// A member moves with its group, and of a promotable clone the primary moves. The resource can still return if
    /// its new node fails.
    #[command(after_help = "Example: lockstep resource move db n2 --wait")]
    Move(place::MoveArgs),
    /// Ban a resource from a node until `clear`
    #[command(after_help = "Example: lockstep resource ban db n1")]
    Ban(place::BanArgs),
    /// Remove the constraints made by `move` and `ban`
    #[command(after_help = "Example: lockstep resource clear db")]
    Clear(place::ClearArgs),
    /// Cancel the live migration of a libvirt guest, and keep the guest running on its host
    ///
    /// The cluster tries again after `cleanup`, unless `clear` has taken the move back.
    #[command(after_help = "Example: lockstep resource cancel-migration db")]
    CancelMigration(cancel_migration::Args),
    /// Let a disabled resource run again, and its group or clone (removes `target-role`)
    #[command(after_help = "Example: lockstep resource enable web --wait")]
    Enable(role::Args),
    /// Stop a resource and keep it stopped (sets its `target-role`)
    #[command(after_help = "Example: lockstep resource disable web --wait")]
    Disable(role::Args),
    /// Let the cluster manage a resource again, and its group or clone (removes `is-managed`)
    #[command(after_help = "Example: lockstep resource manage db")]
    Manage(role::Args),
    /// Leave a resource alone, whatever happens to it (sets `is-managed`)
    #[command(after_help = "Example: lockstep resource unmanage db")]
    Unmanage(role::Args),
    /// Clear failures of one resource or of all, and probe what failed
    #[command(after_help = "Example: lockstep resource cleanup db --wait")]
    Cleanup(upkeep::CleanupArgs),
    /// Discard the known state of a resource, or of all, and check it again on every node
    #[command(after_help = "Example: lockstep resource refresh db")]
    Refresh(upkeep::CleanupArgs),
    /// Restart a resource, and what depends on it
    #[command(after_help = "Example: lockstep resource restart db")]
    Restart(restart::Args),
    /// Explain why a resource runs where it does
    #[command(after_help = "Example: lockstep resource explain db\n\n\
        For a file, a node or an action, use `explain`. For a past plan, use `history explain`.")]
    Explain(Explain),
    /// Wait until the cluster has nothing left to do
    #[command(after_help = "Example: lockstep resource wait --timeout 300")]
    Wait(upkeep::WaitArgs),
}

#[derive(Debug, clap::Args)]
struct Explain {
    #[command(flatten)]
    question: explain::Question,
    #[command(flatten)]
    target: Target,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::List(arguments) => show::list(&arguments),
        Command::Show(arguments) => show::show(&arguments),
        Command::Create(arguments) => create::run(&arguments),
        Command::AddGuest(arguments) => add_guest::run(&arguments),
        Command::Update(arguments) => update::run(&arguments),
        Command::Rename(arguments) => rename::run(&arguments),
        Command::Defaults(arguments) => defaults::run(&arguments),
        Command::Group(arguments) => group::run(&arguments),
        Command::Delete(arguments) => delete::run(&arguments),
        Command::Log(arguments) => log::run(&arguments),
        Command::Move(arguments) => place::move_to(&arguments),
        Command::Ban(arguments) => place::ban(&arguments),
        Command::Clear(arguments) => place::clear(&arguments),
        Command::CancelMigration(arguments) => cancel_migration::run(&arguments),
        Command::Enable(arguments) => role::run(arguments, Operation::Start),
        Command::Disable(arguments) => role::run(arguments, Operation::Stop),
        Command::Manage(arguments) => role::run(arguments, Operation::Manage),
        Command::Unmanage(arguments) => role::run(arguments, Operation::Unmanage),
        Command::Cleanup(arguments) => upkeep::cleanup(arguments, false),
        Command::Refresh(arguments) => upkeep::cleanup(arguments, true),
        Command::Restart(arguments) => restart::run(&arguments),
        Command::Explain(Explain { question, target }) => {
            explain::about_live(&question, &target, None)
        }
        Command::Wait(arguments) => upkeep::wait(&arguments),
    }
}

fn whereabouts(cib: &Document, resource: ElementId) -> Whereabouts {
    Whereabouts::of(cib, resource, Live::now())
}
