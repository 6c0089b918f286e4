//! `cibadmin`: queries and changes the CIB.

mod access;

use std::path::PathBuf;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::schemas::empty_cib;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::schema::{self, Version};
use lockstep_engine::{patch, places};
use lockstep_model::acl;
use lockstep_model::cluster::status;
use lockstep_model::edit::object::{self, NotDone};
use md5::{Digest as _, Md5};

use super::answer::Answer;
use super::call::{Common, caller_has};
use super::place::Place;
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::notes;

/// Query and edit the Pacemaker configuration
#[derive(Debug, Parser)]
#[command(name = "cibadmin", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    task: TaskArgs,
    /// Read XML from a file
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Take this XML
    #[arg(short = 'X', long, value_name = "XML")]
    xml_text: Option<String>,
    /// Read XML from standard input
    #[arg(short = 'p', long)]
    xml_pipe: bool,
    /// A section only
    #[arg(short = 'o', long, alias = "obj_type", value_name = "SECTION")]
    scope: Option<String>,
    /// What a path leads to only
    #[arg(short = 'A', long, value_name = "PATH")]
    xpath: Option<String>,
    /// Also what is dangerous
    #[arg(short, long)]
    force: bool,
    /// With -M: create what does not exist
    #[arg(short = 'c', long)]
    allow_create: bool,
    /// With -M: treat `name++` and `name+=N` as sums (always done)
    #[arg(long)]
    score: bool,
    /// With -Q: without what is inside
    #[arg(short = 'n', long)]
    no_children: bool,
    /// With --xpath: paths to what it leads to
    #[arg(short = 'e', long)]
    node_path: bool,
    /// With -Q: mark what --user may see and change: `text`, `color` or `namespace`
    #[arg(short = 'S', long, value_name = "FORM", num_args = 0..=1, default_missing_value = "auto", require_equals = true)]
    show_access: Option<String>,
    /// Act with the rights of this user (only root and hacluster can)
    #[arg(short = 'U', long, value_name = "USER")]
    user: Option<String>,
    /// Ignored: every answer is this controller's
    #[arg(short, long, hide = true)]
    local: bool,
    /// Ignored: all controllers have the same CIB
    #[arg(short = 'N', long, alias = "host", hide = true)]
    node: Option<String>,
    /// Ignored
    #[arg(short = 's', long, hide = true)]
    sync_call: bool,
    /// Ignored
    #[arg(short, long, value_name = "SECONDS")]
    timeout: Option<String>,
}

/// What is to be done; a query if nothing is said.
#[derive(Debug, clap::Args)]
#[group(skip)]
struct TaskArgs {
    /// Print it
    #[arg(short = 'Q', long)]
    query: bool,
    /// Add an object that is not there yet
    #[arg(short = 'C', long)]
    create: bool,
    /// Change an object wherever it is
    #[arg(short = 'M', long)]
    modify: bool,
    /// Apply a difference, as crm_diff writes it
    #[arg(short = 'P', long)]
    patch: bool,
    /// Replace the object that has the same name and id
    #[arg(short = 'R', long)]
    replace: bool,
    /// Remove the first object that has these attributes, or that a path leads to
    #[arg(short = 'D', long)]
    delete: bool,
    /// With --xpath: remove all that it leads to
    #[arg(short = 'd', long)]
    delete_all: bool,
    /// Bring it to the latest schema
    #[arg(short = 'u', long)]
    upgrade: bool,
    /// Remove everything but the nodes
    #[arg(short = 'E', long)]
    erase: bool,
    /// Increase the epoch
    #[arg(short = 'B', long)]
    bump: bool,
    /// The digest of XML, as Pacemaker has it beside its files
    #[arg(short = '5', long)]
    md5_sum: bool,
    /// The digest of XML, as Pacemaker's controllers compare it
    #[arg(short = '6', long)]
    md5_sum_versioned: bool,
    /// Print an empty CIB
    #[arg(short = 'a', long, alias = "blank", value_name = "SCHEMA", num_args = 0..=1, default_missing_value = "")]
    empty: Option<String>,
}

pub(super) fn run(mut arguments: Args, answer: &mut Answer) -> Outcome {
    if let Some(user) = arguments.user.take_if(|_| arguments.show_access.is_none()) {
        arguments.place.act_as(&user);
    }
    perform(&arguments, answer)
}

