//! The schemas of Pacemaker that are installed here. crmsh reads the CIB's, and pcs refuses answers that do not follow
//! the one for answers.

use lockstep_daemon::host::schemas::{answer_schema, cib_schema};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::schema::{self, Version};

/// The second number of the newest schema for answers. The first one is 2.
const NEWEST: u32 = 42;

/// From this schema on, Pacemaker has options such as `fencing-enabled`. Pacemaker 3.0.0 lacks them, too.
const NEW_NAMES_SINCE: u32 = 42;

/// Attributes that newer schemas for answers have added: element, attribute, and the second number of the schema.
const ADDED: &[(&str, &str, u32)] = &[
    ("node", "health", 19),
    ("node", "feature_set", 21),
    ("stack", "pacemakerd-state", 26),
    ("last_update", "origin", 27),
    ("resource", "maintenance", 28),
    ("group", "maintenance", 28),
    ("clone", "maintenance", 28),
    ("bundle", "maintenance", 28),
    ("resource", "description", 29),
    ("group", "description", 29),
    ("clone", "description", 29),
    ("bundle", "description", 29),
    ("resource", "removed", 41),
    ("resource_history", "removed", 41),
    ("cluster_options", "fencing-enabled", 42),
    ("cluster_options", "fencing-timeout-ms", 42),
];

/// From this schema on, a ticket may have any attribute, such as those that booth sets.
const TICKETS_OPEN_SINCE: u32 = 35;
/// The attributes of a ticket in older schemas.
const TICKET_ATTRIBUTES: [&str; 4] = ["id", "status", "standby", "last-granted"];

/// Whether the installed programs know only the older names of options and roles.
pub(super) fn knows_older_names_only() -> bool {
    minor() < NEW_NAMES_SINCE
}

fn minor() -> u32 {
    match answer_schema() {
        Some((2, minor)) => minor.min(NEWEST),
        _ => NEWEST,
    }
}

/// The version of answers.
pub(super) fn answers() -> String {
    format!("2.{}", minor())
}

/// Removes from an answer what the installed schema does not know.
pub(super) fn fit(answer: &mut Document) {
    fit_to(answer, minor());
}

fn fit_to(answer: &mut Document, minor: u32) {
    let root = answer.root();
    if answer.attr(root, "api-version").is_some() {
        answer.set_attr(root, "api-version", &format!("2.{minor}"));
    }
    for (element, attribute, _) in ADDED.iter().filter(|(.., since)| *since > minor) {
        let Some(attribute) = answer.find_name(attribute) else {
            continue;
        };
        let all: Vec<_> =
            answer.descendants(root).filter(|e| answer.name(*e) == *element).collect();
        for e in all {
            answer.remove_attr(e, attribute);
        }
    }
    if minor < TICKETS_OPEN_SINCE {
        trim_tickets(answer);
    }
}

fn trim_tickets(answer: &mut Document) {
    let tickets = answer.descendants(answer.root()).filter(|e| answer.name(*e) == "ticket");
    let unknown: Vec<_> = tickets
        .flat_map(|ticket| answer.attrs(ticket).map(move |(name, _)| (ticket, name)))
        .filter(|(_, name)| !TICKET_ATTRIBUTES.contains(name))
        .filter_map(|(ticket, name)| Some((ticket, answer.find_name(name)?)))
        .collect();
    for (ticket, attribute) in unknown {
        answer.remove_attr(ticket, attribute);
    }
}

/// Writes the states of nodes in the words of Pacemaker before 2.1.7, if its schemas are installed. Programs of that
/// time, such as DRBD's fence handlers, take a node whose state is a time for a lost one.
pub(super) fn word_node_states(cib: &mut Document) {
    if cib_schema().is_some_and(|newest| newest < Version::LATEST) {
        without_times(cib);
    }
}

fn without_times(cib: &mut Document) {
    for state in places::node_states(cib).collect::<Vec<_>>() {
        for (name, up, down) in [("in_ccm", "true", "false"), ("crmd", "online", "offline")] {
            if let Some(since) = cib.attr(state, name).and_then(|text| text.parse::<i64>().ok()) {
                cib.set_attr(state, name, if since > 0 { up } else { down });
            }
        }
    }
}

/// Has a CIB name a schema that is installed, if it is valid in it.
pub(super) fn declare(cib: &mut Document) {
    if let Some(newest) = cib_schema() {
        declare_up_to(cib, newest);
    }
}

fn declare_up_to(cib: &mut Document, newest: Version) {
    let root = cib.root();
    let declared = cib.attr(root, "validate-with").and_then(Version::from_name);
    if declared.is_some_and(|declared| declared > newest) && schema::validate(cib, newest).is_ok() {
        cib.set_attr(root, "validate-with", &newest.name());
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn parse(text: &str) -> Document {
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
    }

    #[test]
    fn answers_lack_what_an_older_schema_does_not_know() {
        let text = "<pacemaker-result api-version=\"2.42\"><resource id=\"db\" maintenance=\"false\" removed=\"false\"/>\
                    <group maintenance=\"false\"/></pacemaker-result>";
        let mut answer = parse(text);
        fit_to(&mut answer, 28);
        let fitted = answer.to_xml();
        assert!(fitted.contains("2.28") && !fitted.contains("removed"), "{fitted}");
        assert!(fitted.contains("<group maintenance"), "{fitted}");
    }

    #[test]
    fn older_programs_get_the_states_of_nodes_in_words() {
        let mut cib = parse(
            r#"<cib><status><node_state in_ccm="17" crmd="17"/><node_state in_ccm="0" crmd="0"/>
            <node_state in_ccm="true"/></status></cib>"#,
        );
        without_times(&mut cib);
        let states: Vec<_> = places::node_states(&cib)
            .map(|state| ["in_ccm", "crmd"].map(|name| cib.attr(state, name).unwrap_or("-")))
            .collect();
        assert_eq!(states, [["true", "online"], ["false", "offline"], ["true", "-"]]);
    }

    #[test]
    fn a_ticket_keeps_the_attributes_of_booth_only_in_newer_schemas() {
        let fitted = |minor| {
            let mut answer =
                parse("<tickets><ticket id=\"shop\" status=\"granted\" owner=\"7\"/></tickets>");
            fit_to(&mut answer, minor);
            answer.to_xml()
        };
        assert!(fitted(25).contains("<ticket id=\"shop\" status=\"granted\"/>"));
        assert!(fitted(35).contains("owner=\"7\""));
    }

    #[test]
    fn a_cib_names_an_older_schema_only_if_it_is_valid_there() {
        let cib = |inside: &str| {
            parse(&format!(
                "<cib validate-with=\"pacemaker-4.0\" admin_epoch=\"0\" epoch=\"1\" num_updates=\"0\"><configuration>\
                 <crm_config/><nodes/><resources/><constraints>{inside}</constraints></configuration><status/></cib>"
            ))
        };
        let named = |mut cib: Document| {
            declare_up_to(&mut cib, Version::from_number("3.5").expect("a version"));
            cib.attr(cib.root(), "validate-with").map(str::to_owned)
        };
        assert_eq!(named(cib("")).as_deref(), Some("pacemaker-3.5"));
        let rule = "<rsc_location id=\"l\" rsc=\"db\"><rule id=\"r\" score=\"1\"><expression id=\"e\" attribute=\"a\" \
                    operation=\"defined\"/></rule></rsc_location><unknown/>";
        assert_eq!(named(cib(rule)).as_deref(), Some("pacemaker-4.0"));
    }
}
