# shellcheck shell=bash
# Gives machines new addresses and names, and removes one, with pcs: on three machines, then on two.

# all_are_well COUNT MACHINE...: whether each machine has that many nodes online, and reaches all controllers.
all_are_well() {
    local machine
    for machine in "${@:2}"; do
        [ "$(on "$machine" lockstep node list 2>/dev/null | grep -c ' online')" = "$1" ] || return
        has_votes "$machine" "$1" || return
        ! says "$machine" 'DOWN' lockstep cluster links || return
    done
    says "$2" '^db .*started' lockstep resource list
}
# renumber MACHINE FROM TO: changes its address, and what its name resolves to on all machines.
renumber() {
    local machine
    ip_on "$1" address delete "10.77.0.$2/24" dev host0
    ip_on "$1" address add "10.77.0.$3/24" dev host0
    for machine in "${machines[@]}"; do
        on "$machine" sed -i "s/^10\.77\.0\.$2 /10.77.0.$3 /" /etc/hosts
    done
}
# rename MACHINE NAME MEMBER...: renames a stopped machine, in corosync.conf of all members.
rename() {
    local machine
    for machine in "${@:3}"; do
        on "$machine" sed -i "s/name: $1$/name: $2/" /etc/corosync/corosync.conf
    done
    for machine in "${machines[@]}"; do on "$machine" sed -i "s/ $1$/ $1 $2/" /etc/hosts; done
    on "$1" hostname "$2"
    on n1 corosync-cfgtool -R
    on n1 crm_node -R "$1" --force
    on "$1" systemctl start corosync pacemaker
    await says n1 "^$2 .*online" lockstep node list
    ! says n1 "^$1 " lockstep node list || fail "$1 is still a node"
}

await_pcsd
serve_power &
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 n3 --start --wait=120
for board in 1 2 3; do
    on n1 lockstep fence create "board$board" fence_ipmilan "n$board" "ip=10.77.1.$board"
done
on n1 lockstep resource create db ocf:heartbeat:Dummy --wait
await all_are_well 3 n1 n2 n3

say "one machine gets a new address while the cluster runs"
on n1 pcs cluster stop n3
renumber n3 3 13
on n1 corosync-cfgtool -R
on n1 pcs cluster start n3
await all_are_well 3 n1 n2 n3

say "all machines get new addresses, and one of them gets the old one of another"
on n1 pcs cluster stop --all
renumber n1 1 21
renumber n2 2 1
renumber n3 13 23
on n1 pcs cluster start --all
await all_are_well 3 n1 n2 n3
says n2 'n3 +10\.77\.0\.23:' lockstep cluster members || fail "the log has the old address"

say "a machine is renamed"
on n1 pcs cluster stop n3
rename n3 web3 n1 n2 n3
await all_are_well 3 n1 n2 n3

say "it is removed, and its old files do not bring it back"
on n3 tar -C / -cf /root/node.tar etc/lockstep var/lib/lockstep/tls
on n1 pcs host auth web3 -u hacluster -p secret
on n1 pcs cluster node remove web3
await all_are_well 2 n1 n2
on n3 tar -C / -xf /root/node.tar
says n3 'was removed from the cluster' timeout 60 lockstep executor || fail "its executor was not refused"

say "both machines of the pair get new addresses"
on n1 pcs cluster stop --all
renumber n1 21 31
renumber n2 1 32
on n1 pcs cluster start --all
await all_are_well 2 n1 n2

say "one of the pair is renamed"
on n1 pcs cluster stop n2 --force
rename n2 web2 n1 n2
await all_are_well 2 n1 n2
[ ! -e "$work/fenced" ] || fail "a healthy machine was fenced: $(<"$work/fenced")"
