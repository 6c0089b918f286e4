//! Asks on a terminal before something dangerous happens.

use std::io::{BufRead, IsTerminal, Write};

use lockstep_base::exit::Exit;

use super::consent::Review;
use super::failure::{Failure, Outcome};
use super::live::Live;
use super::output;

/// What happens if there is no terminal to ask on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unattended {
    /// The command says what is going to happen, and goes on: it was released without a question.
    Proceeds,
    /// The command ends with an error that names `--force`.
    NeedsForce,
}

pub(crate) fn has_terminal() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

impl Live {
    /// Asks whether to go on, unless `force` is set. `danger` is one sentence that says what is going to happen.
    pub(crate) fn confirm(&self, danger: &str, force: bool, unattended: Unattended) -> Outcome {
        match (self.review(), unattended) {
            _ if force => Ok(()),
            (Review::Ask, _) if has_terminal() => {
                ask(danger, &mut std::io::stdin().lock(), &mut std::io::stderr())
            }
            (Review::Ask, Unattended::NeedsForce) => {
                let message = format!("{danger}\nNothing was changed. Confirm it with --force.");
                Err(Failure::new(Exit::NotSafe, message))
            }
            _ => {
                output::remark(danger);
                Ok(())
            }
        }
    }
}

fn ask(danger: &str, input: &mut impl BufRead, output: &mut impl Write) -> Outcome {
    // If the question cannot be printed, the answer is missing, too.
    let _ = write!(output, "{danger}\nContinue? [y/N] ").and_then(|()| output.flush());
    let mut answer = String::new();
    let read = input.read_line(&mut answer);
    let answer = answer.trim();
    if read.is_ok() && (answer.eq_ignore_ascii_case("y") || answer.eq_ignore_ascii_case("yes")) {
        Ok(())
    } else {
        Err(Failure::new(Exit::NotSafe, "nothing was changed"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_yes_is_a_yes() {
        for (answer, goes_on) in
            [("y\n", true), ("YES\n", true), ("\n", false), ("", false), ("yo\n", false)]
        {
            let mut question = Vec::new();
            let outcome = ask("n2 is switched off now.", &mut answer.as_bytes(), &mut question);
            assert_eq!(outcome.is_ok(), goes_on, "{answer:?}");
            assert_eq!(question, b"n2 is switched off now.\nContinue? [y/N] ");
        }
    }
}
