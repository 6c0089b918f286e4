//! Looks up the host names of `corosync.conf` for which the controller has not waited.

use std::path::Path;
use std::thread::{self, JoinHandle};

use crate::host::founding::described::Described;
use crate::host::settings::{Remark, syntax};

/// Number of polls between a look-up that has failed and the next one.
const PAUSE_POLLS: u32 = 10;

/// The text of the file, and its meaning.
pub(super) type Reading = (String, Described);

#[derive(Default)]
pub(super) struct LateNames {
    /// Why a name has no address, if one has none.
    failure: Option<String>,
    /// The thread that waits for the name servers. Not even the end of the controller waits for it.
    look_up: Option<JoinHandle<Option<Reading>>>,
    polls_to_skip: u32,
}

impl LateNames {
    /// Takes in a new reading of the file.
    pub(super) fn note(&mut self, described: &Described) {
        self.failure = described.failed_look_up().map(str::to_owned);
    }

    /// Goes on with the look-ups, without waiting. Returns a reading once all names have addresses.
    pub(super) fn poll(&mut self, conf: &Path) -> Option<Reading> {
        if let Some(ended) = self.look_up.take_if(|thread| thread.is_finished()) {
            self.polls_to_skip = PAUSE_POLLS;
            let reading = ended.join().ok()??;
            self.note(&reading.1);
            return self.failure.is_none().then_some(reading);
        }
        self.polls_to_skip = self.polls_to_skip.saturating_sub(1);
        if self.failure.is_some() && self.look_up.is_none() && self.polls_to_skip == 0 {
            let conf = conf.to_owned();
            let read = move || {
                let (text, described) = (syntax::read(&conf).ok()?, Described::read(&conf).ok()?);
                // The first call waits for the answers, and keeps them.
                described.failed_look_up();
                Some((text, described))
            };
            self.look_up = thread::Builder::new().spawn(read).ok();
        }
        None
    }

    pub(super) fn remark(&self) -> Option<Remark> {
        let advice = "repair the name service; until then, the last known addresses are used";
        Some(Remark::warning(
            "A name in corosync.conf has no address",
            self.failure.clone()?,
            advice,
        ))
    }
}
