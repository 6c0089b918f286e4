//! Edits, checks and patches the configuration.

use std::path::PathBuf;

use crate::harness::TestCluster;

#[test]
fn the_configuration_is_edited_checked_and_never_half_taken() {
    let cluster = TestCluster::shop();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cib.xml");
    let path = file.to_str().unwrap();
    let epoch = || {
        let status = cluster.ok("lockstep status --json");
        let line = status.lines().find(|line| line.contains("\"epoch\"")).unwrap();
        line.to_owned()
    };
    let before = epoch();
    let shown = cluster.ok("lockstep config show");

    // A mistake is named with its place, and changes nothing.
    let wrong = shown.replacen("score=\"100\"", "scroe=\"100\"", 1);
    let line = 1 + wrong.lines().position(|line| line.contains("scroe")).unwrap();
    std::fs::write(&file, wrong).unwrap();
    for command in ["verify", "replace"] {
        cluster.ends(&format!("lockstep config {command} {path}"), 78, &format!("line {line}"));
    }
    assert_eq!(epoch(), before);

    let edit = |script: &str| {
        cluster
            .command("lockstep config edit")
            .env("EDITOR", format!("sed -i {script}"))
            .output()
            .unwrap()
    };
    let output = edit("s/score=\\\"100\\\"/score=\\\"lots\\\"/");
    assert_eq!(output.status.code(), Some(78));
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    let kept = PathBuf::from(text.trim_end().rsplit(' ').next().unwrap());
    assert!(std::fs::read_to_string(&kept).unwrap().contains("lots"), "{text}");
    std::fs::remove_dir_all(kept.parent().unwrap()).unwrap();
    let output = edit("s/x/x/");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "no changes\n");
    assert_eq!(epoch(), before);
    let output = edit("s/score=\\\"100\\\"/score=\\\"50\\\"/");
    assert!(output.status.success(), "{output:?}");
    assert_ne!(epoch(), before);
    cluster.prints("lockstep config show constraints", "score=\"50\"");

    cluster.prints("lockstep config verify", "valid");
    cluster.ends("lockstep config show resorces", 105, "resources");
    // Differences lead from one configuration to the other, and back only if that is meant.
    let now = cluster.ok("lockstep config show");
    std::fs::write(&file, now.replace("score=\"50\"", "score=\"60\"")).unwrap();
    let output = cluster.run(&format!("lockstep config diff {path}"));
    assert_eq!(output.status.code(), Some(1));
    let patch = folder.path().join("patch.xml");
    std::fs::write(&patch, output.stdout).unwrap();
    let patch = patch.to_str().unwrap();
    cluster.prints(&format!("lockstep config patch {patch}"), "is in force");
    cluster.prints("lockstep config show constraints", "score=\"60\"");
    cluster.ends(&format!("lockstep config patch {patch}"), 108, "is from configuration");
    cluster.prints(
        &format!("lockstep config patch --any-version {patch}"),
        "already has these changes",
    );
    cluster.ends("lockstep config patch /nonexistent.xml", 66, "/nonexistent.xml");
    cluster.ends(&format!("lockstep config patch {path}"), 78, "not a <diff");
    // The configuration keeps the schema that the operator's tools know.
    let old = shown
        .replacen("pacemaker-4.0", "pacemaker-3.0", 1)
        .replace("fencing-enabled", "stonith-enabled");
    std::fs::write(&file, old).unwrap();
    cluster.ok(&format!("lockstep config replace {path}"));
    cluster.prints("lockstep config show", "validate-with=\"pacemaker-3.0\"");
}

#[test]
fn a_saved_cib_is_pushed_again_although_the_status_has_changed() {
    let cluster = TestCluster::shop();
    let configuration = || cluster.ok("cibadmin --query --scope configuration");
    let before = configuration();
    cluster.ok("cibadmin --query >saved.xml && attrd_updater -N n1 -n later -U 1");
    cluster.ok("cibadmin --replace --xml-file saved.xml");
    assert_eq!(configuration(), before);
    cluster.prints("attrd_updater -N n1 -n later -Q", r#"value="1""#);
}
