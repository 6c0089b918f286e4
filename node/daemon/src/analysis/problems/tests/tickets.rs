//! Services that a missing ticket keeps down.

use super::{Told, WEB, done, failed, pair};

const REVOKED: &str = r#"<ticket_state id="t" granted="false" last-granted="1"/>"#;

fn assert_asks_for_ticket(told: &Told<'_>, headline: &str) {
    let lines = told.lines(&[]);
    let is_meant =
        |it: &String| it.starts_with(headline) && it.ends_with("lockstep ticket grant t");
    assert!(lines.iter().any(is_meant), "{lines:?}");
}

#[test]
fn a_frozen_service_that_fails_is_not_said_to_be_recovered() {
    let told = Told {
        constraints: r#"<rsc_ticket id="c" rsc="web" ticket="t" loss-policy="freeze"/>"#,
        history: &failed("start", 1, "no disk"),
        tickets: REVOKED,
        ..Told::default()
    };
    assert_asks_for_ticket(&told, "Error: web could not be started on n1, and is not recovered");
}

#[test]
fn a_missing_primary_names_the_command_for_its_ticket() {
    let options = pair("promotable", "true") + &pair("clone-max", "1");
    let told = Told {
        resources: &format!(
            r#"<clone id="c"><meta_attributes id="m">{options}</meta_attributes>{WEB}</clone>"#
        ),
        constraints: r#"<rsc_ticket id="r" rsc="c" rsc-role="Promoted" ticket="t" loss-policy="demote"/>"#,
        history: &done("start"),
        tickets: REVOKED,
        ..Told::default()
    };
    assert_asks_for_ticket(&told, "Error: c has nothing promoted");
}
