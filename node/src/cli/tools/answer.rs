//! A tool's answer: text for people, or XML for programs.
//!
//! Every tool adds to one [`Answer`] what it has to say, in both forms, and returns a [`Failure`] if it did not do what
//! was asked. [`Answer::finish`] prints the form that `--output-as` names. In XML, the errors are part of the answer, where
//! programs look for them.

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;

use lockstep_base::exit::Exit;
use lockstep_engine::listing::Envelope;
use lockstep_engine::parse::XmlWriter;

use super::installed;
use crate::cli::shared::agents::Acted;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// The Pacemaker whose tools these are like.
pub(super) const PACEMAKER: &str = "3.0.3";

/// Attributes of an element.
type Attributes<'a> = &'a [(&'a str, &'a str)];

/// The form of an answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Format {
    #[default]
    Text,
    Xml,
    /// A web page; only `crm_mon` writes one.
    Html,
    /// Only the exit code.
    Nothing,
}

/// What a tool answers.
#[derive(Debug, Default)]
pub(super) struct Answer {
    format: Format,
    /// Where the answer goes instead of standard output.
    file: Option<PathBuf>,
    /// The answer for people.
    text: String,
    /// The elements for programs.
    xml: XmlWriter,
    /// What went wrong without making the tool fail.
    errors: Vec<String>,
    /// A whole answer that the engine wrote, which takes the place of all else.
    whole: Option<String>,
}

impl Answer {
    /// The answer of a tool, in the form that its command line asks for.
    pub(super) fn of(tool: &str, arguments: &[OsString]) -> Result<Self, Failure> {
        let format = match option(arguments, "--output-as").as_deref() {
            None | Some("text" | "console" | "plain") => Format::Text,
            Some("xml") => Format::Xml,
            Some("html") if tool == "crm_mon" => Format::Html,
            Some("none") => Format::Nothing,
            Some(other) => {
                let message =
                    format!("Error creating output format {other}: Unknown output format");
                return Err(Failure::new(Exit::Error, message));
            }
        };
        let file = option(arguments, "--output-to").filter(|file| file != "-").map(PathBuf::from);
        Ok(Self { format, file, xml: XmlWriter::below_root(), ..Self::default() })
    }

    /// Has the answer be text, whatever was asked for. Pacemaker reports wrong options in this way.
    pub(super) fn use_words(&mut self) {
        self.format = Format::Text;
    }

    pub(super) fn format(&self) -> Format {
        self.format
    }

    pub(super) fn is_xml(&self) -> bool {
        self.format == Format::Xml
    }

    /// Reports something that is wrong although the tool does not fail.
    pub(super) fn complain(&mut self, error: String) -> Outcome {
        self.errors.push(error);
        Ok(())
    }

    /// Prints the text so far, because another function prints what follows.
    pub(super) fn flush(&mut self) -> Outcome {
        output::print_to(self.file.as_deref(), &std::mem::take(&mut self.text))
    }

    /// Adds text that only people get. A tool may end with it.
    pub(super) fn say(&mut self, text: &str) -> Outcome {
        self.text += text;
        Ok(())
    }

    /// Adds the text for people, or the elements for programs. A tool may end with it.
    pub(super) fn tell(&mut self, text: &str, write: impl FnOnce(&mut Self)) -> Outcome {
        if self.is_xml() {
            write(self);
        } else {
            self.text += text;
        }
        Ok(())
    }

