//! Files that people's programs read: `corosync.conf` with the members, and copies of the configuration.
//!
//! `lockstep tools install` creates these files, or any other program that replaces Pacemaker's tools with links to Lockstep, and a
//! controller keeps them up to date from then on. A `cib.xml` that another program wrote is dealt with first, in `start_up`.

use std::net::SocketAddr;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use lockstep_consensus::durable::{self, Access};
use lockstep_model::cluster::status;

use super::{CoreHandle, Membership};
use crate::host::agent::TOOLS;
use crate::host::founding::cib_file::CibFile;

/// The file in which programs read who is a member.
pub const COROSYNC: &str = "/etc/corosync/corosync.conf";
/// The first line of that file.
const MARK: &str = "# Kept by Lockstep for programs that read it: changes here change nothing.";
/// The folder in which programs find the configuration, its older versions and trial ones.
pub const CIBS: &str = "/var/lib/pacemaker/cib";
/// The folders in which programs look for daemons, which they ask about options: that of Debian, and that of RPM
/// distributions.
pub const DAEMONS: [&str; 2] = ["/usr/lib/pacemaker", "/usr/libexec/pacemaker"];
/// Folders that programs expect.
pub const FOLDERS: [&str; 3] = [CIBS, "/var/lib/pacemaker/pengine", "/etc/corosync/uidgid.d"];
/// The folder in which programs look for tools by their full path, and a tool that all of them
/// need.
pub const TOOLS_FOLDER: &str = "/usr/sbin";
const TOOL: &str = "crm_mon";
/// A socket of old versions of Pacemaker. Checkmk's agent only asks `crm_mon` if it exists.
const SOCKET: &str = "/run/crm/cib_ro";
/// Number of older versions that are kept.
const OLDER: usize = 100;
/// The number of the very first, as Pacemaker counts.
const FIRST: usize = 1;
/// Shortest time between two writes of the files.
const PAUSE: Duration = Duration::from_secs(1);
/// Time between two looks at the files if nothing happens.
const LOOK: Duration = Duration::from_secs(2);

/// A controller, as `corosync.conf` names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// Its node's id.
    pub id: String,
    /// Its node's name.
    pub name: String,
    /// Its address, without the port.
    pub address: String,
}

impl Voter {
    /// A controller with the address at which others reach it.
    pub fn new(id: String, name: String, address: &str) -> Self {
        let parsed = address.parse::<SocketAddr>();
        let address = parsed.map_or_else(|_| address.to_owned(), |at| at.ip().to_string());
        Self { id, name, address }
    }
}

/// Whether `corosync.conf` is ours.
pub fn are_kept() -> bool {
    fs::read_to_string(COROSYNC).is_ok_and(|text| is_kept(&text))
}

/// Whether this is the text of a `corosync.conf` of ours, which describes no cluster to be founded.
pub fn is_kept(text: &str) -> bool {
    text.starts_with(MARK)
}

/// Whether a file is a link to Lockstep, wherever that is or was installed.
pub fn is_link_to_lockstep(path: &Path) -> bool {
    let target = fs::read_link(path).ok();
    let own = std::env::current_exe().ok();
    target.is_some_and(|target| {
        own.as_ref() == Some(&target) || target.file_name() == Some("lockstep".as_ref())
    })
}

/// Whether there is nothing of Corosync's or ours, but the tools are: then what belongs to them is missing. They are
/// links, to Lockstep or to a wrapper around it; Pacemaker's own are programs.
fn are_missing() -> bool {
    !Path::new(COROSYNC).exists() && has_tools()
}

fn has_tools() -> bool {
    Path::new(TOOLS_FOLDER).join(TOOL).is_symlink()
}

/// Makes the file of a socket, at which nothing listens.
fn make_socket(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    UnixDatagram::bind(path).map(drop)
}

/// Makes folders and links to the daemons' names.
fn make_places() -> io::Result<()> {
    for folder in FOLDERS.into_iter().chain(DAEMONS) {
        fs::create_dir_all(folder)?;
    }
    let program = std::env::current_exe()?;
    for name in TOOLS.iter().filter(|name| is_daemon(name)) {
        for link in DAEMONS.map(|folder| Path::new(folder).join(name)) {
            if link.symlink_metadata().is_err() {
                symlink(&program, link)?;
            }
        }
    }
    Ok(())
}

/// Whether a tool has the name of a daemon.
pub fn is_daemon(name: &str) -> bool {
    name.starts_with("pacemaker-")
}

/// The members as `corosync.conf` names them.
pub fn corosync_conf(cluster: &str, voters: &[Voter]) -> String {
    let nodes = voters.iter().map(|Voter { id, name, address }| {
        format!(
            "    node {{\n        ring0_addr: {address}\n        name: {name}\n        nodeid: {id}\n    }}\n"
        )
    });
    format!(
        "{MARK}\ntotem {{\n    version: 2\n    cluster_name: {cluster}\n    transport: knet\n    \
         crypto_cipher: none\n    crypto_hash: none\n}}\n\n\
         nodelist {{\n{}}}\n\nquorum {{\n    provider: corosync_votequorum\n}}\n\n\
         logging {{\n    to_syslog: yes\n}}\n",
        nodes.collect::<String>()
    )
}

