# shellcheck shell=bash
# Plants defects on a standby machine, and compares what `lockstep check` predicts with a real failover.
agents=/usr/lib/ocf/resource.d/site
units=/etc/systemd/system
secret=/var/lib/pacemaker/lrm/secrets/no-secret/fake
services=()

# create NAME AGENT [PARAMETER]...: a service that runs on n1, and may fail over to n2 only.
create() {
    on n1 lockstep resource create "$@" --option target-role=Stopped
    on n1 lockstep constraint location "$1" n1
    on n1 lockstep resource ban "$1" n3
    on n1 lockstep resource enable "$1"
    services+=("$1")
} >/dev/null

furnish_agents() {
    on "$1" sh -e <<X
mkdir -p $agents
install /usr/lib/ocf/resource.d/heartbeat/Dummy $agents/Copy
printf '#!/bin/sh\ncase \$1 in start) touch /run/script;; stop) rm -f /run/script;; status) [ -e /run/script ] || exit 3;; esac\n' >/etc/init.d/script
chmod +x /etc/init.d/script
X
}

furnish_services() {
    on "$1" sh -e <<X
mkdir -p ${secret%/*}
printf '#!/bin/sh\nexec sleep infinity\n' | tee /srv/program /srv/other /srv/daemon >/dev/null
chmod +x /srv/program /srv/other /srv/daemon
useradd --create-home worker
echo word >$secret
printf word | md5sum | cut -c-32 >$secret.sign
ip link add spare0 type bridge
ip link set spare0 up
for unit in no-unit masked bad-unit no-daemon healthy-unit at-boot; do
    [ \$unit = no-daemon ] && program=daemon || program=other
    printf '[Service]\nType=exec\nExecStart=/srv/%s\n[Install]\nWantedBy=multi-user.target\n' \$program >$units/\$unit.service
done
systemctl daemon-reload
X
}

# predict: checks the machines, which must give a warning, and prints what the loss of n1 would take down.
predict() {
    ! on n3 lockstep check >"$work/check" || fail "no warning"
    on n3 lockstep drill --what n1 --json | python3 -c '
import json, sys
drill, = json.load(sys.stdin)
print(*["quorum"] if drill["quorum_lost"] else sorted(lost["service"] for lost in drill["lost"]))'
}

has_settled() {
    local status=0
    ! says n3 'NO QUORUM' lockstep status || return 0
    on n3 lockstep resource wait --quiet --timeout 5 2>/dev/null || status=$?
    # It ends with 1 if services stay down.
    ((status <= 1))
}

# fail_over: switches n1 off, and prints what stays down.
fail_over() {
    local list service
    rm -f "$work/fenced"
    switch_off n1
    await grep -qsx n1 "$work/fenced"
    await has_settled >&2
    if grep -qx n2 "$work/fenced"; then
        echo quorum
        return
    fi
    list=$(on n3 lockstep resource list)
    for service in "${services[@]}"; do
        grep -qE "^ *$service .* started on n2$" <<<"$list" || echo "$service"
    done | LC_ALL=C sort | xargs
}

# compare EXPECTED: the prediction, the outcome and this list must be equal.
compare() {
    local predicted real
    predicted=$(predict)
    real=$(fail_over)
    [[ $predicted == "$real" && $real == "$1" ]] || fail "predicted: $predicted; real: $real; planted: $1"
}

await_pcsd
on n1 pcs host auth n1 n2 n3 -u hacluster -p secret
on n1 pcs cluster setup shop n1 n2 n3 --start
await has_votes n1 3
for machine in "${machines[@]}"; do
    furnish_agents "$machine"
    on n1 lockstep fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}"
done
serve_power &
create copy ocf:site:Copy
create script lsb:script
on n1 lockstep resource wait --quiet

say "a fence device that does not answer is found before it is needed"
for machine in "${machines[@]}"; do on "$machine" touch /var/lib/power/1.broken; done
says n3 'n1 cannot be fenced: board1 fails its check' lockstep check || fail "the device is trusted"
for machine in "${machines[@]}"; do on "$machine" rm /var/lib/power/1.broken; done

for defect in "rm $agents/Copy" "chmod -x $agents/Copy" "rm /etc/init.d/script"; do
    say "after '$defect' on n2, a failover gets n2 fenced, too"
    on n2 sh -c "$defect"
    compare quorum
    wait "${container[n1]}" "${container[n2]}" || true
    for machine in n1 n2; do
        boot "$machine"
        furnish_agents "$machine"
        on "$machine" systemctl start lockstep
    done
    await has_votes n1 3
    on n1 lockstep resource cleanup
    await says n1 '^ *copy .* started on n1$' lockstep resource list
    on n1 lockstep resource wait --quiet
done

for machine in "${machines[@]}"; do furnish_services "$machine"; done
create no-program ocf:heartbeat:anything binfile=/srv/program
create no-user ocf:heartbeat:anything binfile=/srv/other user=worker pidfile=/tmp/no-user.pid
create no-config ocf:heartbeat:apache
create no-interface ocf:heartbeat:IPaddr2 ip=10.78.0.100 cidr_netmask=24 nic=spare0
create no-secret ocf:heartbeat:Dummy fake=lrm://
for unit in no-unit masked bad-unit no-daemon healthy-unit at-boot; do create "$unit" "systemd:$unit"; done
on n1 lockstep resource wait --quiet

say "healthy machines give no warning"
await on n3 lockstep check

say "nine more defects on n2 take down their own services, and no others"
on n2 sh -e <<X
rm /srv/program /srv/daemon $secret /etc/apache2/apache2.conf $units/no-unit.service
userdel worker
ip link delete spare0
ln -sf /dev/null $units/masked.service
printf '[Service]\nType=exec\n' >$units/bad-unit.service
systemctl enable --quiet at-boot
systemctl daemon-reload
X
compare "bad-unit masked no-config no-daemon no-interface no-program no-secret no-unit no-user"
! grep -q 'also starts at boot' "$work/check" || fail "a boot would start an enabled unit"
