//! Descriptions of an agent's parameters, from the text of its metadata. Documents keep no text.

/// Maximum number of characters of a description.
const LONGEST: usize = 400;

/// The short description of each parameter, in their order; without one, the beginning of the long
/// one. Empty if there is none.
pub(super) fn of_parameters(metadata: &str) -> Vec<String> {
    let text = without_comments(metadata);
    let mut parts = text.split("<parameter").skip(1);
    let is_parameter = |part: &&str| part.starts_with(|c: char| c.is_whitespace() || c == '>');
    let parameters = parts.by_ref().filter(is_parameter);
    parameters.map(description).collect()
}

fn description(parameter: &str) -> String {
    let parameter = parameter.split("</parameter>").next().unwrap_or_default();
    let found = inside(parameter, "shortdesc").filter(|text| !text.trim().is_empty());
    let found = found.or_else(|| {
        // Its first paragraph.
        inside(parameter, "longdesc")?.trim().split("\n\n").next()
    });
    let words: Vec<&str> = found.unwrap_or_default().split_whitespace().collect();
    plain(&words.join(" ")).chars().take(LONGEST).collect()
}

/// The text inside the first element with this name.
fn inside<'t>(text: &'t str, name: &str) -> Option<&'t str> {
    let (_, rest) = text.split_once(&format!("<{name}"))?;
    let (attributes, rest) = rest.split_once('>')?;
    let (text, _) = rest.split_once(&format!("</{name}>"))?;
    (!attributes.ends_with('/')).then_some(text)
}

fn without_comments(text: &str) -> String {
    let mut parts = text.split("<!--");
    let before = parts.next().unwrap_or_default().to_owned();
    let after = parts.filter_map(|part| part.split_once("-->")).map(|(_, after)| after);
    before + &after.collect::<String>()
}

/// Replaces XML's references to characters.
fn plain(text: &str) -> String {
    let references =
        [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")];
    references.iter().fold(text.to_owned(), |text, (reference, c)| text.replace(reference, c))
}
