//! Sends requests to systemd, and waits for the end of its jobs.
//!
//! Over D-Bus, by the interface `org.freedesktop.systemd1`. Starting and stopping a unit only puts a
//! job into systemd's queue: that it is done is told by the signal `JobRemoved`. One connection is
//! kept for all; when it ends the next question makes a new one.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::Mutex;
use zbus::message::Message;
use zbus::{Connection, OwnedObjectPath, OwnedVariant, Variant, fdo};

use super::super::Bus;
use super::signals::Signals;

const NAME: &str = "org.freedesktop.systemd1";
const PATH: &str = "/org/freedesktop/systemd1";
const MANAGER: &str = "org.freedesktop.systemd1.Manager";
const UNIT: &str = "org.freedesktop.systemd1.Unit";
const SERVICE: &str = "org.freedesktop.systemd1.Service";
const SOCKET: &str = "org.freedesktop.systemd1.Socket";
const TIMER: &str = "org.freedesktop.systemd1.Timer";
const JOB: &str = "org.freedesktop.systemd1.Job";
const PROPERTIES: &str = "org.freedesktop.DBus.Properties";
const JOB_REMOVED: &str = "JobRemoved";

/// Time without news of a job after which systemd is asked whether it still has the job.
const LOOK_AFTER: Duration = Duration::from_secs(2);

/// Errors by which systemd says that it has no unit of a name.
const NO_UNIT: [&str; 3] = [
    "org.freedesktop.systemd1.InvalidName",
    "org.freedesktop.systemd1.LoadFailed",
    "org.freedesktop.systemd1.NoSuchUnit",
];

/// The settings of a unit that has no file.
type Properties<'p> = &'p [(&'p str, Variant<'p>)];

/// Why systemd gave no answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum ManagerError {
    /// There is no bus, or no systemd on it.
    #[error("No DBus connection: {0}")]
    NoConnection(zbus::Error),
    /// The answer did not come, and will not: systemd re-executed itself, for example.
    #[error("the connection to systemd ended before it answered")]
    Disconnected,
    /// There is no such unit.
    #[error("systemd has no such unit: {0}")]
    NoUnit(String),
    /// It says something else.
    #[error("Unable to invoke systemd DBus method: {0}")]
    Refused(zbus::Error),
}

/// Changes of a unit that take a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Job {
    Start,
    Stop,
    Restart,
}

impl Job {
    fn method(self) -> &'static str {
        match self {
            Self::Start => "StartUnit",
            Self::Stop => "StopUnit",
            Self::Restart => "RestartUnit",
        }
    }
}

/// The connection to systemd.
pub(super) struct Manager {
    bus: Bus,
    connection: Mutex<Option<Connection>>,
}

impl Manager {
    pub(super) fn new(bus: Bus) -> Self {
        Self { bus, connection: Mutex::new(None) }
    }

    /// Has it load a unit; says where the unit is then. Also of a unit that does not exist.
    pub(super) async fn load(&self, unit: &str) -> Result<OwnedObjectPath, ManagerError> {
        let reply = self.ask("LoadUnit", &(unit,)).await?;
        object_path(&reply)
    }

    /// A property of a loaded unit: `ActiveState`, `LoadState`, `Description`.
    pub(super) async fn property(
        &self,
        unit: &OwnedObjectPath,
        name: &str,
    ) -> Result<String, ManagerError> {
        String::try_from(self.value(unit, name).await?).map_err(ManagerError::Refused)
    }

    /// Whether systemd is known to have read the present files of a unit.
    pub(super) async fn is_current(&self, unit: &OwnedObjectPath) -> bool {
        matches!(self.value(unit, "NeedDaemonReload").await.map(bool::try_from), Ok(Ok(false)))
    }

    /// The units that are started and stopped with this one, because they are `PartOf` it.
    pub(super) async fn parts(&self, unit: &OwnedObjectPath) -> Result<Vec<String>, ManagerError> {
        Vec::try_from(self.value(unit, "ConsistsOf").await?).map_err(ManagerError::Refused)
    }

