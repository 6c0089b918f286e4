//! Every command that changes the cluster fails without a quorum, even if the last state leaves it nothing to do.
//!
//! Each command of `lockstep`, each tool, and each option of a tool that can change something has to be in one of these
//! tables. Where it is possible, a line asks for the state that the cluster has already.

use std::collections::BTreeSet;

use crate::harness::{TestCluster, dummy, power, text};

/// Lines that wait for a quorum, and then give up.
const CHANGES: &[&str] = &[
    "attrd_updater --name ping --update 1",
    "attrd_updater --name ping --update-both 1 --delay 5s",
    "attrd_updater --pattern unset --delete",
    "cibadmin --bump",
    r#"cibadmin --create --scope constraints --xml-text '<rsc_location id="l" rsc="db" node="n1" score="1"/>'"#,
    r#"cibadmin --delete --xml-text '<primitive id="unknown"/>'"#,
    "cibadmin --delete-all --xpath //unknown --force",
    "cibadmin --erase --force",
    r#"cibadmin --modify --xml-text '<primitive id="db"/>'"#,
    "cibadmin --patch --xml-file patch.xml",
    "cibadmin --replace --xml-file cib.xml",
    "cibadmin --upgrade --force",
    "cibsecret set db password secret",
    "cibsecret sync",
    "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1",
    "corosync-quorumtool -e 3",
    "crm_attribute --name fencing-enabled --update true",
    "crm_attribute --name unset --delete",
    "crm_attribute --node n1 --name unset --delete",
    "crm_attribute --node n1 --pattern unset --delete",
    "crm_attribute --node n1 --lifetime reboot --pattern unset --update 1",
    "crm_failcount --resource db --node n1 --delete",
    "crm_master --resource db --node n1 --delete",
    "crm_master --resource db --node n1 --update 1",
    "crm_resource --cleanup",
    "crm_resource --refresh",
    "crm_resource --resource db --ban --node w1",
    "crm_resource --resource db --clear",
    "crm_resource --resource db --delete-parameter unset",
    "crm_resource --resource db --fail --node n1",
    "crm_resource --resource db --move --node w1",
    "crm_resource --resource db --restart",
    "crm_resource --resource off --meta --set-parameter target-role --parameter-value Stopped",
    "crm_resource --resource off --delete --resource-type primitive",
    "crm_resource --wait --timeout 1s",
    "crm_shadow --commit trial --force",
    "crm_standby --node n1 --delete",
    "crm_standby --node n1 --update off",
    "crm_ticket --ticket site --activate",
    "crm_ticket --ticket site --cleanup --force",
    "crm_ticket --ticket site --delete-attr unset",
    "crm_ticket --ticket site --grant --force",
    "crm_ticket --ticket site --revoke --force",
    "crm_ticket --ticket site --set-attr a --attr-value 1",
    "crm_ticket --ticket site --standby",
    "EDITOR='sed -i s/Stopped/Started/' lockstep config edit",
    "lockstep check",
    "lockstep cluster balance",
    "lockstep cluster restart",
    "lockstep config apply same.toml",
    "lockstep config apply same.toml --check",
    "lockstep config patch patch.xml --any-version",
    "lockstep config replace cib.xml",
    "lockstep config revert",
    "lockstep constraint colocation db off",
    "lockstep constraint delete location-db-n1-100",
    "lockstep constraint location db n1 --score 100",
    "lockstep constraint order db off",
    "lockstep fence create board fence_lockstep n2 --unchecked",
    "lockstep incident delete unknown",
    "lockstep node attribute delete n1 unset",
    "lockstep node attribute set n1 rack 7",
    "lockstep node capacity n1 cpu=1",
    "lockstep node confirm-down w1 --force",
    "lockstep node fence w1 --timeout 1",
    "lockstep node maintenance n1",
    "lockstep node online n1",
    "lockstep node ready n1 --force",
    "lockstep node shutdown w1",
    "lockstep node standby n1 --dry-run",
    "lockstep node standby w1",
    "lockstep node wait n1 --timeout 1",
    "lockstep option set fencing-enabled=true",
    "lockstep option unset maintenance-mode",
    "lockstep resource ban db w1",
    "lockstep resource cancel-migration db",
    "lockstep resource cleanup",
    "lockstep resource clear db",
    "lockstep resource create new ocf:lockstep:Dummy --unchecked",
    "lockstep resource defaults resource-stickiness=5",
    "lockstep resource delete db --force",
    "lockstep resource disable off",
    "lockstep resource enable db",
    "lockstep resource enable off --dry-run",
    "lockstep resource group add shop web",
    "lockstep resource group remove shop web",
    "lockstep resource manage db",
    "lockstep resource move db n1",
    "lockstep resource refresh",
    "lockstep resource rename db pg",
    "lockstep resource restart db",
    "lockstep resource unmanage db",
    "lockstep resource update off --option target-role=Stopped",
    "lockstep resource wait --timeout 1",
    "lockstep ticket activate site",
    "lockstep ticket grant site --force",
    "lockstep ticket remove site",
    "lockstep ticket revoke site --force",
    "lockstep ticket set site a 1",
    "lockstep ticket standby site",
    "lockstep ticket unset site unset",
    "stonith_admin --confirm n2",
    "stonith_admin --fence w1 --timeout 1",
    "stonith_admin --reboot n2 --timeout 1",
];

