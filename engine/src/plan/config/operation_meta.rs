//! Derives the effective settings of an operation, and the reaction to its failure.
//!
//! The operation's XML attributes take precedence over its meta attributes, and those over
//! `op_defaults`. A probe without a timeout uses the timeout of the most frequent monitor. Which
//! values of `on-fail` are valid depends on the operation and on the resource.

use super::evaluation::Evaluation;
use super::{Attributes, Config, OnFail, Operation, Resource, Role, locate, traits_of};
use crate::base::time::Date;
use crate::base::value;
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::names;

/// Effective settings of an operation of a resource.
#[derive(Clone, Debug)]
pub struct OperationMeta {
    /// Settings by name; `interval`, `timeout` and `start-delay` in milliseconds.
    pub meta: Attributes,
    pub on_fail: OnFail,
    /// The role after a failure.
    pub fail_role: Role,
    pub timeout_ms: i32,
}

/// The state on which an operation's settings depend.
#[derive(Clone, Copy, Debug)]
pub struct OperationContext<'a> {
    /// Whether the resource is managed.
    pub managed: bool,
    /// Attributes of the target node, for rules in instance attributes.
    pub node: Option<&'a Attributes>,
}

/// The effective settings of an operation. `entry` is its entry in the configuration (see
/// [`super::operation::find`]), possibly one with another name.
pub fn operation_meta(
    evaluation: &mut Evaluation<'_>,
    config: &Config,
    resource: &Resource,
    name: &str,
    interval_ms: u32,
    entry: Option<&Operation>,
    context: OperationContext<'_>,
) -> OperationMeta {
    let agent = resource.agent();
    let facts = evaluation.meta_facts(agent, Some((name, interval_ms)));
    let probe = is_probe(name, interval_ms);

    let mut meta = Attributes::new();
    if let Some(entry) = entry {
        for level in &entry.meta.levels {
            evaluation.add_level(level, &facts, &mut meta);
        }
        meta.extend(entry.attributes.iter().cloned());
    }
    if probe
        && !meta.contains_key("timeout")
        && let Some(timeout) = most_frequent_monitor(resource).and_then(|op| op.get("timeout"))
    {
        meta.insert("timeout".into(), timeout.into());
    }
    evaluation.add(&config.operation_defaults, &facts, &mut meta);
    meta.remove("id");
    if interval_ms > 0 {
        meta.insert("interval".into(), interval_ms.to_string().into());
    } else {
        meta.remove("interval");
    }

    // A fence device has a parameter for the timeout of its monitor.
    if agent.is_some_and(|agent| traits_of(&agent.class).fence_device) && (probe || name == "start")
    {
        let mut parameters = evaluation.parameters(&resource.parameters, context.node);
        if let Some(timeout) = parameters.remove("pcmk_monitor_timeout") {
            meta.insert("timeout".into(), timeout);
        }
    }
    if !meta.contains_key("timeout")
        && let Some(ms) = config.advice.timeout_ms(agent, name)
    {
        meta.insert("timeout".into(), format!("{ms}ms").into());
    }
    let timeout_ms = value::timeout_ms(meta.get("timeout").map(AsRef::as_ref));
    meta.insert("timeout".into(), timeout_ms.to_string().into());

    let mut handling = FailureHandling {
        config,
        resource,
        name,
        interval_ms,
        entry,
        managed: context.managed,
        evaluation,
    };
    handling.validate(&mut meta);
    if let Some(delay) = handling.start_delay_ms(&meta) {
        meta.insert("start-delay".into(), delay.to_string().into());
    }
    let on_fail = handling.on_fail(meta.get("on-fail").map(AsRef::as_ref));
    OperationMeta { fail_role: handling.role_after(on_fail), on_fail, timeout_ms, meta }
}

/// Whether an operation is a probe: a monitor that is not repeated.
#[must_use]
pub fn is_probe(name: &str, interval_ms: u32) -> bool {
    interval_ms == 0 && name == "monitor"
}

