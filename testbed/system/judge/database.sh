# shellcheck shell=bash
# The cluster of a story of the database: PostgreSQL alone, on a small disk of its own. n1 begins as the primary.
. testbed/system/judge/cluster.sh
. testbed/system/lib/clients.sh
if [ "$manager" = patroni ]; then
    . testbed/system/outage/patroni.sh
    pgdata=/srv/db
fi

prepare() {
    furnish_site "$@"
    systemctl --quiet --root "$2" mask pcsd pcsd-ruby
    mkdir "$2/srv/db"
    mount -t tmpfs -o size=300M,mode=700 tmpfs "$2/srv/db"
    chroot "$2" chown postgres: /srv/db
}

set_up() {
    mount -t tmpfs tmpfs "$work"
    ssh-keygen -q -t ed25519 -N '' -f "$work/id_ed25519"
    boot_machines
    on n1 test ! -w /proc/sysrq-trigger -a ! -e /dev/watchdog
    "set_up_$manager"
}

set_up_lockstep() {
    local machine
    for machine in "${machines[@]}"; do use_lockstep "$machine"; done
    found_shop --platform hypervisor
    # Containers see the load of their host.
    quietly on n1 lockstep option set load-threshold=0%
    for machine in "${machines[@]}"; do on "$machine" systemctl --quiet disable lockstep; done
    add_database
}

# As in Lockstep's guide, commits wait while no replica confirms them.
set_up_patroni() {
    local machine
    configure_patroni
    for machine in "${machines[@]}"; do
        sed -i 's/synchronous_mode: true/&, synchronous_mode_strict: true/; s/use_pg_rewind: true/&, parameters: {wal_keep_size: 1GB}/' \
            "$work/$machine/root/etc/patroni/config.yml"
        on "$machine" systemctl start --no-block etcd
    done
    start_manager n1
    await says n1 '"leader", "state": "running"' curl --silent http://localhost:8008/cluster
    start_manager n2
    start_manager n3
    await is_ready
    add_clinic
}
