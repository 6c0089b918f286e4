//! The Pacemaker that is installed on this machine, asked by its own tools.
//!
//! Lockstep has tools with the same names: never one of those is called.

use std::io::{Seek, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::address;
use lockstep_daemon::host::fabric::address_book::MAX_LINKS;
use lockstep_daemon::host::founding::conf::default_consensus_ms;
use lockstep_daemon::server::daemon::copies::{CIBS, TOOLS_FOLDER, is_link_to_lockstep};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::schema;

use super::system::{MAINTENANCE, System};
use super::{Failure, Outcome, units};

/// What a tool is told besides its arguments: it would work on something else than the cluster.
const ASIDE: [&str; 3] = ["CIB_file", "CIB_shadow", "CIB_user"];

pub(super) struct Pacemaker(());

/// This machine, as Corosync knows it.
pub(super) struct Here {
    pub(super) cluster: String,
    pub(super) node: String,
    pub(super) address: SocketAddr,
    /// Its addresses on further links.
    pub(super) links: Vec<SocketAddr>,
    /// The silence after which Corosync gives a node up.
    pub(super) node_lost_ms: Option<u64>,
}

impl Pacemaker {
    /// Pacemaker, if it is installed here.
    pub(super) fn installed() -> Result<Self, Failure> {
        let cibadmin = tool("cibadmin");
        if is_link_to_lockstep(&cibadmin) || !cibadmin.exists() {
            let message = format!(
                "Pacemaker is not installed here: there is no {} of its own",
                cibadmin.display()
            );
            return Err(Failure::new(Exit::NotInstalled, message));
        }
        units::ensure_systemd()?;
        Ok(Self(()))
    }

    /// Pacemaker, if it runs here.
    pub(super) fn running() -> Result<Self, Failure> {
        let pacemaker = Self::installed()?;
        if units::PACEMAKER.into_iter().all(units::is_active) {
            Ok(pacemaker)
        } else {
            let message = "Pacemaker does not run here (systemctl status pacemaker)";
            Err(Failure::new(Exit::Unavailable, message))
        }
    }

    /// Runs one of its tools, and returns what that prints.
    pub(super) fn ask(&self, name: &str, arguments: &[&str]) -> Result<String, Failure> {
        run(name, arguments, None)
    }

    /// What Corosync knows about this machine.
    pub(super) fn here(&self) -> Result<Here, Failure> {
        let known = self.ask("corosync-cmapctl", &[])?;
        let value = |key: &str| value(&known, key);
        let missing = |what: &str| {
            let message = format!("Corosync does not say {what} (corosync-cmapctl)");
            Failure::new(Exit::Config, message)
        };
        let at = value("nodelist.local_node_pos").ok_or_else(|| missing("which node this is"))?;
        let addresses = addresses(&known, at).map_err(|why| Failure::new(Exit::Config, why))?;
        let (address, links) =
            addresses.split_first().ok_or_else(|| missing("this machine's address"))?;
        Ok(Here {
            cluster: value("totem.cluster_name").unwrap_or("cluster").to_owned(),
            node: self.ask("crm_node", &["--name"])?.trim().to_owned(),
            address: *address,
            links: links.to_vec(),
            node_lost_ms: node_lost_ms(&known),
        })
    }

    /// The configuration that it will start with.
    pub(super) fn saved(&self) -> Result<Document, Failure> {
        let path = saved();
        let read = std::fs::read(&path);
        let text = read
            .map_err(|error| Failure::new(Exit::NoInput, format!("{}: {error}", path.display())))?;
        parse(text)
    }

    /// Has it start with another configuration. It must not run.
    pub(super) fn save(&self, cib: &Document) -> Outcome {
        let on = Some((&*saved(), cib.to_xml()));
        run("cibadmin", &["--replace", "--xml-pipe"], on).map(drop)
    }
}

impl System for Pacemaker {
    fn cib(&self) -> Result<Document, Failure> {
        let text = self.ask("cibadmin", &["--query"])?;
        let mut cib = parse(text.into_bytes())?;
        schema::upgrade(&mut cib)
            .map_err(|error| Failure::new(Exit::Config, format!("Pacemaker's CIB: {error}")))?;
        Ok(cib)
    }

    fn maintain(&self, is_on: bool) -> Outcome {
        let mut arguments = vec!["--type", "crm_config", "--name", MAINTENANCE];
        arguments.extend(if is_on { &["--update", "true"][..] } else { &["--delete"] });
        self.ask("crm_attribute", &arguments)?;
        self.ask("crm_resource", &["--wait", "--timeout=180s"]).map(drop)
    }

    fn note(&self, node: &str, name: &str, value: &str) -> Outcome {
        let arguments = ["--name", name, "--update", value, "--node", node];
        self.ask("attrd_updater", &arguments).map(drop)
    }
}

fn tool(name: &str) -> PathBuf {
    Path::new(TOOLS_FOLDER).join(name)
}

fn saved() -> PathBuf {
    Path::new(CIBS).join("cib.xml")
}

fn parse(text: Vec<u8>) -> Result<Document, Failure> {
    Document::parse_owned(text, &Limits::default())
        .map_err(|error| Failure::new(Exit::BadData, format!("Pacemaker's CIB: {error}")))
}

/// Runs a tool on the cluster; or on a file, which it gets something for.
fn run(name: &str, arguments: &[&str], on: Option<(&Path, String)>) -> Result<String, Failure> {
    let mut command = Command::new(tool(name));
    command.args(arguments);
    for name in ASIDE {
        command.env_remove(name);
    }
    let mut given = tempfile::tempfile();
    if let (Some((file, text)), Ok(given)) = (&on, &mut given) {
        command.env("CIB_file", file);
        given
            .write_all(text.as_bytes())
            .and_then(|()| given.rewind())
            .map_err(|error| Failure::new(Exit::Io, error))?;
    }
    let failed = |error| Failure::new(Exit::OsError, format!("{name}: {error}"));
    let output = command.stdin(given.map_err(failed)?).output().map_err(failed)?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy_owned(output.stdout));
    }
    let told = String::from_utf8_lossy(&output.stderr);
    let message = format!("Pacemaker's {name}: {}\n{}", output.status, told.trim());
    Err(Failure::new(Exit::Error, message.trim_end()))
}

