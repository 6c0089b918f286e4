//! Tests valid and invalid agent metadata.

use super::*;

const DUMMY: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Dummy" version="1.1">
 <version>1.1</version>
 <longdesc lang="en">A &lt;dummy&gt;.</longdesc>
 <parameters>
  <parameter name="state" unique="1" reloadable="1"><longdesc lang="en">Where.</longdesc>
   <content type="string" default="/run/Dummy" /></parameter>
  <!-- <parameter name="none"> -->
  <parameter name="ip" required="1" unique-group="address"><longdesc lang="en">Long.</longdesc>
   <shortdesc lang="en">An IPv4
     &amp;lt; address</shortdesc><content type="string"/></parameter>
  <parameter name="old"><deprecated><replaced-with name="ip"/></deprecated></parameter>
 </parameters>
 <actions>
  <action name="start" timeout="20s" />
  <action name="monitor" timeout="20s" interval="10s" depth="0" role="Promoted"/>
 </actions>
</resource-agent>"#;

#[test]
fn parameters_and_actions_are_read() {
    let metadata = Metadata::parse(DUMMY.as_bytes()).unwrap();
    assert_eq!((metadata.name.as_str(), metadata.version.as_str()), ("Dummy", "1.1"));
    let [state, ip, old] = metadata.parameters.as_slice() else { panic!("three parameters") };
    assert_eq!(state.default.as_deref(), Some("/run/Dummy"));
    assert!(state.unique && state.reloadable && !state.required);
    assert!(ip.required && ip.unique && ip.default.is_none());
    assert!(old.deprecated);
    assert!(metadata.has_action("monitor") && !metadata.has_action("promote"));
    assert_eq!(metadata.actions[1].role.as_deref(), Some("Promoted"));
    assert!(metadata.has_parameter("ip"));
    let descriptions = [state, ip, old].map(|parameter| parameter.description.as_str());
    assert_eq!(descriptions, ["Where.", "An IPv4 &lt; address", ""]);
}

#[test]
fn a_fence_agent_says_who_may_unfence_a_node() {
    let read = |on: &str| {
        let text = format!(
            "<resource-agent name='a'><actions>{on}<action name='off'/></actions></resource-agent>"
        );
        let metadata = Metadata::parse(text.as_bytes()).unwrap();
        assert!(!metadata.is_for_target_only("off"));
        (metadata.unfences(), metadata.is_for_target_only("on"))
    };
    assert_eq!(read(r#"<action name="on" on_target="1" automatic="1"/>"#), (true, true));
    assert_eq!(read(r#"<action name="on" on_target="True" automatic="yes"/>"#), (true, true));
    assert_eq!(read(r#"<action name="on" automatic="1"/>"#), (true, false));
    assert_eq!(read(r#"<action name="on" on_target="0" automatic="0"/>"#), (false, false));
}

#[test]
fn what_is_no_meta_data_is_refused() {
    let bomb = "<!DOCTYPE a [<!ENTITY b 'c'>]><resource-agent/>";
    let long = vec![b' '; MAX_BYTES + 1];
    for bytes in [b"".as_slice(), b"hello", b"<cib/>", bomb.as_bytes(), &long, b"<!DOCTYPE"] {
        assert!(Metadata::parse(bytes).is_err());
    }
}
