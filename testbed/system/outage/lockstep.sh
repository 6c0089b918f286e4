# shellcheck shell=bash
# Lockstep as its guides set it up, with the timers for virtual machines.
units=(lockstep)

set_up() {
    for machine in "${machines[@]}"; do
        echo LOCKSTEP_LOG=info,lockstep_node::host=debug >"$work/$machine/root/etc/default/lockstep"
    done
    found_shop --platform hypervisor
    if [ "$service" = db ]; then
        type_section docs/operate/databases.md "Set up replication"
        type_section docs/operate/databases.md "Hand it to the cluster"
        return
    fi
    local agent=systemd:nginx
    [ "$service" = unit ] || agent=ocf:heartbeat:nginx
    quietly on n1 lockstep resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group web
    quietly on n1 lockstep resource create server $agent --group web --wait
}

is_ready() {
    { [ "$service" != db ] || has_two_replicas; } && says n1 'survives the loss' lockstep status &&
        [ "$(on n1 lockstep node list | grep -c online)" = 3 ] && on n1 lockstep resource wait --quiet
}

# Without it, a machine that loses its power three times in a row would be held out of the cluster.
tidy_up() { await on n1 lockstep resource cleanup --wait >/dev/null 2>&1; }

interval() { case $1-$service in power-*) echo 1 ;; killed-unit) echo 60 ;; killed-db) echo 15 ;; *) echo 10 ;; esac }

keep_logs() {
    for machine in "${machines[@]}"; do
        cat "$work/$machine/root/var/lib/lockstep/executor.log" >"$results/$machine.log"
        journalctl --directory "$work/$machine/root/var/log/journal" --output cat >>"$results/$machine.log"
    done
}
