//! The system's clocks. No other module reads them.
#![expect(clippy::disallowed_types, reason = "shells own the clock")]

use std::time::Duration;

use jiff::tz::TimeZone;
use lockstep_engine::time::{Date, Timestamp, Zone};

use crate::moment::Moment;

/// Measures the time since its creation, and knows the date.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    started: std::time::Instant,
}

impl Clock {
    pub fn start() -> Self {
        let started = std::time::Instant::now();
        Self { started }
    }

    /// The time since the start; monotonic.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Milliseconds since the start; monotonic.
    pub fn monotonic_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// The time until [`Clock::monotonic_ms`] reaches `at`.
    pub fn until_ms(&self, at: u64) -> Duration {
        Duration::from_millis(at).saturating_sub(self.started.elapsed())
    }

    /// Microseconds since the epoch.
    pub fn unix_us(&self) -> u64 {
        let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
    }

    /// Seconds since the epoch.
    pub fn unix_s(&self) -> i64 {
        i64::try_from(self.unix_us() / 1_000_000).unwrap_or(i64::MAX)
    }

    /// The times that the controller's core needs.
    pub fn moment(&self) -> Moment {
        let now = self.local();
        Moment { monotonic_ms: self.monotonic_ms(), at: now.seconds, utc_offset: now.offset }
    }

    /// The local time, because rules may depend on the hour of the day. The machine's time zone may change while a
    /// controller runs. That takes effect within five minutes, for which jiff keeps it.
    pub fn local(&self) -> Timestamp {
        local(self.unix_s())
    }
}

/// The processor time that the calling thread has used.
pub fn thread_time() -> Duration {
    rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

/// A time with its offset from UTC in this process's time zone.
pub fn local(seconds: i64) -> Timestamp {
    zone().at(seconds)
}

/// A time in the local time zone; with the date, unless that is today.
pub fn time_of_day(at: i64) -> String {
    let date = Date::new(local(at));
    let (hour, minute, second) = date.hour_minute_second();
    let time = format!("{hour:02}:{minute:02}:{second:02}");
    match date.year_month_day() {
        today if today == Date::new(Clock::start().local()).year_month_day() => time,
        (year, month, day) => format!("{year:04}-{month:02}-{day:02} {time}"),
    }
}

/// `2026-03-01 14:05:09`, in this machine's time zone.
pub fn date_and_time(at: i64) -> String {
    formatted(u64::try_from(at).unwrap_or(0).saturating_mul(1_000_000), "%F %T").unwrap_or_default()
}

/// Formats a time in microseconds since the epoch, like `date`: `%H:%M:%S.%06N`.
pub fn formatted(at_us: u64, format: &str) -> Option<String> {
    let at = jiff::Timestamp::from_microsecond(i64::try_from(at_us).ok()?).ok()?;
    jiff::fmt::strtime::format(format, &at.to_zoned_datetime(TimeZone::system())).ok()
}

/// This process's time zone: from `TZ`, otherwise the machine's.
pub fn zone() -> Zone {
    Zone::new(TimeZone::system())
}
