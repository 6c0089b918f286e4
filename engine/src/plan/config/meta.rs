//! Gives the meta attributes of a resource their types.

use super::definition::Definition;
use super::evaluation::Evaluation;
use super::reads::MetaText;
use super::value_names::{MULTIPLE_ACTIVE, REQUIREMENTS};
use super::{Meta, MultipleActive, NoQuorumPolicy, Options, Requires, Role, locate};
use crate::base::value::{self, BAD_INPUT, Score};
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::{ElementId, names};

/// Properties of a resource that decide what its meta attributes mean.
#[derive(Clone, Copy)]
pub(super) struct ResourceTraits {
    /// The agent has class `stonith`.
    pub(super) fence_device: bool,
    /// The agent is `ocf:pacemaker:remote`.
    pub(super) remote_connection: bool,
    /// The topmost collective resource below a bundle is a promotable clone.
    pub(super) top_is_promotable: bool,
    /// `reconnect_interval` of a remote connection.
    pub(super) reconnect_interval_ms: Option<i64>,
}

const REQUIRES: &str = "requires";

/// Reads the meta attributes of one resource and reports invalid values.
pub(super) struct MetaReader<'a, 'd> {
    pub(super) id: &'a str,
    pub(super) definition: &'a Definition,
    pub(super) text: &'a MetaText<'a>,
    pub(super) options: &'a Options,
    pub(super) evaluation: &'a mut Evaluation<'d>,
}

impl MetaReader<'_, '_> {
    pub(super) fn read(&mut self, traits: ResourceTraits) -> Meta {
        let in_maintenance = self.is_true("maintenance") || self.options.maintenance_mode;
        // A guest's connection moves with its launcher, that of a remote host on its own.
        let movable = traits.remote_connection && self.get("container").is_none();
        let failure_timeout_ms = i64::from(value::interval_ms(self.get("failure-timeout")));
        // Evaluated in the order of Pacemaker's diagnostics.
        let priority = self.score_or_zero("priority").value();
        let managed = self.managed() && !in_maintenance;
        let multiple_active = self.multiple_active();
        let stickiness = self.stickiness().value();
        let migration_threshold = self.migration_threshold();
        let requires = self.requires(traits);
        let target_role = self.target_role(traits.top_is_promotable);
        Meta {
            priority,
            stickiness,
            migration_threshold,
            failure_timeout_ms: traits.reconnect_interval_ms.unwrap_or(failure_timeout_ms),
            reconnect_interval_ms: traits.reconnect_interval_ms.unwrap_or(0),
            target_role,
            managed,
            maintenance: in_maintenance,
            critical: self.get("critical").is_none() || self.is_true("critical"),
            notify: self.is_true("notify"),
            allow_migrate: self.is_true("allow-migrate")
                || (movable && self.get("allow-migrate").is_none()),
            multiple_active,
            requires,
            remote_nesting_allowed: false,
            internal: self.is_true("internal_rsc"),
        }
    }

    fn get(&self, name: &'static str) -> Option<&str> {
        self.text.get(name)
    }

    fn is_true(&self, name: &'static str) -> bool {
        value::is_true(self.get(name))
    }

    fn warn(&mut self, name: &str, message: String) {
        let at = self.locate(name);
        let message = Diagnostic::warning(at, message).at(names::VALUE);
        self.evaluation.messages.push(message);
    }

    fn error(&mut self, name: &str, message: String) {
        let at = self.locate(name);
        let message = Diagnostic::error(at, message).at(names::VALUE);
        self.evaluation.messages.push(message);
    }

    fn locate(&self, name: &str) -> Option<ElementId> {
        let document = self.evaluation.document();
        locate::meta_attribute(document, self.definition.element, name)
    }

    /// Whether an attribute has the deprecated value `default`, which counts as unset.
    fn is_default_keyword(&mut self, name: &'static str) -> bool {
        let is_default = self.get(name).is_some_and(|text| text.eq_ignore_ascii_case("default"));
        if is_default {
            self.warn(
                name,
                format!(
                    "Support for setting {name} to the explicit value 'default' is deprecated and \
                     will be removed in a future release (just leave it unset)"
                ),
            );
        }
        is_default
    }

    fn score(&self, name: &'static str) -> Option<Result<Score, String>> {
        let text = self.get(name)?;
        Some(Score::parse_with(text, &self.options.health).ok_or_else(|| text.to_owned()))
    }

    fn score_or_zero(&mut self, name: &'static str) -> Score {
        match self.score(name) {
            None => Score::ZERO,
            Some(Ok(score)) => score,
            Some(Err(text)) => {
                let id = self.id;
                self.warn(
                    name,
                    format!(
                        "Using default (0) for resource {id} {name} because '{text}' is not a \
                         valid value: {BAD_INPUT}"
                    ),
                );
                Score::ZERO
            }
        }
    }