fn perform(arguments: &Args, answer: &mut Answer) -> Outcome {
    let task = &arguments.task;
    let dangerous = task.upgrade || task.erase || task.delete_all;
    if dangerous && !arguments.force {
        let message = "The supplied command is considered dangerous. To prevent accidental \
                       destruction of the cluster, the --force flag is required in order to proceed.";
        return Err(Failure::new(Exit::NotSafe, message));
    }
    if let Some(schema) = &task.empty {
        return answer.document("output", &empty_cib(schema).to_xml());
    }
    if task.md5_sum || task.md5_sum_versioned {
        let digest = digest(arguments.input()?, task.md5_sum);
        return answer.tell(&format!("{digest}\n"), |answer| {
            answer.element("md5-sum", &[("digest", &digest)]);
        });
    }
    if task.patch {
        let diff = arguments.input()?;
        change(arguments, |cib| {
            patch::apply(cib, &diff).map_err(|error| {
                Failure::new(Exit::BadData, format!("CIB API call failed: {error}"))
            })
        })
    } else if task.create {
        create(arguments, answer)
    } else if task.modify {
        modify(arguments)
    } else if task.replace {
        replace(arguments)
    } else if task.delete || task.delete_all {
        delete(arguments)
    } else if task.upgrade {
        upgrade(arguments, answer)
    } else if task.erase {
        change(arguments, |cib| {
            erase(cib, arguments.place.is_on_file());
            Ok(())
        })
    } else if task.bump {
        change(arguments, |cib| {
            status::bump(cib, "epoch");
            Ok(())
        })
    } else {
        query(arguments, answer)
    }
}

fn create(arguments: &Args, answer: &mut Answer) -> Outcome {
    let object = arguments.input()?;
    let mut done = Ok(());
    let changed = change(arguments, |cib| {
        done = object::create(cib, arguments.scope.as_deref(), &object);
        done.map_err(not_done)
    });
    if done == Err(NotDone::Exists) {
        answer.say(&failed(&object, "cib_create").to_xml())?;
    }
    changed
}

fn modify(arguments: &Args) -> Outcome {
    let object = arguments.input()?;
    let (scope, may_create) = (arguments.scope.as_deref(), arguments.allow_create);
    change(arguments, |cib| match &arguments.xpath {
        None => object::modify(cib, scope, &object, may_create).map_err(not_done),
        Some(path) => {
            let found = select(cib, path)?;
            object::merge(cib, first(&found)?, &object, object.root());
            Ok(())
        }
    })
}

fn delete(arguments: &Args) -> Outcome {
    let Some(path) = &arguments.xpath else {
        let object = arguments.input()?;
        let scope = arguments.scope.as_deref();
        return change(arguments, |cib| object::delete(cib, scope, &object).map_err(not_done));
    };
    change(arguments, |cib| {
        let found = select(cib, path)?;
        let count = if arguments.task.delete_all { found.len() } else { 1 };
        // Elements within others go first.
        for e in found.into_iter().take(count).rev() {
            cib.remove(e);
        }
        Ok(())
    })
}

impl Args {
    /// The XML that was given.
    fn input(&self) -> Result<Document, Failure> {
        let source = match (&self.xml_file, &self.xml_text) {
            (Some(path), _) => Source::file(path),
            (None, Some(text)) => Source::Text(text.clone()),
            (None, None) if self.xml_pipe => Source::StandardInput,
            (None, None) => {
                let message = "The supplied command requires input via --xml-file, --xml-text, or \
                               --xml-pipe";
                return Err(Failure::new(Exit::Usage, message));
            }
        };
        let unreadable =
            |error| Failure::new(Exit::BadData, format!("Couldn't parse input: {error}"));
        cib_file::read(&source).map_err(unreadable)
    }
}

fn not_done(error: NotDone) -> Failure {
    let exit = match error {
        NotDone::Exists => Exit::Exists,
        NotDone::Missing => Exit::NoSuch,
    };
    Failure::new(exit, format!("CIB API call failed: {error}"))
}

fn select(cib: &Document, path: &str) -> Result<Vec<ElementId>, Failure> {
    acl::select(cib, path).map_err(|error| Failure::new(Exit::Usage, format!("{path}: {error}")))
}

fn first(found: &[ElementId]) -> Result<ElementId, Failure> {
    found.first().copied().ok_or_else(|| not_done(NotDone::Missing))
}

/// Changes the configuration. What only the cluster's status would be changed by is refused:
/// controllers write there what they observe.
fn change(arguments: &Args, mut edit: impl FnMut(&mut Document) -> Outcome) -> Outcome {
    let store = arguments.place.store()?.insisting(arguments.force || is_forced_by_pcs());
    let is_cluster = store.cluster().is_some();
    let changed = store.change(|cib| {
        let before = is_cluster.then(|| cib.clone());
        edit(cib)?;
        match before {
            Some(before) if forgets_removed_nodes(&before, cib) => {
                // The cluster forgets their states by itself.
                *cib = before;
                Ok(())
            }
            Some(before) if changes_status_only(&before, cib) => {
                let message = "the cluster itself observes its status (`crm_resource --refresh` has it \
                               look again, `crm_node --remove` forgets a node)";
                Err(Failure::new(Exit::Unimplemented, message))
            }
            _ => Ok(()),
        }
    })?;
    if arguments.common.verbose > 0 {
        notes::remark_in("the configuration", &changed.notes);
    }
    Ok(())
}

