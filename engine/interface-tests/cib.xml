<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-placement" name="placement-strategy" value="balanced"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <utilization id="n1-has">
          <nvpair id="n1-gb" name="memory" value="64"/>
        </utilization>
      </node>
      <node id="2" uname="n2">
        <utilization id="n2-has">
          <nvpair id="n2-gb" name="memory" value="16"/>
        </utilization>
      </node>
      <node id="3" uname="n3">
        <utilization id="n3-has">
          <nvpair id="n3-gb" name="memory" value="16"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_apc"/>
      <primitive id="db" class="ocf" provider="heartbeat" type="pgsql">
        <utilization id="db-needs">
          <nvpair id="db-gb" name="memory" value="32"/>
        </utilization>
        <operations>
          <op id="db-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="web" class="ocf" provider="heartbeat" type="nginx">
        <operations>
          <op id="web-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="db-first" first="db" then="web"/>
      <rsc_location id="web-home" rsc="web" node="n2" score="100"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="crm_simulate"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="crm_simulate"/>
    <node_state id="3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="crm_simulate"/>
  </status>
</cib>
