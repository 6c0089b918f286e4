//! Tests the assignment pass with the small clusters in `testdata/assign`. Each has the scores that
//! Pacemaker shows for it.

mod followed_clones;
mod short_cuts;

use std::path::PathBuf;

use super::instance_index::InstanceIndex;
use super::{Placement, assign_into};
use crate::base::id::NodeId;
use crate::base::time::Timestamp;
use crate::cib::parse::{Document, Limits};
use crate::plan::Cluster;
use crate::plan::constraint::{self, Constraints};
use crate::plan::score::{Ledger, ScoreTable};

/// A cluster with the documents it was read from.
struct Case {
    document: Document,
    cluster: Cluster,
    constraints: Constraints,
    now: Timestamp,
}

impl Case {
    fn read(xml: &str) -> Case {
        let document = Document::parse(xml.as_bytes(), &Limits::default()).expect("well-formed");
        let now = document.attr(document.root(), "execution-date");
        let now = Timestamp::utc(now.map_or(0, |now| now.parse().expect("seconds")));
        let cluster = Cluster::read(&document, now).expect("a configuration");
        let constraints = constraint::unpack(&document, &cluster.config, &cluster.state, now);
        Case { document, cluster, constraints, now }
    }

    fn assign(&self) -> Placement {
        let cluster = &self.cluster;
        let world = cluster.world(&self.document, &self.constraints, self.now);
        assign_into(world, Ledger::recording())
    }

    fn lines(&self, placement: &Placement) -> String {
        let world = self.cluster.world(&self.document, &self.constraints, self.now);
        let lines = placement.report.lines(world, true, true);
        lines.iter().map(|line| format!("{}\n", line.trim_end())).collect()
    }

    /// The node of a primitive.
    fn node_of(&self, placement: &Placement, id: &str) -> Option<&str> {
        let state = &self.cluster.state;
        let (resource, _) = state
            .resources
            .enumerate()
            .find(|(_, resource)| resource.id == id)
            .expect("a known resource");
        let node = placement.resource[resource].node?;
        Some(&state.nodes[node].name)
    }
}

/// Names of the cases with their files, without extension.
fn cases() -> Vec<(String, PathBuf)> {
    // The package is the engine, or `unit-tests` below it.
    let package = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    let mut folders = package.ancestors().map(|folder| folder.join("testdata/assign"));
    let folder = folders.find(|folder| folder.is_dir()).expect("a folder of cases");
    let mut cases: Vec<(String, PathBuf)> = std::fs::read_dir(folder)
        .expect("a folder of cases")
        .map(|file| file.expect("a file").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "xml"))
        .map(|path| (path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), path))
        .collect();
    cases.sort();
    cases
}

fn read(path: &PathBuf) -> String {
    std::fs::read_to_string(path).expect("a readable case")
}

