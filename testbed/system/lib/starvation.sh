# shellcheck shell=bash
# Faults that leave a machine alive, but short of something.

# starve_processor MACHINE SECONDS: 200 busy loops. Each has a session of its own, so that the kernel does not group them.
starve_processor() {
    # shellcheck disable=SC2016
    on "$1" bash -c 'for _ in {1..200}; do setsid bash -c "sleep 3; while ((SECONDS < $0 + 3)); do :; done" & done; wait' "$2"
}

# starve_memory MACHINE SECONDS: a process takes all of the machine's memory again and again, which also empties its caches.
starve_memory() {
    local group limit=''
    for group in $(own_groups); do
        limit=$(find "$group/$LOCKSTEP_GROUP/$1" -maxdepth 1 -name memory.max -o -name memory.limit_in_bytes)
        [ -z "$limit" ] || break
    done
    [ -n "$limit" ] || { echo "SKIPPED: needs a control group that limits memory"; return; }
    echo 600M >"$limit"
    (
        echo 0 >"${limit%/*}/cgroup.procs"
        on "$1" timeout "$2" choom -n 1000 -- sh -c 'ulimit -v 2000000; while :; do tail /dev/zero; done' 2>/dev/null || [ $? = 124 ]
    )
}
