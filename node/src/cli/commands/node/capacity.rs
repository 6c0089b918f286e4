//! `lockstep node capacity`.

use lockstep_base::exit::Exit;
use lockstep_base::text::listed;
use lockstep_engine::places;
use lockstep_model::edit::utilization::{self, Amount};

use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::lookup::find_node;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// The node; several are separated by commas
    nodes: String,
    /// A capacity, for example cpu=32; without a number, it is removed
    #[arg(value_name = "NAME=NUMBER", required = true)]
    amounts: Vec<Amount>,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(Args { nodes, amounts, force, then }: &Args) -> Outcome {
    let live = then.cluster_or_file()?;
    let mut names = Vec::new();
    let changed = revise(&live, (*force).into(), |cib| {
        names = nodes.split(',').map(|node| find_node(cib, node)).collect::<Result<_, _>>()?;
        for name in &names {
            let element = places::node(cib, name).ok_or_else(|| {
                let message = format!(
                    "the configuration does not list the remote node {name} yet\n\
                     Give it any attribute first: lockstep node attribute set {name} NAME VALUE"
                );
                Failure::new(Exit::NoSuch, message)
            })?;
            utilization::set(cib, element, amounts);
        }
        Ok(())
    })?;
    finish(&live, then, &format!("the capacity of {} is set", listed(&names)), &changed, None)
}
