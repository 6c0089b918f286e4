use lockstep_engine::parse::Limits;

use super::*;

/// Everything that can refer to a resource. `other` has a name that begins alike.
const CIB: &str = r#"<cib><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-NAME_REPL_INFO" name="NAME_REPL_INFO" value="n1"/>
</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="a"><nvpair id="a-master-NAME" name="master-NAME" value="9"/>
<nvpair id="a2" name="master-db2" value="db"/></instance_attributes></node></nodes>
<resources><primitive id="NAME" class="systemd" type="db"/>
<primitive id="db2" class="systemd" type="other">
<meta_attributes id="m"><nvpair id="m1" name="container" value="NAME"/></meta_attributes></primitive>
<primitive id="board" class="stonith" type="fence_x"/><bundle id="box"><primitive id="inside"/></bundle>
<primitive id="safe" class="ocf" type="x">
<instance_attributes id="s"><nvpair id="s1" name="password" value="lrm://"/></instance_attributes></primitive>
</resources>
<constraints><rsc_order id="c1" first="NAME" then="db2"/><rsc_colocation id="c2" rsc="db2" with-rsc="NAME"/>
<rsc_order id="c3"><resource_set id="set"><resource_ref id="NAME"/></resource_set></rsc_order>
<rsc_location id="cli-ban-NAME-on-n1" rsc="NAME" node="n1"/><rsc_location id="cli-prefer-db2" rsc="db2"/>
<rsc_location id="cli-prefer-NAME" rsc="NAME"><rule id="cli-prefer-rule-NAME">
<expression id="e" attribute="master-NAME"/></rule></rsc_location></constraints>
<tags><tag id="t"><obj_ref id="NAME"/></tag></tags>
<acls><acl_role id="r"><acl_permission id="p1" reference="NAME"/>
<acl_permission id="p2" xpath="//primitive[@id='NAME']"/></acl_role></acls>
</configuration></cib>"#;

fn cib(name: &str) -> Document {
    Document::parse(CIB.replace("NAME", name).as_bytes(), &Limits::default()).unwrap()
}

#[test]
fn every_reference_follows_and_nothing_else() {
    let mut renamed = cib("db");
    rename(&mut renamed, "db", "pg").unwrap();
    assert_eq!(renamed.to_xml(), cib("pg").to_xml());
}

#[test]
fn a_refusal_says_why_and_changes_nothing() {
    for (old, new, why) in [
        ("mail", "post", "no such resource"),
        ("db", "my db", "not a valid name"),
        ("db", "db:0", "not a valid name"),
        ("db", "c1", "already has the name 'c1'"),
        ("db", "db", "already has the name 'db'"),
        ("board", "plug", "a fence device"),
        ("inside", "within", "a bundle"),
        ("safe", "vault", "secrets"),
    ] {
        let mut refused = cib("db");
        let error = rename(&mut refused, old, new).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
        assert_eq!(refused.to_xml(), cib("db").to_xml());
    }
}

#[test]
fn an_attribute_that_only_looks_like_one_of_pgsql_keeps_its_name() {
    for (agent, attribute) in [("pgsql", "pg-status"), ("mysql", "db-status")] {
        let xml = CIB.replace("master-NAME\"/>", "db-status\"/>").replace("NAME", "db");
        let xml = xml
            .replace("class=\"systemd\" type=\"db\"", &format!("class=\"ocf\" type=\"{agent}\""));
        let mut cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
        rename(&mut cib, "db", "pg").unwrap();
        let expression = configured(&cib).find(|e| cib.name(*e) == "expression").unwrap();
        assert_eq!(cib.attr(expression, "attribute"), Some(attribute));
    }
}

#[test]
fn a_pattern_is_in_the_way_if_it_matches_only_one_name() {
    let xml = CIB.replace("rsc=\"db2\"/>", "rsc-pattern=\"^db\"/>");
    let cib = Document::parse(xml.replace("NAME", "db").as_bytes(), &Limits::default()).unwrap();
    for (old, new, found) in [
        ("db", "pg", Some("cli-prefer-db2")),
        ("safe", "db3", Some("cli-prefer-db2")),
        ("db", "db3", None),
        ("inside", "db3", None),
    ] {
        assert_eq!(divided_by_pattern(&cib, old, new), found, "{old} to {new}");
    }
}

/// The primitive `db` with these parameters, and a node with an attribute.
fn with_agent(kind: &str, parameters: &str, attribute: &str) -> Document {
    let pairs = parameters.split(' ').filter_map(|pair| pair.split_once('='));
    let pairs = pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"));
    let xml = format!(
        "<cib><configuration><nodes><node><instance_attributes><nvpair name='{attribute}'/></instance_attributes></node></nodes>
        <resources><primitive id='db' class='ocf' type='{kind}'><instance_attributes>{}</instance_attributes></primitive>
        </resources></configuration></cib>",
        String::from_iter(pairs)
    );
    Document::parse(xml.as_bytes(), &Limits::default()).unwrap()
}

#[test]
fn the_attributes_that_an_operator_sets_for_an_agent_follow() {
    for (kind, end) in
        [("mysql", "_mysql_master_IP"), ("mariadb", "_mysql_master_IP"), ("redis", "-tunnel-port")]
    {
        let mut cib = with_agent(kind, "", &format!("db{end}"));
        rename(&mut cib, "db", "store").unwrap();
        assert!(cib.to_xml().contains(&format!("store{end}")), "{kind}");
    }
}

#[test]
fn an_agent_keeps_a_name_that_its_stop_or_its_data_needs() {
    for (kind, parameters, is_running, why) in [
        ("iSCSILogicalUnit", "", false, Some("scsi_id and scsi_sn")),
        ("iSCSILogicalUnit", "scsi_id=a scsi_sn=", false, Some("derives scsi_sn")),
        ("iSCSILogicalUnit", "scsi_id=a scsi_sn=b", true, Some("Stop it first")),
        ("iSCSILogicalUnit", "scsi_id=a scsi_sn=b", false, None),
        ("conntrackd", "", true, Some("Stop it first")),
        ("podman", "reuse=TRUE", false, Some("derives name")),
        ("podman", "reuse=true name=db", true, None),
        ("docker", "reuse=0", false, None),
    ] {
        let objection = agents_objection(&with_agent(kind, parameters, "a"), "db", is_running);
        let is_expected = objection.as_ref().map(|text| why.is_some_and(|why| text.contains(why)));
        assert_eq!(is_expected, why.map(|_| true), "{kind} {parameters}: {objection:?}");
    }
}
