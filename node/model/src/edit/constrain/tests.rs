use lockstep_engine::parse::Limits;

use super::*;

#[test]
fn each_constraint_is_made_once_told_in_words_and_removed() {
    let text = r#"<cib><configuration><constraints/></configuration></cib>"#;
    let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
    for _ in 0..2 {
        assert_eq!(locate(&mut cib, "web", "n1", "10"), "location-web-n1-10");
        assert_eq!(
            colocate(&mut cib, "web", "db", false, "INFINITY"),
            "colocation-web-db-INFINITY"
        );
        assert_eq!(order(&mut cib, "db", "web", false, "Optional"), "order-db-web-optional");
    }
    let told: Vec<String> = all(&cib).map(|e| describe(&cib, e)).collect();
    assert_eq!(told, ["web on n1: 10", "web with db: INFINITY", "db before web: Optional"]);
    assert!(remove(&mut cib, "order-db-web-optional"));
    assert!(!remove(&mut cib, "order-db-web-optional"));
    assert_eq!(all(&cib).count(), 2);
}

#[test]
fn an_address_is_where_a_database_is_promoted() {
    let text = r#"<cib><configuration><constraints/></configuration></cib>"#;
    let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
    colocate(&mut cib, "vip", "db-clone", true, "INFINITY");
    order(&mut cib, "db-clone", "vip", true, "Mandatory");
    let told: Vec<String> = all(&cib).map(|e| describe(&cib, e)).collect();
    assert_eq!(
        told,
        ["vip with promoted db-clone: INFINITY", "promoted db-clone before vip: Mandatory"]
    );
}

#[test]
fn a_new_score_replaces_the_old_one() {
    let text = r#"<cib><configuration><constraints><rsc_location id="mine" rsc="web" node="n1" score="7"/>
        <rsc_location id="rule" rsc="web"><rule id="r" score="1"/></rsc_location>
        <rsc_location id="role" rsc="web" node="n1" role="Promoted" score="1"/></constraints></configuration></cib>"#;
    let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
    locate(&mut cib, "web", "n1", "10");
    locate(&mut cib, "web", "n2", "10");
    locate(&mut cib, "web", "n1", "20");
    order(&mut cib, "db", "web", false, "Mandatory");
    order(&mut cib, "db", "web", false, "Optional");
    let ids: Vec<_> = all(&cib).filter_map(|e| cib.id(e)).collect();
    assert_eq!(
        ids,
        ["rule", "role", "location-web-n2-10", "location-web-n1-20", "order-db-web-optional"]
    );
}
