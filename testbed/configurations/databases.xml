<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="9" num_updates="0">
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
      <clone id="db-clone">
        <meta_attributes id="db-clone-meta_attributes">
          <nvpair id="db-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="db-clone-meta_attributes-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms">
          <operations>
            <op id="db-monitor-interval-10s" name="monitor" interval="10s"/>
            <op id="db-monitor-interval-5s" name="monitor" interval="5s" role="Promoted" on-fail="fence"/>
            <op id="db-monitor-interval-15s" name="monitor" interval="15s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="db-address" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="db-address-instance_attributes">
          <nvpair id="db-address-instance_attributes-ip" name="ip" value="10.77.0.50"/>
        </instance_attributes>
        <operations>
          <op id="db-address-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <clone id="shop-clone">
        <meta_attributes id="shop-clone-meta_attributes">
          <nvpair id="shop-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="shop-clone-meta_attributes-promoted-max" name="promoted-max" value="3"/>
        </meta_attributes>
        <primitive id="shop" class="ocf" provider="heartbeat" type="galera">
          <operations>
            <op id="shop-monitor-interval-10s" name="monitor" interval="10s"/>
            <op id="shop-monitor-interval-5s" name="monitor" interval="5s" role="Promoted"/>
            <op id="shop-monitor-interval-15s" name="monitor" interval="15s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="colocation-db-address-db-clone-INFINITY" rsc="db-address" with-rsc="db-clone" score="INFINITY" with-rsc-role="Promoted"/>
      <rsc_order id="order-db-clone-db-address-mandatory" first="db-clone" then="db-address" kind="Mandatory" first-action="promote" then-action="start"/>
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
