//! Fits text to the reader's terminal.

use clap::builder::styling::AnsiColor;
use console::{Term, measure_text_width};

use crate::cli::shared::output::table_within;

/// The width of sentences in a pipe.
const PIPE_WIDTH: usize = 80;
/// No column is wrapped to fewer characters.
const MIN_WRAPPED: usize = 24;

/// How to lay out the output.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Look {
    /// The terminal's number of columns. In a pipe, rows of tables are neither wrapped nor folded.
    pub(crate) columns: Option<usize>,
    pub(crate) colour: bool,
}

impl Look {
    /// Suits standard output: coloured on a terminal, unless `NO_COLOR` is set.
    pub(crate) fn of_stdout() -> Self {
        let term = Term::stdout();
        Self {
            columns: term.is_term().then(|| term.size().1.into()),
            colour: console::colors_enabled(),
        }
    }

    pub(crate) fn width(self) -> usize {
        self.columns.unwrap_or(PIPE_WIDTH).max(MIN_WRAPPED)
    }

    /// The look inside of a section.
    pub(crate) fn indented(self) -> Self {
        Self { columns: self.columns.map(|columns| columns.saturating_sub(2)), ..self }
    }

    /// Colours a text by severity.
    pub(crate) fn painted(self, severity: &str, text: &str) -> String {
        let colour = match severity {
            _ if !self.colour => return text.to_owned(),
            "error" => AnsiColor::Red,
            "warning" => AnsiColor::Yellow,
            "ok" => AnsiColor::Green,
            _ => AnsiColor::Cyan,
        };
        let style = colour.on_default().bold();
        format!("{style}{text}{style:#}")
    }

    pub(crate) fn paragraph(self, text: &str) -> String {
        wrapped(text, self.width()).join("\n") + "\n"
    }

    /// Whether a table has enough room for its last column.
    pub(crate) fn has_room(self, rows: &[Vec<String>]) -> bool {
        let widest = |at: usize| {
            rows.iter()
                .filter_map(|row| row.get(at))
                .map(|cell| measure_text_width(cell))
                .max()
                .unwrap_or(0)
        };
        let last = rows.first().map_or(0, |row| row.len().saturating_sub(1));
        let needed =
            (0..last).map(|at| widest(at) + 2).sum::<usize>() + widest(last).min(MIN_WRAPPED);
        self.columns.is_none_or(|columns| needed <= columns)
    }

    /// A table whose last column is wrapped, if there is room for that.
    pub(crate) fn table(self, rows: &[Vec<String>]) -> String {
        table_within(rows, self.columns.filter(|_| self.has_room(rows)))
    }

    /// The same, with the words for states in colour.
    pub(crate) fn states(self, rows: &[Vec<String>]) -> String {
        const AROUND: [char; 6] = [' ', '\n', ',', '(', ')', ';'];
        let paint = |piece: &str| {
            let (word, rest) = piece.split_at(piece.trim_end_matches(AROUND).len());
            let severity = match word {
                "FAILED" | "UNCLEAN" | "OFFLINE" | "DOWN" => "error",
                "stopped" | "standby" | "maintenance" | "unmanaged" | "unknown" | "offline" => {
                    "warning"
                }
                "started" | "promoted" | "online" => "ok",
                "starting" | "stopping" | "migrating" | "demoted" | "pending" => "notice",
                _ => return piece.to_owned(),
            };
            self.painted(severity, word) + rest
        };
        self.table(rows).split_inclusive(AROUND).map(paint).collect()
    }
}

/// Breaks text into lines of at most `width` columns. A longer word gets a line of its own.
pub(crate) fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}
