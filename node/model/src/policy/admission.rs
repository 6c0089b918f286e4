//! Checks a configuration before it gets into the log.
//!
//! The checks concern only the configuration: they say nothing about the present state of nodes and
//! resources.

use lockstep_engine::config::{NO_FENCING, ResolveError, resolve};
use lockstep_engine::explain::{Explainer, OrderLoop};
use lockstep_engine::parse::{Document, Limits, Position};
use lockstep_engine::schema::{self, Version, Violation};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Diagnostic, Severity, Subject, places, verify};

use super::values::wrong_values;
use super::{FAILED, environment, fence_devices};
use crate::cluster::plan::policy::guarded;
use crate::cluster::status;
use crate::edit;
use crate::support::{self, Missing};

/// The error about a missing fence device.
pub const LACKS_FENCING: &str =
    "nothing will start: there is no fence device (add one with `lockstep fence create`)";

/// A configuration for which the engine can plan.
#[derive(Clone, Debug)]
pub struct Admitted {
    /// The CIB in the latest schema.
    pub cib: Document,
    /// The CIB in the schema that it was given in, if the engine reads it so. Other programs may know
    /// no newer one.
    pub as_given: Option<Document>,
    /// Warnings and remarks about it.
    pub notes: Vec<Note>,
    /// Settings that Lockstep ignores with possible damage, or that no agent can get. The operator has to confirm them.
    pub harmful: Vec<Missing>,
}

impl Admitted {
    /// The CIB as the cluster stores it.
    #[must_use]
    pub fn into_stored(self) -> Document {
        self.as_given.unwrap_or(self.cib)
    }

    /// The warnings and remarks that another configuration does not have.
    #[must_use]
    pub fn notes_beyond(&self, other: &Self) -> Vec<Note> {
        let is_new = |note: &&Note| {
            let mut known = other.notes.iter();
            known.all(|known| (known.severity, &known.text) != (note.severity, &note.text))
        };
        let mut notes: Vec<Note> = self.notes.iter().filter(is_new).cloned().collect();
        // Every cluster begins without resources and without a fence device, and may return there.
        let resources = edit::section(&self.cib, "resources");
        if resources.is_none_or(|section| self.cib.children(section).next().is_none()) {
            for note in notes.iter_mut().filter(|note| note.text == LACKS_FENCING) {
                note.severity = Severity::Warning;
            }
        }
        notes
    }
}

/// A warning or remark about a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// How serious it is.
    pub severity: Severity,
    /// The position in the given text, if known.
    pub place: Option<Position>,
    pub text: String,
}

/// Why a configuration is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotAdmitted {
    /// Whether it is not even XML.
    pub malformed: bool,
    /// The position in the given text, if known.
    pub place: Option<Position>,
    pub text: String,
    /// The remedy, if known.
    pub hint: Option<String>,
}

impl std::fmt::Display for NotAdmitted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(Position { line, column }) = self.place {
            write!(f, "line {line}, column {column}: ")?;
        }
        write!(f, "{}", self.text)
    }
}

/// Checks a configuration like every controller: whether it is XML, valid in its schema,
/// convertible to the latest schema, and accepted by the engine. Nothing else may get into the log.
///
/// # Errors
/// If one of the checks fails; names the place.
pub fn admit(bytes: &[u8], now: Timestamp) -> Result<Admitted, NotAdmitted> {
    let mut cib = parse(bytes)?;
    let root = cib.root();
    let refused = |place, text: String, hint| NotAdmitted { malformed: false, place, text, hint };
    let given = cib.clone();
    let upgraded = schema::upgrade(&mut cib).map_err(|error| {
        let text = match error.violation() {
            Some(Violation { element_text, problem, .. }) => {
                format!("{error}: {element_text}: {problem}")
            }
            None => error.to_string(),
        };
        refused(error.position(), text, Some(error.hint()))
    })?;
    if cib.child(root, "configuration").is_none() {
        let text = "a CIB needs a <configuration>".to_owned();
        return Err(refused(cib.position(root), text, None));
    }
    // The status does not belong to the configuration.
    let mut configured = cib.clone();
    places::remove_children(&mut configured, root, "status");
    let found = guarded(|| findings(&configured, now))
        .ok_or_else(|| refused(None, FAILED.to_owned(), None))?
        .map_err(|error| refused(None, error.to_string(), None))?;
    let upgraded_from = upgraded.from;
    let upgraded = upgraded.notes.into_iter().map(|note| Note {
        severity: note.severity.unwrap_or(Severity::Notice),
        place: note.position,
        text: note.text,
    });
    let missing = support::missing(&cib);
    let undone = missing.iter().map(|missing| Note {
        severity: if missing.is_harmful { Severity::Error } else { Severity::Warning },
        place: missing.place,
        text: missing.text.clone(),
    });
    let misread = wrong_values(&cib).into_iter().filter(|wrong| !wrong.is_reported);
    let misread = misread.map(|wrong| Note {
        severity: Severity::Warning,
        place: cib.nearest_position(wrong.element),
        text: wrong.text,
    });
    let in_health = guarded(|| findings_in_health(&configured, now)).unwrap_or_default();
    let mut notes: Vec<Note> = Vec::new();
    let oversized = environment::errors(&cib);
    let error =
        |it: &Missing| Note { severity: Severity::Error, place: it.place, text: it.text.clone() };
    let found = found.into_iter().chain(oversized.iter().map(error));
    for note in upgraded.chain(found).chain(undone).chain(misread).chain(in_health) {
        if !notes.contains(&note) {
            notes.push(note);
        }
    }
    let harmful = missing.into_iter().chain(oversized).filter(|missing| missing.is_harmful);
    let harmful = harmful.collect();
    let as_given = upgraded_from.and_then(|from| in_own_schema(given, &cib, from));
    Ok(Admitted { cib, as_given, notes, harmful })
}

