//! Tools as agents call them, without a cluster: what is read and what is refused.

use clap::CommandFactory;

use super::*;

#[test]
fn every_tool_that_agents_find_is_one() {
    let mut names: Vec<_> = TABLE.iter().map(|(name, _)| *name).collect();
    assert!(names.is_sorted());
    names.dedup();
    assert_eq!(names, lockstep_daemon::host::agent::TOOLS);
    assert!(refuse(OsStr::new("crm_dance"), Some(OsStr::new("lockstep"))).is_some());
    assert!(refuse(OsStr::new("lockstep-0.2"), Some(OsStr::new("lockstep"))).is_none());
    assert!(refuse(OsStr::new("renamed"), Some(OsStr::new("renamed"))).is_none());
    assert!(run_as(&["/usr/bin/lockstep".into(), "status".into()]).is_none());
    assert!(run_as(&[]).is_none());
}

#[test]
fn options_do_not_contradict_each_other() {
    for command in [
        admin::Args::command(),
        attribute::Args::command(),
        cibadmin::Args::command(),
        corosync::Daemon::command(),
        corosync::Links::command(),
        corosync::map::Args::command(),
        corosync::quorum::Args::command(),
        diff::Args::command(),
        error::Args::command(),
        fencing::Args::command(),
        iso8601::Args::command(),
        monitor::Args::command(),
        node::Args::command(),
        node::Daemon::command(),
        node::Manager::command(),
        report::Args::command(),
        resource::Args::command(),
        rule::Args::command(),
        score::FailCount::command(),
        score::Promotion::command(),
        score::Standby::command(),
        shadow::Args::command(),
        simulate::Simulate::command(),
        simulate::Verify::command(),
        ticket::Args::command(),
        updater::Args::command(),
    ] {
        command.debug_assert();
    }
}

/// Reads a command line.
fn parse<T: clap::Parser>(words: Vec<OsString>) -> Result<T, Failure> {
    super::parse(words, &mut Answer::default())
}

fn words(line: &str) -> Vec<OsString> {
    line.split_whitespace().map(Into::into).collect()
}

#[test]
fn an_option_that_only_pacemaker_has_names_its_replacement() {
    let refusal = |line| parse::<monitor::Args>(words(line)).unwrap_err().message;
    assert!(refusal("crm_mon -1E notify").starts_with("-E is not supported: configure an alert"));
    assert!(refusal("crm_mon --html-stylesheet=a.css").contains("--output-as=html"));
    assert!(refusal("crm_mon --dance").contains("unexpected argument"));
}

