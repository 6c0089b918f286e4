//! Generates `docs/reference/commands.md` from the help texts, and checks that the page is current.

use clap::{Arg, Command, CommandFactory};

use crate::cli::Cli;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/commands.md");
const COLUMNS: usize = 120;
const UPDATE: &str = "LOCKSTEP_UPDATE=1 cargo test -p lockstep-node --lib manual";

/// The generated part of the page, which follows its introduction.
fn reference() -> String {
    let mut program = Cli::command();
    program.build();
    let mut page = "\n## All commands\n\n| command | purpose |\n|---|---|\n".to_owned();
    for command in subcommands(&program) {
        let name = command.get_name();
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        page.push_str(&row(&format!("[`{name}`](#lockstep-{name})"), &about));
    }
    for command in subcommands(&program) {
        page.push_str(&section(command, &program, "##"));
    }
    page
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|inner| !inner.is_hide_set() && inner.get_name() != "help")
}

/// Describes a command, and then its subcommands.
fn section(command: &Command, parent: &Command, heading: &str) -> String {
    let name = command.get_bin_name().expect("a built command knows its full name");
    let about = command.get_long_about().or(command.get_about()).expect("a description");
    let mut shown = command.clone().render_usage().to_string();
    if let Some(examples) = command.get_after_long_help().or(command.get_after_help()) {
        shown = format!("{shown}\n\n{examples}");
    }
    let about = escaped(&about.to_string()).lines().map(wrapped).collect::<Vec<_>>().join("\n");
    let mut text = format!("\n{heading} {name}\n\n{about}\n\n```text\n{}\n```\n", shown.trim_end());

    let is_inherited = |argument: &Arg| {
        argument.is_global_set()
            && parent.get_arguments().any(|outer| outer.get_id() == argument.get_id())
    };
    let rows: String = command
        .get_arguments()
        .filter(|argument| !argument.is_hide_set() && argument.get_id() != "help")
        .filter(|argument| !is_inherited(argument))
        .map(|argument| row(&format!("`{}`", syntax(argument)), &meaning(argument)))
        .collect();
    if !rows.is_empty() {
        text = format!("{text}\n| argument | meaning |\n|---|---|\n{rows}");
    }
    text.extend(subcommands(command).map(|inner| section(inner, command, "###")));
    text
}

fn syntax(argument: &Arg) -> String {
    match (argument.get_short(), argument.get_long()) {
        (Some(short), Some(_)) => format!("-{short}, {argument}"),
        _ => argument.to_string(),
    }
}

fn meaning(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help()).map(ToString::to_string);
    let mut sentences = Vec::from_iter(help.map(|help| help.trim_end_matches('.').to_owned()));
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values = values.iter().filter(|value| !value.is_hide_set());
        let values: Vec<_> = values.map(|value| format!("`{}`", value.get_name())).collect();
        if !values.is_empty() {
            sentences.push(format!("Values: {}", values.join(", ")));
        }
        let defaults = argument.get_default_values().iter();
        sentences.extend(defaults.map(|value| format!("Default: `{}`", value.display())));
    }
    sentences.extend(argument.get_env().map(|name| format!("Variable: `{}`", name.display())));
    sentences.join(". ")
}

fn row(first: &str, text: &str) -> String {
    let text = escaped(text).split_whitespace().collect::<Vec<_>>().join(" ");
    format!("| {} | {} |\n", first.replace('|', "\\|"), text.replace('|', "\\|"))
}

/// Breaks a line between words, at the width of the manual.
fn wrapped(line: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in line.split_whitespace() {
        match lines.last_mut() {
            Some(last) if last.chars().count() + word.chars().count() < COLUMNS => {
                last.push(' ');
                last.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

/// Keeps Markdown from hiding `<element>` outside of backquotes.
fn escaped(text: &str) -> String {
    let parts = text.split('`').enumerate();
    let parts = parts.map(|(at, part)| part.replace('<', if at % 2 == 0 { "\\<" } else { "<" }));
    parts.collect::<Vec<_>>().join("`")
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer who runs the test wants the page written"
)]
fn the_command_reference_equals_the_help_texts() {
    let page = std::fs::read_to_string(PAGE).expect("the page");
    let (introduction, shown) = page.split_at(page.find("\n## ").expect("a section"));
    let reference = reference();
    // Subcommands are described lazily, so a reference could be complete in form and still empty.
    assert!(reference.contains("### lockstep resource move") && reference.contains("--lifetime"));
    if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
        std::fs::write(PAGE, format!("{introduction}{reference}")).expect("the page");
        return;
    }
    let difference = reference.lines().zip(shown.lines()).find(|(help, page)| help != page);
    assert_eq!(difference, None, "the page is out of date: {UPDATE}");
    assert_eq!(reference.len(), shown.len(), "the page is out of date: {UPDATE}");
}
