//! Tries whether this machine can read the device of a file system that another node has mounted.

use lockstep_model::sbd::Sectors;
use rustix::io::Errno;

use super::answers::Sight;
use crate::host::block_device::BlockDevice;

/// A device that is missing says nothing bad: a logical volume only appears when its service starts.
pub(super) fn sight(device: &str) -> Sight {
    let path = path_of(device);
    // A reader on a secondary would keep DRBD's peer from being promoted.
    let is_drbd =
        std::fs::canonicalize(&path).is_ok_and(|it| it.to_string_lossy().contains("drbd"));
    let failure = match (!is_drbd).then(|| BlockDevice::open(&path)) {
        Some(Ok(opened)) => opened.read(0, 1).err(),
        Some(Err(error)) => {
            let is_lost = matches!(Errno::from_io_error(&error), Some(Errno::IO | Errno::NXIO));
            is_lost.then_some(error)
        }
        None => None,
    };
    failure.map_or(Sight::Works { mount: None }, |error| Sight::Fails {
        why: format!("its device {device} cannot be read: {error}"),
        mount: None,
    })
}

/// The agent `Filesystem` also takes the forms of `mount`.
fn path_of(device: &str) -> String {
    const FORMS: [(&str, &str); 4] =
        [("UUID=", "uuid"), ("-U", "uuid"), ("LABEL=", "label"), ("-L", "label")];
    let by_name = FORMS.iter().find_map(|(prefix, folder)| {
        Some(format!("/dev/disk/by-{folder}/{}", device.strip_prefix(prefix)?.trim()))
    });
    by_name.unwrap_or_else(|| device.to_owned())
}
