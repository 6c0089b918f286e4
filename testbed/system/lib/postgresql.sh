# shellcheck shell=bash
# Shared by the runbooks for PostgreSQL.
#   LOCKSTEP_POSTGRESQL=DIR   an installation with bin/postgres, which takes the place of Debian's version
. testbed/system/lib/clients.sh

: >"$work/fenced"
guide=docs/operate/databases.md
programs=/usr/lib/postgresql/15/bin

# add_version DIR: copies an installation to all machines, and gives it Debian's folder for sockets.
add_version() {
    local machine root
    for machine in "${machines[@]}"; do
        root=$work/$machine/root
        cp --archive --parents "$1" "$root"
        find "$root$1" -name postgresql.conf.sample \
            -exec sed -i "\$a unix_socket_directories = '/var/run/postgresql, /tmp'" {} +
    done
}

if [ -n "${LOCKSTEP_POSTGRESQL:-}" ]; then
    add_version "$LOCKSTEP_POSTGRESQL"
    for machine in "${machines[@]}"; do
        on "$machine" mv $programs $programs.debian
        on "$machine" ln -s "$LOCKSTEP_POSTGRESQL/bin" $programs
    done
fi
on n1 $programs/postgres --version

# as_postgres MACHINE COMMANDS
as_postgres() { on "$1" runuser -u postgres -- env -C / PATH="$programs:/usr/bin" PGDATA=/srv/db sh -ec "$2"; }
state() { as_postgres "$1" pg_controldata | sed -n 's/^Database cluster state: *//p'; }
# times_fenced MACHINE
times_fenced() { grep -cx "$1" "$work/fenced" || true; }
is_fenced() { (($(times_fenced "$1") >= ${2:-1})); }
expect() { [ "$2" = "$3" ] || fail "$1: $2, instead of $3"; }

# filter MACHINE RULE, unfilter MACHINE: drops some of the packets that it sends.
filter() {
    nsenter --target "${first[$1]}" --net nft "table inet cut { chain out { type filter hook output priority 0; $2 drop; }; }"
}
unfilter() { nsenter --target "${first[$1]}" --net nft delete table inet cut; }

# commit ROW: through the service's address, so a replica has confirmed it.
commit() {
    local machine
    machine=$(primary) && on "$machine" env PGPASSWORD=secret timeout 60 psql -q --host 10.77.0.50 --username clinic \
        --command "insert into patients values ($1)" 2>/dev/null
}
rows() { as_postgres "$1" "psql -At clinic --command 'select id from patients order by id'" 2>/dev/null | xargs; }
has_equal_copies() { [[ $(rows n1) = "$(rows n2)" && $(rows n2) = "$(rows n3)" ]]; }
has_all_scores() { [ "$(on "$(primary)" lockstep config show | grep -c '"master-db" value="[1-9]')" = 3 ]; }

# await_whole: until both replicas follow, and have exactly the primary's rows.
await_whole() {
    await has_two_replicas
    await commit 0
    await has_equal_copies
}

# copy_again MACHINE: the guide's cure, which it shows for n3.
copy_again() {
    on "$1" rm -rf /srv/db.old
    sed "s/^# only on that machine/# on n3/; s/n3/$1/g" $guide >"$work/guide.md"
    type_section "$work/guide.md" "Copy a replica again"
}
