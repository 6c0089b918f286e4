# shellcheck shell=bash
# The cluster keeps track of its services' processes through a rename and a reboot, and tells why an agent has timed out.

serve_power &
found_shop
cluster() { quietly on n1 lockstep "$@"; }
# create NAME MACHINE AGENT [ARGUMENT]...
create() {
    cluster resource create "$1" "${@:3}" --option target-role=Stopped
    cluster constraint location "$1" "$2" --score 100
    cluster resource enable "$1" --wait
}
# derive NAME ACTION COMMANDS: an agent like Dummy, whose action begins with these commands.
derive() {
    for machine in "${machines[@]}"; do
        sed "s#^dummy_$2() {#& $3#" "$LOCKSTEP_DEBIAN/usr/lib/ocf/resource.d/heartbeat/Dummy" |
            install -D /dev/stdin "$work/$machine/root/usr/lib/ocf/resource.d/shop/$1"
    done
}
# tells PATTERN COMMAND...: ignores where lines are wrapped.
tells() { { on n1 "${@:2}" 2>&1 || true; } | tr -s ' \n' ' ' | grep -E "$1" >/dev/null; }

say "nginx is renamed, and its crash is still noticed at once"
create server n3 ocf:heartbeat:nginx status10url=http://localhost/ --option lockstep-kill=true --op monitor.interval=1h
cluster resource rename server www --wait
# shellcheck disable=SC2016
await says n3 resource-www- sh -c 'cat /proc/$(pgrep --oldest nginx)/cgroup'
! says n3 resource-server- systemctl list-units --state running 'resource-*' || fail "processes have stayed in the old scope"
on n3 test ! -e /var/lib/lockstep/executor/logs/server || fail "the old log file has stayed"
on n3 pkill -KILL --oldest nginx
await says n1 'fail-count-www#' cibadmin -Q
cluster resource cleanup www --wait

say "it is renamed again, and hangs"
cluster resource update www --option lockstep-health-check=http://localhost/ --wait
await on n3 grep -q lockstep-health-check /var/log/nginx/access.log
cluster resource rename www site --wait
checks=$(on n3 grep -c lockstep-health-check /var/log/nginx/access.log)
is_checked_again() { (($(on n3 grep -c lockstep-health-check /var/log/nginx/access.log) > checks + 1)); }
await is_checked_again
frozen=$(on n3 pgrep -d, nginx)
on n3 pkill -STOP nginx
have_ended() { ! on n3 ps -p "$frozen" >/dev/null; }
await have_ended
cluster resource delete site --force

say "a timeout has the words of the agent, and those of its service"
derive Late start '(sleep 1d \& wait) \& ocf_exit_reason "the disk is busy"; sleep 1d;'
on n2 sh -c 'echo No space left on device | systemd-cat -t late'
cluster resource create late ocf:shop:Late --op start.timeout=3s --option target-role=Stopped
cluster constraint location late n2 --score 100
said='did not complete within 3000 ms: the disk is busy'
tells "$said" lockstep resource enable late --wait || fail "the command does not tell the reason"
for command in 'lockstep status' 'lockstep resource log late' 'crm_mon -1'; do
    # shellcheck disable=SC2086
    tells "$said" $command || fail "$(on n1 $command)"
done
tells 'No space left on device' lockstep resource log late || fail "$(on n1 lockstep resource log late)"
cluster resource delete late --force

say "at a reboot, MariaDB stays in its login session until the application on it has stopped"
derive Needy stop 'sleep 4; pgrep -x mariadbd \&\& touch /srv/vm/had-database;'
for machine in "${machines[@]}"; do on "$machine" install -d -o mysql /var/log/mysql; done
create db n2 ocf:heartbeat:mysql
create app n2 ocf:shop:Needy
cluster constraint order db app
cluster resource wait
# shellcheck disable=SC2016
says n2 /session- sh -c 'cat /proc/$(pgrep -x mariadbd)/cgroup' || fail "this agent opens no login session"
on n2 systemctl reboot || true
await test ! -e "/proc/${first[n2]}"
[ -e "$work/vm/had-database" ] || fail "the database has ended before the application"
cluster resource wait
says n1 'no failures' lockstep resource log db || fail "$(on n1 lockstep resource log db)"

say "the unit for a session ends with it"
host=$(on n1 crm_resource --locate --resource db | grep -o 'n[123]$')
has_session_unit() { says "$host" lockstep-session- systemctl list-units --all 'lockstep-session-*'; }
has_none() { ! has_session_unit; }
await has_session_unit
cluster resource disable db --wait
await has_none
[ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
