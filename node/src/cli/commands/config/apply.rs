//! `lockstep config apply`: brings the cluster in line with a manifest.

use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_daemon::analysis::changes;
use lockstep_daemon::api::types::MAX_MESSAGE;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::schema::{self, Version};
use lockstep_model::cluster::command::Epoch;
use lockstep_model::cluster::{is_in_force, status};
use lockstep_model::edit::rename::Names;
use lockstep_model::operation::Retirement;
use lockstep_model::policy::Admitted;

use super::report::{NOTHING_TO_CHANGE, Report, confirm_deletions};
use super::{ReplaceArgs, checks, expected, retire, unreadable};
use crate::cli::shared::consent::Review;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::{Changed, Live, epoch};
use crate::cli::shared::manifest_file::{merge_with_advice, refused};
use crate::cli::shared::{cib_file, notes, output, rename, review, revise, secrets};
use lockstep_daemon::manifest::{Manifest, Merged, Unnamed};

/// The exit code of `--check` if the cluster differs from the file. No error has it.
const DRIFT: Exit = Exit::Critical;

/// Number of attempts to rename resources while agents change their scores.
const RENAME_ATTEMPTS: usize = 5;

/// Apply a manifest: a short description of the cluster in TOML or JSON
///
/// The changes and their preview are shown, and applied as one version. Renames come first, and running resources that
/// it deletes are stopped first. What operators have disabled, moved or put into standby or maintenance stays so.
/// `config export --format toml` writes such a file.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep config apply cluster.toml --wait\n  \
    lockstep config apply cluster.toml --prune --check   exit code 0: equal, 2: different")]
pub(super) struct Args {
    /// File with a manifest, or - for standard input
    file: PathBuf,
    /// Delete the resources, constraints and settings that the file does not have
    #[arg(long)]
    prune: bool,
    /// Only if no operator has changed the configuration since this version (ADMIN.EPOCH, as shown by --check)
    #[arg(long, value_name = "EPOCH")]
    expected: Option<String>,
    /// Record this text in `config history`, for example the commit
    #[arg(long, value_name = "TEXT", value_parser = message)]
    message: Option<String>,
    /// Change nothing, and end with code 2 if the cluster differs from the file
    #[arg(long, conflicts_with_all = ["wait", "dry_run"])]
    check: bool,
    /// Do not query the agents, for example because they are not installed here
    #[arg(long)]
    unchecked: bool,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    then: ReplaceArgs,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { file, check, json, message, then, .. } = arguments;
    let source = cib_file::Source::file(file);
    let bytes = cib_file::raw_bytes(&source).map_err(|error| unreadable(file, &error))?;
    let name = source.to_string();
    let mut manifest =
        Manifest::read(&bytes).map_err(|mistake| refused(&name, Exit::BadData, &mistake))?;
    let folder = file.parent().unwrap_or(Path::new(""));
    manifest
        .fetch_secrets(|source| secrets::fetch(source, folder))
        .map_err(|mistake| refused(&name, Exit::NoInput, &mistake))?;

    let review = if *check { Review::DryRun { json: *json } } else { then.changing.review(*json) };
    let live = then.changing.cluster_or_file()?.reviewing(review).insisting(then.force);
    let live = live.with_message(message.clone());
    let agents = if arguments.unchecked { Catalog::unchecked() } else { Catalog::strict() };
    let expected = arguments.expected.as_deref().map(expected::parse).transpose()?;
    let mut application = Application {
        arguments,
        live: &live,
        name: &name,
        manifest,
        agents,
        expected,
        reviewed: None,
    };
    if *check {
        return application.check();
    }
    let renamed = application.rename()?;
    let (report, index) = application.change().map_err(|failure| match renamed {
        Some(_) => Failure::new(
            failure.exit,
            format!("only the renames are in force: {}", failure.message),
        ),
        None => failure,
    })?;
    if index.is_some() && message.is_some() && live.is_file() {
        output::remark("warning: a file has no history that could keep the message");
    }
    application.reviewed.unwrap_or(report).finish(&live, index.or(renamed), then, *json)
}

fn message(text: &str) -> Result<String, String> {
    if text.len() > MAX_MESSAGE {
        return Err(format!("it is longer than {MAX_MESSAGE} bytes: give only the subject"));
    }
    Ok(text.to_owned())
}

/// The change that a manifest leads to, after its checks.
struct Prepared {
    /// The renames, which come first.
    names: Names,
    /// The cluster's CIB after them.
    renamed: Document,
    new: Document,
    /// The CIB that the cluster would make of it.
    after: Document,
    retirement: Option<Retirement>,
}

