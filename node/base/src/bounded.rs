//! Reads files up to a limit. A path that a user gives may lead to a disk, or to a device without an end.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use crate::encoding;

/// The limit for files of settings and for keys, in MiB.
pub const SETTINGS_MIB: u64 = 1;

/// Reads a file of at most `limit_mib`.
pub fn bytes(path: &Path, limit_mib: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take((limit_mib << 20) + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit_mib << 20 {
        let text = format!("it is larger than {limit_mib} MiB, the limit for such a file");
        return Err(io::Error::new(ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}

/// Reads a file of settings.
pub fn text(path: &Path) -> io::Result<String> {
    Ok(encoding::text(&bytes(path, SETTINGS_MIB)?)?.into_owned())
}
