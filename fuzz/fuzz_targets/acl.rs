//! Whatever the other permissions are, and whatever a user posts: a denied value is neither seen nor
//! changed, and a user without a permission to write changes nothing.
#![no_main]

use arbitrary::Arbitrary;
use libfuzzer_sys::fuzz_target;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_fuzz::checks::parse;
use lockstep_fuzz::draft::{self, Edit};
use lockstep_fuzz::few;
use lockstep_fuzz::scene::Scene;
use lockstep_model::acl::{Person, Rights};
use lockstep_model::edit::{add_pair, option};

const SECRET: &str = "Zq81-never-shown";

#[derive(Debug, Arbitrary)]
struct Input {
    #[arbitrary(with = few::<(Kind, Subject), 4>)]
    permissions: Vec<(Kind, Subject)>,
    #[arbitrary(with = few::<Edit, 6>)]
    edits: Vec<Edit>,
    scene: Scene,
}

#[derive(Debug, Arbitrary, PartialEq)]
enum Kind {
    Read,
    Write,
    Deny,
}

#[derive(Debug, Arbitrary)]
enum Subject {
    Everything,
    /// The elements with the name of this one, counted in the order of the document.
    Like(u8),
    /// This one, by its id.
    One(u8),
    XPath(String),
}

fuzz_target!(|input: Input| {
    let cib = guarded(&input);
    let person = Person { name: "eve".to_owned(), groups: Vec::new() };
    let rights = Rights::of(&cib, &person).expect("ACLs are in force");
    let Some(mut posted) = rights.view(&cib) else {
        return;
    };
    assert!(!posted.to_xml().contains(SECRET), "the secret is shown\n{}", cib.to_xml());
    draft::apply(&mut posted, &input.edits);
    let Ok(merged) = rights.merge(&cib, &posted) else {
        return;
    };
    let (before, after) = (configuration(&cib), configuration(&merged));
    assert!(after.iter().any(|line| line.contains(SECRET)), "the secret is gone\n{}", cib.to_xml());
    if input.permissions.iter().all(|(kind, _)| *kind != Kind::Write) {
        assert_eq!(before, after, "a user who may not write has changed something");
    }
});

/// The cluster, with a secret that is denied to the user, and the user's other permissions.
fn guarded(input: &Input) -> Document {
    let mut cib = parse(&input.scene.to_cib());
    option::set(&mut cib, "enable-acl", "true");
    let options = places::section_or_new(&mut cib, &["configuration", "crm_config"]);
    let set = child(&mut cib, options, "cluster_property_set", &[("id", "secrets")]);
    add_pair(&mut cib, set, "secret", "password", SECRET);
    let all: Vec<ElementId> = cib.subtree(cib.root()).collect();
    let acls = places::section_or_new(&mut cib, &["configuration", "acls"]);
    let role = child(&mut cib, acls, "acl_role", &[("id", "role")]);
    child(
        &mut cib,
        role,
        "acl_permission",
        &[("id", "hide"), ("kind", "deny"), ("reference", "secret")],
    );
    for (number, (kind, subject)) in input.permissions.iter().enumerate() {
        let element = |at: &u8| all[usize::from(*at) % all.len()];
        let (by, value) = match subject {
            Subject::Everything => ("xpath", "/cib".to_owned()),
            Subject::Like(at) => ("object-type", cib.name(element(at)).to_owned()),
            Subject::One(at) => ("reference", cib.id(element(at)).unwrap_or("none").to_owned()),
            Subject::XPath(path) => {
                ("xpath", path.chars().filter(|c| !c.is_control()).take(80).collect())
            }
        };
        let (id, kind) = (format!("permission{number}"), format!("{kind:?}").to_lowercase());
        child(&mut cib, role, "acl_permission", &[("id", &id), ("kind", &kind), (by, &value)]);
    }
    let user = child(&mut cib, acls, "acl_target", &[("id", "eve")]);
    child(&mut cib, user, "role", &[("id", "role")]);
    cib
}

fn child(
    cib: &mut Document,
    parent: ElementId,
    name: &str,
    attributes: &[(&str, &str)],
) -> ElementId {
    let child = cib.append(parent, name);
    for (name, value) in attributes {
        cib.set_attr(child, name, value);
    }
    child
}

/// One line for each element outside the status, in which the order of attributes makes no difference.
fn configuration(cib: &Document) -> Vec<String> {
    let sections = cib.children(cib.root()).filter(|e| cib.name(*e) != "status");
    let line = |e| {
        let mut attributes: Vec<_> = cib.attrs(e).collect();
        attributes.sort_unstable();
        format!("{} {attributes:?} with {}", cib.name(e), cib.children(e).count())
    };
    sections.flat_map(|section| cib.subtree(section)).map(line).collect()
}
