//! The certificate that browsers get if the operator names none. The controller makes it itself, and
//! keeps it, so that a browser that was told to trust it continues to do so.

use std::net::IpAddr;

use lockstep_consensus::tls::browsers::self_signed;

use super::SecurityError;
use super::files::{DAY, Files, until_of, validity, with_until};
use super::keyring::Part;

/// The life of such a certificate, in seconds.
const LIFE: i64 = 2 * 365 * DAY;
/// With less than that left, there is a new one.
const LEFT: i64 = 30 * DAY;

/// The certificate and its key, in one text. A new one is for these addresses, and for the host of
/// this name.
pub fn certificate(
    files: &Files,
    addresses: &[IpAddr],
    host: &str,
    now: i64,
) -> Result<String, SecurityError> {
    match files.part(Part::Browsers) {
        Ok(kept) if until_of(&kept) - now > LEFT => return Ok(kept),
        Ok(_) | Err(SecurityError::NoNode { .. }) => {}
        Err(error) => return Err(error),
    }
    let mut names: Vec<_> = addresses.iter().map(IpAddr::to_string).collect();
    // Names of nodes may have characters that names of hosts have not.
    let is_host = |c: char| c.is_ascii_alphanumeric() || "-.".contains(c);
    names.extend(host.chars().all(is_host).then(|| host.to_owned()));
    let validity = validity(now, LIFE);
    let made = self_signed(&names, validity);
    let made = made.map_err(|error| files.unusable(Part::Browsers.file(), error))?;
    let text = with_until(&made, validity.until);
    files.update(|keyring| keyring.set(Part::Browsers, Some(&text)))?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use lockstep_consensus::tls::browsers::Shown;

    use super::*;

    #[test]
    fn a_certificate_is_kept_until_its_end_is_near() {
        let folder = tempfile::tempdir().expect("a folder");
        let files = Files::founded(folder.path(), Some(1));
        let now = lockstep_base::clock::Clock::start().unix_s();
        let addresses = [IpAddr::from([10, 0, 0, 1])];
        let at = |now| certificate(&files, &addresses, "n1", now).expect("a certificate");
        let first = at(now);
        let shown = Shown::from_pem(&first, &first).expect("it can be shown");
        assert_eq!(shown.names, ["n1"]);
        assert_eq!(at(now + LIFE - LEFT - 1), first);
        assert_ne!(at(now + LIFE - LEFT), first);
        certificate(&files, &[], "böse node", now + 2 * LIFE).expect("any name will do");
    }
}
