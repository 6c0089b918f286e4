//! Declares every option that a configuration can contain.
//!
//! These tables are the only place for an option's name, default, possible values and meaning.
//! Checks, suggestions, `lockstep option`, the answers of Pacemaker's tools and `docs/reference/options.md` are
//! made from them.

mod cluster;
mod device;
mod resource;

use crate::base::value::{self, Score};

pub use cluster::{DESCRIPTIVE_OPTIONS, OPTIONS};
pub use device::FENCE_PARAMETERS;
pub use resource::{ALERT_OPTIONS, NODE_OPTIONS, OPERATION_OPTIONS, RESOURCE_OPTIONS};

/// An option of the cluster, a resource, an operation, an alert, a node or a fence device.
#[derive(Clone, Copy, Debug)]
pub struct OptionSpec {
    pub name: &'static str,
    /// Its name before Pacemaker 3, if it was renamed.
    pub old_name: Option<&'static str>,
    /// The default, if it does not depend on anything else.
    pub default: Option<&'static str>,
    pub values: OptionValues,
    /// The type that Pacemaker's tools name, if it is more specific than [`OptionSpec::values`].
    pub type_name: Option<&'static str>,
    pub owner: OptionOwner,
    pub standing: OptionStanding,
    /// The meaning, in one sentence.
    pub meaning: &'static str,
}

/// What reads an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionOwner {
    /// Pacemaker's scheduler reads this cluster option.
    Scheduler,
    /// Pacemaker's controller reads this cluster option.
    Controller,
    /// Pacemaker's daemon for the configuration reads this cluster option.
    Storage,
    /// Every resource has this option.
    Resource,
    /// Clones, groups or bundles have this option. Their members may set it for them.
    Collective,
    /// Only clones and bundles have this option. It has no effect elsewhere.
    Clone,
    /// Fence devices have this option.
    Device,
    /// An operation, an alert or a node has this option, or only Lockstep knows it.
    Other,
}

/// How common an option is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionStanding {
    Common,
    /// Few clusters need another value.
    Advanced,
    /// The cluster sets it itself.
    Generated,
    Deprecated,
}

/// The values that an option accepts.
#[derive(Clone, Copy, Debug)]
pub enum OptionValues {
    /// Any text.
    Any,
    /// `true`, `false` and their synonyms.
    Boolean,
    /// A duration, for example `90s`.
    Duration,
    /// A number, or INFINITY.
    Integer,
    /// A number above 0, or INFINITY.
    Positive,
    /// A preference: a number, an infinity, or a node health color.
    Score,
    /// A percentage, for example `80%`.
    Percentage,
    /// `reboot` or `off`, in lower case.
    FencingAction,
    /// One of these words.
    OneOf(fn() -> Vec<&'static str>),
    /// One of these words. Any other text counts as the default.
    Lenient(&'static [&'static str]),
}

impl OptionValues {
    /// Whether the engine uses this value. Otherwise, it uses the default.
    #[must_use]
    pub fn accept(self, text: &str) -> bool {
        match self {
            Self::Any | Self::Lenient(_) => true,
            Self::Boolean => value::boolean(text).is_some(),
            Self::Duration => value::interval(text).valid,
            Self::Integer => infinity(text).is_some() || value::integer(text).is_some(),
            Self::Positive => {
                infinity(text).is_some_and(|score| !score.is_negative())
                    || value::integer(text).is_some_and(|number| number > 0)
            }
            Self::Score => Score::parse(text).is_some(),
            Self::Percentage => {
                let number = text.trim_end_matches('%');
                value::integer(number).is_some_and(|number| number >= 0)
            }
            Self::FencingAction => self.words().contains(&text),
            Self::OneOf(words) => words().iter().any(|word| word.eq_ignore_ascii_case(text)),
        }
    }

    /// The accepted words, if there are only a few.
    #[must_use]
    pub fn words(self) -> Vec<&'static str> {
        match self {
            Self::Boolean => vec!["true", "false"],
            Self::FencingAction => vec!["reboot", "off"],
            Self::OneOf(words) => words(),
            Self::Lenient(words) => words.to_vec(),
            _ => Vec::new(),
        }
    }

    /// The name of the type in the answers of Pacemaker's tools.
    fn type_name(self) -> &'static str {
        match self {
            Self::Any => "string",
            Self::Boolean => "boolean",
            Self::Duration => "duration",
            Self::Integer | Self::Positive => "integer",
            Self::Score => "score",
            Self::Percentage => "percentage",
            Self::FencingAction | Self::OneOf(_) | Self::Lenient(_) => "select",
        }
    }
}

