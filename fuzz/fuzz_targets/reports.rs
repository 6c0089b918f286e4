//! Everything that is said about a cluster: problems, drills, listings, metrics, pictures, reports and incidents. Texts are
//! complete, names stay quoted, and a password is in none of them. Attributes with JSON may have any value.
#![no_main]

use std::io::Read;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_daemon::analysis::drill::{Baseline, DrillError};
use lockstep_daemon::analysis::problems::problems;
use lockstep_daemon::api::types::DrillConditions;
use lockstep_daemon::server::http::metrics_of;
use lockstep_engine::listing::{StatusContext, status_xml};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::simulate::{self, Settings};
use lockstep_engine::time::Zone;
use lockstep_fuzz::checks::{NOW, parse, written_and_read};
use lockstep_fuzz::scene::Scene;
use lockstep_fuzz::words::SECRET;
use lockstep_fuzz::{few, pick};
use lockstep_model::edit::{add_pair, option};
use lockstep_node::cli::fuzzing;
use serde_json::json;

/// A name that has a meaning in a shell, and in the languages of pictures and pages.
const ODD: &str = r#"w$(id)"<b>\"#;
/// The attributes whose values are JSON, with a valid one each.
const WITH_JSON: [(&str, &str); 4] = [
    (
        "#sbd",
        r#"{"watching":{"name":"n","slots":[{"disk":"09","index":1},null],"off_within_ms":5000}}"#,
    ),
    ("#sbd-trouble", r#"{"disks":{"/dev/a":"it hangs"}}"#),
    (
        "lockstep-checked",
        r#"{"request":null,"checked":1,"left_out":0,"findings":[{"subject":"machine","verdict":"says-off"}]}"#,
    ),
    ("lockstep-incident-night", r#"[{"at":0,"fault":"machine-dies","node":"n0"}]"#),
];

#[derive(Debug, Arbitrary)]
struct Input {
    scene: Scene,
    is_name_odd: bool,
    /// The secret parameter, and the text around its value in a log.
    parameter: u8,
    around: [String; 2],
    #[arbitrary(with = few::<(u8, Option<String>), 3>)]
    attributes: Vec<(u8, Option<String>)>,
    drill: u8,
}

fuzz_target!(|input: Input| {
    let cib = input.cib();
    let text = cib.to_xml();
    for problem in problems(&cib, NOW, &[]) {
        let told = format!("{problem:?}\n{text}");
        assert!(
            !problem.text.trim_end().ends_with([':', ',', ';']) && !problem.text.contains(SECRET),
            "{told}"
        );
        let command = problem.command.unwrap_or_default();
        let mut unquoted = command.split('\'').step_by(2);
        assert!(unquoted.all(|part| !part.contains("$(")), "{told}");
    }
    drill(&cib, input.drill, &text);
    show(&cib, &text);
    let [before, after] = &input.around;
    let [report, log] = fuzzing::reported(&text, &format!("{before}{SECRET}{after}"));
    for shared in [report, log, incident(cib)] {
        assert!(!shared.contains(SECRET), "{shared}");
    }
});

impl Input {
    fn cib(&self) -> Document {
        let mut cib = parse(&self.scene.to_cib());
        let all: Vec<ElementId> = cib.subtree(cib.root()).collect();
        let named = |cib: &Document, name| all.iter().copied().find(|e| cib.name(*e) == name);
        if let Some(first) = named(&cib, "node").filter(|_| self.is_name_odd) {
            let name = cib.attr(first, "uname").unwrap_or_default().to_owned();
            for (e, attribute) in
                all.iter().flat_map(|e| ["uname", "node", "on_node"].map(|a| (*e, a)))
            {
                if cib.attr(e, attribute) == Some(&name) {
                    cib.set_attr(e, attribute, ODD);
                }
            }
        }
        let url = format!("postgres://me:{SECRET}@db/x");
        let secrets = [("passwd", SECRET), ("db_pass", SECRET), ("API-Key", SECRET), ("url", &url)];
        let (name, value) = *pick(&secrets, self.parameter);
        let owner = named(&cib, "primitive").unwrap_or(cib.root());
        add(&mut cib, owner, name, value);
        for (at, value) in &self.attributes {
            let (name, valid) = *pick(&WITH_JSON, *at);
            let value = value.as_deref().unwrap_or(valid);
            match named(&cib, "node_state").filter(|_| !name.contains("incident")) {
                Some(state) => {
                    let holder = cib.append(state, "transient_attributes");
                    add(&mut cib, holder, name, value);
                }
                None => option::set(&mut cib, name, value),
            }
        }
        cib
    }
}

fn add(cib: &mut Document, owner: ElementId, name: &str, value: &str) {
    let set = cib.append(owner, "instance_attributes");
    cib.set_attr(set, "id", &format!("set-{name}"));
    add_pair(cib, set, &format!("pair-{name}"), name, value);
}

fn drill(cib: &Document, at: u8, text: &str) {
    let played = Baseline::new(cib.clone(), NOW, DrillConditions::default()).and_then(|baseline| {
        let scenarios = baseline.scenarios();
        (!scenarios.is_empty()).then(|| baseline.play(pick(&scenarios, at))).transpose()
    });
    assert!(!matches!(played, Err(DrillError::Engine)), "{text}");
    assert!(!format!("{played:?}").contains(SECRET), "{played:?}");
}

fn show(cib: &Document, text: &str) {
    let context = StatusContext {
        request: "",
        stack: "lockstep",
        leader: None,
        at: NOW.seconds,
        zone: &Zone::UTC,
        fenced: &[],
    };
    if let Ok(listing) = status_xml(cib, &context) {
        assert!(!written_and_read(&listing).to_xml().contains(SECRET), "{text}");
    }
    for line in metrics_of(cib, NOW).lines().filter(|line| !line.starts_with('#')) {
        assert_quoted(line);
        let value = line.rsplit(' ').next().unwrap_or_default();
        assert!(value.parse::<f64>().is_ok() && !line.contains(SECRET), "{line}");
    }
    let settings = Settings { schedule: true, dot: true, ..Settings::default() };
    let simulated = simulate::run(&mut cib.clone(), NOW, &settings).ok();
    simulated.and_then(|result| result.dot).unwrap_or_default().lines().for_each(assert_quoted);
}

fn assert_quoted(line: &str) {
    let line = line.replace(r"\\", "").replace(r#"\""#, "");
    let mut unquoted = line.split('"').step_by(2);
    assert!(unquoted.all(|part| !part.contains(['$', '<'])), "{line}");
}

/// The content of an incident's file.
fn incident(cib: Document) -> String {
    let entry = json!({"transition": 1, "index": 1, "now": NOW.seconds, "utc_offset": 0, "bytes": 0, "state": "complete",
        "reason": format!("db failed: cannot log in with {SECRET}"), "progress": []});
    let file = fuzzing::incident(serde_json::from_value(entry).expect("a plan"), cib);
    let mut json = String::new();
    let unpacked = flate2::read::GzDecoder::new(file.expect("it is a CIB").as_slice())
        .read_to_string(&mut json);
    unpacked.expect("it was just packed");
    json
}
