//! `lockstep node`: shows and manages nodes; without a subcommand, runs this machine's controller.

mod attribute;
mod capacity;
pub(crate) mod confirm_down;
pub(crate) mod fence;
mod ready;
pub(crate) mod run;
mod show;
mod shutdown;
mod wait;

use std::sync::Arc;

use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::rollout::standby_refusal;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{AttributeRequest, LifetimeText};
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::operation::{Done, NodeState, Operation};

use crate::cli::shared::arguments::Target;
use crate::cli::shared::consent::{Consent, Force, ForceFencing};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Changed, Live};
use crate::cli::shared::then::{ChangeArgs, StateChangeArgs};
use crate::cli::shared::{operate, output};

#[derive(Debug, clap::Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Examples:\n  \
        lockstep node --config lockstep.toml        run this machine's controller\n  \
        lockstep node list                          all nodes and their resources\n  \
        lockstep node standby n2 --wait             move all resources off n2\n  \
        lockstep node online n2                     let n2 run resources again\n  \
        lockstep node maintenance n2                leave the resources on n2 alone\n  \
        lockstep node fence n2 --wait               fence n2, and start its resources elsewhere\n  \
        lockstep node shutdown n2 --wait            move all resources off n2, then stop Lockstep there\n  \
        lockstep node attribute set n2 rack 7       give n2 an attribute for rules"
)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    run: run::Args,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List all nodes and their states
    #[command(after_help = "Example: lockstep node list --json")]
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Show one node: its state, services, attributes and problems
    #[command(after_help = "Example: lockstep node show n2")]
    Show {
        node: String,
        #[command(flatten)]
        target: Target,
    },
    /// Wait until a node is fully back, or until it can be spared
    ///
    /// A node is back when it is online, its controller votes, the cluster has settled, and its replicas could be promoted.
    #[command(
        after_help = "Examples:\n  lockstep node wait n2 --spare   before a reboot\n  lockstep node wait n2           after it"
    )]
    Wait(wait::Args),
    /// Move all resources off a node, and keep them off
    #[command(after_help = "Example: lockstep node standby n2 --wait")]
    Standby {
        #[arg(required = true)]
        node: Vec<String>,
        /// `forever`, or until the node leaves the cluster (`reboot`)
        #[arg(long, value_enum, default_value = "forever")]
        lifetime: Lifetime,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// End standby
    #[command(after_help = "Example: lockstep node online n2")]
    Online {
        #[arg(required = true)]
        node: Vec<String>,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Leave the resources on a node alone, whatever happens to them
    #[command(after_help = "Example: lockstep node maintenance n2")]
    Maintenance {
        #[arg(required = true)]
        node: Vec<String>,
        #[command(flatten)]
        force: ForceFencing,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// End maintenance
    ///
    /// Waits for a node on which Lockstep is being restarted.
    #[command(after_help = "Example: lockstep node ready n2")]
    Ready {
        #[arg(required = true)]
        node: Vec<String>,
        /// Also if the node's services are still running, but Lockstep is not
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Shut a node down in order: move its resources elsewhere, then stop Lockstep there
    ///
    /// The node rejoins when Lockstep is started there again.
    #[command(after_help = "Example: lockstep node shutdown n2 --wait")]
    Shutdown {
        node: String,
        /// Do not ask, even if no majority of the controllers remains; accept a fencing, or a reduced reserve
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Fence a node, and start its resources elsewhere
    ///
    /// A fence device is called whatever the node's state is, also if Lockstep was stopped there.
    #[command(after_help = "Example: lockstep node fence n2 --wait")]
    Fence {
        node: String,
        /// Do not ask; accept a reduced reserve
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Confirm that a lost node is down
    ///
    /// The cluster then recovers its resources without fencing it. If the node is not down, its
    /// services run twice, and their data may be destroyed.
    #[command(after_help = "Example: lockstep node confirm-down n2 --force")]
    ConfirmDown {
        node: String,
        /// Confirm that the node is really off
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: StateChangeArgs,
    },
    /// Set how much a node can carry
    ///
    /// Capacities count with a `placement-strategy`. `resource create --needs` says how much a resource takes.
    #[command(after_help = "Example: lockstep node capacity n1,n2 cpu=32 hv_memory=131072")]
    Capacity(capacity::Args),
    /// Show or change node attributes
    Attribute(attribute::Args),
}

/// How long an attribute is kept.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Lifetime {
    Forever,
    Reboot,
}

impl From<Lifetime> for LifetimeText {
    fn from(lifetime: Lifetime) -> Self {
        match lifetime {
            Lifetime::Forever => Self::Forever,
            Lifetime::Reboot => Self::Reboot,
        }
    }
}

pub(crate) fn run(arguments: Args, policy: Arc<dyn Policy>) -> Outcome {
    let Some(command) = arguments.command else {
        return run::run(arguments.run, policy);
    };
    match command {
        Command::List { json, target } => show::list(&target, json),
        Command::Show { node, target } => show::describe(&node, &target),
        Command::Wait(arguments) => wait::run(&arguments),
        Command::Standby { node, lifetime, force, then } => {
            let state = NodeState::Standby(LifetimeText::from(lifetime).into());
            switch(&node, state, force.into(), &then)
        }
        Command::Online { node, force, then } => {
            switch(&node, NodeState::Online, force.into(), &then)
        }
        Command::Maintenance { node, force, then } => {
            switch(&node, NodeState::Maintenance, force.into(), &then)
        }
        Command::Ready { node, force, then } => ready::run(&node, force, &then),
        Command::Fence { node, force, then } => fence::run(&node, force, &then),
        Command::Shutdown { node, force, then } => shutdown::run(&node, force, &then),
        Command::ConfirmDown { node, force, then } => confirm_down::run(&node, force, &then),
        Command::Capacity(arguments) => capacity::run(&arguments),
        Command::Attribute(arguments) => attribute::run(arguments),
    }
}

/// Puts nodes into a state.
fn switch(nodes: &[String], state: NodeState, consent: Consent, then: &ChangeArgs) -> Outcome {
    let live = then.cluster_or_file()?;
    let operation = Operation::Switch { nodes: nodes.to_vec(), state };
    let step = operate::steps(&operation, &live.cib()?)?.last;
    let requests = Vec::from_iter(step.settings().into_iter().map(AttributeRequest::from));
    if state == NodeState::Online {
        refuse_held(&live, &requests)?;
    }
    let index = live.revise_attributes(&requests, consent)?;
    let done = Done { step, ids: Vec::new() };
    if then.json {
        return operate::report(&live, then, Changed { result: done, index, notes: Vec::new() });
    }
    let already = if index.is_none() { " already" } else { "" };
    done.words().iter().try_for_each(|line| output::print(&format!("{line}{already}\n")))?;
    then.waiting.follow(&live, index, done.step.goal())
}

/// Refuses to end the standby that a rolling restart needs. A file has none, and ACLs may hide it.
fn refuse_held(live: &Live, requests: &[AttributeRequest]) -> Outcome {
    let progress = live.ask(Client::restart_progress).ok();
    let progress = progress.filter(|progress| progress.keeps_standby && progress.is_under_way());
    match progress.and_then(|progress| progress.current) {
        Some(node) if requests.iter().any(|request| request.node == node) => {
            Err(Failure::new(Exit::NotSafe, standby_refusal(&node)))
        }
        _ => Ok(()),
    }
}
