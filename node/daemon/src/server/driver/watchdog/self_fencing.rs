//! Shares a machine's one watchdog between its uses. While the node watches shared disks, only they count.

use std::io;
use std::path::Path;

use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::{Command, Epoch};
use lockstep_model::controller::{Controller, DiskAct, Guard, WithoutQuorum};

use super::Watchdog;
use super::disks::Disks;
use crate::host::config::Config;
use crate::host::stock_sbd;

/// The watchdog for shared disks, unless a file names another.
const DEFAULT_DEVICE: &str = "/dev/watchdog";

/// Where the name of the watchdog comes from. That limits what the watchdog is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    /// `lockstep.toml`: for everything.
    Own,
    /// The settings of `sbd`: for fencing with or without disks.
    Sbd,
    /// No file: for fencing with disks.
    Default,
}

/// The means by which a node resets itself.
pub(in crate::server::driver) struct SelfFencing {
    watchdog: Watchdog,
    source: Source,
    disks: Option<Disks>,
    /// Starts the queries that lead to [`SelfFencing::in_touch`]. Most clusters never need them.
    keep_in_touch: Option<Box<dyn FnOnce() + Send>>,
    /// The epoch, level and number of voters at which they were not needed.
    unneeded_at: Option<(Epoch, u16, usize)>,
}

impl SelfFencing {
    /// `None` for a node that never resets itself. Unless `is_machine`, the node is a process in a trial, and uses no
    /// device that its own file does not name.
    pub(in crate::server::driver) fn new(
        config: &Config,
        is_machine: bool,
        keep_in_touch: impl FnOnce() + Send + 'static,
    ) -> io::Result<Option<Self>> {
        let runs_services = is_machine && config.executor && !config.agents.stand_in;
        let sbd = if runs_services {
            stock_sbd::Settings::read()
        } else {
            stock_sbd::Settings::default()
        };
        let (path, source) = match (config.watchdog.as_deref(), sbd.watchdog.as_deref()) {
            (Some(path), _) => (path, Source::Own),
            (None, Some(path)) => (path, Source::Sbd),
            (None, None) if runs_services => (Path::new(DEFAULT_DEVICE), Source::Default),
            (None, None) => return Ok(None),
        };
        let guard = Guard::new(&config.node, config.timers.election_ms);
        Ok(Some(Self {
            watchdog: Watchdog::new(path, guard.with_timeout(sbd.watchdog_timeout_ms)),
            source,
            disks: runs_services.then(|| Disks::new(config, sbd.paths)).transpose()?,
            keep_in_touch: Some(Box::new(keep_in_touch)),
            unneeded_at: None,
        }))
    }

    /// Whether the watchdog resets this node if it cannot stop its resources without a quorum.
    pub(in crate::server::driver) fn is_in_use(&self) -> bool {
        self.source == Source::Own || self.watchdog.guard.is_armed() || self.is_for_disks()
    }

    /// Whether the machine will be reset if this process ends now.
    pub(in crate::server::driver) fn is_armed(&self) -> bool {
        self.watchdog.device.is_armed() || self.is_for_disks()
    }

    /// Polls the disks, and feeds the watchdog if that is permitted.
    pub(in crate::server::driver) fn tick(
        &mut self,
        controller: &Controller,
        now_ms: u64,
    ) -> io::Result<()> {
        self.get_in_touch(controller.cluster());
        if controller.has_stopped() {
            self.watchdog.left()?;
        }
        let acts = self.usable_disks().map(|disks| disks.tick(controller, now_ms));
        self.carry_out(acts.unwrap_or_default(), now_ms)?;
        if self.is_for_disks() { Ok(()) } else { self.watchdog.put_off(now_ms) }
    }

    /// Like [`Watchdog::in_touch`].
    pub(in crate::server::driver) fn in_touch(
        &mut self,
        controller: &Controller,
        asked_ms: u64,
    ) -> io::Result<Vec<Command>> {
        let mut commands = Vec::new();
        if self.source != Source::Default && !self.is_for_disks() && !controller.has_stopped() {
            self.watchdog.guard.set_node_lost_ms(controller.node_lost_ms());
            commands.extend(self.watchdog.in_touch(controller.cluster(), asked_ms)?);
        }
        if let Some(disks) = self.usable_disks() {
            disks.guard.set_daemon(stock_sbd::daemon());
            let acts = disks.guard.in_touch(controller, asked_ms);
            commands.extend(self.carry_out(acts, asked_ms)?);
        }
        Ok(commands)
    }

    /// Like [`Watchdog::take`].
    pub(in crate::server::driver) fn take(
        &mut self,
        fate: &WithoutQuorum,
        is_counted_on: bool,
    ) -> io::Result<()> {
        if self.is_for_disks() {
            self.watchdog.let_go |= matches!(fate, WithoutQuorum::FenceSelf(_));
        } else if self.is_in_use() {
            self.watchdog.take(fate, is_counted_on)?;
        }
        Ok(())
    }

    /// Like [`Watchdog::left`].
    pub(in crate::server::driver) fn left(
        &mut self,
        cluster: &Cluster,
        now_ms: u64,
    ) -> io::Result<()> {
        let release = self.usable_disks().and_then(|disks| disks.guard.left(cluster));
        self.carry_out(Vec::from_iter(release), now_ms)?;
        self.watchdog.left()
    }

    fn is_for_disks(&self) -> bool {
        self.disks.as_ref().is_some_and(|disks| disks.guard.owns_watchdog())
    }

    /// The disks, unless the watchdog is running out, or serves for fencing without disks.
    fn usable_disks(&mut self) -> Option<&mut Disks> {
        self.disks.as_mut().filter(|_| !self.watchdog.let_go && !self.watchdog.guard.is_armed())
    }

    fn carry_out(&mut self, acts: Vec<DiskAct>, now_ms: u64) -> io::Result<Vec<Command>> {
        match &mut self.disks {
            Some(disks) => disks.carry_out(acts, &mut self.watchdog.device, now_ms),
            None => Ok(Vec::new()),
        }
    }

    fn get_in_touch(&mut self, cluster: &Cluster) {
        let version = (cluster.epoch(), cluster.versions().level(), cluster.voter_count());
        if self.keep_in_touch.is_none() || self.unneeded_at.replace(version) == Some(version) {
            return;
        }
        let is_needed = self.is_in_use()
            || cluster.has_shared_disks()
            || cluster.counts_on_watchdogs().is_some();
        if let Some(start) = self.keep_in_touch.take_if(|_| is_needed) {
            start();
        }
    }
}
