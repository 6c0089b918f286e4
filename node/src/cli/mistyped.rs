//! Answers commands that do not exist here with those that do the same.
//!
//! [`table::TABLE`] has the commands of other programs. For other mistakes, the parser's message
//! gets a suggestion only if it is close, and never the opposite.

mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::OsString;

use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use lockstep_base::exit::Exit;
use lockstep_engine::spelling::nearest;

use super::shared::output;
use table::TABLE;

/// What happens with the right command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    /// It runs at once: it is what was asked for, and undone as easily.
    Run,
    /// It is only named.
    Suggest,
}

/// The right command for what was typed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Correction {
    answer: Answer,
    /// The words after the program's name, or with `$` before them another program's command.
    words: Vec<String>,
}

impl Correction {
    /// The command as one types it.
    fn command(&self) -> String {
        let (program, words) = match self.words.split_first() {
            Some((first, rest)) if first == "$" => ("", rest),
            _ => ("lockstep ", self.words.as_slice()),
        };
        let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
        format!("{program}{}", words.join(" "))
    }
}

/// Parses a command line that the parser has refused. Prints a message if it stays refused.
pub(crate) fn parse<P: Parser>(arguments: &[OsString], error: clap::Error) -> Result<P, Exit> {
    // A request for help is not an error.
    if !error.use_stderr() {
        let _ = error.print();
        return Err(Exit::Ok);
    }
    let typed: Option<Vec<&str>> = arguments.iter().skip(1).map(|word| word.to_str()).collect();
    let typed = typed.unwrap_or_default();
    let Some(correction) = correction(&typed) else {
        let _ = improved(error, P::command(), &typed).print();
        return Err(Exit::Usage);
    };
    let command = correction.command();
    if correction.answer == Answer::Suggest {
        output::remark(&format!("there is no such command; use: {command}"));
        return Err(Exit::Usage);
    }
    let program = std::iter::once("lockstep".to_owned());
    match P::try_parse_from(program.chain(correction.words.clone())) {
        Ok(cli) => {
            output::remark(&format!("this runs: {command}"));
            Ok(cli)
        }
        Err(error) => {
            let words: Vec<&str> = correction.words.iter().map(String::as_str).collect();
            let exit = if error.use_stderr() { Exit::Usage } else { Exit::Ok };
            let _ = improved(error, P::command(), &words).print();
            Err(exit)
        }
    }
}

/// The right command, if the table has it.
fn correction(typed: &[&str]) -> Option<Correction> {
    TABLE.iter().find_map(|(pattern, answer, right)| {
        let found = matched(pattern, typed)?;
        Some(Correction { answer: *answer, words: filled(right, &found) })
    })
}

/// The words that stand for a pattern's placeholders; `None` if it does not match.
fn matched<'t>(pattern: &'static str, typed: &'t [&'t str]) -> Option<Found<'t>> {
    let mut found = Found::default();
    let mut typed = typed;
    for part in pattern.split(' ') {
        if part == "…" {
            found.rest = typed;
            return Some(found);
        }
        let (word, rest) = typed.split_first()?;
        typed = rest;
        match part.split_once('=') {
            _ if !is_placeholder(part) => (*word == part).then_some(())?,
            // An option is not a name.
            _ if word.starts_with('-') => return None,
            Some((name, value)) => {
                let (left, right) = word.split_once('=')?;
                found.words.extend([(name, left), (value, right)]);
            }
            None => drop(found.words.insert(part, word)),
        }
    }
    typed.is_empty().then_some(found)
}

/// What stands for the placeholders of a pattern.
#[derive(Debug, Default)]
struct Found<'t> {
    words: BTreeMap<&'static str, &'t str>,
    rest: &'t [&'t str],
}

fn is_placeholder(part: &str) -> bool {
    part.chars().all(|c| c.is_ascii_uppercase() || c == '=')
}

/// The words of a command, with its placeholders replaced.
fn filled(command: &str, found: &Found<'_>) -> Vec<String> {
    let mut words = Vec::new();
    let word = |name| found.words.get(name);
    for part in command.split(' ') {
        let (sign, name) = match part.strip_prefix('-') {
            Some(name) if is_placeholder(name) => ("-", name),
            _ => ("", part),
        };
        match word(name) {
            _ if part == "…" => words.extend(found.rest.iter().map(|word| (*word).to_owned())),
            Some(word) => words.push(format!("{sign}{word}")),
            None => words.push(
                match name.split_once('=').map(|(left, right)| (word(left), word(right))) {
                    Some((Some(left), Some(right))) => format!("{left}={right}"),
                    _ => part.to_owned(),
                },
            ),
        }
    }
    words
}

/// Replaces the parser's suggestions, which can do the opposite of what was asked for, and its usage
/// line, which shows options as required that are set in the environment.
fn improved(mut error: clap::Error, mut command: clap::Command, typed: &[&str]) -> clap::Error {
    command.build();
    for word in typed {
        match command.find_subcommand(word) {
            Some(inner) => command = inner.clone(),
            None => break,
        }
    }
    if error.get(ContextKind::Usage).is_some() {
        error.insert(ContextKind::Usage, ContextValue::StyledStr(command.render_usage()));
    }
    let unknown = match error.get(ContextKind::InvalidSubcommand) {
        Some(ContextValue::String(unknown)) if error.kind() == ErrorKind::InvalidSubcommand => {
            unknown.clone()
        }
        _ => return error,
    };
    error.remove(ContextKind::SuggestedSubcommand);
    error.remove(ContextKind::Suggested);
    if let Some(near) = nearest(&unknown, command.get_subcommands().map(clap::Command::get_name)) {
        let near = ContextValue::Strings(vec![near.to_owned()]);
        error.insert(ContextKind::SuggestedSubcommand, near);
    }
    error
}

/// A word as a shell reads it, without control characters.
fn quoted(word: &str) -> String {
    let word: String = word.chars().map(|c| if c.is_control() { '\u{FFFD}' } else { c }).collect();
    lockstep_engine::explain::quoted(&word).into_owned()
}
