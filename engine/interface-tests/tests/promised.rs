//! Uses each item that the manual promises, as another program would. A change that needs an edit here breaks them.

use std::error::Error;

use lockstep_engine::encode::{self, Digest};
use lockstep_engine::explain::Explainer;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::rearrange::{Goal, Migration, Rearrangement, rearrange};
use lockstep_engine::simulate::{self, Settings, Simulation};
use lockstep_engine::time::Timestamp;
use lockstep_engine::verify::{Finding, Verification, verify};
use lockstep_engine::walk::{Ended, Walk, expected_rc};
use lockstep_engine::{
    Cluster, Decided, Diagnostic, Input, Plan, Planner, Severity, World, plan, schema,
};

type Fallible<T = ()> = Result<T, Box<dyn Error>>;

fn input() -> Fallible<(Document, Timestamp)> {
    let mut cib = Document::parse(include_bytes!("../cib.xml"), &Limits::default())?;
    schema::upgrade(&mut cib)?;
    Ok((cib, Timestamp::utc(1_767_225_600)))
}

#[test]
fn a_planner_makes_the_same_graph_as_a_single_plan() -> Fallible {
    let (cib, now) = input()?;
    let input = Input { cib: &cib, now };
    let Plan { graph, diagnostics, .. } = plan(&input)?;
    for Diagnostic { severity, message, .. } in diagnostics {
        assert_ne!(severity, Severity::Error, "{message}");
    }
    let again: Graph = Planner::default().plan(&input)?.clone();
    let digest: Digest = encode::digest(&graph);
    assert_eq!(encode::digest(&again), digest);
    assert!(encode::graph_xml(&graph).contains("<transition_graph"));
    Ok(())
}

#[test]
fn a_walk_records_results_in_the_cib_until_it_is_aborted() -> Fallible {
    let (mut cib, now) = input()?;
    let before: String = cib.to_xml();
    let mut walk = Walk::new(plan(&Input { cib: &cib, now })?.graph);
    let begun: Vec<GraphAction> = walk.begin().into_iter().cloned().collect();
    walk.abort();
    for action in &begun {
        let GraphAction { id, task, node, primitive, params, .. } = action;
        let _: (&str, &[(String, String)]) = (task, params);
        let _: Option<&str> = node.as_ref().map(|node| node.name.as_str());
        let _: Option<[&str; 3]> = primitive.as_ref().map(|it| [&*it.id, &it.class, &it.agent]);
        let _: Option<&str> = primitive.as_ref().and_then(|it| it.provider.as_deref());
        let rc = Some(expected_rc(action));
        walk.end(&mut cib, *id, &Ended { rc, reason: String::new(), at: now, exec_time_ms: 1 })?;
    }
    assert!(walk.is_over());
    assert_ne!(cib.to_xml(), before);
    Ok(())
}

#[test]
fn a_configuration_is_verified() -> Fallible {
    let (mut cib, now) = input()?;
    let verification: Verification = verify(&mut cib, now);
    let message = |finding: &Finding| finding.message.clone();
    let messages: Vec<String> = verification.findings.iter().map(message).collect();
    assert!(verification.is_fine(), "{messages:?}");
    Ok(())
}

#[test]
fn a_cluster_is_simulated() -> Fallible {
    let (mut cib, now) = input()?;
    let Simulation { output, .. } = simulate::run(&mut cib, now, &Settings::default())?;
    assert!(output.contains("Node List"), "{output}");
    Ok(())
}

#[test]
fn a_decision_is_explained() -> Fallible {
    let (cib, now) = input()?;
    let cluster = Cluster::read(&cib, now)?;
    let decided: Decided = cluster.decide_with_ledger(&cib, now);
    let explainer = Explainer::new(&cluster, &cib, &decided, now);
    let first = explainer.top().next().ok_or("there is no resource")?;
    assert!(!format!("{:?}", explainer.resource(first, None)).is_empty());
    Ok(())
}

#[test]
fn services_that_do_not_run_are_not_migrated() -> Fallible {
    let (cib, now) = input()?;
    let cluster = Cluster::read(&cib, now)?;
    let Decided { constraints, .. } = cluster.decide_with_ledger(&cib, now);
    let world: World<'_> = cluster.world(&cib, &constraints, now);
    let Rearrangement { migrations, .. } =
        rearrange(world, &[Goal::Room, Goal::Reserve, Goal::Balance]);
    let names = |Migration { resource, from, to, .. }| [resource, from, to];
    let migrations: Vec<[String; 3]> = migrations.into_iter().map(names).collect();
    assert!(migrations.is_empty(), "{migrations:?}");
    Ok(())
}

#[test]
fn each_item_on_the_page_is_used_here() {
    let page = include_str!("../../../docs/engine/rust.md");
    let section = page.split("\n## ").find(|it| it.starts_with("The promised interface"));
    let rows = section.expect("the section").lines().filter(|line| line.starts_with('|'));
    let quoted = rows.flat_map(|row| row.split('`').skip(1).step_by(2));
    let names: Vec<&str> = quoted.flat_map(|path| path.split("::")).collect();
    assert!(!names.is_empty(), "the section has no table");
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let used: Vec<&str> = include_str!("promised.rs").split(is_separator).collect();
    let unused: Vec<_> = names.iter().filter(|name| !used.contains(name)).collect();
    assert!(unused.is_empty(), "use these in a test: {unused:?}");
}
