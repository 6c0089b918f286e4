//! `lockstep config export`: prints the configuration as a manifest, or for another cluster or an older Pacemaker.

use std::path::PathBuf;

use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::schema::{self, Version, Violation};
use lockstep_model::edit::hold;
use lockstep_model::edit::older::{self, to_older};
use lockstep_model::edit::runtime::remove_agents_state;
use lockstep_model::policy::strategy;

use super::read;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use lockstep_daemon::manifest;

/// Print the configuration as a manifest, or as XML for another cluster.
///
/// What agents have written is left out. A manifest has no passwords; XML has them.
///
/// If an older schema cannot express something, this is reported and nothing is printed. --force
/// omits it. Nodes are included: a cluster ignores those that it does not have.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep config export --format toml > cluster.toml\n  \
    lockstep config export --schema pacemaker-3.9 > cib.xml\n  \
    lockstep config export --schema pacemaker-3.9 --force saved.xml")]
pub(super) struct Args {
    /// File with a CIB, or - for standard input; by default the running cluster's CIB
    file: Option<PathBuf>,
    /// XML, or a manifest for `config apply`
    #[arg(long, value_name = "FORMAT", default_value = "xml")]
    format: Format,
    /// For XML: schema that the other cluster can read, as in `validate-with` of its configuration
    #[arg(long, value_name = "SCHEMA", value_parser = schema, default_value = "pacemaker-4.0")]
    schema: Version,
    /// Omit what that schema cannot express
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Xml,
    Toml,
    Json,
}

fn schema(text: &str) -> Result<Version, String> {
    let version = Version::from_name(text).or_else(|| Version::from_number(text));
    let oldest = Version::from_number(older::OLDEST);
    match version {
        Some(version) if Some(version) >= oldest => Ok(version),
        Some(_) => Err(format!(
            "configurations before pacemaker-{} are too different to convert",
            older::OLDEST
        )),
        None => Err("unknown schema; use a name like pacemaker-3.9".to_owned()),
    }
}

pub(super) fn run(arguments: &Args) -> Outcome {
    if arguments.format != Format::Xml && arguments.schema != Version::LATEST {
        return Err(Failure::new(Exit::Usage, "--schema is only for XML: a manifest has none"));
    }
    let (name, bytes) = match &arguments.file {
        Some(file) => (file.display().to_string(), read(file)?),
        None => {
            let open = if arguments.format == Format::Xml { Live::new } else { Live::or_file };
            let text = open(&arguments.target)?.cib()?.to_xml();
            // Positions refer to the output of `config show`.
            ("the configuration".to_owned(), text.into_bytes())
        }
    };
    let mut cib = Document::parse_owned(bytes, &Limits::default()).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        let message = format!("{name}:{line}:{column}: {}", error.message());
        Failure::new(Exit::BadData, message)
    })?;
    schema::upgrade(&mut cib).map_err(|error| {
        let violation = error.violation().map(|violation| format!(": {violation}"));
        let message = format!("{name}: {error}{}", violation.unwrap_or_default());
        Failure::new(Exit::Config, message)
    })?;
    hold::release_all(&mut cib);
    match arguments.format {
        Format::Xml => print_xml(cib, &name, arguments),
        Format::Toml => output::print(&as_manifest(&cib).to_toml()),
        Format::Json => output::json(&as_manifest(&cib).to_json()),
    }
}

fn as_manifest(cib: &Document) -> manifest::Export {
    let export = manifest::export(cib);
    if !export.omitted.is_empty() {
        output::remark(&format!(
            "omitted, because only agents read such options: {}",
            some_of(&export.omitted)
        ));
    }
    if !export.stops.is_empty() {
        let all = some_of(&export.stops);
        output::remark(&format!("included, so the file keeps resources stopped: {all}"));
    }
    if !export.interventions.is_empty() {
        let all = some_of(&export.interventions);
        output::remark(&format!("included, but only applied to resources that are created: {all}"));
    }
    export
}

fn print_xml(mut cib: Document, name: &str, arguments: &Args) -> Outcome {
    remove_agents_state(&mut cib);
    if strategy::is_fit(&cib) {
        output::remark(
            "warning: Pacemaker does not know placement-strategy=fit, and would ignore all capacities. \
             For Pacemaker, write `balanced`.",
        );
    }
    let left_out = to_older(&mut cib, arguments.schema);
    if !left_out.is_empty() {
        let schema = arguments.schema.name();
        let lines: Vec<_> = left_out.iter().map(|one| line(name, one)).collect();
        let lines = lines.join("\n");
        if !arguments.force {
            let message = format!(
                "{schema} cannot express this:\n{lines}\n`--force` omits it from the output."
            );
            return Err(Failure::new(Exit::Config, message));
        }
        output::remark(&format!("omitted, because {schema} cannot express it:\n{lines}"));
    }
    output::print(&cib.to_xml())
}

/// Formats a problem with its position.
fn line(name: &str, violation: &Violation) -> String {
    let place = violation.position.map(|at| format!(":{}:{}", at.line, at.column));
    let place = place.unwrap_or_default();
    let (element, problem) = (&violation.element_text, &violation.problem);
    format!("  {name}{place}: {element}: {problem}")
}
