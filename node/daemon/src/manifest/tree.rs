//! Reads TOML and JSON into one tree, with the position of each key and value.

use std::collections::BTreeSet;
use std::ops::Range;

use jsonc_parser::common::Ranged as _;
use jsonc_parser::{CollectOptions, ParseOptions, ast};
use lockstep_base::encoding;
use lockstep_base::text::is_in_xml;
use lockstep_engine::parse::Position;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Mistake, did_you_mean};

pub(super) const START: Position = Position { line: 1, column: 1 };

/// Upper bound on a file. Its CIB is longer still, and no controller would take that.
const MAX_MIB: usize = 16;

/// A key with its value. The elements of a list have the list's key.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) key: String,
    pub(super) value: Value,
    pub(super) key_place: Position,
    pub(super) place: Position,
    /// Where a text begins, if the file has it without escapes.
    pub(super) verbatim: Option<Position>,
}

#[derive(Clone, Debug)]
pub(super) enum Value {
    /// Numbers, dates and booleans are texts, too, as they were typed: `1.10` is not `1.1`.
    Text(String),
    List(Vec<Item>),
    /// In the order of the file.
    Table(Vec<Item>),
}

impl Item {
    /// An item that is not from a file.
    pub(super) fn new(key: &str, value: Value) -> Self {
        Self { key: key.to_owned(), value, key_place: START, place: START, verbatim: None }
    }

    pub(super) fn text(&self) -> Result<&str, Mistake> {
        match &self.value {
            Value::Text(text) => Ok(text),
            _ => Err(self.must_be("a text or a number")),
        }
    }

    pub(super) fn flag(&self) -> Result<bool, Mistake> {
        let parsed = self.text().ok().and_then(|text| text.parse().ok());
        parsed.ok_or_else(|| self.must_be("true or false"))
    }

    pub(super) fn list(&self) -> Result<&[Self], Mistake> {
        match &self.value {
            Value::List(items) => Ok(items),
            _ => Err(self.must_be("a list, such as [\"a\", \"b\"]")),
        }
    }

    pub(super) fn table(&self) -> Result<&[Self], Mistake> {
        match &self.value {
            Value::Table(items) => Ok(items),
            _ => Err(self.must_be("a table of names and values")),
        }
    }

    /// The same, if it has no other keys than these.
    pub(super) fn table_of(&self, known: &[&str]) -> Result<&[Self], Mistake> {
        let items = self.table()?;
        let Some(unknown) = items.iter().find(|item| !known.contains(&item.key.as_str())) else {
            return Ok(items);
        };
        let instead = did_you_mean(&unknown.key, known.iter().copied())
            .unwrap_or_else(|| format!("; it can have {}", known.join(", ")));
        let text = format!("{} has no key '{}'{instead}", self.key, unknown.key);
        Err(Mistake::new(unknown.key_place, text))
    }

    /// An item of a table.
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        let Value::Table(items) = &self.value else { return None };
        items.iter().find(|item| item.key == key)
    }

    fn must_be(&self, what: &str) -> Mistake {
        Mistake::new(self.place, format!("{} must be {what}", self.key))
    }
}

/// Reads a file. JSON begins with a brace, or with a comment.
pub(super) fn parse(bytes: &[u8]) -> Result<Item, Mistake> {
    let text = decode(bytes)?;
    let file = File::new(&text);
    let value = match text.trim_start().chars().next() {
        Some('{' | '/') => file.json()?,
        Some('<') if conflict(&text).is_none() => {
            let text = "this is XML: `lockstep config replace` applies it, and \
                        `lockstep config export --format toml FILE` converts it";
            return Err(Mistake::new(START, text));
        }
        _ => file.toml()?,
    };
    Ok(Item::new("the file", value))
}

/// The offset of a mark that git has left in a file.
fn conflict(text: &str) -> Option<usize> {
    let mut marks = text.match_indices("<<<<<<< ").map(|(at, _)| at);
    marks.find(|at| *at == 0 || text[..*at].ends_with('\n'))
}

/// The text of a file, with the line ends of Unix.
fn decode(bytes: &[u8]) -> Result<String, Mistake> {
    if bytes.len() > MAX_MIB << 20 {
        return Err(Mistake::new(START, format!("the file is larger than {MAX_MIB} MiB")));
    }
    let text =
        encoding::text(bytes).map_err(|it| Mistake::new(it.position, it.cause.to_string()))?;
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// A text with an index for positions. JSON from programs is one long line, so columns need the index, too.
struct File<'t> {
    text: &'t str,
    line_starts: Vec<usize>,
    /// The offsets of the bytes that continue a character.
    continuations: Vec<usize>,
}

impl<'t> File<'t> {
    fn new(text: &'t str) -> Self {
        let line_starts = [0].into_iter().chain(text.match_indices('\n').map(|(at, _)| at + 1));
        let continuations = (0..text.len()).filter(|at| !text.is_char_boundary(*at));
        Self { text, line_starts: line_starts.collect(), continuations: continuations.collect() }
    }

    fn position(&self, offset: usize) -> Position {
        let characters = |end| end - self.continuations.partition_point(|at| *at < end);
        let line = self.line_starts.partition_point(|start| *start <= offset);
        let column = characters(offset) - characters(self.line_starts[line - 1]) + 1;
        Position { line: line as u32, column: column as u32 }
    }

    fn mistake(&self, offset: usize, text: impl Into<String>) -> Mistake {
        Mistake::new(self.position(offset), text)
    }

