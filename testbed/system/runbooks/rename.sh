# shellcheck shell=bash
# PostgreSQL and its address are renamed under load, by command and by file. No write fails, and nothing is restarted.
. testbed/system/lib/clients.sh

serve_power &
found_shop
add_database
await has_two_replicas
quietly on n1 lockstep resource wait
host=$(primary)

servers() { for machine in "${machines[@]}"; do sql "$machine" 'select pg_postmaster_start_time()'; done; }
before=$(servers)
LOCKSTEP_CLIENT_PERIOD=0.05 start_client sql 10.77.0.50

# goes_on: after some monitors of the primary, all is as before.
goes_on() {
    await_client 240
    on n1 lockstep status --check || fail "$(on n1 lockstep status)"
    [ "$(servers)" = "$before" ] || fail "a server was restarted"
    [ "$(primary)" = "$host" ] || fail "the primary has moved"
}

say "by command"
on n1 lockstep resource rename db-address pg-address --wait
on n2 lockstep resource rename db pg --wait
goes_on

say "by file"
on n1 lockstep config export --format toml |
    sed -E 's/"pg(-address|-clone)?"/"shop\1"/g; s/^\[resources\.pg(-address)?\]$/[resources.shop\1]\nrenamed-from = "pg\1"/' |
    on n1 tee /root/cluster.toml >/dev/null
on n1 lockstep config apply /root/cluster.toml --prune --wait
on n1 lockstep config apply /root/cluster.toml --prune --check
goes_on
stop_client >"$work/result"
say "$(<"$work/result")"
grep -qF '"outage": 0.0,' "$work/result" || fail "a write has failed"

say "the primary is still watched, and a replica takes over"
on "$host" pkill -KILL --exact postgres
has_moved() { local now && now=$(primary) && [ "$now" != "$host" ]; }
await has_moved
start_client sql 10.77.0.50
stop_client
