//! Commands and Pacemaker's tools with any values, on a CIB in a file. One that fails leaves the file as it was. One that
//! succeeds leaves a valid CIB, in which no character was replaced. A user who may only read changes nothing.
#![no_main]
#![expect(clippy::disallowed_methods, reason = "the environment names the file of commands")]

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::TOOLS;
use lockstep_engine::schema::{self, Version};
use lockstep_fuzz::checks::parse;
use lockstep_fuzz::words::{CIB, Word};
use lockstep_fuzz::{few, pick};
use lockstep_node::cli::fuzzing;

/// The beginning of each call, and after `|` the options that it may get. `_` stands for a value. There is no option that
/// names a file, runs an agent or waits.
const CALLS: &[&str] = &[
    "cibadmin | -Q -C -M -P -R -D -d -u -E -B -a -f -c -n --score --node-path --show-access --xml-text=_ --scope=_ --xpath=_",
    "crm_attribute | -G -D -z -q --score --name=_ --pattern=_ --promotion=_ --set-name=_ --id=_ --update=_ --default=_ \
     --lifetime=_ --node=_ --type=_ --list-options=_ --output-as=_",
    "crm_diff | --cib --no-version --original-string=_ --new-string=_",
    "crm_error | -l -n -X -r _",
    "crm_failcount | -G -q --resource=_ --node=_ --operation=_ --interval=_",
    "crm_master | -G -D --resource=_ --node=_ --update=_ --lifetime=_",
    "crm_mon -1 | -n -r -f -o -t -c -A -R -b --include=_ --exclude=_ --node=_ --resource=_ --html-title=_ --output-as=_",
    "crm_resource | -L -l -O -o -W -a -A -Y -q -m -z -D -M -B -U -Q -f --digests --element --expired --promoted \
     --resource=_ --node=_ --get-parameter=_ --set-parameter=_ --delete-parameter=_ --parameter-value=_ \
     --resource-type=_ --lifetime=_ --output-as=_",
    "crm_rule --check | --rule=_ --date=_ --output-as=_",
    "crm_simulate -L | -R -S -s -U -A -c --set-datetime=_ --node-up=_ --node-down=_ --node-fail=_ --op-inject=_ --op-fail=_ \
     --quorum=_ --ticket-grant=_ --ticket-revoke=_ --output-as=_",
    "crm_standby | -G -D --node=_ --update=_ --lifetime=_",
    "crm_ticket | -l -L -w -q -c -g -r -s -a -C -f --ticket=_ --get-attr=_ --set-attr=_ --delete-attr=_ --attr-value=_",
    "crm_verify | -V --xml-text=_ --output-as=_",
    "iso8601 | -s -S -O -W -L --date=_ --duration=_ --period=_ --expected=_",
    "lockstep constraint colocation _ _ | --promoted --score=_ --force",
    "lockstep constraint delete _ | _ --force",
    "lockstep constraint location _ _ | --score=_ --force",
    "lockstep constraint order _ _ | --promoted --optional --force",
    "lockstep node attribute set _ _ _ |",
    "lockstep node maintenance _ |",
    "lockstep node standby _ | --lifetime=_ --force",
    "lockstep option set _ | _ --force",
    "lockstep option unset _ | _ --force",
    "lockstep resource ban _ | _ --promoted --lifetime=_ --force",
    "lockstep resource clear _ | _ --expired",
    "lockstep resource create _ ocf:fuzz:None --unchecked | _ --group=_ --clone --promotable --option=_ --op=_ --force",
    "lockstep resource delete _ | _ --force",
    "lockstep resource disable _ | _ --dry-run",
    "lockstep resource group add _ _ | _",
    "lockstep resource move _ | _ --promoted --lifetime=_ --force",
    "lockstep resource update _ --unchecked | _ --option=_ --op=_ --force --dry-run",
    "lockstep ticket grant _ | --force",
    "lockstep ticket set _ _ | _",
    "lockstep resource defaults | _",
];

