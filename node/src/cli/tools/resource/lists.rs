//! Lists resources with their nodes, operations and constraints.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_engine::config::{self, ResolveError, Variant};
use lockstep_engine::id::ResourceId;
use lockstep_engine::listing::{
    self, DisplayOptions, Page, Section, StatusContext, page_text, page_xml,
};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::{Cluster, schema};
use lockstep_model::cluster::view::{self, Activities, Role};
use lockstep_model::edit;

use super::super::answer::Answer;
use super::super::installed;
use super::{Failure, Outcome, find, no_such};
use crate::cli::commands::explain;
use crate::cli::shared::live::Live;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// All cluster resources with status
    #[arg(short = 'L', long)]
    list: bool,
    /// Ids of all primitives
    #[arg(short = 'l', long)]
    list_raw: bool,
    /// Operations since resources were started last
    #[arg(short = 'O', long)]
    list_operations: bool,
    /// All operations
    #[arg(short = 'o', long)]
    list_all_operations: bool,
    /// Where it runs
    #[arg(short = 'W', long)]
    locate: bool,
    /// Location and colocation constraints of a resource
    #[arg(short = 'a', long)]
    constraints: bool,
    /// The same, and those of all that it is with
    #[arg(short = 'A', long)]
    stack: bool,
    /// With --constraints: as --stack. With --set-parameter and --meta: also on resources that are placed with it
    #[arg(long)]
    pub(super) recursive: bool,
    /// Why resources run where they do, and others not
    #[arg(short = 'Y', long)]
    why: bool,
}

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.lists;
    if arguments.list_raw {
        Some(raw(all, answer))
    } else if arguments.list_operations || arguments.list_all_operations {
        Some(operations(all, answer))
    } else if arguments.locate {
        Some(locate(all, answer))
    } else if arguments.constraints || arguments.stack {
        Some(constraints(all, answer))
    } else if arguments.why {
        Some(why(all, answer))
    } else if arguments.list {
        Some(list(all, all.resource.as_deref(), answer))
    } else {
        None
    }
}

/// The CIB in today's words.
pub(super) fn cib(all: &super::Args) -> Result<Document, Failure> {
    all.place.store()?.cib_with_pending().map(upgraded)
}

/// The same for a listing that every user may see.
fn public_cib(all: &super::Args) -> Result<Document, Failure> {
    all.place.store()?.state().map(upgraded)
}

fn upgraded(mut cib: Document) -> Document {
    // A CIB that cannot be upgraded is reported by the pass that reads it.
    let _ = schema::upgrade(&mut cib);
    cib
}

fn unreadable(error: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::Config, error)
}

fn look<'a>(all: &'a super::Args, resource: Option<&'a str>) -> DisplayOptions<'a> {
    DisplayOptions {
        inactive: true,
        no_nodes: true,
        node: all.node.as_deref(),
        resource,
        ..DisplayOptions::default()
    }
}

/// Lists a resource, or all of them.
pub(super) fn list(all: &super::Args, resource: Option<&str>, answer: &mut Answer) -> Outcome {
    let (cib, look) = (public_cib(all)?, look(all, resource));
    if answer.is_xml() {
        answer.lines(&elements(&cib, look)?);
    }
    answer.say(&listing(&cib, look)?)
}

