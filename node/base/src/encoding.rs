//! Decodes the files that users write. A byte order mark names the encoding, or else the declaration of an XML file.
//! All other files are UTF-8.

use std::borrow::Cow;
use std::io;
use std::ops::Range;

use encoding_rs::{Encoding, UTF_8};
use lockstep_engine::parse::Position;

/// The first bytes of compressed files, only to name the cause in an error: with the format and its command.
const COMPRESSIONS: [(&[u8], &str, &str); 4] = [
    (b"\x1F\x8B", "gzip", "gunzip"),
    (b"\xFD7zXZ", "xz", "unxz"),
    (b"\x28\xB5\x2F\xFD", "zstd", "unzstd"),
    (b"BZh", "bzip2", "bunzip2"),
];

/// Upper bound on the bytes of an XML declaration that are searched for the encoding.
const MAX_DECLARATION: usize = 256;

/// Why a file is not text.
#[derive(Debug, thiserror::Error)]
#[error("line {}, column {}: {cause}", position.line, position.column)]
pub struct DecodeError {
    pub position: Position,
    pub cause: Cause,
}

/// The cause of a [`DecodeError`], with its remedy.
#[derive(Debug, thiserror::Error)]
pub enum Cause {
    #[error("this is not {0}: save the file as UTF-8")]
    Malformed(&'static str),
    #[error("the file has zero bytes, as in UTF-16 without a byte order mark: save it as UTF-8")]
    ZeroByte,
    #[error("the file is compressed with {format}: unpack it with `{command}`")]
    Compressed { format: &'static str, command: &'static str },
    #[error(
        "the declared encoding {0:?} is not supported: save the file as UTF-8, and declare that"
    )]
    Unsupported(String),
    #[error(
        "the file declares {0}, but has no byte order mark: save it as UTF-8, and declare that"
    )]
    Unmarked(String),
}

