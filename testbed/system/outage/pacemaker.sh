# shellcheck shell=bash
# Pacemaker with Corosync's default timers, and with the configuration that Lockstep's commands write into a file.
units=(corosync pacemaker)

configure() { quietly on n1 env CIB_file=/root/cib.xml lockstep "$@"; }
has_all_nodes() { says n1 'Online: \[ n1 n2 n3 \]' crm_mon -1; }

set_up() {
    [ "$service" != db ] || type_section docs/operate/databases.md "Set up replication"
    for machine in "${machines[@]}"; do
        cp "$LOCKSTEP_DEBIAN"/lib/systemd/system/{corosync,pacemaker}.service "$work/$machine/root/lib/systemd/system/"
        [ "$service" != db ] || on "$machine" mv /etc/systemd/system/{lockstep,pacemaker}.service.d
        {
            printf 'totem {\n version: 2\n cluster_name: shop\n transport: udpu\n}\n'
            printf 'system {\n move_to_root_cgroup: no\n}\nquorum {\n provider: corosync_votequorum\n}\nnodelist {\n'
            printf ' node {\n  nodeid: %s\n  name: n%s\n  ring0_addr: n%s\n }\n' 1 1 1 2 2 2 3 3 3
            printf '}\n'
        } >"$work/$machine/root/etc/corosync/corosync.conf"
        on "$machine" systemctl daemon-reload
        on "$machine" systemctl start "${units[@]}"
    done
    await has_all_nodes
    on n1 crm_attribute --type rsc_defaults --name resource-stickiness --update 1
    on n1 sh -c 'cibadmin --query >/root/cib.xml'
    for machine in "${machines[@]}"; do
        configure fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}"
    done
    if [ "$service" = db ]; then
        configure resource create db ocf:heartbeat:pgsqlms bindir=/usr/lib/postgresql/15/bin pgdata=/srv/db \
            --promotable --option notify=true --op monitor:Unpromoted.timeout=60s \
            --op monitor:Promoted.interval=5s --op monitor:Promoted.timeout=35s --op monitor:Promoted.on-fail=fence
        configure resource create db-address ocf:heartbeat:IPaddr2 ip=10.77.0.50 cidr_netmask=24
        configure constraint colocation db-address db --promoted
        configure constraint order db db-address --promoted
    else
        local agent=systemd:nginx
        [ "$service" = unit ] || agent=ocf:heartbeat:nginx
        configure resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group web
        configure resource create server $agent --group web
    fi
    configure option set load-threshold=0%
    configure resource create slow ocf:bench:slow --option target-role=Stopped
    on n1 cibadmin --replace --scope configuration --xml-file /root/cib.xml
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