impl Operation {
    /// The value of an XML attribute.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        let attribute = self.attributes.iter().find(|attribute| &*attribute.0 == name)?;
        Some(&attribute.1)
    }

    fn is_promoted_monitor(&self) -> bool {
        self.name == "monitor" && self.interval_ms > 0 && self.role == Some(Role::Promoted)
    }
}

fn most_frequent_monitor(resource: &Resource) -> Option<&Operation> {
    resource
        .operations
        .iter()
        .filter(|operation| {
            operation.name == "monitor"
                && operation.enabled
                && operation.interval_ms > 0
                && operation.interval_ms < u32::MAX
        })
        .min_by_key(|operation| operation.interval_ms)
}

/// The `on-fail` that a demote inherits from a monitor of the promoted role. The last monitor
/// counts, as in Pacemaker.
fn demote_on_fail(resource: &Resource) -> Option<&str> {
    resource
        .operations
        .iter()
        .rev()
        .filter(|operation| operation.enabled && operation.is_promoted_monitor())
        .filter_map(|operation| operation.get("on-fail"))
        .find(|on_fail| !on_fail.eq_ignore_ascii_case("demote"))
}

/// Determines how the failure of an operation is handled.
struct FailureHandling<'a, 'd> {
    config: &'a Config,
    resource: &'a Resource,
    name: &'a str,
    interval_ms: u32,
    entry: Option<&'a Operation>,
    managed: bool,
    evaluation: &'a mut Evaluation<'d>,
}

impl FailureHandling<'_, '_> {
    /// Corrects an `on-fail` that is not valid for the operation.
    fn validate(&mut self, meta: &mut Attributes) {
        let (name, resource) = (self.name, self.resource);
        let value = meta.get("on-fail").map(AsRef::as_ref);
        let is = |word: &str| value.is_some_and(|value| value.eq_ignore_ascii_case(word));
        let replacement = match name {
            "stop" if is("standby") || is("demote") || is("stop") => {
                let message = format!(
                    "Resetting 'on-fail' for {} stop action to default value because '{}' is not \
                     allowed for stop",
                    resource.id,
                    value.unwrap_or_default()
                );
                self.error("on-fail", message);
                None
            }
            "demote" if value.is_none() => {
                let Some(inherited) = demote_on_fail(resource) else {
                    return;
                };
                Some(inherited.to_owned())
            }
            "stop" if !is("demote") => return,
            "lrm_delete" => Some("ignore".to_owned()),
            _ if is("demote") => {
                let entry = self.entry;
                if entry.is_some_and(|op| op.name == "promote" || op.is_promoted_monitor()) {
                    return;
                }
                let message = format!(
                    "Resetting 'on-fail' for {} {} action to default value because 'demote' is \
                     not allowed for it",
                    resource.id,
                    entry.map_or("(null)", |op| &op.name)
                );
                self.error("on-fail", message);
                None
            }
            _ => return,
        };
        match replacement {
            Some(value) => meta.insert("on-fail".into(), value.into()),
            None => meta.remove("on-fail"),
        };
    }

    /// The configured delay, or the time until the next multiple of the interval since its origin.
    fn start_delay_ms(&mut self, meta: &Attributes) -> Option<i64> {
        if let Some(delay) = meta.get("start-delay") {
            return Some(i64::from(value::start_delay_ms(delay)));
        }
        const ORIGIN: &str = "interval-origin";
        let text = meta.get(ORIGIN).filter(|_| self.interval_ms > 0)?;
        let now = self.evaluation.now();
        let Ok(origin) = Date::parse(text, now) else {
            let document = self.evaluation.document();
            let element = self.entry.and_then(|entry| entry.element);
            let id = element.and_then(|element| document.id(element));
            let message = format!(
                "Ignoring '{ORIGIN}' for operation '{}' because '{text}' is not valid",
                id.unwrap_or("(missing ID)")
            );
            self.error(ORIGIN, message);
            return None;
        };
        let interval_s = i64::from(value::ms_to_s(self.interval_ms));
        let since = (Date::new(now).seconds() - origin.seconds()) % interval_s;
        let delay_s = if since <= 0 { -since } else { interval_s - since };
        Some(delay_s * 1000)
    }

