# shellcheck shell=bash
# The operator learns what systemd knows: that a unit only starts others, and why a unit has failed.

found_shop
version=$(on n1 ls /usr/lib/postgresql)
for machine in "${machines[@]}"; do
    on "$machine" test -e "/etc/postgresql/$version/main" || quietly on "$machine" pg_createcluster "$version" main
    on "$machine" systemctl daemon-reload
done

say "Debian's unit postgresql cannot fail"
! on n1 lockstep resource create db systemd:postgresql 2>/dev/null || fail "resource create accepts that unit"
says n1 "use systemd:postgresql@$version-main instead" lockstep resource create db systemd:postgresql --force --wait ||
    fail "resource create does not name the unit to use"
says n1 'The monitor of db cannot fail' lockstep check || fail "$(on n1 lockstep check)"
host=$(on n1 lockstep resource list | grep '^db ' | grep -o 'n[123]')
await on "$host" pkill -KILL --exact postgres
await says n1 "postgresql@$version-main.service has failed on $host" lockstep status

say "a unit that cannot start shows its own words"
for machine in "${machines[@]}"; do echo 'no_such_directive;' >>"$work/$machine/root/etc/nginx/nginx.conf"; done
quietly on n1 lockstep resource create web systemd:nginx
await says n1 'unknown directive "no_such_directive"' lockstep resource log web
