//! `iso8601`: explains dates and durations.

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_engine::time::{Date, Span, Timestamp};

use super::answer::Answer;
use super::call::Common;
use crate::cli::shared::date;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;

/// Seconds from the beginning of the year 1 to the epoch.
const YEAR_1: i64 = 62_135_596_800;

/// Display and parse ISO 8601 dates and times
#[derive(Debug, Parser)]
#[command(name = "iso8601", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    common: Common,
    /// The current date and time
    #[arg(short, long)]
    now: bool,
    /// A date
    #[arg(short, long, value_name = "DATE")]
    date: Option<String>,
    /// A duration; with --date: added to it
    #[arg(short = 'D', long, value_name = "DURATION")]
    duration: Option<String>,
    /// What should come out: exit code 1 if it does not
    #[arg(short = 'E', long, value_name = "TEXT")]
    expected: Option<String>,
    /// A period: two dates, or one and a duration, with a slash between them
    #[arg(short, long, value_name = "PERIOD")]
    period: Option<String>,
    /// As seconds since the year 1
    #[arg(short, long)]
    seconds: bool,
    /// As seconds since the epoch
    #[arg(short = 'S', long)]
    epoch: bool,
    /// With the day of the year
    #[arg(short = 'O', long)]
    ordinal: bool,
    /// With the week
    #[arg(short = 'W', long)]
    week: bool,
    /// In the time zone of the date
    #[arg(short = 'L', long)]
    local: bool,
}

impl Args {
    /// A date in the form that is asked for, in its own time zone or in UTC.
    fn text(&self, date: &Date, in_own_zone: bool) -> String {
        let utc = Date::new(Timestamp::utc(date.timestamp().seconds));
        let date = if in_own_zone { date } else { &utc };
        let time = |day: String| match date.to_string().split_once(' ') {
            Some((_, time)) => format!("{day} {time}"),
            None => day,
        };
        if self.seconds {
            (date.seconds() + YEAR_1).to_string()
        } else if self.epoch {
            date.timestamp().seconds.to_string()
        } else if self.ordinal {
            let (year, ..) = date.year_month_day();
            time(format!("{year:04}-{:03}", date.day_of_year()))
        } else if self.week {
            let (year, week, day) = date.week_date();
            time(format!("{year:04}-W{week:02}-{day}"))
        } else {
            date.to_string()
        }
    }
}

/// A duration in words.
fn words(span: &Span) -> String {
    let all = span.seconds.saturating_abs();
    let (hours, minutes, seconds) = (all / 3600, all / 60 % 60, all % 60);
    let counted = |count: i32, unit: &str, width: usize| match count {
        0 => None,
        1 => Some(format!("{count:>width$} {unit}")),
        _ => Some(format!("{count:>width$} {unit}s")),
    };
    let days = [
        counted(span.years, "year", 4),
        counted(span.months, "month", 2),
        counted(span.days, "day", 2),
    ];
    let mut text: String = days.into_iter().flatten().map(|part| part + " ").collect();
    if let Some(length) = counted(span.seconds, "second", 0) {
        let parts = [
            counted(hours, "hour", 0),
            counted(minutes, "minute", 0),
            counted(seconds, "second", 0),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        text += &format!("{length} ({})", parts.join(" "));
    }
    text
}

fn invalid(kind: &str, text: &str, error: &dyn std::fmt::Display) -> Failure {
    let message = format!("Invalid {kind} specified: {text} ({error})");
    Failure::new(Exit::INVALID_PARAMETER, message)
}

/// Both ends of a period.
fn period(text: &str, now: Timestamp) -> Result<(Date, Date), Failure> {
    let Some((from, to)) = text.split_once('/') else {
        return Err(invalid("period", text, &"it has no slash"));
    };
    let date = |part| date::parse(part, now).map_err(|error| invalid("period", text, &error));
    let span = |part| Span::parse(part).map_err(|error| invalid("period", text, &error));
    Ok(match (from.starts_with('P'), to.starts_with('P')) {
        (true, _) => {
            let (span, end) = (span(from)?, date(to)?);
            let mut start = end;
            start.subtract_span(&span);
            (start, end)
        }
        (_, true) => {
            let (start, span) = (date(from)?, span(to)?);
            let mut end = start;
            end.add_span(&span);
            (start, end)
        }
        _ => (date(from)?, date(to)?),
    })
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    let now = Live::now();
    let date = match &arguments.date {
        Some(text) => {
            let read = date::parse(text, now);
            Some(read.map_err(|error| invalid("date/time", text, &error))?)
        }
        None => arguments.now.then(|| Date::new(now)),
    };
    let mut result = None;
    if let Some(date) = &date {
        let label = if arguments.date.is_some() { "Date" } else { "Current date/time" };
        let text = arguments.text(date, arguments.local);
        answer.tell(&format!("{label}: {text}\n"), |answer| answer.text("date", &[], &text))?;
        result = Some(arguments.text(date, false));
    }
    let span = arguments
        .duration
        .as_deref()
        .map(|text| Span::parse(text).map_err(|error| invalid("duration", text, &error)));
    let span = span.transpose()?;
    if let Some(span) = &span {
        let text = words(span);
        answer
            .tell(&format!("Duration: {text}\n"), |answer| answer.text("duration", &[], &text))?;
    }
    if let Some(text) = &arguments.period {
        let (from, to) = period(text, now)?;
        let [from, to] = [from, to].map(|date| arguments.text(&date, arguments.local));
        answer.tell(&format!("Period: {from} to {to}\n"), |answer| {
            answer.within("period", &[], |answer| {
                answer.text("start", &[], &from);
                answer.text("end", &[], &to);
            });
        })?;
    }
    if let (Some(mut end), Some(span)) = (date, &span) {
        end.add_span(span);
        let text = arguments.text(&end, true);
        answer.tell(&format!("Duration ends at: {text}\n"), |answer| {
            answer.text("duration_ends", &[], &text);
        })?;
        result = Some(arguments.text(&end, false));
    }
    match &arguments.expected {
        Some(expected) if result.is_some_and(|text| !text.eq_ignore_ascii_case(expected)) => {
            Err(Failure::new(Exit::Error, ""))
        }
        _ => Ok(()),
    }
}
