//! Reads and writes lists of seeds: one on each line, with its options, then a note for people.

use super::mode::Mode;
use super::{SimSettings, Simulation};

/// Sets an option.
type Set = fn(&mut SimSettings);

/// Options of a seed in a list; the command line has the same.
const OPTIONS: [(&str, Set); 7] = [
    ("--halves", |settings| settings.halves = true),
    ("--watchdogs", |settings| settings.watchdogs = true),
    ("--disks", |settings| settings.disks = true),
    ("--aimed", |settings| settings.aimed = true),
    ("--harmless", |settings| settings.harmless = true),
    ("--huge", |settings| settings.huge = true),
    ("--founding", |settings| settings.founding = true),
];

/// Reads a list. Lines that begin with `#` are comments.
///
/// # Errors
/// If a line begins with something else than a seed.
pub fn read_simulations(text: &str) -> Result<Vec<Simulation>, String> {
    let read = |line| {
        let mut simulation = Simulation::from(&read_line(line)?);
        simulation.mode = mode_without_flag(line).unwrap_or(simulation.mode);
        Ok(simulation)
    };
    lines(text).map(read).collect()
}

/// Reads a list as settings with flags.
///
/// # Errors
/// If a line does not begin with a seed, or is of a mode that has no flag.
pub fn read(text: &str) -> Result<Vec<SimSettings>, String> {
    if let Some(line) = lines(text).find(|line| mode_without_flag(line).is_some()) {
        return Err(format!("'{line}' is of a mode without a flag: use `read_simulations`"));
    }
    lines(text).map(read_line).collect()
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty())
}

fn mode_without_flag(line: &str) -> Option<Mode> {
    let option = line.split_whitespace().nth(1)?;
    [
        Mode::Mixed,
        Mode::Previews,
        Mode::Manifests,
        Mode::Advice,
        Mode::Worn,
        Mode::Grey,
        Mode::Hostile,
        Mode::Lacking,
        Mode::Builds,
    ]
    .into_iter()
    .find(|mode| mode.options().trim() == option)
}

fn read_line(line: &str) -> Result<SimSettings, String> {
    let mut words = line.split_whitespace();
    let seed = words.next().and_then(|word| word.parse().ok());
    let seed = seed.ok_or_else(|| format!("'{line}' does not begin with a seed"))?;
    let mut settings = SimSettings::new(seed);
    for word in words {
        let Some((_, set)) = OPTIONS.iter().find(|(name, _)| *name == word) else {
            break;
        };
        set(&mut settings);
    }
    Ok(settings)
}

/// The options of a run, as on the command line: each with a space before it.
pub fn options(settings: &SimSettings) -> String {
    Simulation::from(settings).mode.options()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_read_as_it_was_written() {
        let alone = OPTIONS.iter().map(|(name, _)| format!(" {name}"));
        for options in alone.chain(
            ["", " --mixed", " --previews", " --worn", " --grey", " --halves --disks --aimed"]
                .map(String::from),
        ) {
            let listed = read_simulations(&format!("# a comment\n7{options}  a note\n")).unwrap();
            assert_eq!((listed[0].seed, listed[0].mode.options()), (7, options));
        }
        assert!(read("7 --mixed").is_err());
    }
}
