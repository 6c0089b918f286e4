//! `crm_mon`: prints the state of the cluster.

mod simple;

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::PathBuf;

use clap::{ArgAction, CommandFactory, Parser};
use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::Status;
use lockstep_engine::listing::{
    DisplayOptions, FencingEvent, Page, Section, StatusContext, page_text, page_xml,
};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::attributes;

use super::answer::{Answer, Format, PACEMAKER};
use super::call::Common;
use super::place::Place;
use super::store::Store;
use super::{html, installed};
use crate::cli::commands::status;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

/// Time without news after which the display is made again, in milliseconds.
const WAIT_MS: u64 = 5_000;
/// Clears a terminal.
const CLEAR: &str = "\x1b[H\x1b[2J";

/// Provides a summary of cluster's current state
#[derive(Debug, Parser)]
#[command(name = "crm_mon", version, disable_version_flag = true, disable_help_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Once; on a terminal it is shown again whenever something happened
    #[arg(short = '1', long)]
    one_shot: bool,
    /// As XML, in the form before there was one for all tools
    #[arg(short = 'X', long)]
    as_xml: bool,
    /// One line and an exit code, for Nagios
    #[arg(short, long)]
    simple_status: bool,
    /// As a web page, into a file. Without one, print help
    #[arg(short = 'h', long, value_name = "FILE", num_args = 0..=1)]
    as_html: Option<Option<PathBuf>>,
    /// Print help
    #[arg(long, action = ArgAction::Help)]
    help: Option<bool>,
    /// Ignored
    #[arg(short = 'N', long, hide = true)]
    disable_ncurses: bool,
    #[arg(skip)]
    is_xml: bool,
    /// With --output-as=html: the title of the page
    #[arg(long, value_name = "TITLE")]
    html_title: Option<String>,
    /// Sections to show: all, attributes, bans:PREFIX, counts, dc, default, failcounts, failures,
    /// fencing, none, …
    #[arg(short = 'I', long, value_name = "SECTIONS")]
    include: Vec<String>,
    /// Sections to leave out
    #[arg(short = 'U', long, value_name = "SECTIONS")]
    exclude: Vec<String>,
    /// Only what is about a node, or about nodes with a tag
    #[arg(long, value_name = "NODE")]
    node: Option<String>,
    /// Only what is about a resource, or about resources with a tag
    #[arg(long, value_name = "RSC")]
    resource: Option<String>,
    /// Group resources by node
    #[arg(short = 'n', long)]
    group_by_node: bool,
    /// Display inactive resources
    #[arg(short = 'r', long)]
    inactive: bool,
    /// Display resource fail counts
    #[arg(short, long)]
    failcounts: bool,
    /// Display resource operation history
    #[arg(short, long)]
    operations: bool,
    /// Display resource operation history with timing details
    #[arg(short, long)]
    timing_details: bool,
    /// Display cluster tickets
    #[arg(short = 'c', long)]
    tickets: bool,
    /// Show fence history: 0 off, 1 failures, 2 also successes, 3 all of them
    #[arg(short = 'm', long, value_name = "LEVEL", num_args = 0..=1, default_missing_value = "2")]
    fence_history: Option<u8>,
    /// Display negative location constraints, optionally filtered by id prefix
    #[arg(short = 'L', long, value_name = "PREFIX", num_args = 0..=1, default_missing_value = "")]
    neg_locations: Option<String>,
    /// Display node attributes
    #[arg(short = 'A', long)]
    show_node_attributes: bool,
    /// Without times
    #[arg(short = 'Q', long, hide = true)]
    quiet: bool,
    /// Hide all headers
    #[arg(short = 'D', long)]
    hide_headers: bool,
    /// Show more details (node IDs, individual clone instances)
    #[arg(short = 'R', long)]
    show_detail: bool,
    /// Show the descriptions of resources
    #[arg(long)]
    show_description: bool,
    /// Count resources instead of naming them one by one
    #[arg(short, long)]
    brief: bool,
    /// Ignored: what is under way is always shown
    #[arg(short = 'j', long, hide = true)]
    pending: bool,
    /// Ignored: it is shown again when something happened
    #[arg(short, long, value_name = "TIME")]
    interval: Option<String>,
    /// Run in the background (not here: a service of yours can do that)
    #[arg(short, long)]
    daemonize: bool,
    /// A CIB to show in the cluster's place
    #[arg(short, long, value_name = "FILE", hide = true)]
    xml_file: Option<PathBuf>,
    /// Ignored, as by Pacemaker: `crm status` passes on words that it does not know
    #[arg(hide = true)]
    words: Vec<String>,
}

