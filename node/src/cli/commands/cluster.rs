//! `lockstep cluster`: which machines are the cluster, and how that changes.
//!
//! | file | question |
//! |---|---|
//! | `create.rs` | makes a cluster of several machines at once, which `ssh.rs` reaches |
//! | `machine.rs` | makes this machine a node: init, token, join, renew |
//! | `links.rs` | lists and changes the links between controllers |
//! | `qdevice.rs` | makes a witness of a quorum device |
//! | `platform.rs` | detects where this machine runs, and chooses timers |
//! | `members.rs` | lists and changes the controllers: members, transfer, take-over, leave |
//! | `remove.rs` | removes a machine |
//! | `restart.rs` | restarts all machines, one after the other |
//! | `balance.rs` | migrates resources to make room, and to even out the load |
//! | `addresses.rs` | gives controllers new addresses |

mod addresses;
mod balance;
mod create;
pub(crate) mod links;
pub(crate) mod machine;
pub(crate) mod members;
mod qdevice;
pub(crate) mod remove;
mod restart;
mod ssh;

use clap::Subcommand;

use crate::cli::shared::failure::Outcome;

/// Create a cluster, add machines, and manage its controllers
///
/// Each command works on any controller, unless it says otherwise.
#[derive(Debug, clap::Args)]
#[command(long_about = None)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Create(create::Create),
    Init(machine::Init),
    Token(machine::TokenArgs),
    Replace(machine::Replace),
    Join(machine::Join),
    Renew(machine::Renew),
    Members(members::List),
    Links(links::Args),
    Address(addresses::Args),
    Transfer(members::Transfer),
    Remove(remove::Args),
    Restart(restart::Args),
    Balance(balance::Args),
    TakeOver(members::TakeOver),
    Leave(members::Leave),
    Qdevice(qdevice::Qdevice),
    Qnetd(qdevice::Qnetd),
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::Create(arguments) => create::create(&arguments),
        Command::Init(arguments) => machine::init(&arguments),
        Command::Token(arguments) => machine::token(&arguments),
        Command::Replace(arguments) => machine::replace(&arguments),
        Command::Join(arguments) => machine::join(&arguments),
        Command::Renew(arguments) => machine::renew(&arguments),
        Command::Members(arguments) => members::list(&arguments),
        Command::Links(arguments) => links::run(&arguments),
        Command::Address(arguments) => addresses::run(&arguments),
        Command::Transfer(arguments) => members::transfer(&arguments),
        Command::Remove(arguments) => remove::run(&arguments),
        Command::Restart(arguments) => restart::run(arguments),
        Command::Balance(arguments) => balance::run(&arguments),
        Command::TakeOver(arguments) => members::take_over(&arguments),
        Command::Leave(arguments) => members::leave(&arguments),
        Command::Qdevice(arguments) => qdevice::qdevice(&arguments),
        Command::Qnetd(arguments) => qdevice::qnetd(&arguments),
    }
}
