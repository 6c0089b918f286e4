# shellcheck shell=bash
# Compares the recovery of guests during a long migration with the same recovery without it.
. testbed/system/lib/libvirt.sh

declare -A took_ms

# measure NAME GUEST COMMAND...: notes the time from a fault to the next boot of a guest.
measure() {
    local began
    began=$(date +%s%3N)
    "${@:3}"
    await has_booted_again "$2"
    took_ms[$1]=$(($(<"$shared/$2.booted") - began))
}

# suffer ROUND: n3 dies and returns, its libvirt restarts, and a guest crashes on n1.
suffer() {
    # The death of the leader would add an election.
    status_says 'n1 leads' || quietly lockstep cluster transfer n1
    measure "$1 host" db lose n3
    bring_back n3
    await says n3 '^active' systemctl is-active hypervisor
    on n3 systemctl kill --signal KILL --kill-whom main libvirtd
    await says n1 'fail-count-hypervisor#' cibadmin -Q
    measure "$1 guest" dns1 on n1 pkill -KILL -f 'guest=dns1,'
}

type_guide
arrange dns1 n1 app n1 dns2 n2 db n3
booted

say "faults without a migration"
suffer alone
booted db dns1
lockstep resource cleanup --wait
arrange db n3 dns1 n1 app n1 dns2 n2

say "the same faults during a migration from n1 to n2"
crawl app n2
began=$SECONDS
suffer migrating
is_migrating app || fail "the migration has ended early"
say "the migration has lasted for $((SECONDS - began)) s"
on n1 virsh -q migrate-setspeed app 1000
booted db dns1
runs_on app n2 || fail "app is on $(hosts_of app)"

for fault in host guest; do
    say "after the death of a $fault: ${took_ms[alone $fault]} ms alone, ${took_ms[migrating $fault]} ms during the migration"
done
for fault in host guest; do
    ((${took_ms[migrating $fault]} <= ${took_ms[alone $fault]} * 12 / 10 + 1000)) || fail "the migration has delayed a recovery"
done
