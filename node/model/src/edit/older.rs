//! Converts a configuration to an older schema, for an older Pacemaker.
//!
//! Renames what has another name there, and removes what that schema does not allow.

use lockstep_engine::config::older_option_name;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::schema::{self, Problem, Version, Violation};

use super::nvpairs;

/// The oldest schema that is supported. Before it, promotable clones and other elements differed
/// too much.
pub const OLDEST: &str = "3.0";
/// The first schema with today's names of roles.
const NEW_ROLES: &str = "3.7";
/// The first schema in which a rule needs no score.
const FREE_RULES: &str = "3.9";
/// Attributes that contain a role.
const ROLES: [&str; 3] = ["role", "rsc-role", "with-rsc-role"];
/// Attributes in which a cluster records something about itself.
const OWN: [&str; 7] = [
    "crm_feature_set",
    "have-quorum",
    "dc-uuid",
    "cib-last-written",
    "update-origin",
    "update-client",
    "update-user",
];

/// Converts a configuration of the latest schema to an older one, without its status. Returns what
/// had to be left out.
pub fn to_older(cib: &mut Document, to: Version) -> Vec<Violation> {
    let root = cib.root();
    for name in OWN {
        if let Some(name) = cib.find_name(name) {
            cib.remove_attr(root, name);
        }
    }
    places::remove_children(cib, root, "status");
    cib.set_attr(root, "validate-with", &to.name());
    if to < Version::LATEST {
        rename_options(cib);
    }
    let is_before = |number| Version::from_number(number).is_some_and(|version| to < version);
    if is_before(NEW_ROLES) {
        rename_roles(cib);
    }
    if is_before(FREE_RULES) {
        add_scores(cib);
    }
    leave_out(cib, to)
}

fn all(cib: &Document, name: &str) -> Vec<ElementId> {
    let all = cib.descendants(cib.root());
    all.filter(|e| cib.name(*e) == name).collect()
}

/// Pacemaker 3 renamed some cluster options.
fn rename_options(cib: &mut Document) {
    for set in all(cib, "cluster_property_set") {
        let pairs: Vec<_> = nvpairs::in_set(cib, set).collect();
        for &pair in &pairs {
            let name = cib.attr(pair, "name").unwrap_or_default().to_owned();
            if name == "no-quorum-policy" && cib.attr(pair, "value") == Some("fence") {
                cib.set_attr(pair, "value", "suicide");
            }
            let Some(older) = older_option_name(&name) else {
                continue;
            };
            // If both names are set, the newer one counts.
            for &other in &pairs {
                if cib.parent(other).is_some() && cib.attr(other, "name") == Some(older) {
                    cib.remove(other);
                }
            }
            cib.set_attr(pair, "name", older);
        }
    }
}

fn rename_roles(cib: &mut Document) {
    let older = |role: &str| match role {
        "Promoted" => Some("Master"),
        "Unpromoted" => Some("Slave"),
        _ => None,
    };
    for element in cib.descendants(cib.root()).collect::<Vec<_>>() {
        let is_target = cib.attr(element, "name") == Some("target-role");
        let value = is_target.then_some("value");
        for name in ROLES.into_iter().chain(value) {
            if let Some(role) = cib.attr(element, name).and_then(older) {
                cib.set_attr(element, name, role);
            }
        }
    }
}

/// Older schemas require a score for every rule. Outside of location constraints it had no effect.
fn add_scores(cib: &mut Document) {
    for rule in all(cib, "rule") {
        let above = cib.parent(rule).map(|above| cib.name(above));
        let has_one = ["id-ref", "score", "score-attribute"].map(|name| cib.attr(rule, name));
        if above != Some("rsc_location") && has_one == [None; 3] {
            cib.set_attr(rule, "score", "INFINITY");
        }
    }
}

/// Removes what the schema does not allow, and returns descriptions of it.
fn leave_out(cib: &mut Document, version: Version) -> Vec<Violation> {
    let mut left_out = Vec::new();
    while let Err(violation) = schema::validate(cib, version) {
        let element = violation.element;
        let attribute = match &violation.problem {
            Problem::UnknownAttribute { attribute, .. }
            | Problem::ConflictingAttribute { attribute } => cib.find_name(attribute),
            // Without `on-fail`, an operation has the default reaction.
            Problem::InvalidValue { attribute, .. } if attribute == "on-fail" => {
                cib.find_name(attribute)
            }
            _ => None,
        };
        left_out.push(*violation);
        match attribute {
            Some(attribute) => drop(cib.remove_attr(element, attribute)),
            // The root itself is valid in no schema.
            None if element == cib.root() => break,
            None => cib.remove(element),
        }
    }
    left_out
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn version(number: &str) -> Version {
        Version::from_number(number).expect("there is one")
    }

    fn cib(options: &str, resources: &str, constraints: &str) -> Document {
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="1" crm_feature_set="3.20.5"
            have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o">{options}
            </cluster_property_set></crm_config><nodes/><resources>{resources}</resources>
            <constraints>{constraints}</constraints></configuration><status><node_state id="1"/></status></cib>"#
        );
        let cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
        schema::validate(&cib, Version::LATEST).expect("it is valid today");
        cib
    }

    const DB: &str = r#"<primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/>"#;

    #[test]
    fn options_and_roles_get_the_names_that_an_older_pacemaker_knows() {
        let options = r#"<nvpair id="a" name="fencing-enabled" value="true"/>
            <nvpair id="b" name="stonith-enabled" value="false"/>
            <nvpair id="c" name="no-quorum-policy" value="fence"/>"#;
        let constraint = r#"<rsc_location id="l" rsc="db" role="Promoted" node="n1" score="10"/>"#;
        let mut older = cib(options, DB, constraint);
        assert_eq!(to_older(&mut older, version("3.9")), []);
        let text = older.to_xml();
        for wanted in [
            r#"validate-with="pacemaker-3.9""#,
            r#"id="a" name="stonith-enabled" value="true""#,
            r#"name="no-quorum-policy" value="suicide""#,
            r#"role="Promoted""#,
        ] {
            assert!(text.contains(wanted), "{wanted}: {text}");
        }
        for gone in ["fencing-enabled", r#"id="b""#, "node_state", "crm_feature_set"] {
            assert!(!text.contains(gone), "{gone}: {text}");
        }
        let mut oldest = cib(options, DB, constraint);
        assert_eq!(to_older(&mut oldest, version(OLDEST)), []);
        assert!(oldest.to_xml().contains(r#"role="Master""#));
    }

    #[test]
    fn what_an_older_schema_cannot_say_is_named_with_its_place_and_left_out() {
        let db = r#"<primitive id="db" class="ocf" provider="heartbeat" type="pgsql"><operations>
            <op id="m" name="monitor" interval="10s" on-fail="demote"/></operations></primitive>"#;
        let constraint = r#"<rsc_colocation id="c" rsc="db" with-rsc="db" influence="false"/>"#;
        let mut older = cib("", db, constraint);
        let left_out = to_older(&mut older, version("3.3"));
        let said: Vec<_> = left_out.iter().map(Violation::to_string).collect();
        let [reaction, influence] = &said[..] else {
            panic!("{said:?}");
        };
        assert!(reaction.starts_with("line 4, ") && reaction.contains("'demote'"));
        assert!(influence.starts_with("line 5, ") && influence.contains("'influence'"));
        schema::validate(&older, version("3.3")).expect("the rest is valid there");
        assert!(older.to_xml().contains(r#"<op id="m" name="monitor" interval="10s"/>"#));
    }
}
