//! The options of Pacemaker 2.1's and 3.0's tools that Lockstep lacks, and what to use instead.
//!
//! `testbed/system/scorers/options` finds those that are neither accepted nor listed here.

const ALERTS: &str = "configure an alert, which calls your program when something happens";
const WEB_PAGE: &str = "use `crm_mon --output-as=html`, or the page of `lockstep login`";
const ON_FILE: &str = "name the file in the variable CIB_file";
const UNIT: &str = "use `systemctl start lockstep` and `systemctl stop lockstep`";

/// A tool, some of its options, and the advice for them.
const TABLE: &[(&str, &str, &str)] = &[
    ("cibadmin", "-b --no-bcast", "every change is replicated. Try one on a copy with crm_shadow"),
    ("cibadmin", "--extended-version", "use `pacemakerd --features`"),
    (
        "cibadmin",
        "--update-status",
        "only the cluster writes its status. Change a device with `lockstep resource update`",
    ),
    ("crm_attribute", "--inhibit-policy-engine", "use `attrd_updater --private`"),
    ("crm_diff", "-s --stdin", "give - as the name of a file"),
    (
        "crm_mon",
        "-E --external-agent -e --external-recipient -W --watch-fencing -p --pid-file",
        ALERTS,
    ),
    ("crm_mon", "-w --web-cgi --html-cgi --html-stylesheet", WEB_PAGE),
    ("crm_node", "-C --corosync", "leave it out, because there is only one kind of cluster"),
    ("crm_report", "-v --features", "use `pacemakerd --features`"),
    (
        "crm_report",
        "-C --corosync -c --cluster -D --max-depth -d --as-directory -e --rsh -L -l --logfile -M -S --single-node \
         -s --sos-mode -T --cts --cts-log -x",
        "leave it out, or use `lockstep report`. Both ask all nodes, and write one archive",
    ),
    ("crm_resource", "-G --get-property", "use --query-xml"),
    ("crm_resource", "-S --set-property", "use `cibadmin --modify`"),
    ("crm_resource", "-c --list-cts", "use --list with --output-as=xml"),
    ("crm_resource", "-x --xml-file", ON_FILE),
    ("crm_shadow", "-E --edit", "edit the file that `crm_shadow --file` names"),
    ("crm_ticket", "-x --xml-file", ON_FILE),
    ("crmadmin", "-H --health", "use `lockstep status --check`"),
    ("pacemakerd", "-f --foreground -p --pid-file -S --shutdown", UNIT),
    (
        "pacemakerd",
        "-s --standby",
        "set PCMK_node_start_state=standby in Pacemaker's sysconfig file",
    ),
    (
        "stonith_admin",
        "-e --env-option",
        "give the device that parameter with `lockstep resource update`",
    ),
    ("stonith_admin", "--html-cgi --html-stylesheet --html-title", WEB_PAGE),
];

/// The error for an option that a tool lacks, if Pacemaker's has it.
pub(super) fn refusal(tool: &str, option: &str) -> Option<String> {
    let has_it = |options: &str| options.split(' ').any(|known| known == option);
    let (.., advice) = TABLE.iter().find(|(name, options, _)| *name == tool && has_it(options))?;
    Some(format!("{option} is not supported: {advice}"))
}
