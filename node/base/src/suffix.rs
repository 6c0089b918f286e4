//! Tells the kind of a file by the suffix of its name.

use std::path::Path;

/// Whether a file's name ends with a dot and `suffix`, in any letter case.
pub fn has_suffix(path: &Path, suffix: &str) -> bool {
    path.extension().is_some_and(|it| it.eq_ignore_ascii_case(suffix))
}
