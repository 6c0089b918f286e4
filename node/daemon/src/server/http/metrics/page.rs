//! Writes Prometheus's text format.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

/// Names of labels with their values.
pub(super) type Labels<'a, const N: usize> = [(&'static str, &'a str); N];

/// An unfinished page of metrics.
#[derive(Default)]
pub(super) struct Page(String);

/// All series with one name.
#[derive(Default)]
pub(super) struct Family(BTreeMap<String, f64>);

impl Family {
    /// A single series without labels.
    fn single(value: f64) -> Self {
        let mut family = Self::default();
        family.add([], value);
        family
    }

    /// Adds a series. If the labels are already there, the first one is kept: a page must not
    /// contain both.
    pub(super) fn add<const N: usize>(&mut self, labels: Labels<'_, N>, value: f64) {
        self.0.entry(labelled(&labels)).or_insert(value);
    }
}

impl Page {
    /// Adds values that can go up and down.
    pub(super) fn gauge(&mut self, name: &str, help: &str, value: f64) {
        self.gauges(name, help, Family::single(value));
    }

    pub(super) fn gauges(&mut self, name: &str, help: &str, family: Family) {
        self.family("gauge", name, help, family);
    }

    /// Adds a value that only grows while the controller runs.
    pub(super) fn counter(&mut self, name: &str, help: &str, value: f64) {
        self.counters(name, help, Family::single(value));
    }

    pub(super) fn counters(&mut self, name: &str, help: &str, family: Family) {
        self.family("counter", name, help, family);
    }

    /// Adds a histogram of durations in seconds. `within` counts, for each bound, those that exceed
    /// the previous one.
    pub(super) fn durations(
        &mut self,
        name: &str,
        help: &str,
        bounds: &[f64],
        within: &[u64],
        sum: f64,
    ) {
        self.begin("histogram", name, help);
        let mut count = 0;
        for (bound, more) in bounds.iter().chain(&[f64::INFINITY]).zip(within) {
            count += more;
            let bound = number(*bound);
            self.line(&format!("{name}_bucket{}", labelled(&[("le", &bound)])), count);
        }
        self.line(&format!("{name}_sum"), sum);
        self.line(&format!("{name}_count"), count);
    }

    pub(super) fn into_text(self) -> String {
        self.0
    }

    fn family(&mut self, kind: &str, name: &str, help: &str, family: Family) {
        if family.0.is_empty() {
            return;
        }
        self.begin(kind, name, help);
        for (labels, value) in family.0 {
            self.line(&format!("{name}{labels}"), number(value));
        }
    }

    fn begin(&mut self, kind: &str, name: &str, help: &str) {
        // Writing to a String does not fail.
        let _ = writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}");
    }

    fn line(&mut self, series: &str, value: impl Display) {
        let _ = writeln!(self.0, "{series} {value}");
    }
}

fn labelled(labels: &[(&str, &str)]) -> String {
    let pairs: Vec<String> =
        labels.iter().map(|(name, value)| format!("{name}=\"{}\"", escaped(value))).collect();
    if pairs.is_empty() { String::new() } else { format!("{{{}}}", pairs.join(",")) }
}

/// Escapes a value: names of resources can contain any character.
fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

fn number(value: f64) -> String {
    match value {
        f64::INFINITY => "+Inf".to_owned(),
        f64::NEG_INFINITY => "-Inf".to_owned(),
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_people_wrote_stays_the_value_of_a_label() {
        let mut page = Page::default();
        let mut family = Family::default();
        family.add([("node", "n1\"} 7\n#\\")], f64::INFINITY);
        family.add([("node", "n1\"} 7\n#\\")], 3.0);
        page.gauges("x", "An x", family);
        let text = "# HELP x An x\n# TYPE x gauge\nx{node=\"n1\\\"} 7\\n#\\\\\"} +Inf\n";
        assert_eq!(page.into_text(), text);
    }

    #[test]
    fn buckets_count_all_that_are_shorter() {
        let mut page = Page::default();
        page.durations("t", "A time", &[0.01, 1.0], &[2, 0, 1], 7.5);
        let text = page.into_text();
        let lines: Vec<&str> = text.lines().skip(2).collect();
        let wanted = [
            "t_bucket{le=\"0.01\"} 2",
            "t_bucket{le=\"1\"} 2",
            "t_bucket{le=\"+Inf\"} 3",
            "t_sum 7.5",
            "t_count 3",
        ];
        assert_eq!(lines, wanted);
    }
}
