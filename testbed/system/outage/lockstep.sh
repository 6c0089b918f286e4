# shellcheck shell=bash disable=SC2034
# Lockstep as its guides set it up, with the timers for virtual machines.
units=(lockstep)
pgdata=/srv/db

set_up() {
    for machine in "${machines[@]}"; do
        echo LOCKSTEP_LOG=info,lockstep_node::host=debug >"$work/$machine/root/etc/default/lockstep"
    done
    found_shop --platform hypervisor
    case $service in
    db) add_database ;;
    unit) add_site systemd:nginx ;;
    agent) add_site ocf:heartbeat:nginx ;;
    esac
    [ "$service-$is_grey" != unit-true ] || watch_site
    quietly on n1 lockstep option set load-threshold=0%
    quietly on n1 lockstep resource create slow ocf:bench:slow --option target-role=Stopped
}

# As the guide has it, but at keepalived's interval.
watch_site() {
    quietly on n1 lockstep resource update server --option lockstep-health-check=http://localhost/ \
        --option lockstep-kill=true --option lockstep-health-interval=1s --option lockstep-health-timeout=1s
    ln -sf lockstep "$work/n1/root/usr/bin/cibadmin"
    rm "$work/n1/root/usr/sbin/cibadmin"
    type_section docs/operate/half-broken.md "Follow the gateway"
}

leader() { on n1 lockstep status --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["controller"]["leader_node"] or "")'; }
diagnosis() { on "$1" timeout 4 lockstep status; }

start_slow() { on "$1" sh -ec "lockstep resource clear slow; lockstep resource move slow $1; lockstep resource enable slow --wait"; }
stop_slow() { on "$1" lockstep resource disable slow; }
await_idle() { on "$1" lockstep resource wait --quiet || true; }

is_ready() {
    local machine
    # A machine that has lost packets is in standby, also when it returns from a fencing.
    for machine in "${machines[@]}"; do ! $is_grey || on n1 lockstep node online "$machine" >/dev/null 2>&1 || return; done
    { [ "$service" != db ] || has_two_replicas; } && says n1 'survives the loss' lockstep status &&
        [ "$(on n1 lockstep node list | grep -c online)" = 3 ] && on n1 lockstep resource wait --quiet
}

# Without it, a machine that is fenced three times in a row would be held out of the cluster.
tidy_up() {
    for machine in "${machines[@]}"; do await on n1 lockstep resource cleanup --node "$machine" --wait >/dev/null 2>&1; done
}

interval() { case $1-$service in power-*) echo 1 ;; killed-unit) echo 60 ;; *-db) echo 5 ;; *) echo 10 ;; esac }

keep_logs() {
    for machine in "${machines[@]}"; do
        cat "$work/$machine/root/var/lib/lockstep/executor.log" >"$results/$machine.log"
        journalctl --directory "$work/$machine/root/var/log/journal" --output cat >>"$results/$machine.log"
    done
}
