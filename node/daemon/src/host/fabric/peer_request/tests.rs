//! Pins the bytes of each request, because released programs send and expect them.

use lockstep_model::checks::{Finding, Subject, Verdict};

use super::*;

const BUSY: Capacity = Capacity { cores: 4, load_percent: Some(150) };

fn post(path: &str, body: impl AsRef<[u8]>) -> Asked {
    Asked { change: true, path: path.to_owned(), body: body.as_ref().to_vec() }
}

fn get(path: &str) -> Asked {
    Asked { change: false, path: path.to_owned(), body: Vec::new() }
}

fn decoded(asked: Asked) -> PeerRequest {
    match PeerRequest::decode(asked) {
        Decoded::Peer(request) => request,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn assert_bytes(request: PeerRequest, asked: Asked) {
    assert_eq!(request.encode(), asked);
    assert_eq!(decoded(asked), request);
}

#[test]
fn the_requests_of_executors_keep_their_bytes() {
    assert_bytes(
        PeerRequest::Capacity(CapacityReport { capacity: BUSY, action_limit: NonZeroU32::new(3) }),
        post("/v1/capacity", r#"{"cores":4,"load_percent":150,"action_limit":3}"#),
    );
    assert_bytes(
        PeerRequest::Guest(GuestRequest { container: "web".into(), key: [7; 32] }),
        post("/v1/guest", [&b"\x03web"[..], &[7; 32]].concat()),
    );
    assert_bytes(
        PeerRequest::WatchChecks(Demand { epoch: "0.2".into(), ..Demand::default() }),
        post(
            "/v1/checks/watch",
            r#"{"epoch":"0.2","request":null,"has_report":false,"chore":null}"#,
        ),
    );
    let rotation = Asked { body: b"3".into(), ..get("/v1/authority/rotation") };
    assert_bytes(PeerRequest::Rotation { met: Some(3) }, rotation);
    assert_bytes(PeerRequest::ListUnits, post("/v1/checks/units", ""));
    assert_bytes(PeerRequest::ListChecks, post("/v1/checks/list", "null"));
    let verdict = Verdict::ClockDiffers { seconds: 9 };
    let findings = vec![Finding { subject: Subject::Machine, verdict }];
    assert_bytes(
        PeerRequest::ReportChecks(Report { checked: 2, findings, ..Report::default() }),
        post(
            "/v1/checks/report",
            r#"{"request":null,"checked":2,"left_out":0,"findings":[{"subject":"machine","verdict":{"clock-differs":{"seconds":9}}}]}"#,
        ),
    );
    assert_bytes(
        PeerRequest::Rollout { version: 8, step: None },
        post("/v1/checks/rollout", "[8,null]"),
    );
    assert_bytes(
        PeerRequest::Rollout { version: 8, step: Some(RolloutStep::Restart { life: "a".into() }) },
        post("/v1/checks/rollout", r#"[8,{"Restart":{"life":"a"}}]"#),
    );
}

#[test]
fn the_requests_of_controllers_keep_their_bytes() {
    assert_bytes(PeerRequest::OwnFacts, get("/v1/own-facts"));
    let key = Asked { body: br#""pem""#.into(), ..get("/v1/authority/key") };
    assert_bytes(PeerRequest::AuthorityKey("pem".into()), key);
    assert_bytes(PeerRequest::IsDown("n3".into()), post("/v1/is-down", r#""n3""#));
    assert_bytes(PeerRequest::CibOffer, get("/v1/cib-offer"));
    let request = RequestId { controller: 2, number: 300 };
    assert_bytes(
        PeerRequest::Withdrawal(Withdrawal { term: 5, request }),
        post("/v1/withdrawal", [5, 2, 251, 44, 1]),
    );
}

#[test]
fn the_capacity_of_an_earlier_release_has_no_limit() {
    assert_eq!(
        decoded(post("/v1/capacity", r#"{"cores":4,"load_percent":150}"#)),
        PeerRequest::Capacity(CapacityReport { capacity: BUSY, action_limit: None })
    );
}

#[test]
fn other_requests_are_passed_on_unchanged() {
    for asked in [post("/v1/config", "<cib/>"), get("/v1/status"), get("/v1/guest")] {
        let decoded = PeerRequest::decode(asked.clone());
        assert!(matches!(&decoded, Decoded::Other(same) if *same == asked), "{decoded:?}");
    }
}

#[test]
fn a_malformed_body_is_an_error() {
    for (_, path) in [CAPACITY, GUEST, WATCH_CHECKS, REPORT_CHECKS, ROLLOUT, WITHDRAWAL] {
        let decoded = PeerRequest::decode(post(path, "{"));
        assert!(matches!(decoded, Decoded::Malformed(_)), "{path}: {decoded:?}");
    }
}
