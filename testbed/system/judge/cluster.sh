# shellcheck shell=bash
# The cluster of a story. Both managers get the same corosync.conf and the same CIB.
. testbed/system/lib/site.sh
. testbed/system/lib/corosync.sh

units=(lockstep)
[ "$manager" != pacemaker ] || units=(corosync pacemaker)

prepare() {
    furnish_site "$@"
    install "$here/machine/writer" "$2/usr/local/bin/"
    install -D "$here/machine/store" "$2/usr/lib/ocf/resource.d/judge/store"
    install -m 644 "$here/machine/app.service" "$2/etc/systemd/system/"
    systemctl --quiet --root "$2" mask pcsd pcsd-ruby ssh
}

# use_lockstep MACHINE: as the package lockstep-tools does.
use_lockstep() {
    # shellcheck disable=SC2016
    quietly on "$1" sh -ec 'for tool in $(lockstep tools list); do rm -f /usr/sbin/$tool /usr/lib/pacemaker/$tool; done
        lockstep tools install'
    install -D -m 644 packaging/lockstep-names.conf "$work/$1/root/lib/systemd/system/lockstep.service.d/names.conf"
    on "$1" systemctl daemon-reload
}

# skip_first_election MACHINE: spares a new Pacemaker 20 s of waiting. The story has the default again.
skip_first_election() {
    on "$1" install -m 600 -o hacluster /dev/stdin /var/lib/pacemaker/cib/cib.xml <<'END'
<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
<cluster_property_set id="cib-bootstrap-options"><nvpair id="wait" name="dc-deadtime" value="3s"/></cluster_property_set>
</crm_config><nodes/><resources/><constraints/></configuration><status/></cib>
END
}

configure_services() {
    local machine delay
    configure resource defaults resource-stickiness=1 migration-threshold=3 failure-timeout=5min
    # Containers see the load of their host.
    configure option set load-threshold=0%
    for machine in "${machines[@]}"; do
        delay=()
        [ "$machine-${#machines[@]}" != n1-2 ] || delay=(pcmk_delay_base=5s)
        configure fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}" \
            disable_timeout=false "${delay[@]}"
    done
    configure_database
    configure resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group web
    configure resource create server ocf:heartbeat:nginx status10url=http://localhost/ --group web \
        --option lockstep-health-check=http://localhost/ --option lockstep-kill=true
    configure resource create store ocf:judge:store
    configure resource create app systemd:app --op monitor.interval=5s
    configure constraint colocation app store
    configure constraint order store app
    configure constraint location web "${machines[-1]}" --score 1
    configure constraint location store n2 --score 1
}

# set_up COUNT: of machines, three or two.
set_up() {
    local machine
    mount -t tmpfs tmpfs "$work"
    ssh-keygen -q -t ed25519 -N '' -f "$work/id_ed25519"
    boot_machines
    # A manager that panics must not reach the kernel, which the machines share with their host.
    on n1 test ! -w /proc/sysrq-trigger -a ! -e /dev/watchdog
    type_section docs/operate/databases.md "Set up replication"
    [ "$1" = 3 ] || switch_off n3
    machines=("${machines[@]:0:$1}")
    write_corosync_conf knet
    for machine in "${machines[@]}"; do
        "use_$manager" "$machine"
        [ "$manager" = lockstep ] || skip_first_election "$machine"
    done
    for machine in "${machines[@]}"; do start_manager "$machine"; done
    await has_all_nodes
    [ "$manager" = lockstep ] || quietly on n1 crm_attribute --name dc-deadtime --delete
    begin_configuration
    configure_services
    apply_configuration
}

keep_logs() {
    local machine root
    for machine in "${machines[@]}"; do
        root=$work/$machine/root
        journalctl --directory "$root/var/log/journal" --output short-precise --no-hostname >"$1/$machine.journal" || true
        cp "$root/var/lib/lockstep/executor.log" "$1/$machine.executor" 2>/dev/null || true
    done
}

# A machine gets its address after systemd has begun, so its manager cannot start by itself.
start_manager() { on "$1" systemctl start --no-block "${units[@]}"; }

# machines.py calls the remaining functions, each in a process of its own.

power_on() {
    ip link delete "vb-$1" 2>/dev/null || true
    boot "$1"
    start_manager "$1"
}

power_off() {
    cut_power "$1" 2>/dev/null || true
    set_frozen "$1" 0
}

suspend_machine() {
    ip link set "vb-$1" nomaster
    set_frozen "$1" 1
}

resume_machine() {
    set_frozen "$1" 0
    ip link set "vb-$1" master switch
}

set_frozen() {
    local groups
    mapfile -t groups < <(own_groups)
    echo "$2" >"${groups[0]}/$LOCKSTEP_GROUP/$1/cgroup.freeze"
}