/// Calls a function with what listings need to know besides the CIB.
fn with_context<T>(
    read: impl FnOnce(&StatusContext<'_>) -> Result<T, ResolveError>,
) -> Result<T, Failure> {
    let zone = clock::zone();
    let asked = StatusContext {
        request: "",
        stack: "lockstep",
        leader: None,
        at: Clock::start().unix_s(),
        zone: &zone,
        fenced: &[],
    };
    read(&asked).map_err(unreadable)
}

fn page(look: DisplayOptions<'_>) -> Page<'_> {
    Page { sections: BTreeSet::from([Section::Resources]), look, ..Page::default() }
}

fn listing(cib: &Document, look: DisplayOptions<'_>) -> Result<String, Failure> {
    with_context(|asked| page_text(cib, asked, &page(look)))
}

/// The same as elements for programs.
pub(super) fn elements(cib: &Document, look: DisplayOptions<'_>) -> Result<String, Failure> {
    let mut document = with_context(|asked| page_xml(cib, asked, &page(look)))?;
    installed::fit(&mut document);
    let mut text = String::new();
    if let Some(resources) = document.child(document.root(), "resources") {
        document.write_xml(resources, &mut text);
    }
    Ok(text)
}

/// What primitives of a resource do, a line each.
pub(super) fn state(all: &super::Args, cib: &Document, id: &str) -> Result<String, Failure> {
    let text = listing(cib, shown(all, id))?;
    let items = text.lines().map(|line| line.trim_start());
    let items = items.filter_map(|line| line.strip_prefix("* "));
    let items = items.filter(|item| !item.starts_with("Resource Group: "));
    Ok(items.map(|item| format!("{item}\n")).collect())
}

/// One resource, with its nodes.
pub(super) fn shown<'a>(all: &'a super::Args, id: &'a str) -> DisplayOptions<'a> {
    DisplayOptions { no_nodes: false, ..look(all, Some(id)) }
}

fn raw(all: &super::Args, answer: &mut Answer) -> Outcome {
    let cluster = Cluster::read(&public_cib(all)?, Live::now()).map_err(unreadable)?;
    let resources = cluster.state.resources.enumerate();
    let primitives = resources.filter(|(_, one)| matches!(one.variant, Variant::Primitive(_)));
    let ids: Vec<&str> = primitives.map(|(_, one)| one.id.as_str()).collect();
    let text: String = ids.iter().map(|id| format!("{id}\n")).collect();
    answer.names(&text, "resource names", Some("resource"), ids.into_iter())
}

fn operations(all: &super::Args, answer: &mut Answer) -> Outcome {
    let (zone, at) = (clock::zone(), Clock::start().unix_s());
    let active = all.lists.list_operations;
    let look = look(all, all.resource.as_deref());
    let found = listing::operations(&cib(all)?, at, &zone, look, active).map_err(unreadable)?;
    let text: String = found.iter().map(|operation| operation.text.as_str()).collect();
    answer.tell(&text, |answer| {
        if found.is_empty() {
            return;
        }
        answer.within("operations", &[], |answer| {
            for operation in &found {
                let attributes = operation.attributes.iter();
                let attributes: Vec<_> =
                    attributes.map(|(name, value)| (*name, value.as_str())).collect();
                answer.element("operation", &attributes);
            }
        });
    })
}

fn constraints(all: &super::Args, answer: &mut Answer) -> Outcome {
    let cib = cib(all)?;
    let mut id = all.id()?.to_owned();
    if !all.force {
        // Constraints are of the whole.
        let above = edit::with_parents(&cib, find(&cib, &id)?);
        if let Some(whole) = above.last().and_then(|e| cib.id(e)) {
            id = whole.to_owned();
        }
    }
    let (zone, at) = (clock::zone(), Clock::start().unix_s());
    let deep = all.lists.stack || all.lists.recursive;
    let found = listing::resource_constraints(&cib, at, &zone, &id, deep).map_err(unreadable)?;
    let (text, xml) = found.ok_or_else(no_such)?;
    answer.tell(&text, |answer| answer.lines(&xml.to_xml()))
}

/// Says which resources run. For people, the reasons follow.
fn why(all: &super::Args, answer: &mut Answer) -> Outcome {
    let cib = cib(all)?;
    let cluster = Cluster::read(&cib, Live::now()).map_err(unreadable)?;
    let asked: Vec<(&str, ElementId)> = match &all.resource {
        Some(id) => vec![(id, find(&cib, id)?)],
        None => {
            let resources = edit::section(&cib, "resources");
            let all = resources.into_iter().flat_map(|e| cib.children(e));
            let all = all.filter(|e| edit::is_resource(&cib, *e));
            all.filter_map(|e| Some((cib.id(e)?, e))).collect()
        }
    };
    let activities = activities(&cib);
    let mut by_name = BTreeMap::new();
    for (id, resource) in cluster.state.resources.enumerate() {
        by_name.entry(resource.id.as_str()).or_insert(id);
        by_name.entry(resource.config_id.as_str()).or_insert(id);
    }
    let mut told = Vec::new();
    for (id, element) in asked {
        let nodes = running(&cib, element, &activities);
        let is_there = |node: &String| nodes.iter().any(|(found, _)| found == node);
        let runs = all.node.as_ref().map_or(!nodes.is_empty(), is_there);
        let check = by_name.get(id).map(|found| Check::of(&cluster, *found, all.node.as_deref()));
        told.push((id.to_owned(), runs, check.unwrap_or_default()));
    }
    let on = all.node.as_ref();
    let on = on.map_or_else(String::new, |node| format!(" on host {node}"));
    let lines = told.iter().map(|(id, runs, _)| {
        let not = if *runs { "" } else { "not " };
        format!("Resource {id} is {not}running{on}\n")
    });
    answer.tell(&lines.collect::<String>(), |answer| reasons(answer, all, &told))?;
    if answer.is_xml() {
        return Ok(());
    }
    let question = explain::Question {
        resource: all.resource.clone(),
        node: all.node.clone(),
        action: None,
        json: false,
    };
    answer.flush()?;
    explain::about(&question, "the CIB", &cib, Live::now(), explain::LIVE)
}

/// What keeps a resource from running, or from being managed, as Pacemaker tells it to programs.
#[derive(Default)]
struct Check(Vec<(&'static str, String)>);

impl Check {
    fn of(cluster: &Cluster, resource: ResourceId, node: Option<&str>) -> Self {
        let state = &cluster.state;
        let (configured, observed) = (&state.resources[resource], &state.resource_states[resource]);
        let mut check = Vec::new();
        let role =
            configured.meta_text.get("target-role").and_then(|text| config::Role::parse(text));
        match role {
            Some(config::Role::Stopped) => check.push(("remain_stopped", "true".to_owned())),
            Some(config::Role::Unpromoted) if configured.promotable => {
                check.push(("promotable", "false".to_owned()));
            }
            _ => {}
        }
        if !observed.managed {
            check.push(("unmanaged", "true".to_owned()));
        }
        if let Some((node, _)) = observed.lock {
            check.push(("locked-to", state.nodes[node].name.clone()));
        }
        let mut nodes = state.nodes.enumerate();
        let node = node.and_then(|name| nodes.find(|(_, known)| known.name == name));
        if node.is_some_and(|(node, _)| listing::is_unhealthy(cluster, node)) {
            check.push(("unhealthy", "true".to_owned()));
        }
        Self(check)
    }

    fn write(&self, answer: &mut Answer, id: &str) {
        let found = self.0.iter().map(|(name, value)| (*name, value.as_str()));
        answer.element("check", &[("id", id)].into_iter().chain(found).collect::<Vec<_>>());
    }
}

/// Which resources run, for programs.
fn reasons(answer: &mut Answer, all: &super::Args, told: &[(String, bool, Check)]) {
    let (Some(_), [(id, runs, check)]) = (&all.resource, told) else {
        answer.within("reason", &[], |answer| {
            answer.within("resources", &[], |answer| {
                for (id, runs, check) in told {
                    let runs = runs.to_string();
                    let mut attributes = vec![("id", id.as_str()), ("running", runs.as_str())];
                    attributes.extend(all.node.as_deref().map(|node| ("host", node)));
                    answer.within("resource", &attributes, |answer| check.write(answer, id));
                }
            });
        });
        return;
    };
    let running = runs.to_string();
    let attributes = match &all.node {
        Some(node) if *runs => vec![("running_on", node.as_str())],
        Some(_) => Vec::new(),
        None => vec![("running", running.as_str())],
    };
    answer.within("reason", &attributes, |answer| check.write(answer, id));
}

/// Nodes on which primitives of a resource run, and in which roles; each once, also if all members
/// of a group are there.
fn running(cib: &Document, resource: ElementId, activities: &Activities) -> Vec<(String, Role)> {
    let inside = cib.subtree(resource).filter(|e| cib.name(*e) == "primitive");
    let active = inside.filter_map(|e| activities.get(cib.id(e)?)).flatten();
    let active = active.filter(|active| active.role != Role::Stopped);
    let mut nodes = Vec::new();
    for found in active.map(|active| (active.node.clone(), active.role)) {
        if !nodes.contains(&found) {
            nodes.push(found);
        }
    }
    nodes
}

fn activities(cib: &Document) -> Activities {
    view::resources_at(cib, Live::now()).into_iter().map(|one| (one.id, one.active)).collect()
}

/// Prints the nodes on which the primitives of a resource run.
fn locate(all: &super::Args, answer: &mut Answer) -> Outcome {
    let (cib, id) = (public_cib(all)?, all.id()?);
    let resource = find(&cib, id)?;
    let mut nodes = running(&cib, resource, &activities(&cib));
    if id.contains(':') {
        let cluster = Cluster::read(&cib, Live::now()).map_err(unreadable)?;
        nodes.retain(|(node, _)| is_instance_on(&cluster, id, node));
    }
    let lines = nodes.iter().map(|(node, role)| {
        let role = if *role == Role::Promoted { " Promoted" } else { "" };
        if all.quiet {
            format!("{node}\n")
        } else {
            format!("resource {id} is running on: {node}{role}\n")
        }
    });
    let text: String = lines.collect();
    if nodes.is_empty() && !all.quiet && !answer.is_xml() {
        eprintln!("resource {id} is NOT running");
    }
    answer.tell(&text, |answer| {
        answer.within("nodes", &[("resource", id)], |answer| {
            for (node, role) in &nodes {
                match role {
                    Role::Promoted => answer.text("node", &[("state", "promoted")], node),
                    _ => answer.text("node", &[], node),
                }
            }
        });
    })
}

/// Whether an instance of a clone, named with its number, runs on a node.
fn is_instance_on(cluster: &Cluster, id: &str, node: &str) -> bool {
    let state = &cluster.state;
    let mut all = state.resources.enumerate();
    let found = all.find(|(_, resource)| resource.id == id);
    let active = found.map(|(instance, _)| &state.resource_states[instance].active_on);
    active.into_iter().flatten().any(|on| state.nodes[*on].name == node)
}
