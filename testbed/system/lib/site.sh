# shellcheck shell=bash
# Furnishes the machines of a runbook with ssh keys, management boards and a web site, and has the checks that runbooks share.

prepare() { furnish_site "$@"; }

# furnish_site MACHINE ROOT
furnish_site() {
    furnish_system "$2"
    furnish_power "$2"
    # crmsh asks the firmware whether it is in a cloud. A container would see the tables of its host, or fail without any.
    printf '#!/bin/sh\necho Not Specified\n' | install /dev/stdin "$2/usr/sbin/dmidecode"
    echo "$1" >"$2/var/www/html/index.html"
    # Shared storage.
    mkdir -p "$work/vm" "$2/srv/vm"
    mount --bind "$work/vm" "$2/srv/vm"
}

# furnish_system ROOT
furnish_system() {
    # The packages may be older than the program that is tried.
    install "$LOCKSTEP_PROGRAMS/lockstep" "$1/usr/bin/lockstep"
    install -t "$1/usr/bin" packaging/lockstep-postgresql
    install -m 644 -t "$1/lib/systemd/system" node/systemd/*.service
    install -D -m 644 packaging/sbd.conf "$1/lib/systemd/system/sbd.service.d/lockstep.conf"
    echo hacluster:secret | chroot "$1" chpasswd
    # Nothing of the cluster starts with a new machine, and no address changes by itself.
    mkdir -p "$1/etc/systemd/system-preset"
    printf 'disable %s\n' 'lockstep*' 'corosync*' 'booth*' 'postgresql*' 'mariadb*' 'redis*' 'libvirt*' \
        {apache2,etcd,keepalived,nginx,pacemaker,patroni}.service >"$1/etc/systemd/system-preset/0.preset"
    rm -f "$1"/etc/systemd/system/*.wants/{apache2,booth,corosync,etcd,keepalived,libvirt,mariadb,nginx,pacemaker,patroni,postgresql,redis}*
    ln -sf /dev/null "$1/etc/systemd/system/systemd-networkd.service"
    mkdir -p "$1/root/.ssh"
    cp "$work"/id_ed25519{,.pub} "$1/root/.ssh/"
    cp "$work/id_ed25519.pub" "$1/root/.ssh/authorized_keys"
    furnish_csync2 "$1"
}

# furnish_power ROOT: management boards that answer after 0.3 s. This script is behind them: see `serve_power`.
# A file 2.slow or 2.unreachable in a machine's /var/lib/power makes the board of n2 so, for that machine.
furnish_power() {
    mkdir "$1/var/lib/power"
    cat >"$1/usr/sbin/fence_ipmilan" <<'X'
#!/bin/bash
declare -A given=()
while IFS='=' read -r name value; do given[$name]=$value; done
board=${given[ip]##*.}
[ ! -e "/var/lib/power/$board.slow" ] || sleep 8
[ ! -e "/var/lib/power/$board.unreachable" ] || { sleep 2; echo "Connection timed out" >&2; exit 1; }
case ${given[action]:-$1} in
metadata | -o)
    echo '<resource-agent name="fence_ipmilan"><parameters><parameter name="action"/><parameter name="ip" required="1"/>
        <parameter name="username"/><parameter name="password"/><parameter name="disable_timeout"/></parameters>
        <actions><action name="off"/><action name="on"/>
        <action name="reboot"/><action name="monitor"/><action name="status"/><action name="metadata"/></actions></resource-agent>'
    ;;
status)
    sleep 0.3
    [ ! -e "/var/lib/power/$board.broken" ] || exit 1
    [ ! -e "/var/lib/power/$board.dead" ] || { echo "Status: OFF"; exit 2; }
    ;;
off | reboot)
    rm -f "/var/lib/power/$board.off"
    touch "/var/lib/power/$board.asked"
    sleep 0.3
    until [ -e "/var/lib/power/$board.off" ]; do ((SECONDS < 60)) || exit 1; sleep 0.1; done
    ;;
esac
X
    chmod +x "$1/usr/sbin/fence_ipmilan"
}

# switch_off MACHINE: all its processes end with the first one.
switch_off() { kill -KILL "$(<"$work/$1/first")" 2>/dev/null || true; }

# cut_power MACHINE: also keeps its kernel from closing connections, and has its board say that it is off.
cut_power() {
    local folder
    ip link set "vb-$1" nomaster
    switch_off "$1"
    for folder in "$work"/n?/root/var/lib/power; do : >"$folder/${1#n}.dead"; done
}

# restore_power MACHINE: open connections may have kept its old link alive.
restore_power() {
    wait "${container[$1]}" || true
    ip link delete "vb-$1" 2>/dev/null || true
    boot "$1"
}

# found_shop [OPTION]...: a cluster of all machines with their boards, as in the tutorial.
found_shop() {
    on n1 sh -c 'echo StrictHostKeyChecking no >/root/.ssh/config'
    for machine in "${machines[@]}"; do await on n1 ssh -q "$machine" true; done
    quietly on n1 lockstep cluster create --name shop "$@" "${machines[@]}"
    for machine in "${machines[@]}"; do
        quietly on n1 lockstep fence create "board${machine#n}" fence_ipmilan "$machine" "ip=10.77.1.${machine#n}"
    done
}

# serve_power: switches machines off when a board is asked to, and lists them in $work/fenced. They stay off until `boot`.
serve_power() {
    local asked board
    while sleep 0.1; do
        for asked in "$work"/n?/root/var/lib/power/?.asked; do
            [ -e "$asked" ] || continue
            board=$(basename "$asked" .asked)
            switch_off "n$board"
            echo "n$board" >>"$work/fenced"
            mv "$asked" "${asked%.asked}.off"
        done
    done
}

# furnish_csync2 ROOT: Debian's crmsh 4.4 and csync2 look for their files in different places, so a stand-in copies the files.
furnish_csync2() {
    mkdir -p "$1/etc/csync2"
    ln -sf ../csync2.cfg "$1/etc/csync2/csync2.cfg"
    ln -sf ../csync2.key_hagroup "$1/etc/csync2/key_hagroup"
    printf '[Socket]\nListenStream=30865\nAccept=yes\n' >"$1/etc/systemd/system/csync2.socket"
    printf '[Service]\nExecStart=/bin/true\n' >"$1/etc/systemd/system/csync2@.service"
    cat >"$1/usr/sbin/csync2" <<'X'
#!/bin/bash
case $1 in
-k) head -c 48 /dev/urandom | base64 >"$2" ;;
-*x*)
    for host in $(sed -n 's/^\s*host \(.*\);/\1/p' /etc/csync2.cfg | grep -vx "$(hostname)"); do
        for file in $(sed -n 's/^include \(.*\);/\1/p' /etc/csync2.cfg); do
            [ ! -f "$file" ] || scp -q -o StrictHostKeyChecking=no "$file" "$host:$file" || exit
        done
    done
    ;;
esac
X
    chmod +x "$1/usr/sbin/csync2"
    # It also relies on patterns that newer versions of scp expand only with this option.
    mv "$1/usr/bin/scp" "$1/usr/bin/scp.real"
    printf '#!/bin/sh\nexec scp.real -O "$@"\n' >"$1/usr/bin/scp"
    chmod +x "$1/usr/bin/scp"
}

# says MACHINE PATTERN COMMAND...: whether the command prints a line that matches.
says() { grep -qE "$2" <<<"$(on "$1" "${@:3}" 2>&1 || true)"; }
# has_votes MACHINE COUNT: whether the cluster has this number of voters, and all of them answer.
has_votes() {
    says "$1" "^Expected votes: +$2$" corosync-quorumtool && says "$1" "^Total votes: +$2$" corosync-quorumtool
}
# ip_on MACHINE ARGUMENT...
ip_on() { nsenter --target "${first[$1]}" --net ip "${@:2}"; }

await_pcsd() {
    for machine in "${machines[@]}"; do
        await curl --insecure --silent --max-time 5 --output /dev/null "https://${machine/n/10.77.0.}:2224/"
    done
}
site() { curl --silent --fail --max-time 1 http://10.77.0.100/; }

site_survives() {
    local host
    serve_power &
    say "the machine with the web site dies: the site is back"
    host=$(await site)
    switch_off "$host"
    has_moved() { site | grep -vx "$host"; }
    await has_moved
    grep -qx "$host" "$work/fenced" || fail "$host was not fenced first"
}
