//! The replicated state's part in fencing: devices, requests, results, causes and loops.

mod access;
pub mod cause;
pub(crate) mod devices;
pub mod loops;
mod receivers;
pub mod records;
pub mod requests;
mod results;
pub mod self_fencing;
pub(super) mod senders;
pub(super) mod shared_disks;
pub(super) mod shut_out;
pub(crate) mod topology;
