//! Agrees on the date and the time zone, so that no decision depends on the machine that leads.
//!
//! The date is the median of the controllers' clocks, and the zone is the most frequent one. In a tie, the cluster stays
//! with what it has.

use lockstep_base::moment::Moment;
use serde::{Deserialize, Serialize};

use super::{FRESH_MS, Survey, is_within};
use crate::controller::Controller;

/// A controller uses its own clock if that is this near to the agreed date, in seconds. Reports have whole seconds.
const NEAR_S: u64 = 3;
/// A clock that differs by more than this is reported, in seconds.
const WRONG_S: u64 = 5;

/// What a machine's clock has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::controller) struct Reading {
    at: i64,
    utc_offset: i32,
}

impl From<Moment> for Reading {
    fn from(Moment { at, utc_offset, .. }: Moment) -> Self {
        Self { at, utc_offset }
    }
}

impl Controller {
    /// The moment that this machine's clocks show, with the agreed date and zone.
    pub fn agreed(&self, own: Moment) -> Moment {
        let others = self.other_clocks(own).map(|(_, reading)| reading);
        let readings: Vec<Reading> = others.chain([own.into()]).collect();
        let at = median(&readings, self.cluster.time());
        let planned = self.cluster.transition().map(|plan| plan.now.offset);
        let utc_offset = most_frequent_zone(&readings, planned).unwrap_or(own.utc_offset);
        Moment { at: if at.abs_diff(own.at) <= NEAR_S { own.at } else { at }, utc_offset, ..own }
    }

    /// What the clocks of the other controllers show now.
    fn other_clocks(&self, now: Moment) -> impl Iterator<Item = (&String, Reading)> {
        let fresh = self.observations.others.iter();
        fresh.filter(move |(_, (_, at_ms))| is_within(FRESH_MS, *at_ms, now)).filter_map(
            move |(node, (report, at_ms))| {
                let age_s = (now.monotonic_ms.saturating_sub(*at_ms) + 500) / 1_000;
                let clock = report.clock?;
                Some((node, Reading { at: clock.at.saturating_add_unsigned(age_s), ..clock }))
            },
        )
    }

    /// Compares all clocks, and the cluster's time, with the agreed date and zone.
    pub(super) fn survey_clocks(&self, now: Moment, survey: &mut Survey) {
        let (read_ms, own) = (self.clock.monotonic_ms, self.clock);
        let at = own.at.saturating_add_unsigned(now.monotonic_ms.saturating_sub(read_ms) / 1_000);
        let own = Moment { monotonic_ms: now.monotonic_ms, at, ..own };
        let agreed = self.agreed(own);
        for (node, clock) in
            self.other_clocks(now).chain(self.own.node.iter().map(|it| (it, own.into())))
        {
            if clock.at.abs_diff(agreed.at) > WRONG_S {
                survey.wrong_clocks.insert(node.clone(), clock.at.saturating_sub(agreed.at));
            }
            survey
                .other_zones
                .extend((clock.utc_offset != agreed.utc_offset).then(|| node.clone()));
        }
    }
}

/// Of two clocks in the middle, the one counts that is nearer to the cluster's time.
fn median(readings: &[Reading], cluster_time: i64) -> i64 {
    let mut dates: Vec<i64> = readings.iter().map(|reading| reading.at).collect();
    dates.sort_unstable();
    let middle = &dates[(dates.len() - 1) / 2..=dates.len() / 2];
    middle.iter().copied().min_by_key(|at| at.abs_diff(cluster_time)).unwrap_or(cluster_time)
}

fn most_frequent_zone(readings: &[Reading], planned: Option<i32>) -> Option<i32> {
    let zones = || readings.iter().map(|reading| reading.utc_offset);
    zones().max_by_key(|&zone| {
        (zones().filter(|other| *other == zone).count(), Some(zone) == planned, zone)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000;
    const YEARS: i64 = 400_000_000;

    #[test]
    fn no_single_clock_decides_the_date() {
        for dates in [&[NOW, NOW, NOW + YEARS][..], &[0, NOW, NOW], &[NOW + YEARS, NOW], &[NOW, 0]]
        {
            let readings = Vec::from_iter(dates.iter().map(|&at| Reading { at, utc_offset: 0 }));
            assert_eq!(median(&readings, NOW - 900), NOW, "{dates:?}");
        }
        let right = [Reading { at: NOW, utc_offset: 0 }; 2];
        assert_eq!(median(&right, NOW + YEARS), NOW, "the cluster's time is not a clock");
    }

    #[test]
    fn the_zone_of_the_last_plan_breaks_a_tie() {
        let zone = |zones: &[i32], planned| {
            let readings = zones.iter().map(|&utc_offset| Reading { at: NOW, utc_offset });
            most_frequent_zone(&Vec::from_iter(readings), Some(planned))
        };
        assert_eq!(zone(&[0, 0, 3_600], 3_600), Some(0));
        assert_eq!([zone(&[0, 3_600], 0), zone(&[0, 3_600], 3_600)], [Some(0), Some(3_600)]);
    }
}
