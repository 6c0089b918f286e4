use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::schema::{self, Version};

use crate::cluster::attributes;
use crate::edit::create::{New, Place, create};
use crate::edit::nvpairs::{Pairs, Search};
use crate::edit::place::{self, Placement};
use crate::edit::{constrain, operation, option, resource};
use crate::orders::AgentName;

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
    <crm_config/><nodes><node id="1" uname="n1"/><node id="a:2" uname="n2"/></nodes><resources>
    <primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints/></configuration><status/></cib>"#;

/// Names that an id cannot contain, several of which lead to the same id.
const NAMES: [&str; 9] = ["a.b", "a/b", "a:b", "a@b", "a+b", "a b", "a#b", "a²b", "aµb"];

type Edit = fn(&mut Document, &str);

const EDITS: [(&str, Edit); 9] = [
    ("node attribute", |cib, name| {
        for node in ["n1", "n2"] {
            assert!(attributes::set_permanent(cib, node, name, Some("1")));
        }
    }),
    ("cluster option", |cib, name| option::set(cib, name, "1")),
    ("parameter", |cib, name| {
        Pairs::parameters(resource(cib, "db").expect("db")).set(cib, name, "1");
    }),
    ("parameter of a tool", |cib, name| {
        let search = Search { sets: Some("utilization"), name: Some(name), ..Search::default() };
        search.set(cib, resource(cib, "db").expect("db"), None, "1", "db-utilization");
    }),
    ("parameters of a new resource", |cib, name| {
        let id = format!("r{}", cib.subtree(cib.root()).count());
        let agent = AgentName { class: "ocf".into(), provider: Some("p".into()), kind: "T".into() };
        let parameters = [name, "a.b"].map(|name| (name.to_owned(), "1".to_owned())).into();
        let (options, place) = (&BTreeMap::new(), Place::Alone);
        let new =
            New { id: &id, agent: &agent, metadata: None, parameters: &parameters, options, place };
        create(cib, &new).expect("the id is free");
    }),
    ("interval", |cib, _| {
        let setting = "monitor.interval=1 min".parse().expect("a setting");
        operation::set(cib, resource(cib, "db").expect("db"), &setting).expect("an interval");
    }),
    ("node of a constraint", |cib, name| drop(constrain::locate(cib, "db", name, "1"))),
    ("score with a sign", |cib, _| drop(constrain::locate(cib, "db", "n1", "+INFINITY"))),
    ("node of a ban", |cib, node| {
        place::ban(cib, &Placement { resource: "db", node, promoted: false, until: None });
    }),
];

#[test]
fn every_edit_makes_valid_ids_from_any_name() {
    for (what, edit) in EDITS {
        let mut cib = Document::parse(CIB.as_bytes(), &Limits::default()).expect("it is XML");
        for name in NAMES {
            edit(&mut cib, name);
            if let Err(violation) = schema::validate(&cib, Version::LATEST) {
                panic!("{what} '{name}': {violation}");
            }
        }
    }
}
