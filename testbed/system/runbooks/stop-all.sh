# shellcheck shell=bash
# Stops and starts whole clusters of three and of two machines, with pcs and crmsh.
serve_power &
await_pcsd
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret

# set_up MACHINE...: a cluster with a web site, whose policy would leave the site running without a quorum.
set_up() {
    local machine
    members=("$@")
    on n1 pcs cluster setup shop "$@" --start --wait=120
    for machine; do
        on n1 lockstep fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}"
        on "$machine" sh -c "ssh-keyscan $* >/root/.ssh/known_hosts 2>/dev/null"
    done
    on n1 lockstep option set no-quorum-policy=freeze
    on n1 lockstep resource create site systemd:apache2
    await serves
}

serves() {
    local machine
    for machine in "${members[@]}"; do
        if on "$machine" systemctl --quiet is-active apache2; then return; fi
    done
    return 1
}

all_have_stopped() {
    local machine
    ! serves || fail "the web site still runs"
    for machine in "${members[@]}"; do
        says "$machine" '^inactive$' systemctl is-active lockstep || fail "Lockstep did not end in order on $machine"
        ! grep -qsx lockstep "/proc/${first[$machine]}"/root/proc/[0-9]*/comm || fail "an executor runs on $machine"
    done
    [ ! -e "$work/fenced" ] || fail "machines were fenced: $(<"$work/fenced")"
}

# stop_with TOOL: stops and starts all machines with pcs or crm.
stop_with() {
    say "$1 stops and starts ${members[*]}"
    on n1 "$1" cluster stop --all
    all_have_stopped
    on n1 "$1" cluster start --all
    await serves
    await has_votes n1 "${#members[@]}"
    await says n1 "^${members[-1]} .*online" lockstep node list
}

set_up n1 n2 n3
stop_with crm
say "pcs stops three machines, and two of them start again"
on n1 pcs cluster stop --all
all_have_stopped
on n1 pcs cluster start n1 n2
await on n1 lockstep node confirm-down n3 --force
await serves
say "the last of them stops without a quorum"
on n1 pcs cluster stop n1 --force
on n2 pcs cluster stop
all_have_stopped

on n1 pcs cluster destroy --all
set_up n1 n2
stop_with pcs
stop_with crm
[ ! -e "$work/fenced" ] || fail "machines were fenced: $(<"$work/fenced")"
