//! `lockstep config history` and `config revert`.

use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::drill::try_configuration;
use lockstep_daemon::api::types::{ConfigText, ConfigVersion};

use super::{ReplaceArgs, retire};
use crate::cli::shared::arguments::Target;
use crate::cli::shared::confirm::{Unattended, has_terminal};
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, epoch, parse_cib};
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::versions::author;
use crate::cli::shared::{date, output, review};

#[derive(Debug, clap::Args)]
pub(super) struct HistoryArgs {
    /// Only changes of this resource or node
    name: Option<String>,
    /// Only changes since then: today, yesterday, 2h, 7d, or a date such as "2026-03-01 14:00:00"
    #[arg(long, value_name = "TIME", value_parser = moment)]
    since: Option<u32>,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

fn moment(text: &str) -> Result<u32, &'static str> {
    let seconds =
        date::past(text, Live::now()).ok_or("write today, yesterday, 2h, 7d or 2026-03-01")?;
    Ok(seconds.max(0).try_into().unwrap_or(u32::MAX))
}

pub(super) fn history(HistoryArgs { name, since, json, target }: &HistoryArgs) -> Outcome {
    let versions = Live::new(target)?
        .ask(|client| client.config_history(since.unwrap_or(0), name.as_deref()))?;
    if *json {
        return output::json(&versions);
    }
    if versions.is_empty() {
        output::remark("no such change is recorded");
    }
    let row = |one: &ConfigVersion| {
        let message = one.message.iter().map(|text| format!("\"{}\": ", text.replace('\n', " ")));
        vec![
            one.version.clone(),
            clock::date_and_time(one.at),
            author(one).to_owned(),
            String::from_iter(message) + &one.changes.join("; "),
        ]
    };
    let (look, rows) = (Look::of_stdout(), Vec::from_iter(versions.iter().map(row)));
    if look.has_room(&rows) {
        return output::print(&look.table(&rows));
    }
    // On a narrow terminal, the changes get lines of their own.
    let entries = rows.iter().filter_map(|row| row.split_last());
    let entries = entries.map(|(changes, head)| {
        output::section(&head.join("  "), &look.indented().paragraph(changes))
    });
    output::print(&String::from_iter(entries))
}

pub(super) fn revert(version: Option<&str>, then: &ReplaceArgs) -> Outcome {
    let live = then.cluster()?;
    live.catch_up()?;
    let ConfigText { cib, expected } = live.ask(|client| client.reverted_config(version))?;
    let before = live.cib()?;
    if epoch(&before) != expected {
        return Err(Failure::new(Exit::Exists, "the configuration has just changed: try again"));
    }
    let wanted = parse_cib(&cib)?;
    let after = try_configuration(&before, &wanted)?;
    let changes = changes::between(&before, &after).sentences;
    if changes.is_empty() {
        return output::print("there is nothing to undo\n");
    }
    let (cibs, retirement) = ([&before, &after], retire::needed(&live, [&before, &wanted])?);
    let consent = Consent { outages: true, ..then.consent() };
    review::whole(&live, cibs, &changes, retirement.as_ref(), consent)?;
    output::print(&review::whole_text(
        &changes,
        &review::predict_whole(&live, cibs, retirement.as_ref())?,
    ))?;
    live.confirm(
        &format!("this replaces configuration {expected}"),
        then.force || !has_terminal(),
        Unattended::Proceeds,
    )?;
    if let Some(retirement) = retirement {
        let index = retire::carry_out(&live, &retirement, then.wait(!then.waiting.wait))?;
        return then.finish(&live, &live.brief_status()?.epoch, index.unwrap_or(0));
    }
    let answer = live.connection()?.replace(Some(&expected), cib.into_bytes())?;
    then.finish(&live, &answer.epoch, answer.index)
}
