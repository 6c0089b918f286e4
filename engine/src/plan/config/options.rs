//! Reads the cluster options.
//!
//! Invalid values count as unset. A legacy name counts only if the current name is not set.

use super::evaluation::Evaluation;
use super::value_names::{HEALTH_STRATEGIES, NO_QUORUM_POLICIES, PLACEMENT_STRATEGIES};
use super::{
    Attributes, FenceAction, HealthStrategy, NoQuorumPolicy, OPTIONS, OptionSpec, Options,
    PlacementStrategy, locate, option_spec,
};
use crate::base::value::{self, HealthScores, Score};
use crate::cib::diagnostic::Diagnostic;
use crate::cib::nvset::{BOOTSTRAP_OPTIONS, NvSets};
use crate::cib::parse::{Document, ElementId, IdIndex, names};

/// Options that a future release removes, with the text that warns about the value `false`.
const DEPRECATED_IF_FALSE: [(&str, &str); 4] = [
    (
        "enable-startup-probes",
        "(and behave as true) in a future release. Use a location constraint with \
         resource-discovery=never instead to disable probes where desired.",
    ),
    ("concurrent-fencing", BEHAVE_AS_TRUE),
    ("stop-removed-resources", BEHAVE_AS_TRUE),
    ("cancel-removed-actions", BEHAVE_AS_TRUE),
];

const BEHAVE_AS_TRUE: &str = "(and behave as true) in a future release.";

/// The section with the options, to find the place of a diagnostic.
struct OptionSource<'d> {
    document: &'d Document,
    section: Option<ElementId>,
}

impl OptionSource<'_> {
    /// The element that sets an option.
    fn option(&self, name: &str) -> Option<ElementId> {
        let section = self.section?;
        locate::pair(self.document, section, names::CLUSTER_PROPERTY_SET, name)
    }
}

/// Options by their current names, with defaults for missing and invalid values.
struct EffectiveOptions {
    /// The valid values that are configured.
    set: Attributes,
}

impl EffectiveOptions {
    fn new(set: Attributes, at: &OptionSource<'_>, messages: &mut Vec<Diagnostic>) -> Self {
        let mut effective = Self { set };
        for spec in OPTIONS {
            effective.apply(spec, at, messages);
        }
        effective
    }

    fn apply(&mut self, spec: &OptionSpec, at: &OptionSource<'_>, messages: &mut Vec<Diagnostic>) {
        let old = spec.old_name.and_then(|old| Some((old, self.set.get(old)?.clone())));
        if let (Some((old, value)), false) = (old, self.set.contains_key(spec.name)) {
            let message = format!(
                "Support for legacy name '{old}' for cluster option '{}' is deprecated and will \
                 be removed in a future release",
                spec.name
            );
            messages.push(Diagnostic::warning(at.option(old), message).older_name());
            self.set.insert(spec.name.into(), value);
        }
        if let Some(value) = self.set.get(spec.name).filter(|value| !spec.values.accept(value)) {
            let name = spec.name;
            let message = format!(
                "Using default value for cluster option '{name}' because '{value}' is invalid"
            );
            let option = at.option(name).or(at.option(spec.old_name.unwrap_or(name)));
            messages.push(Diagnostic::error(option.or(at.section), message).at(names::VALUE));
            self.set.remove(name);
        }
    }

    fn warn_if_false(
        &self,
        (name, consequence): (&str, &str),
        at: &OptionSource<'_>,
        messages: &mut Vec<Diagnostic>,
    ) {
        if !self.is_true(name) {
            let message = format!(
                "Support for the {name} cluster property is deprecated and will be removed \
                 {consequence}"
            );
            let option = at.option(name).or(at.section);
            messages.push(Diagnostic::warning(option, message));
        }
    }

    fn text(&self, name: &str) -> &str {
        debug_assert!(
            OPTIONS.iter().any(|spec| spec.name == name && spec.default.is_some()),
            "{name} is read, so the table has it with a default",
        );
        let default = || option_spec(name)?.default;
        self.set.get(name).map(AsRef::as_ref).or_else(default).unwrap_or("")
    }