impl From<DecodeError> for io::Error {
    fn from(error: DecodeError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// The text of a file, without its byte order mark.
pub fn text(bytes: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    decode(bytes, UTF_8)
}

/// The text of an XML file. Another encoding than UTF-8 is blanked in its declaration, because it no longer applies.
/// Lines and columns stay.
pub fn xml(bytes: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    // A file with a byte order mark does not begin with its declaration.
    let encoding = declared(bytes).map_or(Ok(UTF_8), |(name, _)| named(name));
    let mut text = decode(bytes, encoding.map_err(|cause| after("", cause))?)?;
    let outdated =
        declared(text.as_bytes()).filter(|(name, _)| !name.eq_ignore_ascii_case("utf-8"));
    if let Some((_, attribute)) = outdated {
        let blanks = text[attribute.clone()].replace(|c| c != '\n', " ");
        text.to_mut().replace_range(attribute, &blanks);
    }
    Ok(text)
}

fn decode<'b>(bytes: &'b [u8], unmarked: &'static Encoding) -> Result<Cow<'b, str>, DecodeError> {
    let (text, encoding, is_malformed) = unmarked.decode(bytes);
    let malformed = is_malformed.then(|| text.find(char::REPLACEMENT_CHARACTER)).flatten();
    let (at, cause) = match (text.find('\0'), malformed) {
        (Some(at), _) => (at, Cause::ZeroByte),
        (None, Some(at)) => (at, Cause::Malformed(encoding.name())),
        (None, None) => return Ok(text),
    };
    Err(match COMPRESSIONS.iter().find(|(start, ..)| bytes.starts_with(start)) {
        Some(&(_, format, command)) => after("", Cause::Compressed { format, command }),
        None => after(&text[..at], cause),
    })
}

/// An error at the end of a text.
fn after(text: &str, cause: Cause) -> DecodeError {
    let number = |count: usize| count.try_into().unwrap_or(u32::MAX);
    let line = number(text.split('\n').count());
    let column = number(text.chars().rev().take_while(|c| *c != '\n').count() + 1);
    DecodeError { position: Position { line, column }, cause }
}

/// The encoding in an XML declaration, and the place of `encoding="NAME"`.
fn declared(bytes: &[u8]) -> Option<(&str, Range<usize>)> {
    let head = bytes[..bytes.len().min(MAX_DECLARATION)].utf8_chunks().next()?.valid();
    let (declaration, _) = head.split_once("?>")?;
    declaration.strip_prefix("<?xml")?.strip_prefix(char::is_whitespace)?;
    let start = declaration.find("encoding")?;
    let value =
        declaration[start + "encoding".len()..].trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    let (name, rest) = value[1..].split_once(quote)?;
    Some((name, start..declaration.len() - rest.len()))
}

/// The encoding of a file whose declaration could be read as ASCII.
fn named(name: &str) -> Result<&'static Encoding, Cause> {
    match Encoding::for_label(name.as_bytes()) {
        // The library follows browsers, which take ASCII for windows-1252. That would turn UTF-8 into other letters.
        Some(_) if name.to_ascii_lowercase().ends_with("ascii") => Ok(UTF_8),
        Some(encoding) if encoding.is_ascii_compatible() => Ok(encoding),
        Some(encoding) if encoding.name().starts_with("UTF-16") => {
            Err(Cause::Unmarked(name.into()))
        }
        _ => Err(Cause::Unsupported(name.into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib name=\"Zürich\"/>";

    fn declaring(encoding: &str) -> String {
        format!("<?xml version=\"1.0\" encoding='{encoding}'?>\n{CIB}")
    }

    fn latin(text: &str) -> Vec<u8> {
        text.chars().map(|c| c as u8).collect()
    }

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    }

    fn refusal(bytes: &[u8]) -> String {
        xml(bytes).expect_err("it cannot be read").to_string()
    }

    /// What `xml` makes of a file that declares this encoding.
    fn blanked(encoding: &str) -> String {
        let blanks = " ".repeat("encoding=''".len() + encoding.len());
        format!("<?xml version=\"1.0\" {blanks}?>\n{CIB}")
    }

    #[test]
    fn xml_is_read_in_the_encoding_that_it_declares() {
        for name in ["ISO-8859-1", "windows-1252", "latin1"] {
            assert_eq!(xml(&latin(&declaring(name))).unwrap(), blanked(name));
        }
        assert_eq!(xml(declaring("US-ASCII").as_bytes()).unwrap(), blanked("US-ASCII"));
    }

    #[test]
    fn utf8_is_not_copied() {
        for file in [CIB.to_owned(), declaring("UTF-8"), String::new()] {
            assert!(matches!(xml(file.as_bytes()), Ok(Cow::Borrowed(text)) if text == file));
        }
    }

    #[test]
    fn a_byte_order_mark_counts_more_than_the_declaration() {
        for name in ["UTF-16", "ISO-8859-1", "unknown"] {
            let file = format!("\u{feff}{}", declaring(name));
            for bytes in
                [utf16(&file, u16::to_le_bytes), utf16(&file, u16::to_be_bytes), file.into()]
            {
                assert_eq!(xml(&bytes).unwrap(), blanked(name));
                assert_eq!(text(&bytes).unwrap(), declaring(name));
            }
        }
    }

    #[test]
    fn an_error_names_the_place_the_cause_and_the_remedy() {
        let half_a_pair = [0xFF, 0xFE, b'<', 0, 0x00, 0xD8];
        for (bytes, wanted) in [
            (latin(CIB), "line 1, column 13: this is not UTF-8: save the file as UTF-8"),
            (latin(&declaring("UTF-8")), "line 2, column 13: this is not UTF-8"),
            (latin(&declaring("ascii")), "line 2, column 13: this is not UTF-8"),
            (half_a_pair.into(), "line 1, column 2: this is not UTF-16LE"),
            (utf16(CIB, u16::to_le_bytes), "UTF-16 without a byte order mark"),
            (utf16("<cib/>", u16::to_be_bytes), "UTF-16 without a byte order mark"),
            (declaring("UTF-16").into(), "declares UTF-16, but has no byte order mark"),
            (declaring("EBCDIC").into(), "encoding \"EBCDIC\" is not supported"),
            (declaring("ISO-2022-KR").into(), "encoding \"ISO-2022-KR\" is not supported"),
            (b"\x1F\x8B\x08\0".into(), "compressed with gzip: unpack it with `gunzip`"),
            (b"\xFD7zXZ\0".into(), "compressed with xz: unpack it with `unxz`"),
        ] {
            let error = refusal(&bytes);
            assert!(error.contains(wanted), "{error}");
        }
    }
}
