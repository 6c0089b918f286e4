//! A shared disk with any damage. A pill that counts as delivered is what its target reads, and no node writes a sector
//! that belongs to the header or to another node.
#![no_main]

use std::cell::RefCell;
use std::io;

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_fuzz::few;
use lockstep_model::sbd::{Disk, Header, Mailbox, Message, Pill, Poll, Sectors, Watch};

const SECTOR: usize = 512;

#[derive(Debug, Arbitrary)]
struct Story {
    #[arbitrary(with = few::<Damage, 8>)]
    before: Vec<Damage>,
    #[arbitrary(with = few::<Damage, 4>)]
    between: Vec<Damage>,
    target: String,
    sender: String,
    /// The disk ends after this many sectors.
    length: Option<u16>,
}

/// Bytes in the used part of one of the first sectors.
#[derive(Debug, Arbitrary)]
struct Damage {
    sector: u8,
    at: u8,
    #[arbitrary(with = few::<u8, 8>)]
    bytes: Vec<u8>,
}

#[derive(Clone, Copy)]
struct Memory<'m>(&'m RefCell<Vec<u8>>);

impl Sectors for Memory<'_> {
    fn sector_size(&self) -> usize {
        SECTOR
    }

    fn read(&self, first: usize, count: usize) -> io::Result<Vec<u8>> {
        let bytes =
            self.0.borrow().get(first * SECTOR..(first + count) * SECTOR).map(<[u8]>::to_vec);
        bytes.ok_or(io::ErrorKind::UnexpectedEof.into())
    }

    fn write(&mut self, first: usize, bytes: &[u8]) -> io::Result<()> {
        let mut all = self.0.borrow_mut();
        let place = all.get_mut(first * SECTOR..first * SECTOR + bytes.len());
        place.ok_or(io::ErrorKind::StorageFull)?.copy_from_slice(bytes);
        Ok(())
    }
}

impl Memory<'_> {
    fn damage(self, all: &[Damage]) {
        for Damage { sector, at, bytes } in all {
            let from = usize::from(sector % 9) * SECTOR + usize::from(at % 64);
            self.0.borrow_mut().iter_mut().skip(from).zip(bytes).for_each(|(old, new)| *old = *new);
        }
    }

    /// Does something, and returns the sectors that it has changed.
    fn changed_by<T>(self, act: impl FnOnce() -> T) -> (T, Vec<usize>) {
        let before = self.0.borrow().clone();
        let result = act();
        let after = self.0.borrow();
        let pairs = before.chunks(SECTOR).zip(after.chunks(SECTOR)).enumerate();
        (result, pairs.filter(|(_, (old, new))| old != new).map(|(at, _)| at).collect())
    }
}

fuzz_target!(|story: Story| {
    let bytes = RefCell::new(vec![0; 511 * SECTOR]);
    let memory = Memory(&bytes);
    let header = Header { uuid: [9; 16], watchdog_s: 5, msgwait_s: 10 };
    Disk::create(memory, header).and_then(|mut disk| disk.allocate("other")).expect("it is empty");
    memory.damage(&story.before);
    bytes.borrow_mut().truncate(usize::from(story.length.unwrap_or(u16::MAX)) * SECTOR);
    let poll = |index| {
        let (path, name) = (String::new(), story.target.clone());
        Poll { path, name, index, clears_pill: index.is_none(), began_ms: 0 }.run(memory)
    };
    // The first poll takes a slot, and the second one finds it.
    let mut read = None;
    for _ in 0..2 {
        let taken: Vec<bool> = bytes.borrow().chunks(SECTOR).map(|sector| sector[0] != 0).collect();
        let (polled, changed) = memory.changed_by(|| poll(None));
        read = polled.ok().flatten();
        let own = read.as_ref().map(|read| 2 + 2 * usize::from(read.slot.index));
        let is_allowed = |at: &usize| Some(*at) == own || at % 2 == 1 && !taken[*at];
        assert!(changed.iter().all(is_allowed), "{changed:?} were written");
    }
    let Some(slot) = read.map(|read| read.slot) else { return };
    memory.damage(&story.between);
    let watch =
        Watch { name: story.target.clone(), slots: vec![Some(slot.clone())], off_within_ms: 1 };
    let mailbox = Mailbox { message: Message::Reset, sender: story.sender.clone() };
    let pill = Pill { watch, mailbox };
    let (delivered, changed) = memory.changed_by(|| pill.deliver(memory));
    assert!(changed.iter().all(|at| *at == 2 + 2 * usize::from(slot.index)), "{changed:?}");
    if delivered.is_ok() {
        let read = poll(Some(slot.index)).expect("it was written").expect("the slot is its own");
        assert!(read.mailbox.message.is_pill());
    }
});
