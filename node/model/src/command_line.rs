//! Commands that advice offers for pasting into a shell.
//!
//! A name from the configuration may contain any character. So only the program's own texts become a part of a command
//! as they are, and every other word is quoted.

use std::fmt;

use lockstep_engine::explain::{Measure, quoted};

/// A command whose words a shell reads as they were given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine(String);

impl CommandLine {
    /// Begins with fixed words, for example `lockstep resource enable`.
    pub fn new(words: &'static str) -> Self {
        Self(words.to_owned())
    }

    /// Appends one word.
    #[must_use]
    pub fn arg(self, word: impl AsRef<str>) -> Self {
        Self(format!("{self} {}", quoted(word.as_ref())))
    }

    /// A command that was built elsewhere: by the engine, or by another controller.
    pub fn already_quoted(line: String) -> Self {
        Self(line)
    }
}

impl From<&'static str> for CommandLine {
    fn from(words: &'static str) -> Self {
        Self::new(words)
    }
}

impl From<&Measure> for CommandLine {
    fn from(measure: &Measure) -> Self {
        Self(measure.command())
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