    /// The units that a timer, socket or path starts.
    pub(super) async fn triggered(
        &self,
        unit: &OwnedObjectPath,
    ) -> Result<Vec<String>, ManagerError> {
        Vec::try_from(self.value(unit, "Triggers").await?).map_err(ManagerError::Refused)
    }

    /// Whether a socket starts an instance of a template for each connection.
    pub(super) async fn accepts(&self, socket: &OwnedObjectPath) -> bool {
        matches!(self.value_in(SOCKET, socket, "Accept").await.map(bool::try_from), Ok(Ok(true)))
    }

    /// Whether a timer makes up for the runs that it has missed while it was stopped.
    pub(super) async fn is_persistent(&self, timer: &OwnedObjectPath) -> bool {
        matches!(self.value_in(TIMER, timer, "Persistent").await.map(bool::try_from), Ok(Ok(true)))
    }

    /// Whether a service has a main process.
    pub(super) async fn has_process(&self, service: &OwnedObjectPath) -> bool {
        matches!(self.value_in(SERVICE, service, "MainPID").await.map(u32::try_from), Ok(Ok(1..)))
    }

    async fn value(
        &self,
        unit: &OwnedObjectPath,
        name: &str,
    ) -> Result<OwnedVariant, ManagerError> {
        self.value_in(UNIT, unit, name).await
    }

    async fn value_in(
        &self,
        interface: &str,
        unit: &OwnedObjectPath,
        name: &str,
    ) -> Result<OwnedVariant, ManagerError> {
        let connection = self.connection().await?;
        let asked = (interface, name);
        let reply = connection
            .call_method(Some(NAME), unit, Some(PROPERTIES), "Get", &asked)
            .await
            .map_err(read_error)?;
        reply.body().deserialize().map_err(ManagerError::Refused)
    }

    /// The programs that a service has to run at its start. Those in a root of its own are not paths of this machine.
    pub(super) async fn programs(&self, service: &OwnedObjectPath) -> zbus::Result<Vec<String>> {
        /// Program, arguments, whether it may fail, four times, process, exit code, exit status.
        type Command = (String, Vec<String>, bool, u64, u64, u64, u64, u32, i32, i32);
        let Ok(connection) = self.connection().await else {
            return Ok(Vec::new());
        };
        let get = async |name: &str| {
            connection
                .call_method(Some(NAME), service, Some(PROPERTIES), "Get", &(SERVICE, name))
                .await
        };
        for root in ["RootDirectory", "RootImage"] {
            if !String::try_from(get(root).await?.body().deserialize::<OwnedVariant>()?)?.is_empty()
            {
                return Ok(Vec::new());
            }
        }
        let body = get("ExecStart").await?.body();
        let commands: zbus::as_variant::Deserialize<'_, Vec<Command>> = body.deserialize()?;
        Ok(commands.0.into_iter().filter(|command| !command.2).map(|command| command.0).collect())
    }

    /// Has it read all unit files again; returns when it has.
    pub(super) async fn reload(&self) -> Result<(), ManagerError> {
        self.ask("Reload", &()).await.map(|_| ())
    }

    /// All unit files, by their paths.
    pub(super) async fn unit_files(&self) -> Result<Vec<String>, ManagerError> {
        let reply = self.ask("ListUnitFiles", &()).await?;
        let body = reply.body();
        let files: Vec<(String, String)> = body.deserialize().map_err(ManagerError::Refused)?;
        Ok(files.into_iter().map(|(path, _state)| path).collect())
    }

    /// The names of the running units that match a pattern.
    pub(super) async fn running(&self, pattern: &str) -> Result<Vec<String>, ManagerError> {
        /// Name, description, three states, the unit that it follows, its path, and its job with type and path.
        type Unit = (
            String,
            String,
            String,
            String,
            String,
            String,
            OwnedObjectPath,
            u32,
            String,
            OwnedObjectPath,
        );
        let reply = self.ask("ListUnitsByPatterns", &(vec!["running"], vec![pattern])).await?;
        let units: Vec<Unit> = reply.body().deserialize().map_err(ManagerError::Refused)?;
        Ok(units.into_iter().map(|unit| unit.0).collect())
    }

