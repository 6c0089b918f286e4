//! Runs commands as users other than root, with and without ACLs.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Output};

use crate::harness::{SHOP, TestCluster, program_path, skip};

/// A copy of the program, because other users may not enter the build folder. `None` unless the tests run as root.
pub(crate) fn program_for_other_users(cluster: &TestCluster) -> Option<PathBuf> {
    if !rustix::process::geteuid().is_root() {
        skip("only root can run commands as other users");
        return None;
    }
    cluster.ok(&format!("chmod 755 . && install -m 755 '{}' copy", program_path()));
    Some(cluster.path("copy"))
}

#[test]
fn other_users_see_the_cluster_and_neither_read_its_configuration_nor_change_it() {
    let cluster = TestCluster::shop();
    let Some(program) = program_for_other_users(&cluster) else { return };
    let as_nobody = |arguments: &[&str]| {
        let api = cluster.local.controllers[0].api.to_string();
        Command::new(&program).args(arguments).env("LOCKSTEP_API", api).uid(65534).output().unwrap()
    };
    let looked = as_nobody(&["status"]);
    assert!(looked.status.success(), "{looked:?}");
    for (line, part) in [
        ("crm_mon -1", "db"),
        ("crm_mon -s", "CLUSTER OK: "),
        ("crm_resource --locate -r db", "is running on"),
    ] {
        let mut words = line.split(' ');
        let mut tool = Command::new(&program);
        tool.arg0(words.next().expect("a name")).args(words).uid(65534);
        let shown = tool
            .env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string())
            .output()
            .unwrap();
        assert!(String::from_utf8_lossy(&shown.stdout).contains(part), "{line}: {shown:?}");
    }
    for arguments in [
        ["resource", "disable", "db"].as_slice(),
        &["resource", "cleanup", "db"],
        &["config", "show"],
        &["history", "input"],
        &["history", "graph"],
    ] {
        let refused = as_nobody(arguments);
        let told = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(77), "{arguments:?}: {told}");
        assert!(told.contains("user 65534 may not") && told.contains("sudo"), "{told}");
        assert!(refused.stdout.is_empty(), "{arguments:?}");
    }
    cluster.omits("lockstep config show resources", "target-role");
}

/// The user with the id 65534.
const USER: &str = "nobody";
/// Permissions for this user, who manages the web server.
const ACLS: &str = r#"</constraints><acls>
  <acl_target id="nobody"><role id="webmaster"/></acl_target>
  <acl_role id="webmaster">
    <acl_permission id="acl-1" kind="read" xpath="/cib"/>
    <acl_permission id="acl-2" kind="deny" xpath="//nvpair[@name='folder']"/>
    <acl_permission id="acl-3" kind="write" reference="web"/>
  </acl_role></acls>"#;

