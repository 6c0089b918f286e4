//! Answers to users who try out a change.

use lockstep_engine::parse::Limits;

use super::*;

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="2" epoch="7" num_updates="1" have-quorum="1">
  <configuration>
    <crm_config><cluster_property_set id="o">
      <nvpair id="o-1" name="fencing-enabled" value="false"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/>
      <clone id="logs"><primitive id="log" class="ocf" provider="lockstep" type="Dummy"/></clone>
    </resources>
    <constraints/>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>"#;

fn cib(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
}

fn now() -> Timestamp {
    Timestamp { seconds: 1_800_000_000, offset: 0 }
}

fn scored(resource: &str, node: &str, score: &str) -> Supposition {
    Supposition {
        resource: Some(resource.to_owned()),
        node: Some(node.to_owned()),
        score: Some(score.to_owned()),
        ..Supposition::default()
    }
}

pub(super) fn tried(
    cib: Document,
    now: Timestamp,
    wanted: Supposition,
) -> Result<Supposed, String> {
    let present = Present { cib, changelog: Changelog::default(), now };
    supposed(wanted.assume(&present)?, now, wanted.off)
}

fn place_of<'s>(supposed: &'s Supposed, id: &str) -> Vec<&'s str> {
    let mut resources = supposed.resources.iter();
    let found = resources.find(|resource| resource.id == id);
    let active = found.expect("it is configured").active.iter();
    active.map(|active| active.node.as_str()).collect()
}

#[test]
fn another_score_moves_a_resource_and_comes_with_its_configuration() {
    let is = tried(cib(CIB), now(), Supposition::default()).expect("it can be planned");
    assert_eq!(place_of(&is, "web"), ["n1"]);
    assert_eq!(is.config, None);

    let moved = tried(cib(CIB), now(), scored("web", "n2", "50")).expect("it can be planned");
    assert_eq!(place_of(&moved, "web"), ["n2"]);
    let config = moved.config.expect("it takes another one");
    assert_eq!(config.expected, "2.7");
    assert!(!config.cib.contains("<status>"), "{}", config.cib);

    // Once more, the first constraint is replaced.
    let back = tried(cib(&config.cib), now(), scored("web", "n2", "-50"));
    let config = back.expect("it can be planned").config.expect("it is there");
    assert_eq!(config.cib.matches("rsc_location").count(), 1, "{}", config.cib);
    assert!(config.cib.contains(r#"score="-50""#), "{}", config.cib);
}

#[test]
fn what_is_in_a_clone_gets_scores_as_a_whole() {
    let wanted =
        Supposition { stickiness: Some("7".to_owned()), ..scored("log", "n1", "-INFINITY") };
    let supposed = tried(cib(CIB), now(), wanted).expect("it can be planned");
    assert_eq!(place_of(&supposed, "log"), ["n2"]);
    let config = cib(&supposed.config.expect("it takes another one").cib);
    let clone = edit::resource(&config, "logs").expect("it is configured");
    assert_eq!(edit::meta::get(&config, clone, "resource-stickiness"), Some("7"));
}

#[test]
fn what_is_not_there_is_named() {
    for (wanted, missing) in [(scored("web", "n3", "1"), "n3"), (scored("mail", "n1", "1"), "mail")]
    {
        let refused = tried(cib(CIB), now(), wanted).expect_err(missing);
        assert!(refused.contains(missing), "{refused}");
    }
}

#[test]
fn without_a_name_all_that_happens_is_explained() {
    let text = explained(&cib(CIB), now(), &About::default()).expect("it can be planned");
    assert!(text.contains("web (ocf:lockstep:Dummy) starts on n1."), "{text}");
}