/// A value of `corosync-cmapctl`: lines as `totem.cluster_name (str) = shop`.
fn value<'t>(known: &'t str, key: &str) -> Option<&'t str> {
    known.lines().find_map(|line| {
        let rest = line.strip_prefix(key)?.strip_prefix(" (")?;
        Some(rest.split_once(") = ")?.1.trim())
    })
}

/// The addresses of the node at a position in the list, on all its links.
fn addresses(known: &str, at: &str) -> Result<Vec<SocketAddr>, String> {
    let on_link = |number| {
        let host = value(known, &format!("nodelist.node.{at}.ring{number}_addr"))?;
        Some(address::of_cluster(host).map_err(|why| format!("ring{number}_addr {host}: {why}")))
    };
    (0..MAX_LINKS).filter_map(on_link).collect()
}

/// The sum of the token and the consensus that are in force: Corosync adds to the configured token for each node.
fn node_lost_ms(known: &str) -> Option<u64> {
    let in_force = |name: &str| {
        let keys = [format!("runtime.config.totem.{name}"), format!("totem.{name}")];
        keys.iter().find_map(|key| value(known, key)?.parse::<u64>().ok()).filter(|ms| *ms > 0)
    };
    let token_ms = in_force("token")?;
    let consensus_ms = in_force("consensus").unwrap_or_else(|| default_consensus_ms(token_ms));
    Some(token_ms.saturating_add(consensus_ms))
}

#[cfg(test)]
mod tests {
    use super::{addresses, node_lost_ms, value};

    #[test]
    fn all_links_of_this_machine_are_taken_over() {
        let known = "nodelist.node.0.ring1_addr (str) = 10.1.0.1\nnodelist.node.1.ring0_addr (str) = 10.0.0.2\n\
                     nodelist.node.1.ring3_addr (str) = 10.3.0.2\n";
        assert_eq!(format!("{:?}", addresses(known, "1")), "Ok([10.0.0.2:4748, 10.3.0.2:4748])");
    }

    #[test]
    fn the_token_and_the_consensus_in_force_count() {
        let configured = "totem.token (u32) = 30000\n";
        assert_eq!(node_lost_ms(configured), Some(66_000));
        let in_force = format!("runtime.config.totem.token (u32) = 30650\n{configured}");
        assert_eq!(node_lost_ms(&in_force), Some(67_430));
        let with_consensus = format!("runtime.config.totem.consensus (u32) = 40000\n{in_force}");
        assert_eq!(node_lost_ms(&with_consensus), Some(70_650));
        assert_eq!(node_lost_ms("totem.version (u32) = 2\n"), None);
    }

    #[test]
    fn corosync_says_who_this_machine_is() {
        let known = "nodelist.local_node_pos (u32) = 1\nnodelist.node.1.ring0_addr (str) = n2\n\
                     totem.cluster_name (str) = a shop\n";
        assert_eq!(value(known, "nodelist.local_node_pos"), Some("1"));
        assert_eq!(value(known, "totem.cluster_name"), Some("a shop"));
        assert_eq!(value(known, "nodelist.node.1"), None);
    }
}
