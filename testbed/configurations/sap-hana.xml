<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="board" class="stonith" type="fence_ipmilan"/>
      <clone id="topology-clone">
        <meta_attributes id="topology-clone-meta_attributes">
          <nvpair id="topology-clone-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
        <primitive id="topology" class="ocf" provider="suse" type="SAPHanaTopology">
          <operations>
            <op id="topology-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="hana-clone">
        <meta_attributes id="hana-clone-meta_attributes">
          <nvpair id="hana-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="hana-clone-meta_attributes-clone-max" name="clone-max" value="2"/>
          <nvpair id="hana-clone-meta_attributes-interleave" name="interleave" value="true"/>
          <nvpair id="hana-clone-meta_attributes-priority" name="priority" value="100"/>
        </meta_attributes>
        <primitive id="hana" class="ocf" provider="suse" type="SAPHanaController">
          <operations>
            <op id="hana-monitor-interval-10s" name="monitor" interval="10s"/>
            <op id="hana-monitor-interval-5s" name="monitor" interval="5s" role="Promoted"/>
            <op id="hana-monitor-interval-15s" name="monitor" interval="15s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="sap" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="sap-instance_attributes">
          <nvpair id="sap-instance_attributes-ip" name="ip" value="10.77.0.51"/>
        </instance_attributes>
        <operations>
          <op id="sap-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="order-topology-clone-hana-clone-optional" first="topology-clone" then="hana-clone" kind="Optional"/>
      <rsc_colocation id="colocation-sap-hana-clone-2000" rsc="sap" with-rsc="hana-clone" score="2000" with-rsc-role="Promoted"/>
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
