# shellcheck shell=bash
# The cluster depends on no address that it manages. n3 is a worker.

# from_floating MACHINE: its connections to controllers that leave from the floating address.
from_floating() { on "$1" ss -Htn src 10.77.0.100 dport = :4748; }
is_online() { says n1 "^$1 +online" lockstep node list; }

await_pcsd
serve_power &
for machine in "${machines[@]}"; do ip_on "$machine" route add default via 10.77.0.9; done
on n1 pcs host auth n1 n2 -u hacluster -p secret
quietly on n1 pcs cluster setup shop n1 n2 --start --wait=120
await says n1 ' epoch="2"' cibadmin --query --no-children
on n1 lockstep cluster token --worker | on n3 lockstep cluster join - --address 10.77.0.3
on n3 systemctl start lockstep-executor
await is_online n3
for board in 1 2 3; do on n1 lockstep fence create "board$board" fence_ipmilan "n$board" "ip=10.77.1.$board"; done
on n1 lockstep resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group gateway
on n1 lockstep resource create source ocf:heartbeat:IPsrcaddr ipaddress=10.77.0.100 cidr_netmask=24 --group gateway --wait

for host in n1 n3; do
    say "$host sends from the floating address, and makes new connections"
    quietly on n1 lockstep resource move gateway $host --wait
    says $host 'src 10.77.0.100' ip route get 10.77.0.2 || fail "the kernel does not prefer the floating address"
    on n2 systemctl stop lockstep
    on n2 systemctl start lockstep
    await is_online n2
    await says $host . ss -Htn state established dst 10.77.0.2:4748
    [ -z "$(from_floating $host)" ] || fail "$(from_floating $host)"
done

say "the worker's executor restarts beside that address"
on n3 systemctl restart lockstep-executor
await says n3 . ss -Htn state established dst 10.77.0.1:4748
[ -z "$(from_floating n3)" ] || fail "$(from_floating n3)"

say "no resource gets a controller's address, or one that has an owner, unless the operator insists"
says n1 'the cluster itself needs' pcs resource create own ocf:heartbeat:IPaddr2 ip=10.77.0.2 --disabled ||
    fail "a resource has got the address of n2"
on n1 pcs resource create disk ocf:heartbeat:Filesystem device=/dev/sdz directory=/srv/a fstype=xfs --disabled
twin=(pcs resource create twin ocf:heartbeat:Filesystem device=/dev/sdz directory=/srv/b fstype=xfs --disabled)
says n1 'would own the same thing' "${twin[@]}" || fail "a disk has got a second owner"
on n1 "${twin[@]}" --force
[ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
