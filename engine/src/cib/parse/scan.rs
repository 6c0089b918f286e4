//! The XML parser: reads tags and names. [`value`] reads attribute values, [`skip`] everything
//! else.
//!
//! It reads the bytes in one pass directly into the tables of the [`Document`], without tokens or
//! events in between. It rejects whatever libxml2 rejects, because Pacemaker accepts only texts
//! without any complaint. It also rejects document type declarations, so only the five predefined
//! entities exist.

mod skip;
mod value;

use std::ops::Range;
use std::sync::Arc;

use super::chars::{self, NAME, NAME_START, SPACE};
use super::error::Fault;
use super::names::{self, Names};
use super::{
    Attribute, Document, Element, ErrorKind, Limits, MAX_BYTES, NONE, Name, ParseError, Position,
    Source,
};

/// Bytes by which the tables of elements and attributes may be larger than the text that they
/// describe. In a real CIB they are smaller; for `<a/>` they are nine times as large.
const TABLES_ALLOWED: usize = 64 << 20;

const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

pub(super) fn parse(mut bytes: Vec<u8>, limits: &Limits) -> Result<Document, ParseError> {
    let limit = limits.bytes.min(MAX_BYTES);
    if bytes.len() > limit {
        return Err(ParseError {
            position: Position { line: 1, column: 1 },
            kind: ErrorKind::TooLarge { limit },
        });
    }
    let mark = if bytes.starts_with(BYTE_ORDER_MARK) { BYTE_ORDER_MARK.len() } else { 0 };
    bytes.drain(..mark);
    let text = String::from_utf8(bytes).map_err(|error| {
        let offset = error.utf8_error().valid_up_to();
        let valid = String::from_utf8_lossy(&error.as_bytes()[..offset]).into_owned();
        ParseError {
            position: Source::new(valid).position(offset),
            kind: ErrorKind::NotUtf8 { offset: mark + offset },
        }
    })?;
    let mut scanner = Scanner::new(&text, limits);
    match scanner.document() {
        Ok(()) => {
            let mut document = scanner.finish();
            document.source = Arc::new(Source::new(text));
            Ok(document)
        }
        Err(fault) => {
            Err(ParseError { position: Source::new(text).position(fault.at), kind: fault.kind })
        }
    }
}

type Scan<T> = Result<T, Fault>;

struct Scanner<'t> {
    text: &'t str,
    bytes: &'t [u8],
    limits: &'t Limits,
    at: usize,
    /// The element whose content is being read, and the nesting depth.
    open: u32,
    depth: usize,
    /// Decoded values, which become [`Document::edits`].
    decoded: String,
    names: Names,
    elements: Vec<Element>,
    attributes: Vec<Attribute>,
    /// By name: one more than the last element that had this attribute.
    last_with: Vec<u32>,
    /// By name: the last element with this name.
    last_called: Vec<u32>,
    /// By element name: the name of the element that last followed one with this name.
    next_name: Vec<Name>,
}

impl<'t> Scanner<'t> {
    fn new(text: &'t str, limits: &'t Limits) -> Self {
        Self {
            text,
            bytes: text.as_bytes(),
            limits,
            at: 0,
            open: NONE,
            depth: 0,
            decoded: String::new(),
            names: Names::default(),
            // A CIB has about one element per 150 bytes, and one attribute per 26. Memory that is
            // reserved but not used costs nothing.
            elements: Vec::with_capacity(text.len() / 150 + 1),
            attributes: Vec::with_capacity(text.len() / 20 + 1),
            last_with: Vec::new(),
            last_called: Vec::new(),
            next_name: Vec::new(),
        }
    }

    /// The document without its source text.
    fn finish(self) -> Document {
        Document {
            source: Arc::default(),
            edits: self.decoded,
            stale_edits: 0,
            stale_attributes: 0,
            stale_elements: 0,
            names: self.names,
            elements: self.elements,
            attributes: self.attributes,
            revisions: super::Revisions::default(),
        }
    }

