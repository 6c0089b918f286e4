//! The sender's side of fencing through disks.
//!
//! The sender [delivers](Pill::deliver) the pill to [enough](Pill::is_enough) disks, waits for the time that the target
//! has announced, and [confirms](Pill::confirm) it on the same disks. Only then is the target fenced.

use std::collections::BTreeSet;

use super::{
    ANNOUNCED, Announcement, Disk, DiskError, Mailbox, Message, Sectors, Slot, Watch,
    needed_to_fence,
};
use crate::orders::{Device, Operation, TARGET};

/// A message that fences a node.
#[derive(Clone, Debug)]
pub struct Pill {
    /// The target's announcement.
    pub watch: Watch,
    pub mailbox: Mailbox,
}

/// Why an order cannot be carried out with disks.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Undeliverable {
    #[error("{0} has not announced that it watches the shared disks")]
    Unwatched(String),
    #[error("shared disks have no action '{0}'")]
    UnknownAction(String),
}

impl Pill {
    /// The pill for an order to fence.
    pub fn for_order(operation: &Operation, sender: &str) -> Result<Self, Undeliverable> {
        let device = Device::new(&operation.parameters);
        let message = match device.action(device.last("action").unwrap_or("reboot")) {
            "reboot" | "reset" => Message::Reset,
            "off" | "poweroff" => Message::Off,
            other => return Err(Undeliverable::UnknownAction(other.to_owned())),
        };
        let Some(watch) = device.last(ANNOUNCED).and_then(Announcement::watch_in) else {
            let target = device.last(TARGET).unwrap_or_default();
            return Err(Undeliverable::Unwatched(target.to_owned()));
        };
        Ok(Self { watch, mailbox: Mailbox { message, sender: sender.to_owned() } })
    }

    /// Writes the pill to a disk, and reads it back.
    pub fn deliver(&self, sectors: impl Sectors) -> Result<Slot, DiskError> {
        let mut disk = Disk::open(sectors)?;
        let (slot, _) = self.watched_slot(&disk)?;
        disk.post(slot.index, &self.mailbox)?;
        Ok(slot)
    }

    /// Checks that the pill was not erased, for example by `sbd message NODE clear`. Another sender's pill does not
    /// count: it may have been written after an erasure, so that the target's time is not over yet.
    pub fn confirm(&self, sectors: impl Sectors) -> Result<Slot, DiskError> {
        let (slot, mailbox) = self.watched_slot(&Disk::open(sectors)?)?;
        let holds = mailbox == self.mailbox.as_stored() || mailbox == Mailbox::receipt();
        if holds { Ok(slot) } else { Err(DiskError::Erased) }
    }

    /// Whether the target cannot miss a pill in these slots. Two paths to one disk count once.
    pub fn is_enough<'s>(&self, slots: impl IntoIterator<Item = &'s Slot>) -> bool {
        let disks: BTreeSet<&str> = slots.into_iter().map(|slot| slot.disk.as_str()).collect();
        disks.len() >= needed_to_fence(self.watch.slots.len())
    }

    fn watched_slot(&self, disk: &Disk<impl Sectors>) -> Result<(Slot, Mailbox), DiskError> {
        let uuid = hex::encode(disk.header().uuid);
        let mut slots = self.watch.slots.iter().flatten();
        let slot = slots.find(|slot| slot.disk == uuid).ok_or(DiskError::NotWatched)?;
        let mailbox = disk.mailbox(slot.index, &self.watch.name)?;
        Ok((slot.clone(), mailbox.ok_or(DiskError::NotWatched)?))
    }
}
