# shellcheck shell=bash
# Sourced by the runbooks for virtual machines: real libvirt and QEMU, without KVM.
# A hook of libvirt witnesses each boot, so no check relies on the cluster's word.

shared=$work/vm
guests=(db app dns1 dns2)
seat=n1
# These guests have no system that could shut down, and libvirt does not take a bind mount for shared storage.
parameters='force_stop=true migrate_options=--unsafe'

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
started) rm "/run/arrives-$1" 2>/dev/null || { date +%s%3N >"/srv/vm/$1.booted"; echo "$1" >>/srv/vm/boots; } ;;
release) rm -f "/run/arrives-$1" ;;
esac
X
    on "$1" sh -c 'echo StrictHostKeyChecking no >/root/.ssh/config; echo LogLevel ERROR >>/root/.ssh/config'
}

# define NAME PROCESSORS MEMORY [OPTION]...: a guest that halts at once, with these options of QEMU. Its memory is filled,
# so that a migration can be slow.
define() {
    local option options=
    for option in "${@:4}"; do options+="<qemu:arg value='$option'/>"; done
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
    $options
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
is_in_state() { says "$1" "^$3" virsh -q domstate --reason "$2"; }
has_booted_again() { grep -qx "$1" "$shared/boots"; }

# status_says PATTERN: ignores where lines are wrapped.
status_says() { { lockstep status || true; } | tr -s ' \n' ' ' | grep -E "$1" >/dev/null; }

# crawl GUEST HOST: begins a migration that would take a quarter of an hour. libvirt's least speed is a MiB per second.
crawl() {
    local source
    source=$(hosts_of "$1")
    slow_down "$1"
    lockstep resource move "$1" "$2" --force
    await says "$source" 'Memory processed' virsh domjobinfo "$1"
    on "$source" virsh -q qemu-monitor-command "$1" migrate-set-parameters '{"max-bandwidth": 10000}' >/dev/null
}

# booted GUEST...: at rest, each guest runs once and is not paused, and exactly these have booted since the last call.
booted() {
    local guest
    lockstep resource wait --quiet
    for guest in "${guests[@]}"; do
        [ "$(hosts_of "$guest" | wc -l)" = 1 ] || fail "$guest runs on: $(hosts_of "$guest" | xargs)"
        is_in_state "$(hosts_of "$guest")" "$guest" running || fail "$guest is frozen"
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

# add_guest NAME [NAME=VALUE]...: adds a guest that is defined.
add_guest() {
    guests+=("$1")
    # shellcheck disable=SC2086
    lockstep resource add-guest "/srv/vm/$1.xml" $parameters "${@:2}" --force --wait
}

# type_guide: founds the cluster, and types the guide for virtual machines.
type_guide() {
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
    sed "s/add-guest [^ ]*xml/& $parameters/" docs/operate/virtual-machines.md >"$work/guide.md"
    type_page "$work/guide.md"
    booted "${guests[@]}"
}
