use std::path::Path;
use std::sync::Arc;

use lockstep_model::edit::nvpairs::Pairs;

use super::folder::Folder;
use super::*;
use crate::cib::Limit;
use crate::mode::Mode;
use crate::tests::assert_clean;
use crate::{Bug, Simulation};

const GUIDES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../configurations");

fn read(resources: &str, constraints: &str) -> Result<Case, Unplayable> {
    let cib = format!(
        r#"<cib validate-with="pacemaker-3.9"><configuration><crm_config/>
        <nodes><node id="7" uname="ant"/><node id="8" uname="bee"/></nodes>
        <resources>{resources}</resources><constraints>{constraints}</constraints></configuration>
        <status><node_state id="8" uname="bee"><transient_attributes id="8"><instance_attributes id="s">
        <nvpair id="p" name="pingd" value="100"/><nvpair id="m" name="master-db" value="5"/>
        </instance_attributes></transient_attributes></node_state></status></cib>"#
    );
    Case::read(cib.as_bytes())
}

fn primitive(id: &str, inside: &str) -> String {
    format!(r#"<primitive id="{id}" class="ocf" provider="x" type="y">{inside}</primitive>"#)
}

fn option(name: &str, value: &str) -> String {
    format!(
        r#"<meta_attributes id="{name}"><nvpair id="{name}-1" name="{name}" value="{value}"/></meta_attributes>"#
    )
}

#[test]
fn members_are_renamed_and_keep_what_was_measured() {
    let location = r#"<rsc_location id="l" rsc="db" node="bee" score="5"/>"#;
    let cib = read(&primitive("db", ""), location).unwrap().cib;
    assert!(admit(cib.to_xml().as_bytes(), Timestamp::utc(EPOCH)).is_ok());
    assert!(cib.to_xml().contains(r#"rsc="db" node="n2""#));
    let attributes = Pairs::parameters(places::node(&cib, "n2").unwrap());
    assert_eq!(attributes.values(&cib), [("pingd", "100")]);
}

#[test]
fn limits_follow_from_the_configuration() {
    let monitor = r#"<operations><op id="m" name="monitor" interval="2min"/></operations>"#;
    let resources = [
        primitive("web", monitor),
        format!(r#"<clone id="c">{}{}</clone>"#, option("promotable", "true"), primitive("db", "")),
        primitive("eager", &option("requires", "quorum")),
    ];
    let services = read(&resources.concat(), "").unwrap().services;
    let facts = |id: &str| (services[id].limit, services[id].is_watched);
    assert_eq!(facts("web"), (Limit { active: 1, promoted: 0 }, true));
    assert_eq!(facts("db"), (Limit { active: 2, promoted: 1 }, false));
    assert!(services["eager"].starts_early && !services["web"].starts_early);
}

#[test]
fn a_case_that_cannot_be_played_has_a_reason() {
    assert!(matches!(Case::read(b"<cib"), Err(Unplayable::Refused(_))));
    let guest = primitive("vm", &option("remote-node", "n7"));
    assert_eq!(read(&guest, "").unwrap_err(), Unplayable::NameIsTaken("n7".into()));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn the_clusters_of_the_guides_keep_the_rules() {
    let folder = Folder::open(Path::new(GUIDES)).unwrap();
    for seed in 0..folder.len() as u64 {
        let case = folder.of_seed(seed).case().unwrap();
        assert_clean(&Simulation::new(seed, Mode::Mixed).run_case(case));
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_planted_bug_is_found_in_a_case_with_a_guest() {
    let resources = [primitive("vm", &option("remote-node", "inside")), primitive("db", "")];
    let case = Arc::new(read(&resources.concat(), "").unwrap());
    let bug = Some(Bug::StartBeforeFencing);
    let finding = (0..200).find_map(|seed| {
        Simulation { bug, ..Simulation::new(seed, Mode::Mixed) }.run_case(&case).finding
    });
    assert!(finding.is_some_and(|it| it.rule.starts_with("1 ") || it.rule.starts_with("2 ")));
}