/// Lines that are refused with other exit codes.
const REFUSED: &[&str] = &[
    "corosync-cmapctl -D totem.token",
    "crm_node --remove w1 --force",
    "lockstep cluster remove n3",
    "lockstep cluster take-over",
    "lockstep cluster transfer n1",
    "lockstep resource add-guest cib.xml",
    "stonith_admin --deregister power",
    "stonith_admin --deregister-level n1 --index 1",
    "stonith_admin --register power",
    "stonith_admin --register-level n1 --index 1 --device power",
    "stonith_admin --unfence n1",
];

/// Commands and tools that only read the cluster, or that work on this machine and its files. A name includes all of its
/// subcommands.
const OTHER_COMMANDS: &str = "agent, cluster address, cluster create, cluster init, cluster join, cluster leave, \
    cluster links, cluster members, cluster renew, cluster replace, cluster token, config diff, config export, \
    config history, config schema, fence list, node show, \
    config show, config verify, constraint list, demo, drill, executor, explain, history, incident input, \
    incident list, incident play, incident save, login, manual, migrate, node attribute get, node attribute list, \
    node list, option list, report, resource explain, resource list, resource log, resource show, shadow, simulate, \
    status, ticket list, tools, verify";
const OTHER_TOOLS: &str = "corosync corosync-cfgtool corosync-keygen crm_diff crm_error crm_mon crm_report crm_rule \
    crm_simulate crm_verify crmadmin iso8601 pacemaker-based pacemaker-controld pacemaker-fenced pacemaker-schedulerd \
    pacemakerd";

/// Options of the remaining tools that ask for no change of the cluster, or that the help describes as ignored.
const OTHER_OPTIONS: &[(&str, &str)] = &[
    (
        "attrd_updater",
        "--all --lifetime --node --private --query --refresh --set --update-delay --utilization --wait",
    ),
    (
        "cibadmin",
        "--allow-create --empty --md5-sum --md5-sum-versioned --no-children --node-path --query --score \
        --show-access --timeout --user --xml-pipe",
    ),
    ("cibsecret", "--no-cib"),
    ("corosync-cmapctl", "-b -g"),
    ("corosync-quorumtool", "-H -V -a -i -l -n -o -p -s"),
    (
        "crm_attribute",
        "--all --default --id --list-options --promotion --query --score --set-name --type --utilization \
        --wait",
    ),
    ("crm_failcount", "--interval --operation --query"),
    ("crm_master", "--id --lifetime --query"),
    ("crm_node", "--cluster-id --list --name --name-for-id --partition --quorum"),
    (
        "crm_resource",
        "--agent --all --class --constraints --digests --element --expired --force --force-check \
        --force-demote --force-promote --force-start --force-stop --get-parameter --interval --lifetime --list \
        --list-agents --list-all-operations --list-ocf-alternatives --list-ocf-providers --list-operations \
        --list-options --list-raw --list-standards --locate --operation --option --promoted --provider --query-xml \
        --recursive --show-metadata --stack --utilization --validate --why",
    ),
    (
        "crm_shadow",
        "--all --batch --create --create-empty --delete --diff --display --file --reset --switch \
        --validate-with --which",
    ),
    ("crm_standby", "--id --lifetime --query"),
    (
        "crm_ticket",
        "--constraints --default --details --get-attr --info --nvpair --query-xml --raw --set-name",
    ),
    (
        "stonith_admin",
        "--agent --as-node-id --broadcast --cleanup --delay --history --last --list --list-installed \
        --list-registered --list-targets --metadata --option --query --tag --tolerance --validate",
    ),
];
const COMMON_OPTIONS: &str =
    "--help --help-all --output-as --output-to --quiet --verbose --version";

