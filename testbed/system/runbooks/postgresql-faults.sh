# shellcheck shell=bash
# The primary fails in ways that leave its data unfit for a replica. The cluster was set up with the script of 0.1.6.
. testbed/system/lib/postgresql.sh

for machine in "${machines[@]}"; do
    root=$work/$machine/root
    # That script cannot run an installation that was moved to another folder.
    [ -n "${LOCKSTEP_POSTGRESQL:-}" ] || git show 57cd3f53:packaging/lockstep-postgresql >"$root/usr/bin/lockstep-postgresql"
    switch_off "$machine"
    mkdir "$root/srv/db"
    mount -t tmpfs -o size=800M tmpfs "$root/srv/db"
    restore_power "$machine"
done
serve_power &
found_shop --platform hypervisor
add_database
for machine in "${machines[@]}"; do install -t "$work/$machine/root/usr/bin" packaging/lockstep-postgresql; done
await_whole
quietly on n1 lockstep cluster restart

# begin TEXT: starts a case with a whole cluster. `old` is its primary, and `other` a replica.
begin() {
    await_whole
    quietly on "$(primary)" lockstep resource cleanup --wait
    await has_all_scores
    : >"$work/fenced"
    old=$(primary)
    other=n$((${old#n} % 3 + 1))
    third=n$((${other#n} % 3 + 1))
    say "$1"
}

# await_successor: a machine that boots before the promotion takes part in the election.
await_successor() {
    await is_fenced "$old"
    await commit 0
}

# expect_return FENCINGS: the old primary is a replica again, and has never connected as it was.
expect_return() {
    await_whole
    [ "$(primary)" != "$old" ] || fail "there was no failover"
    expect "fencings" "$(xargs <"$work/fenced")" "$1"
    ! says "$old" 'forked off' journalctl --boot --output cat || fail "$old has connected without a rewind"
}

begin "the primary is cut off, and shut down before a slow board resets it"
for machine in "${machines[@]}"; do : >"$work/$machine/root/var/lib/power/${old#n}.slow"; done
ip link set "vb-$old" nomaster
await_successor
rm "$work"/n?/root/var/lib/power/*.slow
restore_power "$old"
expect_return "$old"
says "$old" 'is rewound' journalctl --boot --output cat || fail "$old was not rewound"

begin "the primary is emptied while no replica hears it, and returns without a restart"
filter "$old" 'tcp sport 5432 oif != lo'
quietly on "$other" lockstep node standby "$old" --wait
unfilter "$old"
await primary >/dev/null
quietly on "$other" lockstep node online "$old"
expect_return ''

begin "the primary's crash recovery outlasts the monitor"
sql "$old" 'set synchronous_commit = local; select generate_series(1, 500000) into bulk'
on "$old" sh -c "pkill -KILL -f '^postgres: walwriter'
    until $programs/pg_controldata /srv/db | grep -q 'in crash recovery'; do :; done; pkill -STOP -f '^postgres: startup'"
await says "$other" "db may hang on $old" lockstep status
await_successor
restore_power "$old"
expect_return "$old"

begin "the primary's disk is full, also after its boot"
on "$old" sh -c 'cat /dev/zero >/srv/db/ballast' 2>/dev/null || true
while sql "$old" "select pg_logical_emit_message(false, '', ''), pg_switch_wal()" >/dev/null; do :; done
await_successor
cat /dev/zero >>"$work/$old/root/srv/db/ballast" 2>/dev/null || true
restore_power "$old"
await says "$other" 'No space left on device' lockstep resource log db
on "$other" lockstep status || true
await commit 1
on "$old" rm /srv/db/ballast
quietly on "$other" lockstep resource cleanup db
expect_return "$old"

begin "the primary loses its power, with more log since its checkpoint than wal_keep_size"
sql "$old" "alter system set wal_keep_size = '32MB'"
sql "$old" 'select pg_reload_conf()' >/dev/null
for machine in "$old" "$other" "$third"; do sql "$machine" checkpoint; done
for row in {1..6}; do
    commit "$row"
    sql "$old" 'select pg_switch_wal()' >/dev/null
done
filter "$old" 'tcp sport 5432 oif != lo'
sql "$old" 'set synchronous_commit = local; create table unconfirmed ()'
cut_power "$old"
await_successor
restore_power "$old"
expect_return "$old"

begin "the primary is back before a replica is promoted"
quietly on "$other" lockstep node fence "$old"
await is_fenced "$old"
restore_power "$old"
await_whole
expect fencings "$(xargs <"$work/fenced")" "$old"

begin "the primary and a replica lose their power, and return together: neither is fenced"
cut_power "$old"
cut_power "$other"
has_stopped() { ! on "$third" pgrep -x postgres >/dev/null; }
await has_stopped
restore_power "$old"
restore_power "$other"
await_whole
[ ! -s "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"

begin "one machine is in standby, and the primary loses its power: the only replica is promoted"
quietly on "$old" lockstep node standby "$other" --wait
await on "$third" test -e /var/lib/lockstep-postgresql/sole-replica
cut_power "$old"
await is_fenced "$old"
await says "$third" "db .*[^g] promoted on $third" lockstep resource list
quietly on "$third" lockstep node online "$other"
restore_power "$old"
expect_return "$old"

begin "a typo in the settings of all machines only keeps a replica from starting"
for machine in "${machines[@]}"; do on "$machine" sh -c 'echo work_mem = 64mb >>/srv/db/postgresql.conf'; done
quietly on "$old" sh -ec "lockstep resource refresh db --wait; lockstep resource ban db $other --wait; lockstep resource clear db"
await says "$old" 'invalid value for parameter "work_mem"' lockstep resource log db
for machine in "${machines[@]}"; do on "$machine" sed -i /64mb/d /srv/db/postgresql.conf; done
quietly on "$old" lockstep resource cleanup db
await_whole
[ ! -s "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"

begin "the only replica with the last commit is down, and the other one lags"
quietly on "$old" lockstep resource update db --op monitor:Promoted.interval=1h --wait
filter "$old" "ip daddr 10.77.0.${third#n} tcp sport 5432"
commit 41
quietly on "$old" lockstep resource ban db "$other" --wait
cut_power "$old"
await says "$third" '"master-db" value="-2"' lockstep config show
on "$third" lockstep status || true
! primary || fail "a lagging replica was promoted"
quietly on "$third" lockstep resource clear db
await commit 0
[[ " $(rows "$(primary)") " = *' 41 '* ]] || fail "a confirmed commit is lost"
restore_power "$old"
quietly on "$third" lockstep resource update db --op monitor:Promoted.interval=5s --wait
expect_return "$old"

begin "the only replica with the last commit is restarted, and the other one has the better score"
quietly on "$old" lockstep resource update db --op monitor:Promoted.interval=1h --wait
quietly on "$old" lockstep node attribute set "$other" master-db 990
quietly on "$old" lockstep node attribute set "$third" master-db 1000
filter "$old" "ip daddr 10.77.0.${third#n} tcp sport 5432"
commit 42
filter "$other" 'tcp dport 5432'
as_postgres "$other" 'pg_ctl --silent --log /dev/null restart'
cut_power "$old"
await is_fenced "$old"
await primary >/dev/null
expect primary "$(primary)" "$other"
[[ " $(rows "$other") " = *' 42 '* ]] || fail "a confirmed commit is lost"
