//! Runs the incident files in `incidents/` as cases.
//!
//! The file `NAME.expected` has what becomes of the services, and where the engine now decides otherwise than the
//! cluster did. `LOCKSTEP_UPDATE=1` writes it.

use std::fs::{self, File};
use std::path::Path;

use lockstep_base::suffix::has_suffix;
use lockstep_daemon::analysis::incident::{Incident, Variation};

fn replayed(incident: &Incident) -> String {
    let mut text = String::new();
    for (plan, difference) in
        incident.plans.iter().zip(incident.compare(&Variation::default()).unwrap())
    {
        let verdict =
            difference.map_or_else(|| "the same".to_owned(), |found| format!("{found:?}"));
        text += &format!("plan {}: {verdict}\n", plan.number);
    }
    if let Some(drill) = incident.play(&Variation::default()).unwrap() {
        text.extend(drill.lost.iter().map(|lost| format!("{} stays down\n", lost.service)));
        text.extend(
            drill
                .interrupted
                .iter()
                .map(|one| format!("{} is back on {}\n", one.service, one.node)),
        );
    }
    text
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a switch of the shell that runs the tests")]
fn saved_incidents_end_as_expected() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("incidents");
    let mut files: Vec<_> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| has_suffix(path, "incident"));
    assert!(!files.is_empty());
    for path in files {
        let text = replayed(&Incident::read(File::open(&path).unwrap()).unwrap());
        let expected = path.with_extension("expected");
        if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
            fs::write(&expected, &text).unwrap();
        }
        assert_eq!(text, fs::read_to_string(&expected).unwrap_or_default(), "{}", path.display());
    }
}