    fn document(&mut self) -> Scan<()> {
        if self.starts_with(b"<?xml") && self.byte(5).is_none_or(|b| chars::is(b, SPACE)) {
            self.declaration()?;
        }
        loop {
            self.text_until_markup()?;
            match (self.byte(0), self.byte(1)) {
                (None, _) => break,
                (_, Some(b'/')) => self.end_tag()?,
                (_, Some(b'!')) => self.comment_or_cdata()?,
                (_, Some(b'?')) => self.instruction()?,
                _ => self.start_tag()?,
            }
        }
        if self.open != NONE {
            let element = self.open_name().to_owned();
            let opened = self.line_of(self.open);
            return self.fault(ErrorKind::Unclosed { element, opened });
        }
        if self.elements.is_empty() {
            return self.fault(ErrorKind::Empty);
        }
        Ok(())
    }

    // ---- Tags

    fn start_tag(&mut self) -> Scan<()> {
        if self.open == NONE && !self.elements.is_empty() {
            return self.fault(ErrorKind::SecondRoot);
        }
        let limit = self.limits.depth;
        if self.depth >= limit {
            return self.fault(ErrorKind::TooDeep { limit });
        }
        let tables = size_of_val(&self.elements[..]) + size_of_val(&self.attributes[..]);
        if tables > self.at + TABLES_ALLOWED {
            return self.fault(ErrorKind::TooDense { elements: self.elements.len() });
        }
        let offset = self.at as u32;
        self.at += 1;
        let (name, prefixed) = self.element_name()?;
        let number = self.elements.len() as u32;
        let mut element = Element::new(name, self.open, offset);
        element.first_attribute = self.attributes.len() as u32;
        element.previous = self.link_to_parent(number);
        self.elements.push(element);
        let prefixed_attributes = self.attributes(number)?;
        let first = self.elements[number as usize].first_attribute;
        self.elements[number as usize].attributes = self.attributes.len() as u32 - first;
        if prefixed || prefixed_attributes {
            self.check_prefixes(number)?;
        } else {
            put(&mut self.last_called, name, number, NONE);
        }
        match self.byte(0) {
            Some(b'>') => {
                self.open = number;
                self.depth += 1;
            }
            Some(b'/') => {
                self.at += 1;
                if self.byte(0) != Some(b'>') {
                    return self.expected(ErrorKind::TagEndExpected);
                }
            }
            _ => return self.expected(ErrorKind::TagEndExpected),
        }
        self.at += 1;
        Ok(())
    }

    /// Makes `child` the last child of the open element. Returns the previous last child.
    fn link_to_parent(&mut self, child: u32) -> u32 {
        let Some(parent) = self.elements.get_mut(self.open as usize) else {
            return NONE;
        };
        let previous = std::mem::replace(&mut parent.last_child, child);
        match self.elements.get_mut(previous as usize) {
            Some(previous) => previous.next = child,
            None => self.elements[self.open as usize].first_child = child,
        }
        previous
    }

    /// Reads the attributes of `element` up to `>` or `/`. Returns whether any name has a prefix.
    fn attributes(&mut self, element: u32) -> Scan<bool> {
        let mut prefixed = false;
        // Elements with the same name usually have the same attributes in the same order.
        let mut expected = self.attributes_of_last(self.elements[element as usize].name);
        loop {
            let before = self.at;
            self.spaces();
            match self.byte(0) {
                Some(b'>' | b'/') => return Ok(prefixed),
                None => return self.fault(ErrorKind::UnexpectedEnd { inside: "a tag" }),
                Some(_) if self.at == before => return self.fault(ErrorKind::SpaceExpected),
                Some(_) => {}
            }
            let start = self.at;
            let like = expected.next().map(|place| self.attributes[place].name);
            let (name, has_prefix) = self.name(like)?;
            prefixed |= has_prefix;
            self.check_new(element, name, start)?;
            self.spaces();
            if self.byte(0) != Some(b'=') {
                let attribute = self.names.text(name).to_owned();
                return self.expected(ErrorKind::EqualsExpected { attribute });
            }
            self.at += 1;
            self.spaces();
            let value = self.value(name)?;
            self.attributes.push(value);
        }
    }

