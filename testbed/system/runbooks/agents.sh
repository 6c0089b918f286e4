# shellcheck shell=bash
# One failover with each of Debian's agents ping, ethmonitor, redis, pgsql and galera.
. testbed/system/lib/clients.sh

serve_power &
found_shop --platform hypervisor
cluster() { quietly on n1 lockstep "$@"; }
delete() { for name; do cluster resource delete --force "$name"; done; }
is_served_elsewhere() { site | grep -vx "$1"; }
# promoted MACHINE RESOURCE: the node of the promoted instance, as a machine knows it.
promoted() { on "$1" lockstep resource list | grep -oP "^ *$2 .*(?<!being )promoted on \Kn."; }
is_promoted_elsewhere() { promoted "$other" "$1" | grep -vx "$lost"; }

# lose_primary RESOURCE: sets $lost and $heir.
lose_primary() {
    lost=$(await promoted n1 "$1") other=n1
    [ "$lost" != n1 ] || other=n2
    cut_power "$lost"
    heir=$(await is_promoted_elsewhere "$1")
}

bring_back() {
    restore_power "$1"
    await says n1 "^$1 +online" lockstep node list
    await on n1 lockstep resource wait --quiet
}

# require ATTRIBUTE: the site only runs where it is positive.
require() {
    on n1 cibadmin --create --scope constraints --xml-text "<rsc_location id='needs-$1' rsc='web'>
        <rule id='$1-rule' score='-INFINITY'><expression id='$1-zero' attribute='$1' operation='eq' value='0'/></rule></rsc_location>"
}

try_network() {
    add_site systemd:nginx
    say "ping: the site leaves a machine that has lost its router"
    ip address add 10.77.0.8/24 dev switch
    cluster resource create router ocf:pacemaker:ping host_list=10.77.0.8 --clone --wait
    require pingd
    host=$(await site)
    ip_on "$host" route add blackhole 10.77.0.8
    await is_served_elsewhere "$host"
    ip_on "$host" route delete 10.77.0.8

    say "ethmonitor: the same for a cable"
    for machine in "${machines[@]}"; do
        ip_on "$machine" link add uplink up type veth peer socket
        ip_on "$machine" link set socket up
    done
    cluster resource create cable ocf:heartbeat:ethmonitor interface=uplink link_status_only=true repeat_count=1 --clone --wait
    require ethmonitor-uplink
    host=$(await site)
    ip_on "$host" link set socket down
    await is_served_elsewhere "$host"
    delete web router cable
}

try_redis() {
    say "redis: a replica takes over, and the old primary follows it"
    for machine in "${machines[@]}"; do
        on "$machine" sed -i 's/^bind .*/bind 0.0.0.0/; s/^protected-mode yes/protected-mode no/' /etc/redis/redis.conf
    done
    cluster resource create cache ocf:heartbeat:redis --promotable --wait
    on "$(await promoted n1 cache)" redis-cli set order 1
    for machine in "${machines[@]}"; do await says "$machine" ^1 redis-cli get order; done
    lose_primary cache
    says "$heir" ^2 redis-cli incr order || fail "the value is lost"
    bring_back "$lost"
    await says "$lost" ^2 redis-cli get order
    delete cache
}

try_pgsql() {
    say "pgsql: the synchronous replica takes over"
    local bin=/usr/lib/postgresql/15/bin data=/var/lib/postgresql/data
    on n1 runuser -u postgres -- sh -ec "$bin/initdb --auth trust $data; echo \"listen_addresses = '*'\" >>$data/postgresql.conf
        echo 'wal_keep_size = 64' >>$data/postgresql.conf
        printf 'host %s all 10.77.0.0/24 trust\n' all replication >>$data/pg_hba.conf" >/dev/null
    for machine in n2 n3; do cp -a "$work/n1/root$data" "$work/$machine/root$data"; done
    cluster resource create db ocf:heartbeat:pgsql pgctl=$bin/pg_ctl psql=$bin/psql pgdata=$data rep_mode=sync \
        'node_list=n1 n2 n3' master_ip=10.77.0.50 restore_command=false tmpdir=/var/lib/postgresql/tmp \
        --promotable --op monitor:Promoted.interval=3s
    cluster resource create db-address ocf:heartbeat:IPaddr2 ip=10.77.0.50 cidr_netmask=24
    cluster constraint colocation db-address db --promoted
    cluster constraint order db db-address --promoted
    await has_two_replicas
    await says n1 'STREAMING.SYNC' crm_mon -1 -A
    sql "$(primary)" 'create user clinic' && sql "$(primary)" 'create database clinic owner clinic'
    start_client sql 10.77.0.50
    lose_primary db
    stop_client || fail "a write was lost"
    bring_back "$lost"
    says n1 PGSQL.lock lockstep status || fail "the agent's advice for the old primary is missing: $(on n1 lockstep status)"
    delete db-address db
}

try_galera() {
    say "galera: the others accept writes, and the lost machine gets them"
    type_section docs/operate/databases.md "MariaDB with Galera"
    on n3 mysql -e 'create database shop; create table shop.orders (id int primary key); insert into shop.orders values (1)'
    cut_power n3
    await on n1 mysql -e 'insert into shop.orders values (2)'
    await says n1 '^n3 +OFFLINE  ' lockstep node list
    bring_back n3
    await says n3 '^3$' mysql -e 'select sum(id) from shop.orders'
}

for agent in network redis pgsql galera; do
    try_$agent
    cluster resource cleanup --wait
done
