# shellcheck shell=bash
# Pacemaker with Corosync's default timers, and with the configuration that Lockstep's commands write into a file.
. testbed/system/lib/corosync.sh
units=(corosync pacemaker)

set_up() {
    [ "$service" != db ] || type_section docs/operate/databases.md "Set up replication"
    write_corosync_conf udpu
    for machine in "${machines[@]}"; do
        use_pacemaker "$machine"
        on "$machine" systemctl start "${units[@]}"
    done
    await has_all_nodes
    on n1 crm_attribute --type rsc_defaults --name resource-stickiness --update 1
    begin_configuration
    for machine in "${machines[@]}"; do
        configure fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}"
    done
    if [ "$service" = db ]; then
        configure_database
    else
        local agent=systemd:nginx
        [ "$service" = unit ] || agent=ocf:heartbeat:nginx
        configure resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group web
        configure resource create server $agent --group web
    fi
    configure option set load-threshold=0%
    configure resource create slow ocf:bench:slow --option target-role=Stopped
    apply_configuration
}

set_slow_role() { on "$1" crm_resource --resource slow --meta --set-parameter target-role --parameter-value "$2"; }
start_slow() { on "$1" crm_resource --resource slow --move --node "$1" && set_slow_role "$1" Started && await_idle "$1"; }
stop_slow() { set_slow_role "$1" Stopped; }
await_idle() { on "$1" crm_resource --wait; }

has_scores() { [ "$(on n1 cibadmin --query | grep -c 'name="master-db" value="[1-9]')" = 3 ]; }
is_ready() {
    sleep 1
    has_all_nodes && { [ "$service" != db ] || { has_two_replicas && has_scores; }; } && on n1 crm_resource --wait
}
interval() { case $1-$service in power-*) echo 1 ;; killed-unit) echo 60 ;; *-db) echo 5 ;; *) echo 10 ;; esac }
