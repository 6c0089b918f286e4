<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-fencing" name="fencing-enabled" value="true"/>
        <nvpair id="options-quorum" name="no-quorum-policy" value="stop"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lockstep">
        <instance_attributes id="power-params">
          <nvpair id="power-folder" name="folder" value="@FOLDER@"/>
        </instance_attributes>
        <operations>
          <op id="power-monitor" name="monitor" interval="60s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="disk" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="disk-params">
          <nvpair id="disk-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="disk-start" name="start" interval="0" timeout="20s"/>
          <op id="disk-stop" name="stop" interval="0" timeout="20s"/>
          <op id="disk-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="database" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="database-params">
          <nvpair id="database-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="database-start" name="start" interval="0" timeout="20s"/>
          <op id="database-stop" name="stop" interval="0" timeout="20s"/>
          <op id="database-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="address" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="address-params">
          <nvpair id="address-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="address-start" name="start" interval="0" timeout="20s"/>
          <op id="address-stop" name="stop" interval="0" timeout="20s"/>
          <op id="address-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="backend" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="backend-params">
          <nvpair id="backend-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="backend-start" name="start" interval="0" timeout="20s"/>
          <op id="backend-stop" name="stop" interval="0" timeout="20s"/>
          <op id="backend-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="frontend" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="frontend-params">
          <nvpair id="frontend-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="frontend-start" name="start" interval="0" timeout="20s"/>
          <op id="frontend-stop" name="stop" interval="0" timeout="20s"/>
          <op id="frontend-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="web-params">
          <nvpair id="web-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="web-start" name="start" interval="0" timeout="20s"/>
          <op id="web-stop" name="stop" interval="0" timeout="20s"/>
          <op id="web-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="metrics" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="metrics-params">
          <nvpair id="metrics-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="metrics-start" name="start" interval="0" timeout="20s"/>
          <op id="metrics-stop" name="stop" interval="0" timeout="20s"/>
          <op id="metrics-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="logs" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="logs-params">
          <nvpair id="logs-op_sleep" name="op_sleep" value="0.25"/>
        </instance_attributes>
        <operations>
          <op id="logs-start" name="start" interval="0" timeout="20s"/>
          <op id="logs-stop" name="stop" interval="0" timeout="20s"/>
          <op id="logs-monitor" name="monitor" interval="2s" timeout="20s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="database-with-disk" rsc="database" with-rsc="disk" score="INFINITY"/>
      <rsc_colocation id="address-with-database" rsc="address" with-rsc="database" score="INFINITY"/>
      <rsc_colocation id="backend-with-address" rsc="backend" with-rsc="address" score="INFINITY"/>
      <rsc_colocation id="web-not-with-database" rsc="web" with-rsc="database" score="-INFINITY"/>
      <rsc_order id="disk-then-database" first="disk" then="database" kind="Mandatory"/>
      <rsc_order id="database-then-address" first="database" then="address" kind="Mandatory"/>
      <rsc_order id="address-then-backend" first="address" then="backend" kind="Mandatory"/>
      <rsc_order id="backend-then-frontend" first="backend" then="frontend" kind="Mandatory"/>
      <rsc_order id="frontend-then-web" first="frontend" then="web" kind="Optional"/>
      <rsc_location id="disk-prefers-n1" rsc="disk" node="n1" score="100"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-stickiness" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
