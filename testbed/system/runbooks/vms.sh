# shellcheck shell=bash
# Types the guide for virtual machines with real libvirt and QEMU, and then breaks guests, migrations and hosts.
# A hook of libvirt witnesses each boot, so no check relies on the cluster's word.

shared=$work/vm
guests=(db app dns1 dns2)

# furnish_host MACHINE: lets QEMU run in a container, and adds the witness.
furnish_host() {
    local etc=$work/$1/root/etc/libvirt
    printf '%s\n' 'security_driver = "none"' 'namespaces = []' 'cgroup_controllers = []' 'user = "root"' \
        'group = "root"' 'remember_owner = 0' 'dynamic_ownership = 0' >>"$etc/qemu.conf"
    echo "host_uuid = \"$(cat /proc/sys/kernel/random/uuid)\"" >>"$etc/libvirtd.conf"
    install -D /dev/stdin "$etc/hooks/qemu" <<'X'
#!/bin/sh
case $2 in
migrate) touch "/run/arrives-$1" ;;
started) rm "/run/arrives-$1" 2>/dev/null || echo "$1" >>/srv/vm/boots ;;
release) rm -f "/run/arrives-$1" ;;
esac
X
    on "$1" sh -c 'echo StrictHostKeyChecking no >/root/.ssh/config; echo LogLevel ERROR >>/root/.ssh/config'
}

# define NAME PROCESSORS MEMORY: a guest that halts at once. Its memory is filled, so that a migration can be slow.
define() {
    cat >"$shared/$1.xml" <<X
<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <name>$1</name>
  <uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
  <memory unit='MiB'>$3</memory>
  <vcpu>$2</vcpu>
  <os><type arch='x86_64' machine='pc'>hvm</type><boot dev='hd'/></os>
  <features><tcg><tb-cache unit='MiB'>8</tb-cache></tcg></features>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file'><driver name='qemu' type='raw'/><source file='/srv/vm/halt.img'/><readonly/><target dev='vda'/></disk>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
  <qemu:commandline>
    <qemu:arg value='-device'/><qemu:arg value='loader,file=/srv/vm/filling,addr=0x200000,force-raw=on'/>
  </qemu:commandline>
</domain>
X
}

is_on() { on "$1" pgrep -f "^/usr/bin/qemu.*guest=$2," >/dev/null 2>&1; }
hosts_of() { for machine in "${machines[@]}"; do ! is_on "$machine" "$1" || echo "$machine"; done; }
# other_than MACHINE...
other_than() { printf '%s\n' "${machines[@]}" | grep -vxF "$(printf '%s\n' "$@")" | head -n 1; }
runs_on() { [ "$(hosts_of "$1")" = "$2" ]; }
is_migrating() { [ "$(hosts_of "$1" | wc -l)" = 2 ]; }
lockstep() { on "$seat" lockstep "$@"; }
refused() { ! lockstep "$@" || fail "lockstep $* has succeeded"; }
slow_down() { on "$(hosts_of "$1")" virsh -q migrate-setspeed "$1" 1 >/dev/null; }
has_booted_again() { grep -qx "$1" "$shared/boots"; }

# booted GUEST...: at rest, each guest runs once, and exactly these have booted since the last call.
booted() {
    local guest
    lockstep resource wait --quiet
    for guest in "${guests[@]}"; do
        [ "$(hosts_of "$guest" | wc -l)" = 1 ] || fail "$guest runs on: $(hosts_of "$guest" | xargs)"
    done
    [ "$(sort "$shared/boots" | xargs)" = "$(printf '%s\n' "$@" | sort | xargs)" ] ||
        fail "booted: $(xargs <"$shared/boots"); expected: $*"
    : >"$shared/boots"
}

# arrange GUEST HOST...: by live migrations, without constraints.
arrange() {
    while [ $# != 0 ]; do
        quietly lockstep resource move "$1" "$2" --force --wait
        quietly lockstep resource clear "$1" --wait
        shift 2
    done
}

# lose HOST: cuts its power.
lose() {
    cut_power "$1"
    seat=$(other_than "$1")
    await grep -sqx "$1" "$work/fenced"
}

# bring_back HOST
bring_back() {
    restore_power "$1"
    : >"$work/fenced"
    quietly lockstep node wait "$1"
}

guests_on() { for guest in "${guests[@]}"; do ! is_on "$1" "$guest" || echo "$guest"; done; }

seat=n1
# The sector has three instructions: no interrupts, halt, and back.
{ printf '\xfa\xf4\xeb\xfd'; head -c 506 /dev/zero; printf '\x55\xaa'; head -c 1048064 /dev/zero; } >"$shared/halt.img"
head -c 10M /dev/urandom >"$shared/filling"
: >"$shared/boots"
define db 2 48
define app 1 32
define dns1 1 16
define dns2 1 16
for machine in "${machines[@]}"; do furnish_host "$machine"; done
serve_power &
found_shop
# These guests have no system that could shut down, and libvirt does not take a bind mount for shared storage.
sed 's/migration_transport=ssh/& force_stop=true migrate_options=--unsafe/' docs/operate/virtual-machines.md >"$work/guide.md"
type_page "$work/guide.md"
booted "${guests[@]}"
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
guests+=(web)
on n1 sh -e /root/add-guest web 1 24
arrange web n2
lockstep node capacity n1,n2 hv_memory=80 --force --wait
booted web
lose n3
booted db
say "no guest has booted except after its own or its host's death"
