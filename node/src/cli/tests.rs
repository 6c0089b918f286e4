//! The command line itself.

use clap::{CommandFactory, Parser};

use super::Cli;

#[test]
fn no_command_contradicts_itself() {
    Cli::command().debug_assert();
}

#[test]
fn the_help_lists_each_command_once_where_scripts_look_for_it() {
    let help = Cli::command().render_help().to_string();
    let list = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    let names = list.map_while(|line| line.strip_prefix("  ")?.split(' ').next());
    let mut listed = Vec::from_iter(names.filter(|name| !name.is_empty()));
    assert_eq!(listed.first(), Some(&"status"), "{help}");
    let program = Cli::command();
    let mut all = Vec::from_iter(program.get_subcommands().map(clap::Command::get_name));
    listed.sort_unstable();
    all.sort_unstable();
    assert_eq!(listed, all);
}

/// Commands in a page: lines of shell blocks, and what stands between backquotes.
fn commands(page: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut in_block = false;
    for line in page.lines() {
        if line.starts_with("```") {
            in_block = !in_block;
        } else if in_block {
            let line = line.split(" #").next().unwrap_or_default();
            found.push(line.split('>').next().unwrap_or_default());
        } else {
            found.extend(line.split('`').skip(1).step_by(2));
        }
    }
    found.retain(|text| text.starts_with("lockstep "));
    found
}

#[test]
fn commands_of_the_guide_are_commands() {
    let pages =
        ["start/tutorial", "operate/everyday", "operate/fencing", "operate/troubleshooting"];
    let read =
        |page| std::fs::read_to_string(format!("{}/../docs/{page}.md", env!("CARGO_MANIFEST_DIR")));
    let pages = pages.map(|page| read(page).unwrap());
    let found: Vec<&str> = pages.iter().flat_map(|page| commands(page)).collect();
    assert!(found.len() > 50, "{found:?}");
    for command in found {
        // If an option wants a value that only the reader knows, the guide names the option.
        if command == "lockstep simulate -x" {
            continue;
        }
        if let Err(error) = Cli::try_parse_from(command.split_whitespace()) {
            panic!("`{command}`: {error}");
        }
    }
}

/// The comment of a struct with arguments can replace a command's description.
#[test]
fn help_begins_as_the_list_of_commands_says() {
    fn visit(command: &clap::Command, name: &str) {
        let listed = command.get_about().map(ToString::to_string).unwrap_or_default();
        let help = command.get_long_about().map_or_else(|| listed.clone(), ToString::to_string);
        let first = listed.lines().next().unwrap_or_default();
        assert!(!first.is_empty() && help.starts_with(first), "{name}: {listed:?}, but {help:?}");
        for inner in command.get_subcommands() {
            visit(inner, &format!("{name} {}", inner.get_name()));
        }
    }
    let mut command = Cli::command();
    command.build();
    visit(&command, "lockstep");
}

/// Every command that does something shows how it is used, and what it shows is understood.
#[test]
fn every_command_shows_an_example_that_is_a_command() {
    fn visit(mut command: clap::Command, name: &str, missing: &mut Vec<String>) {
        if command.has_subcommands() {
            for inner in command.get_subcommands().filter(|inner| inner.get_name() != "help") {
                visit(inner.clone(), &format!("{name} {}", inner.get_name()), missing);
            }
            return;
        }
        let help = command.render_help().to_string();
        let examples = help.lines().filter_map(|line| Some(&line[line.find("lockstep ")?..]));
        let examples: Vec<&str> = examples.filter(|line| line.starts_with(name)).collect();
        // The first is the line about usage.
        if examples.len() < 2 {
            missing.push(name.to_owned());
        }
        for example in examples.iter().skip(1) {
            let words = example.split("  ").next().unwrap_or_default();
            let words = words.split([';', '|', '>']).next().unwrap_or_default();
            if let Err(error) = Cli::try_parse_from(words.split_whitespace()) {
                missing.push(format!("`{words}`: {error}"));
            }
        }
    }
    let mut command = Cli::command();
    command.build();
    let mut missing = Vec::new();
    visit(command, "lockstep", &mut missing);
    assert!(missing.is_empty(), "without an example, or not understood: {missing:#?}");
}

/// A new command has a preview, or gets a place in one of these lists.
#[test]
fn every_command_that_changes_the_cluster_has_a_dry_run() {
    const READING: [&str; 17] = [
        "list",
        "show",
        "get",
        "log",
        "explain",
        "wait",
        "history",
        "diff",
        "export",
        "verify",
        "members",
        "help",
        "play",
        "input",
        "check",
        "schema",
        "guard-apt",
    ];
    const DAEMONS: [&str; 2] = ["qdevice", "qnetd"];
    fn visit(command: &clap::Command) {
        let is_exempt = |name| READING.contains(&name) || DAEMONS.contains(&name);
        command.get_subcommands().filter(|inner| !is_exempt(inner.get_name())).for_each(visit);
        let has_it = command.get_arguments().any(|argument| argument.get_long() == Some("dry-run"));
        assert!(has_it || command.has_subcommands(), "{:?}", command.get_bin_name());
    }
    let mut command = Cli::command();
    command.build();
    for name in [
        "cluster",
        "config",
        "resource",
        "constraint",
        "fence",
        "option",
        "node",
        "ticket",
        "incident",
        "migrate",
    ] {
        visit(command.find_subcommand(name).unwrap());
    }
}