/// Removes all of these files. Trial configurations belong to users.
///
/// # Errors
/// If one cannot be removed.
pub fn remove() -> io::Result<()> {
    if !are_kept() {
        return Ok(());
    }
    let numbered = (0..OLDER).map(older);
    let copies = numbered.chain(["cib.xml", "cib.last"].map(str::to_owned));
    let copies = copies.map(|name| Path::new(CIBS).join(name));
    // The mark goes last: what is left after an error is still ours.
    for path in copies.chain([COROSYNC.into()]) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// The name of an older version.
fn older(number: usize) -> String {
    format!("cib-{}.raw", number % OLDER)
}

/// Keeps the files up to date, for ever. If the cluster is described by a `corosync.conf` of its own, that is left alone.
pub(super) async fn keep(
    core: CoreHandle,
    membership: Membership,
    cluster: String,
    is_described: bool,
    file: Option<CibFile>,
) {
    let mut news = core.news();
    let mut written = None;
    loop {
        let _ = tokio::time::timeout(LOOK, news.changed()).await;
        let epoch = core.ask(|view| view.cluster().epoch().to_string()).await;
        let members = membership.status().members;
        let now = Some((epoch, members.addresses.clone()));
        if has_tools() && !Path::new(SOCKET).exists() {
            // Only root can, and only monitoring misses it.
            let _ = make_socket(Path::new(SOCKET));
        }
        let missing = are_missing();
        if missing && let Err(error) = make_places() {
            tracing::warn!(%error, "other programs miss files that they expect");
        }
        if missing || now != written && (is_described || are_kept()) {
            let cib = core.ask(|view| view.cluster().cib().clone()).await;
            let Some(cib) = cib else {
                return;
            };
            let voters = members.ids().into_iter().map(|id| {
                let name = members.names.get(&id).cloned().unwrap_or_default();
                let node = status::node_id(&cib, &name).unwrap_or_else(|| id.to_string());
                let address = members.addresses.get(&id).map_or("", String::as_str);
                Voter::new(node, name, address)
            });
            let conf = corosync_conf(&cluster, &voters.collect::<Vec<_>>());
            let text = cib.to_xml();
            let conf = (missing || are_kept()).then_some(conf);
            let file = file.clone();
            let write = move || write(conf.as_deref(), &text, file.as_ref());
            let done = tokio::task::spawn_blocking(write).await;
            if let Ok(Err(error)) = done {
                tracing::warn!(%error, "other programs do not see the newest configuration");
            }
            written = now;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Writes what has changed.
fn write(conf: Option<&str>, cib: &str, file: Option<&CibFile>) -> io::Result<()> {
    if let Some(conf) = conf
        && !has(Path::new(COROSYNC), conf)
    {
        durable::replace(Path::new(COROSYNC), conf.as_bytes(), Access::Shared)?;
    }
    write_configuration(Path::new(CIBS), cib, file)
}

fn has(path: &Path, text: &str) -> bool {
    fs::read_to_string(path).is_ok_and(|found| found == text)
}

/// Writes the configuration, if it has changed; the one that was there becomes the latest of the older ones. The first is
/// also an older one from the start, since programs expect that there is one to go back to.
fn write_configuration(folder: &Path, cib: &str, file: Option<&CibFile>) -> io::Result<()> {
    let claim = || file.map_or(Ok(()), |file| file.claim(cib.as_bytes()));
    let current = folder.join("cib.xml");
    if has(&current, cib) {
        return claim();
    }
    let last = folder.join("cib.last");
    let number = fs::read_to_string(&last).ok();
    let number: usize = number.and_then(|text| text.trim().parse().ok()).unwrap_or(FIRST);
    let copy = folder.join(older(number));
    if current.exists() {
        fs::rename(&current, copy)?;
    } else {
        durable::replace(&copy, cib.as_bytes(), Access::Private)?;
    }
    fs::write(&last, ((number + 1) % OLDER).to_string())?;
    // In this order, a crash leaves no file that seems to be restored.
    claim()?;
    durable::replace(&current, cib.as_bytes(), Access::Private)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_read_who_is_a_member() {
        let voters = [Voter::new("1".into(), "n1".into(), "10.0.0.1:4748")];
        let text = corosync_conf("web", &voters);
        assert!(text.starts_with(MARK));
        for line in
            ["    cluster_name: web\n", "        ring0_addr: 10.0.0.1\n", "        nodeid: 1\n"]
        {
            assert!(text.contains(line), "{text}");
        }
    }

    #[test]
    fn the_first_configuration_is_also_one_to_go_back_to() {
        let folder = tempfile::tempdir().unwrap();
        let read = |name: &str| fs::read_to_string(folder.path().join(name)).ok();
        write_configuration(folder.path(), "first", None).unwrap();
        assert_eq!(read("cib.xml").as_deref(), Some("first"));
        assert_eq!(read("cib-1.raw").as_deref(), Some("first"));

        // What has not changed is not written again.
        write_configuration(folder.path(), "first", None).unwrap();
        assert_eq!(read("cib-2.raw"), None);

        write_configuration(folder.path(), "second", None).unwrap();
        assert_eq!(read("cib.xml").as_deref(), Some("second"));
        assert_eq!(read("cib-2.raw").as_deref(), Some("first"));
        assert_eq!(read("cib.last").as_deref(), Some("3"));
    }
}
