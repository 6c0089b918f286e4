# shellcheck shell=bash disable=SC2034
# Failures after which the machine still runs. Each one ends after a fixed time, which is the outage of a manager that does
# nothing about it.

# The folder in which a manager keeps its state. It gets a small file system of its own, which can be frozen.
state_folder=/var/lib/${name%-*}
[ "${name%-*}" != patroni ] || state_folder=/var/lib/etcd/default

# mount_state MACHINE ROOT
mount_state() {
    local folder=$2$state_folder
    [ "$service" = db ] || return 0
    truncate --size 1G "$work/$1/state"
    mkfs.ext4 -q "$work/$1/state"
    mkdir -p "$folder"
    mount -o loop "$work/$1/state" "$folder"
    rmdir "$folder/lost+found"
    chown --reference "$(dirname "$folder")" "$folder"
}

freeze() { for machine in "${machines[@]}"; do fsfreeze "$1" "$work/$machine/root$state_folder" 2>/dev/null || true; done; }
filter() { nsenter --target "${first[$1]}" --net iptables "${@:2}"; }
pg_ctl() { on "$1" runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl --pgdata "$pgdata" "${@:2}" >/dev/null; }

# far_end MACHINE: the other end of a path that is cut. It hurts most if that is the leader.
far_end() { leader 2>/dev/null | grep -vx -e "$1" -e "" || echo "n$((${1#n} % 3 + 1))"; }

# strike_grey FAILURE MACHINE
strike_grey() {
    local from at_random=(-m statistic --mode random --probability 0.3 -j DROP)
    case $1 in
    hung) on "$2" pkill -STOP --exact nginx ;;
    gateway) filter "$2" -A INPUT --source 10.77.0.9 -j DROP ;;
    loop)
        on "$2" systemd-run --quiet --unit crash sh -c \
            'while :; do until pgrep --exact nginx; do sleep 0.02; done; sleep 0.3; pkill -KILL --exact nginx; sleep 0.02; done'
        ;;
    path) for end in "$2" "$(far_end "$2")"; do bridge link set dev "vb-$end" isolated on; done ;;
    loss)
        # Drops on arrival at both ends, because the kernel tells a sender about its own filter.
        filter "$2" -A INPUT -i host0 "${at_random[@]}"
        from=(-A INPUT -m mac --mac-source "$(on "$2" cat /sys/class/net/host0/address)" "${at_random[@]}")
        iptables "${from[@]}"
        for machine in "${machines[@]}"; do filter "$machine" "${from[@]}"; done
        ;;
    frozen) freeze --freeze ;;
    restart)
        pg_ctl "$2" stop --mode fast
        sleep 1
        pg_ctl "$2" start --log /dev/null || true
        ;;
    esac
}

# mend MACHINE
mend() {
    iptables -F INPUT
    freeze --unfreeze
    for machine in "${machines[@]}"; do
        is_on "$machine" || continue
        filter "$machine" -F INPUT
        bridge link set dev "vb-$machine" isolated off
    done
    ! is_on "$1" || on "$1" sh -c 'systemctl stop crash; pkill -CONT --exact nginx' 2>/dev/null || true
}

# try FAILURE: keeps what each machine says about it, and the machines that were fenced.
try() {
    local victim struck machine lasts=20
    [ "$1" != loss ] || lasts=40
    await is_ready
    victim=$(await host)
    if [ "$service" = db ]; then start_client sql "${database_hosts[@]}"; else start_client http 10.77.0.100; fi
    : >"$work/fenced"
    sleep "1.$((RANDOM % 10))"
    struck=$EPOCHREALTIME
    strike_grey "$1" "$victim"
    sleep $((lasts - 5))
    for machine in "${machines[@]}"; do
        { echo "== $machine"; ! is_on "$machine" || diagnosis "$machine"; } >>"$results/$1-$struck.txt" 2>&1 || true
    done &
    sleep 5
    mend "$victim"
    wait $!
    await_idle "$(far_end "$victim")"
    stop_client >"$results/$1-$struck.json"
    sed -i "s/}$/, \"fenced\": $(wc -l <"$work/fenced")}/" "$results/$1-$struck.json"
    cut -d ' ' -f 1 /proc/loadavg >>"$results/load"
    say "$name, $1 on $victim: $(<"$results/$1-$struck.json")"
    bring_back
}
