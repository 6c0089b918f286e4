//! Finds resources and nodes by the names that an operator gives.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::MembersAnswer;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::spelling::nearest;
use lockstep_model::cluster::status;
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit;
use lockstep_model::operation::{self, Impossible};

use super::failure::Failure;
use super::live::Live;

/// Finds a configured resource.
pub(crate) fn find(cib: &Document, id: &str) -> Result<ElementId, Failure> {
    edit::resource(cib, id).ok_or_else(|| refusal(cib, Impossible::NoResource(id.to_owned())))
}

/// The error about an operation that is impossible in a CIB.
pub(crate) fn refusal(cib: &Document, why: Impossible) -> Failure {
    match why {
        Impossible::NoResource(id) => {
            let resources = edit::section(cib, "resources").into_iter();
            let resources = resources.flat_map(|e| cib.descendants(e));
            let known = resources.filter(|e| edit::is_resource(cib, *e)).filter_map(|e| cib.id(e));
            no_such("resource", &id, known, "lockstep resource list")
        }
        Impossible::NoNode(name) => {
            let known = status::node_names(cib);
            no_such("node", &name, known.iter().map(String::as_str), "lockstep node list")
        }
        Impossible::NotRunning { .. } => Failure::new(Exit::NoSuch, why),
        Impossible::Disabled(_) | Impossible::Unmanaged(_) => Failure::new(Exit::TryLater, why),
        Impossible::CannotStop(_) => {
            let hint =
                "Nothing was changed. `lockstep resource manage` lets the cluster manage it again.";
            Failure::new(Exit::NotSafe, format!("{why}\n{hint}"))
        }
        Impossible::NotPromotable(_) => {
            Failure::new(Exit::Usage, format!("{why}: omit --promoted"))
        }
        Impossible::RunsNowhere(_) | Impossible::RunsOnSeveral { .. } => {
            Failure::new(Exit::Usage, why)
        }
        Impossible::NowhereToGo { ref resource, .. } => {
            let explain = CommandLine::new("lockstep resource explain").arg(resource);
            Failure::new(Exit::Error, format!("{why}\n`{explain}` says why."))
        }
        Impossible::Pinned { .. } => Failure::new(
            Exit::NotSafe,
            format!("{why}\nNothing was changed. --force bans it from that node."),
        ),
        Impossible::Refused(refusal) => refusal.into(),
    }
}

/// The error about something that does not exist, with the name that is probably meant.
pub(crate) fn no_such<'k>(
    what: &str,
    name: &str,
    known: impl Iterator<Item = &'k str>,
    list: &str,
) -> Failure {
    let instead = match nearest(name, known) {
        Some(known) => format!(": did you mean '{known}'?"),
        None => format!("; `{list}` shows all"),
    };
    Failure::new(Exit::NoSuch, format!("there is no {what} '{name}'{instead}"))
}

/// Finds a configured node, and returns its name as the cluster spells it.
pub(crate) fn find_node(cib: &Document, given: &str) -> Result<String, Failure> {
    operation::find_node(cib, given).map_err(|why| refusal(cib, why))
}

/// The same for a node that may have just joined: it is a member before it is on the list of nodes.
pub(crate) fn find_node_or_member(
    live: &Live,
    cib: &Document,
    given: &str,
) -> Result<String, Failure> {
    find_node(cib, given).or_else(|unknown| {
        if live.is_file() {
            return Err(unknown);
        }
        let MembersAnswer { members, .. } = live.members()?;
        let mut names = members.into_iter().map(|member| member.node);
        names.find(|name| name.eq_ignore_ascii_case(given)).ok_or(unknown)
    })
}
