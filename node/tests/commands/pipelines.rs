//! Applies manifests unattended: a run that ends with 0 has done what was reviewed.

use crate::harness::TestCluster;

/// A cluster with a group, and its export in `base.toml`.
fn exported() -> TestCluster {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep config export --format toml > base.toml");
    cluster
}

impl TestCluster {
    /// Writes `base.toml` with further lines into `new.toml`.
    fn extend(&self, lines: &str) {
        let base = std::fs::read_to_string(self.path("base.toml")).unwrap();
        self.write("new.toml", &format!("{base}\n{lines}"));
    }
}

const MAIL: &str = "[resources.mail]\nagent = 'ocf:lockstep:Dummy'\n";

#[test]
fn a_stop_from_a_file_ends_with_its_line_and_that_of_an_operator_is_drift() {
    let cluster = exported();
    cluster.extend(&format!("{MAIL}options.target-role = 'Stopped'"));
    cluster.ok("lockstep config apply new.toml --prune --wait");
    cluster.extend(MAIL);
    cluster.prints("lockstep config apply new.toml --prune --wait", "mail: starts on");

    cluster.ok("lockstep resource disable mail --wait");
    cluster.ends("lockstep config apply new.toml --prune", 0, "lockstep resource enable mail");
    cluster.ends("lockstep config apply new.toml --check", 2, "lockstep resource enable mail");
    cluster.ok("lockstep config export --format toml | lockstep config apply - --prune --check");
}