/// The settings of a configuration that Lockstep ignores, or cannot pass to an agent.
pub fn unusable(cib: &Document) -> Vec<Missing> {
    [support::missing(cib), environment::errors(cib)].concat()
}

fn parse(bytes: &[u8]) -> Result<Document, NotAdmitted> {
    let mut cib = Document::parse(bytes, &Limits::default()).map_err(|error| NotAdmitted {
        malformed: true,
        place: Some(error.position),
        text: error.message(),
        hint: Some(error.hint().to_owned()),
    })?;
    let root = cib.root();
    // Handwritten CIBs may lack these counters.
    for counter in ["admin_epoch", "epoch", "num_updates"] {
        if cib.name(root) == "cib" && cib.attr(root, counter).is_none() {
            cib.set_attr(root, counter, "0");
        }
    }
    Ok(cib)
}

/// An error if a CIB is not valid in the schema that it names. [`admit`] takes it if another schema fits, but
/// Pacemaker's tools refuse it.
pub fn outside_own_schema(bytes: &[u8]) -> Option<Note> {
    let cib = parse(bytes).ok()?;
    let named = Version::from_name(cib.attr(cib.root(), "validate-with")?)?;
    let Violation { position, element_text, problem, .. } = *schema::validate(&cib, named).err()?;
    let text = format!("not valid in its schema {}: {element_text}: {problem}", named.name());
    Some(Note { severity: Severity::Error, place: position, text })
}

/// A CIB in the schema that it was given in: as it was given, or as the upgrade made it if that is
/// valid there, too.
fn in_own_schema(given: Document, upgraded: &Document, from: Version) -> Option<Document> {
    if from == Version::LATEST {
        return None;
    }
    if schema::is_readable(&given) && schema::validate(&given, from).is_ok() {
        return Some(given);
    }
    let mut upgraded = upgraded.clone();
    let root = upgraded.root();
    upgraded.set_attr(root, "validate-with", &from.name());
    schema::validate(&upgraded, from).is_ok().then_some(upgraded)
}

/// Whether the cluster starts nothing, because it needs a fence device and has none.
#[must_use]
pub fn lacks_fencing(cib: &Document, now: Timestamp) -> bool {
    let resolved = guarded(|| resolve(cib, now).ok()).flatten();
    resolved
        .is_some_and(|(config, _)| config.options.fencing_enabled && !config.options.have_fencing)
}

/// Makes a plan, and returns what the engine finds in the configuration.
fn findings(configured: &Document, now: Timestamp) -> Result<Vec<Note>, ResolveError> {
    let cluster = Cluster::read(configured, now)?;
    let plan = cluster.plan(configured, now);
    // Without a status, every node looks lost. What the other passes find follows from that.
    let found = cluster.config.diagnostics.iter().chain(&plan.decided.constraints.diagnostics);
    let mut without_effect = verify::without_effect(configured, &cluster);
    without_effect.extend(fence_devices::diagnostics(
        configured,
        &cluster,
        &plan.decided.constraints,
        now,
    ));
    let notes = found.chain(&without_effect).map(|found| note(configured, &cluster, found));
    Ok(notes.collect())
}

fn note(cib: &Document, cluster: &Cluster, found: &Diagnostic) -> Note {
    let text = match &*found.message {
        NO_FENCING => LACKS_FENCING.to_owned(),
        // What is wrong with every instance of a clone is one mistake.
        message => verify::with_configured_names(message, cluster),
    };
    let place = found.element.and_then(|e| cib.position(e));
    Note { severity: found.severity, place, text }
}

