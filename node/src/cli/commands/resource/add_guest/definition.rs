//! Reads the name and the size of a guest from libvirt's XML.

use std::io::Read;
use std::path::Path;

use lockstep_engine::parse::{Document, ElementId, Limits, ParseError, Position};

/// Upper bound on the bytes of a definition.
const MAX_SIZE: u64 = 1 << 20;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Definition {
    pub name: String,
    pub processors: u64,
    pub memory_mib: u64,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum BadDefinition {
    #[error("cannot read it: {0}")]
    Unreadable(#[from] std::io::Error),
    #[error("{0}")]
    Malformed(#[from] ParseError),
    #[error(
        "it has no valid <{0}>: use the output of `virsh dumpxml --inactive --security-info GUEST`"
    )]
    Lacks(&'static str),
    #[error(
        "the agent only finds <name> on a line of its own: use the output of `virsh dumpxml --inactive --security-info GUEST`"
    )]
    HiddenName,
}

impl Definition {
    pub(super) fn read(path: &Path) -> Result<Self, BadDefinition> {
        let mut text = String::new();
        std::fs::File::open(path)?.take(MAX_SIZE).read_to_string(&mut text)?;
        Self::parse(&text)
    }

    fn parse(text: &str) -> Result<Self, BadDefinition> {
        use BadDefinition::Lacks;
        let xml = Document::parse(text.as_bytes(), &Limits::default())?;
        if xml.name(xml.root()) != "domain" {
            return Err(Lacks("domain"));
        }
        let child = |name| xml.child(xml.root(), name);
        let content = |element: ElementId| content_at(text, xml.position(element)?);
        let name = child("name").and_then(content).ok_or(Lacks("name"))?;
        let alone = format!("<name>{name}</name>");
        if !text.lines().any(|line| line.trim() == alone) {
            return Err(BadDefinition::HiddenName);
        }
        let processors = match child("vcpu") {
            Some(vcpu) => {
                xml.attr(vcpu, "current").or(content(vcpu)).and_then(|it| it.parse().ok())
            }
            None => Some(1),
        };
        let bytes = child("memory").and_then(|memory| {
            let unit = bytes_of(xml.attr(memory, "unit").unwrap_or("KiB"))?;
            content(memory)?.parse::<u64>().ok()?.checked_mul(unit)
        });
        Ok(Self {
            name: name.to_owned(),
            processors: processors.ok_or(Lacks("vcpu"))?,
            memory_mib: bytes.ok_or(Lacks("memory"))?.div_ceil(1 << 20),
        })
    }
}

/// The text of the element at a position. The parser is made for CIBs, and drops text.
fn content_at(text: &str, Position { line, column }: Position) -> Option<&str> {
    let lines_before = text.split_inclusive('\n').take(line as usize - 1);
    let rest = &text[lines_before.map(str::len).sum()..];
    let (at, _) = rest.char_indices().nth(column as usize - 1)?;
    let (content, _) = rest[at..].split_once('>')?.1.split_once('<')?;
    Some(content.trim()).filter(|content| !content.is_empty())
}

/// The size of one of libvirt's units: `M` and `MiB` are binary, and `MB` is decimal.
fn bytes_of(unit: &str) -> Option<u64> {
    let unit = unit.to_ascii_lowercase();
    if matches!(&*unit, "b" | "byte" | "bytes") {
        return Some(1);
    }
    let (prefix, suffix) = unit.split_at_checked(1)?;
    let power = u32::try_from("kmgtpe".find(prefix)?).ok()? + 1;
    match suffix {
        "" | "ib" => Some(1024_u64.pow(power)),
        "b" => Some(1000_u64.pow(power)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_definition_gives_the_size_in_any_unit_or_says_what_it_lacks() {
        let decoy = "<!-- ä <memory>1</memory> --><metadata><vcpu>9</vcpu></metadata>";
        for (elements, expected) in [
            ("<memory>2097152</memory><vcpu placement='static'>4</vcpu>", Ok((4, 2048))),
            ("<vcpu current='2'>8</vcpu><memory unit='G'>\n3\n</memory>", Ok((2, 3072))),
            ("<memory unit='GB'>1</memory>", Ok((1, 954))),
            ("<memory unit='EiB'>16</memory>", Err("<memory>")),
            ("<memory unit='ä'>1</memory>", Err("<memory>")),
            ("<memory/>", Err("<memory>")),
            ("<memory>1</memory><vcpu>-1</vcpu>", Err("<vcpu>")),
            ("<memory>", Err("line 3")),
        ] {
            let text = format!("<domain>\r\n  <name>db</name>\n{decoy}{elements}</domain>");
            match (Definition::parse(&text), expected) {
                (Ok(found), Ok((processors, memory_mib))) => {
                    assert_eq!(found, Definition { name: "db".into(), processors, memory_mib });
                }
                (Err(error), Err(part)) => assert!(error.to_string().contains(part), "{error}"),
                (found, _) => panic!("{elements}: {found:?}"),
            }
        }
    }

    #[test]
    fn a_name_that_the_agent_would_miss_is_refused() {
        let found = Definition::parse("<domain><name>db</name><memory>1</memory></domain>");
        assert!(matches!(found, Err(BadDefinition::HiddenName)), "{found:?}");
    }
}
