//! Makes a machine a member of the cluster that its `corosync.conf` describes. pcs, crmsh and Ansible roles write this file
//! and the secret beside it, `authkey`, to all machines, and then start Corosync and Pacemaker.
//!
//! The machines with which a cluster is founded need no agreement beforehand: all derive the same certificate authority
//! from the secret and the list of nodes, and become the first members of one Raft group. Each machine first asks the
//! others. If they belong to a cluster already, it joins that one instead.
//! [Decision 14](../../docs/internals/decisions/0014-founding-from-corosync-conf.md) has the reasons.

pub(crate) mod addresses;
pub mod admission;
pub mod ask;
pub(crate) mod cib_file;
pub mod conf;
pub mod described;
pub mod members;
pub mod offers;
pub mod origin;
pub mod secret;
pub mod unlisted;

/// The file that describes a cluster.
pub const COROSYNC_CONF: &str = "/etc/corosync/corosync.conf";
/// The name of the witness that stands for a quorum device, as `corosync-quorumtool` lists it.
pub const QDEVICE: &str = "Qdevice";
/// The file that exists while `lockstep migrate` hands this machine over. Only then may Pacemaker run beside Lockstep.
pub const MIGRATION: &str = "/etc/lockstep/migration";
