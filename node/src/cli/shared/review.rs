//! Looks at a change before it takes effect: shows it for `--dry-run`, refuses it if it causes a fencing, asks if other
//! services would stay down, and applies `drill-policy`.

mod hazards;
mod left_behind;
mod reserve;
mod wording;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::drill::impact::Impact;
use lockstep_daemon::analysis::drill::reserve::DrillPolicy;
use lockstep_daemon::analysis::drill::{
    preview, preview_retirement, preview_steps, try_configuration,
};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{Consequence, DrillConditions, Preview};
use lockstep_engine::parse::Document;
use lockstep_engine::value::boolean;
use lockstep_model::cluster::attributes::{self, SHUTDOWN};
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::{sandbox, status};
use lockstep_model::edit::protection;
use lockstep_model::operation::{Retirement, Step, Steps};
use lockstep_model::policy::{self, Engine};

pub(crate) use self::hazards::refuse_hazards;
pub(crate) use self::wording::{effects, text, whole_text};
use super::arguments::Target;
use super::confirm::{Unattended, has_terminal};
use super::consent::{Consent, Review};
use super::failure::{Failure, Outcome};
use super::live::{Live, epoch, not_current};
use super::lookup::refusal;
use super::output;

/// If the CIB has more bytes than this, the review of a routine change in a script only looks for fencings.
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
    way: Way<'c>,
}

