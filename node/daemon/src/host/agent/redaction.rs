//! Removes secrets from the output of agents and hooks. [`process::run`](super::process::run) passes all output through
//! here, so results, logs and journals never get the original.

use std::ffi::OsString;

use super::environment;
use super::process::Invocation;
use super::secrets::stored_values;
use crate::analysis::redact::Secrets;

/// Number of bytes that are read before the part of an output that is kept. A secret that begins there is still whole,
/// and so is recognised. A private key of 8,192 bits fits.
pub(super) const MARGIN: usize = 8 << 10;

/// The last `keep` bytes of a program's output, without secrets. `end` has up to [`MARGIN`] bytes more.
pub(super) fn redact(invocation: &Invocation, end: &[u8], keep: usize) -> Vec<u8> {
    if end.is_empty() {
        return Vec::new();
    }
    without(&secrets_of(invocation, &stored_values()), end, keep)
}

fn without(secrets: &Secrets, end: &[u8], keep: usize) -> Vec<u8> {
    let text = secrets.take_out(&String::from_utf8_lossy(end));
    let text = secrets.without_unfinished(&text).as_bytes();
    // If the beginning is missing, the margin may have the rest of a secret.
    let unsafe_bytes = if end.len() >= keep.saturating_add(MARGIN) { MARGIN } else { 0 };
    text.get(text.len().saturating_sub(keep).max(unsafe_bytes)..).unwrap_or_default().to_vec()
}

/// The secrets that a program knows: from the files of `cibsecret`, its environment, and its standard input.
fn secrets_of(invocation: &Invocation, stored: &[String]) -> Secrets {
    let text = |text: OsString| text.to_string_lossy().into_owned();
    let variables = environment::inherited().chain(invocation.environment.iter().cloned());
    let variables = variables.map(|(name, value)| (text(name), text(value)));
    let input = String::from_utf8_lossy(&invocation.input);
    let input = input.lines().filter_map(|line| line.split_once('='));
    let input = input.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let mut secrets = Secrets::with_values(stored);
    for (name, value) in variables.chain(input).filter(|(name, _)| !only_looks_secret(name)) {
        secrets.learn_from_parameter(&name, &value);
    }
    secrets
}

/// The shell's working directory, and the cluster's own parameters, such as `notify_key_operation`.
fn only_looks_secret(name: &str) -> bool {
    matches!(name, "PWD" | "OLDPWD") || name.starts_with("OCF_RESKEY_CRM_meta_")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The part of an output that is left of a program that was given `Sesame123`.
    fn kept(output: &str, keep: usize) -> String {
        let end = &output.as_bytes()[output.len().saturating_sub(keep + MARGIN)..];
        String::from_utf8(without(&Secrets::with_values(&["Sesame123".into()]), end, keep)).unwrap()
    }

    #[test]
    fn secrets_are_known_from_files_variables_and_standard_input() {
        let variables = [
            ("OCF_RESKEY_db_pass", "OfAnAgent"),
            ("https_proxy", "http://me:OfAProxy@proxy"),
            ("OCF_RESKEY_note", "OfCibsecret"),
            ("OCF_RESKEY_CRM_meta_notify_key_operation", "start"),
            ("PWD", "/srv/www"),
        ];
        let invocation = Invocation {
            environment: variables.map(|(name, value)| (name.into(), value.into())).into(),
            input: b"action=reboot\npasswd=OfADevice\n".into(),
            ..Invocation::default()
        };
        let secrets = secrets_of(&invocation, &["OfCibsecret".into()]);
        for secret in ["OfAnAgent", "OfAProxy", "OfCibsecret", "OfADevice"] {
            assert_eq!(secrets.take_out(secret), "(taken out)");
        }
        assert_eq!(secrets.take_out("start reboot /srv/www"), "start reboot /srv/www");
    }

    #[test]
    fn no_cut_at_the_beginning_leaves_a_part_of_a_secret() {
        const KEEP: usize = 100;
        let key = "-----BEGIN PRIVATE KEY-----\nMIG123\nAgE123\n-----END PRIVATE KEY-----";
        for secret in ["Sesame123", "https://apt:RepoPw123@repo", "token=Unknown123", key] {
            for cut in [KEEP, KEEP + MARGIN] {
                for after in cut - secret.len()..=cut {
                    let output = format!("{}\n{secret}\n{}", ".".repeat(MARGIN), ".".repeat(after));
                    let kept = kept(&output, KEEP);
                    assert!(!kept.contains('3') && kept.ends_with('.'), "{secret}: {kept}");
                }
            }
        }
    }

    #[test]
    fn a_program_that_is_killed_leaves_no_beginning_of_a_secret() {
        assert_eq!(kept("logging in with Sesame1", 100), "logging in with ");
        assert_eq!(kept("no disk is online: S", 100), "no disk is online: S");
    }
}
