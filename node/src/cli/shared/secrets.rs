//! Reads secrets from files, variables and standard input. Every user of a machine can see the arguments of a command.

use std::collections::BTreeMap;
use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::path::Path;

use lockstep_base::bounded;
use lockstep_base::exit::Exit;
use lockstep_base::text::is_in_xml;
use lockstep_daemon::manifest::Source;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use super::arguments::pairs;
use super::failure::Failure;

/// The file name that stands for standard input.
const STANDARD_INPUT: &str = "-";

/// Parses `NAME=VALUE` arguments. As in manifests, `NAME.file=PATH` and `NAME.env=VARIABLE` name the source of a value.
/// Each `NAME.file=-` takes one line of standard input, in the order of the arguments.
pub(crate) fn settings(texts: &[String]) -> Result<BTreeMap<String, String>, Failure> {
    let mut settings = pairs(texts)?;
    for key in texts.iter().filter_map(|text| Some(text.split_once('=')?.0)) {
        let (name, source): (_, fn(String) -> Source) = match key.rsplit_once('.') {
            Some((name, "file")) if !name.is_empty() => (name, Source::File),
            Some((name, "env")) if !name.is_empty() => (name, Source::Variable),
            _ => continue,
        };
        let Some(place) = settings.remove(key).filter(|_| !settings.contains_key(name)) else {
            return Err(Failure::new(Exit::Usage, format!("{name} is given twice: leave one out")));
        };
        let value = value_of(name, &source(place))
            .map_err(|why| Failure::new(Exit::NoInput, format!("{name}: {why}")))?;
        settings.insert(name.to_owned(), value);
    }
    Ok(settings)
}

fn value_of(name: &str, source: &Source) -> Result<String, String> {
    let value = match source {
        Source::File(path) if path == STANDARD_INPUT => read_line(name)?,
        _ => {
            fetch(source, Path::new(""))?.ok_or_else(|| format!("{source} is empty or not set"))?
        }
    };
    if !value.chars().all(is_in_xml) {
        return Err(
            "its value has a control character, which the configuration cannot store".into()
        );
    }
    Ok(value)
}

/// The value of a source; `None` for a variable that is empty or not set. A path is relative to `folder`.
pub(crate) fn fetch(source: &Source, folder: &Path) -> Result<Option<String>, String> {
    match source {
        #[expect(clippy::disallowed_methods, reason = "the operator names the variable")]
        Source::Variable(name) => match std::env::var(name) {
            Err(std::env::VarError::NotUnicode(_)) => Err(format!("{source} is not UTF-8")),
            value => Ok(value.ok().filter(|value| !value.is_empty())),
        },
        Source::File(path) => {
            let text = bounded::text(&folder.join(path))
                .map_err(|error| format!("cannot read {source}: {error}"))?;
            match text.trim_end_matches(['\r', '\n']) {
                "" => Err(format!("{source} is empty")),
                value => Ok(Some(value.to_owned())),
            }
        }
    }
}

/// Reads a line of standard input. A terminal asks for `name`, and does not show the answer.
pub(crate) fn read_line(name: &str) -> Result<String, String> {
    const LIMIT: u64 = bounded::SETTINGS_MIB << 20;
    let mut line = String::new();
    let mut read = || io::stdin().lock().take(LIMIT).read_line(&mut line);
    let length = if io::stdin().is_terminal() { ask(name, read) } else { read() };
    let length = length.map_err(|error| format!("cannot read standard input: {error}"))?;
    match line.trim_end_matches(['\r', '\n']) {
        _ if length as u64 == LIMIT => Err("the line on standard input is too long".into()),
        "" => Err("standard input is empty".into()),
        value => Ok(value.to_owned()),
    }
}

/// After Ctrl-C, the shell restores the terminal.
fn ask(name: &str, read: impl FnOnce() -> io::Result<usize>) -> io::Result<usize> {
    let usual = tcgetattr(io::stdin())?;
    let mut quiet = usual.clone();
    quiet.local_modes.remove(LocalModes::ECHO);
    quiet.local_modes.insert(LocalModes::ECHONL);
    tcsetattr(io::stdin(), OptionalActions::Now, &quiet)?;
    let length = write!(io::stderr(), "{name}: ").and_then(|()| read());
    tcsetattr(io::stdin(), OptionalActions::Now, &usual)?;
    length
}
