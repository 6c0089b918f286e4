# shellcheck shell=bash
# Faults that only the kernel knows of: a pulled cable, a real ext4 and XFS after an error, and a full disk.

install_here e2fsprogs xfsprogs
serve_power &
found_shop --platform hypervisor
cluster() { quietly on n1 lockstep "$@"; }
status_has() { on n1 lockstep status | tr -s '\n ' ' ' | grep -qE "$1"; }

# host COMMAND...: the machine on which it succeeds.
host() {
    local machine
    for machine in "${machines[@]}"; do ! on "$machine" "$@" &>/dev/null || { echo "$machine"; return; }; done
    false
}
is_elsewhere() { host "${@:2}" | grep -vx "$1"; }

# moves OLD COMMAND...: waits until the command succeeds on another machine.
moves() {
    local began=$EPOCHREALTIME new
    new=$(await is_elsewhere "$@")
    say "on $new within $(((${EPOCHREALTIME/./} - ${began/./}) / 1000)) ms"
    cluster resource wait
}

# stays RESOURCE COMMAND...: neither the command nor the seconds after it lead to an action of the resource.
stays() {
    local before
    before=$(last_action "$1")
    "${@:2}"
    sleep 8
    [ "$(last_action "$1")" = "$before" ] || fail "$1 was stopped: ${*:2}"
}
last_action() { on n1 cibadmin -Q | grep -E "id=\"$1_last_0\"" | grep -oE 'transition-key="[^"]*"'; }

# cable STATE MACHINE...
cable() { for machine in "${@:2}"; do ip link set "front-$machine" "$1"; done; }
blink() { cable down "$1" && sleep 1 && cable up "$1"; }
has_address=(sh -c 'ip address show front | grep -q 10.78.0.100/')

for machine in "${machines[@]}"; do
    ip link add "front-$machine" up type veth peer front netns "${first[$machine]}"
    ip_on "$machine" address add "10.78.0.${machine#n}/24" dev front
    ip_on "$machine" link set front up
    # The agent Filesystem demands it, although a container loads no module.
    on "$machine" sh -c 'command -v modprobe >/dev/null || ln -s /bin/true /usr/sbin/modprobe'
done
cluster resource create address ocf:heartbeat:IPaddr2 ip=10.78.0.100 cidr_netmask=24 --wait
old=$(host "${has_address[@]}")

say "a link is away for a second"
stays address blink "$old"
say "the switch fails"
stays address cable down "${machines[@]}"
await status_has "address cannot be reached on $old: its link front is down. It stays"
mapfile -t others < <(printf '%s\n' "${machines[@]}" | grep -vx "$old")
return_slowly() { cable up "${others[@]}" && sleep 4 && cable up "$old"; }
stays address return_slowly
await says n1 '^OK' lockstep status --check
say "a cable is pulled, and only one other machine has one"
spare=$(printf '%s\n' "${machines[@]}" | grep -vx "$old" | tail -n 1)
mapfile -t cut < <(printf '%s\n' "${machines[@]}" | grep -vx "$spare")
cable down "${cut[@]}"
moves "$old" "${has_address[@]}"
[ "$(host "${has_address[@]}")" = "$spare" ] || fail "the address is on a dead link"
await status_has "address would not work on ${cut[0]} and ${cut[1]}: its link front is down"
stays address cable up "${cut[@]}"
await says n1 '^OK' lockstep status --check

# add_disk KIND [PARAMETER]...: a file system on a device that all machines share. Sets $device, $folder and $old.
add_disk() {
    local machine
    truncate -s 320M "$work/$1.img"
    "mkfs.$1" -q "$work/$1.img"
    device=$(losetup --find --show "$work/$1.img") folder=/srv/$1
    # The device is released when this script ends.
    # shellcheck disable=SC2034
    exec {holder}<"$device"
    losetup --detach "$device"
    for machine in "${machines[@]}"; do on "$machine" mknod "$device" b "$(stat -c %Hr "$device")" "$(stat -c %Lr "$device")"; done
    cluster resource create "$1" ocf:heartbeat:Filesystem "device=$device" "directory=$folder" "fstype=$1" "${@:2}" \
        --op monitor.on-fail=fence --wait
    is_writable=(sh -c "mountpoint $folder && touch $folder/file")
    old=$(host "${is_writable[@]}")
}
inject_error() { echo test >"/sys/fs/ext4/${device#/dev/}/trigger_fs_error"; }
lose_storage() { truncate -s 0 "$work/ext4.img" && losetup --set-capacity "$device" && inject_error; }

if grep -qw xfs /proc/filesystems; then
    say "XFS shuts down"
    add_disk xfs
    xfs_io -x -c shutdown "/proc/${first[$old]}/root$folder"
    moves "$old" "${is_writable[@]}"
    cluster resource delete --force xfs
else
    echo "SKIPPED: this kernel has not loaded XFS"
fi

say "a disk fills up"
add_disk ext4 options=errors=remount-ro
fill() { on "$old" sh -c "rm -f $folder/ballast; fallocate -l \$((\$(df -B1 --output=avail $folder | tail -n 1) - $1 * 1048576)) $folder/ballast"; }
fill 20
await says n1 "^WARNING: The disk of ext4 is nearly full on $old" lockstep status --check
stays ext4 fill 1
says n1 "^CRITICAL: The disk of ext4 is full on $old" lockstep status --check
on "$old" install -D /dev/stdin /usr/lib/ocf/resource.d/test/writer <<'END'
#!/bin/sh
case $1 in start) exit 1 ;; stop) ;; monitor) exit 7 ;; *) exit 3 ;; esac
END
cluster resource create writer ocf:test:writer "datadir=$folder" --unchecked
await says n1 "the disk of $folder is full" lockstep resource log writer
cluster resource delete --force writer
on "$old" rm "$folder/ballast"
await says n1 '^OK' lockstep status --check

say "an operator makes the file system read-only"
stays ext4 on "$old" mount -o remount,ro "$folder"
on "$old" mount -o remount,rw "$folder"

say "ext4 meets an error"
inject_error
moves "$old" "${is_writable[@]}"
await status_has "ext4 would not work on $old: $folder has become read-only after an error"
says n1 "has a fault on $old" lockstep resource rename ext4 data || fail "a rename would forget the fault"

say "the storage fails for all machines"
old=$(host "${is_writable[@]}")
stays ext4 lose_storage
await status_has "The file system of ext4 has failed on $old: .* It stays"
status_has "its device $device cannot be read"
[ ! -e "$work/fenced" ] || fail "a machine was fenced"
