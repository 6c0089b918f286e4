# shellcheck shell=bash
# Stops, fences and loses machines of a pair, and recovers with the commands of pcs.
runs_db() { says "$1" "^ *db .* started on $1$" lockstep resource list; }
await_pcsd
on n1 pcs host auth n1 n2 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 --start
await has_votes n1 2
on n1 lockstep fence create board1 fence_ipmilan n1 ip=10.77.1.1
on n1 lockstep fence create board2 fence_ipmilan n2 ip=10.77.1.2
on n1 lockstep resource create db ocf:heartbeat:Dummy
on n1 lockstep constraint location db n2 --wait
say "one node is stopped without --force, and that is not an outage"
on n1 pcs cluster stop n2
await runs_db n1
await says n1 '^OK' lockstep status --check
say "a command directly after the start waits for the controller"
on n2 sh -ec 'systemctl start lockstep; lockstep resource wait --quiet'
await has_votes n1 2
await runs_db n2
say "a machine fails together with its board: the operator confirms that it is off"
switch_off n2
await says n1 'NO QUORUM' lockstep status
on n1 pcs stonith confirm n2 --force
await runs_db n1
rm -f "$work"/n1/root/var/lib/power/2.asked
boot n2
on n2 systemctl start lockstep
await has_votes n1 2
await runs_db n2
say "both lose power, and only n1 returns"
switch_off n1
switch_off n2
wait "${container[n1]}" "${container[n2]}" || true
boot n1
on n1 systemctl start lockstep
await says n1 'take-over' lockstep status
! on n1 pcs stonith confirm n2 --force || fail "a confirmation without effect counts as a success"
on n1 pcs quorum unblock --force
await runs_db n1
say "n2 joins again, is stopped in order, and is fenced all the same"
boot n2
on n2 systemctl start lockstep
await has_votes n1 2
on n2 pcs cluster stop
serve_power &
on n1 pcs stonith fence n2
await grep -qsx n2 "$work/fenced"