/// Whether the caller is `pcs resource create` or `update` with `--force`. pcs does not pass that option on.
fn is_forced_by_pcs() -> bool {
    caller_has(&["--force"])
        && (caller_has(&["resource", "create"]) || caller_has(&["resource", "update"]))
}

fn changes_status_only(before: &Document, after: &Document) -> bool {
    let without = |cib: &Document| {
        let mut cib = cib.clone();
        let root = cib.root();
        places::remove_children(&mut cib, root, "status");
        cib.to_xml()
    };
    before.to_xml() != after.to_xml() && without(before) == without(after)
}

/// Whether a change only deletes the states of nodes that the configuration no longer lists, as crmsh does after it has
/// removed a node.
fn forgets_removed_nodes(before: &Document, after: &Document) -> bool {
    let mut expected = before.clone();
    let deleted = |state: &ElementId| {
        let node = before.attr(*state, "uname").unwrap_or_default();
        places::node(before, node).is_none() && places::node_state(after, node).is_none()
    };
    let deleted: Vec<ElementId> = places::node_states(before).filter(deleted).collect();
    for state in &deleted {
        expected.remove(*state);
    }
    !deleted.is_empty() && expected.to_xml() == after.to_xml()
}

fn replace(arguments: &Args) -> Outcome {
    let object = arguments.input()?;
    let scope = arguments.scope.as_deref();
    change(arguments, |cib| {
        if let Some(path) = &arguments.xpath {
            let old = first(&select(cib, path)?)?;
            object::exchange(cib, old, &object, object.root());
            return Ok(());
        }
        let is_whole = object.name(object.root()) == "cib" && scope.is_none();
        let version = |cib| ["admin_epoch", "epoch"].map(|counter| status::number(cib, counter));
        if is_whole && version(&object) < version(cib) {
            let message = "CIB API call failed: Update was older than existing configuration";
            return Err(Failure::new(Exit::Old, message));
        }
        let observed = (is_whole && !arguments.place.is_on_file()).then(|| cib.clone());
        object::replace(cib, scope, &object).map_err(not_done)?;
        if let Some(observed) = observed {
            keep_status(cib, &observed);
        }
        Ok(())
    })
}

/// Gives a CIB the status that the cluster has observed. A saved CIB has an older one, which is not meant as a change.
fn keep_status(cib: &mut Document, observed: &Document) {
    let root = cib.root();
    places::remove_children(cib, root, "status");
    if let Some(status) = observed.child(observed.root(), "status") {
        cib.copy_from(observed, status, root);
    }
}

fn upgrade(arguments: &Args, answer: &mut Answer) -> Outcome {
    let mut upgraded = false;
    change(arguments, |cib| {
        let done = schema::upgrade(cib)
            .map_err(|error| Failure::new(Exit::Config, format!("{error} ({})", error.hint())))?;
        upgraded = done.from.is_some_and(|from| from != Version::LATEST);
        if upgraded && arguments.place.is_on_file() {
            begin_again(cib);
        }
        Ok(())
    })?;
    if upgraded {
        Ok(())
    } else {
        answer.say("Upgrade unnecessary: Schema is already the latest available\n")
    }
}

/// The MD5 sum of some XML, written without anything between elements: as Pacemaker has it beside
/// its files, or without what a controller notes about the last change, which others may have seen
/// at another time.
pub(super) fn digest(mut xml: Document, on_disk: bool) -> String {
    const NOTES: [&str; 5] =
        ["crm-debug-origin", "cib-last-written", "update-origin", "update-client", "update-user"];
    if !on_disk {
        let all: Vec<ElementId> = xml.subtree(xml.root()).collect();
        for name in NOTES.iter().filter_map(|name| xml.find_name(name)).collect::<Vec<_>>() {
            for e in &all {
                xml.remove_attr(*e, name);
            }
        }
    }
    let compact: String = xml.to_xml().lines().map(str::trim_start).collect();
    let digest = if on_disk { Md5::digest(format!(" {compact}\n")) } else { Md5::digest(compact) };
    hex::encode(digest)
}