#[test]
fn scores_equal_those_of_pacemaker() {
    let cases = cases();
    assert!(cases.len() >= 30, "only {} cases found", cases.len());
    let mut failed = Vec::new();
    for (name, path) in cases {
        let case = Case::read(&read(&path));
        let expected = read(&path.with_extension("scores"));
        let shown = case.lines(&case.assign());
        if shown != expected {
            let lines = shown.lines().zip(expected.lines());
            let first = lines.into_iter().find(|(shown, expected)| shown != expected);
            failed.push(format!("{name}: shown and expected first differ in {first:#?}"));
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
#[ignore = "writes the expected outputs: run it after an intended change, and check the diff"]
fn update_expected_scores() {
    for (_, path) in cases() {
        let case = Case::read(&read(&path));
        let shown = case.lines(&case.assign());
        std::fs::write(path.with_extension("scores"), shown).expect("a writable case");
    }
}

#[test]
fn the_ledger_explains_every_score() {
    for (name, path) in cases() {
        let case = Case::read(&read(&path));
        let placement = case.assign();
        let state = &case.cluster.state;
        let mut tables: crate::base::id::Table<crate::base::id::ResourceId, ScoreTable> =
            state.resource_states.iter().map(|resource| resource.allowed.clone()).collect();
        for entry in placement.ledger.entries() {
            let base = state.nodes[entry.node].base_score;
            let slot = tables[entry.resource].entry(entry.node, base);
            slot.score = entry.change.apply(slot.score);
        }
        for (resource, placed) in placement.resource.enumerate() {
            let scores = |table: &ScoreTable| -> Vec<_> {
                table.iter().map(|(node, entry)| (node, entry.score)).collect()
            };
            let id = &state.resources[resource].id;
            assert_eq!(scores(&tables[resource]), scores(&placed.allowed), "{id} in {name}");
        }
    }
}

/// With nothing written down, resources that are kept from the same full nodes share their scores.
#[test]
fn scores_do_not_depend_on_recording_changes() {
    for (name, path) in cases() {
        let case = Case::read(&read(&path));
        let recorded = case.assign();
        let world = case.cluster.world(&case.document, &case.constraints, case.now);
        let plain = assign_into(world, Ledger::default());
        assert_eq!(case.lines(&plain), case.lines(&recorded), "{name}");
        for (recorded, plain) in recorded.resource.iter().zip(plain.resource.iter()) {
            assert_eq!(recorded.allowed, plain.allowed, "{name}");
        }
    }
}

#[test]
fn equal_inputs_lead_to_equal_placements() {
    for (name, path) in cases() {
        let case = Case::read(&read(&path));
        let (once, again) = (case.assign(), case.assign());
        assert_eq!(case.lines(&once), case.lines(&again), "{name}");
        assert_eq!(once.ledger.entries(), again.ledger.entries(), "{name}");
        assert_eq!(once.assigned, again.assigned, "{name}");
    }
}

fn cib(resources: &str, constraints: &str) -> String {
    let node = |id: u32| {
        format!(
            r#"<node_state id="{id}" uname="n{id}" in_ccm="true" crmd="online" join="member"
               expected="member"><lrm id="{id}"><lrm_resources/></lrm></node_state>"#
        )
    };
    format!(
        r#"<cib validate-with="pacemaker-4.0" have-quorum="1" execution-date="1700000000"><configuration>
           <crm_config><cluster_property_set id="options">
             <nvpair id="fencing" name="fencing-enabled" value="false"/>
           </cluster_property_set></crm_config>
           <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
           <resources>{resources}</resources><constraints>{constraints}</constraints>
           </configuration><status>{}{}</status></cib>"#,
        node(1),
        node(2),
    )
}

/// Pacemaker crashes on this one.
#[test]
fn a_bundled_resource_can_be_colocated_with_its_bundle() {
    let case = Case::read(&cib(
        r#"<bundle id="b"><podman image="i" replicas="2"/><network ip-range-start="10.0.0.1"/>
           <primitive id="p" class="ocf" provider="heartbeat" type="Dummy"/></bundle>"#,
        r#"<rsc_colocation id="c" rsc="p" with-rsc="b" score="INFINITY"/>"#,
    ));
    let placement = case.assign();
    assert_eq!(case.node_of(&placement, "b-podman-0"), Some("n1"));
    assert_eq!(case.node_of(&placement, "b-podman-1"), Some("n2"));
    assert_eq!(case.node_of(&placement, "p:0"), Some("b-0"));
}

#[test]
fn a_long_chain_of_colocated_resources_gets_one_node() {
    let count = 1_000;
    let id = |index| format!("r{index}");
    let resources: String = (0..count)
        .map(|index| {
            let id = id(index);
            format!(r#"<primitive id="{id}" class="ocf" provider="heartbeat" type="Dummy"/>"#)
        })
        .collect();
    let mut constraints: String = (1..count)
        .map(|index| {
            let (this, with) = (id(index - 1), id(index));
            format!(
                r#"<rsc_colocation id="c{index}" rsc="{this}" with-rsc="{with}" score="INFINITY"/>"#
            )
        })
        .collect();
    constraints += r#"<rsc_location id="l" rsc="r0" node="n2" score="1"/>"#;
    let case = Case::read(&cib(&resources, &constraints));
    let placement = case.assign();
    for index in 0..count {
        assert_eq!(case.node_of(&placement, &id(index)), Some("n2"), "{}", id(index));
    }
}

#[test]
fn the_index_finds_an_instance_by_the_node_of_a_member() {
    let case = Case::read(
        "<cib validate-with='pacemaker-4.0'><configuration><crm_config/>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
         <clone id='c'><group id='g'><primitive id='a' class='systemd' type='a'/></group></clone>\
         </resources><constraints/></configuration><status/></cib>",
    );
    let state = &case.cluster.state;
    let clone = state.top[0];
    let instance = state.resources[clone].children[1];
    let mut index = InstanceIndex::default();
    index.insert(state, state.resources[instance].children[0], NodeId(1));
    assert!(index.on(clone, NodeId(1)).eq([instance]));
    assert_eq!(index.on(clone, NodeId(0)).next(), None);
    assert_eq!(index.on(instance, NodeId(1)).next(), None);
}
