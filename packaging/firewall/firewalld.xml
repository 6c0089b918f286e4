<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Lockstep</short>
  <description>Connections between the machines of a Lockstep cluster.</description>
  <port protocol="tcp" port="4748"/>
</service>