    /// The ids of a unit's processes.
    pub(super) async fn processes(&self, unit: &str) -> Result<Vec<u32>, ManagerError> {
        let reply = self.ask("GetUnitProcesses", &(unit,)).await?;
        /// Control group, id, command line.
        type Member = (String, u32, String);
        let all: Vec<Member> = reply.body().deserialize().map_err(ManagerError::Refused)?;
        Ok(all.into_iter().map(|member| member.1).collect())
    }

    /// Sends SIGKILL to all processes of a unit.
    pub(super) async fn kill(&self, unit: &str) -> Result<(), ManagerError> {
        self.ask("KillUnit", &(unit, "all", nix::libc::SIGKILL)).await.map(drop)
    }

    /// Whether systemd is restarting the unit that this process belongs to, and not stopping it for good.
    pub(super) async fn restarts_this_process(&self) -> Result<bool, ManagerError> {
        let unit = object_path(&self.ask("GetUnitByPID", &(std::process::id(),)).await?)?;
        let reply = self.ask("ListJobs", &()).await?;
        let body = reply.body();
        /// Number, unit, type, state, path of the job, path of the unit.
        type Job = (u32, String, String, String, OwnedObjectPath, OwnedObjectPath);
        let jobs: Vec<Job> = body.deserialize().map_err(ManagerError::Refused)?;
        Ok(jobs.iter().any(|(_, _, kind, _, _, of)| kind == "restart" && *of == unit))
    }

    /// Does something with a unit and waits until that is over; the result is in systemd's words:
    /// `done`, `failed`, `timeout`, `canceled`, `dependency`, `skipped`.
    pub(super) async fn carry_out(&self, job: Job, unit: &str) -> Result<String, ManagerError> {
        self.await_job(self.ask(job.method(), &(unit, "replace"))).await
    }

    /// Moves processes into a new scope, which ends with the last of their descendants.
    pub(super) async fn start_scope(
        &self,
        name: &str,
        processes: &[u32],
    ) -> Result<String, ManagerError> {
        let properties = [
            // Only the cluster stops a service: not the end of one process for lack of memory, nor a shutdown.
            ("OOMPolicy", Variant::from("continue")),
            ("DefaultDependencies", Variant::from(false)),
            ("PIDs", Variant::from(processes.to_vec())),
            ("TasksMax", Variant::from(u64::MAX)),
            ("CollectMode", Variant::from("inactive-or-failed")),
        ];
        match self.start_transient(name, &properties).await {
            // Scopes of older versions have no `OOMPolicy`, and always continue.
            Err(ManagerError::Refused(_)) => self.start_transient(name, &properties[1..]).await,
            ended => ended,
        }
    }

