# shellcheck shell=bash
# What may happen to guests that are fenced through shared disks. Each scenario strikes $victim, which has the web site.
. testbed/system/lib/clients.sh

pill() { on "$other" lockstep node fence "$victim" --wait; }
kernel_panic() { on "$victim" systemd-run --quiet sh -c 'sleep 2; echo c >/proc/sysrq-trigger'; }
stopped_controller() { on "$victim" systemctl kill --kill-whom=main --signal STOP lockstep; }
orderly_reboot() { on "$victim" systemctl --no-block start reboot.target; }

cluster_stop() {
    local machine stops=() stop
    for machine in "${machines[@]}"; do
        on "$machine" systemctl stop lockstep &
        stops+=($!)
    done
    for stop in "${stops[@]}"; do wait "$stop"; done
    # Three times the timeout of the watchdogs.
    sleep 15
    for machine in "${machines[@]}"; do on "$machine" systemctl start lockstep; done
}

has_rebooted() { boot_id "$1" | grep -qvx "${booted[$1]}"; }
can_fence() { is_whole && says n1 'survives the loss' lockstep status; }
fencings() { on "$other" stonith_admin --history "$victim" --verbose | grep -c succ || true; }

add_named_site() {
    for machine in "${machines[@]}"; do on "$machine" sh -c 'hostname >/var/www/html/index.html; sync'; done
    quietly on n1 lockstep resource defaults resource-stickiness=1
    add_site systemd:nginx
    slow_down
}

# try SCENARIO VICTIM
try() {
    local victim=$2 other=n1 machine before
    local -A booted
    [ "$victim" != n1 ] || other=n2
    await can_fence
    quietly on n1 lockstep resource cleanup --wait
    if [ "$(await site)" != "$victim" ]; then
        quietly on n1 sh -ec "lockstep resource move web $victim --wait; lockstep resource clear web --wait"
    fi
    [ "$(await site)" = "$victim" ] || fail "the site is not on $victim"
    for machine in "${machines[@]}"; do booted[$machine]=$(boot_id "$machine"); done
    before=$(fencings)
    start_client http 10.77.0.100
    $1
    if [ "$1" != cluster_stop ]; then
        await has_rebooted "$victim"
        unset "booted[$victim]"
    fi
    await can_fence
    stop_client >"$work/result"
    for machine in "${!booted[@]}"; do ! has_rebooted "$machine" || fail "$1: $machine was reset"; done
    case $1-$(($(fencings) - before)) in
    cluster_stop-0 | orderly_reboot-0 | pill-1 | kernel_panic-1 | stopped_controller-1) ;;
    *) fail "$1: $victim was fenced $(($(fencings) - before)) times" ;;
    esac
    say "${#machines[@]} machines, ${1//_/ } on $victim: $(<"$work/result")"
}
