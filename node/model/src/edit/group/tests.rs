use lockstep_engine::parse::Limits;

use super::*;

const CIB: &str = r#"<cib><configuration><resources><group id="web"><meta_attributes id="m"/><primitive id="vip"/>
    <primitive id="nginx"/></group><primitive id="app"/><clone id="c"><primitive id="dlm"/></clone></resources>
    <constraints><rsc_order id="o" first="dlm" then="web"/></constraints></configuration></cib>"#;

fn cib() -> Document {
    Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is XML")
}

fn names(of: &[&str]) -> Vec<String> {
    of.iter().map(|&name| name.to_owned()).collect()
}

/// The top of the resources, each group with its members.
fn layout(cib: &Document) -> String {
    let resources = crate::edit::section(cib, "resources").expect("there are some");
    let id = |e| cib.id(e).unwrap_or_default();
    let all = cib.children(resources).map(|e| {
        let members: Vec<&str> = cib.children_named(e, "primitive").map(id).collect();
        if members.is_empty() {
            id(e).to_owned()
        } else {
            format!("{}({})", id(e), members.join(" "))
        }
    });
    all.collect::<Vec<_>>().join(" ")
}

#[test]
fn members_start_in_the_order_that_was_asked_for() {
    for (position, wanted) in [
        (Position::Last, "web(vip nginx app) c(dlm)"),
        (Position::Before("vip"), "web(app vip nginx) c(dlm)"),
        (Position::After("vip"), "web(vip app nginx) c(dlm)"),
        (Position::After("nginx"), "web(vip nginx app) c(dlm)"),
    ] {
        let mut cib = cib();
        assert_eq!(add(&mut cib, "web", &names(&["app"]), position), Ok(Vec::new()));
        assert_eq!(layout(&cib), wanted);
    }
    let mut cib = cib();
    add(&mut cib, "web", &names(&["nginx"]), Position::Before("vip")).expect("it is reordered");
    assert_eq!(layout(&cib), "web(nginx vip) app c(dlm)");
}

#[test]
fn an_empty_group_is_deleted_with_its_constraints() {
    let mut cib = cib();
    let deleted = add(&mut cib, "new", &names(&["vip", "nginx"]), Position::Last);
    assert_eq!(deleted, Ok(names(&["web", "o"])));
    assert_eq!(layout(&cib), "app c(dlm) new(vip nginx)");
    assert_eq!(remove(&mut cib, "new", &names(&["vip"])), Ok(Vec::new()));
    assert_eq!(remove(&mut cib, "new", &names(&["nginx"])), Ok(names(&["new"])));
    assert_eq!(layout(&cib), "app c(dlm) vip nginx");
}

#[test]
fn what_cannot_be_in_a_group_is_refused_before_anything_changes() {
    for (group, members, why) in [
        ("web", ["app", "dlm"], "dlm is part of c, and cannot leave it"),
        ("web", ["app", "c"], "c is a clone: a group contains only single resources"),
        ("web", ["app", "x"], "there is no resource 'x'; `lockstep resource list` shows all"),
        ("c", ["app", "vip"], "'c' is not a group"),
    ] {
        let mut cib = cib();
        let refused = add(&mut cib, group, &names(&members), Position::Last);
        assert_eq!(refused.map_err(|why| why.to_string()), Err(why.to_owned()));
        assert_eq!(cib.to_xml(), self::cib().to_xml());
    }
    let refused = remove(&mut cib(), "web", &names(&["app"]));
    assert_eq!(refused, Err(CannotGroup::NotInside("app".to_owned(), "web".to_owned())));
}
