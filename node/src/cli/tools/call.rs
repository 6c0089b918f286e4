//! Runs a tool: the parts that all of Pacemaker's tools have in common.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{ArgAction, Parser};
use lockstep_base::exit::Exit;

use super::answer::Answer;
use super::replaced;
use crate::cli::shared::failure::Failure;

/// The name under which a fuzzer calls a tool that must not act.
pub(super) const ONLY_PARSE: &str = "only-parse";

/// Pacemaker's options for the parts of a tool's help. Each of them prints all of it here.
const HELP_PARTS: [&str; 22] = [
    "help-additional",
    "help-advanced",
    "help-artifact",
    "help-command",
    "help-commands",
    "help-data",
    "help-definition",
    "help-deprecated",
    "help-display",
    "help-fence",
    "help-locations",
    "help-modes",
    "help-modifiers",
    "help-operation",
    "help-operations",
    "help-output",
    "help-queries",
    "help-required",
    "help-selections",
    "help-source",
    "help-synthetic",
    "help-xml",
];

/// Options that every tool has.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct Common {
    /// More detail
    #[arg(short = 'V', long, action = ArgAction::Count)]
    pub(super) verbose: u8,
    // `Answer::of` reads these two.
    /// `text` or `xml`; for crm_mon also `html`
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    output_as: String,
    /// A file for the answer, or - for standard output
    #[arg(long, value_name = "FILE")]
    output_to: Option<String>,
    #[command(flatten)]
    about: About,
}

/// Options by which a tool tells of itself.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct About {
    /// Print the version
    #[arg(short = '$', long, action = ArgAction::Version)]
    version: Option<bool>,
    /// Print all options
    #[arg(long, short = '?', aliases = HELP_PARTS, action = ArgAction::HelpLong)]
    help_all: Option<bool>,
    /// Ignored: each tool has one form of text
    #[arg(long, hide = true)]
    text_fancy: bool,
}

/// Reads arguments as Pacemaker's tools do: of what is there twice the last counts, and a value may
/// begin with a hyphen. Asked-for help is printed and no error.
pub(super) fn parse<P: Parser>(
    arguments: Vec<OsString>,
    answer: &mut Answer,
) -> Result<P, Failure> {
    let command = P::command().args_override_self(true).mut_args(|argument| {
        let takes_one = matches!(argument.get_action(), ArgAction::Set | ArgAction::Append);
        // One that may be left out would take the next option.
        let must = argument.get_num_args().is_none() && !argument.is_positional();
        if takes_one && must { argument.allow_hyphen_values(true) } else { argument }
    });
    let only_parses = cfg!(fuzzing) && arguments.first().is_some_and(|name| name == ONLY_PARSE);
    let tool = command.get_name().to_owned();
    let read = command.try_get_matches_from(arguments);
    let error = match read.and_then(|matches| P::from_arg_matches(&matches)) {
        Ok(_) if only_parses => return Err(Failure::new(Exit::Ok, "")),
        Ok(read) => return Ok(read),
        Err(error) => error,
    };
    let text = error.render().to_string();
    if error.use_stderr() {
        answer.use_words();
        let unknown = error
            .get(ContextKind::InvalidArg)
            .filter(|_| error.kind() == ErrorKind::UnknownArgument);
        let refusal = unknown.and_then(|option| replaced::refusal(&tool, &option.to_string()));
        let message = refusal.as_deref().unwrap_or(text.trim_start_matches("error: ").trim_end());
        return Err(Failure::new(Exit::Usage, message));
    }
    match error.kind() {
        ErrorKind::DisplayVersion => answer.version()?,
        _ => answer.say(&text)?,
    }
    // That was all that was asked for.
    Err(Failure::new(Exit::Ok, ""))
}

/// Whether the command line of the calling program has these words, in this order.
pub(super) fn caller_has(wanted: &[&str]) -> bool {
    let parent = std::os::unix::process::parent_id();
    let line = std::fs::read(format!("/proc/{parent}/cmdline")).unwrap_or_default();
    let mut words = line.split(|byte| *byte == 0);
    wanted.iter().all(|wanted| words.any(|word| word == wanted.as_bytes()))
}