#[test]
fn acls_say_what_other_users_see_and_change() {
    let options = "</cluster_property_set></crm_config>";
    let in_force = format!(r#"<nvpair id="options-acl" name="enable-acl" value="true"/>{options}"#);
    let cib = SHOP.replace(options, &in_force).replace("</constraints>", ACLS);
    let cluster = TestCluster::with_cib(&cib, &["n1"], &["n2"], None);
    let Some(program) = program_for_other_users(&cluster) else { return };
    let command = |user: Option<&str>, line: &str| {
        let mut words = line.split(' ');
        let mut command = Command::new(&program);
        command.arg0(words.next().expect("a name")).args(words);
        command.env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string());
        command.envs(user.map(|user| ("CIB_user", user)));
        command
    };
    let told = |output: Output| {
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8_lossy(&text).into_owned())
    };
    let as_user =
        |uid: u32, user: Option<&str>, line: &str| command(user, line).uid(uid).output().map(told);
    let socket = cluster.local.executor_folder("n1").join("agents.sock");
    let on_behalf = |user: &str, by_agent: bool, line: &str| {
        let mut command = command(Some(user), line);
        command.envs(by_agent.then_some(("LOCKSTEP_SOCKET", &socket)));
        told(command.output().expect("the program runs"))
    };
    // Tools have the exit codes of Pacemaker's.
    let refusal = |line: &str| if line.starts_with("lockstep") { 77 } else { 4 };
    let restricted = |line: &str| as_user(65534, None, line);
    cluster.ok(
        "attrd_updater -N n1 -n position --private -U 7 && attrd_updater -N n1 -n ping -U 1000",
    );
    let (code, shown) = restricted("lockstep config show resources").unwrap();
    assert_eq!(code, Some(0), "{shown}");
    assert!(shown.contains("power-params") && !shown.contains("power-folder"), "{shown}");
    let (code, shown) = restricted("lockstep status").unwrap();
    assert!(code == Some(0) && shown.contains("web"), "{shown}");
    // These leave out what is closed to the user.
    for (line, part) in [
        ("lockstep node show n1", "online"),
        ("lockstep resource show web", "web"),
        ("lockstep resource disable web --dry-run", "the ACLs hide"),
        ("lockstep resource restart web --dry-run", "the ACLs hide"),
    ] {
        let (code, said) = restricted(line).unwrap();
        assert!(code == Some(0) && said.contains(part), "{line}: {said}");
    }
    let (code, said) = restricted("lockstep resource disable web").unwrap();
    assert_eq!(code, Some(0), "{said}");
    for line in [
        "lockstep resource disable db",
        "lockstep node standby n1",
        "lockstep history input",
        "crm_attribute -n maintenance-mode -v true",
        "crm_attribute -N n1 -l reboot -n shutdown -v 1",
        // These change no value that the engine sees.
        "attrd_updater -N n1 -n position --private -D",
        "attrd_updater -N n1 -n ping -U 1000 --delay 5s",
        "crm_resource -C -r db",
    ] {
        let (code, said) = restricted(line).unwrap();
        assert_eq!(code, Some(refusal(line)), "{line}: {said}");
        assert!(said.contains(&format!("the ACLs do not let '{USER}'")), "{line}: {said}");
    }
    // A user who is not trusted cannot act as another one.
    let (code, said) = as_user(65534, Some("root"), "crm_standby -N n1 -v on").unwrap();
    assert_eq!(code, Some(4), "{said}");
    // The user `daemon` has no permissions.
    for line in ["lockstep status", "cibadmin -Q"] {
        let (code, said) = as_user(1, None, line).unwrap();
        assert_eq!(code, Some(refusal(line)), "{line}: {said}");
    }
    // Root acts for a user who is logged in elsewhere, also through the executor.
    for line in [
        "crm_attribute -n maintenance-mode -v true",
        "crm_attribute -N n2 -l reboot -n shutdown -v 1",
        "attrd_updater -N n2 -n ping -U 5",
        "crm_resource -C -r db",
        "crm_node -R n2 --force",
        "stonith_admin -F n2",
    ] {
        for (user, socket) in [("nobody", false), ("nobody", true), ("unknown", true)] {
            let (code, said) = on_behalf(user, socket, line);
            assert_eq!(code, Some(4), "{user}: {line}: {said}");
        }
    }
    for socket in [false, true] {
        let (code, said) = on_behalf("nobody", socket, "cibadmin -Q");
        assert!(code == Some(0) && !said.contains("power-folder"), "{said}");
        let (code, said) = on_behalf("unknown", socket, "cibadmin -Q");
        assert_eq!(code, Some(4), "{said}");
        let (code, said) = on_behalf("hacluster", socket, "cibadmin -Q");
        assert!(code == Some(0) && said.contains("power-folder"), "{said}");
    }
    let now = cluster.ok("lockstep config show resources");
    assert_eq!(now.matches("name=\"target-role\"").count(), 1, "{now}");
    assert!(now.contains("power-folder"), "what he does not see stays: {now}");
}
