# shellcheck shell=bash disable=SC2034
# Patroni with etcd, its default timers and synchronous replication. It has no address, so the client tries all machines.
units=(etcd patroni)
pgdata=/var/lib/postgresql/db
database_hosts=(10.77.0.{1,2,3})

configure_patroni() {
    local root address
    for machine in "${machines[@]}"; do
        root=$work/$machine/root address=10.77.0.${machine#n}
        cat >"$root/etc/default/etcd" <<END
ETCD_NAME=$machine
ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$address:2380
ETCD_ADVERTISE_CLIENT_URLS=http://$address:2379
ETCD_INITIAL_CLUSTER=n1=http://10.77.0.1:2380,n2=http://10.77.0.2:2380,n3=http://10.77.0.3:2380
END
        cat >"$root/etc/patroni/config.yml" <<END
scope: shop
name: $machine
restapi: {listen: "0.0.0.0:8008", connect_address: "$address:8008"}
etcd3: {hosts: "10.77.0.1:2379,10.77.0.2:2379,10.77.0.3:2379"}
watchdog: {mode: "off"}
bootstrap:
  dcs: {synchronous_mode: true, postgresql: {use_pg_rewind: true}}
  initdb: [data-checksums]
  pg_hba: ["host all,replication all 10.77.0.0/24 scram-sha-256"]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $address:5432
  data_dir: $pgdata
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres, password: secret}
    replication: {username: replicator, password: secret}
END
    done
}

set_up() {
    configure_patroni
    for machine in "${machines[@]}"; do on "$machine" systemctl start --no-block "${units[@]}"; done
    await is_ready
    add_clinic
}

add_clinic() {
    sql "$(primary)" "create user clinic password 'secret'"
    sql "$(primary)" "create database clinic owner clinic"
}

is_ready() { has_two_replicas && says n1 sync_standby curl --silent http://10.77.0.1:8008/cluster; }
interval() { echo 10; }
