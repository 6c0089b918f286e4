# shellcheck shell=bash
# The steps that .ci/quick and .ci/run have in common.

lint_rust() {
    step "format" cargo fmt --all --check
    step "lints" cargo clippy --quiet --workspace --all-targets --locked -- -D warnings
}

check_licences() { step "licences, bans, sources" cargo deny --log-level error check licenses bans sources; }

libraries() {
    step "the engine as a Python package" testbed/system/python-package
    step "the engine as a C library" testbed/system/c-library
}

test_simulator() { step "all tests of the simulator" cargo test --quiet --profile ci --locked -p lockstep-sim --lib; }