    fn check_new(&mut self, element: u32, name: Name, at: usize) -> Scan<()> {
        let limit = self.limits.attributes;
        let first = self.elements[element as usize].first_attribute as usize;
        if self.attributes.len() - first >= limit {
            let element = self.names.text(self.elements[element as usize].name).to_owned();
            return Err(Fault { at, kind: ErrorKind::TooManyAttributes { element, limit } });
        }
        if self.last_with.len() <= name.0 as usize {
            self.last_with.resize(self.names.len(), 0);
        }
        let last = std::mem::replace(&mut self.last_with[name.0 as usize], element + 1);
        if last == element + 1 {
            let attribute = self.names.text(name).to_owned();
            return Err(Fault { at, kind: ErrorKind::DuplicateAttribute { attribute } });
        }
        Ok(())
    }

    fn end_tag(&mut self) -> Scan<()> {
        let start = self.at;
        self.at += 2;
        // Compares with the name of the open element first, which is almost always correct.
        let expected = if self.open == NONE { "" } else { self.open_name() };
        let len = expected.len();
        let matches = self.open != NONE
            && self.starts_with(expected.as_bytes())
            && self.byte(len).is_none_or(|b| b == b'>' || chars::is(b, SPACE));
        if !matches {
            let found = self.name_text()?.to_owned();
            return Err(Fault { at: start, kind: self.wrong_end(found) });
        }
        self.at += len;
        self.spaces();
        if self.byte(0) != Some(b'>') {
            return self.expected(ErrorKind::TagEndExpected);
        }
        self.at += 1;
        self.open = self.elements[self.open as usize].parent;
        self.depth -= 1;
        Ok(())
    }

    fn wrong_end(&self, found: String) -> ErrorKind {
        if self.open == NONE {
            return ErrorKind::UnmatchedEnd { found };
        }
        let element = self.open_name().to_owned();
        ErrorKind::MismatchedEnd { found, element, opened: self.line_of(self.open) }
    }

    fn open_name(&self) -> &str {
        self.names.text(self.elements[self.open as usize].name)
    }

    /// The line of an element. It counts newlines, so this is only for error messages.
    fn line_of(&self, element: u32) -> u32 {
        let offset = self.elements[element as usize].offset as usize;
        self.bytes[..offset].iter().filter(|&&byte| byte == b'\n').count() as u32 + 1
    }

    // ---- Names

    /// Reads the name of an element. Returns it, and whether it has a namespace prefix. The first
    /// guess is the name that last followed an element like the previous one.
    fn element_name(&mut self) -> Scan<(Name, bool)> {
        let before = self.elements.last().map_or(names::CIB, |e| e.name);
        let expected = self.next_name.get(before.index()).copied();
        let (name, prefixed) = self.name(expected)?;
        if !prefixed {
            put(&mut self.next_name, before, name, names::CIB);
        }
        Ok((name, prefixed))
    }

    /// The attributes of the last element with this name, unless any of its names has a prefix.
    fn attributes_of_last(&self, name: Name) -> Range<usize> {
        let last = self.last_called.get(name.index());
        let last = last.and_then(|&last| self.elements.get(last as usize));
        last.map_or(0..0, |last| {
            let first = last.first_attribute as usize;
            first..first + last.attributes as usize
        })
    }

    /// Reads a name. Returns it, and whether it has a namespace prefix. `expected` is the first
    /// guess.
    fn name(&mut self, expected: Option<Name>) -> Scan<(Name, bool)> {
        if let Some(expected) = expected {
            let text = self.names.text(expected);
            let len = text.len();
            if self.starts_with(text.as_bytes())
                && matches!(self.byte(len), Some(b'=' | b' ' | b'>' | b'/'))
            {
                self.at += len;
                return Ok((expected, false));
            }
        }
        self.read_name()
    }

    fn read_name(&mut self) -> Scan<(Name, bool)> {
        let start = self.at;
        let text = self.name_text()?;
        let Some((prefix, local)) = text.split_once(':') else {
            return Ok((self.names.intern(text), false));
        };
        if prefix.is_empty() || !local.starts_with(chars::is_name_start) || local.contains(':') {
            return Err(Fault { at: start, kind: ErrorKind::NameExpected });
        }
        Ok((self.names.intern(text), true))
    }

