<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="15" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-placement-strategy" name="placement-strategy" value="fit"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-cpu" name="cpu" value="8"/>
          <nvpair id="nodes-1-utilization-hv_memory" name="hv_memory" value="96"/>
        </utilization>
      </node>
      <node id="2" uname="n2">
        <utilization id="nodes-2-utilization">
          <nvpair id="nodes-2-utilization-cpu" name="cpu" value="8"/>
          <nvpair id="nodes-2-utilization-hv_memory" name="hv_memory" value="96"/>
        </utilization>
      </node>
      <node id="3" uname="n3">
        <utilization id="nodes-3-utilization">
          <nvpair id="nodes-3-utilization-cpu" name="cpu" value="8"/>
          <nvpair id="nodes-3-utilization-hv_memory" name="hv_memory" value="96"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="board" class="stonith" type="fence_ipmilan"/>
      <clone id="hypervisor-clone">
        <primitive id="hypervisor" class="systemd" type="hypervisor">
          <operations>
            <op id="hypervisor-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="db" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="db-instance_attributes">
          <nvpair id="db-instance_attributes-config" name="config" value="/srv/vm/db.xml"/>
        </instance_attributes>
        <operations>
          <op id="db-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
        <meta_attributes id="db-meta_attributes">
          <nvpair id="db-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
        </meta_attributes>
        <utilization id="db-utilization">
          <nvpair id="db-utilization-cpu" name="cpu" value="2"/>
          <nvpair id="db-utilization-hv_memory" name="hv_memory" value="48"/>
        </utilization>
      </primitive>
      <primitive id="app" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="app-instance_attributes">
          <nvpair id="app-instance_attributes-config" name="config" value="/srv/vm/app.xml"/>
        </instance_attributes>
        <operations>
          <op id="app-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
        <meta_attributes id="app-meta_attributes">
          <nvpair id="app-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
        </meta_attributes>
        <utilization id="app-utilization">
          <nvpair id="app-utilization-cpu" name="cpu" value="1"/>
          <nvpair id="app-utilization-hv_memory" name="hv_memory" value="32"/>
        </utilization>
      </primitive>
      <primitive id="dns1" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="dns1-instance_attributes">
          <nvpair id="dns1-instance_attributes-config" name="config" value="/srv/vm/dns1.xml"/>
        </instance_attributes>
        <operations>
          <op id="dns1-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
        <meta_attributes id="dns1-meta_attributes">
          <nvpair id="dns1-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
        </meta_attributes>
        <utilization id="dns1-utilization">
          <nvpair id="dns1-utilization-cpu" name="cpu" value="1"/>
          <nvpair id="dns1-utilization-hv_memory" name="hv_memory" value="16"/>
        </utilization>
      </primitive>
      <primitive id="dns2" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="dns2-instance_attributes">
          <nvpair id="dns2-instance_attributes-config" name="config" value="/srv/vm/dns2.xml"/>
        </instance_attributes>
        <operations>
          <op id="dns2-monitor-interval-10s" name="monitor" interval="10s"/>
        </operations>
        <meta_attributes id="dns2-meta_attributes">
          <nvpair id="dns2-meta_attributes-allow-migrate" name="allow-migrate" value="true"/>
        </meta_attributes>
        <utilization id="dns2-utilization">
          <nvpair id="dns2-utilization-cpu" name="cpu" value="1"/>
          <nvpair id="dns2-utilization-hv_memory" name="hv_memory" value="16"/>
        </utilization>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="colocation-db-hypervisor-clone-50" rsc="db" with-rsc="hypervisor-clone" score="50"/>
      <rsc_colocation id="colocation-app-hypervisor-clone-50" rsc="app" with-rsc="hypervisor-clone" score="50"/>
      <rsc_colocation id="colocation-dns1-hypervisor-clone-50" rsc="dns1" with-rsc="hypervisor-clone" score="50"/>
      <rsc_colocation id="colocation-dns2-hypervisor-clone-50" rsc="dns2" with-rsc="hypervisor-clone" score="50"/>
      <rsc_colocation id="colocation-dns2-dns1--INFINITY" rsc="dns2" with-rsc="dns1" score="-INFINITY"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-failure-timeout" name="failure-timeout" value="5min"/>
        <nvpair id="rsc-options-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
