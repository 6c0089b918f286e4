//! Reads and writes lists of seeds: one on each line, with its options, then a note for people.

use super::SimSettings;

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
pub fn read(text: &str) -> Result<Vec<SimSettings>, String> {
    let lines = text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    lines.map(read_line).collect()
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
    let SimSettings { halves, watchdogs, disks, aimed, harmless, huge, founding, .. } = *settings;
    let given = OPTIONS
        .iter()
        .zip([halves, watchdogs, disks, aimed, harmless, huge, founding])
        .filter(|(_, given)| *given);
    given.map(|((name, _), _)| format!(" {name}")).collect()
}
