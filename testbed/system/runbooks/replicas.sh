# shellcheck shell=bash
# A PostgreSQL replica that runs and does not replicate, beside the last sound one. Then only that stale replica is left.

serve_power &
found_shop --platform hypervisor
cluster() { quietly on n1 lockstep "$@"; }
for machine in "${machines[@]}"; do
    # shellcheck disable=SC2016
    quietly on "$machine" sh -ec 'pg_lsclusters -h | while read -r version name _; do pg_dropcluster "$version" "$name"; done'
done
type_section docs/operate/databases.md "Set up replication"
type_section docs/operate/databases.md "Hand it to the cluster"
await says n1 '^OK: All is well.*survives' lockstep status --check
status_has() { on n3 lockstep status | tr -s '\n ' ' ' | grep -qE "$1"; }

say "n3 loses its replication"
on n3 ip rule add ipproto tcp dport 5432 iif lo to 10.77.0.0/24 blackhole
await status_has 'db cannot be promoted on n3: its agent gives it the promotion score -1000'
await status_has 'does not survive the loss of n1 or n2'
says n1 'db will have no sound replica' lockstep drill --what n2
says n1 'n2 cannot be spared' lockstep node wait n2 --spare --timeout 3
says n1 'its agent bars that replica' lockstep resource move db n3 --promoted
says n1 'n3 can be spared' lockstep node wait n3 --spare

say "the last sound replica goes into standby"
says n1 'db has no sound replica any more' lockstep node standby n2 --wait
await says n1 '^CRITICAL: db has no sound replica' lockstep status --check

say "only the stale replica is left"
cut_power n1
cut_power n2
await says n3 'db.* would stay down' lockstep cluster take-over
says n3 /var/lib/lockstep lockstep cluster take-over --force
on n3 ip rule delete ipproto tcp dport 5432 iif lo to 10.77.0.0/24 blackhole
remedy='lockstep node attribute set n3 master-db 2000'
await status_has "lose what it lacks: $remedy"
says n3 "$remedy\$" lockstep explain -L db-clone
on n3 sh -c "$remedy"
await says n3 'db .*promoted on n3' lockstep resource list