#[test]
fn no_change_succeeds_without_a_quorum() {
    let stopped = r#"<meta_attributes id="m"><nvpair id="m-r" name="target-role" value="Stopped"/></meta_attributes>"#;
    let group = format!(r#"<group id="shop">{}</group>"#, dummy("web", ""));
    let resources = [power(""), dummy("db", ""), dummy("off", stopped), group].concat();
    let mut cluster = TestCluster::new(&["n1", "n2", "n3"], &["w1"], &resources);
    cluster
        .ok("lockstep constraint location db n1 --score 100 && lockstep ticket grant site --force");
    cluster.ok("lockstep node shutdown w1 --wait && lockstep resource wait");
    cluster.ok("lockstep config show > cib.xml && crm_shadow --batch --create trial");
    cluster.ok("lockstep config export --format toml > same.toml");
    std::fs::write(cluster.path("patch.xml"), r#"<diff format="2"/>"#).unwrap();
    for node in ["n2", "n3"] {
        cluster.local.power_off(node).unwrap();
    }
    cluster.until("lockstep status | grep 'NO QUORUM'");

    // Pacemaker's tools describe this node's partition.
    cluster.until(
        "crm_mon -1 -r | grep 'partition WITHOUT quorum' && ! crm_mon -1 | grep 'Started n1'",
    );
    cluster.until("test \"$(crm_node -p)\" = 'n1'");
    cluster.prints("crm_mon -1", "Node n2: UNCLEAN (offline)");
    cluster.prints("cibadmin -Q", "have-quorum=\"0\"");

    // Most of them wait for some time, so they run together.
    let start = |line: &&'static str| (*line, cluster.command(line).spawn().unwrap());
    let running: Vec<_> = CHANGES.iter().chain(REFUSED).map(start).collect();
    let mut wrong = Vec::new();
    for (line, child) in running {
        let output = child.wait_with_output().unwrap();
        // A line that fails because it is mistyped would show nothing.
        let is_right = match output.status.code() {
            Some(75 | 124) => true,
            Some(0 | 64 | 127) | None => false,
            Some(_) => REFUSED.contains(&line),
        };
        if !is_right {
            wrong.push(format!("{line}: {}: {}", output.status, text(&output)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_command_and_option_is_in_a_table() {
    let cluster = TestCluster::new(&["n1"], &[], "");
    let lines = || CHANGES.iter().chain(REFUSED);
    let mut missing = Vec::new();
    let mut commands = vec!["lockstep".to_owned()];
    while let Some(command) = commands.pop() {
        if OTHER_COMMANDS.split(", ").any(|other| command == format!("lockstep {other}")) {
            continue;
        }
        let help = cluster.ok(&format!("{command} --help"));
        let inner = subcommands(&help);
        if inner.is_empty()
            && !lines().any(|line| format!("{line} ").contains(&format!("{command} ")))
        {
            missing.push(command.clone());
        }
        commands.extend(inner.into_iter().map(|name| format!("{command} {name}")));
    }
    let all = cluster.ok("ls bin");
    let others = format!("{OTHER_TOOLS} lockstep ssh systemctl");
    for tool in all.lines().filter(|tool| others.split(' ').all(|other| other != *tool)) {
        let changes = lines().filter(|line| line.split(' ').next() == Some(tool));
        let others =
            OTHER_OPTIONS.iter().filter(|(name, _)| *name == tool).map(|(_, options)| options);
        let known: BTreeSet<&str> = changes
            .chain(others)
            .chain([&COMMON_OPTIONS])
            .flat_map(|line| line.split(' '))
            .collect();
        let help = cluster.ok(&format!("{tool} --help-all"));
        let unknown = options(&help).filter(|option| !known.contains(option));
        missing.extend(unknown.map(|option| format!("{tool} {option}")));
    }
    assert!(missing.is_empty(), "add these to a table of this file: {missing:#?}");
}

/// The subcommands in a help text.
fn subcommands(help: &str) -> Vec<&str> {
    let list = help
        .lines()
        .skip_while(|line| *line != "Commands:")
        .skip(1)
        .take_while(|line| !line.is_empty());
    let names = list.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !["", "help"].contains(name)).collect()
}

/// The options in a help text, by their long names if they have any.
fn options(help: &str) -> impl Iterator<Item = &str> {
    let lines = help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    lines.filter_map(|line| {
        let name = line.split_whitespace().find(|word| !word.ends_with(','))?;
        name.split(['[', '.', '=']).next()
    })
}
