//! A node's configuration file, and Corosync's: any text is read or refused with a reason; what was read can be
//! written and read again.
#![no_main]

use std::path::Path;

use libfuzzer_sys::fuzz_target;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::founding::conf::CorosyncConf;
use lockstep_daemon::host::founding::members::{FirstMembers, KnownNames, parse_hosts};

fuzz_target!(|text: &str| {
    match CorosyncConf::parse(text) {
        Ok(conf) => {
            let known = KnownNames { by_address: parse_hosts(text), ..KnownNames::default() };
            let _ = FirstMembers::of(&conf, &known);
        }
        Err(error) => assert!(error.line > 0 && !error.problem.is_empty()),
    }
    let path = Path::new("/etc/lockstep/lockstep.toml");
    let config = match Config::parse(text, path) {
        Ok(config) => config,
        Err(error) => {
            assert!(!error.to_string().is_empty());
            return;
        }
    };
    let _ = (config.controller(), config.executor_dir(), config.controller_dir());
    let heartbeat = config.heartbeat();
    assert!(!heartbeat.every.is_zero() && heartbeat.every < heartbeat.silence);
    let written = toml::to_string(&config).expect("plain data");
    let again = Config::parse(&written, path)
        .unwrap_or_else(|error| panic!("what was written is wrong: {error}\n{written}"));
    assert_eq!(config, again);
});
