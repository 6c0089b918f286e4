# shellcheck shell=bash
# Sourced by scripts that need machines with systemd and nothing but Debian: containers, on a network that nothing else is
# on. All of it ends with the script.
#   LOCKSTEP_DEBIAN=DIR    a root folder that debootstrap has made, to spare making one
#   LOCKSTEP_BARE=1        types the guides without the operations and options of their resources
. testbed/system/lib/debian.sh
. testbed/system/lib/programs.sh

# A command that fails without a word is named.
set -o errtrace
trap 'echo "FAILED at line $LINENO of ${BASH_SOURCE[0]}: $BASH_COMMAND" >&2' ERR

# install_here PACKAGE...: what the script itself needs. Ends it where there is nothing to do that with.
install_here() {
    if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
        echo "SKIPPED: needs root on Debian"
        exit 0
    fi
    install_packages "$@"
}

say() { printf -- '--> %s\n' "$*"; }
quietly() { "$@" >"$work/log" 2>&1 || { tail -n 40 "$work/log" >&2; exit 1; }; }

# make_debian [RELEASE]: a root folder, of this machine's release if none is given.
# shellcheck disable=SC2120
make_debian() {
    local mirror release
    [ -z "${LOCKSTEP_DEBIAN:-}" ] || return 0
    export LOCKSTEP_DEBIAN=$work/debian
    # shellcheck disable=SC2016
    read -r mirror release < <(apt-get indextargets --format '$(SITE) $(CODENAME)' 'Created-By: Packages' 'Origin: Debian')
    quietly debootstrap --variant=minbase --include=dbus,rpm,systemd-sysv "${1:-$release}" "$LOCKSTEP_DEBIAN" "$mirror"
}

# install_there PACKAGE...: installs packages in that root folder, and starts none of their services.
install_there() {
    cp /etc/resolv.conf "$LOCKSTEP_DEBIAN/etc/"
    printf '#!/bin/sh\nexit 101\n' >"$LOCKSTEP_DEBIAN/usr/sbin/policy-rc.d"
    chmod 755 "$LOCKSTEP_DEBIAN/usr/sbin/policy-rc.d"
    DEBIAN_FRONTEND=noninteractive quietly unshare --mount chroot "$LOCKSTEP_DEBIAN" sh -ec "
        mount -t proc proc /proc
        apt-get update
        apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io $*"
    rm "$LOCKSTEP_DEBIAN/usr/sbin/policy-rc.d"
}

# own_groups: this script's control groups, in the hierarchies in which systemd tracks processes, and in that for memory.
own_groups() {
    local hierarchy
    findmnt --noheadings --first-only --output TARGET --types cgroup2 |
        sed "s|$|$(sed -n 's/^0:://p' /proc/self/cgroup)|" || true
    for hierarchy in name=systemd memory; do
        findmnt --noheadings --first-only --output TARGET --types cgroup --options "rw,$hierarchy" |
            sed "s|$|$(sed -n "s/.*:$hierarchy://p" /proc/self/cgroup)|" || true
    done
}

# apart COMMAND...: has machines, mounts, control groups and the network end with this command.
apart() {
    local group status=0
    export LOCKSTEP_GROUP=lockstep-machines-$$
    unshare --mount --net --pid --fork --kill-child --mount-proc "$@" || status=$?
    for group in $(own_groups); do
        find "$group/$LOCKSTEP_GROUP" -depth -type d -delete 2>/dev/null || true
    done
    return $status
}

# run_machine MACHINE ROOT: in a control group of its own. Otherwise, equal units of all machines would share theirs.
run_machine() {
    local group
    for group in $(own_groups); do
        mkdir -p "$group/$LOCKSTEP_GROUP/$1"
        echo 0 >"$group/$LOCKSTEP_GROUP/$1/cgroup.procs"
    done
    exec systemd-nspawn --quiet --register=no --keep-unit --boot --directory "$2" --machine "$1" \
        --capability CAP_IPC_LOCK --resolv-conf=off --network-bridge switch
}

machines=(n1 n2 n3)
declare -A first container

