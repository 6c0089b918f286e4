//! Keeps the data of 0.1 from the core, which gets the result of [its import](lockstep_model::cluster::import) instead.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use lockstep_consensus::log::{self, Recovered};
use lockstep_consensus::runtime::{Event, FatalError, Handle};
use lockstep_consensus::types::{EntryKind, Members, Role, RoleChange};
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::import::{self, Import, ImportError, OldLog, Verdict};
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::cluster::store::Record;
use tokio::sync::mpsc;

use crate::host::config::Config;

/// The copy of a controller's old files, in its data folder.
const OLD_FILES: &str = "controller-0.1";

/// The events of a group, without its old data.
pub(crate) struct Filter {
    group: Handle,
    events: mpsc::Receiver<Event>,
    import: Import,
    passed: VecDeque<Event>,
    /// The latest members and role. The core gets them with the imported state.
    members: Option<Members>,
    role: Option<RoleChange>,
}

impl Filter {
    pub(crate) fn new(group: Handle, events: mpsc::Receiver<Event>) -> Self {
        let (import, passed) = Default::default();
        Self { group, events, import, passed, members: None, role: None }
    }

    /// The next event for the core.
    pub(crate) async fn next(&mut self) -> Option<Event> {
        while self.passed.is_empty() {
            let event = self.events.recv().await?;
            self.take(event);
            // The core would lead with an empty state. The next process finds the old data when it starts.
            if self.import.holds_old_data() && self.role.is_some_and(|it| it.role == Role::Leader) {
                return Some(fatal("its log has data of 0.1, which is imported at the next start"));
            }
        }
        self.passed.pop_front()
    }

    /// Takes one event while there is no core. Returns whether the import is over.
    pub(crate) async fn advance(&mut self) -> Result<bool, Option<FatalError>> {
        self.passed.clear();
        let event = self.events.recv().await.ok_or(None)?;
        self.take(event);
        match self.passed.pop_front_if(|event| matches!(event, Event::Fatal(_))) {
            Some(Event::Fatal(error)) => Err(Some(error)),
            _ if self.import.is_over() => {
                self.passed.extend(self.role.map(Event::Role));
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// The old data so far.
    pub(crate) fn old_log(&self) -> OldLog {
        self.import.old_log().clone()
    }

    fn take(&mut self, event: Event) {
        let (index, verdict) = match &event {
            Event::Committed(entry) => (entry.index, self.import.commit(entry.index, &entry.data)),
            Event::Restore { index, data, .. } => (*index, Ok(self.import.restore(*index, data))),
            Event::Members { index, members } => {
                self.import.set_voters(*index, &members.voters);
                self.members = Some(members.clone());
                return self.passed.push_back(event);
            }
            Event::Role(role) => {
                self.role = Some(*role);
                return self.passed.push_back(event);
            }
            _ => return self.passed.push_back(event),
        };
        match verdict {
            Ok(Verdict::Pass) => self.passed.push_back(event),
            Ok(Verdict::Hold) => {}
            Ok(Verdict::Imported(snapshot)) => self.adopt(index, snapshot),
            Err(error) => self.passed.push_back(fatal(error)),
        }
    }

    /// Lets the imported state replace the log up to its last part.
    fn adopt(&mut self, index: u64, snapshot: Vec<u8>) {
        tracing::info!(index, "the data of 0.1 is imported");
        let (group, data) = (self.group.clone(), snapshot.clone());
        tokio::spawn(async move {
            if let Err(error) = group.offer_snapshot(index, data).await {
                tracing::warn!(index, %error, "cannot make a snapshot");
            }
        });
        let term = self.role.map_or(0, |role| role.term);
        self.passed.push_back(Event::Restore { index, term, data: snapshot.into() });
        self.passed.extend(self.members.clone().map(|members| Event::Members { index, members }));
    }
}

fn fatal(why: impl ToString) -> Event {
    Event::Fatal(FatalError::Core(why.to_string()))
}

/// The commands in a stored log, with their indexes.
fn commands(stored: &Recovered) -> impl Iterator<Item = (u64, &[u8])> {
    let commands = stored.entries.iter().filter(|it| it.kind == EntryKind::Command);
    commands.map(|it| (it.index, &it.payload[..])).filter(|(_, data)| !data.is_empty())
}

/// The state of a controller that is not running, as far as its log is committed.
pub(crate) fn stored_state(
    name: &str,
    stored: &Recovered,
    policy: Arc<dyn Policy>,
) -> Result<Cluster, ImportError> {
    let (mut import, mut cluster) = (Import::default(), Cluster::new(name, 0, policy.clone()));
    if let Some(snapshot) = &stored.snapshot {
        if import.restore(snapshot.meta.index, &snapshot.data) == Verdict::Pass && import.is_over()
        {
            cluster = Cluster::restore(name, &snapshot.data, policy.clone())?;
        }
        import.set_voters(snapshot.meta.index, &snapshot.meta.members.voters);
        cluster.set_voters(snapshot.meta.index, snapshot.meta.members.voters.clone());
    }
    for (index, data) in commands(stored).take_while(|it| it.0 <= stored.hard_state.commit) {
        match import.commit(index, data)? {
            Verdict::Pass => {
                drop(Record::decode(data).map(|record| cluster.commit(index, record, None)))
            }
            Verdict::Hold => {}
            Verdict::Imported(state) => cluster = Cluster::restore(name, &state, policy.clone())?,
        }
    }
    if import.holds_old_data() { import.old_log().replay(name, policy) } else { Ok(cluster) }
}

/// Copies the controller's files, if 0.1 has written all of them. Returns whether they await an import.
pub(crate) fn keep_old_files(config: &Config, node_id: u64) -> Result<bool, (PathBuf, io::Error)> {
    let identity = log::Identity { cluster_id: config.cluster.clone(), node_id };
    // The group reports a damaged log, or mends it.
    let Ok(stored) = log::look(&config.controller_dir(), &identity) else { return Ok(false) };
    let snapshot = stored.snapshot.as_ref().map(|it| &it.data[..]).filter(|data| !data.is_empty());
    let is_old = match snapshot {
        Some(snapshot) => import::is_old_snapshot(snapshot),
        None => commands(&stored).next().is_some_and(|(_, entry)| import::is_old_entry(entry)),
    };
    // Each start copies them again: the old program may have run in between.
    if is_old && commands(&stored).all(|(_, entry)| import::is_old_entry(entry)) {
        let copy = config.data_dir.join(OLD_FILES);
        copy_folder(&config.controller_dir(), &copy).map_err(|error| (copy, error))?;
    }
    Ok(is_old)
}

/// Replaces the folder `to` by a durable copy of the files in `from`. It never has only some of them.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    let beside = to.with_added_extension("new");
    if beside.exists() {
        fs::remove_dir_all(&beside)?;
    }
    if to.exists() {
        fs::rename(to, &beside)?;
        fs::remove_dir_all(&beside)?;
    }
    fs::create_dir(&beside)?;
    fs::set_permissions(&beside, from.metadata()?.permissions())?;
    for file in fs::read_dir(from)? {
        let file = file?;
        if file.file_type()?.is_file() {
            let copy = beside.join(file.file_name());
            fs::copy(file.path(), &copy)?;
            File::open(copy)?.sync_all()?;
        }
    }
    File::open(&beside)?.sync_all()?;
    fs::rename(beside, to)?;
    File::open(to.join(".."))?.sync_all()
}