/// The tools that work on the machine or on a running cluster, which a fuzzer must not. They only parse.
const NOT_RUN: &str = "attrd_updater cibsecret corosync corosync-cfgtool corosync-cmapctl corosync-keygen \
    corosync-quorumtool crm_node crm_report crm_shadow crmadmin pacemaker-based pacemaker-controld pacemaker-fenced \
    pacemaker-schedulerd pacemakerd stonith_admin";

/// Set once the process has the environment for commands.
const PREPARED: &str = "LOCKSTEP_FUZZ_CIB";

#[derive(Debug, Arbitrary)]
struct Call {
    which: u8,
    is_restricted: bool,
    #[arbitrary(with = few::<u8, 6>)]
    options: Vec<u8>,
    values: [Word; 6],
}

fuzz_target!(init: prepare(), |call: Call| {
    let words: Vec<String> = call.values.iter().take(call.options.len()).map(Word::text).collect();
    if let Some((exit, why)) = fuzzing::refusal_of_tool(pick::<&str>(TOOLS, call.which), &words) {
        assert!(exit == Exit::Usage && !why.is_empty(), "{words:?}: {why}");
    }
    let file = PathBuf::from(std::env::var_os(PREPARED).expect("it was prepared"));
    std::fs::write(&file, CIB).expect("a file");
    let arguments = call.arguments();
    let ended = fuzzing::run(arguments.iter().map(Into::into).collect());
    let text = std::fs::read_to_string(&file).expect("it is still there");
    if text == CIB {
        return;
    }
    assert_eq!(ended, ExitCode::SUCCESS, "{arguments:?} has changed the file");
    assert!(!arguments.contains(&"--acting-user=eve".to_owned()), "{arguments:?} has changed the file");
    let cib = parse(&text);
    if let Some(version) = cib.attr(cib.root(), "validate-with").and_then(Version::from_name) {
        schema::validate(&cib, version).unwrap_or_else(|violation| panic!("{arguments:?}: {violation}"));
    }
    let is_given = |part: &str| arguments.iter().any(|argument| argument.contains(part));
    assert!(is_given("\u{FFFD}") || !text.contains('\u{FFFD}'), "{arguments:?}");
});

/// Starts this program again with `CIB_file`, because a process cannot safely change its own environment.
fn prepare() {
    for tool in TOOLS {
        let is_called = CALLS.iter().any(|call| call.split(' ').next() == Some(tool));
        assert!(is_called || NOT_RUN.split(' ').any(|name| name == *tool), "{tool} is not fuzzed");
    }
    if std::env::var_os(PREPARED).is_none() {
        let file = lockstep_fuzz::folder().join("cib.xml");
        let mut again = Command::new(std::env::current_exe().expect("this program"));
        again.args(std::env::args_os().skip(1)).stdin(Stdio::null());
        again.env(PREPARED, &file).env("CIB_file", &file).env_remove("CIB_shadow");
        panic!("{}", again.exec());
    }
}

impl Call {
    fn arguments(&self) -> Vec<String> {
        let (first, options) = pick(CALLS, self.which).split_once('|').expect("it is in the table");
        let options: Vec<&str> = options.split_whitespace().collect();
        let chosen =
            self.options.iter().filter(|_| !options.is_empty()).map(|at| *pick(&options, *at));
        let takes_user = ["cibadmin", "crm_attribute", "crm_resource", "crm_ticket"];
        let takes_user = takes_user.iter().any(|tool| first.starts_with(tool));
        let user = (self.is_restricted && takes_user).then_some("--acting-user=eve");
        let mut values = self.values.iter().cycle().map(Word::text);
        let mut filled = |word: &str| match word.strip_suffix('_') {
            // A value must not become another option.
            Some("") => values.next().unwrap_or_default().trim_start_matches('-').to_owned(),
            Some(option) => option.to_owned() + &values.next().unwrap_or_default(),
            None => word.to_owned(),
        };
        first.split_whitespace().chain(chosen).chain(user).map(&mut filled).collect()
    }
}