/// Cluster options for a look at a cluster in which every service starts. Probes have no part in
/// what is looked for, and there can be millions of them.
const ALL_START: [(&str, &str); 3] = [
    ("maintenance-mode", "false"),
    ("stop-all-resources", "false"),
    ("enable-startup-probes", "false"),
];

/// Errors that only appear when services start, such as doubled monitors, and orderings that wait
/// for each other. Whether the services run now does not matter: so this looks at a cluster whose
/// nodes have all just started.
fn findings_in_health(configured: &Document, now: Timestamp) -> Vec<Note> {
    let cib = in_health(configured, now);
    let Ok(cluster) = Cluster::read(&cib, now) else {
        return Vec::new();
    };
    let decided = cluster.decide(&cib, now);
    let found = [
        &cluster.state.diagnostics,
        &decided.placement.diagnostics,
        &decided.transition.draft.diagnostics,
    ];
    let found = found.into_iter().flatten();
    let found = found.filter(|found| found.subject != Subject::Events);
    let found = found.map(|found| note(&cib, &cluster, found));
    let loops = Explainer::new(&cluster, &cib, &decided, now).loops();
    found.chain(loops.iter().map(|found| loop_note(configured, found))).collect()
}

/// The configuration with a status in which all nodes have just joined.
fn in_health(configured: &Document, now: Timestamp) -> Document {
    let mut cib = configured.clone();
    let root = cib.root();
    cib.set_attr(root, "have-quorum", "1");
    for (name, _) in ALL_START {
        edit::option::unset(&mut cib, name);
    }
    let options = places::section_or_new(&mut cib, &["configuration", "crm_config"]);
    let set = edit::new_set(&mut cib, options, "cluster_property_set");
    for (name, value) in ALL_START {
        edit::add_pair(&mut cib, set, name, name, value);
    }
    if lacks_fencing(&cib, now) {
        add_fence_device(&mut cib);
    }
    if status::node_names(&cib).is_empty() {
        status::ensure_node(&mut cib, "node1");
    }
    for node in status::node_names(&cib) {
        let (id, _) = status::ensure_node(&mut cib, &node);
        status::node_joined(&mut cib, &id, &node, now.seconds, true);
    }
    cib
}

/// Without a fence device, nothing would start. Disabled fencing would make errors of `on-fail=fence`.
fn add_fence_device(cib: &mut Document) {
    let resources = places::section_or_new(cib, &["configuration", "resources"]);
    let device = cib.append(resources, "primitive");
    for (name, value) in [("id", "missing-fence-device"), ("class", "stonith"), ("type", "any")] {
        cib.set_attr(device, name, value);
    }
}

