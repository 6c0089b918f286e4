//! The shortest stories for faults that were found.

use super::Fate::{Crash, Leave, RestartExecutor, Silence, SwitchOff, Terminate};
use super::Host::{Controller, Guest, Remote, Worker};
use super::Peculiarity::{NoProbes, Plain, Unfencing};
use super::Service::{Group, Primitive, Promotable, UniqueClone};
use super::Step::{Flip, FlipDevice, FlipProbes, Holder, Node, Refresh};
use super::Switch::{
    Deleted, HolderMaintenance, NodeMaintenance, Standby, Unlisted, UnmanagedConnection,
};
use super::{Setting, Step, Story};

pub(super) fn all() -> impl Iterator<Item = Story> {
    let story = |setting, steps: &[(Step, u64)]| Story { setting, steps: steps.to_vec() };
    [
        // A start never reaches a node that may not be probed.
        story(
            Setting(Group, Controller, NoProbes),
            &[
                (FlipDevice, 600),
                (Node(Leave), 1_400),
                (Node(RestartExecutor), 200),
                (Node(Crash), 5_000),
            ],
        ),
        // A node that cannot be unfenced only has a failed probe of its service.
        story(
            Setting(Primitive, Worker, Unfencing),
            &[
                (FlipDevice, 5_000),
                (Node(SwitchOff), 5_000),
                (Refresh, 5_000),
                (Flip(Deleted), 5_000),
            ],
        ),
        // The engine does not see an instance.
        story(
            Setting(UniqueClone, Remote, Unfencing),
            &[
                (FlipDevice, 1_400),
                (Flip(NodeMaintenance), 1_400),
                (Node(Leave), 0),
                (Node(RestartExecutor), 600),
            ],
        ),
        story(
            Setting(Promotable, Remote, Plain),
            &[
                (FlipProbes, 5_000),
                (Refresh, 0),
                (Flip(UnmanagedConnection), 600),
                (Holder(Leave), 5_000),
            ],
        ),
        story(Setting(Group, Guest, Plain), &[(Refresh, 0), (Node(Leave), 1_400)]),
        story(
            Setting(Group, Guest, Plain),
            &[(Holder(Leave), 200), (Flip(UnmanagedConnection), 600), (Refresh, 1_400)],
        ),
        story(
            Setting(Primitive, Guest, NoProbes),
            &[(Node(Silence), 600), (Flip(Standby), 5_000), (Refresh, 5_000)],
        ),
        story(
            Setting(UniqueClone, Controller, NoProbes),
            &[(Refresh, 0), (Node(Leave), 0), (Node(Terminate), 0), (Refresh, 200)],
        ),
        // A connection is deleted.
        story(
            Setting(UniqueClone, Remote, Unfencing),
            &[(Node(Crash), 0), (Refresh, 200), (Flip(Unlisted), 5_000)],
        ),
        story(
            Setting(Promotable, Remote, Unfencing),
            &[(FlipDevice, 1_400), (Node(Crash), 600), (Flip(Unlisted), 5_000)],
        ),
        story(
            Setting(UniqueClone, Guest, NoProbes),
            &[(Flip(HolderMaintenance), 5_000), (Flip(Unlisted), 5_000), (Refresh, 5_000)],
        ),
        // Each plan clears the failure of a connection, and causes the next one.
        story(
            Setting(Primitive, Remote, Plain),
            &[(Refresh, 0), (Node(Crash), 200), (FlipDevice, 0)],
        ),
    ]
    .into_iter()
}
