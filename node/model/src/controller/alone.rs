//! What a controller does without a leader: stop services, take over, and feed or starve its watchdog.

pub(super) mod disk_guard;
pub(super) mod guard;
pub(super) mod quorum_lost;
pub mod self_fencing;
pub(super) mod take_over;
