//! `lockstep simulate`: shows what the cluster would do. Takes `crm_simulate`'s options.

mod plain;
mod profile;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_engine::listing::result_xml;
use lockstep_engine::parse::Document;
use lockstep_engine::schema;
use lockstep_engine::simulate::{self, Injections, Settings, SimulateError};
use lockstep_engine::time::Timestamp;

use crate::cli::shared::arguments::{OutputAs, Target};
use crate::cli::shared::cib_file::{self, Source, Unreadable};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::{manifest_file, output};

pub(crate) use plain::plain;

/// Show what the cluster would do, like crm_simulate
#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
// Scripts add options to given ones: if an option is repeated, the last one counts.
#[command(args_override_self = true)]
#[command(after_help = "Examples:\n  \
        lockstep simulate -x cib.xml -S               what would happen, and the result\n  \
        lockstep simulate -x cib.xml -S -d node2      … if node2 were shut down\n  \
        lockstep simulate -x cib.xml -sSQ -G out.xml  scores and transition graph for scripts\n  \
        lockstep simulate -L -S -f node2              … if node2 of the running cluster failed\n\n\
        This shows the engine's plan. For the outage that a failure would cause, use `drill`.")]
pub(crate) struct Args {
    /// Read the CIB from FILE (plain or .bz2), or a manifest (.toml or .json) for a new cluster
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Read the CIB from standard input (the default, except on a terminal)
    #[arg(short = 'p', long)]
    xml_pipe: bool,
    /// Read the CIB from the running cluster, without changing it (the default on a terminal)
    #[arg(short = 'L', long, conflicts_with_all = ["xml_file", "xml_pipe"])]
    live_check: bool,
    #[command(flatten)]
    target: Target,
    /// Plan: show what would be done
    #[arg(short = 'R', long)]
    run: bool,
    /// Plan, assume that every action succeeds, and show the result
    #[arg(short = 'S', long)]
    simulate: bool,
    /// Like -S, and write the result to the input file
    #[arg(short = 'X', long)]
    in_place: bool,
    /// Format of the output
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    output_as: OutputAs,
    /// Write the output to FILE (or "-" for standard output)
    #[arg(long, value_name = "FILE")]
    output_to: Option<PathBuf>,
    /// Show only what other options ask for
    #[arg(short = 'Q', long)]
    quiet: bool,
    /// Show every score (implies -R)
    #[arg(short = 's', long)]
    show_scores: bool,
    /// Show utilization (implies -R)
    #[arg(short = 'U', long)]
    show_utilization: bool,
    /// Show node attributes
    #[arg(short = 'A', long)]
    show_attrs: bool,
    /// Show fail counts and failed actions
    #[arg(short = 'c', long)]
    show_failcounts: bool,
    /// Time planning for every CIB in the directory DIR
    #[arg(short = 'P', long, value_name = "DIR")]
    profile: Option<PathBuf>,
    /// With -P, plan N times for each CIB
    #[arg(short = 'N', long, value_name = "N", default_value_t = 1)]
    repeat: u32,
    /// Show actions in progress (always on)
    #[arg(short = 'j', long, hide = true)]
    pending: bool,
    /// Include actions in the graph that need not be carried out
    #[arg(short = 'a', long)]
    all_actions: bool,
    /// Show the numbers of actions in the graph
    #[arg(short = 'V', long, action = clap::ArgAction::Count)]
    verbose: u8,
    /// Plan for DATETIME (ISO 8601) instead of the current time
    #[arg(short = 't', long, value_name = "DATETIME", allow_hyphen_values = true)]
    set_datetime: Option<String>,
    /// Write the transition graph to FILE (implies -R)
    #[arg(short = 'G', long, value_name = "FILE")]
    save_graph: Option<PathBuf>,
    /// Write the transition graph to FILE, for Graphviz (implies -R)
    #[arg(short = 'D', long, value_name = "FILE")]
    save_dotfile: Option<PathBuf>,
    /// Write the CIB with all injections to FILE
    #[arg(short = 'I', long, value_name = "FILE")]
    save_input: Option<PathBuf>,
    /// Write the resulting CIB to FILE
    #[arg(short = 'O', long, value_name = "FILE")]
    save_output: Option<PathBuf>,
    /// Bring NODE online
    #[arg(short = 'u', long, value_name = "NODE")]
    node_up: Vec<String>,
    /// Shut NODE down
    #[arg(short = 'd', long, value_name = "NODE")]
    node_down: Vec<String>,
    /// Fail NODE
    #[arg(short = 'f', long, value_name = "NODE")]
    node_fail: Vec<String>,
    /// Add RSC_TASK_INTERVAL@NODE=RC to the history before planning
    #[arg(short = 'i', long, value_name = "OPSPEC")]
    op_inject: Vec<String>,
    /// Have RSC_TASK_INTERVAL@NODE=RC happen during the simulation (implies -S)
    #[arg(short = 'F', long, value_name = "OPSPEC")]
    op_fail: Vec<String>,
    /// Set whether there is quorum
    #[arg(short = 'q', long, value_name = "QUORUM")]
    quorum: Option<String>,
    /// Set whether there is a watchdog
    #[arg(short = 'w', long, value_name = "DEVICE")]
    watchdog: Option<String>,
    /// Grant TICKET
    #[arg(short = 'g', long, value_name = "TICKET")]
    ticket_grant: Vec<String>,
    /// Revoke TICKET
    #[arg(short = 'r', long, value_name = "TICKET")]
    ticket_revoke: Vec<String>,
    /// Make TICKET standby
    #[arg(short = 'b', long, value_name = "TICKET")]
    ticket_standby: Vec<String>,
    /// Activate TICKET
    #[arg(short = 'e', long, value_name = "TICKET")]
    ticket_activate: Vec<String>,
    /// The CIB that a tool has read, in the cluster's place.
    #[arg(skip)]
    given: Option<String>,
}

