//! Lists the cluster's options: `--list-options` of `crm_attribute` and `crm_resource`, and the
//! metadata of daemons.

use std::fmt::Write;

use lockstep_base::exit::Exit;
use lockstep_engine::config::{
    DESCRIPTIVE_OPTIONS, FENCE_PARAMETERS, OPTIONS, OptionOwner, OptionSpec, OptionStanding,
    OptionValues, RESOURCE_OPTIONS,
};
use lockstep_engine::parse::escape_attribute;

use super::answer::{Answer, PACEMAKER};
use crate::cli::shared::failure::{Failure, Outcome};

/// The values that Pacemaker's options only have in Lockstep. Its lists leave them out, like Lockstep's own options.
const OWN_VALUES: [(&str, &str); 1] = [("placement-strategy", "fit")];

/// An entry of a list: an option, or its older name.
#[derive(Clone, Copy, Debug)]
struct Listed {
    name: &'static str,
    /// Whether it is the older name.
    is_alias: bool,
    option: &'static OptionSpec,
}

impl Listed {
    fn all(options: &'static [OptionSpec]) -> impl Iterator<Item = Self> {
        options.iter().flat_map(|option| {
            let is_alias = |name| option.old_name == Some(name);
            option.names().map(move |name| Self { name, is_alias: is_alias(name), option })
        })
    }

    fn description(self) -> &'static str {
        if self.is_alias { "An older name" } else { self.option.meaning }
    }

    /// Whether lists for people leave it out unless all options are asked for.
    fn is_special(self) -> bool {
        self.is_alias || self.option.standing != OptionStanding::Common
    }

    /// The element that marks a deprecated name.
    fn deprecation(self) -> String {
        if self.is_alias {
            let name = self.option.name;
            format!(
                "      <deprecated>\n        <replaced-with name=\"{name}\"/>\n      </deprecated>\n"
            )
        } else if self.option.standing == OptionStanding::Deprecated {
            "      <deprecated/>\n".to_owned()
        } else {
            String::new()
        }
    }

    /// The possible values, if there are only a few.
    fn choices(self) -> Option<Vec<&'static str>> {
        let mut words = self.option.values.words();
        words.retain(|word| !OWN_VALUES.contains(&(self.option.name, word)));
        let is_boolean = matches!(self.option.values, OptionValues::Boolean);
        (!is_boolean && !words.is_empty()).then_some(words)
    }
}

/// A list that can be asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum List {
    /// Of the cluster
    Cluster,
    /// Meta attributes of primitives
    Primitive,
    /// Parameters that all fence devices have
    Fencing,
}

impl List {
    fn titles(self) -> (&'static str, &'static str) {
        match self {
            Self::Cluster => ("cluster-options", "Pacemaker cluster options"),
            Self::Primitive => ("primitive-meta", "Primitive meta-attributes"),
            Self::Fencing => ("fence-attributes", "Fencing resource common parameters"),
        }
    }

    fn options(self) -> Vec<Listed> {
        match self {
            Self::Cluster => Listed::all(DESCRIPTIVE_OPTIONS)
                .chain(Listed::all(OPTIONS))
                .filter(|listed| listed.option.owner != OptionOwner::Other)
                .collect(),
            Self::Primitive => Listed::all(RESOURCE_OPTIONS)
                .filter(|listed| listed.option.owner == OptionOwner::Resource)
                .collect(),
            Self::Fencing => Listed::all(FENCE_PARAMETERS).collect(),
        }
    }
}

/// Lists options. For people, `all` includes advanced and deprecated ones.
pub(super) fn list(list: List, all: bool, answer: &mut Answer) -> Outcome {
    let (name, title) = list.titles();
    let options = list.options();
    answer.tell(&text(title, &options, all), |answer| {
        answer.lines(&metadata(name, title, &options, Style::List));
    })
}

/// The form of metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Style {
    /// With everything that is known about an option.
    List,
    /// As OCF defines it for agents: pcs accepts nothing else from daemons.
    Agent,
}