    /// Adds names for programs, and this text for people.
    pub(super) fn names<'n>(
        &mut self,
        text: &str,
        title: &str,
        kind: Option<&str>,
        names: impl ExactSizeIterator<Item = &'n str>,
    ) -> Outcome {
        let count = names.len().to_string();
        self.tell(text, |answer| {
            answer.within("list", &[("name", title), ("count", &count)], |answer| {
                for name in names {
                    match kind {
                        Some(kind) => answer.text("item", &[("name", kind)], name),
                        None => answer.text("item", &[], name),
                    }
                }
            });
        })
    }

    /// Has a document that is already in the wanted form be the whole answer.
    pub(super) fn be(&mut self, document: String) -> Outcome {
        self.whole = Some(document);
        Ok(())
    }

    /// Adds an element with nothing in it.
    pub(super) fn element(&mut self, name: &str, attributes: Attributes<'_>) {
        self.xml.element(name, attributes.iter().copied());
    }

    /// Adds an element with a text.
    pub(super) fn text(&mut self, name: &str, attributes: Attributes<'_>, text: &str) {
        self.xml.text(name, attributes.iter().copied(), text);
    }

    /// Adds an element with others in it.
    pub(super) fn within(
        &mut self,
        name: &str,
        attributes: Attributes<'_>,
        write: impl FnOnce(&mut Self),
    ) {
        let element = self.xml.open(name, attributes.iter().copied());
        write(self);
        self.xml.close(element);
    }

    /// Adds all that an agent wrote.
    pub(super) fn written(&mut self, acted: &Acted) {
        for (source, text) in [("stdout", &acted.stdout), ("stderr", &acted.stderr)] {
            if !text.is_empty() {
                self.text("output", &[("source", source)], text);
            }
        }
    }

    /// Adds lines that are XML already.
    pub(super) fn lines(&mut self, xml: &str) {
        self.xml.lines(xml);
    }

    /// Adds a document: as it is for people, and as the text of an element for programs. A tool may end with it.
    pub(super) fn document(&mut self, name: &str, document: &str) -> Outcome {
        self.tell(document, |answer| answer.quoted(name, &[], document))
    }

    /// Adds a document as the text of an element, so that programs get it as it is.
    pub(super) fn quoted(&mut self, name: &str, attributes: Attributes<'_>, document: &str) {
        self.xml.cdata(name, attributes.iter().copied(), document);
    }

    /// Adds the version. Programs look for Pacemaker's in it.
    pub(super) fn version(&mut self) -> Outcome {
        let own = env!("CARGO_PKG_VERSION");
        self.tell(&format!("Pacemaker {PACEMAKER}\nLockstep {own}\n"), |answer| {
            let attributes = [
                ("program", "Pacemaker"),
                ("version", PACEMAKER),
                ("author", "The authors of Lockstep"),
                ("build", &format!("Lockstep {own}")),
                ("features", "systemd"),
            ];
            answer.element("version", &attributes);
        })
    }

    /// Prints the answer, and returns the exit code of the tool.
    pub(super) fn finish(self, tool: &str, ended: Outcome) -> Exit {
        let (exit, message) = match ended {
            Ok(()) => (Exit::Ok, String::new()),
            Err(Failure { exit, message }) => (as_pacemaker(exit), message),
        };
        let errors = self.errors.into_iter().chain([message]).filter(|error| !error.is_empty());
        let error = errors.collect::<Vec<_>>().join("\n");
        let (printed, left) = match self.format {
            Format::Nothing => (Ok(()), String::new()),
            Format::Xml => {
                let document = self.whole.unwrap_or_else(|| whole(&self.xml, exit, error));
                (output::print_to(self.file.as_deref(), &document), String::new())
            }
            Format::Text | Format::Html => {
                let text = self.whole.unwrap_or(self.text);
                let printed = if text.is_empty() && self.file.is_none() {
                    Ok(())
                } else {
                    output::print_to(self.file.as_deref(), &text)
                };
                (printed, error)
            }
        };
        let (exit, error) = match printed {
            Err(Failure { exit: failed, message }) if failed != Exit::Ok => (failed, message),
            _ => (exit, left),
        };
        if !error.is_empty() {
            // If standard error is closed, the exit code still tells the failure.
            let _ = writeln!(std::io::stderr(), "{tool}: {error}");
        }
        exit
    }
}

/// A whole answer in XML: the elements between the command, as it was typed, and its result.
fn whole(elements: &XmlWriter, exit: Exit, error: String) -> String {
    let errors = Vec::from_iter(Some(error).filter(|error| !error.is_empty()));
    let (schema, request) = (installed::answers(), output::request());
    let envelope = Envelope { api_version: schema.as_str(), request: &request };
    envelope.write(|out| out.append(elements), exit as i32, &errors)
}

/// The exit codes of Pacemaker's tools: scripts look for them.
fn as_pacemaker(exit: Exit) -> Exit {
    match exit {
        Exit::Unavailable => Exit::Disconnected,
        Exit::NoPermission => Exit::InsufficientPrivileges,
        exit => exit,
    }
}

/// The last value of an option that every tool has. It counts also where the other arguments are wrong.
fn option(arguments: &[OsString], name: &str) -> Option<String> {
    let mut found = None;
    let mut arguments = arguments.iter().skip(1).map(|argument| argument.to_string_lossy());
    while let Some(argument) = arguments.next().filter(|argument| argument != "--") {
        if argument == name {
            found = arguments.next().map(|value| value.into_owned());
        } else if let Some(value) = argument.strip_prefix(name).and_then(|v| v.strip_prefix('=')) {
            found = Some(value.to_owned());
        }
    }
    found
}
