//! `lockstep config edit`: edits the configuration in the user's editor.

use std::io::{BufRead, IsTerminal};
use std::path::Path;
use std::process::Command;

use lockstep_base::exit::Exit;
use lockstep_base::private;
use lockstep_daemon::api::client::ClientError;
use lockstep_daemon::api::types::NoteText;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_model::policy;

use super::ReplaceArgs;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::{Live, epoch};
use crate::cli::shared::notes::not_admitted;
use crate::cli::shared::{notes, output, review, revise};

const NAME: &str = "the edited configuration";

pub(super) fn run(then: &ReplaceArgs) -> Outcome {
    let live = then.cluster()?;
    let mut cib = live.cib()?;
    let expected = epoch(&cib);
    // The status is what the cluster observes: editing it makes no sense.
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    let before = cib.to_xml();
    let failed = |error: std::io::Error| Failure::new(Exit::CannotCreate, error);
    let folder = private::folder().map_err(failed)?;
    let path = folder.path().join("cib.xml");
    private::write(&path, &before).map_err(failed)?;
    loop {
        let text = edited(&path)?;
        if text == before.as_bytes() {
            return output::print("no changes\n");
        }
        let refused = match review(&live, &before, &text, then.consent()) {
            Err(ended @ Failure { exit: Exit::Ok, .. }) => return Err(keep(folder, ended)),
            Err(refused) => refused,
            Ok(None) => return output::print("no changes\n"),
            Ok(Some(caused)) => match live.connection()?.replace(Some(&expected), text) {
                Ok(answer) => {
                    notes::remark(&caused);
                    return then.finish(&live, &answer.epoch, answer.index);
                }
                Err(error @ ClientError::Refused { .. }) => error.into(),
                Err(error) => return Err(keep(folder, error.into())),
            },
        };
        if !asks_again(&refused) {
            return Err(keep(folder, refused));
        }
    }
}

/// The warnings that an edited text causes; `None` if it changes nothing.
fn review(
    live: &Live,
    before: &str,
    text: &[u8],
    consent: Consent,
) -> Result<Option<Vec<NoteText>>, Failure> {
    policy::admit(text, Live::now()).map_err(|error| not_admitted(NAME, &error))?;
    if !has_changed(before, text) {
        return Ok(None);
    }
    let after = String::from_utf8_lossy(text);
    let mut caused = revise::caused_notes(before, &after);
    let parsed = |text: &str| Document::parse(text.as_bytes(), &Limits::default());
    if let (Ok(before), Ok(cib)) = (parsed(before), &parsed(&after)) {
        let proposal = Proposal { name: NAME, cib, origin: &|e| cib.position(e) };
        caused.extend(proposal.agent_notes(Some(&before), &mut Catalog::lenient()));
    }
    revise::check(&caused, consent)?;
    review::configuration(live, &live.cib()?, text, consent)?;
    Ok(Some(caused.into_iter().map(NoteText::from).collect()))
}

/// Opens a file in the user's editor, and returns the new content.
fn edited(path: &Path) -> Result<Vec<u8>, Failure> {
    #[expect(clippy::disallowed_methods, reason = "the editor is set in the environment")]
    let variable = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
    let editor = variable("VISUAL").or_else(|| variable("EDITOR"));
    let editor = editor.unwrap_or_else(|| "vi".to_owned());
    // Through a shell, because the variable may contain options.
    let status =
        Command::new("sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status();
    let failed = |error| Failure::new(Exit::OsError, format!("cannot run '{editor}': {error}"));
    let status = status.map_err(failed)?;
    if !status.success() {
        let message = format!("'{editor}' ended with {status}: nothing was changed");
        return Err(Failure::new(Exit::Error, message));
    }
    std::fs::read(path)
        .map_err(|error| Failure::new(Exit::NoInput, format!("{}: {error}", path.display())))
}

/// Whether the texts differ in more than white space.
fn has_changed(before: &str, after: &[u8]) -> bool {
    let xml = |text: &[u8]| Document::parse(text, &Limits::default()).map(|cib| cib.to_xml());
    !matches!((xml(before.as_bytes()), xml(after)), (Ok(a), Ok(b)) if a == b)
}

/// Asks on a terminal whether to open the editor again.
fn asks_again(refused: &Failure) -> bool {
    if !std::io::stdin().is_terminal() {
        return false;
    }
    eprintln!("{}\nNothing was changed. Edit again? [Y/n]", refused.message);
    let mut answer = String::new();
    let read = std::io::stdin().lock().read_line(&mut answer);
    matches!(read, Ok(count) if count > 0) && !answer.trim().eq_ignore_ascii_case("n")
}

/// Keeps the edited file, and says where it is.
fn keep(folder: tempfile::TempDir, failure: Failure) -> Failure {
    let path = folder.keep().join("cib.xml");
    let message = format!("{}\nYour changes are in {}", failure.message, path.display());
    Failure::new(failure.exit, message.trim_start())
}