impl Style {
    /// The name of a value's type, from the name that lists use.
    fn type_name(self, listed: &'static str) -> &'static str {
        match (self, listed) {
            (Self::List, listed) => listed,
            (Self::Agent, "duration" | "timeout") => "time",
            (Self::Agent, "score" | "nonnegative_integer" | "port") => "integer",
            (Self::Agent, "version") => "string",
            (Self::Agent, listed) => listed,
        }
    }
}

/// Options as agents describe their parameters.
fn metadata(name: &str, title: &str, options: &[Listed], style: Style) -> String {
    let mut text = format!(
        "<resource-agent name=\"{name}\" version=\"{PACEMAKER}\">\n  <version>1.1</version>\n  \
         <longdesc lang=\"en\">{title}</longdesc>\n  <shortdesc lang=\"en\">{title}</shortdesc>\n  <parameters>\n"
    );
    for listed in options {
        let Listed { name, option, .. } = *listed;
        let description = escaped(listed.description());
        let (marks, deprecated) = match style {
            Style::Agent => (String::new(), String::new()),
            Style::List => {
                let advanced = u8::from(option.standing == OptionStanding::Advanced);
                let generated = u8::from(option.standing == OptionStanding::Generated);
                let marks = format!(" advanced=\"{advanced}\" generated=\"{generated}\"");
                (marks, listed.deprecation())
            }
        };
        let default = option.default.map(|default| format!(" default=\"{default}\""));
        let default = default.unwrap_or_default();
        let content = match listed.choices() {
            None => {
                let type_name = style.type_name(option.type_name());
                format!("<content type=\"{type_name}\"{default}/>")
            }
            Some(values) => {
                let values = values.iter();
                let values = values.map(|value| format!("        <option value=\"{value}\"/>\n"));
                let values: String = values.collect();
                format!("<content type=\"select\"{default}>\n{values}      </content>")
            }
        };
        // Writing to a String does not fail.
        let _ = write!(
            text,
            "    <parameter name=\"{name}\"{marks}>\n{deprecated}      \
             <longdesc lang=\"en\">{description}</longdesc>\n      <shortdesc lang=\"en\">{description}</shortdesc>\n      \
             {content}\n    </parameter>\n"
        );
    }
    text + "  </parameters>\n</resource-agent>\n"
}

/// The list for people: the common options, or all.
fn text(title: &str, options: &[Listed], all: bool) -> String {
    let mut text = format!("{title}\n");
    for listed in options.iter().filter(|listed| all || !listed.is_special()) {
        let Listed { name, option, .. } = *listed;
        let values = listed
            .choices()
            .map_or_else(|| option.type_name().to_owned(), |words| words.join(", "));
        let default = option.default.map(|default| format!(" (default: {default})"));
        // Writing to a String does not fail.
        let _ = write!(
            text,
            "\n  * {name}: {}\n    * Possible values: {values}{}\n",
            listed.description(),
            default.unwrap_or_default()
        );
    }
    text
}

pub(super) fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    escape_attribute(text, &mut escaped);
    escaped
}

/// A daemon of Pacemaker. Programs ask each for its options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Daemon {
    Based,
    Controld,
    Fenced,
    Schedulerd,
}

impl Daemon {
    fn name(self) -> &'static str {
        match self {
            Self::Based => "pacemaker-based",
            Self::Controld => "pacemaker-controld",
            Self::Fenced => "pacemaker-fenced",
            Self::Schedulerd => "pacemaker-schedulerd",
        }
    }

    fn options(self) -> Vec<Listed> {
        let owner = match self {
            Self::Based => OptionOwner::Storage,
            Self::Controld => OptionOwner::Controller,
            Self::Schedulerd => OptionOwner::Scheduler,
            Self::Fenced => return List::Fencing.options(),
        };
        let mut options = List::Cluster.options();
        options.retain(|listed| listed.option.owner == owner);
        options
    }

    /// Answers `metadata`.
    pub(super) fn answer(self, task: Option<&str>, answer: &mut Answer) -> Outcome {
        if task != Some("metadata") {
            let message = "Lockstep is in its place: there is nothing to start (`metadata` tells the options)";
            return Err(Failure::new(Exit::Usage, message));
        }
        let title = format!("Options that {} defines", self.name());
        let metadata = metadata(self.name(), &title, &self.options(), Style::Agent);
        answer.say(&format!("<?xml version=\"1.0\"?>\n{metadata}"))
    }
}
