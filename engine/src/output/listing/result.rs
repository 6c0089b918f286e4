//! The element `pacemaker-result`, which surrounds every XML answer of Pacemaker's tools.

use crate::base::value::exit_text;
use crate::cib::parse::{Document, XmlWriter};

const ROOT: &str = "pacemaker-result";
/// The version of Pacemaker's output schema that the engine's XML follows.
const API_VERSION: &str = "2.42";

/// The envelope of an XML answer.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The version of Pacemaker's output schema.
    pub api_version: &'a str,
    /// The command, as it was typed.
    pub request: &'a str,
}

impl<'a> Envelope<'a> {
    pub(crate) fn of(request: &'a str) -> Self {
        Self { api_version: API_VERSION, request }
    }

    fn attributes(self) -> [(&'a str, &'a str); 2] {
        [("api-version", self.api_version), ("request", self.request)]
    }

    /// The empty envelope, for answers that are built as a document.
    pub(crate) fn document(self) -> Document {
        let mut document = Document::new(ROOT);
        let root = document.root();
        for (name, value) in self.attributes() {
            document.set_attr(root, name, value);
        }
        document
    }

    /// A whole answer: the elements that `content` writes, the exit code and the errors.
    pub fn write(
        self,
        content: impl FnOnce(&mut XmlWriter),
        code: i32,
        errors: &[String],
    ) -> String {
        let mut out = XmlWriter::default();
        out.within(ROOT, self.attributes(), |out| {
            content(out);
            out.within(
                "status",
                [("code", &*code.to_string()), ("message", exit_text(code))],
                |out| {
                    if !errors.is_empty() {
                        out.within("errors", [], |out| {
                            errors.iter().for_each(|error| out.text("error", [], error));
                        });
                    }
                },
            );
        });
        out.finish()
    }
}
