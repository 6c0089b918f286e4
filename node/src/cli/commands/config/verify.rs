//! `lockstep config verify`: checks a CIB or a manifest, without applying it.

use std::path::Path;

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::NoteText;
use lockstep_engine::Severity;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::controller::halves;
use lockstep_model::policy::{self, Note};

use super::{checks, unreadable};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::Live;
use crate::cli::shared::notes::not_admitted;
use crate::cli::shared::{cib_file, manifest_file, notes, output};

pub(super) fn run(file: Option<&Path>, json: bool, target: &Target) -> Outcome {
    let Some(file) = file else {
        let cib = Live::new(target)?.send(Client::cib)?;
        return verify_cib("the cluster's configuration", cib.as_bytes(), json, target);
    };
    let name = &file.display().to_string();
    let text =
        cib_file::bytes(&cib_file::Source::file(file)).map_err(|error| unreadable(file, &error))?;
    if manifest_file::is_manifest(file, &text) {
        report(name, manifest_notes(name, &text)?, None, json)
    } else {
        verify_cib(name, &text, json, target)
    }
}

fn verify_cib(name: &str, cib: &[u8], json: bool, target: &Target) -> Outcome {
    let admitted = policy::admit(cib, Live::now()).map_err(|error| not_admitted(name, &error))?;
    let notes = admitted.notes.into_iter().chain(policy::outside_own_schema(cib));
    let given = Document::parse(cib, &Limits::default());
    let of_agents = given.iter().flat_map(|cib| {
        let proposal = Proposal { name, cib, origin: &|e| cib.position(e) };
        proposal.agent_notes(None, &mut Catalog::lenient())
    });
    let warning = if json { None } else { half_cannot_go_on(&admitted.cib, target) };
    report(name, notes.chain(of_agents).collect(), warning, json)
}

/// What `config apply` would say on an empty cluster. This machine need not have the agents.
fn manifest_notes(name: &str, text: &[u8]) -> Result<Vec<Note>, Failure> {
    let agents = &mut Catalog::lenient();
    let (empty, merged) = manifest_file::on_empty_cluster(name, text, agents)?;
    let proposal = Proposal { name, cib: &merged.cib, origin: &|e| merged.origin(e) };
    let mut notes = checks::new_mistakes(None, &empty, &merged);
    notes.extend(proposal.agent_notes(None, agents));
    // These errors name the likely word. The engine would only repeat them.
    if notes.iter().all(|note| note.severity != Severity::Error) {
        notes.extend(proposal.admit()?.notes);
    }
    Ok(notes)
}

fn report(name: &str, notes: Vec<Note>, warning: Option<String>, json: bool) -> Outcome {
    // As in `crm_verify`, an error counts even if the engine can make a plan in spite of it.
    let is_valid = notes.iter().all(|note| note.severity != Severity::Error);
    let notes = Vec::from_iter(notes.into_iter().map(NoteText::from));
    if json {
        output::json(&notes)?;
    } else {
        let lines = notes.iter().map(|note| notes::line(name, note));
        let warning = warning.map(|warning| format!("{name}: warning: {warning}\n"));
        let verdict = is_valid.then(|| format!("{name}: valid\n"));
        output::print(&String::from_iter(lines.chain(warning).chain(verdict)))?;
    }
    if is_valid { Ok(()) } else { Err(Failure::new(Exit::Config, "")) }
}

/// A warning if half of the present controllers could not continue alone; `None` also if no
/// controller answers.
fn half_cannot_go_on(cib: &Document, target: &Target) -> Option<String> {
    let live = Live::new(target).ok()?;
    let members = live.members().ok()?;
    let voters =
        members.members.iter().filter(|member| ["leader", "voter"].contains(&&*member.role));
    let voters: Vec<&str> = voters.map(|member| member.node.as_str()).collect();
    halves::warning(cib, Live::now(), &voters)
}
