//! The claim about any file, which the fuzzer and a seeded test try to break.

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::schema::{self, Version};
use lockstep_model::cluster::is_in_force;

use super::{Manifest, Unnamed, export, merge};

/// A cluster with a group, a promotable clone, a move, a standby and a promotion score.
pub(super) const CLUSTER: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
<configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"><instance_attributes id="a">
  <nvpair id="a1" name="standby" value="on"/><nvpair id="a2" name="master-db" value="1001"/>
</instance_attributes></node></nodes>
<resources>
  <group id="web">
    <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="p">
      <nvpair id="p1" name="ip" value="10.0.0.1"/><nvpair id="p2" name="nic" value="eth0"/></instance_attributes>
    </primitive>
    <primitive id="server" class="systemd" type="nginx">
      <meta_attributes id="s"><nvpair id="s1" name="is-managed" value="false"/></meta_attributes>
      <operations><op id="o" name="monitor" interval="30s" timeout="20s"/></operations>
    </primitive>
  </group>
  <clone id="db-clone"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
    <primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms"><instance_attributes id="d">
      <nvpair id="d1" name="password" value="hunter2"/></instance_attributes></primitive>
  </clone>
</resources>
<constraints>
  <rsc_order id="db-first" first="db-clone" then="web" kind="Mandatory"/>
  <rsc_location id="cli-prefer-web" rsc="web" node="n1" score="INFINITY"/>
</constraints></configuration><status/></cib>"#;

pub(super) fn cluster() -> Document {
    Document::parse(CLUSTER.as_bytes(), &Limits::default()).expect("it is XML")
}

/// A file is refused with a place in it, or it can be merged. If the result is valid, neither the same file nor an
/// export of the result changes that again. Returns whether it was valid.
pub fn holds_for(bytes: &[u8]) -> bool {
    let manifest = match Manifest::read(bytes) {
        Ok(manifest) => manifest,
        Err(mistake) => {
            assert!(mistake.place.line as usize <= bytes.len() + 1 && !mistake.text.is_empty());
            return false;
        }
    };
    let mut was_valid = false;
    for unnamed in [Unnamed::Keep, Unnamed::Prune] {
        let merged = merge(&cluster(), &manifest, unnamed).map(|merged| merged.cib);
        let Some(cib) = merged.ok().filter(|cib| schema::validate(cib, Version::LATEST).is_ok())
        else {
            continue;
        };
        was_valid = true;
        let exported =
            Manifest::read(export(&cib).to_toml().as_bytes()).expect("an export can be read");
        for (manifest, unnamed) in [(&manifest, unnamed), (&exported, Unnamed::Prune)] {
            let again = merge(&cib, manifest, unnamed).expect("it fits").cib;
            assert!(is_in_force(&cib, &again), "{}\nbecomes\n{}", cib.to_xml(), again.to_xml());
        }
    }
    was_valid
}
