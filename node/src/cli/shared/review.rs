//! Looks at a change before it takes effect: shows it for `--dry-run`, asks if other services would stay down, and applies
//! `drill-policy`.

mod reserve;

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::drill::impact::Impact;
use lockstep_daemon::analysis::drill::reserve::DrillPolicy;
use lockstep_daemon::analysis::drill::{preview, with_configuration};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{Consequence, DrillConditions, Preview};
use lockstep_engine::parse::Document;
use lockstep_model::cluster::attributes::{self, SHUTDOWN};
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::sandbox;
use lockstep_model::policy::{self, Engine};

use super::arguments::Target;
use super::confirm::{Unattended, has_terminal};
use super::consent::{Consent, Review};
use super::failure::{Failure, Outcome};
use super::live::Live;
use super::output;

/// Scripts do not wait for a preview of a CIB with more bytes than this.
const MAX_UNATTENDED: usize = 200_000;

pub(crate) const NOTHING_CHANGED: &str = "This was a dry run: nothing was changed.\n";

// The arguments of every command that changes the cluster.
#[derive(Debug, clap::Args)]
pub(crate) struct Changing {
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
    /// Answer every question with yes
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    target: Target,
}

// The argument of commands that change machines or controllers, and leave the services alone.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct DryRun {
    /// Only say what would happen
    #[arg(long = "dry-run", id = "dry_run")]
    pub(crate) is_set: bool,
}

impl DryRun {
    /// A dry run prints the change, and ends the command here.
    pub(crate) fn stops_before(self, change: &str) -> Outcome {
        if !self.is_set {
            return Ok(());
        }
        output::print(&(output::section("Change", change) + NOTHING_CHANGED))?;
        Err(Failure::new(Exit::Ok, ""))
    }
}

impl Changing {
    /// The cluster, or the file that stands in for it.
    pub(crate) fn cluster_or_file(&self) -> Result<Live, Failure> {
        Ok(Live::or_file(&self.target)?.reviewing(self.review(false)))
    }

    pub(crate) fn cluster(&self) -> Result<Live, Failure> {
        Ok(Live::unless_file(&self.target)?.reviewing(self.review(false)))
    }

    pub(crate) fn review(&self, json: bool) -> Review {
        match self {
            Self { dry_run: true, .. } => Review::DryRun { json },
            Self { yes: true, .. } => Review::Agreed,
            _ => Review::Ask,
        }
    }
}

/// A change, with the statuses of both CIBs.
struct Change<'c> {
    before: &'c Document,
    after: &'c Document,
    /// The node that is fenced. In `after`, it shuts down.
    fenced: Option<&'c str>,
}

/// Reviews a new configuration, given as XML. `before` is the cluster's CIB with its status.
pub(crate) fn configuration(
    live: &Live,
    before: &Document,
    new: &[u8],
    consent: Consent,
) -> Outcome {
    match policy::admit(new, Live::now()) {
        Ok(new) => Change { before, after: &with_configuration(before, &new.cib), fenced: None }
            .review(live, consent),
        Err(refused) if live.is_dry_run() => {
            Err(super::notes::not_admitted("the new configuration", &refused))
        }
        // The controller reports that.
        Err(_) => Ok(()),
    }
}

/// Reviews changes of attributes or tickets.
pub(crate) fn commands(
    live: &Live,
    commands: impl IntoIterator<Item = Command>,
    consent: Consent,
) -> Outcome {
    edit(live, consent, |cib| {
        let apply = |command| {
            sandbox::carry_out(cib, command, Live::now().seconds, Arc::new(Engine)).map(drop)
        };
        Ok(commands.into_iter().try_for_each(apply)?)
    })
}

/// Reviews a request that has the same effect as an edit of the CIB.
pub(crate) fn edit(
    live: &Live,
    consent: Consent,
    edit: impl FnOnce(&mut Document) -> Outcome,
) -> Outcome {
    if consent == Consent::ROUTINE && !wants_preview(live, consent) {
        return Ok(());
    }
    let Some([before, after]) = edited(live, edit)? else { return Ok(()) };
    Change { before: &before, after: &after, fenced: None }.review(live, consent)
}

/// Reviews the shutdown or the fencing of a node. In scripts, only `drill-policy=refuse` delays these.
pub(crate) fn departure(live: &Live, node: &str, is_fenced: bool, consent: Consent) -> Outcome {
    let shut_down = |cib: &mut Document| {
        let node = super::lookup::find_node(cib, node)?;
        attributes::set_transient(cib, &node, SHUTDOWN, Some(&Live::now().seconds.to_string()));
        Ok(())
    };
    match edited(live, shut_down)? {
        Some([before, after])
            if live.is_dry_run()
                || has_terminal()
                || DrillPolicy::of(&before) == DrillPolicy::Refuse =>
        {
            Change { before: &before, after: &after, fenced: is_fenced.then_some(node) }
                .review(live, consent)
        }
        _ => Ok(()),
    }
}

