//! The measured clusters.
//!
//! A family contains clusters of any size with the same difficulty. Nothing is random: a family and
//! a size always give the same CIB. The folder depends on nothing but text, so that the benchmark
//! of the engine's passes can include it.

mod bundles;
mod cib;
mod clones;
mod cloud;
mod gateway;
mod group;
mod guests;
mod mixture;
mod promotables;
mod remotes;
mod replicated;
mod stack;
mod star;
mod storage;

pub use cloud::Moment;

/// Clusters that are hard in the same way.
#[derive(Clone, Copy)]
pub struct Family {
    pub name: &'static str,
    /// The thing of which there is more as the size grows.
    pub about: &'static str,
    /// A size at which planning takes long enough to be measured.
    pub size: usize,
    /// Makes the CIB of a size.
    pub make: fn(usize) -> String,
}

pub const ALL: &[Family] = &[
    Family {
        name: "lost node",
        about: "resources of a mixed cluster of 16 nodes, one lost",
        size: 500,
        make: |size| mixture::make(16, size, true),
    },
    Family {
        name: "cold start",
        about: "resources of the same, never started",
        size: 1000,
        make: |size| mixture::make(16, size, false),
    },
    Family {
        name: "clone chain",
        about: "interleaved clones on 8 nodes, each with and after the one before",
        size: 100,
        make: |size| clones::make(8, size),
    },
    Family {
        name: "stack",
        about: "primitives, each with and after the one before, whose node is lost",
        size: 500,
        make: |size| stack::make(8, size),
    },
    Family {
        name: "star",
        about: "primitives that are with and after one, whose node is lost",
        size: 500,
        make: |size| star::make(8, size),
    },
    Family {
        name: "group",
        about: "members of one group, whose node is lost",
        size: 500,
        make: |size| group::make(8, size),
    },
    Family {
        name: "promotables",
        about: "promotable clones of 3 on 8 nodes, one lost",
        size: 200,
        make: |size| promotables::make(8, size),
    },
    Family {
        name: "remote nodes",
        about: "remote nodes with a resource each, of a cluster of 4 nodes, one lost",
        size: 50,
        make: |size| remotes::make(4, size),
    },
    Family {
        name: "bundles",
        about: "bundles of 3 replicas on 8 nodes, never started",
        size: 100,
        make: |size| bundles::make(8, size),
    },
    Family {
        name: "cloud",
        about: "virtual machines on 50 hosts with capacities, one lost",
        size: 500,
        make: |size| cloud::make(50, size, Moment::HostLost),
    },
    Family {
        name: "guests",
        about: "virtual machines that prefer a clone, ten on each host, one host lost",
        size: 1000,
        make: guests::make,
    },
    Family {
        name: "storage",
        about: "primitives that are with and after a clone, ten on each node, one node lost",
        size: 1000,
        make: storage::make,
    },
    Family {
        name: "gateway",
        about: "primitives that follow one attribute, ten on each node, one node lost",
        size: 1000,
        make: gateway::make,
    },
    Family {
        name: "replicated",
        about: "groups with and after a promoted instance each, on 8 nodes, one lost",
        size: 200,
        make: |size| replicated::make(8, size),
    },
];

/// The mixed cluster with one node lost, of any number of nodes above five.
#[must_use]
pub fn lost_node(nodes: usize, resources: usize) -> String {
    mixture::make(nodes, resources, true)
}

/// A cloud of at least eight hosts.
#[must_use]
pub fn cloud(hosts: usize, machines: usize, moment: Moment) -> String {
    cloud::make(hosts, machines, moment)
}
