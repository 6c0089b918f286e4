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
          <op id="db-monitor" name="monitor" interval="0" timeout="4s"/>
          <op id="db-start" name="start" interval="0" timeout="4s"/>
          <op id="db-stop" name="stop" interval="0" timeout="4s" on-fail="ignore"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="db-n1" rsc="db" node="n1" score="10"/>
      <rsc_location id="db-n2" rsc="db" node="n2" score="5"/>
    </constraints>
  </configuration>
</cib>
