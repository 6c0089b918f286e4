//! Runs operations on this node, as the leader orders them.
//!
//! An executor is a process of its own, so that the death of a controller kills nothing: services
//! and monitors continue, and the next leader is followed over its own connection. It promises:
//!
//! - **at most once**: an order is journaled durably before it runs and is known by its
//!   `OrderKey`; a repeat is answered with the recorded result, never run again;
//! - **one leader**: a lower term than the highest seen is refused, also after a restart;
//! - **one at a time**: orders for one resource run in the order in which they came;
//! - **nothing lost**: a result is kept, and sent again, until the leader says that it is committed.
//!
//! The core, [`Executor`], decides which order runs when, and what is answered.
//!
//! | file | contents |
//! |---|---|
//! | `journal.rs` | what survives a crash: records in a checksummed file |
//! | `boot.rs`, `tenancy_file.rs` | which machine and boot this is, and how its latest tenure has ended |
//! | `callbacks.rs`, `relay.rs` | agents' questions: their local socket, and the way to a controller |
//! | `cancellation.rs` | how the agent of a pre-empted run is killed |
//! | `keeper.rs` | attributes that agents set without a quorum |
//! | `capacity.rs` | how much work this machine can do at a time |
//! | `certificates.rs` | renews the certificate, and follows a replacement of the authority |
//! | `container.rs` | files that make a container a node of its own |
//! | `departure.rs` | moves all services off a worker before its executor ends |
//! | `directory.rs` | the addresses of the controllers, and which of them is believed |
//! | `dial.rs` | a connection to each of them |
//! | `guests.rs` | corrects `VirtualDomain` by the hypervisor and the guest's process, and follows migrations |
//! | `failed_starts.rs`, `offspring.rs` | ends the processes that a failed start has left, and finds them |
//! | `logins.rs` | the login sessions that agents open |
//! | `scrub.rs` | finds damage to the journal and the lock, while they can still be written again |
//! | `stall.rs` | ends an executor whose disk neither writes nor fails |
//! | `symptoms.rs` | signs of a failure, which make a monitor due |
//! | `shell.rs` | sockets, clock, disk and processes around the core |

pub(crate) mod boot;
mod callbacks;
mod cancellation;
mod capacity;
mod certificates;
mod checker;
mod container;
pub mod departure;
mod dial;
mod directory;
mod failed_starts;
mod guests;
pub mod journal;
mod keeper;
mod leftovers;
pub mod log_file;
mod logins;
mod name_trials;
mod offspring;
mod pid_files;
mod relay;
mod rollout;
mod runner;
mod scrub;
pub mod shell;
mod stall;
mod store;
mod stored_set;
mod survivors;
mod symptoms;
pub(crate) mod tenancy_file;
mod turns;
mod warnings;

use lockstep_model::orders::tenure::Reaction;

#[cfg(fuzzing)]
pub use keeper::cut_off;
pub use lockstep_model::executor::tenancy;
pub use lockstep_model::executor::{
    Effects, Executor, Identity, Input, Orphan, Record, RunId, StartRun,
};

/// Carries out `fencing-reaction` on a machine that was fenced, and is still running.
pub fn react(reaction: Reaction) {
    if reaction == Reaction::Panic {
        let failed = rustix::system::reboot(rustix::system::RebootCommand::Restart);
        tracing::error!(?failed, "cannot restart this machine");
    }
}
