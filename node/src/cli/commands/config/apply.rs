//! `lockstep config apply`: brings the cluster in line with a manifest.

mod checks;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use lockstep_base::bounded;
use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_daemon::analysis::changes;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::schema::{self, Version};
use lockstep_model::cluster::is_in_force;
use lockstep_model::edit::create::{New, Place, add_operations};
use lockstep_model::edit::update;
use lockstep_model::operation::Retirement;

use super::report::{NOTHING_TO_CHANGE, Report, confirm_deletions};
use super::{ReplaceArgs, retire, unreadable};
use crate::cli::manifest::{Manifest, Merged, Mistake, Source, Unnamed, merge};
use crate::cli::shared::consent::Review;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::gate::{Catalog, Proposal};
use crate::cli::shared::live::{Changed, Live, epoch};
use crate::cli::shared::{cib_file, notes, output, review};

/// The exit code of `--check` if the cluster differs from the file. No error has it.
const DRIFT: Exit = Exit::Critical;

/// Apply a manifest: a short description of the cluster in TOML or JSON
///
/// The changes and their preview are shown, and applied as one version. Running resources that it deletes are
/// stopped first. Standby, maintenance, moves and what agents have written stay as they are.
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
    /// Change nothing, and end with code 2 if there is something to change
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
    let Args { file, check, json, then, .. } = arguments;
    let source = cib_file::Source::file(file);
    let bytes = cib_file::raw_bytes(&source).map_err(|error| unreadable(file, &error))?;
    let name = source.to_string();
    let mut manifest =
        Manifest::read(&bytes).map_err(|mistake| refused(&name, Exit::BadData, &mistake))?;
    let folder = file.parent().unwrap_or(Path::new(""));
    manifest
        .fetch_secrets(|source| fetch(source, folder))
        .map_err(|mistake| refused(&name, Exit::NoInput, &mistake))?;

    let review = if *check { Review::DryRun { json: *json } } else { then.changing.review(*json) };
    let live = then.changing.cluster_or_file()?.reviewing(review).insisting(then.force);
    let agents = (!arguments.unchecked).then(Catalog::strict);
    let mut application = Application { arguments, live: &live, name: &name, manifest, agents };
    if *check {
        return application.check();
    }
    let Changed { result: (report, retirement), mut index, .. } =
        live.change(|cib| application.edit(cib))?;
    if let Some(retirement) = retirement {
        index = retire::carry_out(&live, &retirement, then.wait(*json || !then.waiting.wait))?;
    }
    report.finish(&live, index, then, *json)
}

/// A manifest that was merged into a CIB, and checked.
struct Prepared {
    new: Document,
    /// The CIB that the cluster would make of it.
    after: Document,
    retirement: Option<Retirement>,
    report: Report,
}

struct Application<'a> {
    arguments: &'a Args,
    live: &'a Live,
    name: &'a str,
    manifest: Manifest,
    /// `None` if agents are not queried.
    agents: Option<Catalog>,
}

