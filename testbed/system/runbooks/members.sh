# shellcheck shell=bash
# Adds and removes machines and links with pcs.
for machine in "${machines[@]}"; do
    ip_on "$machine" address add "${machine/n/10.78.0.}/24" dev host0
done
await_pcsd
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret
say "one machine with two links, then two, then three"
on n1 pcs cluster setup shop n1 addr=10.77.0.1 addr=10.78.0.1 --start --wait=60
on n1 pcs property set stonith-enabled=false
on n1 pcs resource create db ocf:heartbeat:Dummy --wait=60
add() {
    on n1 pcs cluster node add "n$1" "addr=10.77.0.$1" "addr=10.78.0.$1" --start --wait=60
    await has_votes n1 "$1"
}
add 2
add 3
say "a new token is in force everywhere"
on n1 pcs cluster config update totem token=9000
await says n3 '= 9650$' corosync-cmapctl -g runtime.config.totem.token
say "n2 loses the address of its first link, and starts without it"
ip_on n2 address delete 10.77.0.2/24 dev host0
on n2 systemctl restart lockstep
await says n1 'status\s+= n13' corosync-cfgtool -sb
await says n1 'status\s+= n33' corosync-cfgtool -sb
await says n1 '^Link 0 is down' lockstep status
await has_votes n2 3
ip_on n2 address add 10.77.0.2/24 dev host0
say "machines are removed, and one of them returns"
on n1 pcs cluster node remove n3
await has_votes n1 2
on n1 pcs cluster node remove n2 --force
await has_votes n1 1
add 2
say "a machine that lost its data waits for the others, however often it is started"
on n2 sh -ec 'systemctl stop lockstep; rm -r /var/lib/lockstep'
ip_on n2 link set host0 down
for _ in 1 2; do
    on n2 systemctl restart lockstep
    await says n2 'no other member answers' journalctl "_PID=$(pid n2 lockstep)"
done
ip_on n2 link set host0 up
await has_votes n2 2
say "the cluster is destroyed; the machines of the next one start one after the other"
on n1 pcs cluster destroy --all
on n1 pcs cluster setup shop n1 n2 n3
on n3 pcs cluster start
await says n3 'Quorate: +No' corosync-quorumtool
on n2 pcs cluster start
await says n3 'Quorate: +Yes' corosync-quorumtool
on n1 pcs cluster start
await has_votes n1 3
says n1 'NO resources' pcs resource status || fail "the new cluster has resources of the old one"
