# shellcheck shell=bash
# A busy service has not failed, and a busy machine is not dead: with the short timers for bare metal.
#   LOCKSTEP_BUSY_SECONDS=N    how long the services are busy; 600 by default
. testbed/system/lib/clients.sh
. testbed/system/lib/starvation.sh

for machine in "${machines[@]}"; do
    echo LOCKSTEP_LOG=info,lockstep_node::host=debug >"$work/$machine/root/etc/default/lockstep"
done
serve_power &
found_shop --platform bare-metal
add_site ocf:heartbeat:nginx
add_database
await has_two_replicas
host=$(await site)

say "services have control groups of their own, and no real-time priority"
says "$host" 'TS .*resource-server-.*scope' ps -o cls,cgroup:300 -C nginx || fail "$(on "$host" ps -eo cls,comm,cgroup:300)"
# With -C, ps leaves out the threads that have names of their own.
processes=$(on "$host" pgrep --delimiter , --exact lockstep)
says "$host" 'RR|TS +-20' ps -L -o cls,nice -p "$processes" || fail "no thread of Lockstep has a higher priority"
says "$host" RR ps -L -o cls -p "$processes" || say "this kernel denies containers real-time priority: heartbeats have nice -20"

monitors() { cat "$work"/n?/root/var/lib/lockstep/executor.log | grep -cE 'repeated.*key="?(server|db)_monitor' || true; }
seconds=${LOCKSTEP_BUSY_SECONDS:-600}
say "nginx is reloaded, and clients of PostgreSQL come and go, for $seconds s"
before=$(monitors) end=$((SECONDS + seconds)) database=$(primary) rounds=0
while ((SECONDS < end)); do
    on "$host" pkill -HUP --oldest --exact nginx
    sql "$database" 'select pg_sleep(0.5)' >/dev/null
    rounds=$((rounds + 1))
done
count=$(($(monitors) - before))
say "$rounds reloads and connections; $count monitors, with the regular ones"
((count > 0 && count <= seconds)) || fail "there should be at most one a second"
! says n1 fail-count lockstep config show status || fail "$(on n1 lockstep status)"

say "the primary is restarted by hand, each time at another moment of its monitor's interval"
# The server stays down for 7 s, as after a long checkpoint.
on "$database" install /dev/stdin /etc/db/slow <<'END'
#!/bin/sh
sleep 7
exec /usr/lib/postgresql/15/bin/postgres "$@"
END
for _ in {1..5}; do
    await has_two_replicas
    quietly on "$database" runuser -u postgres -- env -C / /etc/db/bin/pg_ctl restart --pgdata /srv/db --log /dev/null -p /etc/db/slow
done
! says n1 fail-count lockstep config show status || fail "$(on n1 lockstep status)"

for fault in starve_processor starve_memory; do
    say "$fault on $host"
    $fault "$host" 60
    [ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
    on "$host" curl --silent http://127.0.0.1:4747/metrics | grep ^lockstep_longest_delay
done
await site
