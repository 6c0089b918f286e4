//! Greets a controller as an executor from before 0.1.5 does.

use std::net::SocketAddr;

use lockstep_consensus::names;
use lockstep_consensus::tls::ANY_MEMBER;
use lockstep_daemon::host::fabric::{self, Greeter, GreetingError, Hello};
use lockstep_daemon::host::security::NODES;

use super::*;

impl Machine {
    /// Greets its own controller as a process that names no tenure.
    fn greet_as_old_executor(&self) -> Result<u64, GreetingError> {
        let credentials = Files::of(Path::new(&self.path("data"))).credentials().expect("a node");
        let node = self.name.clone();
        let greeter = Greeter::Executor { node, journal: 1, incarnation: 1, acknowledged: 0 };
        tokio::runtime::Runtime::new().expect("threads").block_on(async {
            let address = SocketAddr::from(([127, 0, 0, 1], self.ports[0]));
            let stream = names::connect(address).await.expect("it listens");
            let mut stream = credentials.connect(stream, ANY_MEMBER, NODES).await.expect("a node");
            fabric::greet(&mut stream, &Hello { cluster: "c".into(), greeter }).await
        })
    }
}

#[test]
fn an_old_executor_does_not_join_and_the_status_names_the_way() {
    let home = tempfile::tempdir().expect("a folder");
    let mut one = Machine::new(home.path(), "n1");
    assert!(one.cluster(&["init", "--name", "c"], "").status.success());
    one.start();
    one.until_online(&["n1"]);
    let refusal = one.greet_as_old_executor().expect_err("it is too old").to_string();
    assert!(refusal.contains("from before 0.1.5: upgrade Lockstep there"), "{refusal}");
    wait_for(|| {
        let status = String::from_utf8_lossy(&one.ask(&["status"]).stdout).into_owned();
        ensure(status.contains("upgrade Lockstep on n1"), || status)
    });
    one.until_online(&["n1"]);
}
