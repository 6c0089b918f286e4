//! Converts files to XML in UTF-8. Lines and columns stay, so that the parser's messages name the right place.

use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};

use bzip2::read::MultiBzDecoder;
use lockstep_base::encoding;
use lockstep_model::metadata::blank_doctype;

/// Number of bytes that are searched for a document type.
const PROLOG: usize = 4096;

/// Converts a file's bytes to XML in UTF-8.
///
/// # Errors
/// If the file is not text, or is a tool's output for people instead of XML.
pub(super) fn plain(mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    // A large CIB is not copied. The parser skips the byte order mark of UTF-8.
    if let Cow::Owned(text) = encoding::xml(&bytes)? {
        bytes = text.into_bytes();
    }
    // Some editors add a document type.
    blank_doctype(&mut bytes, PROLOG);
    match command_for_xml(&bytes) {
        None => Ok(bytes),
        Some(command) => {
            let text = format!(
                "this is not XML but the output of a tool for people; `{command}` prints XML"
            );
            Err(io::Error::new(ErrorKind::InvalidData, text))
        }
    }
}

/// Unpacks bzip2, with which Pacemaker compresses its scheduler's inputs. `limit` is for the result.
pub(super) fn unpacked(bytes: &[u8], limit: u64) -> io::Result<Vec<u8>> {
    read_stream(MultiBzDecoder::new(bytes), limit).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => error,
        ErrorKind::UnexpectedEof => {
            io::Error::new(ErrorKind::InvalidData, "the compressed file is cut off: copy it again")
        }
        _ => {
            let text = format!("the file is named *.bz2, but cannot be unpacked ({error}): rename it, or copy it again");
            io::Error::new(ErrorKind::InvalidData, text)
        }
    })
}

/// Reads input whose size is not known in advance, and fails as soon as it exceeds the limit.
pub(super) fn read_stream(input: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        let text = format!(
            "the text is larger than {} MiB, the limit for compressed files and pipes: if it really is a CIB, \
             save it to a plain file first",
            limit >> 20
        );
        return Err(io::Error::new(ErrorKind::FileTooLarge, text));
    }
    bytes.shrink_to_fit();
    Ok(bytes)
}

/// The command that prints XML for input in the format of crmsh or pcs.
fn command_for_xml(bytes: &[u8]) -> Option<&'static str> {
    let text = std::str::from_utf8(bytes.get(..bytes.len().min(200))?).ok()?;
    let first = text.split_whitespace().next()?;
    match first {
        "node" | "primitive" | "property" | "group" | "clone" | "location" => {
            Some("crm configure show xml")
        }
        // What `pcs config` prints, and the commands of `--output-format=cmd`.
        "pcs" | "Resource:" | "Resources:" => Some("pcs cluster cib"),
        "Cluster" if text.starts_with("Cluster Name:") => Some("pcs cluster cib"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn read(bytes: &[u8]) -> String {
        String::from_utf8(plain(bytes.to_vec()).expect("it can be read")).expect("it is UTF-8")
    }

    #[test]
    fn bzip2_is_unpacked_unless_it_is_too_large_or_damaged() {
        const CIB: &[u8] = b"<cib/>";
        let mut packed = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        packed.write_all(CIB).expect("it is in memory");
        let packed = packed.finish().expect("it is in memory");
        assert_eq!(unpacked(&packed, 1 << 20).unwrap(), CIB);
        assert_eq!(unpacked(&packed.repeat(2), 1 << 20).unwrap(), CIB.repeat(2), "joined streams");
        for (result, wanted) in [
            (unpacked(&packed, 4), "the limit for compressed files"),
            (unpacked(&packed[..packed.len() / 2], 1 << 20), "is cut off"),
            (unpacked(CIB, 1 << 20), "is named *.bz2, but cannot be unpacked"),
            (plain(packed.clone()), "is compressed with bzip2"),
        ] {
            let error = result.expect_err(wanted);
            assert!(error.to_string().contains(wanted), "{error}");
        }
    }

    #[test]
    fn endless_input_ends_at_the_limit() {
        let error = read_stream(io::repeat(0), 1 << 20).expect_err("it is too large");
        assert!(error.to_string().contains("larger than 1 MiB"), "{error}");
    }

    #[test]
    fn a_document_type_says_nothing_and_entities_of_ones_own_are_not_taken() {
        assert_eq!(read(b"<!DOCTYPE cib>\n<cib/>"), "              \n<cib/>");
        let bomb = "<!DOCTYPE cib [<!ENTITY a \"b\">]><cib/>";
        assert_eq!(read(bomb.as_bytes()), bomb);
    }

    #[test]
    fn what_tools_print_for_people_is_told_with_the_command_that_prints_xml() {
        for (text, command) in [
            ("node 1: n1\nprimitive web nginx\n", "crm configure show xml"),
            ("Cluster Name: shop\nCorosync Nodes:\n", "pcs cluster cib"),
            ("pcs -- resource create db ocf:heartbeat:pgsql\n", "pcs cluster cib"),
        ] {
            let error = plain(text.into()).expect_err("it is not XML");
            assert!(error.to_string().contains(command), "{error}");
        }
    }
}
