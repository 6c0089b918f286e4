//! The time as an input for code that reads no clock.

/// The present time, according to the shell's clocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// Milliseconds of a monotonic clock.
    pub monotonic_ms: u64,
    /// Seconds since the epoch.
    pub at: i64,
    /// Offset of local time from UTC, in seconds.
    pub utc_offset: i32,
}
