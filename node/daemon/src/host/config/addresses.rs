//! Changes the addresses at which this machine looks for the controllers, its own included.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::Path;

use lockstep_base::bounded;
use lockstep_consensus::durable::{self, Access};
use serde::Deserialize;
use toml::Spanned;

use super::{Config, ConfigError};

/// New addresses of controllers, by the names of their nodes.
pub type Addresses = BTreeMap<String, SocketAddr>;

/// The file in the executor's folder with the addresses that it dials, one per line.
pub(crate) const EXECUTOR_LIST: &str = "controllers";

/// Why addresses were not changed.
#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    /// The file is invalid, or would be with these addresses.
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("cannot save the addresses: {0}")]
    Write(#[from] io::Error),
}

/// The places of the addresses in the text of a configuration file.
#[derive(Deserialize)]
struct Places {
    controllers: Vec<Place>,
}

#[derive(Deserialize)]
struct Place {
    node: String,
    address: Spanned<SocketAddr>,
}

/// Writes addresses into the configuration file `path`, and passes them to this machine's executor. The file gets no
/// further controllers, because its list also says who founded the cluster.
pub fn save(path: &Path, addresses: &Addresses) -> Result<(), AddressError> {
    let text =
        bounded::text(path).map_err(|error| ConfigError::Read { path: path.to_owned(), error })?;
    let changed = with_addresses(&text, addresses)
        .map_err(|error| ConfigError::Syntax { path: path.to_owned(), error: error.into() })?;
    let config = Config::parse(&changed, path)?;
    if changed != text {
        durable::replace(path, changed.as_bytes(), Access::Shared)?;
    }
    Ok(tell_executor(&config.executor_dir().join(EXECUTOR_LIST), addresses)?)
}

/// The text of a configuration file with other addresses. Comments and layout stay.
fn with_addresses(text: &str, addresses: &Addresses) -> Result<String, toml::de::Error> {
    let Places { controllers } = toml::from_str(text)?;
    let mut changed = text.to_owned();
    // From the end, so that the earlier places stay valid.
    for Place { node, address } in controllers.iter().rev() {
        if let Some(new) = addresses.get(node).filter(|new| *new != address.get_ref()) {
            changed.replace_range(address.span(), &format!("\"{new}\""));
        }
    }
    Ok(changed)
}

/// Adds addresses to the list of an executor that has run here. It reads the list while it has no leader.
fn tell_executor(list: &Path, addresses: &Addresses) -> io::Result<()> {
    let text = match std::fs::read_to_string(list) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        text => text?,
    };
    let new = addresses.values().map(SocketAddr::to_string);
    let new: String =
        new.filter(|new| text.lines().all(|line| line != new)).map(|new| new + "\n").collect();
    if new.is_empty() {
        return Ok(());
    }
    durable::replace(list, (new + &text).as_bytes(), Access::Shared)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"cluster = "c"
node = "n1"
data_dir = "data"
# In the cellar.
[[controllers]]
id = 1
node = "n1"
address = '10.0.0.1:4748' # eth0
[[controllers]]
id = 2
node = "n2"
address = "10.0.0.2:4748"
"#;

    fn saved(addresses: &[(&str, &str)]) -> (Result<(), AddressError>, String) {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("lockstep.toml");
        std::fs::write(&path, FILE).expect("a file");
        let parse = |(node, at): &(&str, &str)| ((*node).to_owned(), at.parse().expect("valid"));
        let outcome = save(&path, &addresses.iter().map(parse).collect());
        (outcome, std::fs::read_to_string(path).expect("it is there"))
    }

    #[test]
    fn only_the_addresses_of_listed_controllers_change() {
        let (outcome, text) =
            saved(&[("n1", "[fd00::1]:4748"), ("n2", "10.0.0.1:4748"), ("n3", "10.0.0.3:1")]);
        outcome.expect("they are valid");
        let expected = FILE.replace("'10.0.0.1:4748'", "\"[fd00::1]:4748\"");
        assert_eq!(text, expected.replace("10.0.0.2", "10.0.0.1"));
    }

    #[test]
    fn an_address_that_would_spoil_the_file_changes_nothing() {
        for address in ["10.0.0.2:4748", "0.0.0.0:4748", "10.0.0.9:0"] {
            let (outcome, text) = saved(&[("n1", address)]);
            assert!(matches!(outcome, Err(AddressError::Config(_))), "{address}");
            assert_eq!(text, FILE);
        }
    }
}
