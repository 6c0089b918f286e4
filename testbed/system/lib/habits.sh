# shellcheck shell=bash
# What the operators of a Pacemaker cluster keep doing after its migration. Sourced by testbed/system/migrate.

# refuses MACHINE PATTERN COMMAND...: the command fails, and says why.
refuses() {
    ! on "$1" "${@:3}" >"$work/log" 2>&1 || fail "it has succeeded: ${*:3}"
    grep -qE "$2" "$work/log" || fail "${*:3}: $(<"$work/log")"
}

has_no_other_manager() { ! says n1 'second cluster manager' lockstep status; }

# Unless it is named, apt would fetch pacemaker-remote as a substitute, and still remove the agent.
remove_pacemaker_first() { refuses n1 'pgsqlms, the agent of db' apt-get remove -qy corosync pacemaker pacemaker-remote; }

start_the_real_pacemaker() {
    refuses n2 'Assertion failed|dependency job' systemctl enable --now pacemaker
    await says n1 'second cluster manager is enabled on n2' lockstep status
    quietly on n2 systemctl disable --now pacemaker corosync
    await has_no_other_manager
}

# exported_metrics: what Debian's exporter tells Prometheus. Values that depend on time, or on the leader, are left out.
exported_metrics() {
    local compared='scrape_success|pacemaker_(nodes|resources|stonith_enabled)|corosync_(member_votes|quorate|quorum_votes)'
    curl --silent --fail http://10.77.0.1:9664/metrics | grep -E "^(ha_cluster_($compared)\b|# TYPE ha_cluster)" |
        grep -v 'status="dc"'
}

use_the_old_tools() {
    local nobody=(setpriv --reuid nobody --regid nogroup --clear-groups)
    on n1 systemctl --quiet is-active pacemaker || fail "the unit pacemaker is not active"
    on n1 systemctl --quiet is-enabled pacemaker || fail "the unit pacemaker is not enabled"
    says n1 'server.*Started' pcs status || fail "pcs: $(on n1 pcs status 2>&1)"
    says n1 'server.*Started' crm status || fail "crmsh: $(on n1 crm status 2>&1)"
    quietly on n1 sh -ec 'pcs cluster cib /root/same.xml; pcs cluster cib-push /root/same.xml'
    quietly on n1 pcs property set stonith-timeout=90s
    quietly on n1 crm configure property stonith-timeout=60s
    # Monitoring does not run as root.
    diff <(on n1 crm_mon -1rfA --exclude times) <(on n1 "${nobody[@]}" crm_mon -1rfA --exclude times) ||
        fail "crm_mon shows another user something else"
    says n1 '^CLUSTER OK: 3 nodes online' "${nobody[@]}" crm_mon -s || fail "$(on n1 "${nobody[@]}" crm_mon -s 2>&1)"
    says n1 'is running on' "${nobody[@]}" crm_resource -W -r server || fail "crm_resource -W is refused"
    await on n1 test -S /var/run/crm/cib_ro
    diff "$work/metrics" <(exported_metrics) || fail "the exporter reports something else than with Pacemaker"
}

reinstall_packages() {
    quietly on n1 sh -c 'apt-get install -qy --reinstall ./root/lockstep*.deb resource-agents-paf'
    quietly on n1 apt-get autoremove -qy -o APT::NeverAutoRemove::='^(lib|pacemaker)'
    quietly on n1 apt-get purge -qy pacemaker
    on n1 systemctl --quiet is-enabled lockstep || fail "the purge of Pacemaker has disabled Lockstep"
    # As a role does that was not told about Lockstep.
    refuses n1 'pgsqlms, the agent of db' apt-get install -qy pacemaker pacemaker-cli-utils
}

run_the_old_playbook() {
    local machine variables
    [ -z "${LOCKSTEP_WITHOUT_PLAYBOOK:-}" ] || return 0
    for machine in "${machines[@]}"; do
        echo "$machine ansible_host=10.77.0.${machine#n} ansible_python_interpreter=/usr/bin/python3"
        # The machines reach no mirror.
        on "$machine" install -D /dev/null /var/lib/apt/periodic/update-success-stamp
    done >"$work/inventory"
    cat >"$work/site.yml" <<'END'
- hosts: all
  roles: [ondrejhome.ha-cluster-pacemaker]
  vars:
    cluster_name: shop
    cluster_user_pass: secret
    cluster_etc_hosts: false
    cluster_property: [{name: no-quorum-policy, value: stop}]
    cluster_resource_defaults: [{name: resource-stickiness, value: "10"}]
    cluster_resource: [{name: beacon, resource_type: "ocf:heartbeat:IPaddr2", options: ip=10.77.0.101 cidr_netmask=24}]
    cluster_constraint_order: [{resource1: db-address, resource2: beacon}]
END
    variables=$(grep -o '{"pacemaker_packages[^`]*' docs/pacemaker/tools.md)
    for _ in first second; do
        quietly env LC_ALL=C.UTF-8 ANSIBLE_HOME="$work/ansible" ANSIBLE_ROLES_PATH="$LOCKSTEP_ROLES" ANSIBLE_PIPELINING=1 \
            ANSIBLE_HOST_KEY_CHECKING=0 ansible-playbook --inventory "$work/inventory" --private-key "$work/id_ed25519" \
            --ssh-common-args '-o UserKnownHostsFile=/dev/null' --extra-vars "$variables" "$work/site.yml" </dev/null
        grep ' changed=' "$work/log"
    done
    [ "$(grep -c ' changed=0 ' "$work/log")" = 3 ] || fail "the second run has changed: $(grep -B 3 ^changed "$work/log")"
}

# restart_the_old_units MACHINE
restart_the_old_units() {
    local command
    for command in 'restart pacemaker' 'restart corosync' 'stop pacemaker' 'start pacemaker'; do
        # shellcheck disable=SC2086
        on "$1" systemctl $command
        [[ $command = stop* ]] || await on "$1" lockstep node wait "$1" >/dev/null 2>&1
    done
}

# reboot_machine MACHINE
reboot_machine() {
    on "$1" systemctl reboot
    wait "${container[$1]}" || true
    restore_power "$1"
}

await_recovery() {
    await has_all_nodes
    await has_two_replicas
    quietly on n1 lockstep resource wait
    await site >/dev/null
    await_client
    [ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
}