impl Application<'_> {
    fn check(&mut self) -> Outcome {
        if !self.live.is_file() {
            self.live.catch_up()?;
        }
        let cib = self.live.cib()?;
        let report = self.prepare(&cib)?.map(|prepared| prepared.report);
        match &report {
            Some(report) if self.arguments.json => report.print_json(true, &epoch(&cib))?,
            None if self.arguments.json => Report::default().print_json(false, &epoch(&cib))?,
            Some(report) => report.print()?,
            None => output::print(NOTHING_TO_CHANGE)?,
        }
        report.map_or(Ok(()), |_| Err(Failure::new(DRIFT, "")))
    }

    /// Makes the change, unless resources have to stop first.
    fn edit(&mut self, cib: &mut Document) -> Result<(Report, Option<Retirement>), Failure> {
        let Self { live, arguments: Args { json, then, .. }, .. } = *self;
        let Some(Prepared { new, after, retirement, report }) = self.prepare(cib)? else {
            return Ok((Report::default(), None));
        };
        if !json && !live.is_dry_run() {
            report.print()?;
        }
        review::whole(live, [cib, &after], &report.changes, retirement.as_ref(), then.consent())?;
        confirm_deletions(live, [cib, &new], then.force)?;
        if retirement.is_none() {
            *cib = new;
        }
        Ok((report, retirement))
    }

    /// The checked CIB that the manifest leads to; `None` if the cluster already has it.
    fn prepare(&mut self, present: &Document) -> Result<Option<Prepared>, Failure> {
        let mut before = present.clone();
        // If the present CIB is not valid, the result may still be. That is checked below.
        let own_schema = schema::upgrade(&mut before).ok().and_then(|upgrade| upgrade.from);
        let unnamed = if self.arguments.prune { Unnamed::Prune } else { Unnamed::Keep };
        let mut merged = merge(&before, &self.manifest, unnamed)
            .map_err(|mistake| refused(self.name, Exit::Config, &mistake))?;
        remark(self.name, &merged);
        self.recommend_operations(&mut merged);
        if is_in_force(&before, &merged.cib) {
            return Ok(None);
        }
        let Merged { mut cib, named, secrets, .. } = merged;
        let origin = |e| {
            std::iter::successors(Some(e), |e| cib.parent(*e)).find_map(|e| named.get(&e).copied())
        };
        let proposal = Proposal { name: self.name, cib: &cib, origin: &origin };
        let consent = self.arguments.then.consent();

        let mut caused = checks::new_mistakes(self.live, &before, &proposal);
        caused.extend(
            self.agents.iter_mut().flat_map(|agents| proposal.agent_notes(Some(&before), agents)),
        );
        // These errors name the likely word, so they come before those of the schema.
        proposal.check(&caused, consent)?;
        let admitted = proposal.admit()?;
        caused.extend(Proposal::new_notes(&admitted, &before));
        proposal.check(&caused, consent)?;
        notes::remark_in(self.name, &Vec::from_iter(caused.into_iter().map(Into::into)));

        let after = review::configured(self.live, &before, &admitted.cib)?;
        let changes = in_words([&before, &cib], &secrets);
        own_schema.into_iter().for_each(|own| name_oldest_schema(&mut cib, own));
        let retirement = retire::needed(self.live, [present, &cib])?;
        // There is no preview if the controller is older, or if ACLs hide a part of the cluster.
        let preview = review::predict_whole(self.live, [present, &after], retirement.as_ref()).ok();
        Ok(Some(Prepared { new: cib, after, retirement, report: Report { changes, preview } }))
    }

    /// Gives new resources without `op` the operations of `resource create`.
    fn recommend_operations(&mut self, merged: &mut Merged) {
        let (cib, none) = (&mut merged.cib, &BTreeMap::new());
        for &primitive in &merged.without_operations {
            let Some(agent) = &update::agent(cib, primitive) else { continue };
            let id = &cib.id(primitive).unwrap_or_default().to_owned();
            let metadata = self.agents.as_mut().and_then(|agents| agents.metadata(agent));
            let is_promotable = lockstep_model::edit::is_promotable(cib, primitive);
            let place = if is_promotable { Place::Promotable } else { Place::Alone };
            add_operations(
                cib,
                primitive,
                &New { id, agent, metadata, parameters: none, options: none, place },
            );
        }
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
fn fetch(source: &Source, folder: &Path) -> Result<Option<String>, String> {
    match source {
        #[expect(clippy::disallowed_methods, reason = "the manifest names the variable")]
        Source::Variable(name) => match std::env::var(name) {
            Err(std::env::VarError::NotUnicode(_)) => Err(format!("{source} is not UTF-8")),
            value => Ok(value.ok().filter(|value| !value.is_empty())),
        },
        Source::File(path) => {
            let text = bounded::text(&folder.join(path))
                .map_err(|error| format!("cannot read {source}: {error}"))?;
            match text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']) {
                "" => Err(format!("{source} is empty")),
                value => Ok(Some(value.to_owned())),
            }
        }
    }
}

fn remark(name: &str, Merged { kept, left_alone, unset, .. }: &Merged) {
    let remarks = [
        (kept, format!("kept, although not in {name} (--prune deletes that)")),
        (left_alone, format!("left as the cluster has it, although {name} differs")),
        (unset, "empty or not set, so the cluster keeps its value".to_owned()),
    ];
    for (subjects, text) in remarks.iter().filter(|(subjects, _)| !subjects.is_empty()) {
        output::remark(&format!("{text}: {}", some_of(subjects)));
    }
}

fn refused(name: &str, exit: Exit, mistake: &Mistake) -> Failure {
    Failure::new(exit, format!("{name}: {mistake}"))
}
