#!/bin/sh
# Runs Corosync and Pacemaker on a host, with a stand-in for the agent Dummy.
#
#   pacemaker.sh NODE
set -e
mkdir -p /etc/corosync /var/lib/corosync /usr/lib/ocf/resource.d/pacemaker
cp /testbed/corosync.conf /etc/corosync/
install -o hacluster -g haclient -m 600 /testbed/cib.xml /var/lib/pacemaker/cib/cib.xml
cat > /usr/lib/ocf/resource.d/pacemaker/Dummy <<AGENT
#!/bin/sh
LOCKSTEP_NODE=$1 LOCKSTEP_WITNESS=/testbed/calls exec /testbed/bin/lockstep agent StandIn "\$1"
AGENT
chmod +x /usr/lib/ocf/resource.d/pacemaker/Dummy
corosync
exec pacemakerd
