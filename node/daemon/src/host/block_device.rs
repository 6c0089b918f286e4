//! Direct access to a block device. The page cache would hide what other machines write.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, FileTypeExt};

use lockstep_model::sbd::Sectors;
use rustix::fs::{Mode, OFlags};

/// An open block device.
#[derive(Debug)]
pub struct BlockDevice {
    /// Read-only, because udev probes a device whenever a writer closes it.
    file: File,
    sector_size: usize,
}

impl BlockDevice {
    pub fn open(path: &str) -> io::Result<Self> {
        Self::open_with(path, OFlags::RDONLY)
    }

    /// Fails if the device is mounted, or part of another device.
    pub fn open_unused(path: &str) -> io::Result<Self> {
        Self::open_with(path, OFlags::RDONLY | OFlags::EXCL)
    }

    fn open_with(path: &str, flags: OFlags) -> io::Result<Self> {
        // Before opening: that alone would arm a watchdog, for example.
        if !std::fs::metadata(path)?.file_type().is_block_device() {
            return Err(io::Error::other("it is not a block device"));
        }
        let file = open_direct(path, flags)?;
        let sector_size = rustix::fs::ioctl_blksszget(&file)? as usize;
        Ok(Self { file, sector_size })
    }

    /// Calls `transfer` with a buffer that is aligned for direct I/O, and with the offset of a sector.
    fn with_buffer<T>(
        &self,
        sector: usize,
        length: usize,
        transfer: impl FnOnce(&mut [u8], u64) -> T,
    ) -> T {
        let mut memory = vec![0_u8; length + self.sector_size];
        let start = memory.as_ptr().align_offset(self.sector_size);
        transfer(&mut memory[start..start + length], (sector * self.sector_size) as u64)
    }
}

impl Sectors for BlockDevice {
    fn sector_size(&self) -> usize {
        self.sector_size
    }

    fn read(&self, first: usize, count: usize) -> io::Result<Vec<u8>> {
        self.with_buffer(first, count * self.sector_size, |buffer, offset| {
            match self.file.read_exact_at(buffer, offset) {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    Err(io::Error::other("it is too small"))
                }
                read => read.map(|()| buffer.to_vec()),
            }
        })
    }

    fn write(&mut self, first: usize, bytes: &[u8]) -> io::Result<()> {
        // The path may lead to another device now.
        let same_device = format!("/proc/self/fd/{}", self.file.as_raw_fd());
        let file = open_direct(&same_device, OFlags::WRONLY | OFlags::SYNC)?;
        self.with_buffer(first, bytes.len(), |buffer, offset| {
            buffer.copy_from_slice(bytes);
            file.write_all_at(buffer, offset)
        })
    }
}

fn open_direct(path: &str, flags: OFlags) -> io::Result<File> {
    Ok(rustix::fs::open(path, flags | OFlags::DIRECT | OFlags::CLOEXEC, Mode::empty())?.into())
}
