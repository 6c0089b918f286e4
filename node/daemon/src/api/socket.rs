//! The Unix socket of a controller's API: its place, and both ends.
//!
//! The address of the API names the socket, so `--api` finds it. It is in a folder to which no other user can write.

use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::AsFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use axum::serve::Listener;
use lockstep_base::process::is_trusted;
use rustix::process::geteuid;
use tokio::net::{UnixListener, UnixStream, unix};
use tokio::time::timeout;

/// The address of the API, unless the configuration has another one.
pub const DEFAULT_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 4747);
/// The folder for the controllers of root. Only root can give it to another user.
const SYSTEM_FOLDER: &str = "/run/lockstep";
/// Time without a client after which a controller checks that its socket still exists.
const QUIET: Duration = Duration::from_secs(5);

/// The possible places of the socket for an address, best first. Users other than root also have folders of their own.
pub fn paths(address: SocketAddr) -> Vec<PathBuf> {
    let mut folders = vec![PathBuf::from(SYSTEM_FOLDER)];
    if !geteuid().is_root() {
        let uid = geteuid().as_raw();
        folders.push(format!("/run/user/{uid}/lockstep").into());
        folders.push(format!("/tmp/lockstep-{uid}").into());
    }
    let name = if address == DEFAULT_ADDRESS {
        "api.sock".to_owned()
    } else {
        format!("api-{}-{}.sock", address.ip(), address.port())
    };
    folders.into_iter().map(|folder| folder.join(&name)).collect()
}

/// Connects to the controller with this address. `None` if no controller listens at its socket.
pub(super) async fn connect(address: SocketAddr) -> io::Result<Option<UnixStream>> {
    for path in paths(address) {
        match UnixStream::connect(&path).await {
            Ok(stream) if is_of_system(&path) || is_trusted(stream.peer_cred()?.uid()) => {
                return Ok(Some(stream));
            }
            Err(error) if is_of_system(&path) && !means_no_listener(&error) => return Err(error),
            // Another user may have made the folder in `/tmp`.
            _ => {}
        }
    }
    Ok(None)
}

fn is_of_system(path: &Path) -> bool {
    path.starts_with(SYSTEM_FOLDER)
}

fn means_no_listener(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused)
}

/// The listening end. Every user who can reach its folder may connect.
///
/// The file outlasts the controller. It tells commands that the port is not that of an earlier release.
#[derive(Debug)]
pub(crate) struct ApiSocket {
    listener: UnixListener,
    address: SocketAddr,
    path: PathBuf,
}

impl ApiSocket {
    /// Listens at the best place that this user can own.
    pub(crate) async fn open(address: SocketAddr) -> io::Result<Self> {
        let mut failure = io::Error::from(ErrorKind::NotFound);
        for path in paths(address) {
            let named = |error: io::Error| {
                io::Error::new(error.kind(), format!("{}: {error}", path.display()))
            };
            match path.parent().map_or(Ok(()), own_folder) {
                Ok(()) => {
                    let listener = listen(&path).await.map_err(named)?;
                    return Ok(Self { listener, address, path });
                }
                Err(error) => failure = named(error),
            }
        }
        Err(failure)
    }

    /// Another handle of the same socket.
    pub(crate) fn duplicate(&self) -> io::Result<UnixListener> {
        UnixListener::from_std(self.listener.as_fd().try_clone_to_owned()?.into())
    }

    async fn restore_if_deleted(&mut self) -> io::Result<()> {
        if !self.path.try_exists()? {
            tracing::warn!(socket = %self.path.display(), "the socket of the API was deleted");
            *self = Self::open(self.address).await?;
        }
        Ok(())
    }
}

impl Listener for ApiSocket {
    type Io = UnixStream;
    type Addr = unix::SocketAddr;

    async fn accept(&mut self) -> (UnixStream, unix::SocketAddr) {
        loop {
            if let Ok(client) = timeout(QUIET, Listener::accept(&mut self.listener)).await {
                return client;
            }
            if let Err(error) = self.restore_if_deleted().await {
                tracing::error!(%error, "commands cannot reach this controller");
            }
        }
    }

    fn local_addr(&self) -> io::Result<unix::SocketAddr> {
        self.listener.local_addr()
    }
}

/// Makes sure that a folder exists, and that only this user can write to it.
fn own_folder(folder: &Path) -> io::Result<()> {
    const MODE: u32 = 0o755;
    match DirBuilder::new().mode(MODE).create(folder) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let found = fs::symlink_metadata(folder)?;
    if !found.is_dir() || found.uid() != geteuid().as_raw() {
        let text = "its folder is a link, or belongs to another user";
        return Err(io::Error::new(ErrorKind::PermissionDenied, text));
    }
    // A strict umask would keep other users out.
    fs::set_permissions(folder, Permissions::from_mode(MODE))
}

/// Replaces the file of a controller that has ended, but not that of a running one.
async fn listen(path: &Path) -> io::Result<UnixListener> {
    let probe = UnixStream::connect(path).await;
    if probe.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused) {
        fs::remove_file(path)?;
    }
    let listener = UnixListener::bind(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o666))?;
    Ok(listener)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_own_socket() {
        let first = |address: &str| paths(address.parse().unwrap()).remove(0);
        assert_eq!(first("127.0.0.1:4747"), Path::new("/run/lockstep/api.sock"));
        assert_eq!(first("127.0.0.2:4747"), Path::new("/run/lockstep/api-127.0.0.2-4747.sock"));
        assert_eq!(first("[::1]:4747"), Path::new("/run/lockstep/api-::1-4747.sock"));
    }

    #[tokio::test]
    async fn only_the_socket_of_an_ended_controller_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("api.sock");
        let first = listen(&path).await.unwrap();
        assert_eq!(listen(&path).await.unwrap_err().kind(), ErrorKind::AddrInUse);
        drop(first);
        // A process that another test starts has a copy until it runs its program.
        while listen(&path).await.is_err() {
            tokio::task::yield_now().await;
        }
    }

    #[test]
    fn a_link_is_not_taken_for_the_folder() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("link");
        std::os::unix::fs::symlink(folder.path(), &link).unwrap();
        assert_eq!(own_folder(&link).unwrap_err().kind(), ErrorKind::PermissionDenied);
        own_folder(&folder.path().join("new")).unwrap();
    }
}
