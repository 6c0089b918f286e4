//! The text of `lockstep --help`, which groups the commands by purpose.

use std::fmt::Write;

use clap::Command;
use clap::builder::Styles;

use super::shared::status_text::look::wrapped;

const GROUPS: [(&str, &[&str]); 5] = [
    ("DAILY WORK", &["status", "resource", "node", "login"]),
    ("CHANGE THE CONFIGURATION", &["config", "constraint", "fence", "option", "ticket"]),
    ("FIND A CAUSE", &["explain", "history", "incident", "report"]),
    ("TRY WITHOUT CHANGING ANYTHING", &["check", "drill", "simulate", "verify", "shadow"]),
    ("SET UP", &["demo", "cluster", "migrate", "agent", "tools", "manual", "executor"]),
];

const NAME_WIDTH: usize = 12;
const TEXT_WIDTH: usize = 66;

/// The parser's template for the help of a program with these commands.
///
/// Scripts take the list for one indented block, in which only names begin in the third column. So the headings are
/// indented further, and the lines between groups are not empty.
pub(super) fn template(commands: &Command) -> String {
    let styles = Styles::default();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let group = |(heading, names): (&str, &[&str])| {
        let mut text = format!("  {:NAME_WIDTH$}{heading}\n", "");
        for command in names.iter().filter_map(|name| commands.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let mut name = command.get_name();
            for line in wrapped(&about, TEXT_WIDTH) {
                let _ = writeln!(text, "  {literal}{name:NAME_WIDTH$}{literal:#}{line}");
                name = "";
            }
        }
        text
    };
    format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n\
         {header}Commands:{header:#}\n{}\n\
         {header}Options:{header:#}\n{{options}}\n\n\
         `lockstep help COMMAND` describes a command, with examples.",
        GROUPS.map(group).join("  \n")
    )
}
