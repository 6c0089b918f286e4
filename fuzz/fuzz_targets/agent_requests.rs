//! Requests of agents to an executor without controllers. It acknowledges only attributes that need no quorum, and
//! agents then read exactly what it has acknowledged.
#![no_main]

use std::collections::BTreeMap;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_daemon::api::types::{AttributeRequest, LifetimeText};
use lockstep_daemon::host::executor::cut_off;
use lockstep_daemon::host::fabric::Asked;
use lockstep_fuzz::checks::parse;
use lockstep_fuzz::few;
use lockstep_fuzz::words::{CIB, Word};
use lockstep_model::cluster::attributes;
use serde_json::json;

#[derive(Debug, Arbitrary)]
struct Requests(#[arbitrary(with = few::<Request, 8>)] Vec<Request>);

#[derive(Debug, Arbitrary)]
enum Request {
    Attribute { name: Word, value: Option<Word>, is_permanent: bool },
    Any { change: bool, path: Option<String>, body: Vec<u8> },
}

fuzz_target!(|requests: Requests| {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a thread").block_on(requests.make());
});

impl Requests {
    async fn make(self) {
        let ask = cut_off(CIB);
        let mut acknowledged = BTreeMap::new();
        for asked in self.0.into_iter().map(Request::asked) {
            if ask(asked.clone()).await.code != 200 || !asked.change {
                continue;
            }
            let set: AttributeRequest = serde_json::from_slice(&asked.body).expect("an attribute");
            if set.lifetime == LifetimeText::Forever {
                assert!(set.name.starts_with("master-"), "{set:?}");
            } else if set.node == "a" {
                acknowledged.insert(set.name, set.value);
            }
        }
        let answer = ask(Asked { change: false, path: "/v1/cib".into(), body: Vec::new() }).await;
        let cib = parse(&String::from_utf8_lossy(&answer.body));
        for (name, value) in acknowledged {
            assert_eq!(attributes::transient(&cib, "a", &name), value.as_deref(), "{name:?}");
        }
    }
}

impl Request {
    fn asked(self) -> Asked {
        let attribute = "/v1/attribute".to_owned();
        match self {
            Self::Attribute { name, value, is_permanent } => {
                let lifetime = if is_permanent { "forever" } else { "reboot" };
                let (name, value) = (name.text(), value.as_ref().map(Word::text));
                let body = json!({"node": "a", "name": name, "value": value, "lifetime": lifetime});
                Asked { change: true, path: attribute, body: body.to_string().into() }
            }
            Self::Any { change, path, body } => {
                Asked { change, path: path.unwrap_or(attribute), body }
            }
        }
    }
}
