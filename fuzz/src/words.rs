//! A small configuration, and values of requests and arguments that mean something in it.

use arbitrary::Arbitrary;

use crate::pick;

/// The value of a parameter that only root may see.
pub const SECRET: &str = "Zq81-never-shown";

/// The user `eve` and the remote node `far` may read all of it but [`SECRET`], and write nothing. Its agents do not exist.
pub const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1">
<configuration>
  <crm_config><cluster_property_set id="options">
    <nvpair id="acl" name="enable-acl" value="true"/><nvpair id="fencing" name="fencing-enabled" value="false"/>
  </cluster_property_set></crm_config>
  <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
  <resources>
    <group id="shop">
      <primitive id="db" class="ocf" provider="fuzz" type="None">
        <instance_attributes id="db-i"><nvpair id="secret" name="password" value="Zq81-never-shown"/></instance_attributes>
        <operations><op id="db-m" name="monitor" interval="10s"/></operations>
      </primitive>
      <primitive id="web" class="ocf" provider="fuzz" type="None"/>
    </group>
    <clone id="copies"><meta_attributes id="copies-m"><nvpair id="copies-p" name="promotable" value="true"/></meta_attributes>
      <primitive id="copy" class="ocf" provider="fuzz" type="None"/></clone>
    <primitive id="far" class="ocf" provider="pacemaker" type="remote"/>
  </resources>
  <constraints>
    <rsc_location id="place" rsc="shop"><rule id="rule" score="5">
      <date_expression id="date" operation="gt" start="2020-01-01"/></rule></rsc_location>
    <rsc_ticket id="tie" rsc="copies" ticket="site"/>
  </constraints>
  <acls>
    <acl_target id="eve"><role id="reader"/></acl_target><acl_target id="node" name="far"><role id="reader"/></acl_target>
    <acl_role id="reader">
      <acl_permission id="all" kind="read" xpath="/cib"/><acl_permission id="hide" kind="deny" reference="secret"/>
    </acl_role>
  </acls>
</configuration>
<status>
  <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member"/>
  <node_state id="2" uname="b" in_ccm="true" crmd="online" join="member" expected="member"/>
</status></cib>"#;

/// Separated by spaces; `~` stands for a space in a word.
const KNOWN: &str = "a b far db web shop copies copy copy:0 place rule site secret db-i options password standby \
    target-role Stopped enable-acl true false on off 0 1 -1 0.1 0.2 10s 99999999999 INFINITY -INFINITY reboot forever \
    grant revoke attribute monitor start resources constraints status nodes primitive xml text html PT1H 2030-01-31 \
    //nvpair /cib a=b a,b db_monitor_10000@a=7 db_start_0@a=1 <primitive~id='web'/> <nvpair~id='secret'~value='1'/>";

/// A name or a value.
#[derive(Clone, Debug, Arbitrary)]
pub enum Word {
    Known(u8),
    Pair(u8, u8),
    Any(String),
}

impl Word {
    /// Its text, of a limited length.
    #[must_use]
    pub fn text(&self) -> String {
        let known: Vec<&str> = KNOWN.split(' ').collect();
        let known = |at: &u8| pick(&known, *at).replace('~', " ");
        match self {
            Self::Known(at) => known(at),
            Self::Pair(name, value) => format!("{}={}", known(name), known(value)),
            Self::Any(text) => text.chars().take(200).collect(),
        }
    }
}
