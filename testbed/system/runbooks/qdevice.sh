# shellcheck shell=bash
# Adds, replaces and removes the quorum device of a pair with pcs.
await_pcsd
on n1 pcs host auth n1 n2 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 --start --wait=60
type_page docs/pacemaker/qdevice.md
await has_votes n1 3
await says n1 'State:\s+Connected' pcs quorum device status
await says n3 'Cluster "shop"' pcs qdevice status net shop
say "the witness loses its data, and is replaced"
on n3 sh -ec 'systemctl stop corosync-qnetd; rm -r /var/lib/lockstep-qnetd/*; systemctl start corosync-qnetd'
await says n1 '4 +Qdevice .* voter +connected' lockstep cluster members
say "n2 is cut off: n1 can change the configuration without it"
ip_on n2 link set host0 down
await on n1 lockstep option set fencing-timeout=90s
ip_on n2 link set host0 up
await has_votes n1 3
say "the device is removed, and forgets the cluster's keys"
on n1 pcs quorum device remove
await has_votes n1 2
await on n3 test ! -e /var/lib/lockstep-qnetd/4751
