//! Extracts the commands of a guide, and the machines on which to run them.
//!
//! A block of shell lines that begins with `# on n1` runs on that machine. With `# on n1 n2`, the
//! whole block runs on one machine after the other. A plain block right after it shows the output
//! of its last command, with `…` for what may differ.

/// A command of a guide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Its line in the page, from 1.
    pub line: usize,
    /// The number of the machine.
    pub machine: usize,
    /// The command as typed; several lines if there is a text in it.
    pub command: String,
    /// Lines that it prints.
    pub prints: Vec<String>,
}

/// The commands of a page, in order.
#[must_use]
pub fn steps(page: &str) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut lines = page.lines().enumerate();
    // The steps that a plain block would describe: the last command on each machine.
    let mut described: Vec<usize> = Vec::new();
    while let Some((at, line)) = lines.next() {
        let Some(language) = line.strip_prefix("```") else {
            if !line.is_empty() {
                described.clear();
            }
            continue;
        };
        let block: Vec<(usize, &str)> =
            lines.by_ref().take_while(|(_, line)| !line.starts_with("```")).collect();
        for last in described.drain(..).filter(|_| language.is_empty()) {
            steps[last].prints = block.iter().map(|(_, line)| (*line).to_owned()).collect();
        }
        let Some(((_, first), rest)) = block.split_first().filter(|_| language == "sh") else {
            continue;
        };
        let typed = commands(rest);
        for machine in machines(first).unwrap_or_default() {
            steps.extend(typed.iter().map(|(after, command)| Step {
                line: at + 2 + after,
                machine,
                command: command.clone(),
                prints: Vec::new(),
            }));
            if !typed.is_empty() {
                described.push(steps.len() - 1);
            }
        }
    }
    steps
}

/// The numbers of the machines in a line such as `# on n1 n2`.
fn machines(line: &str) -> Option<Vec<usize>> {
    let names = line.strip_prefix("# on ")?.split_whitespace();
    names.map(|name| name.strip_prefix('n')?.parse().ok()).collect()
}

/// The first commands of the operator's guide: up to where the machines are a cluster with fencing.
#[must_use]
pub fn founding(page: &str) -> Vec<Step> {
    let mut steps = steps(page);
    let is_fencing = |step: &Step| step.command.starts_with("lockstep fence create");
    let last = steps.iter().rposition(is_fencing);
    steps.truncate(last.map_or(0, |last| last + 1));
    steps
}

/// A page with only those of its sections (`## …`) that are wanted. The lines of the others are
/// empty, so that every line keeps its number.
#[must_use]
pub fn with_sections(page: &str, wanted: impl Fn(&str) -> bool) -> String {
    let begins = page.match_indices("\n## ").map(|(at, _)| at + 1);
    let mut bounds: Vec<usize> = begins.collect();
    bounds.insert(0, 0);
    bounds.push(page.len());
    let sections = bounds.array_windows().map(|&[start, end]| &page[start..end]);
    let kept = sections.map(|section| {
        if wanted(section) {
            section.to_owned()
        } else {
            "\n".repeat(section.matches('\n').count())
        }
    });
    kept.collect()
}

/// The commands of a block: one per line, except for here-documents and continued lines.
fn commands(block: &[(usize, &str)]) -> Vec<(usize, String)> {
    let mut found: Vec<(usize, String)> = Vec::new();
    let mut until: Option<String> = None;
    let mut goes_on = false;
    for (index, (_, line)) in block.iter().enumerate() {
        match found.last_mut().filter(|_| goes_on || until.is_some()) {
            Some((_, command)) => {
                command.push('\n');
                command.push_str(line);
            }
            None if line.trim().is_empty() || line.starts_with('#') => continue,
            None => found.push((index + 1, (*line).to_owned())),
        }
        if until.as_deref() == Some(line) {
            until = None;
        } else if until.is_none() {
            until = line.split_once("<<'").and_then(|(_, rest)| {
                let (mark, _) = rest.split_once('\'')?;
                Some(mark.to_owned())
            });
        }
        goes_on = until.is_none() && line.ends_with('\\');
    }
    found
}

