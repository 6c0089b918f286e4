//! The types of values: which texts mean what the engine takes them for, and what another text probably means.

use std::fmt;

use lockstep_engine::config::{OptionOwner, OptionSpec, OptionValues};
use lockstep_engine::spelling::nearest;
use lockstep_engine::value::{DEFAULT_TIMEOUT_MS, boolean, duration_ms, interval, scan_integer};

/// The units of time that mean what the engine takes them for.
pub const UNITS: [&str; 21] = [
    "us", "usec", "usecs", "ms", "msec", "msecs", "s", "sec", "secs", "second", "seconds", "m",
    "min", "mins", "minute", "minutes", "h", "hr", "hrs", "hour", "hours",
];

const INFINITIES: [&str; 3] = ["INFINITY", "+INFINITY", "-INFINITY"];
const ROLES: [&str; 6] = ["Stopped", "Started", "Unpromoted", "Promoted", "Slave", "Master"];
const REACTIONS: [&str; 10] = [
    "ignore",
    "block",
    "demote",
    "stop",
    "restart",
    "standby",
    "fence",
    "restart-container",
    "migrate",
    "nothing",
];

/// A shorter timeout is a mistaken unit, and its failure can get a machine fenced.
const LEAST_TIMEOUT_MS: i64 = 1000;

/// The type of a setting. It is stricter than the engine, which ignores the rest of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValueType {
    Text,
    Boolean,
    /// A whole number with one unit. `takes_iso` also allows ISO 8601, such as `PT10M`.
    Duration {
        least_ms: i64,
        takes_iso: bool,
    },
    /// One duration, or one for each node: `n1:0;n2:5s`.
    Delays,
    Number {
        least: i64,
        takes_infinity: bool,
    },
    Percentage,
    Word(Vec<&'static str>),
}

impl ValueType {
    /// A capacity of a node, or a need of a resource.
    pub const AMOUNT: Self = Self::Number { least: i64::MIN, takes_infinity: false };
    pub const MONITOR_TIMEOUT: Self = Self::Duration { least_ms: 1, takes_iso: false };
    const DELAY: Self = Self::Duration { least_ms: 0, takes_iso: true };

    /// The type of an option of the catalog. The catalog leaves some values open that a later pass reads by itself.
    pub fn of(spec: &OptionSpec) -> Self {
        let duration = |least_ms, takes_iso| Self::Duration { least_ms, takes_iso };
        let number = |least, takes_infinity| Self::Number { least, takes_infinity };
        match (spec.name, spec.values) {
            ("timeout", _) => duration(LEAST_TIMEOUT_MS, false),
            ("start-delay", _) => duration(0, false),
            ("fencing-timeout", _) => duration(LEAST_TIMEOUT_MS, true),
            ("fencing-watchdog-timeout", _) => duration(i64::MIN, false),
            ("pcmk_delay_base", _) => Self::Delays,
            ("target-role" | "role", _) => Self::Word(ROLES.into()),
            ("on-fail", _) => Self::Word(REACTIONS.into()),
            ("provides", _) => Self::Word(vec!["unfencing"]),
            ("lockstep-cuts-power", _) | (_, OptionValues::Boolean) => Self::Boolean,
            (_, OptionValues::Any) => Self::Text,
            (_, OptionValues::Duration) if spec.type_name == Some("timeout") => {
                duration(LEAST_TIMEOUT_MS, true)
            }
            (_, OptionValues::Duration) => Self::DELAY,
            (_, OptionValues::Integer) if spec.owner == OptionOwner::Clone => number(0, false),
            (_, OptionValues::Integer) => number(i64::MIN, spec.owner == OptionOwner::Scheduler),
            (_, OptionValues::Score) => number(i64::MIN, true),
            (_, OptionValues::Positive) => number(1, true),
            (_, OptionValues::Percentage) => Self::Percentage,
            (_, values) => Self::Word(values.words()),
        }
    }

    /// Why a value does not have this type, with its likely spelling. `None` if it is read as it was meant.
    pub fn objection(&self, value: &str) -> Option<String> {
        let is_default = ["#default", "default"].iter().any(|it| it.eq_ignore_ascii_case(value));
        if is_default || self.fits(value) {
            return None;
        }
        let likely = self.likely(value).filter(|likely| self.fits(likely));
        Some(match (self.reading(value), likely) {
            (Some(read), Some(meant)) => {
                format!("'{value}' is read as {read}; did you mean '{meant}'?")
            }
            (Some(read), None) => format!("'{value}' is read as {read}; write {self}"),
            (None, Some(meant)) => format!("'{value}' is not {self}; did you mean '{meant}'?"),
            (None, None) => format!("'{value}' is not {self}"),
        })
    }

    fn fits(&self, value: &str) -> bool {
        match self {
            Self::Text => true,
            Self::Boolean => boolean(value).is_some(),
            Self::Duration { least_ms, takes_iso } => {
                is_exact(value) && milliseconds(value, *takes_iso).is_some_and(|ms| ms >= *least_ms)
            }
            Self::Delays if value.contains(':') => {
                let mut delays = value.split([';', ' ', '\t']).filter(|part| !part.is_empty());
                delays.all(|part| part.split_once(':').is_some_and(|(_, it)| Self::DELAY.fits(it)))
            }
            Self::Delays => Self::DELAY.fits(value),
            Self::Number { least, takes_infinity } if INFINITIES.contains(&value) => {
                *takes_infinity && (*least < 0 || !value.starts_with('-'))
            }
            Self::Number { least, takes_infinity } => whole(value).is_some_and(|number| {
                number >= *least && (*takes_infinity || i32::try_from(number).is_ok())
            }),
            Self::Percentage => whole(value.trim_suffix('%')).is_some_and(|number| number >= 0),
            Self::Word(words) => words.iter().any(|word| word.eq_ignore_ascii_case(value)),
        }
    }

