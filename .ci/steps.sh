# shellcheck shell=bash
# Runs the steps of .ci/quick, .ci/run and .ci/nightly, and reports what came of each.
#   LOCKSTEP_LEAVE_OUT=PATTERN  leaves out the steps whose names match; they are listed, and do not fail the run
. testbed/system/lib/debian.sh
. testbed/system/lib/programs.sh

export CARGO_TERM_COLOR=never
# Each run of a CI service has a new clone. Compiled dependencies are kept outside of it.
[ -z "${CI:-}" ] || export CARGO_BUILD_BUILD_DIR=${XDG_CACHE_HOME:-$HOME/.cache}/lockstep-ci

records=$(mktemp -d)
touch "$records"/{times,figures,failed,skipped,left-out}
background=
trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null; rm -rf "$records"' EXIT

# step NAME COMMAND...: runs the command, and records its times, its failure, and each line with SKIPPED in its output.
# The run goes on after a failure, so that one run shows all of them.
step() {
    local name=$1 began=$SECONDS log status=0 user=0 system=0
    shift
    if [ -n "${LOCKSTEP_LEAVE_OUT:-}" ] && [[ $name =~ $LOCKSTEP_LEAVE_OUT ]]; then
        echo "$name: LOCKSTEP_LEAVE_OUT names it" >>"$records/left-out"
        return
    fi
    printf '\n==> %s\n' "$name"
    log=$(mktemp -p "$records")
    # Through a file: a process that the command leaves behind would keep a pipe open.
    (
        command=$BASHPID
        tail --pid=$command --lines=+1 --sleep-interval=0.1 --follow "$log" &
        TIMEFORMAT='%0U %0S'
        { time "$@" >"$log" 2>&1; } 2>"$log.time"
    ) | cat || status=$?
    NAME=$name awk 'sub(/^.*SKIPPED:? */, "") { print ENVIRON["NAME"] ": " $0 }' "$log" >>"$records/skipped"
    if [ $status != 0 ]; then
        echo "$name: exit code $status"
        # CI services cut the middle out of a long log.
        { grep -E -A 4 '^(FAILED|error)|panicked' "$log" || tail "$log"; } | sed -n '1,20s/^/    /p'
    fi >>"$records/failed"
    read -r user system <"$log.time" || true
    printf '%6d s %6d s  %s\n' $((SECONDS - began)) $((user + system)) "$name" | tee -a "$records/times"
}

# beside FIRST SECOND: runs two functions at once. The first one mostly waits for clusters and has timeouts, so the
# second one gets only the processor time that is left. Its output is printed afterwards.
beside() {
    set -m
    (
        renice -n 19 -p $BASHPID >/dev/null
        "$2"
    ) >"$records/beside" 2>&1 </dev/null &
    background=$!
    set +m
    "$1"
    wait "$background" || echo "$2: exit code $?" >>"$records/failed"
    background=
    cat "$records/beside"
}

# list TITLE RECORD: prints a record that has lines, and fails for an empty one.
list() {
    [ -s "$records/$2" ] || return 1
    printf '\n%s\n' "$1"
    sed 's/^/  /' "$records/$2"
}

# finish: prints the summary. Root can run every step, so a skipped step fails a CI service that runs as root.
finish() {
    local verdict="All steps passed" status=0
    list "Times, elapsed and on the processors:" times || true
    list "Figures:" figures || true
    ! list "Left out:" left-out || verdict="The other steps passed"
    if list "Skipped:" skipped; then
        verdict="The other steps passed"
        [ -z "${CI:-}" ] || [ "$(id -u)" != 0 ] || verdict="FAILED, because steps were skipped," status=1
    fi
    ! list "Failed:" failed || verdict=FAILED status=1
    printf '\n%s in %d s.\n' "$verdict" $SECONDS
    exit $status
}

testbed() { "$LOCKSTEP_PROGRAMS/lockstep-testbed" "$@"; }
sim() { "$LOCKSTEP_PROGRAMS/lockstep-sim" "$@"; }

# The arguments of .ci/install. Without any, it installs everything.
needs=()
installing() { step "installation" .ci/install "${needs[@]}"; }

# What needs only the compilers can be built during the installation.
while_installing() { :; }

# run_parts PART...: installs what the steps need, and runs these functions.
run_parts() {
    local part
    for part; do
        declare -F "$part" >/dev/null || { echo "there is no part '$part': the head of $0 lists them" >&2; exit 64; }
    done
    step "installation of the C compiler" install_packages gcc libc6-dev
    beside installing while_installing
    [ -s "$records/failed" ] || for part; do "$part"; done
    finish
}
