# shellcheck shell=bash
# Sourced by scripts that test the optimised programs.
#   LOCKSTEP_PROGRAMS=DIR  a folder with lockstep, lockstep-testbed and lockstep-sim, to spare building them

# build_programs: builds the programs unless they are given, and sets LOCKSTEP_PROGRAMS.
build_programs() {
    [ -z "${LOCKSTEP_PROGRAMS:-}" ] || return 0
    cargo build --quiet --profile ci --locked -p lockstep-node -p lockstep-testbed -p lockstep-sim
    LOCKSTEP_PROGRAMS=$(realpath "${CARGO_TARGET_DIR:-target}/ci")
    export LOCKSTEP_PROGRAMS
}
