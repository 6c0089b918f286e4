//! A Raft group over opaque commands: every member applies the same committed commands in the same
//! order, whatever crashes in between.
//!
//! ```text
//!   application                    one member                         the others
//!  ┌───────────┐ propose, read ┌──────────────────────┐          ┌──────────────┐
//!  │           ├──────────────▶│ runtime              │ messages │              │
//!  │  applies  │               │  driver ── group ────┼─transport┼─▶            │
//!  │  commands │◀──────────────┤    │     (raft-rs)   │◀─────────┼─             │
//!  └───────────┘ events, in    │    └─▶ disk ── log   │          └──────────────┘
//!                log order     └──────────────────────┘
//! ```
//!
//! - [`group`] is a member as a state machine: inputs in, effects out. It does no I/O, reads no clock, and only uses
//!   randomness from its seed. It contains raft-rs.
//! - [`log`] stores log, hard state and snapshots, and reads them back: it cuts a torn tail, and refuses damaged data
//!   with the place of the damage.
//! - [`transport`] connects members; it drops and counts connections and messages that do not belong to the group.
//!   [`tls`] authenticates them, and [`routes`] chooses among their addresses.
//! - [`runtime`] is the thin tokio shell around these three, and the interface for applications: [`runtime::start`], a
//!   [`runtime::Handle`], and a stream of [`runtime::Event`]s.
//! - [`sim`] runs whole groups in one thread, with simulated time, network and disks, from a seed.
//! - [`codec`] encodes structures; [`message`] and [`types`] define them.
//! - [`durable`] replaces single files atomically; [`sockets`] queries the kernel about connections.
//!
//! The simulator checks the guarantees under every fault: there is at most one leader per term; no
//! two members apply different commands at an index; nothing acknowledged is lost; a read sees
//! everything that was acknowledged before it; a refused command has no effect; once the faults
//! end, the group recovers. All of this also holds when half of the voters continue because the
//! others are switched off ([`group::takeover`]).
//!
//! Later releases keep the items that `docs/engine/rust.md` lists. All others may change.

pub mod codec;
pub mod durable;
pub mod group;
pub mod log;
pub mod message;
pub mod names;
pub mod random;
mod rejected_connections;
pub mod routes;
pub mod runtime;
pub mod sim;
pub mod sockets;
pub mod tls;
pub mod transport;
pub mod types;

pub use rejected_connections::Counter;