fn loop_note(configured: &Document, found: &OrderLoop) -> Note {
    let first = found.constraints().first().copied();
    let mut all = configured.subtree(configured.root());
    let constraint = all.find(|e| first.is_some() && configured.id(*e) == first);
    let help = found.remedy().map_or_else(String::new, |remedy| format!(" ({remedy})"));
    Note {
        severity: Severity::Error,
        place: constraint.and_then(|e| configured.position(e)),
        text: format!("{}{help}", found.text()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_happened_in_the_cluster_is_not_told_of_its_configuration() {
        let text = br#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes>
            <node id="1" uname="n1"/></nodes><resources><primitive id="db" class="ocf" provider="p" type="T"/>
            </resources><constraints/></configuration><status><node_state id="1" uname="n1" in_ccm="true"
            crmd="online" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="t">
            <nvpair id="f" name="fail-count-db#start_0" value="INFINITY"/></instance_attributes>
            </transient_attributes></node_state></status></cib>"#;
        let admitted = admit(text, Timestamp::utc(0)).expect("it is valid");
        let of_db = admitted.notes.iter().filter(|note| note.text.contains("db"));
        assert_eq!(of_db.collect::<Vec<_>>(), [] as [&Note; 0]);
        let root = admitted.cib.root();
        assert!(admitted.cib.child(root, "status").is_some());
    }

    #[test]
    fn orderings_that_form_a_loop_are_an_error_before_anything_stops() {
        let text = br#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <group id="web"><primitive id="vip" class="ocf" provider="p" type="T"/>
            <primitive id="nginx" class="ocf" provider="p" type="T"/></group></resources><constraints>
            <rsc_order id="back" first="nginx" then="vip"/></constraints></configuration></cib>"#;
        let admitted = admit(text, Timestamp::utc(1_766_000_000)).expect("it is valid");
        let is_loop = |note: &&Note| note.text.contains("can start");
        let errors = admitted.notes.iter().filter(is_loop);
        let errors: Vec<_> =
            errors.map(|note| (note.place.map(|at| at.line), &*note.text)).collect();
        let told = "vip waits for nginx (order back), and nginx waits for vip (group web), so neither can start \
                    (lockstep constraint delete back)";
        assert_eq!(errors, [(Some(4), told)]);
    }

    fn texts(cib: &str) -> Vec<String> {
        let admitted = admit(cib.as_bytes(), Timestamp::utc(1_766_000_000)).expect("it is valid");
        admitted.notes.into_iter().map(|note| note.text).collect()
    }

    #[test]
    fn a_configuration_is_checked_as_if_its_nodes_were_well() {
        let text = |options: &str, op: &str| {
            format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
                {options}</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
                <primitive id="web" class="ocf" provider="p" type="T"><operations>
                <op id="m1" name="monitor" interval="10s"/>{op}</operations></primitive></resources><constraints/>
                </configuration></cib>"#
            )
        };
        assert_eq!(texts(&text("", "")), [LACKS_FENCING]);
        let off = r#"<nvpair id="f" name="fencing-enabled" value="false"/>"#;
        let maintained = format!(r#"{off}<nvpair id="m" name="maintenance-mode" value="true"/>"#);
        for options in [off, &maintained] {
            assert_eq!(texts(&text(options, "")), [""; 0]);
            let doubled = texts(&text(options, r#"<op id="m2" name="monitor" interval="10s"/>"#));
            assert!(doubled.len() == 1 && doubled[0].contains("m2"), "{doubled:?}");
        }
    }

    #[test]
    fn removing_the_last_fence_device_is_an_error_only_if_resources_are_left() {
        let with = |resources: &str| {
            let text = format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/>
                <resources>{resources}</resources><constraints/></configuration></cib>"#
            );
            admit(text.as_bytes(), Timestamp::utc(1_766_000_000)).expect("it is valid")
        };
        let before = with(r#"<primitive id="power" class="stonith" type="fence_ipmilan"/>"#);
        let severity = |resources| with(resources).notes_beyond(&before)[0].severity;
        let db = r#"<primitive id="db" class="ocf" provider="p" type="T"/>"#;
        assert_eq!((severity(db), severity("")), (Severity::Error, Severity::Warning));
    }

    #[test]
    fn fencing_after_a_failure_needs_fencing() {
        let text = |options: &str, device: &str| {
            format!(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
                {options}</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
                {device}<primitive id="db" class="ocf" provider="p" type="T"><operations>
                <op id="m" name="monitor" interval="10s" on-fail="fence"/></operations></primitive></resources>
                <constraints/></configuration></cib>"#
            )
        };
        let device = r#"<primitive id="power" class="stonith" type="fence_ipmilan"/>"#;
        assert_eq!(texts(&text("", device)), [""; 0]);
        assert_eq!(texts(&text("", "")), [LACKS_FENCING]);
        let off = r#"<nvpair id="f" name="fencing-enabled" value="false"/>"#;
        let told = texts(&text(off, device));
        assert!(
            told.len() == 1 && told[0].contains("not valid when fencing is disabled"),
            "{told:?}"
        );
    }

    #[test]
    fn a_mistake_in_a_clone_is_reported_once() {
        let text = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
            <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes>
            <node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources><clone id="all">
            <meta_attributes id="m"><nvpair id="m1" name="clone_max" value="2"/></meta_attributes>
            <primitive id="web" class="ocf" provider="p" type="T"><meta_attributes id="w">
            <nvpair id="w1" name="migration-threshold" value="many"/></meta_attributes></primitive></clone></resources>
            <constraints/></configuration></cib>"#;
        let texts = texts(text);
        let about = |what: &str| texts.iter().filter(|text| text.contains(what)).count();
        assert_eq!((about("resource web meta-attribute"), about("web:")), (1, 0), "{texts:#?}");
        assert_eq!(about("did you mean 'clone-max'?"), 1, "{texts:#?}");
    }

    #[test]
    fn an_older_name_in_a_clone_is_reported_once() {
        let text = r#"<cib validate-with="pacemaker-3.5"><configuration><crm_config><cluster_property_set id="o">
            <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes>
            <node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources><clone id="all">
            <meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
            <primitive id="db" class="ocf" provider="p" type="T"><operations>
            <op id="w" name="monitor" interval="10s" role="Master"/></operations></primitive></clone></resources>
            <constraints/></configuration></cib>"#;
        let texts = texts(text);
        let about_master = texts.iter().filter(|text| text.contains("Master role is deprecated"));
        assert_eq!(about_master.count(), 1, "{texts:#?}");
    }

    #[test]
    fn a_place_is_named_once() {
        let text =
            br#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <primitive id="web" kind="ocf"/></resources><constraints/></configuration></cib>"#;
        let refused = admit(text, Timestamp::utc(0)).expect_err("there is no such attribute");
        assert_eq!(refused.to_string().matches("line ").count(), 1, "{refused}");
    }
}
