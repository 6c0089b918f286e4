//! One look of a node at its slot on one disk.

use super::{Disk, DiskError, Header, Mailbox, Message, Sectors, Slot};

/// The request to read a mailbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Poll {
    pub path: String,
    /// The name in the slot.
    pub name: String,
    /// Where the slot was last time, which saves a search.
    pub index: Option<u8>,
    /// Whether a pill is left over from an earlier life, and is to be cleared.
    pub clears_pill: bool,
    /// The time of the request, in milliseconds. The answer may be as old as that, whenever it arrives.
    pub began_ms: u64,
}

/// What a poll found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reading {
    pub header: Header,
    pub slot: Slot,
    pub mailbox: Mailbox,
}

impl Poll {
    /// Reads the mailbox, and clears messages that do not fence. Without a slot, it allocates one and returns `None`:
    /// the next poll shows whether another node took the same one.
    pub fn run(&self, sectors: impl Sectors) -> Result<Option<Reading>, DiskError> {
        let mut disk = Disk::open(sectors)?;
        let Some((index, mut mailbox)) = self.locate(&disk)? else {
            return disk.allocate(&self.name).map(|()| None);
        };
        if mailbox.message.is_pill() {
            if self.clears_pill {
                mailbox = Mailbox::receipt();
                disk.post(index, &mailbox)?;
            }
        } else if mailbox.message != Message::Clear {
            disk.post(index, &Mailbox::empty())?;
        }
        let header = disk.header();
        Ok(Some(Reading { header, slot: Slot { disk: hex::encode(header.uuid), index }, mailbox }))
    }

    fn locate(&self, disk: &Disk<impl Sectors>) -> Result<Option<(u8, Mailbox)>, DiskError> {
        if let Some(index) = self.index
            && let Some(mailbox) = disk.mailbox(index, &self.name)?
        {
            return Ok(Some((index, mailbox)));
        }
        let Some(index) = disk.find(&self.name)? else {
            return Ok(None);
        };
        Ok(disk.mailbox(index, &self.name)?.map(|mailbox| (index, mailbox)))
    }
}