pub(super) fn run(mut arguments: Args, answer: &mut Answer) -> Outcome {
    if arguments.daemonize {
        let message = "Lockstep's crm_mon does not run in the background: alerts of the configuration call your program \
                       when something happens";
        return Err(Failure::new(Exit::Unimplemented, message));
    }
    if let Some(file) = arguments.xml_file.take() {
        arguments.place.work_on(file);
    }
    let store = arguments.place.store()?;
    arguments.is_xml = answer.is_xml() || arguments.as_xml || arguments.simple_status;
    if arguments.simple_status {
        return simple::report(show(&arguments, &store), answer);
    }
    let title = arguments.html_title.as_deref().unwrap_or("Cluster Status");
    let web_page = || show(&arguments, &store).map(|text| html::page(title, &text));
    match &arguments.as_html {
        Some(None) => return answer.say(&Args::command().render_help().to_string()),
        Some(Some(file)) => return output::print_to(Some(file), &web_page()?),
        None if answer.format() == Format::Html => return answer.be(web_page()?),
        None => {}
    }
    let watches = !arguments.one_shot && !arguments.is_xml && std::io::stdout().is_terminal();
    match store.cluster() {
        Some(live) if watches => watch(&arguments, &store, live),
        _ => answer.be(show(&arguments, &store)?),
    }
}

/// Shows it again whenever something happened, until it is interrupted.
fn watch(arguments: &Args, store: &Store, live: &Live) -> Outcome {
    let mut after = 0;
    loop {
        let page = show(arguments, store)?;
        output::print_raw(&format!("{CLEAR}{}", lockstep_base::text::for_terminal(&page)))?;
        after = live.brief_status()?.controller.applied.max(after);
        live.ask(|client| client.events(after, WAIT_MS))?;
    }
}

fn show(arguments: &Args, store: &Store) -> Result<String, Failure> {
    let mut cib = store.state()?;
    let status = match store.cluster() {
        Some(live) => Some(live.status()?),
        None => {
            // An older file means the same in the words of the newest schema.
            let _ = lockstep_engine::schema::upgrade(&mut cib);
            None
        }
    };
    if store.cluster().is_some() {
        add_features(&mut cib);
    }
    let zone = clock::zone();
    if let Some(at) = status.as_ref().and_then(|status| status.configured_at) {
        let root = cib.root();
        cib.set_attr(root, "cib-last-written", &zone.ctime(at));
    }
    let request = output::request();
    let fenced = status.as_ref().map_or_else(Vec::new, fenced);
    let leader = match &status {
        // As under Pacemaker, a partition without quorum has a DC of its own. Monitoring looks for that line.
        Some(status) if cib.attr(cib.root(), "have-quorum") == Some("0") => {
            Some(status.controller.node.clone())
        }
        Some(status) => status.controller.leader_node.clone(),
        None => dc(&cib),
    };
    let (stack, version) = match store.cluster() {
        Some(_) => ("lockstep", env!("CARGO_PKG_VERSION")),
        None => {
            let noted =
                |name| lockstep_model::cluster::status::option(&cib, name).unwrap_or("unknown");
            (noted("cluster-infrastructure"), noted("dc-version"))
        }
    };
    let asked = StatusContext {
        request: &request,
        fenced: &fenced,
        stack,
        leader: leader.as_deref().map(|name| (name, version)),
        at: Clock::start().unix_s(),
        zone: &zone,
    };
    let mut page = page(arguments)?;
    page.is_live = status.is_some();
    page.host = status.as_ref().map(|status| status.controller.node.as_str());
    if leader.is_none() && !arguments.is_xml {
        // Whatever is asked for: without a leader nothing else may be true.
        page.sections.insert(Section::Dc);
    }
    let shown = if arguments.is_xml {
        page_xml(&cib, &asked, &page).map(|mut document| {
            if arguments.as_xml {
                as_before(&mut document);
            }
            installed::fit(&mut document);
            document.to_xml()
        })
    } else {
        page_text(&cib, &asked, &page)
    };
    shown.map_err(|error| Failure::new(Exit::Config, error))
}

/// The form of an answer before there was one for all tools.
fn as_before(answer: &mut Document) {
    let root = answer.root();
    answer.rename(root, "crm_mon");
    for name in ["api-version", "request"] {
        if let Some(name) = answer.find_name(name) {
            answer.remove_attr(root, name);
        }
    }
    answer.set_attr(root, "version", PACEMAKER);
    if let Some(status) = answer.child(root, "status") {
        answer.remove(status);
    }
}

