//! Tests the output of `lockstep verify`, and that its exit codes are those of `crm_verify`.

use std::io::Write as _;
use std::process::Output;

use crate::harness::run;

/// Fencing without a device, and an unknown meta attribute.
const WRONG: &str = r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes/>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="m"><nvpair id="m1" name="target-role" value="King"/></meta_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
</cib>
"#;

fn lockstep(arguments: &[&str]) -> Output {
    run(&[&["verify"], arguments].concat(), "")
}

/// Runs the program and compares exit code and standard error.
#[track_caller]
fn expect(output: &Output, code: i32, errors: &str) {
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(text, errors);
    assert_eq!(output.status.code(), Some(code));
    assert!(output.stdout.is_empty());
}

fn file(text: &str) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file
}

#[test]
fn tells_as_much_as_is_asked_for() {
    let file = file(WRONG);
    let name = file.path().to_str().unwrap();
    let reasons = format!(
        "{name}:7:75: error: Ignoring 'target-role' for a because 'King' is not valid\n\
         {name}:5:5: error: Resource start-up disabled since no fencing resources have been \
         defined. Either configure some or disable fencing with the fencing-enabled option. NOTE: \
         Clusters with shared data need fencing to ensure data integrity.\n\
         {name}:1:1: error: CIB did not pass schema validation\nConfiguration invalid\n"
    );
    expect(&lockstep(&["-x", name]), 78, "Configuration invalid (-V may provide more detail)\n");
    expect(&lockstep(&["-x", name, "-V"]), 78, &reasons);
    expect(&lockstep(&["-x", name, "-q"]), 78, "");
}

#[test]
fn takes_the_text_itself_and_standard_input() {
    let right = WRONG.replace("King", "Stopped").replace(
        "<crm_config/>",
        "<crm_config><cluster_property_set id=\"o\"><nvpair id=\"o1\" name=\"fencing-enabled\" \
         value=\"false\"/></cluster_property_set></crm_config>",
    );
    expect(&lockstep(&["-X", &right]), 0, "");
    expect(&run(&["verify", "-p"], &right), 0, "");
}

#[test]
fn saves_what_it_was_given() {
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("saved.xml");
    let output = lockstep(&["-X", WRONG, "-q", "-S", saved.to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(78));
    let saved = std::fs::read_to_string(saved).unwrap();
    assert!(saved.contains("value=\"King\""), "{saved}");
}

#[test]
fn refuses_what_is_no_configuration() {
    expect(&lockstep(&[]), 1, "lockstep: verify: No input specified\n");
    expect(
        &lockstep(&["-X", "<cib"]),
        78,
        "lockstep: verify: Verification failed: Unable to parse CIB XML\n\
         argument:1:5: error: the text ends inside a tag (the file looks cut off: copy it \
         again, or add the missing closing tag)\n",
    );
    expect(
        &lockstep(&["-X", "<nothing/>"]),
        78,
        "argument:1:1: Input is not a CIB (outermost element is nothing not cib)\n\
         Configuration  (-V may provide more detail)\n",
    );
    let missing = lockstep(&["-x", "/no/such/file"]);
    assert_eq!(missing.status.code(), Some(78));
    assert_eq!(lockstep(&["--colour"]).status.code(), Some(64));
}

#[test]
fn programs_are_answered_in_xml() {
    let file = file(WRONG);
    let name = file.path().to_str().unwrap();
    let output = lockstep(&["-x", name, "--output-as=xml"]);
    assert_eq!(output.status.code(), Some(78));
    assert!(output.stderr.is_empty(), "{output:?}");
    let shown = String::from_utf8(output.stdout).unwrap();
    let start = "<pacemaker-result api-version=\"2.42\" request=\"";
    assert!(shown.starts_with(start), "{shown}");
    let reason = format!(
        "  <status code=\"78\" message=\"Invalid configuration\">\n    <errors>\n      \
         <error>{name}:7:75: error: Ignoring 'target-role' for a because 'King' is not valid</error>\n"
    );
    assert!(shown.contains(&reason), "{shown}");
    let end = "      <error>Configuration invalid</error>\n    </errors>\n  </status>\n</pacemaker-result>\n";
    assert!(shown.ends_with(end), "{shown}");

    let nothing = lockstep(&["--output-as=xml"]);
    assert_eq!(nothing.status.code(), Some(1));
    let shown = String::from_utf8(nothing.stdout).unwrap();
    assert!(shown.contains("<error>verify: No input specified</error>"), "{shown}");

    let answer = file.path().with_extension("answer");
    let to = answer.to_str().unwrap();
    let written = lockstep(&["-X", "<cib", "--output-as=xml", "--output-to", to]);
    assert_eq!((written.status.code(), written.stdout.len()), (Some(78), 0));
    let shown = std::fs::read_to_string(&answer).unwrap();
    assert!(shown.contains("Unable to parse CIB XML"), "{shown}");
    std::fs::remove_file(answer).unwrap();
}

#[test]
fn both_commands_name_an_unknown_node_and_agree_on_an_obsolete_option() {
    let cib = |schema: &str, option: &str| {
        let options = format!(
            r#"<crm_config><cluster_property_set id="o"><nvpair id="o1" name="fencing-enabled" value="false"/>
            <nvpair id="o2" name="{option}" value="100"/></cluster_property_set></crm_config>"#
        );
        let location =
            r#"<constraints><rsc_location id="l" rsc="a" node="n22" score="100"/></constraints>"#;
        let text = WRONG.replace("King", "Stopped").replace("<crm_config/>", &options);
        let text = text.replace("<nodes/>", r#"<nodes><node id="2" uname="n2"/></nodes>"#);
        file(&text.replace("<constraints/>", location).replace("4.0", schema))
    };
    for (file, code, said) in [
        (cib("4.0", "batch-limit"), 0, "there is no node 'n22': did you mean 'n2'?"),
        (cib("3.9", "default-resource-stickiness"), 78, "is no longer an option"),
    ] {
        let name = file.path().to_str().unwrap();
        for words in [["config", "verify", name], ["verify", "-x", name]] {
            let output = run(&words, "");
            let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert_eq!(output.status.code(), Some(code), "{words:?}: {text}");
            assert!(text.contains(said), "{words:?}: {text}");
        }
    }
}
