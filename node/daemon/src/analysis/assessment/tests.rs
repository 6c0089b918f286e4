//! Tests the problems of controllers.

use lockstep_engine::parse::Limits;
use serde_json::json;

use super::controllers::certificate;
use super::*;

fn told(changed: serde_json::Value) -> Vec<(Severity, String)> {
    let found = of_controller(&Status::example(changed)).into_iter();
    found.map(|one| (one.severity, one.text)).collect()
}

fn knowledge() -> Knowledge {
    let cib = Document::parse(b"<cib/>", &Limits::default()).unwrap();
    Knowledge::of_cib(cib, Timestamp::utc(0), Past::default())
}

fn without_quorum(voters: Voters, outlook: Outlook) -> Vec<Problem> {
    let no_quorum = Some("only 1 answers".to_owned());
    Knowledge { no_quorum, voters, outlook, ..knowledge() }.assess(Placement::default()).problems
}

#[test]
fn a_controller_in_trouble_says_so() {
    assert_eq!(told(json!({})), []);
    for (changed, severity, text) in [
        (json!({"/controller/disk_full": true}), Severity::Error, "The disk of n1 is full"),
        (
            json!({"/diverged": {"3": "plan 7: computed a, the others b"}}),
            Severity::Error,
            "controller 3 has diverged",
        ),
        (json!({"/configured": false}), Severity::Notice, "The cluster is new"),
    ] {
        let told = told(changed);
        let [(how_bad, said)] = &told[..] else {
            panic!("not one problem: {told:?}");
        };
        assert!(*how_bad == severity && said.starts_with(text), "{told:?}");
    }
}

#[test]
fn without_a_quorum_the_command_that_helps_is_named() {
    for (outlook, remedy) in [
        (Outlook::TakesOver, "continues by itself"),
        (Outlook::NeedsConfirmation, "certainly off: lockstep node confirm-down n2"),
        (Outlook::NeedsOthers, "`lockstep cluster take-over --force`"),
        (Outlook::NeedsOthers, "services run twice"),
    ] {
        let voters =
            Voters { count: 2, silent: [("n2".to_owned(), 0)].into(), ..Voters::default() };
        let help = without_quorum(voters, outlook).remove(0).help.unwrap_or_default();
        assert!(help.contains(remedy), "{outlook:?}: {help}");
    }
}

#[test]
fn each_machine_of_a_missing_half_has_to_be_confirmed() {
    let silent = ["n2", "n3"].map(|node| (node.to_owned(), 0)).into();
    let voters = Voters { count: 4, silent, ..Voters::default() };
    let help = without_quorum(voters, Outlook::NeedsConfirmation).remove(0).help.unwrap();
    assert!(help.contains("if n2 and n3 are certainly off"), "{help}");
}

#[test]
fn a_lost_quorum_is_told_once_and_since_the_majority_ended() {
    for (silent, since) in [(&[("n2", 6)][..], None), (&[("n2", 19), ("n3", 6)], Some(19))] {
        let silent = silent.iter().map(|(node, at)| ((*node).to_owned(), *at)).collect();
        let found =
            without_quorum(Voters { count: 3, silent, ..Voters::default() }, Outlook::default());
        let told: Vec<_> = found.into_iter().map(|one| (one.text, one.since)).collect();
        assert_eq!(told, [("NO QUORUM: only 1 answers".to_owned(), since)]);
    }
}

#[test]
fn a_controller_that_is_behind_does_not_say_that_all_is_well() {
    let known = Knowledge { behind: Some("it has not caught up".into()), ..knowledge() };
    let problems = known.assess(Placement::default()).problems;
    let told = problems.iter().find(|one| one.text.ends_with("it has not caught up"));
    assert_eq!(told.map(|one| one.severity), Some(Severity::Warning));
}

#[test]
fn a_certificate_that_could_not_be_renewed_is_told_before_it_runs_out() {
    const DAY: i64 = 24 * 60 * 60;
    assert_eq!(certificate("n1", 20 * DAY), None);
    let text = |left| certificate("n1", left).map(|problem| problem.text).unwrap_or_default();
    assert!(text(3 * DAY).contains("expires in 3 days"), "{}", text(3 * DAY));
    assert!(text(-1).contains("has expired"), "{}", text(-1));
    let command = certificate("n1", -1).and_then(|problem| problem.command);
    assert_eq!(command.as_deref(), Some("lockstep cluster renew"));
}

#[test]
fn a_controller_without_a_vote_notices_that_the_majority_is_gone() {
    for (count, silent, is_gone) in [(1, 1, true), (2, 1, true), (3, 1, false), (3, 2, true)] {
        let silent = (1..=silent).map(|number| (format!("n{number}"), 0)).collect();
        let (voters, behind) =
            (Voters { count, silent, ..Voters::default() }, Some("no answer".to_owned()));
        let problems =
            Knowledge { voters, behind, ..knowledge() }.assess(Placement::default()).problems;
        let is_told = |one: &Problem| one.text.starts_with("NO QUORUM") && one.nodes[0] == "n1";
        assert_eq!(problems.iter().any(is_told), is_gone, "{count}: {problems:?}");
    }
}

#[test]
fn a_service_that_has_crashed_behind_a_slow_action_is_an_error() {
    let told = |failed: bool| {
        let hold_up = json!({"action": "the migration of app on n1", "waiting": ["db"], "withheld": ["db"],
            "delays_recovery": true, "left_s": 1718});
        let db = json!({"id": "db", "agent": "", "active": [{"node": "n3", "role": "started", "failed": failed}]});
        let hold_ups = vec![serde_json::from_value(hold_up).unwrap()];
        let resources = vec![serde_json::from_value(db).unwrap()];
        let known =
            Knowledge { facts: vec![OwnFacts { hold_ups, ..OwnFacts::default() }], ..knowledge() };
        let found =
            waits::problems(&known, &[], &Placement { resources, ..Placement::default() }, &[]);
        Vec::from_iter(found.into_iter().map(|one| (one.severity, one.text)))
    };
    let waits = "db waits for the migration of app on n1, at most 1718 s more";
    assert_eq!(told(false), [(Severity::Warning, waits.to_owned())]);
    assert_eq!(told(true), [(Severity::Error, format!("{waits}: db is down until then"))]);
}
