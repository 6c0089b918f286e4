//! Turns the controllers' remarks about their files into problems.

use lockstep_engine::Severity;
use lockstep_model::command_line::CommandLine;

use super::{OwnFacts, Remark, Weight};
use crate::analysis::problems::Problem;

/// One problem for each remark, with all nodes that have it.
pub(super) fn problems(facts: &[OwnFacts]) -> Vec<Problem> {
    let mut all: Vec<(&Remark, Vec<&str>)> = Vec::new();
    for OwnFacts { node, remarks, .. } in facts {
        for remark in remarks {
            match all.iter_mut().find(|(known, _)| *known == remark) {
                Some((_, nodes)) => nodes.push(node),
                None => all.push((remark, vec![node])),
            }
        }
    }
    all.into_iter().map(|(remark, nodes)| problem(remark, nodes)).collect()
}

fn problem(remark: &Remark, mut nodes: Vec<&str>) -> Problem {
    let severity = match remark.weight {
        Weight::Notice => Severity::Notice,
        Weight::Warning => Severity::Warning,
        Weight::Error => Severity::Error,
    };
    nodes.sort_unstable();
    let problem = Problem::new(severity, &remark.headline)
        .because(&format!("{} (seen on {})", remark.reason, nodes.join(", ")))
        .advised(&remark.advice);
    let problem = nodes.into_iter().fold(problem, Problem::at);
    match &remark.command {
        Some(command) => problem.helped_by(CommandLine::already_quoted(command.clone())),
        None => problem,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_on_several_nodes_is_one_warning() {
        let remarks = vec![Remark::warning("x has no effect", "it is unknown", "remove it")];
        let facts = ["n2", "n1"].map(|node| OwnFacts {
            node: node.into(),
            remarks: remarks.clone(),
            ..OwnFacts::default()
        });
        let found: Vec<_> =
            problems(&facts).into_iter().map(|one| (one.severity, one.text)).collect();
        assert_eq!(
            found,
            [(Severity::Warning, "x has no effect: it is unknown (seen on n1, n2)".into())]
        );
    }
}
