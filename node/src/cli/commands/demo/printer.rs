//! Turns the cluster's events into lines for people.
//!
//! Events of one kind that arrive together share a line, so that the start of a large cluster stays readable.

use std::collections::BTreeMap;

use lockstep_daemon::api::types::{EventText, parts_of};
use lockstep_model::orders::ResultCode;

use crate::cli::local_cluster::LocalCluster;
use crate::cli::shared::progress::participle;

/// A line with more items says only how many there are.
const NAMED: usize = 6;

/// Writes the lines of events.
#[derive(Debug, Default)]
pub(super) struct Printer {
    /// Controllers that computed each plan: with the same result, and with another one.
    computed: BTreeMap<u64, (usize, usize)>,
    /// The plan whose probes were mentioned.
    probes_of: Option<u64>,
}

/// Events that share a line.
#[derive(Debug, PartialEq, Eq)]
struct Group {
    what: What,
    items: Vec<String>,
}

/// What the events of a group are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum What {
    /// Actions that succeeded, by the word for them.
    Done(&'static str),
    /// Probes that found an active resource.
    Found,
    NodesUp,
    Attributes,
    Configured,
}

/// A single event.
enum Line {
    Shared(What, String),
    Own(String),
    None,
}

impl Printer {
    /// The lines for events that arrived together.
    pub(super) fn lines(&mut self, local: &LocalCluster, events: &[EventText]) -> Vec<String> {
        let node_of = |id: u64| {
            let at = local.position(id);
            at.map_or("?".to_owned(), |at| local.controllers[at].node.clone())
        };
        self.lines_of(events, local.controllers.len(), &node_of)
    }

    fn lines_of(
        &mut self,
        events: &[EventText],
        controllers: usize,
        node_of: &dyn Fn(u64) -> String,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        let mut groups: Vec<Group> = Vec::new();
        for event in events {
            let line = match event.kind.as_str() {
                "done" => self.done(event),
                "leads" => {
                    Line::Own(format!("{} leads", event.controller.map_or("?".into(), node_of)))
                }
                "computed" => self.computed(event, controllers),
                "observed" => Line::Own(observed(event)),
                "node_up" => Line::Shared(What::NodesUp, event.node.clone().unwrap_or_default()),
                "configured" => Line::Shared(What::Configured, event.text.clone()),
                "attribute" => Line::Shared(What::Attributes, event.text.clone()),
                // Only matters during an upgrade.
                "level" => Line::None,
                _ => Line::Own(event.text.clone()),
            };
            match line {
                Line::None => {}
                Line::Shared(what, item) => match groups.iter_mut().find(|g| g.what == what) {
                    Some(group) => group.items.push(item),
                    None => groups.push(Group { what, items: vec![item] }),
                },
                Line::Own(text) => {
                    // What happened before stands above.
                    lines.extend(groups.drain(..).map(|group| group.line()));
                    lines.push(text);
                }
            }
        }
        lines.extend(groups.drain(..).map(|group| group.line()));
        lines
    }

    fn done(&mut self, event: &EventText) -> Line {
        let key = event.key.as_deref().unwrap_or_default();
        let node = event.node.as_deref().unwrap_or_default();
        let Some((resource, task, interval_ms)) = parts_of(key) else {
            // An action for a node.
            let fencing = key.strip_prefix("stonith-").and_then(|rest| rest.rsplit_once('-'));
            return Line::Own(match fencing.filter(|_| event.expected == Some(true)) {
                Some((target, action)) => format!("fenced {target} ({action})"),
                None => event.text.clone(),
            });
        };
        let is_active = event.code.is_some_and(|code| ResultCode(code).is_active());
        if (task, interval_ms) == ("monitor", 0)
            && (is_active || event.code == Some(ResultCode::NOT_RUNNING.0))
        {
            if is_active {
                return Line::Shared(What::Found, format!("{resource} on {node}"));
            }
            return if self.probes_of == event.transition {
                Line::None
            } else {
                self.probes_of = event.transition;
                Line::Own("checking which resources are running already".to_owned())
            };
        }
        if event.expected != Some(true) {
            return Line::Own(event.text.clone());
        }
        participle(task).map_or(Line::None, |word| {
            Line::Shared(What::Done(word), format!("{resource} on {node}"))
        })
    }

