#!/bin/sh
# A service that outlives Lockstep. It runs while the machine's folder has a file RESOURCE.runs, which holds its role.
# The parameter `file` takes the place of RESOURCE.
# Files named stop-hangs and stop-fails in that folder change what a stop does, and probe-fails what a probe does.
# A migration from that machine waits while migration-hangs is there.
machine=${0%/ocf/resource.d/*}
name=${OCF_RESKEY_file:-${OCF_RESOURCE_INSTANCE%:*}}
state=$machine/$name.runs

record() {
    [ -e "$machine/../switches/$LOCKSTEP_NODE/powered-off" ] && fenced=" while fenced"
    echo "$1 $name on ${machine##*/}$fenced" >>"$machine/../calls"
}

case $1 in
meta-data)
    echo '<resource-agent name="service"><version>1.1</version><parameters/><actions>'
    printf '<action name="%s" timeout="20s"/>\n' start stop monitor promote demote meta-data
    echo '</actions></resource-agent>'
    ;;
start)
    record start
    echo started >"$state"
    # Only a start sets the score, so a score that the cluster forgets stays away.
    [ -z "$OCF_RESKEY_CRM_meta_clone" ] || crm_attribute --promotion --update 10
    ;;
stop)
    record stop
    while [ -e "$machine/stop-hangs" ]; do sleep 0.05; done
    [ ! -e "$machine/stop-fails" ] && rm -f "$state"
    ;;
migrate_to)
    record migrate
    while [ -e "$machine/migration-hangs" ]; do sleep 0.05; done
    mv "$state" "$machine/../$OCF_RESKEY_CRM_meta_migrate_target"
    ;;
promote | demote)
    record "$1"
    echo "$1d" >"$state"
    ;;
monitor)
    [ ! -e "$machine/probe-fails" ] || [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ] || exit 1
    [ -e "$state" ] || exit 7
    [ "$(cat "$state")" != promoted ] || exit 8
    ;;
esac
