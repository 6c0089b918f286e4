//! Reports about a cluster and its plan, for people and for programs. Nothing here decides
//! anything.
//!
//! - [`encode`]: a graph as XML, as a Graphviz drawing, as a digest
//! - [`listing`]: cluster status and transition summary, as `crm_mon` and `crm_simulate` print them
//! - [`explain`]: the reasons behind a plan
//! - [`verify`]: problems in a configuration, as `crm_verify` reports them
pub mod encode;
pub mod explain;
pub mod listing;
pub mod verify;
