//! `crm_mon --simple-status` of Pacemaker 2: one line, and the exit code of a Nagios plug-in.

use lockstep_base::exit::Exit;
use lockstep_base::text::counted;
use lockstep_engine::parse::Document;

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::parse_cib;
use crate::cli::tools::answer::Answer;

/// The exit code that means "warning" to Nagios.
const WARNING: Exit = Exit::Error;

/// Summarises the XML of `crm_mon`.
pub(super) fn report(page: Result<String, Failure>, answer: &mut Answer) -> Outcome {
    let (exit, line) = match page.and_then(|page| parse_cib(&page)) {
        Ok(page) => summary(&page),
        Err(failure) => {
            let why = failure.message.lines().next().unwrap_or_default();
            (Exit::Critical, format!("CLUSTER CRIT: {why}"))
        }
    };
    answer.say(&format!("{line}\n"))?;
    if exit == Exit::Ok { Ok(()) } else { Err(Failure::new(exit, "")) }
}

fn summary(page: &Document) -> (Exit, String) {
    let is = |element, flag| page.attr(element, flag) == Some("true");
    let named = |name| page.descendants(page.root()).find(|e| page.name(*e) == name);
    let nodes = Vec::from_iter(named("nodes").into_iter().flat_map(|all| page.children(all)));
    let (online, offline): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|e| is(*e, "online"));
    let mut warnings = Vec::new();
    if !named("current_dc").is_some_and(|dc| is(dc, "present")) {
        warnings.push("No DC".to_owned());
    }
    if !offline.is_empty() {
        let text = |e| format!("offline node: {}", page.attr(e, "name").unwrap_or_default());
        warnings.push(Vec::from_iter(offline.into_iter().map(text)).join(" "));
    }
    if !warnings.is_empty() {
        return (WARNING, format!("CLUSTER WARN: {}", warnings.join(", ")));
    }
    let standby = online.iter().filter(|e| is(**e, "standby")).count();
    let maintenance =
        online.iter().filter(|e| is(**e, "maintenance") && !is(**e, "standby")).count();
    let mut parts =
        vec![format!("{} online", counted(online.len() - standby - maintenance, "node"))];
    let others = [(standby, "standby node"), (maintenance, "maintenance node")].into_iter();
    parts.extend(others.filter(|(count, _)| *count > 0).map(|(count, what)| counted(count, what)));
    let resources =
        named("resources_configured").and_then(|e| page.attr(e, "number")?.parse().ok());
    parts.push(format!("{} configured", counted(resources.unwrap_or(0), "resource instance")));
    (Exit::Ok, format!("CLUSTER OK: {}", parts.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_node_or_leader_is_a_warning() {
        let line = |has_dc: bool, n2: &str| {
            let page = format!(
                "<crm_mon><summary><current_dc present='{has_dc}'/><resources_configured number='8'/></summary>\
                 <nodes><node name='n1' online='true'/><node name='n2' {n2}/></nodes></crm_mon>"
            );
            summary(&parse_cib(&page).unwrap())
        };
        let standby = "CLUSTER OK: 1 node online, 1 standby node, 8 resource instances configured";
        assert_eq!(line(true, "online='true' standby='true'"), (Exit::Ok, standby.to_owned()));
        assert_eq!(line(false, ""), (WARNING, "CLUSTER WARN: No DC, offline node: n2".to_owned()));
    }
}
