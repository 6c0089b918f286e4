# shellcheck shell=bash
# Sourced by scripts that need earlier releases.
#   LOCKSTEP_RELEASED=FILE  the program of the last release, to spare building it

# The commits of the releases from which docs/reference/upgrade-paths.md promises an upgrade, the oldest first.
mapfile -t revisions <testbed/system/released/revisions
last_revision=${revisions[-1]}

# get_release REVISION FOLDER: unpacks its sources into a new folder, and sets LOCKSTEP_RELEASED to its program.
get_release() {
    mkdir "$2"
    git archive "$1" | tar -x -C "$2"
    [ "$1" != "$last_revision" ] || [ -z "${LOCKSTEP_RELEASED:-}" ] || return 0
    (cd "$2" && CARGO_TARGET_DIR=target CARGO_BUILD_BUILD_DIR=target cargo build --quiet --locked)
    export LOCKSTEP_RELEASED=$2/target/debug/lockstep
}
