# shellcheck shell=bash
# Sourced after site.sh: makes the machines virtual ones, with kernels of their own. It replaces the functions that know
# about containers. QEMU uses KVM if there is one.
#
# Guest nK has the address 10.77.0.K for the cluster and its clients, and 10.77.2.K for replication. Its management board
# is OpenIPMI's simulator at 10.77.1.K. Its disks are /dev/disk/by-id/data, and shared-1 to shared-3. /dev/watchdog resets it.

networks=(switch boards storage)
# shellcheck disable=SC2034
patience=600
export LOCKSTEP_CLIENT_PERIOD=1.5

boot_machines() {
    local machine number
    ip link set lo up
    for number in "${!networks[@]}"; do
        ip link add "${networks[number]}" address "02:00:00:00:0$number:09" up type bridge
        ip address add "10.77.$number.9/24" dev "${networks[number]}"
    done
    truncate --size 8M "$work"/shared-{1,2,3}
    make_image
    for machine in "${machines[@]}"; do
        mkdir "$work/$machine"
        cp "$work/image" "$work/$machine/root"
        truncate --size 64M "$work/$machine/data"
        for number in "${!networks[@]}"; do
            ip tuntap add "$machine-${networks[number]}" mode tap
            ip link set "$machine-${networks[number]}" master "${networks[number]}" up
        done
        start_board "$machine"
        board "$machine" set power 1
        printf 'Host %s\nHostName 10.77.1.10%s\n' "$machine" "${machine#n}" >>"$work/ssh"
    done
    rm "$work/image"
    printf '%s\n' 'Host *' "IdentityFile $work/id_ed25519" 'BatchMode yes' 'LogLevel quiet' 'ConnectTimeout 30' \
        'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'KexAlgorithms curve25519-sha256' \
        'ControlMaster auto' "ControlPath $work/%n/ssh" 'ControlPersist yes' 'ServerAliveInterval 8' >>"$work/ssh"
    for machine in "${machines[@]}"; do await on "$machine" true; done
}

# make_image: one disk for all guests. They know their names from the kernel's command line.
make_image() {
    local root=$work/root unit
    mkdir "$work"/{upper,work,root}
    mount -t overlay overlay "$root" -o "lowerdir=$LOCKSTEP_DEBIAN,upperdir=$work/upper,workdir=$work/work"
    furnish_system "$root"
    rm -f "$root"/etc/{hostname,resolv.conf}
    : >"$root/etc/machine-id"
    printf '127.0.0.1 localhost\n10.77.0.1 n1\n10.77.0.2 n2\n10.77.0.3 n3\n' >"$root/etc/hosts"
    # shellcheck disable=SC2016
    echo 'KERNEL=="vd?", SYMLINK+="disk/by-id/$attr{serial}"' >"$root/etc/udev/rules.d/90-disks.rules"
    cat >"$root/etc/systemd/system/addresses.service" <<'X'
[Unit]
Before=network.target
Wants=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'modprobe virtio_net; k=$$(hostname | tr -d n); for end in 0.$$k 1.10$$k 2.$$k; do \
    ip address add 10.77.$$end/24 dev eth$${end%%.*}; ip link set eth$${end%%.*} up; done'
X
    ln -s ../addresses.service "$root/etc/systemd/system/multi-user.target.wants/"
    # An emulated processor needs many seconds for each of these.
    rm -f "$root"/etc/systemd/system/*.wants/{nfs,pcsd}* "$root"/etc/init.d/* "$root"/lib/systemd/system-generators/{booth,systemd}-*
    rm "$root"/lib/systemd/system/sysinit.target.wants/*mount
    sed -i 's/--type=all/--subsystem-match=block/' "$root/lib/systemd/system/systemd-udev-trigger.service"
    echo 'UsePAM no' >"$root/etc/ssh/sshd_config.d/quick.conf"
    # So does a controller that wakes a hundred times a second.
    install -D -m 644 /dev/stdin "$root/etc/systemd/system/lockstep.service.d/ticks.conf" <<'X'
[Service]
ExecStartPre=-sh -c 'sed -i "s/^tick_ms.*/tick_ms = 100/; s/^heartbeat_ms.*/heartbeat_ms = 300/" /etc/lockstep/lockstep.toml; sync'
X
    for unit in {getty,timers}.target {blk-availability,e2scrub_reap,ldconfig,logd,lvm2-monitor,modprobe@}.service \
        systemd-{binfmt,logind,random-seed,sysusers,update-utmp}.service; do
        ln -sf /dev/null "$root/etc/systemd/system/$unit"
    done
    mke2fs -q -t ext4 -d "$root" "$work/image" 3G >/dev/null
}

start_board() {
    local home=$work/$1 number=${1#n}
    ip address add "10.77.1.$number/24" dev boards
    cat >"$home/board.conf" <<X
name "$1"
set_working_mc 0x20
startlan 1
addr 10.77.1.$number 623
priv_limit admin
allowed_auths_admin md5
guid $(printf %032d "$number")
endlan
chassis_control "$PWD/testbed/system/lib/board $home"
user 2 true "admin" "secret" admin 10 md5
X
    printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02' 'mc_enable 0x20' >"$home/board.emu"
    ipmi_sim --nostdio --nopersist --config-file "$home/board.conf" --command-file "$home/board.emu" >"$home/board.log" 2>&1 &
}

board() { testbed/system/lib/board "$work/$1" "${@:2}"; }
switch_off() { board "$1" set power 0; }
serve_power() { :; }

# cut_power MACHINE...: in the same instant. Their boards still answer, but cannot switch them on.
cut_power() {
    local machine processes=()
    for machine; do
        touch "$work/$machine/unplugged"
        processes+=("$(<"$work/$machine/pid")")
    done
    kill -KILL "${processes[@]}"
    for machine; do switch_off "$machine"; done
}

boot() {
    rm -f "$work/$1/unplugged"
    board "$1" set power 1
    await on "$1" true
}
restore_power() { boot "$1"; }

# isolate NETWORK on|off: the guests no longer reach each other there. Clients still reach them.
isolate() { for machine in "${machines[@]}"; do bridge link set dev "$machine-$1" isolated "$2"; done; }

on() {
    local command=("${@:2}")
    ssh -F "$work/ssh" "$1" "${command[@]@Q}"
}

type_page() { "$LOCKSTEP_PROGRAMS/lockstep-testbed" guide --ssh "$work/ssh" "$(form_of "$1")" || fail "$1"; }

# slow_down: gives emulated agents ten times the time, and calls their monitors a tenth as often.
slow_down() {
    quietly on n1 crm_attribute --type op_defaults --name timeout --update 200s
    quietly on n1 sh -c 'lockstep config show | sed -E "/<op /s/ (timeout|interval)=\"[1-9][0-9]*/&0/g" | lockstep config replace - --wait'
}

boot_id() { on "$1" cat /proc/sys/kernel/random/boot_id; }

# is_whole: whether all machines are online, and nothing is left to do.
is_whole() {
    sleep 3
    [ "$(on n1 lockstep node list 2>&1 | grep -c ' online')" = ${#machines[@]} ] && on n1 lockstep resource wait --quiet
}
