# shellcheck shell=bash
# A data folder returns to the cluster in each state of pg_controldata, with and without commits that the primary lacks.
# Only initdb writes the seventh state, `starting up`.
. testbed/system/lib/postgresql.sh

serve_power &
found_shop --platform hypervisor
type_section $guide "Set up replication"

say "the primary crashes, and no other machine has taken over: the cluster recovers it"
as_postgres n1 'pg_ctl --silent --log /dev/null start; pg_ctl --silent --mode immediate stop'
expect state "$(state n1)" 'in production'
mkdir "$work/crashed"
cp --archive "$work/n1/root/srv/db" "$work/crashed/"
type_section $guide "Hand it to the cluster"
await_whole
expect primary "$(primary)" n1

# These run on n3, out of the cluster's sight.
start='pg_ctl --silent --log /dev/null --options "-c listen_addresses= -c primary_conninfo=" start'
crash='pg_ctl --silent --mode immediate stop'
stop='pg_ctl --silent stop'
diverge="$start; psql -q --command 'set synchronous_commit = local; create table unconfirmed ()'"
declare -A way_to=(
    ['in production']=true
    ['in crash recovery']="chmod 0 \$PGDATA/base/1; ! $start 2>/dev/null; chmod 700 \$PGDATA/base/1"
    ['in archive recovery']="touch \$PGDATA/standby.signal; $start; $crash"
    ['shut down in recovery']="touch \$PGDATA/standby.signal; $start; $stop"
    ['shutting down']="$start; chmod 0 \$PGDATA/pg_logical/snapshots; $stop; chmod 700 \$PGDATA/pg_logical/snapshots"
    ['shut down']="$start; $stop"
)

# replace_folder COMMANDS: gives n3 the folder of the crashed primary, and runs these commands on it.
replace_folder() {
    quietly on n1 lockstep resource ban db n3 --wait
    on n3 rm -r /srv/db
    cp --archive "$work/crashed/db" "$work/n3/root/srv/"
    as_postgres n3 "$1"
}
probe() { quietly on n1 lockstep resource refresh db --node n3 --wait; }
readmit() { quietly on n1 lockstep resource clear db; }
log_count() { on n3 journalctl --output cat | grep -c "$1" || true; }
has_logged() { (($(log_count "$1") > 0)); }
rewinds=0

# await_replica REWINDS: n3 follows again after this number of further rewinds, and no machine was fenced.
await_replica() {
    await_whole
    expect "rows that the primary lacks" "$(sql n3 "select count(*) from pg_class where relname = 'unconfirmed'")" 0
    rewinds=$((rewinds + $1))
    expect rewinds "$(log_count 'is rewound')" $rewinds
    [ ! -s "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
}

for state in 'in production' 'in crash recovery' 'in archive recovery' 'shut down in recovery'; do
    say "$state, behind the primary: no rewind"
    replace_folder "${way_to[$state]}"
    expect state "$(state n3)" "$state"
    probe
    readmit
    await_replica 0
done

for state in "${!way_to[@]}"; do
    say "$state, diverged: the start of the database rewinds it"
    replace_folder "$diverge; $crash; ${way_to[$state]}"
    expect state "$(state n3)" "$state"
    probe
    readmit
    await_replica 1
done

say "diverged: the start of Lockstep rewinds it"
replace_folder "$diverge; $stop"
on n3 systemctl restart lockstep
on n3 test -e /srv/db/backup_label
readmit
await_replica 1
! says n1 fail-count lockstep config show status || fail "$(on n1 lockstep status)"

say "diverged, and started before the primary answers: it never connects as it is"
replace_folder "$diverge; $stop"
filter n3 'tcp dport 5432'
readmit
await says n1 'started on n2, n3' lockstep resource list
unfilter n3
await_replica 1
expect "connections of the diverged replica" "$(log_count 'forked off')" 0

say "behind, and started before the primary answers: it follows later"
replace_folder true
filter n3 'tcp dport 5432'
readmit
await says n1 'started on n2, n3' lockstep resource list
unfilter n3
await_replica 0

say "without rewind-at-start, nothing is discarded until the operator says so"
on n3 mv /etc/systemd/system/lockstep.service.d/db.conf /root/
replace_folder "$diverge; $stop"
readmit
await says n1 'To discard them: .*lockstep-postgresql rewind' lockstep resource log db
on n3 test ! -e /srv/db/backup_label
quietly on n1 lockstep resource ban db n3 --wait
quietly on n3 lockstep-postgresql rewind 10.77.0.50
quietly on n1 lockstep resource cleanup db
readmit
await_replica 0
on n3 mv /root/db.conf /etc/systemd/system/lockstep.service.d/

say "another timeline with the primary's number is refused"
replace_folder "touch \$PGDATA/standby.signal; $start; pg_ctl --silent promote; $crash"
readmit
await has_logged 'a timeline that the primary does not know'
copy_again n3
await_replica 0

say "a rewind fails: it is tried once, and Lockstep runs"
checkpoints() { on n1 journalctl --output cat | grep -cE 'checkpoint starting: (immediate|fast) force wait$' || true; }
replace_folder "$diverge; psql -qc 'select pg_switch_wal()' >/dev/null; $stop; rm \$(ls \$PGDATA/pg_wal/0* | head -n -1)"
before=$(checkpoints)
for _ in 1 2 3; do
    on n3 systemctl restart lockstep
    await says n1 '^n3 +online  ' lockstep node list
done
readmit
await says n1 'has failed, or was interrupted.*lockstep-postgresql copy' lockstep resource log db
on n1 lockstep status || true
expect "forced checkpoints" $(($(checkpoints) - before)) 1
commit 1
copy_again n3
await_replica 1
