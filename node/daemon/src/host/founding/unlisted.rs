//! Compares a changed `corosync.conf` with the members of a running cluster.

use super::QDEVICE;
use super::admission::check_growth;
use super::members::FirstMembers;
use crate::api::types::MemberText;

/// The controllers of machines that the file no longer lists. Fails if the file cannot be applied.
pub fn members<'m>(
    listed: &FirstMembers,
    members: &'m [MemberText],
) -> Result<Vec<&'m MemberText>, String> {
    let member = |node: &str| members.iter().find(|member| member.node == node);
    if listed.nodes.iter().any(|listed| member(&listed.node).is_none()) {
        check_growth(listed, |node| member(node).is_some_and(|it| it.connected != Some(false)))?;
    }
    let nodes = members.iter().filter(|member| member.node != QDEVICE);
    let (removed, kept): (Vec<_>, Vec<_>) =
        nodes.partition(|member| listed.named(&member.node).is_none());
    if kept.is_empty() {
        return Err("corosync.conf lists no member of this cluster".into());
    }
    Ok(removed)
}

#[cfg(test)]
mod tests {
    use super::{FirstMembers, MemberText, QDEVICE, members as unlisted};
    use crate::host::founding::members::FirstMember;

    fn listed(nodes: &[&str]) -> FirstMembers {
        let member = |(at, node): (usize, &&str)| FirstMember {
            id: at as u64 + 1,
            node: (*node).to_owned(),
            address: (*node).to_owned(),
        };
        FirstMembers {
            cluster: "shop".into(),
            nodes: nodes.iter().enumerate().map(member).collect(),
        }
    }

    fn members(nodes: &[&str]) -> Vec<MemberText> {
        let member = |(at, node): (usize, &&str)| MemberText {
            id: at as u64 + 1,
            node: (*node).to_owned(),
            address: format!("{node}:4748"),
            role: "voter".into(),
            connected: Some(true),
            refused: None,
            behind: None,
            snapshot: None,
            version: None,
        };
        nodes.iter().enumerate().map(member).collect()
    }

    #[test]
    fn who_is_no_longer_listed_is_removed() {
        let members = members(&["n1", "n2", "n3", QDEVICE]);
        let listed = listed(&["n1", "n2", "n4"]);
        let found = unlisted(&listed, &members).expect("a possible change");
        let removed: Vec<_> = found.iter().map(|member| member.node.as_str()).collect();
        assert_eq!(removed, ["n3"]);
    }

    #[test]
    fn new_machines_cannot_outnumber_the_cluster() {
        let members = members(&["n1"]);
        assert!(unlisted(&listed(&["n1", "n2"]), &members).is_ok());
        let refused = unlisted(&listed(&["n1", "n2", "n3"]), &members).expect_err("two of three");
        assert!(refused.contains("n2, n3"), "{refused}");
    }

    #[test]
    fn members_that_do_not_run_count_as_new_machines() {
        let mut members = members(&["n1", "n2", "n3"]);
        members[2].connected = Some(false);
        assert!(unlisted(&listed(&["n1", "n2", "n3", "n4"]), &members).is_ok());
        let five = listed(&["n1", "n2", "n3", "n4", "n5"]);
        let refused = unlisted(&five, &members).expect_err("three of five");
        assert!(refused.contains("n3, n4, n5"), "{refused}");
    }
}
