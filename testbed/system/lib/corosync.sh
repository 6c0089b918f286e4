# shellcheck shell=bash
# Sourced after site.sh, where the machines have Debian's Pacemaker: sets up a cluster that Pacemaker or Lockstep can run.

# write_corosync_conf TRANSPORT: for all machines, with Corosync's default timers.
write_corosync_conf() {
    local machine
    {
        printf 'totem {\n version: 2\n cluster_name: shop\n transport: %s\n}\n' "$1"
        printf 'system {\n move_to_root_cgroup: no\n allow_knet_handle_fallback: yes\n}\nlogging {\n to_syslog: yes\n}\n'
        printf 'quorum {\n provider: corosync_votequorum\n two_node: %s\n}\nnodelist {\n' $((${#machines[@]} == 2))
        for machine in "${machines[@]}"; do
            printf ' node {\n  nodeid: %s\n  name: %s\n  ring0_addr: %s\n }\n' "${machine#n}" "$machine" "$machine"
        done
        printf '}\n'
    } >"$work/corosync.conf"
    head -c 256 /dev/urandom >"$work/authkey"
    for machine in "${machines[@]}"; do
        install -m 600 -t "$work/$machine/root/etc/corosync" "$work"/{corosync.conf,authkey}
    done
}

# use_pacemaker MACHINE: brings Pacemaker's own units back, and gives them what a guide has added to Lockstep's.
use_pacemaker() {
    local units=$work/$1/root/etc/systemd/system
    cp "$LOCKSTEP_DEBIAN"/lib/systemd/system/{corosync,pacemaker}.service "$work/$1/root/lib/systemd/system/"
    [ ! -e "$units/lockstep.service.d" ] || mv "$units"/{lockstep,pacemaker}.service.d
    on "$1" systemctl daemon-reload
}

has_all_nodes() { says n1 "Online: \[ ${machines[*]} \]" crm_mon -1; }

# `configure` runs Lockstep's commands on a copy of the CIB, between these two.
begin_configuration() { on n1 sh -c 'cibadmin --query >/root/cib.xml'; }
apply_configuration() { quietly on n1 cibadmin --replace --scope configuration --xml-file /root/cib.xml; }
configure() { quietly on n1 env CIB_file=/root/cib.xml lockstep "$@"; }

# configure_database: with the commands of its guide.
configure_database() {
    quietly on n1 env CIB_file=/root/cib.xml sh -ec \
        "$(sed -n '/^lockstep resource create db /,/^lockstep constraint order/p' docs/operate/databases.md)"
}
