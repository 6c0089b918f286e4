//! The terminal of `status --watch`.

use console::{Key, Term, truncate_str};
use lockstep_base::text::for_terminal;
use tokio::sync::oneshot;

use crate::cli::shared::failure::Outcome;
use crate::cli::shared::output;

/// Replaces what the terminal shows.
pub(super) fn draw(text: &str) -> Outcome {
    const CLEAR: &str = "\x1b[H\x1b[J";
    let (rows, columns) = Term::stdout().size();
    output::print_raw(&format!(
        "{CLEAR}{}",
        fitted(&for_terminal(text), rows.into(), columns.into())
    ))
}

/// Cuts a text from the bottom, so that its headline stays in sight. The cursor needs a row, too.
fn fitted(text: &str, rows: usize, columns: usize) -> String {
    let room = rows.saturating_sub(2).max(1);
    let footer = match text.lines().count().saturating_sub(room) {
        0 => "q quits".to_owned(),
        more => format!("{more} more lines; q quits"),
    };
    text.lines()
        .take(room)
        .chain([footer.as_str()])
        .map(|line| format!("{}\n", truncate_str(line, columns, "…")))
        .collect()
}

/// Ends when the user presses `q`.
pub(super) async fn quit() {
    let (pressed, quit) = oneshot::channel();
    std::thread::spawn(move || {
        while Term::stdout().read_key().is_ok_and(|key| !matches!(key, Key::Char('q' | 'Q'))) {}
        pressed.send(())
    });
    let _ = quit.await;
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_long_status_keeps_its_headline() {
        assert_eq!(
            super::fitted("All is well\nb\nc\nd\ne\n", 4, 80),
            "All is well\nb\n3 more lines; q quits\n"
        );
    }
}