/// The CIB before and after an edit. Outside of a dry run, the request itself reports what is wrong.
fn edited(
    live: &Live,
    edit: impl FnOnce(&mut Document) -> Outcome,
) -> Result<Option<[Document; 2]>, Failure> {
    let both = live.cib().and_then(|before| {
        let mut after = before.clone();
        edit(&mut after).map(|()| [before, after])
    });
    if live.is_dry_run() { both.map(Some) } else { Ok(both.ok()) }
}

fn wants_preview(live: &Live, consent: Consent) -> bool {
    let is_small = || {
        let latest = live.ask(Client::latest_plan);
        latest.is_ok_and(|plans| plans.iter().all(|plan| plan.bytes <= MAX_UNATTENDED))
    };
    match live.review() {
        Review::DryRun { .. } => true,
        Review::Ask => !consent.outages && !live.is_file() && (has_terminal() || is_small()),
        Review::Agreed => false,
    }
}

/// What would become of the services.
pub(crate) fn predict(
    live: &Live,
    cibs: [&Document; 2],
    fenced: Option<&str>,
) -> Result<Preview, Failure> {
    with_conditions(live, |conditions| Ok(preview(cibs, fenced, Live::now(), conditions)?))
}

/// Makes a preview with what the controller has measured, if this user may know that.
pub(crate) fn with_conditions(
    live: &Live,
    preview: impl FnOnce(&DrillConditions) -> Result<Preview, Failure>,
) -> Result<Preview, Failure> {
    if live.is_file() {
        return preview(&DrillConditions::default());
    }
    match live.ask(Client::drill_conditions) {
        // Only a dry run can say that it knows a part of the cluster. A question would mislead.
        Err(Failure { exit: Exit::NoPermission, .. }) if live.is_dry_run() => {
            let mut preview = preview(&DrillConditions::default())?;
            preview
                .assumptions
                .push("the parts of the cluster that the ACLs hide do not matter".into());
            Ok(preview)
        }
        conditions => preview(&conditions?),
    }
}

impl Change<'_> {
    /// A dry run ends the command here.
    fn review(self, live: &Live, consent: Consent) -> Outcome {
        let Self { before, after, fenced } = self;
        let predict =
            || predict(live, [before, if fenced.is_some() { before } else { after }], fenced);
        let impact = reserve::losses(live, before, after, consent)?;
        let reserve = impact.as_ref().map(Impact::all);
        let enforced = reserve::enforce(before, &impact.unwrap_or_default().unexpected, consent);
        if live.is_dry_run() {
            show(
                live,
                &changes::between(before, after).sentences,
                &Preview { reserve, ..predict()? },
            )?;
            return enforced.and(Err(Failure::new(Exit::Ok, "")));
        }
        if let Some(warning) = enforced? {
            output::remark(&format!("warning: {warning}"));
        }
        // There is no preview if the controller is older, or if ACLs hide a part of the cluster.
        let preview = wants_preview(live, consent).then(predict).and_then(Result::ok);
        match preview
            .and_then(|preview| side_effect(&preview, &changes::between(before, after).subjects))
        {
            Some(danger) => live.confirm(&danger, false, Unattended::Proceeds),
            None => Ok(()),
        }
    }
}

/// A sentence about the services that would stay down without being named.
fn side_effect(preview: &Preview, named: &BTreeSet<String>) -> Option<String> {
    let down = preview
        .effects
        .iter()
        .filter(|effect| effect.stays_down)
        .flat_map(|effect| &effect.services);
    let others: Vec<String> = down.filter(|service| !named.contains(*service)).cloned().collect();
    (!others.is_empty())
        .then(|| format!("{} will stay down because of this change", some_of(&others)))
}

/// Prints the result of a dry run.
pub(crate) fn show(live: &Live, changes: &[String], preview: &Preview) -> Outcome {
    if live.review() == (Review::DryRun { json: true }) {
        return output::json(&serde_json::json!({ "changes": changes, "preview": preview }));
    }
    output::print(&(text(changes, preview) + NOTHING_CHANGED))
}

pub(crate) fn text(changes: &[String], preview: &Preview) -> String {
    let reserve = match preview.reserve.as_deref() {
        Some([]) => "It is not reduced.".to_owned(),
        losses => losses.unwrap_or_default().join("\n"),
    };
    let sections = [
        ("Change", changes.join("\n")),
        ("Services", effects(preview)),
        ("Reserve", reserve),
        ("Assumptions", preview.assumptions.join("\n")),
    ];
    sections.iter().map(|(title, lines)| output::section(title, lines)).collect()
}

pub(crate) fn effects(preview: &Preview) -> String {
    let line = |Consequence { services, what, outage, stays_down }: &Consequence| {
        let time = outage.as_deref().or(stays_down.then_some("stays down"));
        format!(
            "{}: {what}{}\n",
            some_of(services),
            time.map_or_else(String::new, |time| format!(" ({time})"))
        )
    };
    match preview.effects.as_slice() {
        [] => "No service would be interrupted or moved.".to_owned(),
        effects => effects.iter().map(line).collect(),
    }
}
