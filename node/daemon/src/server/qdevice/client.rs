//! The unit `corosync-qdevice`: asks the device's host for a witness whenever the cluster lacks one.

use std::cell::RefCell;
use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use lockstep_consensus::names;
use lockstep_consensus::tls::Credentials;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::certificates::{self, SERVER_NAME};
use super::{PROTOCOL, QdeviceError, REQUEST_TIME, Reply, Request, receive, send, status_socket};
use crate::api::client::Client;
use crate::host::address;
use crate::host::config::Config;
use crate::host::founding::conf::Parsed;
use crate::host::founding::{COROSYNC_CONF, QDEVICE};
use crate::host::security::token::Admits;
use crate::host::settings::syntax;
use crate::server::enrolment::new_token;

/// Pause between two checks.
const AGAIN: Duration = Duration::from_secs(1);
/// Time limit for making a connection.
const CONNECT_TIME: Duration = Duration::from_secs(5);
/// Validity of a join token, in minutes.
const TOKEN_MINUTES: u16 = 2;

/// Keeps a witness for the cluster of the node with this configuration file.
pub async fn run(file: &Path) -> Result<(), QdeviceError> {
    let credentials = certificates::of_cluster()?;
    let state = RefCell::new(String::from("Connecting"));
    let status = |words: &[&str]| {
        let head =
            "Qdevice information\n-------------------\nModel:\t\t\tNet (a witness of Lockstep)";
        matches!(words, ["status", ..]).then(|| format!("{head}\nState:\t\t\t{}\n", state.borrow()))
    };
    let keep = async {
        loop {
            let checked = ensure_witness(file, &credentials).await;
            let now = checked.unwrap_or_else(|error| format!("Connect failed: {error}"));
            if state.replace(now.clone()) != now {
                tracing::info!(state = now, "quorum device");
            }
            tokio::time::sleep(AGAIN).await;
        }
    };
    tokio::select! {
        ended = status_socket::serve("corosync-qdevice", status) => ended,
        never = keep => never,
    }
}

/// Takes the next step towards a witness that votes. Returns its state, for operators.
async fn ensure_witness(file: &Path, credentials: &Credentials) -> Result<String, Box<dyn Error>> {
    let config = Config::read(file)?;
    let group = Client::new(config.api).members().await?;
    let witness = group.members.iter().find(|member| member.node == QDEVICE);
    if let Some(witness) = witness.filter(|witness| witness.connected == Some(true)) {
        return Ok(if witness.role == "learner" { "Catching up" } else { "Connected" }.into());
    }
    let Parsed { conf, device_ip_version, .. } =
        Parsed::new(&syntax::read(Path::new(COROSYNC_CONF))?)?;
    let device = conf.device.ok_or("corosync.conf has no quorum device")?;
    // The status socket answers meanwhile.
    let look_up = spawn_blocking(move || address::resolve(&device.host, device_ip_version));
    let host = SocketAddr::new(look_up.await??.ip(), device.port);
    if let Some(witness) = witness {
        let (cluster, address) = (config.cluster.clone(), witness.address.clone());
        let find = || Ok(Request::Find { cluster, id: witness.id, address });
        if let Reply::Present = ask(host, credentials, find).await? {
            return Ok(format!("Waiting for the witness at {}", witness.address));
        }
    }
    if group.leader != Some(group.controller) {
        return Ok("Waiting for the leader to add the witness".into());
    }
    let join = || {
        let token =
            new_token(&config, Admits::Controller, witness.map(|lost| lost.id), TOKEN_MINUTES);
        Ok(Request::Join { token: token.map_err(|error| error.to_string())?.to_string() })
    };
    ask(host, credentials, join).await?;
    Ok("Joining".into())
}

/// Sends a request, which is made only once the host is authenticated.
async fn ask(
    host: SocketAddr,
    credentials: &Credentials,
    request: impl FnOnce() -> Result<Request, String>,
) -> Result<Reply, Box<dyn Error>> {
    let connect = async {
        let stream = names::connect(host).await?;
        credentials.connect_by_common_name(stream, SERVER_NAME, PROTOCOL).await
    };
    let connected = timeout(CONNECT_TIME, connect).await.unwrap_or_else(|late| Err(late.into()));
    let mut stream = connected.map_err(|error| {
        format!("{host}: {error}; install lockstep-tools there, and restart corosync-qnetd")
    })?;
    send(&mut stream, &request()?).await?;
    match timeout(REQUEST_TIME, receive(&mut stream)).await?? {
        Reply::Failed(why) => Err(format!("{host}: {why}").into()),
        reply => Ok(reply),
    }
}
