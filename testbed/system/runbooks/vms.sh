# shellcheck shell=bash
# Types the guide for virtual machines, and then breaks guests, migrations and hosts.
. testbed/system/lib/libvirt.sh

type_guide
! says n1 'cli-prefer' lockstep config show || fail "cluster balance has left a constraint"
arrange db n1 app n2 dns2 n3 dns1 n1
booted

say "a guest is migrated by hand"
on n2 virsh -q migrate --live --unsafe app qemu+ssh://n3/system
await says n1 'app was found on n3' lockstep status
booted
runs_on app n3 || fail "app has not stayed on n3"

say "a guest that has migrated is watched"
lockstep resource update app --op monitor.interval=1h --wait
arrange app n2
on n2 pkill -KILL -f 'guest=app,'
await has_booted_again app
booted app
lockstep resource cleanup app --wait

say "a host refuses the others' keys"
on n3 mv /root/.ssh/authorized_keys /root/.ssh/refused
says n1 'cannot migrate from n1.* to n3' lockstep check || fail "check has missed the broken path"
refused resource move db n3 --wait
says n1 'db could not migrate from n1 to n3, and stays on n1' lockstep status || fail "status does not say so"
lockstep resource clear db --wait
on n2 mv /root/.ssh/authorized_keys /root/.ssh/refused
refused node standby n1 --force --wait
lockstep node online n1 --wait
on n1 mv /root/.ssh/authorized_keys /root/.ssh/refused
refused cluster restart --yes
lockstep cluster restart --cancel
lockstep node online "${machines[@]}" --wait
for machine in "${machines[@]}"; do on "$machine" mv /root/.ssh/refused /root/.ssh/authorized_keys; done
booted
lockstep check

say "an operator changes their mind during a migration"
slow_down app
lockstep resource move app n3
await is_migrating app
lockstep resource move app n2 --force --wait
lockstep resource clear app --wait
booted

say "a migration times out"
lockstep resource update db --op migrate_to.timeout=4s --wait
slow_down db
refused resource move db n3 --wait
lockstep resource clear db --wait
lockstep resource update db --op migrate_to.timeout=30min --wait
booted

say "libvirt dies"
on n2 systemctl stop libvirtd.service libvirtd{,-ro,-admin}.socket
await says n1 'fail-count-hypervisor#' cibadmin -Q
booted
lockstep resource cleanup hypervisor --wait

say "a host dies while a guest migrates between the two others"
slow_down db
mapfile -t lost < <(guests_on n3)
lockstep resource move db n2
await is_migrating db
lose n3
is_migrating db || fail "the fencing has waited for the migration"
booted "${lost[@]}"
lockstep resource clear db --wait
bring_back n3

say "the target of a migration dies"
slow_down db
lockstep resource move db n3
await is_migrating db
lose n3
booted
lockstep resource clear db --wait
bring_back n3

say "a guest fits only after another has migrated"
arrange db n3 dns1 n1 app n1
runs_on dns2 n2 || fail "dns2 is on $(hosts_of dns2)"
define web 1 24
add_guest web
arrange web n2
lockstep node capacity n1,n2 hv_memory=80 --force --wait
booted web
lose n3
booted db
say "no guest has booted except after its own or its host's death"
