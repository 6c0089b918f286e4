//! The bytes on a disk, and when a pill counts.

use std::io;

use super::*;

/// A disk in memory.
#[derive(Debug)]
pub(crate) struct Memory {
    bytes: Vec<u8>,
    sector_size: usize,
    drops_writes: bool,
}

impl Memory {
    pub(crate) fn formatted(uuid: u8, sector_size: usize) -> Self {
        let mut memory =
            Self { bytes: vec![0; 511 * sector_size], sector_size, drops_writes: false };
        Disk::create(&mut memory, Header { uuid: [uuid; 16], watchdog_s: 5, msgwait_s: 10 })
            .unwrap();
        memory
    }

    /// Writes a message to the first slot.
    pub(crate) fn post(&mut self, message: Message) {
        Disk::open(self).unwrap().post(0, &Mailbox { message, sender: "n1".into() }).unwrap();
    }
}

impl Sectors for &mut Memory {
    fn sector_size(&self) -> usize {
        self.sector_size
    }

    fn read(&self, first: usize, count: usize) -> io::Result<Vec<u8>> {
        Ok(self.bytes[first * self.sector_size..][..count * self.sector_size].to_vec())
    }

    fn write(&mut self, first: usize, bytes: &[u8]) -> io::Result<()> {
        if !self.drops_writes {
            self.bytes[first * self.sector_size..][..bytes.len()].copy_from_slice(bytes);
        }
        Ok(())
    }
}

fn poll(name: &str) -> Poll {
    Poll { path: String::new(), name: name.into(), index: None, clears_pill: false, began_ms: 0 }
}

/// A pill for n2, which watches this disk.
fn pill_for(memory: &mut Memory) -> Pill {
    assert_eq!(poll("n2").run(&mut *memory).unwrap(), None, "the slot is new");
    let slots = vec![poll("N2").run(memory).unwrap().map(|reading| reading.slot)];
    let mailbox = Mailbox { message: Message::Reset, sender: "n1".into() };
    Pill { watch: Watch { name: "n2".into(), slots, off_within_ms: 0 }, mailbox }
}

#[test]
fn the_layout_is_that_of_sbd() {
    for size in [512, 4096] {
        let mut memory = Memory::formatted(7, size);
        pill_for(&mut memory).deliver(&mut memory).unwrap();
        let numbers = [size as u32, 5, 2, 1, 10].map(u32::to_be_bytes).concat();
        let header = [b"SBD_SBD_\x02\xff\0\0", &numbers[..], &[1], &[7; 16], &[0]].concat();
        assert!(memory.bytes.starts_with(&header));
        assert!(memory.bytes[size..].starts_with(b"\x01n2\0"));
        assert!(memory.bytes[2 * size..].starts_with(b"\x02n1\0"));
    }
}

#[test]
fn damaged_headers_are_refused() {
    for (at, byte, error) in [
        (0, 0, "no SBD header"),
        (8, 3, "version"),
        (9, 0, "slots are in use"),
        (14, 16, "sector size"),
        (16, 255, "timeout"),
        (32, 0, "version"),
    ] {
        let mut memory = Memory::formatted(1, 512);
        memory.bytes[at] = byte;
        let found = poll("n2").run(&mut memory).unwrap_err().to_string();
        assert!(found.contains(error), "{found}");
    }
}

#[test]
fn a_pill_counts_only_while_it_is_in_the_announced_slot() {
    let mut memory = Memory::formatted(1, 512);
    let pill = pill_for(&mut memory);
    let mut other = Memory::formatted(2, 512);
    pill_for(&mut other);
    assert!(matches!(pill.deliver(&mut other), Err(DiskError::NotWatched)));

    memory.drops_writes = true;
    assert!(matches!(pill.deliver(&mut memory), Err(DiskError::NotKept)));
    memory.drops_writes = false;
    pill.deliver(&mut memory).unwrap();
    pill.confirm(&mut memory).unwrap();
    memory.post(Message::Clear);
    assert!(matches!(pill.confirm(&mut memory), Err(DiskError::Erased)));

    pill.deliver(&mut memory).unwrap();
    Poll { clears_pill: true, ..poll("n2") }.run(&mut memory).unwrap();
    pill.confirm(&mut memory).expect("the target has booted quickly");
}

#[test]
fn a_later_pill_of_another_sender_does_not_confirm_an_erased_pill() {
    let mut memory = Memory::formatted(1, 512);
    let pill = pill_for(&mut memory);
    pill.deliver(&mut memory).unwrap();
    memory.post(Message::Clear);
    let mut later = pill.clone();
    later.mailbox.sender = "a-name-that-the-disk-cuts.".repeat(4);
    later.deliver(&mut memory).unwrap();
    assert!(matches!(pill.confirm(&mut memory), Err(DiskError::Erased)));
    later.confirm(&mut memory).unwrap();
}

#[test]
fn two_paths_to_one_disk_count_once() {
    let mut pill = pill_for(&mut Memory::formatted(1, 512));
    pill.watch.slots.resize(3, None);
    let [a, b] = ["a", "b"].map(|disk| Slot { disk: disk.into(), index: 0 });
    assert!(!pill.is_enough([&a, &a]) && pill.is_enough([&a, &b]));
}
