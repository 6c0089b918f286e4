//! Makes a witness of the quorum device that pcs or crmsh has set up.
//!
//! These programs exchange certificates with the device's host, and start `corosync-qnetd` there and `corosync-qdevice` on
//! the nodes. With `lockstep-tools`, the two units run [`server`] and [`client`]. They only pass a join token over a
//! connection with those certificates. From then on the witness is an ordinary controller.

mod certificates;
pub mod client;
pub mod server;
mod status_socket;

use std::io;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_consensus::tls::Protocol;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use crate::host::fabric::{read_frame, write_frame};

const PROTOCOL: Protocol = Protocol { name: "lockstep-qdevice", anonymous: false };
/// Largest message in bytes.
const MAX_MESSAGE: usize = 4 << 10;
/// Time limit for a request, which may include joining.
const REQUEST_TIME: Duration = Duration::from_secs(60);

/// Why one of the two units cannot run.
#[derive(Debug, thiserror::Error)]
pub enum QdeviceError {
    #[error("cannot read the certificates in {database}: {error}; {remedy}")]
    Certificates { database: &'static str, error: io::Error, remedy: &'static str },
    #[error("cannot listen on {place}: {error}")]
    Listen { place: String, error: io::Error },
    #[error("cannot find this program: {0}")]
    Program(io::Error),
}

impl QdeviceError {
    /// The exit code for this error.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Certificates { .. } => Exit::Config,
            Self::Listen { .. } | Self::Program(_) => Exit::OsError,
        }
    }
}

/// What a cluster asks of the device's host; one for each connection.
#[derive(Serialize, Deserialize)]
enum Request {
    /// Look for the data of a witness that does not answer.
    Find { cluster: String, id: u64, address: String },
    /// Make a new witness.
    Join { token: String },
}

#[derive(Debug, Serialize, Deserialize)]
enum Reply {
    /// The host has the witness, and keeps it running.
    Present,
    /// The host has no data of this witness.
    Missing,
    Failed(String),
}

async fn send(stream: &mut TlsStream<TcpStream>, message: &impl Serialize) -> io::Result<()> {
    Ok(write_frame(stream, &serde_json::to_vec(message)?).await?)
}

async fn receive<T: DeserializeOwned>(stream: &mut TlsStream<TcpStream>) -> io::Result<T> {
    Ok(serde_json::from_slice(&read_frame(stream, MAX_MESSAGE).await?)?)
}
