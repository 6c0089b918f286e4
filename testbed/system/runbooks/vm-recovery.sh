# shellcheck shell=bash
# Compares the recovery of guests during a long migration with the same recovery without it.
. testbed/system/lib/libvirt.sh

declare -A took_ms

# measure NAME GUEST COMMAND...: notes the time from a fault to the next boot of a guest.
measure() {
    local began took
    began=$(date +%s%3N)
    "${@:3}"
    await has_booted_again "$2"
    took=$(($(<"$shared/$2.booted") - began))
    say "$1: $took ms"
    took_ms[$1]+=$took$'\n'
}

# median NAME: of its three times.
median() { printf %s "${took_ms[$1]}" | sort -n | sed -n 2p; }

# suffer ROUND: n3 dies and returns, its libvirt restarts, and a guest crashes on n1.
suffer() {
    # The death of the leader would add an election.
    status_says 'n1 leads' || quietly lockstep cluster transfer n1
    measure "$1 host" db lose n3
    # `node wait` would wait for the migration, too.
    restore_power n3
    : >"$work/fenced"
    await says n3 '^active' systemctl is-active hypervisor
    on n3 systemctl kill --signal KILL --kill-whom main libvirtd
    await says n1 'fail-count-hypervisor#' cibadmin -Q
    measure "$1 guest" dns1 on n1 pkill -KILL -f 'guest=dns1,'
}

# restore: forgets the failures, and takes each guest to its first host.
restore() {
    quietly lockstep resource clear app --wait
    quietly lockstep resource cleanup --wait
    arrange db n3 dns1 n1 app n1 dns2 n2
}

type_guide
arrange dns1 n1 app n1 dns2 n2 db n3
booted

# The agent sleeps for a second if it asks libvirt just after a crash. So the median of three times counts.
for round in 1 2 3; do
    say "faults without a migration"
    suffer alone
    booted db dns1
    restore

    say "the same faults during a migration from n1 to n2"
    crawl app n2
    suffer migrating
    ((round < 3)) || patience=180 await status_says 'app is migrating from n1 to n2: it has run for [0-9]+ minutes'
    is_migrating app || fail "the migration has ended early"
    on n1 virsh -q migrate-setspeed app 1000
    booted db dns1
    runs_on app n2 || fail "app is on $(hosts_of app)"
    restore
done

for fault in host guest; do
    alone=$(median "alone $fault") migrating=$(median "migrating $fault")
    say "after the death of a $fault: $alone ms alone, $migrating ms during the migration"
    ((migrating <= alone * 12 / 10 + 1000)) || fail "the migration has delayed a recovery"
done
