//! The certificate for browsers: the operator's, or one that the controller makes.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::tls::browsers::Shown;

use super::Login;
use crate::host::config::Config;
use crate::host::security::browsers;
use crate::host::security::files::Files;

/// Interval at which the files are checked for a renewed certificate.
const LOOK: Duration = Duration::from_secs(60);

/// Keeps loading the certificate from its files. Without one, the controller does everything else.
pub(super) async fn keep(login: Login) {
    loop {
        let (config, address) = (login.0.config.clone(), login.0.address.ip());
        let read = tokio::task::spawn_blocking(move || read(&config, address)).await;
        let read = read.unwrap_or_else(|error| Err(error.to_string()));
        {
            let mut shown = login.0.shown.write().unwrap_or_else(PoisonError::into_inner);
            if let Err(problem) = &read
                && shown.as_ref().err() != Some(problem)
            {
                tracing::error!(problem, "there is no certificate for browsers");
            }
            *shown = read.map(Arc::new);
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn read(config: &Config, address: IpAddr) -> Result<Shown, String> {
    let Some(chain) = &config.page_certificate else {
        let own = config.controller().map(|own| own.address.ip());
        let addresses = [Some(address), own, Some(Ipv4Addr::LOCALHOST.into())];
        let mut addresses: Vec<_> = addresses.into_iter().flatten().collect();
        addresses.retain(|address| !address.is_unspecified());
        addresses.sort();
        addresses.dedup();
        let (files, now) = (Files::of_config(config), Clock::start().unix_s());
        let text = browsers::certificate(&files, &addresses, &config.node, now);
        let text = text.map_err(|error| error.to_string())?;
        return Shown::from_pem(&text, &text).map_err(|error| error.to_string());
    };
    let key = config.page_key.as_ref().unwrap_or(chain);
    let text = |path: &Path| {
        let text = std::fs::read_to_string(path);
        text.map_err(|error| format!("cannot read {}: {error}", path.display()))
    };
    Shown::from_pem(&text(chain)?, &text(key)?)
        .map_err(|error| format!("{} with {}: {error}", chain.display(), key.display()))
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use lockstep_consensus::tls::browsers::self_signed;

    use super::*;
    use crate::host::security::files::validity;

    /// A controller whose browsers come to every address of its machine.
    fn config(folder: &Path, more: &str) -> Config {
        let text = format!(
            "cluster = 'c'\nnode = 'n1'\ndata_dir = 'data'\npage = '0.0.0.0:4749'\n{more}\n\
             [[controllers]]\nid = 1\nnode = 'n1'\naddress = '10.0.0.1:4748'"
        );
        Config::parse(&text, &folder.join("lockstep.toml")).expect("it is right")
    }

    fn address_told(config: &Config, shown: &Shown) -> String {
        let bound = SocketAddr::from(([0, 0, 0, 0], 4749));
        Login::new(config.clone(), bound).host(shown)
    }

    #[test]
    fn the_operators_certificate_names_the_host_and_may_have_its_key_elsewhere() {
        let folder = tempfile::tempdir().expect("a folder");
        let names = ["*.example.com", "n1.example.com"].map(str::to_owned);
        let now = Clock::start().unix_s();
        let text = self_signed(&names, validity(now, 1_000)).expect("a certificate");
        let key = text.find("-----BEGIN PRIVATE").expect("it is behind it");
        for (name, text) in
            [("both.pem", text.as_str()), ("chain.pem", &text[..key]), ("key.pem", &text[key..])]
        {
            std::fs::write(folder.path().join(name), text).expect("it is writable");
        }
        let anywhere = IpAddr::from([0, 0, 0, 0]);
        for more in [
            "page_certificate = 'both.pem'",
            "page_certificate = 'chain.pem'\npage_key = 'key.pem'",
        ] {
            let config = config(folder.path(), more);
            let shown = read(&config, anywhere).expect(more);
            assert_eq!(address_told(&config, &shown), "n1.example.com:4749");
        }
        for (more, problem) in [
            ("page_certificate = 'chain.pem'", "no private key"),
            ("page_certificate = 'nowhere.pem'", "nowhere.pem: No such file"),
        ] {
            let refused = read(&config(folder.path(), more), anywhere).expect_err(more);
            assert!(refused.contains(problem), "{refused}");
        }
    }

    #[test]
    fn a_certificate_of_its_own_is_for_the_address_that_others_know() {
        let folder = tempfile::tempdir().expect("a folder");
        let config = config(folder.path(), "");
        Files::founded(&config.data_dir, Some(1));
        let shown = read(&config, IpAddr::from([0, 0, 0, 0])).expect("it is made");
        assert_eq!(shown.names, ["n1"]);
        assert_eq!(address_told(&config, &shown), "10.0.0.1:4749");
    }
}
