# shellcheck shell=bash
# Breaks real services whose monitors run once an hour. So only the executor's watch can explain their recovery.

# create NAME AGENT [PARAMETER]...
create() { on n1 lockstep resource create "$@" --op monitor.interval=1h --wait >/dev/null; }
has_failed() { says n1 "fail-count-$1#" cibadmin -Q; }

# recovers NAME COMMAND...: the command breaks the service, and the cluster repairs it.
recovers() {
    local began=$EPOCHREALTIME
    ! has_failed "$1" || fail "$1 has failed without a cause"
    on n1 "${@:2}"
    await has_failed "$1"
    on n1 lockstep resource wait --quiet
    say "$1 is back within $(((${EPOCHREALTIME/./} - ${began/./}) / 1000)) ms of: ${*:2}"
    on n1 lockstep resource cleanup "$1" --wait >/dev/null
}

reload_nginx() {
    for _ in $(seq 20); do
        on n1 nginx -s reload 2>/dev/null
        await site >/dev/null
    done
}

on n1 lockstep cluster init --name shop --address 10.77.0.1 >/dev/null
on n1 systemctl start lockstep
on n1 lockstep option set fencing-enabled=false

create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24
recovers address ip address delete 10.77.0.100/24 dev host0

create files ocf:heartbeat:Filesystem device=tmpfs fstype=tmpfs directory=/srv/files
recovers files umount /srv/files

create unit systemd:nginx
reload_nginx
recovers unit pkill -KILL nginx
on n1 systemctl daemon-reexec
recovers unit systemctl stop nginx
say "a health check leaves the operator its warm-up"
on n1 lockstep resource update unit --option lockstep-health-check=http://localhost/ --wait >/dev/null
await on n1 grep -q lockstep-health-check /var/log/nginx/access.log
on n1 sh -c 'systemctl stop nginx; sleep 10; systemctl start nginx'
! has_failed unit || fail "the work has counted as a failure"
on n1 lockstep resource delete unit --force >/dev/null

say "an operator stops a unit, works, and starts it again; the stop fails that unit, as with Java"
on n1 tee /etc/systemd/system/app.service >/dev/null <<'END'
[Service]
ExecStart=/bin/sh -c 'trap "exit 143" TERM; sleep 1d & wait'
END
create app systemd:app
on n1 sh -c 'systemctl stop app; sleep 8; systemctl is-failed app; systemctl start app'
recovers app systemctl kill --signal KILL app

create server ocf:heartbeat:nginx
reload_nginx
recovers server pkill -KILL nginx
recovers server pkill -TERM --oldest nginx
site
