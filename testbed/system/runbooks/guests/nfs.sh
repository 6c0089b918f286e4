# shellcheck shell=bash
# Types the guide for NFS on DRBD, and breaks that cluster while a client writes. Each scenario runs twice.
#   LOCKSTEP_DRBD_HANDLER=FILE    another crm-fence-peer.9.sh than Debian's, for the second round
. testbed/system/lib/clients.sh

machines=(n1 n2)
boot_machines
type_page docs/operate/nfs.md
slow_down

is_mirrored() { is_whole && says n1 'cs:Connected .*UpToDate/UpToDate' cat /proc/drbd && ! says n1 drbd-fence lockstep constraint list; }
is_guarded() { sleep 3 && says "$1" 'is not replicated' lockstep status; }

move() {
    on n1 lockstep resource move mirror "$idle" --promoted --wait
    on n1 lockstep resource clear mirror --wait
}

# lose MACHINE SURVIVOR: the files are served while it is still off.
lose() {
    cut_power "$1"
    await_client
    await is_guarded "$2"
}
# The fencing switches these on again.
server_loses_power() { switch_off "$server"; await_client; }
idle_machine_loses_power() { switch_off "$idle"; await_client; }

# The agent tries in vain to switch it on, so DRBD calls its handler long before the fencing has ended.
slow_fence_device() { lose "$idle" "$server"; boot "$idle"; }

replication_link_is_cut() {
    local before
    before=$(boot_id n1 && boot_id n2)
    isolate storage on
    await_client
    await is_guarded "$server"
    on "$server" lockstep status
    isolate storage off
    [ "$(boot_id n1 && boot_id n2)" = "$before" ] || fail "a machine was fenced"
}

cluster_link_is_cut() {
    local before
    before=$(boot_id n1)
    isolate switch on
    await is_guarded n1
    isolate switch off
    [ "$(boot_id n1)" = "$before" ] || fail "n1 was fenced in spite of its delay"
}

both_lose_power() {
    cut_power n1 n2
    boot n1 &
    boot n2
}

stale_machine_returns_first() {
    lose "$server" "$idle"
    cut_power "$idle"
    boot "$server"
    await says "$server" 'no more stops or demotions' journalctl --boot --unit lockstep
    on "$server" lockstep status || true
    ! says "$server" 'role\( Secondary -> Primary' dmesg || fail "stale data was promoted"
    boot "$idle"
}

for round in 1 2; do
    for scenario in slow_fence_device idle_machine_loses_power stale_machine_returns_first server_loses_power \
        cluster_link_is_cut replication_link_is_cut both_lose_power move; do
        await is_mirrored
        # Otherwise a machine that is lost three times in a row would be held out of the cluster.
        on n1 lockstep resource cleanup --wait
        if says n1 ro:Primary cat /proc/drbd; then server=n1 idle=n2; else server=n2 idle=n1; fi
        start_client nfs 10.77.0.100/srv/files/shared
        $scenario
        await is_mirrored
        stop_client >"$work/result" || fail "$scenario: $(<"$work/result")"
        say "round $round, ${scenario//_/ }, $server served: $(<"$work/result")"
    done
    for machine in "${machines[@]}"; do
        [ -z "${LOCKSTEP_DRBD_HANDLER:-}" ] || on "$machine" dd status=none conv=fsync of=/usr/lib/drbd/crm-fence-peer.9.sh <"$LOCKSTEP_DRBD_HANDLER"
    done
done