#[test]
fn a_file_brings_back_a_service_whose_deletion_was_killed() {
    let cluster = exported();
    cluster.extend(&format!("{MAIL}parameters.op_sleep = 3"));
    cluster.ok("lockstep config apply new.toml --wait");
    cluster.ok("lockstep config apply base.toml --prune & job=$!
        until cibadmin -Q | grep -q before-deletion; do sleep 0.05; done; kill -KILL $job");
    cluster.until("lockstep resource list | grep 'mail.*stopped'");
    cluster.ends("lockstep config apply new.toml --prune --check", 2, "mail: starts on");
    cluster.ok("lockstep config apply new.toml --prune --wait");
    cluster.until("lockstep resource list | grep 'mail.*started'");
}

#[test]
fn an_old_file_is_refused_by_its_version_or_by_a_protection() {
    let cluster = exported();
    cluster.extend("[defaults]\nresource-stickiness = 7");
    let checked = "lockstep config apply new.toml --prune --check | sed -n 's/.*--expected //p'";
    let reviewed = cluster.ok(checked);
    let apply = format!("lockstep config apply new.toml --prune --expected {}", reviewed.trim());
    cluster.ok("lockstep node attribute set n2 master-db 1001");
    cluster.omits(&format!("{apply} --message 'abc123: für db & web' 2>&1"), "warning");
    cluster.prints("lockstep config history", "\"abc123: für db & web\": ");
    cluster.prints(&apply, "nothing to change");

    cluster.ok("lockstep resource create mail ocf:lockstep:Dummy --option lockstep-protected=true");
    cluster.ends(&apply, 108, reviewed.trim());
    cluster.ends(&format!("{apply} --dry-run"), 108, reviewed.trim());
    for line in [
        "config apply new.toml --prune --force",
        "config apply new.toml --prune --check",
        "config revert",
        "resource delete mail --force",
    ] {
        cluster.ends(&format!("lockstep {line}"), 78, "protected: mail");
    }
    let delete = "cibadmin --delete --xml-text '<primitive id=\"mail\"/>' 2>&1; true";
    cluster.prints(delete, "protected: mail");
    cluster.omits("lockstep config verify", "lockstep-protected");
    cluster.ok("lockstep resource update mail --option lockstep-protected=false --wait");
    let preview = cluster.ok("lockstep config apply new.toml --prune --dry-run");
    assert!(preview.starts_with("Interruptions\n  mail: stops on"), "{preview}");
}

#[test]
fn a_second_owner_is_refused_through_each_door() {
    let cluster = exported();
    let create =
        |id| format!("lockstep resource create {id} ocf:lockstep:Dummy state=$PWD/{id}.runs");
    cluster.ok(&format!("{} && {}", create("mail"), create("news")));
    cluster.ok(
        "lockstep config export --format toml | sed 's/resources.mail/resources.post/' > new.toml",
    );
    cluster.ok("lockstep config export | sed 's/news.runs/mail.runs/' > new.xml");
    for line in [
        "config apply new.toml",
        "config apply new.toml --unchecked",
        "config replace new.xml",
        "resource create post ocf:lockstep:Dummy state=$PWD/mail.runs",
        "resource update news state=$PWD/mail.runs",
    ] {
        cluster.ends(&format!("lockstep {line}"), 78, "would own the same thing as mail");
    }
    let set = "crm_resource --resource news --set-parameter state --parameter-value $PWD/mail.runs";
    cluster.prints(&format!("{set} 2>&1; true"), "would own the same thing as mail");
    cluster.prints("lockstep config apply new.toml --prune --wait", "post: starts on");
}

#[test]
fn a_service_is_renamed_by_command_and_by_file_and_goes_on() {
    let cluster = exported();
    cluster.ok("lockstep resource create mail ocf:lockstep:Dummy state=$PWD/mail.runs --wait");
    cluster.ok("lockstep constraint colocation mail db --wait && echo first > mail.runs");
    cluster.prints("lockstep resource rename mail post --dry-run", "renamed mail to post");
    cluster.prints("lockstep resource list", "mail");
    cluster.ok("lockstep resource rename mail post --wait");
    cluster.prints("lockstep constraint list", "post with db");

    cluster.ok("lockstep config export --format toml > base.toml");
    let edit =
        r#"s/"post"/"letters"/; s/^.resources.post.$/[resources.letters]\nrenamed-from = "post"/"#;
    cluster.ok(&format!("sed '{edit}' base.toml > new.toml"));
    let apply = "lockstep config apply new.toml --prune";
    cluster.ends(&format!("{apply} --check"), 2, "renamed post to letters");
    cluster.prints(&format!("{apply} --wait"), "renamed post to letters");
    cluster.prints(apply, "nothing to change");
    cluster.prints("cat mail.runs", "first");

    // It is still watched.
    cluster.ok("lockstep resource disable letters --wait && test ! -e mail.runs");
}

#[test]
fn a_service_whose_agent_depends_on_the_name_is_only_renamed_while_it_is_stopped() {
    let cluster = exported();
    cluster.ok("lockstep resource create mail ocf:lockstep:Dummy --wait");
    let rename = "lockstep resource rename mail post --wait";
    cluster.prints(&format!("{rename} 2>&1; true"), "would start a second one");
    cluster.ok(&format!("lockstep resource disable mail --wait && {rename}"));
    cluster.ok("lockstep resource enable post --wait");
}

#[test]
fn a_misread_value_is_refused_except_by_the_tools_of_pacemaker() {
    let cluster = exported();
    for (line, says) in [
        ("needs.memory = '4G'", "'4G' is read as 4"),
        ("options.resource-stickiness = '1,000'", "did you mean '1000'?"),
        ("options.resource-stickiness = 'high'", "is not a whole number"),
        ("options.failure-timeout = '1d'", "did you mean '24h'?"),
        ("op.stop.timeout = '60ms'", "did you mean '60s'?"),
        ("parameters.state = '${STATE}'", "write state.env = \"STATE\""),
        ("clone = true\n[constraints.a]\norder = 'mail'\nthen = 'db'", "mean 'mail-clone'?"),
    ] {
        cluster.extend(&format!("{MAIL}{line}"));
        cluster.ends("lockstep config apply new.toml", 78, says);
        cluster.ends("lockstep config verify new.toml", 78, says);
    }
    for line in [
        "resource update db --option priority=1,000",
        "resource defaults resource-stickiness=1,000",
        "option set batch-limit=1,000",
    ] {
        cluster.ends(&format!("lockstep {line}"), 78, "did you mean '1000'?");
    }
    cluster
        .ok("crm_resource --resource db --meta --set-parameter priority --parameter-value 1,000");
    cluster.prints("lockstep config verify", "warning: priority of 'db': '1,000' is read as 1;");
    cluster.ok("lockstep config export --format toml | lockstep config apply - --prune --check");
    cluster.ok("lockstep resource update db --option migration-threshold=3");
}

#[test]
fn a_manifest_is_verified_and_simulated_without_a_cluster() {
    let cluster = exported();
    cluster.extend("[resources.site]\nagent = 'systemd:site'\nop.monitor.interval = '5s'");
    let alone = |line: &str| format!("LOCKSTEP_API=127.0.0.1:1 lockstep {line}");
    cluster.prints(&alone("config verify new.toml"), "new.toml: valid");
    cluster.prints(&alone("config verify - < new.toml"), ": valid");
    cluster.prints(&alone("simulate -x base.toml -S -O state.xml"), "Start");
    cluster.ends(&alone("simulate -x new.toml -X"), 64, "would overwrite the manifest");
    cluster.ends("CIB_file=state.xml lockstep config apply new.toml --check", 2, "site: starts on");
}

#[test]
fn status_names_the_restart_that_the_end_of_a_maintenance_brings() {
    let cluster = exported();
    cluster.ok("lockstep resource create mail ocf:lockstep:Dummy state=$PWD/old --wait");
    cluster.ok("lockstep node maintenance n1 n2 --wait");
    cluster.ok("lockstep resource update mail state=$PWD/new");
    cluster.until("lockstep status | grep 'A restart of mail is put off'");
    cluster.ok("lockstep node ready n1 n2 --wait && test -e new");
    cluster.ok("lockstep option set maintenance-mode=true --wait");
    cluster
        .ok("! lockstep status | grep 'put off' && lockstep resource update mail state=$PWD/old");
    cluster.until("lockstep status | grep 'A restart of mail is put off'");
}
