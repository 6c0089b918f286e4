//! Prints lines, and survives a closed pipe.

use std::fmt::Arguments;
use std::io::{self, Write as _};

/// Prints a line like `println!`. If the reader has closed the pipe (`| head`), the output is
/// dropped, and the command continues to its end: clusters are shut down, and the exit code stays
/// the same.
#[macro_export]
macro_rules! say {
    ($($text:tt)*) => {
        $crate::output::line(format_args!($($text)*))
    };
}

pub(crate) use say;

/// See [`say!`].
///
/// # Panics
/// As `println!`: if the line cannot be written for another reason.
pub fn line(text: Arguments<'_>) {
    match writeln!(io::stdout().lock(), "{text}") {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            panic!("cannot write the output: {error}")
        }
        _ => {}
    }
}
