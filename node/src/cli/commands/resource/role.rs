//! `resource enable`, `disable`, `manage` and `unmanage`.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta};

use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::goal::Goal;
use crate::cli::shared::lookup::find;
use crate::cli::shared::review;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    resource: String,
    #[command(flatten)]
    then: ChangeArgs,
}

/// The change that an operator asks for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Enable,
    Disable,
    Manage,
    Unmanage,
}

pub(super) fn run(arguments: &Args, change: Change) -> Outcome {
    let Args { resource: id, then } = arguments;
    let live = then.cluster_or_file()?;
    let mut held_by = None;
    let (at_once, consent) = match change {
        Change::Disable => {
            review::edit(&live, Consent::ROUTINE, |cib| {
                find(cib, id).map(|resource| apply(cib, resource, change))
            })?;
            (live.disable(id)?, Consent::to_all(true))
        }
        _ => (None, Consent::ROUTINE),
    };
    let changed = match at_once {
        Some(changed) => changed,
        None => revise(&live, consent, |cib| {
            let resource = find(cib, id)?;
            apply(cib, resource, change);
            held_by = holder(cib, resource, change);
            Ok(())
        })?,
    };
    let done = match change {
        Change::Enable => "is enabled",
        Change::Disable => "is disabled: it is stopped, and stays stopped",
        Change::Manage => "is managed",
        Change::Unmanage => "is unmanaged: the cluster leaves it alone",
    };
    if let Some((above, option)) = held_by {
        eprintln!("{id} is part of {above}, whose {option} prevents this");
    }
    let changed_ids = [id.as_str()];
    let goal = match change {
        Change::Enable => Some(Goal::Runs(id)),
        Change::Disable => Some(Goal::Stopped(id)),
        Change::Manage => Some(Goal::NotDown(&changed_ids)),
        Change::Unmanage => None,
    };
    finish(&live, then, &format!("{id} {done}"), &changed, goal)
}

fn apply(cib: &mut Document, resource: ElementId, change: Change) {
    match change {
        Change::Enable => drop(meta::remove(cib, resource, "target-role")),
        Change::Disable => drop(meta::disable(cib, resource)),
        Change::Manage => drop(meta::manage(cib, resource)),
        Change::Unmanage => meta::set(cib, resource, "is-managed", "false"),
    }
}

/// The group, clone or bundle around the resource that prevents the change, and the option that
/// does so.
fn holder(cib: &Document, resource: ElementId, change: Change) -> Option<(String, &'static str)> {
    let above = edit::with_parents(cib, resource).skip(1);
    let is = |e, name, wanted: &dyn Fn(&str) -> bool| meta::get(cib, e, name).is_some_and(wanted);
    let (mut above, option): (_, &str) = match change {
        Change::Enable => {
            let stopped = |text: &str| text.eq_ignore_ascii_case("stopped");
            let found = above.filter(|e| is(*e, "target-role", &stopped));
            (found.collect::<Vec<_>>().into_iter(), "target-role")
        }
        Change::Manage => {
            let found = above.filter(|e| is(*e, "is-managed", &|text| !edit::is_true(text)));
            (found.collect::<Vec<_>>().into_iter(), "is-managed")
        }
        Change::Disable | Change::Unmanage => return None,
    };
    let found = above.next()?;
    Some((cib.id(found)?.to_owned(), option))
}
