//! The unit `corosync-qnetd`: runs one witness for each cluster that asks.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_consensus::tls::port::{Accepted, Connections, Port};
use tokio::net::TcpListener;
use tokio::process::Command;

use super::{PROTOCOL, QdeviceError, Reply, Request, certificates, receive, send, status_socket};
use crate::host::config::{Config, ControllerAddress};
use crate::host::founding::QDEVICE;
use crate::host::founding::origin::is_own;
use crate::server::enrolment::Machine;

/// The ports of witnesses.
const PORTS: Range<u16> = 4751..4851;
/// Distance between the port of a witness and that of its API.
const API_OFFSET: u16 = PORTS.end - PORTS.start;
/// A file that marks the folder of a witness whose cluster gets another one.
const GIVEN_UP: &str = "given-up";
/// Pause before a witness that has ended is started again.
const RESTART: Duration = Duration::from_secs(1);
/// Time limit for a client to send its request.
const RECEIVE_TIME: Duration = Duration::from_secs(5);

/// Serves clusters on a port, and keeps the data of their witnesses in a folder.
pub async fn run(port: u16, data_dir: &Path) -> Result<(), QdeviceError> {
    let credentials = certificates::of_server()?;
    // Looked up now, because an upgrade replaces the file.
    let program = std::env::current_exe().map_err(QdeviceError::Program)?;
    let place = |port: u16| Place { port, folder: data_dir.join(port.to_string()) };
    let places: Vec<Place> = PORTS.map(place).collect();
    let any: [SocketAddr; 2] =
        [(Ipv6Addr::UNSPECIFIED, port).into(), (Ipv4Addr::UNSPECIFIED, port).into()];
    let listener = TcpListener::bind(&any[..])
        .await
        .map_err(|error| QdeviceError::Listen { place: format!("port {port}"), error })?;
    let mut open = Port::open(listener, credentials.into(), &[PROTOCOL]);
    for place in places.iter().filter(|place| place.is_taken()) {
        tokio::spawn(place.clone().supervise(program.clone()));
    }
    tokio::select! {
        ended = status_socket::serve("corosync-qnetd", |words| status(&places, words)) => ended,
        () = serve(open.connections.remove(0), &places, &program) => Ok(()),
    }
}

/// Serves clusters with this one place, which has to be taken.
#[cfg(fuzzing)]
pub async fn serve_in(connections: Connections, folder: &Path) {
    let place = Place { port: PORTS.start, folder: folder.to_owned() };
    assert!(place.is_taken(), "a new witness would connect to any address");
    serve(connections, &[place], Path::new("")).await;
}

/// Answers one request after the other, so that no two witnesses get the same place.
async fn serve(mut connections: Connections, places: &[Place], program: &Path) {
    while let Some(Accepted { mut stream, from, .. }) = connections.recv().await {
        let answered = async {
            let own = stream.get_ref().0.local_addr()?.ip().to_canonical();
            let reply = match tokio::time::timeout(RECEIVE_TIME, receive(&mut stream)).await?? {
                Request::Find { cluster, id, address } => {
                    find(places, own, &cluster, id, &address)?
                }
                Request::Join { token } => match join(places, own, token).await {
                    Ok(place) => {
                        tracing::info!(%from, port = place.port, "a new witness has joined");
                        tokio::spawn(place.supervise(program.to_owned()));
                        Reply::Present
                    }
                    Err(why) => Reply::Failed(why),
                },
            };
            send(&mut stream, &reply).await
        };
        if let Err(error) = answered.await {
            tracing::warn!(%from, %error, "cannot answer a cluster");
        }
    }
}

/// Looks for a witness. If this machine has lost the witness's address, and was reached at its `own` one, the witness
/// is given up, so that its cluster asks for another one.
fn find(places: &[Place], own: IpAddr, cluster: &str, id: u64, address: &str) -> io::Result<Reply> {
    let found = places.iter().find_map(|place| {
        let (of, witness) = place.witness()?;
        let is_it = of == cluster && witness.id == id && witness.address.to_string() == address;
        is_it.then_some((place, witness.address.ip()))
    });
    let Some((place, ip)) = found else { return Ok(Reply::Missing) };
    if ip == own || is_own(ip) {
        return Ok(Reply::Present);
    }
    std::fs::write(place.folder.join(GIVEN_UP), "")?;
    Ok(Reply::Missing)
}

