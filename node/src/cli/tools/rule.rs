//! `crm_rule`: checks whether a rule with dates is in effect.

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, ElementId, IdIndex};
use lockstep_engine::rule::{Facts, Rule};
use lockstep_engine::time::{Date, Earliest, Timestamp};

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;

/// Evaluate rules from the Pacemaker configuration
#[derive(Debug, Parser)]
#[command(name = "crm_rule", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Check whether rules are in effect
    #[arg(short, long)]
    check: bool,
    /// Which rules
    #[arg(short, long, value_name = "ID")]
    rule: Vec<String>,
    /// At which time (now, if not given)
    #[arg(short, long, value_name = "DATETIME")]
    date: Option<String>,
    /// A CIB to look in instead; - for standard input
    #[arg(short = 'X', long, value_name = "XML")]
    xml_text: Option<String>,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    if !arguments.check {
        return Err(Failure::new(Exit::Usage, "No mode operation given"));
    }
    if arguments.rule.is_empty() {
        return Err(Failure::new(Exit::Usage, "--check requires use of --rule="));
    }
    let cib = match arguments.xml_text.as_deref() {
        None => arguments.place.store()?.cib()?,
        Some(text) => {
            let source = match text {
                "-" => Source::StandardInput,
                text => Source::Text(text.to_owned()),
            };
            let unreadable =
                |error| Failure::new(Exit::BadData, format!("Couldn't parse input: {error}"));
            cib_file::read(&source).map_err(unreadable)?
        }
    };
    let now = Live::now();
    let at = match &arguments.date {
        None => now,
        Some(text) => {
            let date = crate::cli::shared::date::parse(text, now);
            let wrong = |error| Failure::new(Exit::BadData, format!("--date {text}: {error}"));
            date.map_err(wrong)?.timestamp()
        }
    };
    let mut ended = Ok(());
    for id in &arguments.rule {
        let state = check(&cib, id, at);
        let (exit, text) = state.result(id);
        let rc = (exit as i32).to_string();
        answer.element("rule-check", &[("rule-id", id), ("rc", &rc)]);
        if exit == Exit::Ok {
            answer.say(&format!("{text}\n"))?;
            continue;
        }
        let is_known = matches!(state, State::Expired | State::NotYet);
        ended = Err(Failure::new(exit, if is_known { "" } else { &text }));
        if is_known {
            answer.say(&format!("{text}\n"))?;
        }
    }
    ended
}

/// Whether a rule is in effect, as far as its dates say so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Its period has begun, and has not ended.
    InEffect,
    /// The date is one of those that it describes.
    Satisfied,
    NotYet,
    Expired,
    /// There is no such rule, or one that cannot be checked.
    Unknown(Exit, &'static str),
}

impl State {
    /// The exit code, and the text about the rule.
    fn result(self, id: &str) -> (Exit, String) {
        match self {
            Self::InEffect => (Exit::Ok, format!("Rule {id} is still in effect")),
            Self::Satisfied => (Exit::Ok, format!("Rule {id} satisfies conditions")),
            Self::NotYet => (Exit::NotYet, format!("Rule {id} has not yet taken effect")),
            Self::Expired => (Exit::Expired, format!("Rule {id} is expired")),
            Self::Unknown(exit, why) => {
                (exit, format!("Could not determine whether rule {id} is in effect: {why}"))
            }
        }
    }
}

/// Checks the only date expression of a rule. Like Pacemaker, this ignores its other conditions.
fn check(cib: &Document, id: &str, at: Timestamp) -> State {
    let mut rules = cib.descendants(cib.root()).filter(|e| cib.name(*e) == "rule");
    let Some(rule) = rules.find(|e| cib.id(*e) == Some(id)) else {
        return State::Unknown(Exit::NoSuch, "Rule not found");
    };
    let dates = cib.descendants(rule).filter(|e| cib.name(*e) == "date_expression");
    let dates: Vec<ElementId> = dates.collect();
    let &[date] = dates.as_slice() else {
        let why = match dates.len() {
            0 => "Rule does not have a date expression",
            _ => "Rule has more than one date expression",
        };
        return State::Unknown(Exit::Unimplemented, why);
    };
    let now = Date::new(at);
    if cib.attr(date, "operation") == Some("date_spec") {
        let spec = cib.child(date, "date_spec").filter(|spec| cib.attr(*spec, "years").is_some());
        let why = "Rule must either not use date_spec, or use date_spec with years=";
        return spec
            .map_or(State::Unknown(Exit::Unimplemented, why), |spec| described(cib, spec, &now));
    }
    let mut alone = Document::new("rule");
    let root = alone.root();
    alone.set_attr(root, "id", id);
    alone.copy_from(cib, date, root);
    let Ok(read) = Rule::read(&alone, &IdIndex::new(&alone), root) else {
        return State::Unknown(Exit::Config, "Error parsing rule");
    };
    if read.holds(&Facts::at(at), &mut Earliest::default()) {
        return State::InEffect;
    }
    let start = cib.attr(date, "start").and_then(|text| Date::parse(text, at).ok());
    let is_before = start.is_some_and(|start| now.compare(&start).is_lt());
    if is_before || cib.attr(date, "operation") == Some("gt") {
        State::NotYet
    } else {
        State::Expired
    }
}

/// Compares a date with the ranges of a description. The first that does not contain it decides.
fn described(cib: &Document, spec: ElementId, now: &Date) -> State {
    let (year, month, day) = now.year_month_day();
    let (week_year, week, weekday) = now.week_date();
    let at = now.timestamp();
    let second = (at.seconds + i64::from(at.offset)).rem_euclid(24 * 3600);
    for (name, value) in [
        ("years", i64::from(year)),
        ("months", i64::from(month)),
        ("monthdays", i64::from(day)),
        ("hours", second / 3600),
        ("minutes", second / 60 % 60),
        ("seconds", second % 60),
        ("yeardays", i64::from(now.day_of_year())),
        ("weekyears", i64::from(week_year)),
        ("weeks", i64::from(week)),
        ("weekdays", i64::from(weekday)),
    ] {
        let Some(range) = cib.attr(spec, name) else {
            continue;
        };
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let limit = |text: &str| text.trim().parse::<i64>().ok();
        if limit(first).is_some_and(|first| value < first) {
            return State::NotYet;
        }
        if limit(last).is_some_and(|last| value > last) {
            return State::Expired;
        }
    }
    State::Satisfied
}
