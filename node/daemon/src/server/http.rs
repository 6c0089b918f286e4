//! The HTTP API of a controller, for people and programs on this machine.
//!
//! It is JSON over HTTP, the same on every controller. Every user may see the state of the cluster,
//! also at a port on loopback. Whatever shows the configuration or changes something needs the Unix
//! socket or a login. That is reserved for root, the controller's own user, and those to whom the
//! configuration's ACLs permit it (`restricted.rs`).
//! Changes are forwarded to the leader, and answered when this controller has applied them.
//!
//! Each handler describes its request in an attribute, from which both its route and the OpenAPI
//! document (`docs/openapi.json`) are made.
//!
//! Requests have threads of their own ([`threads`]), and those of other users than root take [`turns`].
//!
//! Browsers get the rights of a user through a session ([`login`]). Other machines always need one.
//!
//! An answer reflects everything that was committed when the request arrived. If a controller
//! cannot guarantee that, because it has no contact with a leader or has not caught up, the header
//! `lockstep-behind` says why, and since when. Agents send requests to their node's executor, which
//! forwards them over its own connection (`agents.rs`).
//!
//! A failed request is answered with a [`Problem`](crate::api::types::Problem) and a status code.

mod agents;
mod author;
mod authority;
mod behalf;
mod caller;
mod change;
pub(crate) mod checks;
mod configuration;
mod description;
mod drill;
mod error;
mod fence;
mod guard;
mod history;
mod links;
mod login;
mod members;
mod metrics;
mod ownership;
mod page;
mod plan;
mod query;
mod quorum;
mod reader;
mod refusals;
mod rename;
mod restart;
mod restricted;
mod review;
mod server;
mod settings;
mod stream;
mod threads;
mod trial;
mod turns;
mod unavailable;
mod unknown;
mod versions;

pub use agents::answer;
pub(crate) use agents::{Machine, answer_node};
pub(crate) use checks::Checks;
pub(crate) use history::{described, with_input};
pub use login::Login;
pub use metrics::{metrics_of, serve_metrics};
pub(crate) use server::serve;
pub use server::{MAX_CIB, told};
pub use trial::happening;
pub(crate) use unavailable::refuse_all;
