# shellcheck shell=bash
# Clients of the web site and of the database, and questions to PostgreSQL.

clients=()

# start_client http|sql|nfs HOST...: returns once it is served.
start_client() {
    local output=$work/client${#clients[@]}
    rm -f "$output"
    testbed/system/lib/client "$@" >"$output" &
    clients+=($!)
    await test -s "$output"
}

# await_client [COUNT]: waits until the latest client has been served COUNT more times, by default 5.
# shellcheck disable=SC2120 # Most callers take the default.
await_client() {
    local output=$work/client$((${#clients[@]} - 1))
    has_lines() { (($(wc -l <"$output") >= $1)); }
    await has_lines $(($(wc -l <"$output") + ${1:-5}))
}

# stop_client: waits until the latest client is served, and prints its result. Fails if it has lost a write.
stop_client() {
    local status=0
    kill "${clients[-1]}"
    wait "${clients[-1]}" || status=$?
    unset 'clients[-1]'
    tail -n 1 "$work/client${#clients[@]}"
    return $status
}

# sql MACHINE QUERY
# shellcheck disable=SC2016
sql() { on "$1" sh -c 'runuser -u postgres -- /usr/lib/postgresql/*/bin/psql -qAt --command "$0"' "$2" 2>/dev/null; }

primary() {
    local machine
    for machine in "${machines[@]}"; do
        [ "$(sql "$machine" 'select pg_is_in_recovery()')" != f ] || { echo "$machine"; return; }
    done
    false
}

has_two_replicas() {
    local machine query="select count(*) = 2 and bool_or(sync_state <> 'async') from pg_stat_replication where state = 'streaming'"
    machine=$(primary) && [ "$(sql "$machine" "$query")" = t ]
}

# add_site AGENT, add_database: as the guides set them up.
add_site() {
    quietly on n1 lockstep resource create address ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group web
    quietly on n1 lockstep resource create server "$1" --group web --wait
}
add_database() {
    type_section docs/operate/databases.md "Set up replication"
    type_section docs/operate/databases.md "Hand it to the cluster"
}
