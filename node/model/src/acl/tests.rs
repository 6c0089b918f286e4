use lockstep_engine::parse::Limits;

use super::*;

fn document(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).expect("a document")
}

/// A cluster with a database. The permissions say who may see or change its password and role.
fn cib(permissions: &str) -> Document {
    document(&format!(
        "<cib epoch='7'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='o-acl' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
         <resources><primitive id='db' class='ocf' provider='heartbeat' type='pgsql'>\
         <instance_attributes id='db-i'><nvpair id='db-p' name='password' value='secret'/>\
         </instance_attributes></primitive><primitive id='web' class='ocf' type='nginx'/></resources>\
         <acls><acl_target id='ann'><role id='r'/></acl_target><acl_group id='staff'><role id='r'/>\
         </acl_group><acl_role id='r'>{permissions}</acl_role></acls></configuration></cib>"
    ))
}

fn person(name: &str, groups: &[&str]) -> Person {
    Person { name: name.into(), groups: groups.iter().map(|group| (*group).to_owned()).collect() }
}

fn anns(cib: &Document) -> Rights {
    Rights::of(cib, &person("ann", &[])).expect("ACLs are in force")
}

const READS: &str = "<acl_permission id='p1' kind='read' xpath='/cib'/>";

#[test]
fn rights_come_by_name_and_by_group() {
    let cib = cib(READS);
    let sees = |person| Rights::of(&cib, &person).expect("in force").view(&cib).is_some();
    assert!(sees(person("ann", &[])));
    assert!(sees(person("bob", &["users", "staff"])));
    assert!(!sees(person("bob", &["users"])));
    let off = document(&cib.to_xml().replace("value=\"true\"", "value=\"false\""));
    assert_eq!(Rights::of(&off, &person("ann", &[])), None);
}

#[test]
fn what_is_denied_is_not_shown() {
    for denied in [
        "xpath='//nvpair[@name=\"password\"]'",
        "reference='db-p'",
        "object-type='nvpair' attribute='value'",
        "xpath='//nvpair/@value'",
        "xpath='/cib/status | //instance_attributes'",
        // The meaning of this one is unknown.
        "xpath='count(//nvpair) > 1'",
    ] {
        let cib = cib(&format!("{READS}<acl_permission id='p2' kind='deny' {denied}/>"));
        let view = anns(&cib).view(&cib).map(|view| view.to_xml()).unwrap_or_default();
        assert!(!view.contains("secret"), "{denied}: {view}");
        assert_eq!(view.contains("id=\"web\""), !denied.contains("count"), "{denied}");
    }
}

#[test]
fn around_what_is_shown_are_ids_only() {
    let cib = cib("<acl_permission id='p1' kind='read' reference='db-i'/>");
    let view = anns(&cib).view(&cib).expect("something");
    let resources = edit::section(&view, "resources").expect("there is one");
    let mut text = String::new();
    view.write_xml(resources, &mut text);
    let text: String = text.lines().map(str::trim).collect();
    assert_eq!(
        text,
        "<resources><primitive id=\"db\"><instance_attributes id=\"db-i\">\
         <nvpair id=\"db-p\" name=\"password\" value=\"secret\"/></instance_attributes></primitive></resources>"
    );
}

/// Has ann change `from` to `to` in her view. Returns the resulting configuration, or the refusal.
fn changed(permissions: &str, from: &str, to: &str) -> Result<String, String> {
    let cib = cib(permissions);
    let rights = anns(&cib);
    let view = rights.view(&cib).expect("she sees something").to_xml();
    assert!(view.contains(from), "{view}");
    let given = document(&view.replacen(from, to, 1));
    let merged = rights.merge(&cib, &given);
    merged.map(|cib| cib.to_xml()).map_err(|denied| denied.to_string())
}

#[test]
fn only_what_may_be_written_is_changed() {
    let writes = format!("{READS}<acl_permission id='p2' kind='write' reference='db'/>");
    let change = changed(&writes, "secret", "better").expect("it is hers");
    assert!(change.contains("better") && change.contains("epoch=\"7\""));
    let refused = changed(&writes, "nginx", "apache").expect_err("that is not");
    let place = "/configuration/resources/primitive[@id='web']";
    assert_eq!(refused, format!("the ACLs do not let 'ann' change {place}"));
    changed(READS, "secret", "better").expect_err("she only reads");
    // An element within it that is hidden from her stays.
    let denied = format!("{writes}<acl_permission id='p3' kind='deny' reference='db-p'/>");
    let change = changed(&denied, "pgsql", "mysql").expect("it is hers");
    assert!(change.contains("secret"), "{change}");
}

#[test]
fn holders_may_be_added_but_no_references_and_no_roles() {
    let roles = "<acl_permission id='p2' kind='write' xpath='//meta_attributes/nvpair[@name=\"target-role\"]'/>";
    let permissions = format!("{READS}{roles}");
    let add = |what: &str, before: &str| changed(&permissions, before, &format!("{what}{before}"));
    let pair = |name| {
        format!(
            "<meta_attributes id='m'><nvpair id='n' name='{name}' value='x'/></meta_attributes>"
        )
    };
    let inside = "<instance_attributes id=\"db-i\">";
    add(&pair("target-role"), inside).expect("that is what she may do");
    add(&pair("is-managed"), inside).expect_err("another option");
    for empty in [
        "<meta_attributes id='m'/>",
        "<operations/>",
        "<utilization id='u'><rule id='x'/></utilization>",
    ] {
        add(empty, inside).expect_err("it holds nothing of hers");
    }
    add("<alerts><alert id='a'><select/></alert></alerts>", "<acls>").expect_err("nor does this");
    let refused = add("<role id=\"admin\"/>", "<role id=\"r\"/>");
    assert!(refused.expect_err("a role").contains("add /configuration/acls/"));
}