    fn stickiness(&mut self) -> Score {
        const NAME: &str = "resource-stickiness";
        if self.is_default_keyword(NAME) {
            return Score::ZERO;
        }
        self.score_or_zero(NAME)
    }

    fn migration_threshold(&mut self) -> i32 {
        const NAME: &str = "migration-threshold";
        if self.is_default_keyword(NAME) {
            return Score::INFINITY.value();
        }
        let (text, why) = match self.score(NAME) {
            None => return Score::INFINITY.value(),
            Some(Ok(score)) if !score.is_negative() => return score.value(),
            Some(Ok(_)) => (self.get(NAME).unwrap_or_default().to_owned(), "OK"),
            Some(Err(text)) => (text, BAD_INPUT),
        };
        let id = self.id;
        self.warn(
            NAME,
            format!(
                "Using default (INFINITY) for resource {id} meta-attribute {NAME} because '{text}' \
                 is not a valid value: {why}"
            ),
        );
        Score::INFINITY.value()
    }

    fn managed(&mut self) -> bool {
        const NAME: &str = "is-managed";
        self.get(NAME).is_none() || self.is_default_keyword(NAME) || self.is_true(NAME)
    }

    /// The target role, if it restricts the resource.
    fn target_role(&mut self, top_is_promotable: bool) -> Option<Role> {
        const NAME: &str = "target-role";
        let text = self.get(NAME)?.to_owned();
        if text.eq_ignore_ascii_case("Started") || self.is_default_keyword(NAME) {
            return None;
        }
        // The place is only for messages, and finding it can take a search of the whole document.
        if text.eq_ignore_ascii_case("Stopped") {
            return Some(Role::Stopped);
        }
        let id = self.id;
        let at = self.locate(NAME);
        match self.evaluation.role(&text, at, names::VALUE) {
            None | Some(Role::Unknown) => {
                let message = format!("Ignoring '{NAME}' for {id} because '{text}' is not valid");
                self.error(NAME, message);
                None
            }
            Some(Role::Started) => None,
            Some(Role::Stopped) => Some(Role::Stopped),
            Some(Role::Unpromoted) if top_is_promotable => Some(Role::Unpromoted),
            Some(Role::Promoted) if top_is_promotable => None,
            Some(Role::Unpromoted | Role::Promoted) => {
                let message = format!(
                    "Ignoring '{NAME}' for {id} because '{text}' only makes sense for promotable \
                     clones"
                );
                self.error(NAME, message);
                None
            }
        }
    }

    fn multiple_active(&mut self) -> MultipleActive {
        let Some(text) = self.get("multiple-active") else {
            return MultipleActive::StopStart;
        };
        if let Some(known) = MULTIPLE_ACTIVE.find(text) {
            return known;
        }
        let message = format!(
            "{text} is not a valid value for multiple-active, using default of \"stop_start\""
        );
        self.warn("multiple-active", message);
        MultipleActive::StopStart
    }

    fn requires(&mut self, traits: ResourceTraits) -> Requires {
        let default = self.default_requires(traits);
        let Some(text) = self.get(REQUIRES) else {
            return self.supported(default, traits);
        };
        if let Some(known) = REQUIREMENTS.find(text) {
            return self.supported(known, traits);
        }
        let message = format!(
            "Resetting '{REQUIRES}' for {} to '{}' because '{text}' is not valid",
            self.id,
            REQUIREMENTS.name(default)
        );
        self.error(REQUIRES, message);
        self.supported(default, traits)
    }

    /// The default for `requires`.
    fn default_requires(&self, traits: ResourceTraits) -> Requires {
        let options = self.options;
        if traits.fence_device || traits.remote_connection {
            Requires::Quorum
        } else if options.unfencing {
            Requires::Unfencing
        } else if options.fencing_enabled {
            Requires::Fencing
        } else if options.no_quorum_policy == NoQuorumPolicy::Ignore {
            Requires::Nothing
        } else {
            Requires::Quorum
        }
    }

    /// The closest requirement that the cluster supports.
    fn supported(&mut self, requires: Requires, traits: ResourceTraits) -> Requires {
        let id = self.id;
        let why = match requires {
            Requires::Unfencing if traits.fence_device => {
                "fencing devices cannot require unfencing"
            }
            Requires::Unfencing if !self.options.fencing_enabled => "fencing is disabled",
            Requires::Fencing if !self.options.fencing_enabled => {
                let message = format!("{id} requires fencing but fencing is disabled");
                self.warn(REQUIRES, message);
                return requires;
            }
            _ => return requires,
        };
        let message = format!("Resetting \"{REQUIRES}\" for {id} to \"quorum\" because {why}");
        self.warn(REQUIRES, message);
        Requires::Quorum
    }
}