/// Where an element is, as an XPath.
fn path(cib: &Document, e: ElementId) -> String {
    let above: Vec<ElementId> = std::iter::successors(Some(e), |e| cib.parent(*e)).collect();
    let steps = above.into_iter().rev().map(|e| match cib.id(e) {
        Some(id) => format!("/{}[@id='{id}']", cib.name(e)),
        None => format!("/{}", cib.name(e)),
    });
    steps.collect()
}

/// Begins a new generation of the CIB, so that it is newer than everything before.
fn begin_again(cib: &mut Document) {
    status::bump(cib, "admin_epoch");
    let root = cib.root();
    for counter in ["epoch", "num_updates"] {
        cib.set_attr(root, counter, "0");
    }
}

/// What Pacemaker prints about an update that it refuses.
fn failed(object: &Document, operation: &str) -> Document {
    let mut failed = Document::new("failed");
    let root = failed.root();
    let update = failed.append(root, "failed_update");
    let id = object.id(object.root()).unwrap_or_default();
    for (name, value) in [
        ("id", id),
        ("object-type", object.name(object.root())),
        ("operation", operation),
        ("reason", "File exists"),
    ] {
        failed.set_attr(update, name, value);
    }
    failed.copy_from(object, object.root(), update);
    failed
}

/// Leaves an empty configuration. On a cluster the nodes stay, without attributes.
fn erase(cib: &mut Document, is_file: bool) {
    if is_file {
        let root = cib.root();
        places::remove_children(cib, root, "status");
        cib.append(root, "status");
        begin_again(cib);
    }
    let root = cib.root();
    let configuration = status::child_or_new(cib, root, "configuration");
    let sections: Vec<ElementId> = cib.children(configuration).collect();
    for section in sections {
        let within: Vec<ElementId> = match cib.name(section) {
            "nodes" if !is_file => {
                cib.children(section).flat_map(|node| cib.children(node)).collect()
            }
            _ => cib.children(section).collect(),
        };
        for e in within {
            cib.remove(e);
        }
    }
}

fn query(arguments: &Args, answer: &mut Answer) -> Outcome {
    let store = arguments.place.store()?;
    let mut cib = store.cib_with_pending()?;
    if store.cluster().is_some() {
        super::installed::word_node_states(&mut cib);
    }
    if let Some(form) = &arguments.show_access {
        let user = arguments.user.as_deref();
        let user = user.ok_or_else(|| Failure::new(Exit::Usage, "--show-access needs --user"))?;
        return answer.document("output", &access::shown(&cib, user, form)?);
    }
    let found = match &arguments.xpath {
        Some(path) => select(&cib, path)?,
        None => object::find(&cib, arguments.scope.as_deref()).into_iter().collect(),
    };
    let Some((first, more)) = found.split_first() else {
        return Err(not_done(NotDone::Missing));
    };
    if arguments.node_path && arguments.xpath.is_some() {
        let lines = found.iter().map(|e| path(&cib, *e) + "\n");
        return answer.document("output", &lines.collect::<String>());
    }
    if more.is_empty() {
        return answer.document("output", &xml(&cib, *first, arguments.no_children));
    }
    let all = found.iter().map(|e| xml(&cib, *e, arguments.no_children));
    let inside = all.collect::<String>();
    let inside: String = inside.lines().map(|line| format!("  {line}\n")).collect();
    answer.document("output", &format!("<xpath-query>\n{inside}</xpath-query>\n"))
}

fn xml(cib: &Document, e: ElementId, no_children: bool) -> String {
    if !no_children {
        let mut text = String::new();
        cib.write_xml(e, &mut text);
        return text;
    }
    let mut alone = Document::new(cib.name(e));
    let root = alone.root();
    for (name, value) in cib.attrs(e) {
        alone.set_attr(root, name, value);
    }
    alone.to_xml()
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn the_state_of_a_node_can_be_deleted_once_the_node_is_removed() {
        let cib = |nodes: &str, states: &str| {
            let text = format!(
                "<cib><configuration><nodes>{nodes}</nodes></configuration><status>{states}</status></cib>"
            );
            Document::parse(text.as_bytes(), &Limits::default()).expect("XML")
        };
        let (n1, n2) = (r#"<node_state uname="n1"/>"#, r#"<node_state uname="n2"/>"#);
        let both = format!("{n1}{n2}");
        let listed = r#"<node uname="n1"/>"#;
        assert!(forgets_removed_nodes(&cib(listed, &both), &cib(listed, n1)));
        assert!(
            !forgets_removed_nodes(&cib(listed, &both), &cib(listed, n2)),
            "n1 is still listed"
        );
        assert!(!forgets_removed_nodes(&cib(listed, n1), &cib(listed, n1)), "nothing was deleted");
    }
}