    /// Starts a unit that has no file, and waits for the result of that job.
    pub(super) async fn start_transient(
        &self,
        name: &str,
        properties: Properties<'_>,
    ) -> Result<String, ManagerError> {
        let no_other_units: &[(&str, Properties<'_>)] = &[];
        let request = (name, "fail", properties, no_other_units);
        self.await_job(self.ask("StartTransientUnit", &request)).await
    }

    /// Sends a request that queues a job, and waits for the job's result.
    async fn await_job(
        &self,
        request: impl Future<Output = Result<Message, ManagerError>>,
    ) -> Result<String, ManagerError> {
        let connection = self.connection().await?;
        // Before the job is there: it may be over before we know its name.
        let mut signals = Signals::subscribe(&connection, PATH, MANAGER, JOB_REMOVED)
            .await
            .map_err(read_error)?;
        let reply = request.await?;
        let queued = object_path(&reply)?;
        let header = reply.header();
        let systemd = header.sender();
        loop {
            let signal = match tokio::time::timeout(LOOK_AFTER, signals.next()).await {
                Ok(Some(signal)) => signal.map_err(read_error)?,
                Ok(None) => break,
                Err(_) if self.is_queued(&connection, &queued).await => continue,
                Err(_) => {
                    // The systemd that reports jobs now does not know this connection.
                    self.connection.lock().await.take();
                    break;
                }
            };
            // Any client on the bus can send a signal.
            if signal.header().sender() != systemd {
                continue;
            }
            let body = signal.body();
            type JobRemoved = (u32, OwnedObjectPath, String, String);
            let (_, path, _, result): JobRemoved =
                body.deserialize().map_err(ManagerError::Refused)?;
            if path == queued {
                return Ok(result);
            }
        }
        Err(ManagerError::Disconnected)
    }

    /// Passes on each `ActiveState` that a unit announces, and whether a job has told the unit to stop, until the
    /// connection ends.
    pub(super) async fn follow_state(
        &self,
        unit: &str,
        on_state: impl Fn(&str, bool),
    ) -> Result<!, ManagerError> {
        /// The interface, its changed properties, and those that have to be read again.
        type Changes = (String, BTreeMap<String, OwnedVariant>, Vec<String>);
        let path = self.load(unit).await?;
        let connection = self.connection().await?;
        let changes =
            Signals::subscribe(&connection, path.as_str(), PROPERTIES, "PropertiesChanged");
        let mut changes = changes.await.map_err(read_error)?;
        let mut is_told_to_stop = false;
        while let Some(signal) = changes.next().await {
            let changed = signal.map_err(read_error)?.body().deserialize::<Changes>();
            let Ok((_, mut all, _)) = changed else { continue };
            let Some(Ok(state)) = all.remove("ActiveState").map(String::try_from) else { continue };
            let job = all.remove("Job").map(<(u32, OwnedObjectPath)>::try_from);
            is_told_to_stop = match state.as_str() {
                "deactivating" => matches!(job, Some(Ok((1.., _)))),
                "failed" | "inactive" => is_told_to_stop,
                _ => false,
            };
            on_state(&state, is_told_to_stop);
        }
        Err(ManagerError::Disconnected)
    }

    /// Whether systemd has a job still.
    async fn is_queued(&self, connection: &Connection, job: &OwnedObjectPath) -> bool {
        let asked = (JOB, "State");
        let answer = connection.call_method(Some(NAME), job, Some(PROPERTIES), "Get", &asked);
        answer.await.is_ok()
    }

    async fn ask<B>(&self, method: &str, body: &B) -> Result<Message, ManagerError>
    where
        B: serde::Serialize + zbus::DynamicType,
    {
        let connection = self.connection().await?;
        connection
            .call_method(Some(NAME), PATH, Some(MANAGER), method, body)
            .await
            .map_err(read_error)
    }

    async fn connection(&self) -> Result<Connection, ManagerError> {
        let mut kept = self.connection.lock().await;
        match &*kept {
            Some(connection) if !connection.is_closed() => Ok(connection.clone()),
            earlier => {
                let made = self.connect().await.map_err(|error| match earlier {
                    // The bus is restarting.
                    Some(_) => ManagerError::Disconnected,
                    None => ManagerError::NoConnection(error),
                })?;
                Ok(kept.insert(made).clone())
            }
        }
    }

    async fn connect(&self) -> zbus::Result<Connection> {
        let builder = match &self.bus {
            Bus::System => zbus::connection::Builder::system(),
            Bus::Manager(socket) => {
                let address = format!("unix:path={}", socket.display());
                zbus::connection::Builder::address(address.as_str()).p2p()
            }
        };
        let connection = builder.build().await?;
        // It sends signals only after a subscription.
        connection.call_method(Some(NAME), PATH, Some(MANAGER), "Subscribe", &()).await?;
        Ok(connection)
    }
}

fn object_path(reply: &Message) -> Result<OwnedObjectPath, ManagerError> {
    reply.body().deserialize().map_err(ManagerError::Refused)
}

fn read_error(error: zbus::Error) -> ManagerError {
    match error {
        zbus::Error::InputOutput(_) => ManagerError::Disconnected,
        zbus::Error::MethodError(name, text, _) if NO_UNIT.contains(&name.as_str()) => {
            ManagerError::NoUnit(text.unwrap_or_default())
        }
        // By the bus, when systemd went away from it.
        zbus::Error::FDO(error) if matches!(&*error, fdo::Error::NoReply(_)) => {
            ManagerError::Disconnected
        }
        other => ManagerError::Refused(other),
    }
}
