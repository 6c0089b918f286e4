//! A controller in this process, with real sockets on loopback. It has [`CIB`] and no executor.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use lockstep_base::clock::Clock;
use lockstep_daemon::api::socket;
use lockstep_daemon::host::config::Config;
use lockstep_daemon::host::security::files::{self, Files};
use lockstep_daemon::server::daemon::{self, ExecutorProgram};
use lockstep_model::policy::Engine;
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};

use crate::words::CIB;

/// The name of the cluster.
pub const CLUSTER: &str = "fuzz";

/// The controller. It starts when it is first used, and ends with the process.
pub static CONTROLLER: LazyLock<Controller> = LazyLock::new(Controller::start);

pub struct Controller {
    pub runtime: Runtime,
    pub folder: PathBuf,
    pub files: Files,
    /// The port for machines.
    pub address: SocketAddr,
    pub api: SocketAddr,
    /// The port for browsers.
    pub page: SocketAddr,
}

/// An answer over HTTP.
#[derive(Debug)]
pub struct Answer {
    pub code: u16,
    pub head: String,
    pub body: String,
}

impl Controller {
    fn start() -> Self {
        let folder = crate::folder();
        let free = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("a port"));
        let [address, api, page] = free.map(|port| port.local_addr().expect("it is bound"));
        let text = format!(
            "cluster = '{CLUSTER}'\nnode = 'n1'\ndata_dir = 'data'\napi = '{api}'\npage = '{page}'\nexecutor = false\n\
             first_cib = 'cib.xml'\ncontrollers = [{{ id = 1, node = 'n1', address = '{address}' }}]\n"
        );
        let path = folder.join("lockstep.toml");
        std::fs::write(&path, text).expect("a file");
        std::fs::write(folder.join("cib.xml"), CIB).expect("a file");
        let config = Config::read(&path).expect("it is valid");
        let (files, now) = (Files::of_config(&config), Clock::start().unix_s());
        let authority = files::found(CLUSTER, now).expect("an authority");
        files.admit_by(&authority, "n1", Some(1), now).expect("a folder");
        let runtime = Runtime::new().expect("threads");
        // Unlike Rust's own `main`, libFuzzer's lets a write to a closed socket end the process. The handler stays.
        drop(runtime.block_on(async { signal(SignalKind::pipe()) }).expect("a handler"));
        // With its standard input, the controller knows that the machine is not its own.
        let executor =
            ExecutorProgram { program: PathBuf::new(), arguments: Vec::new(), inherit_stdin: true };
        let handle = runtime.handle().clone();
        std::thread::spawn(move || {
            let (_keep, stop) = tokio::sync::watch::channel(0);
            let ended = handle.block_on(daemon::run(
                config,
                path,
                executor,
                Arc::new(Engine),
                "fuzz",
                daemon::Log::Own,
                stop,
            ));
            panic!("the controller has ended: {ended:?}");
        });
        let controller = Self { runtime, folder, files, address, api, page };
        while controller.connect().is_none() || !controller.get("/v1/cib").contains("enable-acl") {
            std::thread::yield_now();
        }
        controller
    }

    fn connect(&self) -> Option<UnixStream> {
        socket::paths(self.api).iter().find_map(|path| UnixStream::connect(path).ok())
    }

    /// Sends these bytes to the API's socket.
    ///
    /// # Panics
    /// If there is no answer.
    #[must_use]
    pub fn ask(&self, request: &[u8]) -> Answer {
        let mut stream = self.connect().expect("it listens");
        stream.write_all(request).expect("it reads");
        let (mut answer, mut part) = (Vec::new(), [0; 16 << 10]);
        // A stream has no end.
        while !Answer::of(&answer).head.contains("text/event-stream") {
            match stream.read(&mut part) {
                Ok(length @ 1..) => answer.extend(&part[..length]),
                // By libFuzzer's timer.
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                _ => break,
            }
        }
        Answer::of(&answer)
    }

    /// What root gets for a path.
    #[must_use]
    pub fn get(&self, path: &str) -> String {
        self.ask(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).body
    }
}

impl Answer {
    /// Reads an answer. Without a status line, its code is 0.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        let text = String::from_utf8_lossy(bytes);
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
        let code = head.split(' ').nth(1).and_then(|code| code.parse().ok()).unwrap_or(0);
        Self { code, head: head.to_owned(), body: body.to_owned() }
    }
}
