//! A start that fails with `on-fail=block`, and leaves a process.

use crate::harness::{SHOP, TestCluster, agents_with};

/// Its start launches a helper, and fails until the file `repaired` exists.
const AGENT: &str = r#"#!/bin/sh
cd "$OCF_RESKEY_folder"
case $1 in
start)
    [ -e repaired ] && exec touch running
    setsid -f sh -c 'echo $$ >pid.new; mv pid.new pid; exec sleep 600' >/dev/null 2>&1
    until [ -e pid ]; do sleep 0.01; done
    exit 1 ;;
stop) rm -f running ;;
monitor) [ -e running ] || exit 7 ;;
*) exit 3 ;;
esac
"#;

#[test]
fn a_blocked_start_fails_its_wait_and_needs_one_cleanup() {
    let agents = agents_with("helper", AGENT);
    let cluster = TestCluster::with_cib(SHOP, &["n1"], &["n2"], Some(agents.path()));
    let create = "lockstep resource create app ocf:test:helper folder=$PWD --unchecked --op start.on-fail=block";
    cluster.ends(&format!("{create} --wait"), 1, "app is down");
    cluster.ok("kill -0 $(cat pid) && touch repaired");
    cluster.ok("lockstep resource cleanup app --wait && test -e running");
}
