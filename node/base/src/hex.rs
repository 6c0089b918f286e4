//! Bytes as hexadecimal text.

/// Returns lower-case hexadecimal digits, two for each byte.
pub fn hex(bytes: &[u8]) -> String {
    hex::encode(bytes)
}

/// Parses `N` bytes; `None` if the text is anything else.
pub fn unhex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    Some(bytes)
}