/// Makes a witness on the address at which its cluster has reached this machine.
async fn join(places: &[Place], own: IpAddr, token: String) -> Result<Place, String> {
    let can_listen = |at: SocketAddr| std::net::TcpListener::bind(at).is_ok();
    let is_free = |place: &&Place| {
        !place.is_taken() && can_listen((own, place.port).into()) && can_listen(place.api())
    };
    let place = places.iter().find(is_free).ok_or("all ports for witnesses are in use")?.clone();
    let join = move || {
        // An attempt may have been interrupted.
        place.clear().map_err(|error| format!("{}: {error}", place.folder.display()))?;
        let machine =
            Machine::with_config(&place.config(), QDEVICE.into(), (own, place.port).into());
        Machine { api: place.api(), ..machine }
            .join(&token, true)
            .map_err(|error| error.to_string())?;
        Ok(place)
    };
    tokio::task::spawn_blocking(join).await.map_err(|error| error.to_string())?
}

/// The answers to `corosync-qnetd-tool`.
fn status(places: &[Place], words: &[&str]) -> Option<String> {
    let witnesses = places.iter().filter_map(Place::witness);
    let wanted = match words {
        ["status", ..] => {
            return Some(format!("Witnesses of Lockstep:\t\t{}\n", witnesses.count()));
        }
        ["list", .., "cluster", name] => Some(name),
        ["list", ..] => None,
        _ => return None,
    };
    let listed = witnesses
        .filter(|(cluster, _)| wanted.is_none_or(|wanted| cluster == wanted))
        .map(|(cluster, at)| format!("Cluster \"{cluster}\":\n    Witness:\t\t{}\n", at.address));
    Some(listed.collect())
}

/// The port and the folder for one witness.
#[derive(Clone)]
struct Place {
    port: u16,
    folder: PathBuf,
}

impl Place {
    fn config(&self) -> PathBuf {
        self.folder.join("lockstep.toml")
    }

    fn api(&self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.port + API_OFFSET).into()
    }

    fn is_taken(&self) -> bool {
        self.config().exists()
    }

    /// The name of the cluster, and its witness here.
    fn witness(&self) -> Option<(String, ControllerAddress)> {
        let config = Config::read(&self.config()).ok()?;
        Some((config.cluster.clone(), config.controller()?.clone()))
    }

    fn clear(&self) -> io::Result<()> {
        if self.folder.exists() { std::fs::remove_dir_all(&self.folder) } else { Ok(()) }
    }

    /// Keeps the witness running until its cluster removes it. Then its data is deleted, which has the cluster's keys.
    async fn supervise(self, program: PathBuf) {
        loop {
            let mut command = Command::new(&program);
            command.args(["node", "--config"]).arg(self.config()).stdin(Stdio::null());
            let ended = command.kill_on_drop(true).status().await;
            let code = ended.as_ref().ok().and_then(|ended| ended.code());
            // The code is the same for a configuration file that cannot be read.
            let is_removed =
                code == Some(i32::from(Exit::NoInput as u8)) && self.witness().is_some();
            if (is_removed || self.folder.join(GIVEN_UP).exists()) && self.clear().is_ok() {
                return tracing::info!(port = self.port, "a cluster has removed its witness");
            }
            tracing::warn!(port = self.port, ?ended, "a witness has ended, and is started again");
            tokio::time::sleep(RESTART).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_witness_whose_address_is_gone_is_given_up() {
        let folder = tempfile::tempdir().expect("a folder");
        let place = Place { port: PORTS.start, folder: folder.path().to_owned() };
        // No interface has this address.
        let address = "127.0.0.2:4751";
        let config = format!(
            "cluster = 'c'\nnode = 'q'\ndata_dir = 'data'\n\
             controllers = [{{ id = 3, node = 'q', address = '{address}' }}]\n"
        );
        std::fs::write(place.config(), config).expect("a file");
        let places = [place];
        let reached_at = |host: u8| {
            let reply = find(&places, IpAddr::from([127, 0, 0, host]), "c", 3, address);
            (matches!(reply, Ok(Reply::Present)), folder.path().join(GIVEN_UP).exists())
        };
        assert_eq!(reached_at(2), (true, false));
        assert_eq!(reached_at(1), (false, true));
    }
}