struct Application<'a> {
    arguments: &'a Args,
    live: &'a Live,
    name: &'a str,
    manifest: Manifest,
    agents: Catalog,
    expected: Option<Epoch>,
    /// The whole change, once its renames are in force.
    reviewed: Option<Report>,
}

impl Application<'_> {
    fn check(&mut self) -> Outcome {
        if !self.live.is_file() {
            self.live.catch_up()?;
        }
        let cib = self.live.cib()?;
        let (report, prepared) = self.prepare(&cib)?;
        if let Some(it) =
            prepared.as_ref().filter(|it| !it.names.is_empty() && !self.live.is_file())
        {
            rename::request(self.live, &it.names, None, None)?;
        }
        let version = epoch(&cib);
        if self.arguments.json {
            report.print_json(prepared.is_some(), &version)?;
        } else if prepared.is_some() {
            report.print()?;
            output::print(&format!("To apply just this, add --expected {version}\n"))?;
        } else {
            output::print(NOTHING_TO_CHANGE)?;
        }
        let agrees = prepared.is_none() && report.interventions.is_empty();
        if agrees { Ok(()) } else { Err(Failure::new(DRIFT, "")) }
    }

    /// Reviews the whole change, and carries out its renames, if it has any. Returns their index.
    fn rename(&mut self) -> Result<Option<u64>, Failure> {
        let live = self.live;
        if live.is_file() || self.manifest.renames(&live.cib()?).is_empty() {
            return Ok(None);
        }
        live.catch_up()?;
        let mut cib = live.cib()?;
        let (report, prepared) = self.prepare(&cib)?;
        let Some(prepared) = prepared.filter(|it| !it.names.is_empty()) else { return Ok(None) };
        if live.is_dry_run() {
            rename::request(live, &prepared.names, None, None)?;
        }
        self.review(&report, &prepared)?;
        let (reviewed, mut attempts) = (status::epoch(&cib), 1..RENAME_ATTEMPTS);
        let answer = loop {
            match rename::request(
                live,
                &prepared.names,
                Some(epoch(&cib)),
                self.arguments.message.clone(),
            ) {
                // A new promotion score makes a version, too.
                Err(Failure { exit: Exit::Exists, .. }) if attempts.next().is_some() => {
                    cib = live.cib()?;
                    expected::check_unchanged(live, &cib, Some(reviewed))?;
                }
                answer => break answer?,
            }
        };
        (self.expected, self.reviewed) = (Epoch::parse(&answer.epoch), Some(report));
        Ok(Some(answer.index))
    }

    /// Applies the rest of the manifest. Returns the index of the change, if there was one.
    fn change(&mut self) -> Result<(Report, Option<u64>), Failure> {
        let Self { live, arguments: Args { json, then, .. }, .. } = *self;
        let Changed { result: (report, retirement), index, .. } =
            live.change(|cib| self.edit(cib))?;
        let Some(retirement) = retirement else { return Ok((report, index)) };
        Ok((report, retire::carry_out(live, &retirement, then.wait(*json || !then.waiting.wait))?))
    }

    /// Makes the change, unless resources have to stop first.
    fn edit(&mut self, cib: &mut Document) -> Result<(Report, Option<Retirement>), Failure> {
        let (report, prepared) = self.prepare(cib)?;
        let Some(prepared) = prepared else { return Ok((report, None)) };
        // As a whole configuration, a rename would be a deletion.
        if !prepared.names.is_empty() && !self.live.is_file() {
            return Err(Failure::new(Exit::Exists, "another change came in between: try again"));
        }
        if self.reviewed.is_none() {
            self.review(&report, &prepared)?;
        }
        if prepared.retirement.is_none() {
            *cib = prepared.new;
        }
        Ok((report, prepared.retirement))
    }

    /// A dry run ends the command here.
    fn review(&self, report: &Report, prepared: &Prepared) -> Outcome {
        let Self { live, arguments: Args { json, then, .. }, .. } = *self;
        let Prepared { renamed, new, after, retirement, .. } = prepared;
        if !json && !live.is_dry_run() {
            report.print()?;
        }
        review::whole(
            live,
            [renamed, after],
            &report.changes,
            retirement.as_ref(),
            then.consent(),
        )?;
        confirm_deletions(live, [renamed, new], then.force)
    }

    /// How the cluster differs from the manifest, and the change unless there is nothing to change.
    fn prepare(&mut self, original: &Document) -> Result<(Report, Option<Prepared>), Failure> {
        let (names, mut renamed) = (self.manifest.renames(original), original.clone());
        status::rename(&mut renamed, &names)?;
        let present = &renamed;
        let mut before = present.clone();
        // If the present CIB is not valid, the result may still be. That is checked below.
        let own_schema = schema::upgrade(&mut before).ok().and_then(|upgrade| upgrade.from);
        let unnamed = if self.arguments.prune { Unnamed::Prune } else { Unnamed::Keep };
        let merged = merge_with_advice(&before, &self.manifest, unnamed, &mut self.agents)
            .map_err(|mistake| refused(self.name, Exit::Config, &mistake))?;
        if self.reviewed.is_none() {
            remark(self.name, &merged);
        }
        // A job that is repeated after its success finds a newer version, and has nothing to do.
        if names.is_empty() && is_in_force(&before, &merged.cib) {
            return Ok((Report { interventions: merged.interventions, ..Report::default() }, None));
        }
        expected::check_unchanged(self.live, original, self.expected)?;
        review::check_protection([&before, &merged.cib])?;
        let admitted = self.admit(&before, &merged)?;

        let Merged { mut cib, secrets, interventions, .. } = merged;
        let after = review::configured(self.live, &before, &admitted.cib)?;
        let changes = [rename::in_words(&names), in_words([&before, &cib], &secrets)].concat();
        own_schema.into_iter().for_each(|own| name_oldest_schema(&mut cib, own));
        let retirement = retire::needed(self.live, [present, &cib])?;
        // There is no preview if ACLs hide a part of the cluster.
        let preview = review::predict_whole(self.live, [present, &after], retirement.as_ref()).ok();
        Ok((
            Report { changes, preview, interventions },
            Some(Prepared { names, renamed, new: cib, after, retirement }),
        ))
    }

    /// Refuses the errors that the manifest causes, and prints its warnings.
    fn admit(&mut self, before: &Document, merged: &Merged) -> Result<Admitted, Failure> {
        let proposal =
            Proposal { name: self.name, cib: &merged.cib, origin: &|e| merged.origin(e) };
        let consent = self.arguments.then.consent();
        let mut caused = checks::new_mistakes(Some(self.live), before, merged);
        caused.extend(proposal.agent_notes(Some(before), &mut self.agents));
        // These errors name the likely word, so they come before those of the schema.
        proposal.check(&caused, consent)?;
        let admitted = proposal.admit()?;
        let caused =
            revise::distinct(caused.into_iter().chain(Proposal::new_notes(&admitted, before)));
        proposal.check(&caused, consent)?;
        notes::remark_in(self.name, &Vec::from_iter(caused.into_iter().map(Into::into)));
        Ok(admitted)
    }
}

