//! Tests the encoding of commands, on which groups of mixed versions rely.

use super::*;
use crate::orders::{Outcome, ResultCode, Status};

fn entry(command: Command) -> Submission {
    Submission::new(1, command)
}

#[test]
fn a_newer_entry_stops_a_controller_and_says_so() {
    let mut bytes = entry(Command::ConfirmFenced { node: "n1".into() }).encode();
    bytes[..2].copy_from_slice(&(VERSION + 1).to_le_bytes());
    let error = Submission::decode(&bytes).unwrap_err();
    assert!(matches!(error, FormatError::Newer { found } if found == VERSION + 1));
    assert!(error.to_string().contains("upgrade"), "{error}");
}

#[test]
fn what_is_too_short_or_too_long_is_no_entry() {
    let whole = entry(Command::Lead { controller: 1, term: 1 }).encode();
    for short in [&[][..], &[1]] {
        assert!(matches!(Submission::decode(short), Err(FormatError::Short)));
    }
    let long = [&whole[..], &[0]].concat();
    let cut = &whole[..whole.len() - 1];
    for bytes in [&long, cut] {
        let decoded = Submission::decode(bytes);
        assert!(matches!(decoded, Err(FormatError::Malformed(_))));
    }
}

/// Controllers of mixed versions pass commands on to each other. A change that fails here needs a version of its own.
#[test]
fn the_bytes_of_a_submission_have_not_changed() {
    let outcome = Outcome {
        output: "o".into(),
        began_at: 7,
        exec_ms: 8,
        queue_ms: 9,
        restart_for: Some(vec!["p".into()]),
        ..Outcome::new(ResultCode(1), Status::Done, "r")
    };
    let report = Report {
        sequence: 3,
        key: OrderKey { transition: 4, action: 5 },
        repeated: true,
        resource: "db".into(),
        task: "start".into(),
        interval_ms: 6,
        outcome,
    };
    let report = Command::Report { node: "n1".into(), journal: 2, report };
    let plan = Command::Plan { transition: 1, utc_offset: -60 };
    for (command, known) in [
        (report, "020000000003026e3102030405010264620573746172740602000172016f0e080901010170"),
        (plan, "0200000000060177"),
    ] {
        let bytes = entry(command).encode();
        assert_eq!(hex::encode(&bytes[2..]), known);
    }
}
