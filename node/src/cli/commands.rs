//! One module for each command of `lockstep`.

pub(crate) mod agent;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod config;
pub(crate) mod constraint;
pub(crate) mod demo;
pub(crate) mod drill;
pub(crate) mod executor;
pub(crate) mod explain;
pub(crate) mod fence;
pub(crate) mod history;
pub(crate) mod incident;
pub(crate) mod login;
pub(crate) mod manual;
pub(crate) mod migrate;
pub(crate) mod node;
pub(crate) mod option;
pub(crate) mod report;
pub(crate) mod resource;
pub(crate) mod shadow;
pub(crate) mod simulate;
pub(crate) mod status;
pub(crate) mod ticket;
pub(crate) mod verify;
