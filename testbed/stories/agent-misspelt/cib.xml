<cib>
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <primitive id="db" class="ocf" provider="story" type="Service">
        <operations>
          <op id="db-monitor" name="monitor" interval="2s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="db-n1" rsc="db" node="n1" score="10"/>
    </constraints>
  </configuration>
</cib>