    fn name_text(&mut self) -> Scan<&'t str> {
        let start = self.at;
        while let Some(byte) = self.byte(0) {
            let class = if self.at == start { NAME_START } else { NAME };
            if chars::is(byte, class) {
                self.at += 1;
            } else if byte < 0x80 {
                break;
            } else {
                let c = self.character();
                let fits =
                    if self.at == start { chars::is_name_start(c) } else { chars::is_name(c) };
                if !fits {
                    break;
                }
                self.at += c.len_utf8();
            }
        }
        if self.at == start {
            return self.expected(ErrorKind::NameExpected);
        }
        let limit = self.limits.name_bytes;
        if self.at - start > limit {
            return Err(Fault { at: start, kind: ErrorKind::NameTooLong { limit } });
        }
        Ok(&self.text[start..self.at])
    }

    /// Checks that all prefixes of an element and its attributes are declared.
    fn check_prefixes(&self, element: u32) -> Scan<()> {
        let number = element as usize;
        let first = self.elements[number].first_attribute as usize;
        let used = std::iter::once(self.elements[number].name)
            .chain(self.attributes[first..].iter().map(|a| a.name));
        for name in used {
            let Some((prefix, _)) = self.names.text(name).split_once(':') else {
                continue;
            };
            if matches!(prefix, "xml" | "xmlns") {
                continue;
            }
            let declaration = self.names.find(&format!("xmlns:{prefix}"));
            if !declaration.is_some_and(|declaration| self.is_declared(element, declaration)) {
                let at = self.elements[number].offset as usize;
                let prefix = prefix.to_owned();
                return Err(Fault { at, kind: ErrorKind::UnboundPrefix { prefix } });
            }
        }
        Ok(())
    }

    fn is_declared(&self, element: u32, declaration: Name) -> bool {
        let ancestors = std::iter::successors(Some(element), |&e| {
            Some(self.elements[e as usize].parent).filter(|&parent| parent != NONE)
        });
        ancestors.into_iter().any(|e| {
            let e = &self.elements[e as usize];
            let first = e.first_attribute as usize;
            let attributes = &self.attributes[first..first + e.attributes as usize];
            attributes.iter().any(|a| a.name == declaration)
        })
    }

    // ---- Bytes and characters

    /// The byte `ahead` of the current position.
    fn byte(&self, ahead: usize) -> Option<u8> {
        self.bytes.get(self.at + ahead).copied()
    }

    fn starts_with(&self, start: &[u8]) -> bool {
        self.bytes[self.at..].starts_with(start)
    }

    fn spaces(&mut self) {
        self.pass(SPACE);
    }

    /// Skips bytes of a class.
    fn pass(&mut self, class: u8) {
        let rest = &self.bytes[self.at..];
        let len = rest.iter().position(|&byte| !chars::is(byte, class));
        self.at += len.unwrap_or(rest.len());
    }

    /// The current character. Must not be called at the end of the text. The position is always a
    /// character boundary, because only whole characters are skipped.
    fn character(&self) -> char {
        self.text[self.at..].chars().next().unwrap_or(char::REPLACEMENT_CHARACTER)
    }

    fn check_character(&self) -> Scan<char> {
        match self.character() {
            c if chars::is_xml(c) => Ok(c),
            c => self.fault(ErrorKind::IllegalCharacter { code: u32::from(c) }),
        }
    }

    fn fault<T>(&self, kind: ErrorKind) -> Scan<T> {
        Err(Fault { at: self.at, kind })
    }

    /// An error because something else was expected, or because the text ends here.
    fn expected<T>(&self, kind: ErrorKind) -> Scan<T> {
        match self.byte(0) {
            Some(_) => self.fault(kind),
            None => self.fault(ErrorKind::UnexpectedEnd { inside: "markup" }),
        }
    }
}

/// Sets the value for a name. Names without a value get `missing`.
fn put<T: Copy>(table: &mut Vec<T>, name: Name, value: T, missing: T) {
    if table.len() <= name.index() {
        table.resize(name.index() + 1, missing);
    }
    table[name.index()] = value;
}

/// Whether a text is a valid element or attribute name.
pub(crate) fn is_xml_name(text: &str) -> bool {
    // For non-ASCII characters, single bytes are not enough.
    let ascii = text.bytes().take_while(|&byte| chars::is(byte, NAME));
    let rest = &text[ascii.count()..];
    text.starts_with(chars::is_name_start) && rest.chars().all(chars::is_name)
}
