# shellcheck shell=bash
# All machines are patched and rebooted with one command, while clients use nginx and PostgreSQL.
. testbed/system/lib/clients.sh

serve_power &
found_shop --platform hypervisor
add_site systemd:nginx
for machine in "${machines[@]}"; do on "$machine" systemctl enable --quiet nginx; done
add_database
await has_two_replicas
hook=/usr/local/sbin/patch
write_hook() { for machine in "${machines[@]}"; do printf '#!/bin/sh\n%s\n' "$1" | install /dev/stdin "$work/$machine/root$hook"; done; }
progress() { on "$1" curl --silent --fail --unix-socket /run/lockstep/api.sock http://localhost/v1/restart; }
promotions() { cat "$work"/n?/root/var/lib/lockstep/executor.log | grep -c 'ended.*db_promote_0'; }
before=$(promotions)
start_client http 10.77.0.100
start_client sql 10.77.0.50

say "a hook that fails stops the restart"
write_hook 'echo no space left; exit 1'
says n1 'has stopped: .*no space left' lockstep cluster restart --reboot --run $hook || fail "$(progress n1)"

say "the same command continues it"
write_hook 'echo patched >>/root/patched'
# As a unit, it ends early in the shutdown. Later, systemd pauses all processes, and nsenter would stay paused with it.
on n1 systemd-run --quiet --pipe --wait lockstep cluster restart --reboot --run $hook ||
    say "the command has ended with its machine" &

# find_rebooting: a container ends when it reboots.
find_rebooting() {
    rebooting=$(for machine in "${machines[@]}"; do [ -e "/proc/${first[$machine]}" ] || echo "$machine"; done)
    [ -n "$rebooting" ]
}
for turn in 1 2 3; do
    await find_rebooting
    [[ $rebooting = n? ]] || fail "several machines are away: $rebooting"
    say "$rebooting reboots"
    restore_power "$rebooting"
    [ $turn = 1 ] || continue
    await says "$rebooting" "^$rebooting +online  " lockstep node list
    leader=$(on "$rebooting" lockstep cluster members | awk '$4 == "leader" { print $2 }')
    say "the leader, $leader, is killed"
    on "$leader" systemctl kill --kill-whom=main -s KILL lockstep
done
is_done() { progress n2 | grep -F '"left":[]'; }
await is_done
await has_two_replicas
stop_client || fail "a write was lost"
stop_client
[ "$(cat "$work"/n?/root/root/patched | wc -l)" = 3 ] || fail "the hook did not run once on each machine"
[ $(($(promotions) - before)) = 1 ] || fail "$(($(promotions) - before)) switchovers"
[ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
! says n1 'running twice' lockstep status || fail "a boot has started the enabled unit"
await on n1 lockstep status --check
on n1 env SUDO_USER=alice lockstep resource defaults resource-stickiness=2
await says n2 'alice .sudo. on n1' lockstep config history
says n2 'created.* web' lockstep config history || fail "the history is lost"

say "Lockstep alone is restarted, as for an upgrade"
old=$(pid n3 lockstep)
on n1 lockstep cluster restart
[ "$(pid n3 lockstep)" != "$old" ] || fail "n3 was left out"
says n1 '^https://10.77.0.1:4749/#' lockstep login --enable || fail "there is no page"
