//! Expressions on a small CIB. The results are those of libxml2.

use super::*;
use crate::cib::parse::Limits;

const CIB: &str = r#"<cib epoch="3"><configuration><nodes><node id="1" uname="n1"/></nodes><!--note--></configuration>
<status>
 <node_state id="1" uname="n1" crmd="online"><transient_attributes id="1"><instance_attributes id="s1">
  <nvpair id="a" name="fail-count-db#start_0" value="2"/>
  <nvpair id="b" name="rmq" value="rabbit@n1"/>
 </instance_attributes></transient_attributes></node_state>
 <node_state id="2" uname="n2" crmd="offline"><transient_attributes id="2"><instance_attributes id="s2">
  <nvpair id="c" name="rmq" value="rabbit@n2"/>
 </instance_attributes></transient_attributes></node_state>
</status></cib>"#;

fn cib() -> Document {
    Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is XML")
}

fn ids(path: &str) -> String {
    let cib = cib();
    let found = select(&cib, path).unwrap_or_else(|error| panic!("{path}: {error}"));
    let ids: Vec<&str> = found.iter().map(|e| cib.id(*e).unwrap_or(cib.name(*e))).collect();
    ids.join(" ")
}

#[test]
fn every_axis_leads_from_a_node_in_its_direction() {
    for (path, expected) in [
        ("descendant::nvpair[attribute::name='rmq']", "b c"),
        ("//nvpair[@id='b']/ancestor::*", "cib status 1 1 s1"),
        ("//nvpair[@id='b']/ancestor::*[1]", "s1"),
        ("//nvpair[@id='b']/ancestor-or-self::nvpair", "b"),
        ("//nvpair[@id='b']/..", "s1"),
        ("//nvpair[@id='b']/parent::x", ""),
        ("//nvpair[@id='b']/preceding-sibling::*", "a"),
        ("//nvpair[@id='a']/following-sibling::nvpair", "b"),
        ("//nvpair[@id='b']/preceding::node", "1"),
        ("//nvpair[@id='b']/following::*", "2 2 s2 c"),
        ("//nvpair/self::nvpair[last()]", "a b c"),
        ("(//nvpair)[last()]", "c"),
        ("//node_state[1]/descendant-or-self::node_state", "1"),
        ("/cib/status/node_state[2]", "2"),
        ("/", ""),
    ] {
        assert_eq!(ids(path), expected, "{path}");
    }
}

/// Paths that agents, ACLs and people's tools use.
#[test]
fn paths_lead_where_programs_expect() {
    for (path, expected) in [
        ("//node_state//nvpair[@name='rmq']", "b c"),
        ("//node_state[@crmd='online']//nvpair[@name='rmq']", "b"),
        ("/cib/status/node_state[@uname=\"n2\"]", "2"),
        ("//nvpair[starts-with(@name,'fail-count-db#')]", "a"),
        ("//nvpair[contains(@value, '@n')]", "b c"),
        ("//nvpair[@name and @value!='2']", "b c"),
        ("//nvpair[@id='a' or @id='c']", "a c"),
        ("//nvpair[@name='rmq'][@value='rabbit@n2']", "c"),
        ("/cib/status/*[2]", "2"),
        ("//nvpair[1]", "a c"),
        ("/status", ""),
        ("/cib/status/node_state/@crmd", "1 2"),
        ("//nvpair[@id='a']|/cib/configuration/nodes/node", "1 a"),
        ("/cib/status/node_state[@id=1]", "1"),
        ("//node_state[not(@crmd='online')]", "2"),
        ("/cib/*[self::status or self::nodes]/*[@id=2]", "2"),
        ("//node_state[(@id='1' or @id='2') and @crmd!='online']", "2"),
        ("//node_state[transient_attributes/@id='2']", "2"),
        ("//node_state[.//nvpair/@value='rabbit@n1']", "1"),
        ("//instance_attributes[contains(nvpair/@name, 'fail')]", "s1"),
    ] {
        assert_eq!(ids(path), expected, "{path}");
    }
}

#[test]
fn conditions_calculate_and_compare() {
    for (path, expected) in [
        ("//nvpair[@value > 1 and @value <= 4 div 2]", "a"),
        ("//nvpair[position() mod 2 = 0]", "b"),
        ("//node_state[count(.//nvpair) = 2]", "1"),
        ("//node_state[.//nvpair/@value != 'rabbit@n2']", "1"),
        ("//nvpair[concat(substring-before(@value, '@'), '!') = 'rabbit!']", "b c"),
        ("//nvpair[substring(@value, string-length(@value) - 1) = 'n1']", "b"),
        ("//nvpair[translate(@name, 'rmq', 'RM') = 'RM']", "b c"),
        ("//*[name() = 'node' or local-name() = 'nodes']", "nodes 1"),
        ("//nvpair[not(contains(@value, '@'))]", "a"),
        ("//node_state[--1]", "1"),
        ("//nvpair[@name='rmq'] | //nvpair[@id='a']", "a b c"),
        ("//node_state[sum(.//nvpair/@value) = 2]", ""),
        ("//nvpair[number(@value) + 1 = 3]", "a"),
    ] {
        assert_eq!(ids(path), expected, "{path}");
    }
}

#[test]
fn attributes_and_comments_are_nodes_too() {
    assert_eq!(ids("//@crmd"), "1 2");
    let cib = cib();
    let found = nodes(&cib, "//comment() | /cib/@epoch").expect("both are there");
    let [Node::Attribute(root, _), Node::Comment(comment)] = found[..] else {
        panic!("{found:?}");
    };
    assert_eq!((root, cib.comment(comment)), (cib.root(), Some("note")));
}

#[test]
fn what_is_not_a_path_is_refused_with_its_reason() {
    let cib = cib();
    for (path, reason) in [
        ("", "at character 0: a name"),
        ("//nvpair[", "at character 9: a name"),
        ("//nvpair[@a='b]", "a closing quote"),
        ("/a b", "at character 3: the end"),
        ("//a[up::b]", "an axis"),
        ("count(//a)", "this is a number, not a path"),
        ("//nvpair[size() = 1]", "no function size()"),
        ("//nvpair[count()]", "does not take 0 arguments"),
        ("'a'/b", "'a' is a value"),
    ] {
        let error = select(&cib, path).expect_err(path).to_string();
        assert!(error.contains(reason), "{path}: {error}");
    }
    assert!(select(&cib, &"(".repeat(1000)).is_err());
    assert!(select(&cib, &"/a".repeat(read::MAX_LENGTH)).is_err());
}
