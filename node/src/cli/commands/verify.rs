//! `lockstep verify`: checks a CIB for errors. Takes `crm_verify`'s options.

use std::net::SocketAddr;
use std::path::PathBuf;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_engine::Severity;
use lockstep_engine::listing::result_xml;
use lockstep_engine::parse::Document;
use lockstep_engine::verify::{self, Finding, Importance, Verification};

use super::simulate;
use crate::cli::shared::arguments::{OutputAs, Target};
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// Check a configuration for errors, like crm_verify
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
        lockstep verify -x cib.xml       is it valid?\n  \
        lockstep verify -x cib.xml -V    what is wrong with it, and where?\n\n\
        Exit codes: 0 valid, 78 there are errors or warnings\n\n\
        This is for scripts that call crm_verify. Otherwise use `config verify`.")]
pub(crate) struct Args {
    /// Check the running cluster's configuration (the default on a terminal)
    #[arg(short = 'L', long)]
    live_check: bool,
    /// Check the configuration in FILE (plain or .bz2)
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Check the configuration from standard input
    #[arg(short = 'p', long)]
    xml_pipe: bool,
    /// Check the configuration given as text
    #[arg(short = 'X', long, value_name = "XML")]
    xml_text: Option<String>,
    /// Write the configuration to FILE
    #[arg(short = 'S', long, value_name = "FILE")]
    save_xml: Option<PathBuf>,
    /// Show what is wrong; twice: also notices
    #[arg(short = 'V', long, action = clap::ArgAction::Count)]
    verbose: u8,
    /// Do not print the result
    #[arg(short = 'q', long)]
    quiet: bool,
    /// Format of the output
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    output_as: OutputAs,
    /// Write the output as XML to FILE (or "-" for standard output)
    #[arg(long, value_name = "FILE")]
    output_to: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
    /// Whether to omit positions from messages, like Pacemaker.
    #[arg(skip)]
    plain: bool,
    /// Whether to say nothing about names that have newer ones.
    #[arg(skip)]
    accepts_older_names: bool,
}

impl Args {
    /// Checks a file instead of the running cluster.
    pub(crate) fn work_on(&mut self, file: PathBuf) {
        if std::mem::take(&mut self.live_check) {
            self.xml_file = Some(file);
        }
    }

    /// The controller to ask, if the cluster is to be looked at.
    pub(crate) fn asks(&self) -> Option<SocketAddr> {
        self.live_check.then_some(self.target.api)
    }

    /// Has a CIB stand in the cluster's place.
    pub(crate) fn take(&mut self, cib: &Document) {
        self.xml_text = Some(cib.to_xml());
    }

    /// Has messages look like Pacemaker's.
    pub(crate) fn as_pacemaker(&mut self) {
        self.plain = true;
    }

    /// Accepts names that have newer ones: programs for an older Pacemaker know no others.
    pub(crate) fn accept_older_names(&mut self) {
        self.accepts_older_names = true;
    }
}

/// Runs the command.
pub(crate) fn run(args: &Args) -> Outcome {
    match args.output_as {
        OutputAs::Text => {
            // Pacemaker derives one from the other, too.
            let verbosity = args.verbose.saturating_sub(u8::from(args.quiet));
            let checked = check(args, verbosity)?;
            for line in &checked.lines {
                eprintln!("{line}");
            }
            checked.exit
        }
        OutputAs::Xml => {
            // XML output always contains the reasons.
            let (outcome, lines) = match check(args, 1) {
                Ok(checked) => (checked.exit, checked.lines),
                Err(Failure { exit, message }) => (Err(Failure::new(exit, "")), vec![message]),
            };
            let code = outcome.as_ref().map_or_else(|failure| failure.exit, |()| Exit::Ok);
            let answer = result_xml(&output::request(), code as i32, &lines);
            output::print_to(args.output_to.as_deref(), &answer)?;
            outcome
        }
    }
}

/// The result of a verification.
struct Checked {
    /// Each message with its position, then the verdict.
    lines: Vec<String>,
    /// The result of the command.
    exit: Outcome,
}

fn check(args: &Args, verbosity: u8) -> Result<Checked, Failure> {
    let (name, mut cib) = read(args)?;
    if let Some(path) = &args.save_xml {
        output::write_file(path, &cib.to_xml())?;
    }
    let now = Clock::start().local();
    // Pacemaker's tool does not report parts without effect.
    let mut result = if args.plain {
        verify::verify(&mut cib, now)
    } else {
        verify::verify_thoroughly(&mut cib, now)
    };
    if args.accepts_older_names {
        result.accept_older_names();
    }
    let name = (!args.plain).then_some(name.as_str());
    let mut lines = messages(&result, name, verbosity);
    if result.is_fine() {
        return Ok(Checked { lines, exit: Ok(()) });
    }
    if !args.quiet {
        lines.push(verdict(&result, verbosity));
    }
    let exit = Err(Failure::new(Exit::Config, ""));
    Ok(Checked { lines, exit })
}

/// Reads the document, and returns a name for messages. If several sources are given, the order of
/// precedence is Pacemaker's.
fn read(args: &Args) -> Result<(String, Document), Failure> {
    let source = match (&args.xml_file, &args.xml_text) {
        (Some(path), _) => Source::file(path),
        // The peer takes a name here as well.
        (None, Some(text)) if !text.trim_start().starts_with('<') => Source::file(text.as_ref()),
        (None, Some(text)) => Source::Text(text.clone()),
        (None, None) if args.xml_pipe => Source::StandardInput,
        (None, None) if args.live_check => return simulate::read_live(&args.target),
        (None, None) if !args.plain && cib_file::asks_cluster_by_default() => {
            return simulate::read_live(&args.target);
        }
        (None, None) => return Err(Failure::new(Exit::Error, "verify: No input specified")),
    };
    let cib = cib_file::read(&source).map_err(|error| {
        let message = format!("verify: Verification failed: Unable to parse CIB XML\n{error}");
        Failure::new(Exit::Config, message)
    })?;
    Ok((source.to_string(), cib))
}

/// The findings to print, each with its place.
fn messages(result: &Verification, name: Option<&str>, verbosity: u8) -> Vec<String> {
    let asked = match verbosity {
        0 => Importance::Always,
        1 => Importance::Reason,
        _ => Importance::Detail,
    };
    let found = result.findings.iter();
    found.filter(|finding| finding.importance <= asked).map(|finding| line(finding, name)).collect()
}

fn line(finding: &Finding, name: Option<&str>) -> String {
    let place = match (name, finding.position) {
        (Some(name), Some(position)) => format!("{name}:{}:{}: ", position.line, position.column),
        (Some(name), None) => format!("{name}: "),
        (None, _) => String::new(),
    };
    let severity = match finding.severity {
        Some(Severity::Error) => "error: ",
        Some(Severity::Warning) => "warning: ",
        Some(Severity::Notice) => "notice: ",
        None => "",
    };
    format!("{place}{severity}{}", finding.message)
}

fn verdict(result: &Verification, verbosity: u8) -> String {
    let what = if result.errors {
        "invalid"
    } else if result.warnings || !result.older_names.is_empty() {
        "may need attention"
    } else {
        ""
    };
    let hint = match verbosity {
        0 => " (-V may provide more detail)",
        _ => "",
    };
    format!("Configuration {what}{hint}")
}
