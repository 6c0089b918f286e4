<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="6" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <primitive id="board" class="stonith" type="fence_ipmilan"/>
      <group id="web">
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="address-instance_attributes">
            <nvpair id="address-instance_attributes-ip" name="ip" value="10.77.0.100"/>
          </instance_attributes>
          <operations>
            <op id="address-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" provider="heartbeat" type="nginx">
          <operations>
            <op id="server-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="far" class="ocf" provider="pacemaker" type="remote">
        <operations>
          <op id="far-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="vm-instance_attributes">
          <nvpair id="vm-instance_attributes-config" name="config" value="/srv/vm/vm.xml"/>
        </instance_attributes>
        <operations>
          <op id="vm-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
        <meta_attributes id="vm-meta_attributes">
          <nvpair id="vm-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
          <nvpair id="vm-meta_attributes-remote-node" name="remote-node" value="inside"/>
        </meta_attributes>
      </primitive>
      <bundle id="box">
        <podman image="localhost/shop" replicas="2" network="host"/>
        <network control-port="4749"/>
        <primitive id="app" class="ocf" provider="lockstep" type="Dummy"/>
      </bundle>
    </resources>
    <constraints>
      <rsc_location id="web-inside" rsc="web" node="inside" score="100"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-failure-timeout" name="failure-timeout" value="5min"/>
        <nvpair id="rsc-options-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
