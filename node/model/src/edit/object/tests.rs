//! Objects in a small CIB.

use lockstep_engine::parse::Limits;

use super::*;

fn document(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
}

fn cib() -> Document {
    document(
        r#"<cib epoch="4"><configuration><crm_config/><resources><primitive id="a" class="ocf"/>
        <primitive id="b" class="ocf"/></resources></configuration><status/></cib>"#,
    )
}

fn text(cib: &Document, scope: &str) -> String {
    let mut text = String::new();
    cib.write_xml(find(cib, Some(scope)).expect("it is there"), &mut text);
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// As a fence handler does it: it creates a ban, and modifies it when it is called again.
#[test]
fn what_is_modified_may_be_created() {
    let mut cib = cib();
    let ban = document(
        r#"<rsc_location rsc="a" id="off"><rule role="Promoted" score="-INFINITY" id="r">
        <expression attribute="rack" operation="ne" value="n1" id="e"/></rule></rsc_location>"#,
    );
    let scope = Some("constraints");
    assert_eq!(modify(&mut cib, scope, &ban, false), Err(NotDone::Missing));
    assert_eq!(modify(&mut cib, scope, &ban, true), Ok(()));
    let once = text(&cib, "constraints");
    assert!(once.contains(r#"value="n1""#), "{once}");
    assert_eq!(modify(&mut cib, scope, &ban, true), Ok(()));
    assert_eq!(text(&cib, "constraints"), once);
    assert_eq!(create(&mut cib, scope, &ban), Err(NotDone::Exists));
    let by_id = document(r#"<rsc_location rsc="a" id="off"/>"#);
    assert_eq!(delete(&mut cib, None, &by_id), Ok(()));
    assert_eq!(text(&cib, "constraints"), "<constraints/>");
    assert_eq!(delete(&mut cib, None, &by_id), Ok(()));
}

#[test]
fn objects_are_replaced_where_they_stand() {
    let mut cib = cib();
    let new = document(r#"<primitive id="a" class="lsb"/>"#);
    assert_eq!(replace(&mut cib, Some("resources"), &new), Ok(()));
    let expected = r#"<resources> <primitive id="a" class="lsb"/> <primitive id="b" class="ocf"/> </resources>"#;
    assert_eq!(text(&cib, "resources"), expected);
    let unknown = document(r#"<primitive id="c"/>"#);
    assert_eq!(replace(&mut cib, None, &unknown), Err(NotDone::Missing));
    // A whole CIB of which one section is meant, and a section that was left out.
    let whole = document("<cib><configuration><resources/><tags/></configuration></cib>");
    assert_eq!(replace(&mut cib, Some("resources"), &whole), Ok(()));
    assert_eq!(text(&cib, "resources"), "<resources/>");
    assert_eq!(replace(&mut cib, Some("tags"), &whole), Ok(()));
    assert_eq!(replace(&mut cib, Some("alerts"), &whole), Err(NotDone::Missing));
    assert_eq!(replace(&mut cib, None, &whole), Ok(()));
    assert!(cib.child(cib.root(), "status").is_some());
}

#[test]
fn counters_are_added_to() {
    let mut cib = cib();
    let more = document(r#"<cib epoch="epoch++" admin_epoch="admin_epoch++"/>"#);
    assert_eq!(modify(&mut cib, None, &more, false), Ok(()));
    let root = cib.root();
    assert_eq!(cib.attr(root, "epoch"), Some("5"));
    // Without an earlier value the sum is kept as text.
    assert_eq!(cib.attr(root, "admin_epoch"), Some("admin_epoch++"));
}