    fn is_true(&self, name: &str) -> bool {
        value::is_true(Some(self.text(name)))
    }

    fn interval_ms(&self, name: &str) -> i64 {
        i64::from(value::interval(self.text(name)).ms)
    }

    /// The text of a positive number. `None` means no limit.
    fn limit(&self, name: &str) -> Option<String> {
        let text = self.text(name);
        let limits = value::integer(text).is_some_and(|limit| limit > 0);
        limits.then(|| text.to_owned())
    }

    fn score(&self, name: &str) -> Score {
        Score::parse_or(Some(self.text(name)), Score::ZERO)
    }
}

/// Reads the `crm_config` section (if there is exactly one) and the attributes of the `cib`
/// element.
pub(super) fn read(document: &Document, ids: &IdIndex, evaluation: &mut Evaluation<'_>) -> Options {
    let section = document.only(names::CRM_CONFIG);
    let mut set = Attributes::new();
    if let Some(element) = section {
        let first = Some(BOOTSTRAP_OPTIONS);
        let sets = NvSets::read(document, ids, [element], names::CLUSTER_PROPERTY_SET, first);
        evaluation.add(&sets, &evaluation.date_only(), &mut set);
    }
    let at = OptionSource { document, section };
    let messages = &mut evaluation.messages;
    let options = EffectiveOptions::new(set, &at, messages);
    let [probes, concurrent, stop, cancel] = DEPRECATED_IF_FALSE;
    options.warn_if_false(probes, &at, messages);
    options.warn_if_false(concurrent, &at, messages);
    let root = document.root();
    let quorate = value::is_true(document.attr_by(root, names::HAVE_QUORUM));
    let fencing_enabled = options.is_true("fencing-enabled");
    let strategy = HEALTH_STRATEGIES
        .find(options.text("node-health-strategy"))
        .unwrap_or(HealthStrategy::None);
    let health = health_scores(&options, strategy);
    let no_quorum_policy = no_quorum_policy(document, &options, quorate, fencing_enabled, messages);
    options.warn_if_false(stop, &at, messages);
    options.warn_if_false(cancel, &at, messages);
    Options {
        quorate,
        dc_uuid: document.attr_by(root, names::DC_UUID).map(str::to_owned),
        no_quorum_policy,
        fencing_enabled,
        fencing_action: match options.text("fencing-action") {
            "off" => FenceAction::Off,
            _ => FenceAction::Reboot,
        },
        fencing_timeout_ms: options.interval_ms("fencing-timeout"),
        fencing_timeout: options.text("fencing-timeout").to_owned(),
        cluster_delay: options.text("cluster-delay").to_owned(),
        batch_limit: options.text("batch-limit").to_owned(),
        migration_limit: options.limit("migration-limit"),
        have_fencing: options.is_true("have-watchdog"),
        unfencing: uses_unfencing(document),
        unfences_in_place: false,
        concurrent_fencing: options.is_true("concurrent-fencing"),
        startup_fencing: fencing_enabled && options.is_true("startup-fencing"),
        fence_remote_without_quorum: options.is_true("fence-remote-without-quorum"),
        shutdown_lock: options.is_true("shutdown-lock"),
        shutdown_lock_limit_ms: options.interval_ms("shutdown-lock-limit"),
        maintenance_mode: options.is_true("maintenance-mode"),
        stop_all_resources: options.is_true("stop-all-resources"),
        priority_fencing_delay_ms: options.interval_ms("priority-fencing-delay"),
        node_pending_timeout_ms: options.interval_ms("node-pending-timeout"),
        symmetric: options.is_true("symmetric-cluster"),
        probe_resources: options.is_true("enable-startup-probes"),
        start_failure_is_fatal: options.is_true("start-failure-is-fatal"),
        stop_removed_resources: options.is_true("stop-removed-resources"),
        cancel_removed_actions: options.is_true("cancel-removed-actions"),
        health_strategy: strategy,
        health_base: options.score("node-health-base").value(),
        health,
        placement_strategy: PLACEMENT_STRATEGIES
            .find(options.text("placement-strategy"))
            .unwrap_or(PlacementStrategy::Default),
        fits: options.text("placement-strategy").eq_ignore_ascii_case("fit"),
        cluster_name: options.set.get("cluster-name").cloned(),
    }
}

