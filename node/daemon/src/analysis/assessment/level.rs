//! The notice about controllers that keep the cluster at a lower level.

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_model::cluster::versions::HOLD;
use lockstep_model::command_line::CommandLine;

use crate::analysis::problems::Problem;
use crate::api::types::Status;

/// Says that an operator holds the level, or names the voters that understand less than the newest controller.
pub(super) fn held_back(status: &Status) -> Option<Problem> {
    // A controller that is reading its log passes through earlier levels.
    let level = status.level.filter(|_| status.behind.is_none() && status.no_quorum.is_none())?;
    if status.level_held {
        let problem = Problem::new(Severity::Notice, format!("The level is held at {level}"))
            .because("newer features stay off, and an upgrade can be taken back")
            .advised("to finish an upgrade, for good:")
            .helped_by(CommandLine::new("lockstep option set").arg(format!("{HOLD}=false")));
        return Some(problem);
    }
    let newest = status.versions.values().copied().chain(status.controller.version).max()?;
    let older = status.versions.iter().filter(|(_, version)| **version < newest);
    let older: Vec<String> = older.map(|(node, _)| node.clone()).collect();
    let verb = match older.len() {
        0 => return None,
        1 => "has",
        _ => "have",
    };
    let older = listed(&older);
    let problem = Problem::new(Severity::Notice, format!("The cluster is still at level {level}"))
        .because(&format!(
            "{older} {verb} not announced version {newest}, so newer features are off"
        ))
        .advised(format!(
            "upgrade and restart Lockstep on {older}, or start it if it has never run there"
        ));
    Some(problem)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::analysis::assessment::of_controller;

    /// The status of n1, whose program has the version `own`, with the versions of the voters n1, n2 and n3.
    fn status(level: u16, own: u16, voters: [u16; 3]) -> Status {
        let mut status = Status::example(json!({}));
        (status.level, status.controller.version) = (Some(level), Some(own));
        status.versions = ["n1", "n2", "n3"].map(str::to_owned).into_iter().zip(voters).collect();
        status
    }

    #[test]
    fn a_notice_names_the_voters_that_hold_the_level_back() {
        for (own, voters, reason, nodes) in [
            (8, [8, 7, 7], "n2 and n3 have not announced version 8", "n2 and n3"),
            (7, [7, 8, 8], "n1 has not announced version 8", "n1"),
        ] {
            let problems = of_controller(&status(7, own, voters));
            let [Problem { severity: Severity::Notice, text, advice, .. }] = &problems[..] else {
                panic!("not one notice: {problems:?}");
            };
            assert!(
                text.starts_with(&format!("The cluster is still at level 7: {reason}")),
                "{text}"
            );
            assert!(advice.as_ref().is_some_and(|advice| advice.contains(nodes)), "{advice:?}");
        }
    }

    #[test]
    fn there_is_no_notice_without_an_older_voter_or_a_current_state() {
        assert_eq!(held_back(&status(8, 8, [8, 8, 8])), None);
        assert_eq!(held_back(&status(7, 8, [8, 8, 8])), None, "its announcement is under way");
        let behind = Some("it has not caught up".to_owned());
        assert_eq!(held_back(&Status { behind, ..status(7, 8, [8, 7, 7]) }), None);
        assert_eq!(held_back(&Status::example(json!({}))), None, "the status has no level");
    }
}