/// How a change is made.
#[derive(Clone, Copy)]
enum Way<'w> {
    AtOnce,
    InSteps(&'w Steps),
    /// As a whole configuration, with these words, and after some resources have stopped.
    Whole(&'w [String], Option<&'w Retirement>),
    /// This node is fenced. In the CIB after the change, it shuts down.
    ByFencing(&'w str),
}

/// Reviews an operation that leads from one CIB to another in several steps.
pub(crate) fn steps(
    live: &Live,
    [before, after]: [&Document; 2],
    steps: &Steps,
    consent: Consent,
) -> Outcome {
    Change { before, after, way: Way::InSteps(steps) }.review(live, consent)
}

/// Reviews a new configuration, given as XML. `before` is the cluster's CIB with its status.
pub(crate) fn configuration(
    live: &Live,
    before: &Document,
    new: &[u8],
    consent: Consent,
) -> Outcome {
    match policy::admit(new, Live::now()) {
        Ok(new) => {
            let after = &configured(live, before, &new.cib)?;
            hazards::refuse_new_ids(live, [before, after], consent)?;
            Change { before, after, way: Way::AtOnce }.review(live, consent)
        }
        Err(refused) if live.is_dry_run() => {
            Err(super::notes::not_admitted("the new configuration", &refused))
        }
        // The controller reports that.
        Err(_) => Ok(()),
    }
}

/// The CIB with a new configuration. A dry run fails if the cluster would refuse that. Otherwise the controller decides.
pub(crate) fn configured(
    live: &Live,
    before: &Document,
    new: &Document,
) -> Result<Document, Failure> {
    match try_configuration(before, new) {
        Err(refusal) if live.is_dry_run() && !live.is_file() => Err(refusal.into()),
        after => Ok(after.unwrap_or_else(|_| before.clone())),
    }
}

/// Reviews a configuration that was admitted, and whose changes are already in words.
pub(crate) fn whole(
    live: &Live,
    [before, after]: [&Document; 2],
    changes: &[String],
    retirement: Option<&Retirement>,
    consent: Consent,
) -> Outcome {
    Change { before, after, way: Way::Whole(changes, retirement) }.review(live, consent)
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
    let is_brief = consent.is_routine() && !wants_preview(live, consent);
    if is_brief && live.is_file() {
        return Ok(());
    }
    let Some([before, after]) = edited(live, edit)? else { return Ok(()) };
    let change = Change { before: &before, after: &after, way: Way::AtOnce };
    if is_brief { change.review_briefly(live, consent) } else { change.review(live, consent) }
}

/// The same for a repair, which is only refused if it causes a fencing. An operator is not asked about anything else.
pub(crate) fn repair(
    live: &Live,
    consent: Consent,
    repair: impl FnOnce(&mut Document) -> Outcome,
) -> Outcome {
    if live.is_dry_run() {
        return edit(live, consent, repair);
    }
    let Some([before, after]) = edited(live, repair)? else { return Ok(()) };
    Change { before: &before, after: &after, way: Way::AtOnce }.review_briefly(live, consent)
}

/// Reviews the shutdown or the fencing of a node. In scripts, only `drill-policy=refuse` delays a fencing.
pub(crate) fn departure(live: &Live, node: &str, is_fenced: bool, consent: Consent) -> Outcome {
    let shut_down = |cib: &mut Document| {
        let node = super::lookup::find_node(cib, node)?;
        attributes::set_transient(cib, &node, SHUTDOWN, Some(&Live::now().seconds.to_string()));
        Ok(())
    };
    let Some([before, after]) = edited(live, shut_down)? else { return Ok(()) };
    let way = if is_fenced { Way::ByFencing(node) } else { Way::AtOnce };
    let change = Change { before: &before, after: &after, way };
    if live.is_dry_run() || has_terminal() || DrillPolicy::of(&before) == DrillPolicy::Refuse {
        change.review(live, consent)
    } else {
        change.review_briefly(live, consent)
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

/// The same for a whole configuration.
pub(crate) fn predict_whole(
    live: &Live,
    [before, after]: [&Document; 2],
    retirement: Option<&Retirement>,
) -> Result<Preview, Failure> {
    let Some(retirement) = retirement else { return predict(live, [before, after], None) };
    with_conditions(live, |known| Ok(preview_retirement(before, retirement, Live::now(), known)?))
}

/// Makes a preview with what the controller has measured, if this user may know that.
fn with_conditions(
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

/// Refuses the deletion of protected resources. `--force` does not lift that, because pipelines use it for other reasons.
pub(crate) fn check_protection([before, after]: [&Document; 2]) -> Outcome {
    protection::objection(before, after).map_or(Ok(()), |why| Err(Failure::new(Exit::Config, why)))
}

/// The refusal of a change whose harm is foreseen.
fn refused(why: &str) -> Failure {
    Failure::new(Exit::NotSafe, format!("{why}\nNothing was changed. --force applies it anyway."))
}

/// Fails as a change would without a quorum.
fn require_quorum(live: &Live) -> Outcome {
    if live.is_file() {
        return Ok(());
    }
    match live.brief_status()? {
        status if status.no_quorum.is_some() => Err(not_current(&status)),
        _ => live.catch_up(),
    }
}

impl Change<'_> {
    /// A restart leaves the configuration as it was, and so the reserve.
    fn is_restart(&self) -> bool {
        matches!(self.way, Way::InSteps(Steps { last: Step::Release(_), .. }))
    }

    fn predict(&self, live: &Live) -> Result<Preview, Failure> {
        let Self { before, after, way } = *self;
        match way {
            Way::AtOnce => predict(live, [before, after], None),
            Way::Whole(_, retirement) => predict_whole(live, [before, after], retirement),
            Way::ByFencing(node) => predict(live, [before, before], Some(node)),
            Way::InSteps(steps) => with_conditions(live, |conditions| {
                let (mut begun, now) = (before.clone(), Live::now());
                steps.first().apply(&mut begun, now).map_err(|why| refusal(before, why))?;
                Ok(preview_steps([before, &begun], steps, now, conditions)?)
            }),
        }
    }

    /// Prints the result of a dry run.
    fn show(&self, live: &Live, preview: &Preview) -> Outcome {
        let (changes, text): (_, fn(&[String], &Preview) -> String) = match self.way {
            Way::Whole(sentences, _) => (sentences.to_vec(), whole_text),
            _ => (changes::between(self.before, self.after).sentences, text),
        };
        if live.review() == (Review::DryRun { json: true }) {
            let version = epoch(self.before);
            return output::json(
                &serde_json::json!({ "changes": changes, "preview": preview, "version": version }),
            );
        }
        output::print(&(text(&changes, preview) + NOTHING_CHANGED))
    }

    /// Whether the change can cause a fencing that the operator has not asked for.
    fn may_cause_fencing(&self, live: &Live) -> bool {
        let fences = status::option(self.after, "fencing-enabled").and_then(boolean) != Some(false);
        fences && !live.is_file() && !matches!(self.way, Way::ByFencing(_))
    }

    /// Refuses the change if it causes a fencing. `predict` is only called if that is possible.
    fn refuse_fencings<'p>(
        &self,
        live: &Live,
        consent: Consent,
        predict: impl FnOnce() -> Option<&'p Preview>,
    ) -> Outcome {
        let preview = self.may_cause_fencing(live).then(predict).flatten();
        let nodes = preview.map_or(&[][..], |preview| &preview.caused_fencings);
        if nodes.is_empty() || consent.fencings {
            live.fencings().foresee(nodes);
            return Ok(());
        }
        let why = left_behind::danger(self.before, self.after).map(|why| format!("\n{why}"));
        let nodes = some_of(nodes);
        Err(refused(&format!("this change gets {nodes} fenced{}", why.unwrap_or_default())))
    }

    /// The part of the review that no change skips.
    fn review_briefly(self, live: &Live, consent: Consent) -> Outcome {
        let preview = LazyCell::new(|| self.predict(live).ok());
        self.refuse_fencings(live, consent, || preview.as_ref())
    }

    /// Shows the change, and returns the refusal that it would meet.
    fn dry_run(&self, live: &Live, consent: Consent) -> Outcome {
        let Self { before, after, .. } = *self;
        require_quorum(live)?;
        check_protection([before, after])?;
        let impact = self.impact(live, consent)?;
        let preview = Preview { reserve: impact.as_ref().map(Impact::all), ..self.predict(live)? };
        self.show(live, &preview)?;
        refuse_hazards(live, [before, after], consent)?;
        self.refuse_fencings(live, consent, || Some(&preview))?;
        hazards::refuse_restarts(live, [before, after], consent, || Some(&preview))?;
        left_behind::danger(before, after).inspect(|danger| output::remark(danger));
        reserve::enforce(before, &impact.unwrap_or_default().unexpected, consent)?;
        Err(Failure::new(if preview.blocked_by.is_some() { Exit::Error } else { Exit::Ok }, ""))
    }

    fn impact(&self, live: &Live, consent: Consent) -> Result<Option<Impact>, Failure> {
        if self.is_restart() {
            return Ok(None);
        }
        reserve::losses(live, self.before, self.after, consent)
    }

    /// A dry run ends the command here.
    fn review(self, live: &Live, consent: Consent) -> Outcome {
        let Self { before, after, .. } = self;
        if live.is_dry_run() {
            return self.dry_run(live, consent);
        }
        check_protection([before, after])?;
        refuse_hazards(live, [before, after], consent)?;
        // There is no preview if the controller is older, or if ACLs hide a part of the cluster.
        let preview = LazyCell::new(|| self.predict(live).ok());
        self.refuse_fencings(live, consent, || preview.as_ref())?;
        hazards::refuse_restarts(live, [before, after], consent, || preview.as_ref())?;
        match left_behind::danger(before, after) {
            Some(danger) if live.is_file() || consent.outages => output::remark(&danger),
            Some(danger) => live.confirm(&danger, false, Unattended::Proceeds)?,
            None => {}
        }
        let losses = self.impact(live, consent)?.unwrap_or_default().unexpected;
        if let Some(warning) = reserve::enforce(before, &losses, consent)? {
            output::remark(&format!("warning: {warning}"));
        }
        // The attempt would only interrupt the services that depend on the resource.
        if matches!(self.way, Way::Whole(_, Some(_)))
            && !consent.errors
            && let Some(Preview { blocked_by: Some(id), .. }) = &*preview
        {
            let message = format!(
                "{id} would not stop, so nothing was applied\n`lockstep status` shows why. --force tries it anyway."
            );
            return Err(Failure::new(Exit::Error, message));
        }
        let preview = wants_preview(live, consent).then(|| preview.as_ref()).flatten();
        match preview
            .and_then(|preview| side_effect(preview, &changes::between(before, after).subjects))
        {
            // A restart is never meant to take a service down.
            Some(danger) if self.is_restart() && !has_terminal() => {
                let message = format!("{danger}\nNothing was changed. Confirm it with --yes.");
                Err(Failure::new(Exit::NotSafe, message))
            }
            Some(danger) => live.confirm(&danger, false, Unattended::Proceeds),
            None => Ok(()),
        }
    }
}

/// Sentences about the services that would stay down, unless the operator has asked for that by naming them.
fn side_effect(preview: &Preview, named: &BTreeSet<String>) -> Option<String> {
    let mut by_end: BTreeMap<Option<&String>, Vec<String>> = BTreeMap::new();
    for Consequence { services, until, .. } in
        preview.effects.iter().filter(|effect| effect.stays_down && !effect.anyway)
    {
        for service in
            services.iter().filter(|service| until.is_some() || !named.contains(*service))
        {
            by_end.entry(until.as_ref()).or_default().push(service.clone());
        }
    }
    let sentences = by_end.into_iter().map(|(until, services)| match until {
        Some(until) => format!("{} will stay down until {until}", some_of(&services)),
        None => format!("{} will stay down because of this change", some_of(&services)),
    });
    sentences.reduce(|all, next| format!("{all}\n{next}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn down(service: &str, until: Option<&str>, anyway: bool) -> Consequence {
        let [what, subject, remark] = Default::default();
        let (services, until) = (vec![service.to_owned()], until.map(str::to_owned));
        Consequence {
            services,
            what,
            outage: None,
            stays_down: true,
            subject,
            remark,
            until,
            anyway,
            interrupts: true,
        }
    }

    #[test]
    fn the_operator_is_asked_about_a_named_service_only_if_it_waits_for_a_fencing() {
        let named = BTreeSet::from(["web".to_owned()]);
        let asked = |effects| side_effect(&Preview { effects, ..Preview::default() }, &named);
        assert_eq!(asked(vec![down("web", None, false), down("mail", None, true)]), None);
        assert_eq!(
            asked(vec![down("web", Some("n3 is fenced"), false), down("mail", None, false)])
                .as_deref(),
            Some(
                "mail will stay down because of this change\nweb will stay down until n3 is fenced"
            )
        );
    }
}
