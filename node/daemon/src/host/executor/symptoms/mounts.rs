//! Asks the kernel about the file systems of services' data folders.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use lockstep_model::orders::Operation;
use rustix::fs::StatVfs;
use rustix::io::Errno;

const MOUNTS: &str = "/proc/self/mountinfo";

/// The parameters in which agents take the folder with a service's data.
const DATA_FOLDERS: [&str; 4] = ["directory", "pgdata", "datadir", "nfs_shared_infodir"];

/// The file systems that answer without a network. A call that hangs in another one would make its unmount fail.
const LOCAL: [&str; 10] =
    ["btrfs", "ext2", "ext3", "ext4", "f2fs", "jfs", "tmpfs", "vfat", "xfs", "zfs"];

/// The state of a local file system.
pub(super) struct FileSystem {
    pub(super) mount_point: PathBuf,
    /// What is wrong, as a clause.
    pub(super) fault: Option<String>,
    /// `None` if it is not written to.
    pub(super) usage: Option<StatVfs>,
}

/// A line of [`MOUNTS`].
struct Mount<'l> {
    point: PathBuf,
    options: &'l str,
    kind: &'l str,
    /// The options of the superblock.
    shared_options: &'l str,
}

pub(super) fn data_folder(operation: &Operation) -> Option<&Path> {
    let folder = DATA_FOLDERS.iter().find_map(|name| operation.parameter(name))?;
    Some(Path::new(folder)).filter(|path| path.is_absolute())
}

/// The device that a resource mounts at its data folder.
pub(super) fn device_of(operation: &Operation) -> Option<&str> {
    operation.parameter("directory").and(operation.parameter("device"))
}

/// The file systems of those folders that are on local ones. This blocks.
pub(super) fn file_systems(folders: Vec<PathBuf>) -> BTreeMap<PathBuf, FileSystem> {
    let list = std::fs::read(MOUNTS).unwrap_or_default();
    let list = String::from_utf8_lossy(&list);
    let mounts = Vec::from_iter(list.lines().filter_map(Mount::parse));
    // Of two mounts at one point, the later one hides the earlier one.
    let holding = |path: &Path| {
        let around = mounts.iter().filter(|it| path.starts_with(&it.point));
        around.max_by_key(|it| it.point.as_os_str().len()).filter(|it| LOCAL.contains(&it.kind))
    };
    let found = folders.into_iter().filter_map(|folder| {
        let by_name = holding(&folder)?;
        let mount = match folder.canonicalize() {
            Ok(real) => holding(&real)?,
            Err(error) if Errno::from_io_error(&error) == Some(Errno::IO) => by_name,
            // A failed file system may also deny that it has the folder.
            Err(_) => Some(by_name).filter(|it| it.fault().is_some())?,
        };
        Some((folder, mount.state()))
    });
    found.collect()
}

impl<'l> Mount<'l> {
    fn parse(line: &'l str) -> Option<Self> {
        let (own, shared) = line.split_once(" - ")?;
        let (mut own, mut shared) = (own.split(' '), shared.split(' '));
        Some(Self {
            point: own.nth(4)?.replace(r"\040", " ").into(),
            options: own.next()?,
            kind: shared.next()?,
            shared_options: shared.nth(1)?,
        })
    }

    fn is_meant_for_writing(&self) -> bool {
        self.options.split(',').any(|it| it == "rw")
    }

    /// An operator who makes a mount read-only changes its own options, too. After an error, only those of the
    /// superblock change: to `ro`, or on newer kernels to `emergency_ro`.
    fn fault(&self) -> Option<String> {
        let has = |option| self.shared_options.split(',').any(|it| it == option);
        let point = self.point.display();
        if has("shutdown") {
            Some(format!("the kernel has shut {point} down after an error"))
        } else {
            (self.is_meant_for_writing() && (has("ro") || has("emergency_ro")))
                .then(|| format!("{point} has become read-only after an error"))
        }
    }

    fn state(&self) -> FileSystem {
        // XFS shows its shutdown in no option.
        let is_unreadable = || rustix::fs::stat(&self.point).err() == Some(Errno::IO);
        let fault = self.fault().or_else(|| {
            is_unreadable().then(|| format!("{} answers with I/O errors", self.point.display()))
        });
        let usage = rustix::fs::statvfs(&self.point).ok().filter(|_| self.is_meant_for_writing());
        FileSystem { mount_point: self.point.clone(), fault, usage }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mount_that_the_kernel_has_made_read_only_has_a_fault() {
        for (own, shared, has_fault) in [
            ("rw,relatime", "rw,errors=remount-ro", false),
            ("ro,relatime", "ro,errors=remount-ro", false),
            ("ro,relatime", "rw", false),
            ("rw,relatime", "ro,errors=remount-ro", true),
            ("rw,relatime", "rw,emergency_ro", true),
            ("rw,relatime", "rw,shutdown", true),
        ] {
            let line =
                format!(r"36 35 7:0 / /srv/my\040db {own} shared:1 - ext4 /dev/loop0 {shared}");
            let mount = Mount::parse(&line).unwrap();
            assert_eq!(mount.point, Path::new("/srv/my db"));
            assert_eq!(mount.fault().is_some(), has_fault, "{line}");
        }
    }
}
