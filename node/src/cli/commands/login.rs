//! `lockstep login`: creates a login link for the web page.

use std::net::SocketAddr;

use lockstep_base::bounded;
use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::LoginAnswer;

use crate::cli::shared::arguments::{ConfigFile, Target};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, POLL};
use crate::cli::shared::output;

/// The port that `--enable` chooses.
const PORT: u16 = 4749;
/// Time for the controller to open it, in milliseconds.
const OPENS_MS: u64 = 10_000;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep login             print a link that logs you in\n  \
    sudo lockstep login        the same as root, who may change everything")]
pub(crate) struct Args {
    /// First open the page to other machines, at port 4749 of this controller's address
    #[arg(long)]
    enable: bool,
    #[command(flatten)]
    file: ConfigFile,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    let (live, clock) = (Live::new(&arguments.target)?, Clock::start());
    if arguments.enable {
        enable(&arguments.file)?;
    }
    let given: LoginAnswer = loop {
        match live.send(Client::login) {
            answer if arguments.enable && !answer.as_ref().is_ok_and(is_for_other_machines) => {
                if clock.until_ms(OPENS_MS).is_zero() {
                    answer?;
                    return Err(Failure::new(
                        Exit::Unavailable,
                        "the controller has not opened the port: see `journalctl -u lockstep`",
                    ));
                }
                live.pause(POLL);
            }
            answer => break answer?,
        }
    };
    if arguments.json {
        return output::json(&given);
    }
    output::print(&told(&given))
}

fn is_for_other_machines(given: &LoginAnswer) -> bool {
    given.address.starts_with("https:")
}

fn enable(file: &ConfigFile) -> Outcome {
    let config = file.read()?;
    let (None, Some(own)) = (config.page, config.controller()) else { return Ok(()) };
    let text = bounded::text(&file.config).map_err(|error| Failure::new(Exit::NoInput, error))?;
    let address = SocketAddr::new(own.address.ip(), PORT);
    output::write_file(&file.config, &format!("page = \"{address}\"\n{text}"))
}

fn told(given: &LoginAnswer) -> String {
    let LoginAnswer { address, token, seconds, user, fingerprint } = given;
    let minutes = seconds / 60;
    let place = if is_for_other_machines(given) { "any machine" } else { "this machine" };
    let mut text = format!(
        "{address}#{token}\n\n\
         Open this link within {minutes} minutes, on {place}. It works once, and logs you in as {user}.\n"
    );
    if !is_for_other_machines(given) {
        text += "For a link that works on other machines: lockstep login --enable\n";
    }
    if let Some(fingerprint) = fingerprint {
        // In the form in which browsers show it.
        let digits: Vec<_> = fingerprint.to_uppercase().chars().collect();
        let bytes: Vec<String> = digits.chunks(2).map(|byte| byte.iter().collect()).collect();
        let rows: Vec<_> = bytes.chunks(16).map(|row| row.join(":")).collect();
        text += &format!(
            "Your browser will warn about the certificate. It is the right one if its SHA-256 fingerprint is\n  {}\n",
            rows.join(":\n  ")
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_written_as_browsers_write_it() {
        let mut given = LoginAnswer {
            address: "https://10.0.0.1:4749/".into(),
            token: "12".into(),
            seconds: 300,
            user: "alice".into(),
            fingerprint: Some("0a1b".repeat(16)),
        };
        let text = told(&given);
        assert!(text.starts_with("https://10.0.0.1:4749/#12\n"), "{text}");
        let row = ["0A:1B"; 8].join(":");
        assert!(text.ends_with(&format!("  {row}:\n  {row}\n")), "{text}");
        given.fingerprint = None;
        assert!(!told(&given).contains("SHA-256"));
    }
}