impl Args {
    /// Uses a file instead of the running cluster.
    pub(crate) fn work_on(&mut self, file: PathBuf) {
        if std::mem::take(&mut self.live_check) {
            self.xml_file = Some(file);
        }
    }

    /// The controller to ask, if the cluster is to be looked at.
    pub(crate) fn asks(&self) -> Option<SocketAddr> {
        self.live_check.then_some(self.target.api)
    }

    /// Whether the CIB comes from a file.
    pub(crate) fn has_file(&self) -> bool {
        self.xml_file.is_some()
    }

    /// Whether there is neither a file nor anything to read from standard input.
    fn has_no_input(&self) -> bool {
        let is_given = self.xml_file.is_some() || self.xml_pipe || self.in_place;
        !is_given && cib_file::asks_cluster_by_default()
    }

    /// Has a CIB stand in the cluster's place.
    pub(crate) fn take(&mut self, cib: &Document) {
        self.given = Some(cib.to_xml());
    }
}

/// Runs the command.
pub(crate) fn run(args: &Args) -> Outcome {
    let Err(Failure { exit, message }) = execute(args) else {
        return Ok(());
    };
    if message.is_empty() {
        return Err(Failure { exit, message });
    }
    if args.output_as == OutputAs::Xml {
        let answer = result_xml(&output::request(), exit as i32, &[message]);
        output::print_to(args.output_to.as_deref(), &answer)?;
        return Err(Failure::new(exit, ""));
    }
    Err(Failure::new(exit, format!("simulate: {message}")))
}

fn execute(args: &Args) -> Outcome {
    if let Some(directory) = &args.profile {
        return profile::run(directory, args.repeat);
    }
    if args.in_place && (args.live_check || args.given.is_some()) {
        let message = "--in-place needs a file: a simulation never changes the cluster";
        return Err(Failure::new(Exit::Usage, message));
    }
    if let Some(file) = args.xml_file.as_deref().filter(|_| args.in_place)
        && manifest_file::as_cib(file)?.is_some()
    {
        let message = "--in-place would overwrite the manifest with a CIB: use --save-output";
        return Err(Failure::new(Exit::Usage, message));
    }
    let (name, mut cib) = match &args.given {
        Some(text) => read_source(&Source::Text(text.clone()))?,
        None if args.live_check || args.has_no_input() => read_live(&args.target)?,
        None => read(args.xml_file.as_deref())?,
    };
    let settings = settings(args);
    let now = effective_time(args.set_datetime.as_deref(), &cib)?;
    let result = simulate::run(&mut cib, now, &settings).map_err(|error| {
        let code = match error {
            SimulateError::Config(_) => Exit::Config,
            SimulateError::Inject(_) => Exit::Config,
        };
        Failure::new(code, format!("{name}: {error}"))
    })?;

    output::print_to(args.output_to.as_deref(), &result.output)?;
    // With XML output, the answer contains the errors.
    let people = args.output_as == OutputAs::Text;
    for line in result.errors.iter().filter(|_| people) {
        eprintln!("{line}");
    }
    let outputs = [
        (&args.save_input, result.input.map(|cib| cib.to_xml())),
        (&args.save_graph, result.graph),
        (&args.save_dotfile, result.dot),
    ];
    for (path, text) in outputs {
        if let (Some(path), Some(text)) = (path, text) {
            output::write_file(path, &text)?;
        }
    }
    let result_to = if args.in_place { &args.xml_file } else { &args.save_output };
    if let Some(path) = result_to {
        output::write_file(path, &cib.to_xml())?;
    }
    // The process ends here: freeing memory piece by piece would only take time.
    std::mem::forget((cib, result.decided));
    // The reason is in the output.
    if result.incomplete {
        Err(Failure { exit: Exit::Error, message: String::new() })
    } else {
        Ok(())
    }
}

