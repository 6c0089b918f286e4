use lockstep_engine::parse::Limits;

use super::*;
use crate::edit::resource;

#[test]
fn a_parameter_is_changed_where_it_stands_and_an_id_is_used_once() {
    let text = r#"<cib><configuration><resources><primitive id="web"><instance_attributes id="web-instance_attributes-x">
        <rule id="r"/><nvpair id="a" name="port" value="80"/></instance_attributes></primitive></resources>
        <constraints><rsc_order id="web-instance_attributes"/></constraints></configuration></cib>"#;
    let mut cib = Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML");
    let web = resource(&cib, "web").expect("it is there");
    let pairs = Pairs::parameters(web);
    pairs.set(&mut cib, "port", "8080");
    pairs.set(&mut cib, "a b", "1");
    assert_eq!(Pairs::parameters(web).names(&cib), ["port", "a b"]);
    assert_eq!(Pairs::parameters(web).get(&cib, "port"), Some("8080"));
    let text = cib.to_xml();
    assert!(text.contains(r#"id="web-instance_attributes-1-a.b""#), "{text}");
    assert!(Pairs::parameters(web).remove(&mut cib, "a b"));
    assert!(!Pairs::parameters(web).remove(&mut cib, "a b"));
    assert!(!cib.to_xml().contains("web-instance_attributes-1"));
}