# boot_machines: those in `machines`; n1 is at 10.77.0.1. `prepare MACHINE ROOT` may put something there before.
boot_machines() {
    local machine root
    ip link set lo up
    # Otherwise it takes the address of a port, and changes it when that machine goes.
    ip link add switch address 02:00:00:00:00:09 type bridge
    ip address add 10.77.0.9/24 dev switch
    ip link set switch up
    mkdir -p /run/systemd/nspawn
    mount -t tmpfs tmpfs /run/systemd/nspawn
    for machine in "${machines[@]}"; do
        root=$work/$machine/root
        mkdir -p "$work/$machine"/{upper,work,root}
        mount -t overlay overlay "$root" \
            -o "lowerdir=$LOCKSTEP_DEBIAN,upperdir=$work/$machine/upper,workdir=$work/$machine/work"
        echo "$machine" >"$root/etc/hostname"
        { echo '127.0.0.1 localhost'; printf '%s\n' "${machines[@]}" | sed -E 's/^n(.*)/10.77.0.\1 &/'; } >"$root/etc/hosts"
        rm -f "$root/etc/machine-id"
        # They take dpkg's lock at a random time of day.
        systemctl --quiet --root "$root" mask apt-daily.timer apt-daily-upgrade.timer
        prepare "$machine" "$root"
        boot "$machine"
    done
}

# boot MACHINE: starts a machine that is off. It gets its address only after systemd has begun to start services.
boot() {
    rm -f "$work"/n?/root/var/lib/power/"${1#n}".dead
    run_machine "$1" "$work/$1/root" </dev/null >"$work/$1/console" 2>&1 &
    container[$1]=$!
    (await has_booted "$1") 2>/dev/null || { cat "$work/$1/console" >&2; exit 1; }
    has_booted "$1"
    # For functions that run in the background.
    echo "${first[$1]}" >"$work/$1/first"
    nsenter --target "${first[$1]}" --net ip address add "10.77.0.${1#n}/24" dev host0
    nsenter --target "${first[$1]}" --net ip link set host0 up
}

# has_booted MACHINE: also notes its first process.
has_booted() {
    first[$1]=$(pgrep --parent "${container[$1]}" --newest) && on "$1" test -S /run/dbus/system_bus_socket
}

# await COMMAND...: repeats it until it succeeds, for at most $patience seconds.
patience=120
await() {
    local limit=$((SECONDS + patience))
    until "$@"; do
        ((SECONDS < limit)) || fail "not within $patience s: $*"
        sleep 0.3
    done
}

# on MACHINE COMMAND...
on() {
    local pid=${first[$1]}
    shift
    nsenter --target "$pid" --mount --uts --ipc --net --pid --root --wd -- \
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@"
}

# form_of PAGE: prints its path, or that of a copy without operations and options. It keeps those that say which copies of a
# service run.
form_of() {
    [ -n "${LOCKSTEP_BARE:-}" ] || { echo "$1" && return; }
    sed -E 's/--option (promoted-max|clone-max|target-role)=/--option=\1=/g
        s/ --op(tion)? [^ ]+=[^ ]+//g; s/ op monitor interval=[^ ]+//' "$1" >"$work/bare.md"
    echo "$work/bare.md"
}

# type_page PAGE: types its commands on the machines.
type_page() {
    "$LOCKSTEP_PROGRAMS/lockstep-testbed" guide --machines "${first[n1]},${first[n2]},${first[n3]}" "$(form_of "$1")" ||
        fail "$1"
}

# type_section PAGE HEADING: the same for the text below one heading.
type_section() {
    awk -v heading="$2" '/^##+ / { is_inside = substr($0, index($0, " ") + 1) == heading } is_inside' "$1" >"$work/section.md"
    [ -s "$work/section.md" ] || fail "$1 has no section '$2'"
    (type_page "$work/section.md") >"$work/log" 2>&1 || { tail -n 80 "$work/log" >&2; exit 1; }
}

# pid MACHINE UNIT: its main process.
pid() { on "$1" systemctl show --property MainPID --value "$2"; }

fail() {
    echo "FAILED: $*" >&2
    for machine in "${machines[@]}"; do
        on "$machine" journalctl --no-pager --unit 'lockstep*' --unit 'corosync-q*' --unit pacemaker --lines 12 >&2 || true
    done
    exit 1
}
