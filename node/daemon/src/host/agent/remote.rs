//! The meta-data of `ocf:pacemaker:remote`. There is no such program: its resources are connections to remote
//! nodes, which controllers make.

use lockstep_model::orders::AgentName;

/// Whether an agent is the one for connections to remote nodes.
#[must_use]
pub fn is(agent: &AgentName) -> bool {
    (agent.provider.as_deref(), agent.kind.as_str()) == (Some("pacemaker"), "remote")
}

/// What it would print.
pub const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="remote" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">A connection to a remote node: a machine that runs resources, but no controller.</longdesc>
  <shortdesc lang="en">Remote node</shortdesc>
  <parameters>
    <parameter name="server" unique="1">
      <longdesc lang="en">Not needed here: the machine's worker connects to the controllers, and is known by the name of the resource</longdesc>
      <shortdesc lang="en">Name or address</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="port">
      <longdesc lang="en">Not needed here, either</longdesc>
      <shortdesc lang="en">Port</shortdesc>
      <content type="string" default="3121"/>
    </parameter>
    <parameter name="reconnect_interval" unique="0">
      <longdesc lang="en">How long to wait after a connection was lost before the next try</longdesc>
      <shortdesc lang="en">Time between tries</shortdesc>
      <content type="string" default="0"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="60s"/>
    <action name="reload" timeout="60s"/>
    <action name="monitor" timeout="30s" interval="60s"/>
    <action name="migrate_to" timeout="60s"/>
    <action name="migrate_from" timeout="60s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
"#;