    fn computed(&mut self, event: &EventText, controllers: usize) -> Line {
        let Some(transition) = event.transition else { return Line::None };
        let (equal, different) = self.computed.entry(transition).or_default();
        *(if event.expected == Some(true) { &mut *equal } else { &mut *different }) += 1;
        let (equal, different) = (*equal, *different);
        if equal + different != controllers {
            return Line::None;
        }
        Line::Own(match different {
            0 => format!("plan {transition}: equal on {equal} of {controllers} controllers"),
            _ => {
                format!("plan {transition}: DIFFERENT on {different} of {controllers} controllers")
            }
        })
    }
}

impl Group {
    fn line(&self) -> String {
        let Self { what, items } = self;
        let count = items.len();
        let is_short = count <= NAMED;
        match what {
            What::Done(word) if is_short => format!("{word} {}", items.join(", ")),
            What::Done(word) => format!("{word} {count} resources"),
            What::Found if is_short => format!("running already: {}", items.join(", ")),
            What::Found => format!("{count} resources are running already"),
            // Each has replaced the one before.
            What::Configured => items[count - 1].clone(),
            What::NodesUp if count == 1 => format!("node {} is up", items[0]),
            What::NodesUp if is_short => format!("nodes {} are up", items.join(", ")),
            What::NodesUp => format!("{count} nodes are up"),
            What::Attributes if count == 1 => items[0].clone(),
            What::Attributes => format!("{count} node attributes changed"),
        }
    }
}

/// The line for a recurring check with another result than before.
fn observed(event: &EventText) -> String {
    let resource = event.key.as_deref().and_then(parts_of).map(|(resource, ..)| resource);
    match (resource, event.code, &event.node) {
        (Some(resource), Some(code), Some(node)) if code == ResultCode::NOT_RUNNING.0 => {
            format!("{resource} on {node} is not running any more")
        }
        _ => event.text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn done(key: &str, node: &str, code: i32) -> EventText {
        EventText {
            kind: "done".into(),
            key: Some(key.into()),
            node: Some(node.into()),
            code: Some(code),
            expected: Some(true),
            transition: Some(1),
            text: format!("{key} on {node}"),
            ..EventText::default()
        }
    }

    fn lines(printer: &mut Printer, events: &[EventText]) -> Vec<String> {
        printer.lines_of(events, 3, &|id| format!("n{id}"))
    }

    #[test]
    fn probes_share_a_line() {
        let mut printer = Printer::default();
        let probes = ["n1", "n2", "n3"].map(|node| done("web_monitor_0", node, 7));
        let expected = ["checking which resources are running already"];
        assert_eq!(lines(&mut printer, &probes), expected);
        let more = [done("db_monitor_0", "n2", 7), done("db_monitor_0", "n1", 0)];
        assert_eq!(lines(&mut printer, &more), ["running already: db on n1"]);
        assert_eq!(lines(&mut printer, &[done("web_stop_0", "n2", 0)]), ["stopped web on n2"]);
    }

    #[test]
    fn many_events_of_a_kind_are_counted() {
        let events: Vec<_> = (0..100).map(|n| done(&format!("r{n}_start_0"), "n1", 0)).collect();
        assert_eq!(lines(&mut Printer::default(), &events), ["started 100 resources"]);
    }

    #[test]
    fn a_failure_has_a_line_of_its_own() {
        let failed = EventText { expected: Some(false), ..done("web_start_0", "n1", 1) };
        let events = [done("db_start_0", "n1", 0), failed, done("db_monitor_2000", "n1", 0)];
        let expected = ["started db on n1", "web_start_0 on n1"];
        assert_eq!(lines(&mut Printer::default(), &events), expected);
    }
}
