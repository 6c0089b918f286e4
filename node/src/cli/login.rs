//! `lockstep login`: creates a login link for the web page.

use super::{Outcome, Target, output, runtime};
use crate::api::types::LoginAnswer;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep login             print a link that works on any machine\n  \
    sudo lockstep login        the same as root, who may change everything")]
pub(super) struct Args {
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let client = arguments.target.client();
    let given: LoginAnswer = runtime(1)?.block_on(client.post("/v1/login", Vec::new()))?;
    if arguments.json {
        return output::json(&given);
    }
    output::print(&told(&given))
}

fn told(given: &LoginAnswer) -> String {
    let LoginAnswer { address, token, seconds, user, fingerprint } = given;
    let minutes = seconds / 60;
    let mut text = format!(
        "{address}#{token}\n\n\
         Open this link within {minutes} minutes, on any machine. It works once, and logs you in as {user}.\n"
    );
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
