//! Marks what a user may see and change, as ACLs say.

use std::io::IsTerminal;

use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, escape_attribute};
use lockstep_model::acl::{Access, Person, Rights};

use crate::cli::shared::failure::Failure;

/// How access is marked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// A line before each element whose access differs from that of the element around it.
    Text,
    /// A colour for each tag.
    Colour,
}

/// The name of an access, and its colour on a terminal.
fn mark(access: Access) -> (&'static str, &'static str) {
    match access {
        Access { write: true, .. } => ("WRITABLE", "\x1b[32m"),
        Access { read: true, .. } => ("READABLE", "\x1b[34m"),
        _ => ("~DENIED~", "\x1b[31m"),
    }
}

/// The CIB with marks.
pub(super) fn shown(cib: &Document, user: &str, form: &str) -> Result<String, Failure> {
    let form = match form {
        "text" => Form::Text,
        "color" => Form::Colour,
        "auto" if std::io::stdout().is_terminal() => Form::Colour,
        "auto" => Form::Text,
        other => {
            let message = format!("--show-access={other}: choose text or color");
            return Err(Failure::new(Exit::Usage, message));
        }
    };
    let Some(rights) = Rights::of(cib, &Person::named(user)) else {
        let message = format!("ACLs do not restrict {user}: the option enable-acl is not true");
        return Err(Failure::new(Exit::Unsatisfied, message));
    };
    let access = rights.access(cib);
    let mark_of = |e| mark(access.get(&e).copied().unwrap_or_default());
    let reset = if form == Form::Colour { "\x1b[0m" } else { "" };
    let mut text = format!("<!-- ACLs as evaluated for user {user} -->\n");
    // Elements whose end tag is still to come.
    let mut open = Vec::new();
    for e in cib.subtree(cib.root()) {
        while let Some(&last) = open.last().filter(|last| Some(**last) != cib.parent(e)) {
            open.pop();
            end(&mut text, cib.name(last), open.len(), form, mark_of(last), reset);
        }
        let indent = "  ".repeat(open.len());
        let (name, colour) = mark_of(e);
        let above = cib.parent(e).map(mark_of);
        match form {
            Form::Text if above != Some((name, colour)) => {
                text += &format!("{indent}vvv---[ {name} ]---vvv\n{indent}");
            }
            Form::Text => text += &indent,
            Form::Colour => text += &format!("{indent}{colour}"),
        }
        text += &format!("<{}", cib.name(e));
        for (name, value) in cib.attrs(e) {
            text += &format!(" {name}=\"");
            escape_attribute(value, &mut text);
            text.push('"');
        }
        match cib.first_child(e) {
            None => text += &format!("/>{reset}\n"),
            Some(_) => {
                text += ">\n";
                open.push(e);
            }
        }
    }
    while let Some(last) = open.pop() {
        end(&mut text, cib.name(last), open.len(), form, mark_of(last), reset);
    }
    Ok(text)
}

fn end(
    text: &mut String,
    name: &str,
    depth: usize,
    form: Form,
    (_, colour): (&str, &str),
    reset: &str,
) {
    let colour = if form == Form::Colour { colour } else { "" };
    *text += &format!("{}{colour}</{name}>{reset}\n", "  ".repeat(depth));
}
