//! In any cluster, every node has a reason for its verdict on every resource, every sentence is
//! complete, and no proposal is made twice.
#![no_main]

use libfuzzer_sys::fuzz_target;
use lockstep_engine::Cluster;
use lockstep_engine::explain::Explainer;
use lockstep_fuzz::checks::{NOW, parse};
use lockstep_fuzz::scene::Scene;

fuzz_target!(|scene: Scene| {
    let text = scene.to_cib();
    let cib = parse(&text);
    let Ok(cluster) = Cluster::read(&cib, NOW) else {
        return;
    };
    let decided = cluster.decide_with_ledger(&cib, NOW);
    let explainer = Explainer::new(&cluster, &cib, &decided, NOW);
    for id in explainer.top() {
        let explained = explainer.resource(id, None);
        for verdict in &explained.nodes {
            assert!(!verdict.because.is_empty(), "no reason for {verdict:?}\n{text}");
        }
        for line in explained.text().lines() {
            let bare = line.trim_end_matches('.').trim_end();
            assert!(!bare.ends_with([':', ',', ';', '(']), "incomplete: {line}\n{text}");
        }
        if explained.placed.is_empty() {
            let proposals = explainer.proposals(id);
            for (at, one) in proposals.iter().enumerate() {
                let is_new = proposals[..at].iter().all(|earlier| earlier.measure != one.measure);
                assert!(is_new, "twice: {one:?}\n{text}");
            }
        }
    }
});