    fn item(&self, (key, key_at): (&str, usize), at: usize, value: Value) -> Result<Item, Mistake> {
        if key.is_empty() || key.contains(char::is_control) || !key.chars().all(is_in_xml) {
            return Err(
                self.mistake(key_at, "a key must not be empty, or contain control characters")
            );
        }
        let mut verbatim = None;
        if let Value::Text(text) = &value {
            if !text.chars().all(is_in_xml) {
                return Err(self.mistake(at, format!("{key} contains a control character")));
            }
            // After one quote, three, or three and a line break.
            let mut starts = [1, 3, 4].into_iter().map(|quotes| at + quotes);
            let has_it =
                |start: &usize| self.text.get(*start..).is_some_and(|rest| rest.starts_with(text));
            verbatim = starts.find(has_it).map(|start| self.position(start));
        }
        let (key_place, place) = (self.position(key_at), self.position(at));
        Ok(Item { key: key.to_owned(), value, key_place, place, verbatim })
    }

    fn as_typed(&self, span: Range<usize>) -> Value {
        Value::Text(self.text.get(span).unwrap_or_default().to_owned())
    }

    fn toml(&self) -> Result<Value, Mistake> {
        let table = DeTable::parse(self.text).map_err(|error| {
            let at = error.span().map_or(0, |span| span.start);
            self.syntax_error(at, error.message())
        })?;
        self.toml_table(table.get_ref())
    }

    /// The parser's message, unless the file has a well-known mistake.
    fn syntax_error(&self, offset: usize, message: &str) -> Mistake {
        if let Some(at) = conflict(self.text) {
            return self.mistake(at, "this is a conflict of a merge: resolve it");
        }
        let start = self.line_starts[self.position(offset).line as usize - 1];
        let line = self.text[start..].lines().next().unwrap_or_default();
        if let Some(at) = line.find('\u{a0}') {
            return self.mistake(start + at, "this is a no-break space: write a plain one");
        }
        let is_yaml = line == "---" || line.contains(':') && !line.contains(['=', '"', '[', '{']);
        let text = if self.is_in_bare_value(offset) {
            "a text needs quotes"
        } else if is_yaml {
            "this looks like YAML: write TOML or JSON"
        } else {
            message
        };
        self.mistake(offset, text)
    }

    /// Whether an offset is in a value without quotes. The parser takes `freeze` for a misspelt `false`.
    fn is_in_bare_value(&self, offset: usize) -> bool {
        let is_bare = |c: char| c.is_alphanumeric() || "./:_-".contains(c);
        self.text.split_at_checked(offset).is_some_and(|(before, after)| {
            let start = before.trim_end_matches(is_bare);
            let is_word = start.len() < before.len() || after.starts_with(is_bare);
            is_word && start.trim_end_matches(' ').ends_with('=')
        })
    }

    fn toml_table(&self, table: &DeTable<'_>) -> Result<Value, Mistake> {
        let items = table
            .iter()
            .map(|(key, value)| self.toml_item((key.get_ref(), key.span().start), value));
        let mut items = items.collect::<Result<Vec<_>, _>>()?;
        items.sort_by_key(|item| item.key_place);
        Ok(Value::Table(items))
    }

    fn toml_item(&self, key: (&str, usize), value: &Spanned<DeValue<'_>>) -> Result<Item, Mistake> {
        let converted = match value.get_ref() {
            DeValue::String(text) => Value::Text(text.to_string()),
            // Without the underscores of `1_000`.
            DeValue::Integer(number) if number.radix() == 10 => {
                Value::Text(number.as_str().to_owned())
            }
            DeValue::Array(all) => Value::List(
                all.iter().map(|one| self.toml_item(key, one)).collect::<Result<_, _>>()?,
            ),
            DeValue::Table(table) => self.toml_table(table)?,
            _ => self.as_typed(value.span()),
        };
        self.item(key, value.span().start, converted)
    }

    fn json(&self) -> Result<Value, Mistake> {
        let options = ParseOptions { allow_missing_commas: false, ..ParseOptions::default() };
        let parsed = jsonc_parser::parse_to_ast(self.text, &CollectOptions::default(), &options)
            .map_err(|error| self.syntax_error(error.range().start, &error.kind().to_string()))?;
        match &parsed.value {
            Some(ast::Value::Object(object)) => self.json_object(object),
            _ => Err(Mistake::new(START, "the file must be one JSON object")),
        }
    }

    fn json_object(&self, object: &ast::Object<'_>) -> Result<Value, Mistake> {
        let mut keys = BTreeSet::new();
        let items = object.properties.iter().map(|property| {
            let (key, at) = (property.name.as_str(), property.name.start());
            if !keys.insert(key) {
                return Err(self.mistake(at, format!("the key '{key}' occurs twice")));
            }
            self.json_item((key, at), &property.value)
        });
        Ok(Value::Table(items.collect::<Result<_, _>>()?))
    }

    fn json_item(&self, key: (&str, usize), value: &ast::Value<'_>) -> Result<Item, Mistake> {
        let converted = match value {
            ast::Value::StringLit(text) => Value::Text(text.value.to_string()),
            ast::Value::Array(all) => {
                let items = all.elements.iter().map(|one| self.json_item(key, one));
                Value::List(items.collect::<Result<_, _>>()?)
            }
            ast::Value::Object(object) => self.json_object(object)?,
            ast::Value::NullKeyword(_) => {
                return Err(self.mistake(value.start(), format!("{} is null: leave it out", key.0)));
            }
            _ => self.as_typed(value.start()..value.end()),
        };
        self.item(key, value.start(), converted)
    }
}
