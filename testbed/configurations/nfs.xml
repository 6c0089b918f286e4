<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="9" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="board" class="stonith" type="fence_ipmilan"/>
      <clone id="mirror-clone">
        <meta_attributes id="mirror-clone-meta_attributes">
          <nvpair id="mirror-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="mirror-clone-meta_attributes-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="mirror" class="ocf" provider="linbit" type="drbd">
          <operations>
            <op id="mirror-monitor-interval-10s" name="monitor" interval="10s"/>
            <op id="mirror-monitor-interval-5s" name="monitor" interval="5s" role="Promoted"/>
            <op id="mirror-monitor-interval-15s" name="monitor" interval="15s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <group id="nfs">
        <primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem">
          <operations>
            <op id="disk-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
        <primitive id="server" class="ocf" provider="heartbeat" type="nfsserver">
          <operations>
            <op id="server-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
        <primitive id="export" class="ocf" provider="heartbeat" type="exportfs">
          <operations>
            <op id="export-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
          <operations>
            <op id="address-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_colocation id="colocation-nfs-mirror-clone-INFINITY" rsc="nfs" with-rsc="mirror-clone" score="INFINITY" with-rsc-role="Promoted"/>
      <rsc_order id="order-mirror-clone-nfs-mandatory" first="mirror-clone" then="nfs" kind="Mandatory" first-action="promote" then-action="start"/>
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