fn infinity(text: &str) -> Option<Score> {
    match text {
        "INFINITY" | "+INFINITY" => Some(Score::INFINITY),
        "-INFINITY" => Some(Score::MINUS_INFINITY),
        _ => None,
    }
}

impl std::fmt::Display for OptionValues {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Any => "any text",
            Self::Duration => "a duration, for example 90s",
            Self::Integer => "a whole number",
            Self::Score => "a whole number, or INFINITY",
            Self::Positive => "a whole number above 0",
            Self::Percentage => "a percentage, for example 80%",
            Self::Boolean | Self::FencingAction | Self::OneOf(_) | Self::Lenient(_) => {
                return f.write_str(&self.words().join(", "));
            }
        })
    }
}

/// An option. An empty default means that there is none.
const fn option(
    name: &'static str,
    values: OptionValues,
    default: &'static str,
    meaning: &'static str,
) -> OptionSpec {
    OptionSpec {
        name,
        old_name: None,
        default: if default.is_empty() { None } else { Some(default) },
        values,
        type_name: None,
        owner: OptionOwner::Other,
        standing: OptionStanding::Common,
        meaning,
    }
}

impl OptionSpec {
    const fn formerly(self, old_name: &'static str) -> Self {
        Self { old_name: Some(old_name), ..self }
    }

    const fn of(self, owner: OptionOwner) -> Self {
        Self { owner, ..self }
    }

    const fn typed(self, type_name: &'static str) -> Self {
        Self { type_name: Some(type_name), ..self }
    }

    const fn advanced(self) -> Self {
        Self { standing: OptionStanding::Advanced, ..self }
    }

    const fn generated(self) -> Self {
        Self { standing: OptionStanding::Generated, ..self }
    }

    const fn deprecated(self) -> Self {
        Self { standing: OptionStanding::Deprecated, ..self }
    }

    /// Whether this is its current or its legacy name.
    #[must_use]
    pub fn has_name(&self, name: &str) -> bool {
        self.name == name || self.old_name == Some(name)
    }

    /// Its current name, and its legacy name if there is one.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        [Some(self.name), self.old_name].into_iter().flatten()
    }

    /// The name of its type in the answers of Pacemaker's tools.
    #[must_use]
    pub fn type_name(&self) -> &'static str {
        self.type_name.unwrap_or(self.values.type_name())
    }
}

/// Names of all options of the cluster, including legacy names.
pub fn option_names() -> impl Iterator<Item = &'static str> {
    OPTIONS.iter().flat_map(OptionSpec::names)
}

/// The option of the cluster with this current or legacy name.
#[must_use]
pub fn option_spec(name: &str) -> Option<&'static OptionSpec> {
    OPTIONS.iter().find(|spec| spec.has_name(name))
}

/// The name of a cluster option before Pacemaker 3, if it was renamed.
pub fn older_option_name(name: &str) -> Option<&'static str> {
    OPTIONS.iter().find(|spec| spec.name == name)?.old_name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn option_names_are_unique_and_defaults_are_valid() {
        let tables = [
            [DESCRIPTIVE_OPTIONS, OPTIONS].concat(),
            RESOURCE_OPTIONS.to_vec(),
            OPERATION_OPTIONS.to_vec(),
            ALERT_OPTIONS.to_vec(),
            NODE_OPTIONS.to_vec(),
            FENCE_PARAMETERS.to_vec(),
        ];
        for table in tables {
            let mut names: Vec<&str> = table.iter().flat_map(OptionSpec::names).collect();
            let count = names.len();
            names.sort_unstable();
            names.dedup();
            assert_eq!(names.len(), count, "{names:?}");
            for spec in table {
                assert!(spec.default.is_none_or(|text| spec.values.accept(text)), "{}", spec.name);
                assert!(!spec.meaning.is_empty(), "{}", spec.name);
            }
        }
    }
}