/// What nodes that are up support, as Pacemaker's controllers note it: Lockstep's are never older
/// than this.
fn add_features(cib: &mut Document) {
    for name in lockstep_model::cluster::status::node_names(cib) {
        let state = lockstep_model::cluster::status::find_state(cib, &name);
        let is_member = state.and_then(|state| cib.attr(state, "in_ccm"));
        if is_member.is_some_and(|since| since != "0" && since != "false") {
            let features = Some(lockstep_daemon::host::agent::FEATURE_SET);
            attributes::set_transient(cib, &name, "#feature-set", features);
        }
    }
}

/// The fencings, the latest first.
pub(super) fn fenced(status: &Status) -> Vec<FencingEvent> {
    status.fencing.iter().rev().map(status::fenced).collect()
}

/// The node that led when a file was written.
fn dc(cib: &Document) -> Option<String> {
    let id = cib.attr(cib.root(), "dc-uuid")?;
    let nodes = lockstep_model::edit::section(cib, "nodes")?;
    let mut nodes = cib.children_named(nodes, "node");
    let dc = nodes.find(|node| cib.id(*node) == Some(id))?;
    cib.attr(dc, "uname").map(str::to_owned)
}

/// The sections and details that the arguments ask for.
fn page(arguments: &Args) -> Result<Page<'_>, Failure> {
    let usual = || {
        if arguments.is_xml { BTreeSet::from(Section::ALL) } else { BTreeSet::from(Section::USUAL) }
    };
    let mut sections = usual();
    let mut bans = arguments.neg_locations.as_deref().unwrap_or_default();
    let excluded = || arguments.exclude.iter().flat_map(|list| list.split(','));
    if excluded().any(|name| name == "all") {
        sections.clear();
    }
    for name in arguments.include.iter().flat_map(|list| list.split(',')) {
        match name {
            "all" => sections.extend(Section::ALL.iter().filter(|one| **one != Section::Options)),
            "none" => sections.clear(),
            "default" | "defaults" => sections.extend(usual()),
            _ => {
                let (name, prefix) = name.split_once(':').unwrap_or((name, ""));
                sections.extend(named(name, "--include")?);
                if name == "bans" {
                    bans = prefix;
                }
            }
        }
    }
    for (is_wanted, name) in [
        (arguments.failcounts, "failcounts"),
        (arguments.operations || arguments.timing_details, "operations"),
        (arguments.tickets, "tickets"),
        (arguments.neg_locations.is_some(), "bans"),
        (arguments.show_node_attributes, "attributes"),
        (arguments.fence_history.is_some_and(|level| level > 1), "fencing"),
        (arguments.fence_history == Some(1), "fencing-failed"),
    ] {
        if is_wanted {
            sections.extend(Section::named(name));
        }
    }
    for name in excluded().filter(|name| !["all", "none"].contains(name)) {
        let out = named(name, "--exclude")?;
        sections.retain(|one| !out.contains(one));
    }
    if arguments.quiet {
        sections.remove(&Section::Times);
    }
    let fencing = Section::named("fencing");
    sections.retain(|one| match one {
        one if fencing.contains(one) => arguments.fence_history != Some(0),
        one => !arguments.hide_headers || !Section::named("summary").contains(one),
    });
    Ok(Page {
        sections,
        look: DisplayOptions {
            by_node: arguments.group_by_node,
            brief: arguments.brief,
            inactive: arguments.inactive,
            detail: arguments.show_detail,
            descriptions: arguments.show_description,
            timing: arguments.timing_details,
            no_nodes: false,
            node: arguments.node.as_deref(),
            resource: arguments.resource.as_deref(),
        },
        bans,
        is_live: false,
        host: None,
    })
}

fn named(name: &str, option: &str) -> Result<&'static [Section], Failure> {
    let found = Section::named(name);
    if !found.is_empty() {
        Ok(found)
    } else {
        Err(Failure::new(
            Exit::Usage,
            format!(
                "{option} {name}: there is no such section, but all, attributes, bans:PREFIX, counts, dc, default, \
             failcounts, failures, fencing, fencing-failed, fencing-pending, fencing-succeeded, maint-mode, \
             nodes, none, operations, options, resources, stack, summary, tickets, times"
            ),
        ))
    }
}