/// Reads a CIB or a manifest from a file, or a CIB from standard input, and upgrades it to the newest schema. Also
/// returns the name of the source, for messages.
pub(crate) fn read(file: Option<&Path>) -> Result<(String, Document), Failure> {
    if let Some(file) = file
        && let Some(cib) = manifest_file::as_cib(file)?
    {
        return Ok((file.display().to_string(), cib));
    }
    read_source(&file.map_or(Source::StandardInput, Source::file))
}

fn read_source(source: &Source) -> Result<(String, Document), Failure> {
    let name = source.to_string();
    let mut cib = cib_file::read(source).map_err(|error| {
        let help = match error {
            Unreadable::EmptyInput => "; -x reads a file, -L asks the running cluster",
            _ => "",
        };
        Failure::new(Exit::BadData, format!("Could not read input XML: {error}{help}"))
    })?;
    upgrade(&mut cib, &name)?;
    Ok((name, cib))
}

/// Fetches the running cluster's CIB. Also returns a name for messages.
pub(crate) fn read_live(target: &Target) -> Result<(String, Document), Failure> {
    let cib = Live::new(target)?.cib()?;
    Ok(("the cluster's CIB".to_owned(), cib))
}

/// Upgrades the CIB to the newest schema, or explains why it is invalid.
fn upgrade(cib: &mut Document, name: &str) -> Result<(), Failure> {
    let upgraded = schema::upgrade(cib).map_err(|error| {
        let place = match error.position() {
            Some(position) => format!("{name}:{}:{}", position.line, position.column),
            None => name.to_owned(),
        };
        let violation = match error.violation() {
            Some(violation) => format!(": {violation}"),
            None => String::new(),
        };
        Failure::new(Exit::Config, format!("{place}: {error}{violation} ({})", error.hint()))
    })?;
    for note in upgraded.notes {
        eprintln!("{note}");
    }
    Ok(())
}

fn settings(args: &Args) -> Settings {
    let execute = args.simulate || args.in_place || !args.op_fail.is_empty();
    let schedule = args.run
        || args.show_scores
        || args.show_utilization
        || args.save_graph.is_some()
        || args.save_dotfile.is_some();
    Settings {
        schedule,
        execute,
        request: (args.output_as == OutputAs::Xml).then(output::request),
        quiet: args.quiet,
        scores: args.show_scores,
        utilization: args.show_utilization,
        attributes: args.show_attrs,
        failures_shown: args.show_failcounts,
        all_actions: args.all_actions,
        verbose: args.verbose > 0,
        date: args.set_datetime.clone(),
        injections: Injections {
            quorum: args.quorum.clone(),
            watchdog: args.watchdog.clone(),
            node_up: args.node_up.clone(),
            node_down: args.node_down.clone(),
            node_fail: args.node_fail.clone(),
            ticket_grant: args.ticket_grant.clone(),
            ticket_revoke: args.ticket_revoke.clone(),
            ticket_standby: args.ticket_standby.clone(),
            ticket_activate: args.ticket_activate.clone(),
            operations: args.op_inject.clone(),
        },
        failures: args.op_fail.clone(),
        wall_clock: Clock::start().unix_s(),
        keep_input: args.save_input.is_some(),
        graph: args.save_graph.is_some(),
        dot: args.save_dotfile.is_some(),
    }
}

/// The time given by `-t`, otherwise the time at which the input was saved, otherwise the current
/// time.
pub(crate) fn effective_time(asked: Option<&str>, cib: &Document) -> Result<Timestamp, Failure> {
    let now = Clock::start().local();
    let Some(text) = asked else {
        return Ok(simulate::execution_date(cib).map_or(now, clock::local));
    };
    crate::cli::shared::date::parse(text, now).map(|date| date.timestamp()).map_err(|error| {
        Failure::new(
            Exit::Usage,
            format!("'{text}' is not a time such as '2030-01-31 12:00': {error}"),
        )
    })
}
