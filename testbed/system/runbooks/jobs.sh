# shellcheck shell=bash
# Timers, sockets and paths stop with the units that they have started, and many jobs of systemd hold up no action.

serve_power &
found_shop
cluster() { quietly on n1 lockstep "$@"; }
# unit NAME LINE...: writes a unit on n1.
unit() { printf '%s\n' "${@:2}" >"$work/n1/root/etc/systemd/system/$1"; }
is_busy() { says "$1" '^activ' systemctl is-active "$2"; }
# add NAME UNIT: a resource that only runs on n1.
add() {
    cluster resource create "$1" "systemd:$2" --unchecked --option target-role=Stopped "${@:3}"
    for machine in n2 n3; do cluster resource ban "$1" $machine --force; done
    cluster resource enable "$1" --wait
}

say "the nightly job of the manual ends before the demotion"
for machine in "${machines[@]}"; do
    printf '#!/bin/sh\ntrap "crm_mon -1 >/root/at-the-end; exit" TERM\nsleep 1d & wait\n' |
        install /dev/stdin "$work/$machine/root/usr/local/sbin/nightly"
done
cluster resource create db ocf:heartbeat:Stateful --promotable --wait
type_section docs/reference/agents.md "A nightly job on the primary's machine"
host=$(on n1 crm_resource --locate --resource nightly | grep -o 'n[123]$') other=n1
[ "$host" != n1 ] || other=n2
on "$host" systemctl start --no-block nightly.service
await on "$host" pgrep -f '^sleep 1d'
cluster resource move db $other --wait
cluster resource wait
! is_busy "$host" nightly.service || fail "the job has stayed on $host"
on "$host" grep -E "(Promoted|Masters): \[ $host " /root/at-the-end || fail "the job has outlived the demotion"
is_busy $other nightly.timer || fail "the timer has not moved"

say "a timer that would repeat the job is a finding"
echo Persistent=true >>"$work/n3/root/etc/systemd/system/nightly.timer"
on n3 systemctl daemon-reload
says n1 'nightly would repeat its job after a move to n3' lockstep check || fail "$(on n1 lockstep check)"

say "sockets and paths"
unit one.socket '[Socket]' ListenStream=127.0.0.1:7001
unit each.socket '[Socket]' ListenStream=127.0.0.1:7002 Accept=yes
unit inbox.path '[Path]' PathExists=/run/letter
for service in one each@ inbox; do unit "$service.service" '[Service]' 'ExecStart=/bin/sleep 2d'; done
on n1 systemctl daemon-reload
for trigger in one.socket each.socket inbox.path; do add "${trigger%.*}" $trigger; done
on n1 bash -c ': </dev/tcp/127.0.0.1/7001; : </dev/tcp/127.0.0.1/7002; : </dev/tcp/127.0.0.1/7002; touch /run/letter'
await says n1 '^4$' pgrep --count -f 'sleep 2d$'
for name in one each inbox; do cluster resource disable $name --wait; done
! on n1 pgrep -af 'sleep 2d$' || fail "a triggered unit has stayed"

say "a job that takes longer to stop than its timer may"
unit slow.timer '[Timer]' OnCalendar=02:30
unit slow.service '[Service]' Type=oneshot KillSignal=SIGCONT TimeoutStopSec=1h 'ExecStart=/bin/sleep 3d'
on n1 systemctl daemon-reload
add slow slow.timer --op stop.timeout=16s
on n1 systemctl start --no-block slow.service
await on n1 pgrep -f 'sleep 3d$'
cluster resource disable slow --wait
! on n1 pgrep -af 'sleep 3d$' || fail "the slow job has stayed"

say "a unit that wants a hundred others"
unit part@.service '[Unit]' PartOf=pool.service DefaultDependencies=no '[Service]' Type=oneshot RemainAfterExit=yes ExecStart=/bin/true
unit pool.service '[Unit]' "Wants=$(seq -s ' ' -f part@%g.service 100)" '[Service]' 'ExecStart=/bin/sleep infinity'
on n1 systemctl daemon-reload
add pool pool
for _ in 1 2 3; do
    cluster resource disable pool --wait
    cluster resource enable pool --wait
done
says n1 'no failures' lockstep resource log pool || fail "$(on n1 lockstep resource log pool)"
[ ! -e "$work/fenced" ] || fail "$(<"$work/fenced") was fenced"