fn no_quorum_policy(
    document: &Document,
    options: &EffectiveOptions,
    quorate: bool,
    fencing_enabled: bool,
    messages: &mut Vec<Diagnostic>,
) -> NoQuorumPolicy {
    let policy =
        NO_QUORUM_POLICIES.find(options.text("no-quorum-policy")).unwrap_or(NoQuorumPolicy::Stop);
    if policy != NoQuorumPolicy::Fence {
        return policy;
    }
    let root = document.root();
    if !fencing_enabled {
        messages.push(Diagnostic::error(
            root,
            "Resetting no-quorum-policy to 'stop' because fencing is disabled",
        ));
        return NoQuorumPolicy::Stop;
    }
    // A cluster that has never had quorum must not fence itself while it forms.
    let panic = document.attr_by(root, names::NO_QUORUM_PANIC).and_then(value::integer);
    if quorate || panic.is_some_and(|panic| panic != 0) {
        NoQuorumPolicy::Fence
    } else {
        messages.push(Diagnostic::notice(
            root,
            "Resetting no-quorum-policy to 'stop': cluster has never had quorum",
        ));
        NoQuorumPolicy::Stop
    }
}

fn health_scores(options: &EffectiveOptions, strategy: HealthStrategy) -> HealthScores {
    let (red, yellow, green) = match strategy {
        HealthStrategy::None => (Score::ZERO, Score::ZERO, Score::ZERO),
        HealthStrategy::MigrateOnRed => (Score::MINUS_INFINITY, Score::ZERO, Score::ZERO),
        HealthStrategy::OnlyGreen => (Score::MINUS_INFINITY, Score::MINUS_INFINITY, Score::ZERO),
        HealthStrategy::Progressive | HealthStrategy::Custom => (
            options.score("node-health-red"),
            options.score("node-health-yellow"),
            options.score("node-health-green"),
        ),
    };
    HealthScores { red, yellow, green }
}

/// Whether a resource or `rsc_defaults` sets `provides` or `requires` to `unfencing`. As in
/// Pacemaker, rules and references are not evaluated.
fn uses_unfencing(document: &Document) -> bool {
    let section = |name| {
        let configuration = document.child_by(document.root(), names::CONFIGURATION)?;
        document.child_by(configuration, name)
    };
    let sets_unfencing = |set: ElementId| {
        document.children_by(set, names::NVPAIR).any(|pair| {
            let name = document.attr_by(pair, names::NAME);
            matches!(name, Some("provides" | "requires"))
                && document.attr_by(pair, names::VALUE) == Some("unfencing")
        })
    };
    let resources = section(names::RESOURCES).is_some_and(|resources| {
        document.descendants_by(resources, names::META_ATTRIBUTES).any(sets_unfencing)
    });
    resources
        || section(names::RSC_DEFAULTS).is_some_and(|defaults| {
            document.children_by(defaults, names::META_ATTRIBUTES).any(sets_unfencing)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_values_count_as_unset() {
        let document = Document::new("cib");
        let at = OptionSource { document: &document, section: None };
        let checked = OPTIONS.iter().filter(|spec| !spec.values.accept("?"));
        let nonsense = checked.map(|spec| (spec.name.into(), "?".into()));
        let options = EffectiveOptions::new(nonsense.collect(), &at, &mut Vec::new());
        assert_eq!(options.set, Attributes::new());
        assert!(options.is_true("fencing-enabled"));
    }
}
