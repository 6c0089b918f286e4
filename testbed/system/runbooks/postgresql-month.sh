# shellcheck shell=bash
# The second month of the guide for PostgreSQL, on machines with full host names.
#   LOCKSTEP_NEXT_POSTGRESQL=DIR   a newer major version to upgrade to. Without one, pg_upgrade keeps the version
. testbed/system/lib/postgresql.sh

sed -E '/^# on /!s/\<n[123]\>/&.example.org/g
    s/^# only on the primary/# on n1/; s/^# everywhere/# on n1 n2 n3/; s/^# (wherever|only on).*/# on n3/' \
    $guide >"$work/full-names.md"
guide=$work/full-names.md
for machine in "${machines[@]}"; do
    on "$machine" sed -i -E 's/ (n[123])$/ \1.example.org \1/' /etc/hosts
    on "$machine" sh -c "echo $machine.example.org >/etc/hostname; hostname -F /etc/hostname"
done
on n1 sh -c 'echo StrictHostKeyChecking no >/root/.ssh/config'
for machine in "${machines[@]}"; do await on n1 ssh -q "$machine" true; done
quietly on n1 lockstep cluster create --name shop --platform hypervisor "${machines[@]/%/.example.org}"
for machine in "${machines[@]}"; do
    quietly on n1 lockstep fence create "board${machine#n}" fence_ipmilan "$machine.example.org" "ip=10.77.1.${machine#n}"
done
serve_power &
type_section "$guide" "Set up replication"
type_section "$guide" "Hand it to the cluster"
await_whole
expect encoding "$(sql n1 'show server_encoding')" UTF8

say "a new password"
on n2 sed -i s/tcp_user_timeout=500/tcp_user_timeout=900/ /etc/db/node.conf
type_section "$guide" "Change the password"
expect .pgpass "$(on n2 cat /var/lib/postgresql/.pgpass)" '*:*:*:replicator:new-secret'
on n2 grep -q tcp_user_timeout=900 /etc/db/node.conf
sql n1 'select pg_terminate_backend(pid) from pg_stat_replication' >/dev/null
await_whole

say "a higher limit, only on the primary"
sql n1 'alter system set max_connections = 200'
quietly on n1 lockstep resource restart db --yes
await_whole
for machine in "${machines[@]}"; do expect "max_connections on $machine" "$(sql "$machine" 'show max_connections')" 200; done
quietly on n1 sh -ec 'lockstep resource cleanup db --wait; lockstep node wait n1.example.org'
expect primary "$(primary)" n1

say "a new copy"
type_section "$guide" "Copy a replica again"
await_whole

say "a machine is replaced"
quietly on n3 systemctl stop lockstep
on n3 rm -r /srv/db /etc/{db,lockstep,systemd/system/lockstep.service.d} /var/lib/{lockstep,lockstep-postgresql,postgresql/.pgpass}
quietly on n3 sh -ec 'echo new-secret | lockstep-postgresql prepare 10.77.0.1 10.77.0.2 10.77.0.3
    lockstep-postgresql copy 10.77.0.50; lockstep-postgresql rewind-at-start 10.77.0.50'
await on n1 lockstep cluster replace n3.example.org >"$work/token"
grep -oE '[^ ]{60,}' "$work/token" | quietly on n3 lockstep cluster join - --address 10.77.0.3
on n3 systemctl start lockstep
await_whole

say "a major version"
[ -z "${LOCKSTEP_NEXT_POSTGRESQL:-}" ] || add_version "$LOCKSTEP_NEXT_POSTGRESQL"
next=${LOCKSTEP_NEXT_POSTGRESQL:-${programs%/bin}}/bin
sed -i "s|/usr/lib/postgresql/18/bin|$next|" "$guide"
# Only Debian has built this folder into its programs.
on n1 sh -c "echo \"unix_socket_directories = '/var/run/postgresql, /tmp'\" >>/srv/db/postgresql.conf"
before=$(rows n1)
type_section "$guide" "Back up and upgrade"
for machine in n2 n3; do on "$machine" lockstep-postgresql copy 10.77.0.1; done
quietly on n1 sh -ec 'lockstep-postgresql stop; lockstep resource enable db --wait'
expect rows "$(rows n1)" "$before"
await_whole
sql n3 'show server_version'
[ ! -s "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"

say "the new version fails over, and rewinds"
quietly on n2 lockstep node fence n1.example.org --wait
restore_power n1
await_whole
quietly on n2 sh -ec 'lockstep resource cleanup db --wait; lockstep node wait n1.example.org
    lockstep resource move db n1.example.org --promoted --wait'
quietly on n2 lockstep resource clear db --wait
await_whole

say "the last replica is stale"
filter n3 'tcp dport 5432'
await says n3 '"master-db" value="-1000"' lockstep config show
commit 2
cut_power n1
cut_power n2
has_stopped() { ! on n3 pgrep -x postgres >/dev/null; }
await has_stopped
await on n3 lockstep cluster take-over --force
await sql n3 'select 1' >/dev/null
await says n3 'its agent forbids the promotion' lockstep resource wait
! primary || fail "a stale replica was promoted"
type_section "$guide" "Promote a stale replica"
await primary >/dev/null