    /// Reports an invalid setting at the place where it is configured.
    fn error(&mut self, setting: &str, message: String) {
        let document = self.evaluation.document();
        let element = self.entry.and_then(|entry| entry.element);
        let attribute = document
            .find_name(setting)
            .filter(|&name| element.is_some_and(|op| document.attr_by(op, name).is_some()));
        let diagnostic = match attribute {
            Some(name) => Diagnostic::error(element, message).at(name),
            None => {
                let pair = element
                    .into_iter()
                    .chain(document.only(names::OP_DEFAULTS))
                    .filter_map(|e| locate::pair(document, e, names::META_ATTRIBUTES, setting))
                    .next();
                let place = pair.or(element).or(self.resource.element);
                Diagnostic::error(place, message).at(names::VALUE)
            }
        };
        self.evaluation.messages.push(diagnostic);
    }

    fn on_fail(&mut self, configured: Option<&str>) -> OnFail {
        // A lost connection to a remote node leads to fencing unless `on-fail` is set. If the
        // connection is unmanaged, `on-fail` does not count.
        let loses_remote_node = self.resource.remote_connection
            && self.resource.connects_remote
            && self.resource.launcher.is_none()
            && !is_probe(self.name, self.interval_ms)
            && self.name != "start";
        let explicit = configured.and_then(|word| self.explicit(word));
        match explicit {
            Some(on_fail) if !loses_remote_node || self.managed => on_fail,
            _ => self.default(loses_remote_node),
        }
    }

    /// The reaction for a configured `on-fail`. `None` means the default.
    fn explicit(&mut self, word: &str) -> Option<OnFail> {
        match word.to_ascii_lowercase().as_str() {
            "block" => Some(OnFail::Block),
            "fence" if self.config.options.fencing_enabled => Some(OnFail::FenceNode),
            "fence" => {
                let message = format!(
                    "Resetting 'on-fail' for {} of {} to 'stop' because 'fence' is not valid when \
                     fencing is disabled",
                    self.name, self.resource.id
                );
                self.error("on-fail", message);
                Some(OnFail::Stop)
            }
            "standby" => Some(OnFail::StandbyNode),
            "ignore" | "nothing" => Some(OnFail::Ignore),
            "migrate" => Some(OnFail::Ban),
            "stop" => Some(OnFail::Stop),
            "restart" => Some(OnFail::Restart),
            "restart-container" if self.resource.launcher.is_some() => {
                Some(OnFail::RestartContainer)
            }
            "restart-container" => None,
            "demote" => Some(OnFail::Demote),
            _ => {
                let message = format!(
                    "Using default 'on-fail' for {} of {} because '{word}' is not valid",
                    self.name, self.resource.id
                );
                self.error("on-fail", message);
                None
            }
        }
    }

    fn default(&self, loses_remote_node: bool) -> OnFail {
        if self.resource.launcher.is_some() {
            OnFail::RestartContainer
        } else if loses_remote_node {
            if self.managed { OnFail::ResetRemote } else { OnFail::Stop }
        } else if self.name == "stop" {
            if self.config.options.fencing_enabled { OnFail::FenceNode } else { OnFail::Block }
        } else {
            OnFail::Restart
        }
    }

    fn role_after(&self, on_fail: OnFail) -> Role {
        match on_fail {
            OnFail::Stop => Role::Stopped,
            OnFail::ResetRemote if self.resource.meta.reconnect_interval_ms != 0 => Role::Stopped,
            _ if self.name == "promote" => Role::Unpromoted,
            _ => Role::Started,
        }
    }
}