#[test]
fn options_that_pacemaker_ignores_are_accepted() {
    for line in
        ["crm_failcount -r db -G -l reboot -i x", "crm_failcount -r db -D --lifetime=reboot"]
    {
        parse::<score::FailCount>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
}

#[test]
fn lines_of_real_agents_are_understood() {
    for line in [
        "crm_attribute -N n1 -n cpu -v -10 -l reboot",
        "crm_attribute -p -v 10",
        "crm_attribute -p redis -D",
        "crm_attribute --promotion -G -q -d 0",
        "crm_attribute --type crm_config --name redis_REPL_INFO -s redis_replication --query -q",
        "crm_attribute --quiet -t nodes --node n1 -z -n cpu",
        "crm_attribute -N n1 -l reboot --name x --quiet",
        "crm_attribute --lifetime=reboot --name=x --node=n1 --delete",
        "crm_attribute -l forever -n x -G --quiet",
    ] {
        parse::<attribute::Args>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
    // Of variables that are empty.
    let line = ["crm_attribute", "", "", "-v", "145", "--promotion"].map(Into::into);
    let read = parse::<attribute::Args>(line.to_vec()).expect("SAPHanaSR-angi says so");
    assert_eq!((read.update.as_deref(), read.promotion.as_deref()), (Some("145"), Some("")));
    // ocf_local_nodename says so.
    assert_eq!(alone(&["pacemakerd", "-$"]), Exit::Ok);
    for line in [
        "crm_master -l reboot -v 10",
        "crm_master -Q -l reboot -v -1000",
        "crm_master -l reboot -D",
        "crm_master -N n1 -l reboot -v INFINITY",
    ] {
        parse::<score::Promotion>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
    for line in [
        "attrd_updater -n pingd -v 100 -d 5s",
        "attrd_updater -p -N n1 -n gtid -Q",
        "attrd_updater -n x -U -5",
        "attrd_updater -n x -B 5 -d 0",
        "attrd_updater -D -n x",
        "attrd_updater --query -n x -N n1",
    ] {
        parse::<updater::Args>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
    for line in [
        "crm_resource -Q -r vm -z -g cpu",
        "crm_resource -r vm -z -p cpu -v 2",
        "crm_resource --resource=vm --utilization --delete-parameter=cpu",
        "crm_resource -W -r vm",
        "crm_resource --meta -r vm -g target-role",
    ] {
        parse::<resource::Args>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
    for line in ["crm_mon -1 --output-as=xml", "crm_mon -1 --as-xml", "crm_mon -1 -n -r"] {
        parse::<monitor::Args>(words(line)).unwrap_or_else(|_| panic!("{line}"));
    }
    parse::<cibadmin::Args>(words("cibadmin -Q -l -o status")).unwrap();
    parse::<node::Args>(words("crm_node -l -p")).unwrap();
    let refused = parse::<node::Args>(words("crm_node --dance"));
    assert_eq!(refused.unwrap_err().exit, Exit::Usage);
}

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="3" have-quorum="1">
<configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
<group id="web"><primitive id="vip" class="ocf" provider="p" type="T"/></group>
<primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints/></configuration><status>
<node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="1"><lrm_resources><lrm_resource id="db" class="ocf" provider="p" type="T">
<lrm_rsc_op id="db_last_failure_0" operation_key="db_monitor_10000" operation="monitor" interval="10000"
rc-code="7" op-status="0" call-id="6" transition-key="2:1:0:x" transition-magic="0:7;2:1:0:x" last-rc-change="90"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>"#;

/// A file that tools work on.
struct File {
    folder: tempfile::TempDir,
}

impl File {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("there is room");
        std::fs::write(folder.path().join("cib.xml"), CIB).expect("there is room");
        Self { folder }
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).expect("it is there")
    }

    /// Calls a tool, as with `CIB_file`.
    fn call(&self, words: &[&str]) -> Exit {
        let file = self.path("cib.xml");
        alone(&[words, &["--cib-file", &file]].concat())
    }
}

/// Calls a tool that works on no cluster, and no file in its place.
fn alone(words: &[&str]) -> Exit {
    let (name, tool) = TABLE.iter().find(|(name, _)| *name == words[0]).expect("it is a tool");
    super::call(name, *tool, words.iter().map(Into::into).collect())
}

#[test]
fn what_is_changed_with_a_file_is_the_file() {
    // Each adds the text behind it.
    let ban = r#"<rsc_location id="off" rsc="db" node="n1" score="-INFINITY"/>"#;
    let calls: [(&[&str], &str); 13] = [
        (&["cibadmin", "-C", "-o", "constraints", "-X", ban], ban),
        (&["cibadmin", "--modify", "--allow-create", "-o", "constraints", "-X", ban], ban),
        (&["cibadmin", "-B"], "epoch=\"8\""),
        (
            &["crm_attribute", "-t", "crm_config", "-n", "maintenance-mode", "-v", "true"],
            "maintenance-mode",
        ),
        (&["crm_attribute", "-N", "n1", "-n", "rack", "-v", "7"], "nodes-1-rack"),
        (&["crm_attribute", "-N", "n1", "-n", "load", "-v", "3", "-l", "reboot"], "status-1-load"),
        (&["crm_standby", "-N", "n1", "-v", "on"], "nodes-1-standby"),
        (&["attrd_updater", "-N", "n1", "-n", "ping", "-U", "5"], "status-1-ping"),
        (
            &["crm_resource", "--meta", "-r", "web", "-p", "target-role", "-v", "Stopped"],
            "web-meta_attributes",
        ),
        (&["crm_resource", "--move", "--resource", "db", "--node", "n2"], "cli-prefer-db"),
        (
            &["crm_resource", "-B", "-r", "web", "-N", "n2", "-u", "PT1H"],
            "cli-ban-web-on-n2-lifetime",
        ),
        (&["crm_ticket", "--force", "-t", "t1", "-g"], "granted=\"true\""),
        (&["crm_ticket", "-t", "t1", "-S", "color", "-v", "red"], "color=\"red\""),
    ];
    for (words, expected) in calls {
        let file = File::new();
        assert_eq!(file.call(words), Exit::Ok, "{words:?}");
        let text = file.text("cib.xml");
        assert!(text.contains(expected), "{words:?}: {text}");
    }
}

#[test]
fn what_cannot_be_done_leaves_the_file_as_it_is() {
    let calls: [(&[&str], Exit); 9] = [
        (&["cibadmin", "-C", "-o", "resources", "-X", "<primitive id=\"x\"/>"], Exit::Config),
        (&["cibadmin", "-R", "-X", "<oops"], Exit::BadData),
        (&["cibadmin", "-R"], Exit::Usage),
        (&["cibadmin", "--delete-all", "--xpath", "//primitive"], Exit::NotSafe),
        (&["cibadmin", "--dance"], Exit::Usage),
        (&["crm_resource", "-r", "nope", "-M", "-N", "n2"], Exit::NoSuch),
        (&["crm_ticket", "-t", "t1", "-g"], Exit::NotSafe),
        // Only a cluster can do that.
        (&["stonith_admin", "-F", "n2"], Exit::Usage),
        (&["crm_resource", "--restart", "-r", "db"], Exit::Usage),
    ];
    for (words, expected) in calls {
        let file = File::new();
        assert_eq!(file.call(words), expected, "{words:?}");
        assert_eq!(file.text("cib.xml"), CIB, "{words:?}");
    }
}

#[test]
fn a_fence_handler_gets_its_constraint() {
    let file = File::new();
    let ban = r#"<rsc_location id="drbd-fence" rsc="db" node="n1" score="-INFINITY"/>"#;
    let modify = ["cibadmin", "--modify", "--allow-create", "-o", "constraints", "-X", ban];
    assert_eq!(file.call(&modify), Exit::Ok);
    // The difference is applied to the CIB as it was before.
    std::fs::write(file.path("before.xml"), CIB).unwrap();
    let read = |name| cib_file_of(&file.path(name));
    let diff = lockstep_engine::patch::make(&read("before.xml"), &read("cib.xml")).unwrap();
    std::fs::write(file.path("diff.xml"), diff.to_xml()).unwrap();
    let (before, after) = (file.path("before.xml"), file.path("cib.xml"));
    let compare = |new: &str| alone(&["crm_diff", "-u", "-o", &before, "-n", new]);
    assert_eq!((compare(&before), compare(&after)), (Exit::Ok, Exit::Error));
    std::fs::write(file.path("cib.xml"), CIB).unwrap();
    let patch = file.path("diff.xml");
    assert_eq!(file.call(&["cibadmin", "--patch", "--xml-file", &patch]), Exit::Ok);
    assert!(file.text("cib.xml").contains("drbd-fence"));
    assert_eq!(file.call(&["cibadmin", "-D", "-X", "<rsc_location id=\"drbd-fence\"/>"]), Exit::Ok);
    assert!(!file.text("cib.xml").contains("drbd-fence"));
}

fn cib_file_of(path: &str) -> lockstep_engine::parse::Document {
    crate::cli::shared::cib_file::read(&crate::cli::shared::cib_file::Source::File(path.into()))
        .unwrap()
}

#[test]
fn crm_mon_tells_of_failures() {
    let file = File::new();
    let shown = file.path("shown");
    let show = |options: &[&str]| {
        let words = ["crm_mon", "-1", "--output-to", &shown];
        assert_eq!(file.call(&[&words, options].concat()), Exit::Ok, "{options:?}");
        file.text("shown")
    };
    let failure = "  * db 10s-interval monitor on n1 returned 'Not running' at ";
    assert!(show(&["-r", "-f"]).contains(failure));
    assert!(!show(&["--exclude", "failures"]).contains(failure));
    assert!(
        show(&["-n"])
            .contains("  * Node n1: online:\n    * Resources:\n      * db\t(ocf:p:T):\t FAILED\n")
    );
    let only = show(&["--include", "none,resources", "--resource", "web", "-r"]);
    assert!(only.contains("vip") && !only.contains("* db"), "{only}");
    assert!(
        show(&["--output-as=xml"]).contains("<failure op_key=\"db_monitor_10000\" node=\"n1\"")
    );
    assert_eq!(file.call(&["crm_mon", "-1", "--include", "weather"]), Exit::Usage);
}

#[test]
fn a_trial_is_a_file_of_its_own() {
    let file = File::new();
    let folder = file.path("trials");
    let shadow = |words: &[&str]| {
        let words = [&["crm_shadow", "--shadow-folder", &folder], words].concat();
        file.call(&words)
    };
    assert_eq!(shadow(&["-b", "-c", "t"]), Exit::Ok);
    assert_eq!(shadow(&["-b", "-c", "t"]), Exit::CannotCreate);
    assert_eq!(shadow(&["-b", "-c", "../t"]), Exit::Usage);
    let in_trial = ["--shadow-folder", &folder, "--cib-shadow", "t"];
    let change = ["crm_attribute", "-n", "maintenance-mode", "-v", "true"];
    assert_eq!(file.call(&[&change[..], &in_trial].concat()), Exit::Ok);
    assert_eq!(file.text("cib.xml"), CIB);
    assert_eq!(shadow(&["-b", "-C", "t"]), Exit::Usage);
    assert_eq!(shadow(&["-b", "-C", "t", "--force"]), Exit::Ok);
    assert!(file.text("cib.xml").contains("maintenance-mode"));
    assert_eq!(shadow(&["-b", "-D", "t", "--force"]), Exit::Ok);
    assert_eq!(shadow(&["-d"]), Exit::NoSuch);
}

#[test]
fn tools_keep_to_the_acls_of_a_file() {
    let options = r#"<crm_config><cluster_property_set id="o"><nvpair id="o-acl" name="enable-acl" value="true"/>
        </cluster_property_set></crm_config>"#;
    let acls = r#"<constraints/><acls><acl_target id="reader"><role id="r"/></acl_target>
        <acl_target id="nothing"><role id="n"/></acl_target>
        <acl_role id="r"><acl_permission id="p1" kind="read" xpath="/cib"/>
        <acl_permission id="p2" kind="write" xpath="//nvpair[@name='target-role']"/></acl_role>
        <acl_role id="n"><acl_permission id="p3" kind="deny" xpath="/cib"/></acl_role></acls>"#;
    let cib = CIB.replace("<crm_config/>", options).replace("<constraints/>", acls);
    let file = File::new();
    std::fs::write(file.path("cib.xml"), &cib).unwrap();
    let call = |user: &str, line: &str| {
        let words: Vec<&str> = line.split(' ').chain(["--acting-user", user]).collect();
        file.call(&words)
    };
    let writes = [
        "crm_attribute -n maintenance-mode -v true",
        "crm_attribute -N n1 -n load -v 3 -l reboot",
        "crm_standby -N n1 -v on",
        "attrd_updater -N n1 -n ping -U 5",
        "crm_resource --move --resource db --node n2",
        "crm_ticket --force -t t1 -g",
        "cibadmin -B",
        "cibadmin -E --force",
        "crm_resource --force-stop -r db",
        "cibsecret get db password",
    ];
    let reads =
        ["cibadmin -Q", "crm_mon -1", "crm_resource -L", "crm_simulate -L", "crm_verify -L"];
    for line in writes {
        for user in ["reader", "nothing", "unknown"] {
            assert_eq!(call(user, line), Exit::InsufficientPrivileges, "{user}: {line}");
        }
    }
    for line in reads {
        for user in ["nothing", "unknown"] {
            assert_eq!(call(user, line), Exit::InsufficientPrivileges, "{user}: {line}");
        }
        assert_ne!(call("reader", line), Exit::InsufficientPrivileges, "{line}");
    }
    assert_eq!(file.text("cib.xml"), cib);
    let disable = "crm_resource --meta -r db -p target-role -v Stopped";
    assert_eq!(call("reader", disable), Exit::Ok);
    for user in ["root", "hacluster", ""] {
        assert_eq!(call(user, "crm_attribute -n maintenance-mode -v true"), Exit::Ok, "{user}");
    }
    let text = file.text("cib.xml");
    assert!(text.contains("target-role") && text.contains("maintenance-mode"), "{text}");
}

#[test]
fn a_trial_is_for_its_owner_alone() {
    use std::os::unix::fs::PermissionsExt;

    let file = File::new();
    let folder = file.path("trials");
    assert_eq!(file.call(&["crm_shadow", "--shadow-folder", &folder, "-b", "-c", "t"]), Exit::Ok);
    let made = std::fs::metadata(file.path("trials/shadow.t")).unwrap();
    assert_eq!(made.permissions().mode() & 0o777, 0o600);
}

#[test]
fn rules_and_durations_are_understood() {
    let rule = |end| {
        format!(
            "<cib><rule id=\"r\" score=\"1\"><date_expression id=\"d\" operation=\"lt\" end=\"{end}\"/></rule>\
             <rule id=\"plain\" score=\"1\"><expression id=\"e\" attribute=\"a\" operation=\"defined\"/></rule></cib>"
        )
    };
    let check = |id, end| {
        let cib = rule(end);
        alone(&["crm_rule", "--check", "--rule", id, "--xml-text", &cib])
    };
    assert_eq!(check("r", "2999-01-01"), Exit::Ok);
    assert_eq!(check("r", "2001-01-01"), Exit::Expired);
    assert_eq!(check("plain", "2001-01-01"), Exit::Unimplemented);
    assert_eq!(check("none", "2001-01-01"), Exit::NoSuch);
    let in_2019 = r#"<cib><rule id="r" score="1"><date_expression id="d" operation="date_spec"><date_spec id="s" years="2019"/>
        </date_expression></rule></cib>"#;
    assert_eq!(alone(&["crm_rule", "-c", "-r", "r", "-X", in_2019]), Exit::Expired);
    let span = |text: &str| alone(&["iso8601", "--duration", text]);
    assert_eq!((span("PT1H"), span("1h")), (Exit::Ok, Exit::INVALID_PARAMETER));
}

#[test]
fn lists_of_options_are_xml_that_names_each_once() {
    use lockstep_engine::parse::Document;

    let file = File::new();
    let list = |kind| ["crm_attribute", "--output-as=xml", kind];
    let lists = ["--list-options=cluster"].map(list).to_vec();
    let daemons = ["based", "controld", "fenced", "schedulerd"];
    let daemons = daemons.map(|name| [&*format!("pacemaker-{name}").leak(), "metadata", ""]);
    for words in lists.into_iter().chain(daemons) {
        let words: Vec<&str> = words.into_iter().filter(|word| !word.is_empty()).collect();
        let shown = file.path("shown");
        let exit = alone(&[&words[..], &["--output-to", &shown]].concat());
        let text = file.text("shown");
        assert_eq!(exit, Exit::Ok, "{text}");
        let names = text.lines().filter_map(|line| line.trim().strip_prefix("<parameter name=\""));
        let mut names: Vec<_> = names.map(|rest| rest.split('"').next()).collect();
        let count = names.len();
        assert_ne!(count, 0);
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
        assert!(Document::parse(text.as_bytes(), &Default::default()).is_ok(), "{text}");
    }
}

/// What a tool prints about the file, and how it ends.
fn said(file: &File, words: &[&str]) -> (Exit, String) {
    let shown = file.path("shown");
    let _ = std::fs::remove_file(&shown);
    let exit = file.call(&[words, &["--output-to", &shown]].concat());
    (exit, std::fs::read_to_string(&shown).unwrap_or_default())
}

/// `crm status` passes on what it does not know.
#[test]
fn words_that_crm_mon_does_not_know_change_nothing() {
    let file = File::new();
    let words = ["crm_mon", "-1", "--include=none,nodes"];
    let (exit, text) = said(&file, &words);
    assert!(exit == Exit::Ok && text.contains("Node List"), "{text}");
    let more = [&words[..], &["simple"]].concat();
    assert_eq!(said(&file, &more), (exit, text));
}

#[test]
fn where_a_group_runs_is_said_once() {
    let file = File::new();
    let runs = |id: &str| {
        format!(
            r#"<lrm_resource id="{id}" class="ocf" provider="p" type="T"><lrm_rsc_op id="{id}_last_0"
            operation_key="{id}_start_0" operation="start" interval="0" rc-code="0" op-status="0" call-id="7"
            transition-key="3:1:0:x" transition-magic="0:0;3:1:0:x" last-rc-change="80"/></lrm_resource>"#
        )
    };
    let member = r#"<primitive id="www" class="ocf" provider="p" type="T"/></group>"#;
    let history = format!("{}{}</lrm_resources>", runs("vip"), runs("www"));
    let cib = CIB.replace("</group>", member);
    let cib = cib.replace("</lrm_resources>", &history);
    std::fs::write(file.path("cib.xml"), cib).unwrap();
    let told = said(&file, &["crm_resource", "-r", "web", "--locate"]);
    let expected = "resource web is running on: n1\n";
    assert_eq!(told, (Exit::Ok, expected.to_owned()));
}

#[test]
fn every_tool_answers_programs_in_xml() {
    let file = File::new();
    assert_eq!(file.call(&["crm_ticket", "--force", "-t", "t1", "-g"]), Exit::Ok);
    let calls: [(&str, &str); 12] = [
        ("crm_node -l", "  <nodes>\n    <node id=\"1\" name=\"n1\" state=\"member\"/>\n"),
        ("crm_node -q", "<cluster-info quorum=\"true\"/>"),
        ("crm_node -N 2", "<node-info nodeid=\"2\" uname=\"n2\"/>"),
        (
            "crm_attribute -n maintenance-mode -G -d no",
            "<attribute name=\"maintenance-mode\" value=\"no\" scope=\"crm_config\"/>",
        ),
        (
            "crm_resource -l",
            "  <list name=\"resource names\" count=\"2\">\n    <item name=\"resource\">vip</item>\n",
        ),
        ("crm_resource -r db -W", "<nodes resource=\"db\">\n    <node>n1</node>"),
        ("crm_resource --why -r vip", "<reason running=\"false\">"),
        ("stonith_admin -L", "<list name=\"registered fence devices\" count=\"0\"/>"),
        ("crm_ticket -L", "<ticket id=\"t1\" status=\"granted\" standby=\"false\""),
        (
            "crm_error -n -X 105",
            "<result-code code=\"105\" name=\"CRM_EX_NOSUCH\" description=\"No such object\"/>",
        ),
        ("iso8601 -D P2D", "<duration> 2 days </duration>"),
        ("crm_resource --list-standards", "<list name=\"standards\" count=\""),
    ];
    for (line, expected) in calls {
        let mut words: Vec<&str> = line.split(' ').collect();
        words.push("--output-as=xml");
        // These two have no cluster, and no file in its place.
        let (exit, text) = match words[0] {
            "crm_error" | "iso8601" => {
                let shown = file.path("shown");
                words.extend(["--output-to", &shown]);
                (alone(&words), file.text("shown"))
            }
            _ => said(&file, &words),
        };
        assert_eq!(exit, Exit::Ok, "{line}");
        assert!(text.contains(expected), "{line}: {text}");
        assert!(text.starts_with("<pacemaker-result api-version=\"2.42\" request=\""));
        assert!(text.ends_with("<status code=\"0\" message=\"OK\"/>\n</pacemaker-result>\n"));
    }
}

#[test]
fn a_node_is_forgotten_only_by_those_who_insist() {
    let file = File::new();
    assert_eq!(file.call(&["crm_node", "-R", "n2"]), Exit::Usage);
    assert_eq!(file.text("cib.xml"), CIB);
    for _ in 0..2 {
        assert_eq!(file.call(&["crm_node", "-R", "n2", "--force"]), Exit::Ok);
        assert!(!file.text("cib.xml").contains("uname=\"n2\""));
    }
}

#[test]
fn digests_are_of_the_parameters_that_an_operation_would_get() {
    let file = File::new();
    let ask = |more: &[&str]| {
        let words = ["crm_resource", "--digests", "-r", "db", "-N", "n1"];
        said(&file, &[&words, more].concat())
    };
    // Of no parameter, and of one: `printf ' <parameters fake="x"/>\n' | md5sum`.
    let (exit, text) = ask(&[]);
    assert_eq!(exit, Exit::Ok);
    assert!(text.starts_with("f2317cad3d54cec5d7d7aa7d0bf35cf8 (all parameters)\n"));
    let (_, text) = ask(&["fake=x"]);
    assert!(text.starts_with("2f3053c186c302267ea73444a8af3d19 (all parameters)\n"));
    assert_eq!(ask(&["fake"]).0, Exit::Usage);
    assert_eq!(file.call(&["crm_resource", "-r", "db", "fake=x"]), Exit::Usage);
    let group = ["crm_resource", "--digests", "-r", "web", "-N", "n1"];
    assert_eq!(file.call(&group), Exit::Unimplemented);
}

#[test]
fn xml_has_the_digests_that_pacemaker_gives_it() {
    use lockstep_engine::parse::Document;

    let document = |text: &str| Document::parse(text.as_bytes(), &Default::default()).unwrap();
    let changed =
        r#"<cib epoch="3" num_updates="1" cib-last-written="x" update-user="y"><a/></cib>"#;
    // As `printf ' TEXT\n' | md5sum` says, and for the other without the blank, the end of the
    // line, and notes.
    for (text, on_disk, digest) in [
        (r#"<a z="1" b="&lt;1"/>"#, true, "ff3e762a967da260e45f479892e1b844"),
        (changed, true, "429c4b13906c4ea75888c2603d2374cd"),
        (changed, false, "52a74bf7b2a4411715305ba065652af4"),
    ] {
        assert_eq!(cibadmin::digest(document(text), on_disk), digest, "{text}");
    }
}

#[test]
fn dates_and_periods_come_in_the_form_that_is_asked_for() {
    let file = File::new();
    let shown = file.path("shown");
    let told = |options: &[&str]| {
        assert_eq!(alone(&[&["iso8601", "--output-to", &shown], options].concat()), Exit::Ok);
        file.text("shown")
    };
    let date = ["-d", "2024-02-29 12:00:00Z"];
    let with = |option| told(&[&date[..], &[option]].concat());
    assert_eq!(with("-s"), "Date: 63844804800\n");
    assert_eq!(with("-S"), "Date: 1709208000\n");
    assert_eq!(with("-O"), "Date: 2024-060 12:00:00Z\n");
    assert_eq!(with("-W"), "Date: 2024-W09-4 12:00:00Z\n");
    assert_eq!(
        told(&[&date[..], &["-D", "P1M"]].concat()),
        "Date: 2024-02-29 12:00:00Z\nDuration:  1 month \nDuration ends at: 2024-03-29 12:00:00Z\n"
    );
    let month = "Period: 2024-01-01 00:00:00Z to 2024-02-01 00:00:00Z\n";
    for period in ["2024-01-01/P1M", "P1M/2024-02-01", "2024-01-01/2024-02-01"] {
        assert_eq!(told(&["-p", period]), month);
    }
    assert_eq!(
        told(&["-D", "P1Y2M3DT4H5M6S"]),
        "Duration:    1 year  2 months  3 days 14706 seconds (4 hours 5 minutes 6 seconds)\n"
    );
}

/// Exit codes are those of Pacemaker's `cibsecret` after the same calls.
#[test]
fn a_secret_is_kept_in_a_file_and_not_in_the_configuration() {
    let file = File::new();
    let folder = file.path("secrets");
    let secret = |words: &str| {
        let words = format!("cibsecret --secrets {folder} {words}");
        file.call(&words.split(' ').collect::<Vec<_>>())
    };
    for (words, exit) in [
        ("get db pw", Exit::Config),
        ("set db pw one", Exit::Ok),
        ("check db pw", Exit::Ok),
        ("set db pw two", Exit::Ok),
        ("stash db pw", Exit::Exists),
        ("unstash db pw", Exit::Ok),
        ("check db pw", Exit::Config),
        ("unstash db pw", Exit::NoSuch),
        ("set db pw three", Exit::Config),
        ("stash db pw", Exit::Ok),
        ("get db pw", Exit::Ok),
        ("delete db pw", Exit::Ok),
        ("stash db pw", Exit::NoSuch),
        ("set nosuch pw x", Exit::NoSuch),
        ("set db ../pw x", Exit::Usage),
        ("set db pw", Exit::Usage),
        ("-C stash db pw", Exit::Usage),
        ("nonsense", Exit::Usage),
        ("sync", Exit::NoSuch),
        ("set db pw four", Exit::Ok),
        ("sync", Exit::Ok),
    ] {
        assert_eq!(secret(words), exit, "{words}");
    }
    let blank = ["cibsecret", "--secrets", &folder, "set", "db", "pw", "five "];
    assert_eq!(file.call(&blank), Exit::Usage);
    let cib = file.text("cib.xml");
    assert!(cib.contains("value=\"lrm://\"") && !cib.contains("four"), "{cib}");
    assert_eq!(file.text("secrets/db/pw"), "four\n");
    std::fs::write(file.path("secrets/db/pw"), "other").unwrap();
    assert_eq!(secret("check db pw"), Exit::DigestMismatch);
}

/// Two sets with the same option, which decides in the second only from eight to ten.
const TWO_SETS: &str = r#"<crm_config><cluster_property_set id="a"><nvpair id="a-delay" name="cluster-delay" value="60s"/>
</cluster_property_set><!-- Ann: longer at night --><cluster_property_set id="b"><nvpair id="b-delay" name="cluster-delay" value="90s"/>
</cluster_property_set></crm_config>"#;

#[test]
fn an_option_that_is_set_twice_is_only_changed_by_its_id() {
    let file = File::new();
    let cib = CIB.replace("<crm_config/>", TWO_SETS);
    std::fs::write(file.path("cib.xml"), &cib).unwrap();
    let (exit, text) = said(&file, &["crm_attribute", "-n", "cluster-delay", "-v", "30s"]);
    assert_eq!((exit, file.text("cib.xml")), (Exit::Multiple, cib.clone()));
    assert!(text.contains("(id=a-delay)") && text.contains("(id=b-delay)"), "{text}");
    assert_eq!(file.call(&["crm_attribute", "-n", "cluster-delay", "-D"]), Exit::Ok);
    assert_eq!(file.text("cib.xml"), cib);
    let by_id = ["crm_attribute", "-n", "cluster-delay", "-i", "b-delay", "-v", "30s"];
    assert_eq!(file.call(&by_id), Exit::Ok);
    let text = file.text("cib.xml");
    assert!(text.contains("value=\"60s\"") && text.contains("value=\"30s\""), "{text}");
    assert!(text.contains("<!-- Ann: longer at night -->"), "{text}");
}

/// booth hands a ticket over with this one command.
#[test]
fn a_ticket_is_granted_with_its_data() {
    let file = File::new();
    let grant = "crm_ticket -t A -g --force -S owner --attr-value=1 -S expires --attr-value=2";
    assert_eq!(file.call(&grant.split(' ').collect::<Vec<_>>()), Exit::Ok);
    let text = file.text("cib.xml");
    for attribute in ["granted=\"true\"", "owner=\"1\"", "expires=\"2\""] {
        assert!(text.contains(attribute), "{attribute}: {text}");
    }
}

#[test]
fn an_unknown_schema_is_refused() {
    let file = File::new();
    let unknown = r#"<cib validate-with="pacemaker-99"/>"#;
    assert_eq!(file.call(&["cibadmin", "-M", "--xml-text", unknown]), Exit::Config);
    assert_eq!(file.text("cib.xml"), CIB);
}

#[test]
fn a_page_about_a_node_leaves_out_what_runs_elsewhere() {
    let file = File::new();
    let page = |node: &str, form: &str| {
        let node = format!("--node={node}");
        said(&file, &["crm_mon", "-1", "--include=none,resources", &node, form]).1
    };
    for form in ["--output-as=xml", "--output-as=text"] {
        assert!(page("n1", form).contains("db"), "{form}");
        assert!(!page("n2", form).contains("db"), "{form}");
        assert!(!page("nowhere", form).contains("db"), "{form}");
    }
    let (_, text) = said(&file, &["crm_mon", "-1", "-n", "--output-as=xml"]);
    let (nodes, rest) = text.split_once("</nodes>").unwrap();
    assert!(nodes.contains("<resource id=\"db\""), "{text}");
    assert!(!rest.contains("<resource id=\"db\""), "{text}");
}