/// Whether a line is among what was printed. Blanks count as one, and `…` stands for anything.
#[must_use]
pub fn is_printed(wanted: &str, printed: &str) -> bool {
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let wanted = words(wanted);
    let parts: Vec<&str> = wanted.split('…').map(str::trim).collect();
    printed.lines().any(|line| {
        let line = words(line);
        let mut rest = &line[..];
        parts.iter().all(|part| {
            let found = rest.find(part);
            rest = found.map_or(rest, |at| &rest[at + part.len()..]);
            found.is_some()
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_typed_where_the_page_says() {
        let page = "# Guide\n\n```sh\n# on n2\nlockstep status   # all well?\n\ncat >f <<'END'\na\n\n\
                    END\nls \\\n  -l\n```\n\n```\n1 file …\n```\n\n```sh\nnot typed\n```\n```\nnor this\n```\n";
        let steps = steps(page);
        let typed: Vec<_> = steps.iter().map(|s| (s.line, s.machine, &s.command[..])).collect();
        assert_eq!(
            typed,
            [
                (5, 2, "lockstep status   # all well?"),
                (7, 2, "cat >f <<'END'\na\n\nEND"),
                (11, 2, "ls \\\n  -l"),
            ]
        );
        assert_eq!(steps[2].prints, ["1 file …"]);
        assert!(steps[0].prints.is_empty() && steps[1].prints.is_empty());
    }

    #[test]
    fn a_block_for_several_machines_runs_on_one_after_the_other() {
        let steps = steps("```sh\n# on n3 n1\ntouch f\nls\n```\n```\nf\n```\n");
        let typed: Vec<_> = steps.iter().map(|s| (s.line, s.machine, s.prints.concat())).collect();
        let expected = [(3, 3, ""), (4, 3, "f"), (3, 1, ""), (4, 1, "f")];
        assert_eq!(typed, expected.map(|(line, machine, text)| (line, machine, text.to_owned())));
    }

    /// A misspelt first line would turn the block into one that is never run.
    #[test]
    fn every_block_of_the_manual_that_names_machines_is_run() {
        let docs = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        for folder in ["start", "operate", "pacemaker"] {
            for entry in std::fs::read_dir(docs.join(folder)).unwrap() {
                let path = entry.unwrap().path();
                let text = String::from_utf8_lossy(&std::fs::read(&path).unwrap()).into_owned();
                let lines: Vec<_> = text.lines().collect();
                for pair in lines.windows(2).filter(|pair| pair[1].starts_with("# on ")) {
                    let is_run = pair[0] == "```sh" && machines(pair[1]).is_some();
                    assert!(is_run, "{}: {pair:?}", path.display());
                }
            }
        }
    }

    #[test]
    fn sections_that_are_not_wanted_leave_the_others_where_they_are() {
        let page = "# Guide\n## a\n```sh\n# on n1\nls a\n```\n## b\n```sh\n# on n1\nls b\n```\n";
        assert_eq!(with_sections(page, |_| true), page);
        let one = with_sections(page, |section| !section.starts_with("## a"));
        let typed: Vec<_> = steps(&one).into_iter().map(|s| (s.line, s.command)).collect();
        assert_eq!(typed, [(10, "ls b".to_owned())]);
    }

    #[test]
    fn what_is_printed_may_differ_where_the_page_lets_it() {
        let printed = "ID  NODE\n 1  n1   10.0.0.1:4748  leader\n";
        assert!(is_printed("1 n1 … leader", printed));
        assert!(is_printed("ID NODE", printed));
        assert!(!is_printed("2 n1 … leader", printed));
        assert!(!is_printed("leader … n1", printed));
    }
}