/// The changes, without the values that the manifest takes from outside.
fn in_words([before, after]: [&Document; 2], secrets: &[ElementId]) -> Vec<String> {
    let (mut old, mut new) = (before.clone(), after.clone());
    for &e in secrets {
        let was = (e.index() < before.element_count()).then(|| before.attr(e, "value"));
        if was == Some(after.attr(e, "value")) {
            new.set_attr(e, "value", "(secret)");
        } else {
            new.set_attr(e, "value", "(new secret)");
        }
        if was.is_some() {
            old.set_attr(e, "value", "(secret)");
        }
    }
    changes::between(&old, &new).sentences
}

/// Keeps a CIB in its own schema, or in the oldest one after it that fits. The operator's tools may know no newer one.
fn name_oldest_schema(cib: &mut Document, own: Version) {
    let mut candidates = Version::all().filter(|version| *version >= own);
    if let Some(version) = candidates.find(|version| schema::validate(cib, *version).is_ok()) {
        cib.set_attr(cib.root(), "validate-with", &version.name());
    }
}

/// The value of a secret. CI services set a variable that they do not know to an empty text.
fn remark(name: &str, Merged { kept, left_alone, interventions, unset, .. }: &Merged) {
    for intervention in interventions {
        output::remark(&format!("differs from {name}, and stays: {intervention}"));
    }
    let remarks = [
        (kept, format!("kept, although not in {name} (--prune deletes that)")),
        (left_alone, format!("left as the cluster has it, although {name} differs")),
        (unset, "empty or not set, so the cluster keeps its value".to_owned()),
    ];
    for (subjects, text) in remarks.iter().filter(|(subjects, _)| !subjects.is_empty()) {
        output::remark(&format!("{text}: {}", some_of(subjects)));
    }
}
