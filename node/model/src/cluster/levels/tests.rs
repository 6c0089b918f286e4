//! Checks that random logs of the released levels still lead to the same states.
//!
//! The expected fingerprints are those that 0.1.5 computes with these files. They only change together with the logs.

mod configuration;
mod logs;

use std::ops::Range;

/// The fingerprint of the states that these seeds lead to, for each of the levels 2 to 6.
fn fingerprints(seeds: Range<u64>) -> [String; 5] {
    [2, 3, 4, 5, 6].map(|level| {
        let mut hasher = blake3::Hasher::new();
        seeds.clone().for_each(|seed| _ = hasher.update(&logs::play(level, seed)));
        hex::encode(&hasher.finalize().as_bytes()[..8])
    })
}

#[test]
fn a_few_logs_lead_to_the_states_of_the_last_release() {
    let expected = [
        "42d580f4f6a78a8f",
        "c7c8e3d270e9af18",
        "b073fb1990d638d2",
        "a4f34fd9ad0eb743",
        "b1b643a4d096d868",
    ];
    assert_eq!(fingerprints(0..2), expected);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_more_logs_lead_to_the_states_of_the_last_release() {
    let expected = [
        "f05ddf14e84ce8f0",
        "55e0a0422513a2af",
        "2695c46c5c58a0a3",
        "218fe5b32824655f",
        "91b11ab2b79d2cd9",
    ];
    assert_eq!(fingerprints(2..60), expected);
}