    /// What the engine makes of a wrong value, if it takes a part of it.
    fn reading(&self, value: &str) -> Option<String> {
        match *self {
            Self::Duration { least_ms, takes_iso } => {
                let ms = milliseconds(value, takes_iso);
                let is_of_operation = least_ms > 0 && !takes_iso;
                let ms = if is_of_operation {
                    ms.filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS.into())
                } else {
                    ms?
                };
                Some(if ms % 1000 == 0 { format!("{} s", ms / 1000) } else { format!("{ms} ms") })
            }
            Self::Number { least, .. } => {
                let number = scan_integer(value)?.value.clamp(i32::MIN.into(), i32::MAX.into());
                (number >= least).then(|| number.to_string())
            }
            _ => None,
        }
    }

    fn likely(&self, value: &str) -> Option<String> {
        let word = |words: &[&str]| nearest(value, words.iter().copied()).map(str::to_owned);
        match self {
            Self::Boolean => word(&["true", "false"]),
            Self::Word(words) => word(words),
            Self::Duration { .. } | Self::Delays => match value.strip_suffix("ms") {
                Some(number) if whole(number).is_some() => Some(format!("{number}s")),
                _ => meant_ms(value).map(with_largest_unit),
            },
            Self::Number { .. } => without_separators(value).or_else(|| {
                let (sign, name) = value.split_at(usize::from(value.starts_with(['-', '+'])));
                let is_infinity = name.get(..3)?.eq_ignore_ascii_case("inf");
                is_infinity.then(|| format!("{sign}INFINITY"))
            }),
            Self::Text | Self::Percentage => None,
        }
    }
}

impl fmt::Display for ValueType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text => f.write_str("a text"),
            Self::Boolean => f.write_str("true or false"),
            Self::Duration { least_ms: LEAST_TIMEOUT_MS, .. } => {
                f.write_str("a whole number with one unit, from 1s on")
            }
            Self::Duration { .. } => f.write_str("a whole number with one unit, such as 90s"),
            Self::Delays => f.write_str("a duration such as 5s, or a list such as n1:0;n2:5s"),
            Self::Number { least, takes_infinity } => {
                f.write_str("a whole number")?;
                if *least >= 0 {
                    write!(f, " from {least} on")?;
                }
                if *takes_infinity {
                    f.write_str(", or INFINITY")
                } else {
                    write!(f, " up to {}, without a unit", i32::MAX)
                }
            }
            Self::Percentage => f.write_str("a percentage, such as 80%"),
            Self::Word(words) => write!(f, "one of {}", words.join(", ")),
        }
    }
}

fn milliseconds(value: &str, takes_iso: bool) -> Option<i64> {
    if takes_iso {
        let read = interval(value);
        read.valid.then_some(read.ms.into())
    } else {
        duration_ms(value)
    }
}

/// The number at the start of a text, and the rest after decimals that are zero. `1.000` may be a thousand.
fn split_number(value: &str) -> Option<(i64, &str)> {
    let number = scan_integer(value)?;
    let decimals = [".00", ".0"].into_iter().find_map(|zeros| number.rest.strip_prefix(zeros));
    Some((number.value, decimals.unwrap_or(number.rest).trim_ascii()))
}

/// The number, if a text has nothing else.
fn whole(value: &str) -> Option<i64> {
    split_number(value).filter(|(_, rest)| rest.is_empty()).map(|(number, _)| number)
}

/// Whether nothing of a duration is ignored.
fn is_exact(value: &str) -> bool {
    let is_unit =
        |text: &str| text.is_empty() || UNITS.iter().any(|it| it.eq_ignore_ascii_case(text));
    value.starts_with('P') || split_number(value).is_some_and(|(_, unit)| is_unit(unit))
}

/// `1000` for `1,000`.
fn without_separators(value: &str) -> Option<String> {
    let groups = Vec::from_iter(value.split([',', '.', '_', '\'', ' ']));
    groups
        .iter()
        .skip(1)
        .all(|group| group.len() == 3)
        .then(|| groups.concat())
        .filter(|it| it != value)
}

/// What people mean by `1m30s`, `1,5min` or `2d`, in milliseconds.
fn meant_ms(value: &str) -> Option<u64> {
    if value.starts_with('P') {
        return milliseconds(value, true)?.try_into().ok();
    }
    let (mut rest, mut sum) = (value.trim(), 0_u64);
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).unwrap_or(rest.len()));
        let (unit, after) =
            after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
        let unit_ms: u64 = match unit.to_ascii_lowercase().as_str() {
            "d" | "day" | "days" => 24 * 3_600_000,
            "w" | "week" | "weeks" => 7 * 24 * 3_600_000,
            _ if is_exact(&format!("1{unit}")) => {
                duration_ms(&format!("1{unit}"))?.try_into().ok()?
            }
            _ => return None,
        };
        let (units, decimals) = number.trim().split_once(['.', ',']).unwrap_or((number.trim(), ""));
        // Three digits after a separator may be decimals, or thousands.
        let scale = *[1, 10, 100].get(decimals.len())?;
        let scaled: u64 = format!("{units}{decimals}").parse().ok()?;
        sum = sum.checked_add(scaled.checked_mul(unit_ms)? / scale)?;
        rest = after;
    }
    (sum > 0).then_some(sum)
}

fn with_largest_unit(ms: u64) -> String {
    let units = [("h", 3_600_000), ("min", 60_000), ("s", 1000)];
    let (unit, length) =
        units.into_iter().find(|(_, length)| ms.is_multiple_of(*length)).unwrap_or(("ms", 1));
    format!("{}{unit}", ms / length)
}
