use clap::CommandFactory;

use super::*;
use crate::cli::Cli;

/// What was typed, and the whole answer.
const EXAMPLES: [(&str, Answer, &str); 58] = [
    ("node unstandby n2", Answer::Run, "lockstep node online n2"),
    ("node unmaintenance n2", Answer::Run, "lockstep node ready n2"),
    ("resource relocate web n2", Answer::Run, "lockstep resource move web n2"),
    ("resource migrate web n2", Answer::Run, "lockstep resource move web n2"),
    ("resource unmove web", Answer::Run, "lockstep resource clear web"),
    ("resource start web", Answer::Run, "lockstep resource enable web"),
    ("start web", Answer::Run, "lockstep resource enable web"),
    ("resource stop web --wait", Answer::Run, "lockstep resource disable web --wait"),
    ("stop web", Answer::Run, "lockstep resource disable web"),
    ("restart web", Answer::Run, "lockstep resource restart web"),
    ("move web n2", Answer::Run, "lockstep resource move web n2"),
    ("ban web n2", Answer::Run, "lockstep resource ban web n2"),
    ("cleanup", Answer::Run, "lockstep resource cleanup"),
    ("resource status", Answer::Run, "lockstep status"),
    ("node status", Answer::Run, "lockstep status"),
    ("cluster status", Answer::Run, "lockstep status"),
    ("resource config web", Answer::Run, "lockstep resource show web"),
    ("resource failcount web", Answer::Run, "lockstep resource show web"),
    ("property set a=b", Answer::Run, "lockstep option set a=b"),
    (
        "stonith create board1 fence_ipmilan",
        Answer::Suggest,
        "lockstep fence create NAME AGENT NODE PARAMETER=VALUE",
    ),
    ("quorum status", Answer::Run, "lockstep cluster members"),
    ("cluster setup demo n1 n2", Answer::Suggest, "lockstep cluster create"),
    ("cluster start --all", Answer::Suggest, "systemctl start lockstep"),
    ("cluster stop", Answer::Suggest, "lockstep node shutdown NODE"),
    ("log web", Answer::Run, "lockstep resource log web"),
    ("logs web", Answer::Run, "lockstep resource log web"),
    ("why web", Answer::Run, "lockstep resource explain web"),
    ("node reboot n2", Answer::Suggest, "ssh n2 systemctl reboot"),
    ("node remove n3", Answer::Suggest, "lockstep cluster remove n3"),
    ("node delete n3", Answer::Suggest, "lockstep cluster remove n3"),
    ("standby n2", Answer::Run, "lockstep node standby n2"),
    ("maintenance on", Answer::Suggest, "lockstep option set maintenance-mode=true"),
    ("watch", Answer::Run, "lockstep status --watch"),
    ("top", Answer::Run, "lockstep status --watch"),
    ("mon", Answer::Run, "lockstep status --watch"),
    ("crm_mon", Answer::Run, "lockstep status --watch"),
    ("version", Answer::Run, "lockstep --version"),
    ("-v", Answer::Run, "lockstep --version"),
    (
        "constraint location web prefers n1=50",
        Answer::Run,
        "lockstep constraint location web n1 --score 50",
    ),
    (
        "constraint location web avoids n1=50",
        Answer::Run,
        "lockstep constraint location web n1 --score -50",
    ),
    (
        "constraint location web avoids n1",
        Answer::Run,
        "lockstep constraint location web n1 --score -INFINITY",
    ),
    ("constraint order start db then web", Answer::Run, "lockstep constraint order db web"),
    ("constraint order start db then start web", Answer::Run, "lockstep constraint order db web"),
    ("constraint order db then web", Answer::Run, "lockstep constraint order db web"),
    (
        "constraint order promote db then start web",
        Answer::Run,
        "lockstep constraint order db web --promoted",
    ),
    ("node attribute n1 rack=7", Answer::Run, "lockstep node attribute set n1 rack 7"),
    ("node attribute n1 set rack 7", Answer::Run, "lockstep node attribute set n1 rack 7"),
    ("resource param web set port 80", Answer::Run, "lockstep resource update web port=80"),
    ("resource list web", Answer::Run, "lockstep resource show web"),
    ("nodes", Answer::Run, "lockstep node list"),
    ("ps", Answer::Run, "lockstep resource list"),
    ("status resources", Answer::Run, "lockstep resource list"),
    ("get nodes", Answer::Run, "lockstep node list"),
    ("drain n2", Answer::Run, "lockstep node standby n2"),
    ("apply -f a.toml", Answer::Suggest, "lockstep config apply a.toml"),
    ("config apply -f a.toml --prune", Answer::Suggest, "lockstep config apply a.toml --prune"),
    ("stop we'b;x", Answer::Run, r"lockstep resource disable 'we'\''b;x'"),
    ("configure property a=b", Answer::Run, "lockstep option set a=b"),
];

fn parsed(words: &[&str]) -> Result<Cli, clap::Error> {
    Cli::try_parse_from(std::iter::once(&"lockstep").chain(words))
}

#[test]
fn commands_of_other_programs_lead_to_those_that_do_the_same() {
    for (typed, answer, command) in EXAMPLES {
        let words: Vec<&str> = typed.split(' ').collect();
        let found = correction(&words).unwrap_or_else(|| panic!("{typed}: no answer"));
        assert_eq!((found.answer, found.command().as_str()), (answer, command), "{typed}");
    }
}

/// No row hides a command that exists, and every answer is a command.
#[test]
fn every_row_is_a_mistake_with_a_command_as_answer() {
    for (pattern, _, right) in TABLE {
        let typed = pattern.replace('…', "").replace("SCORE", "7");
        let typed: Vec<&str> = typed.split_whitespace().collect();
        assert!(parsed(&typed).is_err_and(|error| error.use_stderr()), "{pattern} exists");
        if right.starts_with('$') {
            continue;
        }
        let right = right.replace('…', "").replace("SCORE", "7");
        let right = right.replace("AGENT", "ocf:heartbeat:nginx");
        let words: Vec<&str> = right.split_whitespace().collect();
        // Without the rest, arguments may be missing.
        if let Err(error) = parsed(&words) {
            let is_missing = error.kind() == ErrorKind::MissingRequiredArgument;
            assert!(!error.use_stderr() || is_missing, "{right}: {error}");
        }
        let longer: Vec<&str> = typed.iter().copied().chain(["WORD"]).collect();
        let is_first = |typed: &[&str]| {
            let first = TABLE.iter().find(|(pattern, ..)| matched(pattern, typed).is_some());
            first.map(|row| row.0) == Some(*pattern)
        };
        assert!(is_first(&typed) || is_first(&longer), "another row comes before {pattern}");
    }
}

#[test]
fn a_suggestion_is_close_and_the_usage_is_whole() {
    let message = |typed: &[&str]| {
        let error = parsed(typed).expect_err("it is a mistake");
        improved(error, Cli::command(), typed).to_string()
    };
    let misspelt = message(&["resource", "clenup"]);
    assert!(misspelt.contains("'cleanup'"), "{misspelt}");
    assert!(misspelt.contains("Usage: lockstep resource <COMMAND>"), "{misspelt}");
    let strange = message(&["resource", "unclean"]);
    assert!(!strange.contains("similar"), "{strange}");
    let incomplete = message(&["resource", "move"]);
    assert!(incomplete.contains("Usage: lockstep resource move [OPTIONS] <RESOURCE> [NODE]"));
}
