//! Compares the two runs of a story.

use std::collections::BTreeMap;

use super::play::{Record, Trial};
use super::story::SECOND_US;

/// An outage is much longer if it grows by a quarter, and by this many microseconds more.
const MARGIN_US: u64 = 15 * SECOND_US;

/// Something that only happens with the improvements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    Fencing,
    Interruption,
    LongerOutage,
    TakenAlong,
    Emptied,
}

impl Harm {
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Fencing => "a further fencing",
            Self::Interruption => "a healthy service is interrupted while nothing fails",
            Self::LongerOutage => "an outage is much longer",
            Self::TakenAlong => "a recovery interrupts a healthy service more often",
            Self::Emptied => "a node that keeps dropping out for long is emptied",
        }
    }

    /// The others are the price of a cure, and the manual names them.
    pub(super) fn is_finding(self) -> bool {
        matches!(self, Self::Fencing | Self::Interruption | Self::LongerOutage)
    }
}

/// The harms of a story, each with its first example.
pub(super) fn harms(with: &Trial, without: &Trial) -> BTreeMap<Harm, String> {
    let mut found = BTreeMap::new();
    if with.fencings > without.fencings {
        found.insert(Harm::Fencing, format!("{} against {}", with.fencings, without.fencings));
    }
    for ((id, own), other) in with.services.iter().zip(without.services.values()) {
        let mut add = |harm| {
            found
                .entry(harm)
                .or_insert_with(|| format!("{id} {}; without, {}", told(own), told(other)));
        };
        if own.unprovoked_s.len() > other.unprovoked_s.len() {
            add(if with.story.has_lasting_silences { Harm::Emptied } else { Harm::Interruption });
        } else if own.interruptions > other.interruptions {
            add(Harm::TakenAlong);
        }
        if own.outage_us > other.outage_us + other.outage_us / 4 + MARGIN_US {
            add(Harm::LongerOutage);
        }
    }
    found
}

fn told(record: &Record) -> String {
    let Record { outage_us, interruptions, unprovoked_s, .. } = record;
    let outage_s = outage_us / SECOND_US;
    format!("is down for {outage_s} s, with {interruptions} interruptions (calm: {unprovoked_s:?})")
}
