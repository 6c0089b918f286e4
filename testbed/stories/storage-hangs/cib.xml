<cib>
  <configuration>
    <crm_config/>
    <nodes/>
    <resources>
      <primitive id="power" class="stonith" type="fence_story">
        <instance_attributes id="power-parameters">
          <nvpair id="power-parameters-device" name="device" value="power"/>
          <nvpair id="power-parameters-pcmk_host_list" name="pcmk_host_list" value="n1 n2 n3"/>
        </instance_attributes>
      </primitive>
      <primitive id="db" class="ocf" provider="story" type="Service">
        <operations>
          <op id="db-monitor" name="monitor" interval="2s" timeout="4s"/>
          <op id="db-stop" name="stop" interval="0" timeout="4s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="power-n3" rsc="power" node="n3" score="10"/>
      <rsc_location id="db-n1" rsc="db" node="n1" score="10"/>
      <rsc_location id="db-n2" rsc="db" node="n2" score="5"/>
    </constraints>
  </configuration>
</cib>
