# shellcheck shell=bash
# Sourced by scripts that need earlier releases.
#   LOCKSTEP_RELEASED=FILE  the program of the last release, to spare building it

# The commits of the releases from which docs/reference/upgrade-paths.md promises an upgrade, the oldest first.
mapfile -t revisions <testbed/system/released/revisions
last_revision=${revisions[-1]}

# get_release REVISION FOLDER: unpacks its sources into a new folder, and sets LOCKSTEP_RELEASED to its program. A
# release never changes, so its program is kept among Cargo's other results.
get_release() {
    local kept
    mkdir "$2"
    # Releases share their compiled dependencies. Cargo tells their own sources apart by the time.
    git archive "$1" | tar -x --touch -C "$2"
    [ "$1" != "$last_revision" ] || [ -z "${LOCKSTEP_RELEASED:-}" ] || return 0
    kept=$(realpath --canonicalize-missing "${CARGO_BUILD_BUILD_DIR:-${CARGO_TARGET_DIR:-target}}/released")
    LOCKSTEP_RELEASED=$kept/lockstep-$(git rev-parse "$1")
    export LOCKSTEP_RELEASED
    [ ! -e "$LOCKSTEP_RELEASED" ] || return 0
    (cd "$2" && CARGO_TARGET_DIR=$kept CARGO_BUILD_BUILD_DIR=$kept \
        cargo build --quiet --locked --config profile.dev.package.lockstep-engine.opt-level=0)
    mv "$kept/debug/lockstep" "$LOCKSTEP_RELEASED"
}
