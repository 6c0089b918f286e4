//! Converts files to XML in UTF-8.
//!
//! Files may be compressed, saved by Windows in UTF-16, or written in a declared code page. The
//! conversion keeps lines and columns, so that the parser's messages name the right place.

use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use lockstep_model::metadata::blank_doctype;

/// Number of bytes that are searched for a document type.
const PROLOG: usize = 4096;

/// Upper bound on the memory for unpacking xz. `xz -9` needs half of it.
const XZ_MEMORY_KIB: u32 = 130 << 10;

/// Converts a file's bytes to XML in UTF-8. `limit` is for what a compressed file unpacks to.
///
/// # Errors
/// If the file is compressed and damaged or too large, or is a tool's output for people instead of XML.
pub(super) fn plain(bytes: Vec<u8>, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = decompressed(bytes, limit)?;
    if let Some(text) = decoded(&bytes) {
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

fn decompressed(bytes: Vec<u8>, limit: u64) -> io::Result<Vec<u8>> {
    let packed = bytes.as_slice();
    // Pacemaker compresses its scheduler's inputs with bzip2; backups often use the other formats.
    let unpacked: Box<dyn Read> = if packed.starts_with(b"BZh") {
        Box::new(bzip2::read::MultiBzDecoder::new(packed))
    } else if packed.starts_with(&[0x1F, 0x8B]) {
        Box::new(flate2::read::MultiGzDecoder::new(packed))
    } else if packed.starts_with(b"\xFD7zXZ\0") {
        Box::new(lzma_rust2::XzReader::new_mem_limit(packed, true, XZ_MEMORY_KIB))
    } else {
        return Ok(bytes);
    };
    read_stream(unpacked, limit).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => error,
        ErrorKind::UnexpectedEof => {
            io::Error::new(error.kind(), "the compressed file is cut off: copy it again")
        }
        kind => io::Error::new(kind, format!("the compressed file cannot be unpacked: {error}")),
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

/// Decodes the text if it declares another encoding than UTF-8.
fn decoded(bytes: &[u8]) -> Option<String> {
    let encoding = match bytes {
        [0xFF, 0xFE, ..] | [b'<', 0, ..] => UTF_16LE,
        [0xFE, 0xFF, ..] | [0, b'<', ..] => UTF_16BE,
        _ => declared(bytes)?,
    };
    let (text, _, damaged) = encoding.decode(bytes);
    if encoding == UTF_8 || damaged {
        return None;
    }
    Some(without_declaration(text))
}

/// The encoding that an XML declaration names.
fn declared(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = bytes.get(..bytes.len().min(200))?;
    let head = head.strip_prefix(b"<?xml")?;
    let end = head.windows(2).position(|two| two == b"?>")?;
    let head = std::str::from_utf8(&head[..end]).ok()?;
    let (_, value) = head.split_once("encoding")?;
    let value = value.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next()?;
    Encoding::for_label(value[1..].split(quote).next()?.as_bytes())
}

/// Overwrites the XML declaration with blanks, because its encoding no longer applies. Blanks keep
/// everything after it in its column.
fn without_declaration(text: Cow<'_, str>) -> String {
    let mut text = text.into_owned();
    let end = text.find("?>").map(|at| at + 2);
    if let Some(end) = end.filter(|_| text.starts_with("<?xml")) {
        let blank: String = text[..end].chars().map(blank).collect();
        text.replace_range(..end, &blank);
    }
    text
}

fn blank(c: char) -> char {
    if c == '\n' { c } else { ' ' }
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

    const XML: &str = "<?xml version=\"1.0\" encoding=\"ENC\"?>\n<cib name=\"Zürich\"/>\n";
    const BARE: &str = "<cib name=\"Zürich\"/>";

    const BARE_AS_XZ: &str = "fd377a585a000004e6d6b4460200210116000000742fe5a30100143c636962206e616d653d225ac3\
        bc72696368222f3e000000009e317538ae9cab5a00012d152f0b716d1fb6f37d010000000004595a";

    fn read(bytes: &[u8]) -> String {
        let plain = plain(bytes.to_vec(), 1 << 20).expect("it can be read");
        String::from_utf8(plain).expect("it is UTF-8")
    }

    #[test]
    fn a_file_is_read_in_the_encoding_that_it_declares() {
        for name in ["ISO-8859-1", "windows-1252"] {
            let text = XML.replace("ENC", name);
            let latin: Vec<u8> = text.chars().map(|c| c as u8).collect();
            let plain = read(&latin);
            assert_eq!(plain.trim(), BARE, "{name}");
            assert_eq!(plain.find('\n'), text.find('\n'), "lines and columns stay");
        }
        let utf8 = XML.replace("ENC", "utf-8");
        assert_eq!(read(utf8.as_bytes()), utf8);
    }

    #[test]
    fn what_windows_saves_as_unicode_is_read() {
        let text = XML.replace("ENC", "UTF-16");
        let units = || text.encode_utf16();
        let little: Vec<u8> = units().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = units().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            [&[0xFF, 0xFE], little.as_slice()].concat(),
            [&[0xFE, 0xFF], big.as_slice()].concat(),
            little,
        ] {
            assert_eq!(read(&bytes).trim(), BARE);
        }
    }

    #[test]
    fn compressed_files_are_read_unless_they_are_too_large_or_cut_off() {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(BARE.as_bytes()).expect("it is in memory");
        let gzip = gzip.finish().expect("it is in memory");
        let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        bzip2.write_all(BARE.as_bytes()).expect("it is in memory");
        let bzip2 = bzip2.finish().expect("it is in memory");
        let xz = hex::decode(BARE_AS_XZ).expect("it is hexadecimal");
        for bytes in [gzip, bzip2, xz] {
            assert_eq!(read(&bytes), BARE);
            assert_eq!(read(&bytes.repeat(2)), BARE.repeat(2), "streams can be joined");
            let error = plain(bytes.clone(), 4).expect_err("it is too large");
            assert!(error.to_string().contains("the limit for compressed files"), "{error}");
            let error = plain(bytes[..bytes.len() / 2].to_vec(), 1 << 20).expect_err("it is half");
            assert!(error.to_string().contains("is cut off"), "{error}");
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
            let error = plain(text.into(), 1 << 20).expect_err("it is not XML");
            assert!(error.to_string().contains(command), "{error}");
        }
    }
}
