//! Compares a planner that keeps state between plans with planning from scratch.
//!
//! Clusters go through random events. Each edits the same document, and after each, both make a
//! plan. Every byte is compared: messages, scores, actions with their numbers and links, the graph.

use std::fmt::Write as _;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::simulate::{self, Injections, Settings};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Input, Plan, Planner, encode, plan};

/// Random numbers from a seed (SplitMix64).
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % bound.max(1) as u64) as usize
    }

    /// One of several words.
    pub(crate) fn of(&mut self, words: &[&'static str]) -> &'static str {
        words[self.below(words.len())]
    }

    fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.below(choices.len()))
    }
}

/// Which events happen to a cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Life {
    /// All kinds of events.
    Wild,
    /// Only operation results, target roles and executed plans, after everything has started. Most
    /// resources are then unaffected and left out of plans.
    Calm,
    /// The same, and nodes are lost, leave and return.
    Losses,
}

/// Runs a cluster through a number of events.
///
/// # Errors
/// The first event after which the plans differ.
pub(crate) fn live(
    mut cib: Document,
    mut now: i64,
    (life, events): (Life, usize),
    seed: u64,
) -> Result<(), String> {
    let mut random = Random(seed);
    if life != Life::Wild {
        for _ in 0..UNTIL_CALM {
            carry_out(&mut cib, now)?;
        }
    }
    let (mut planner, mut whole) = (Planner::default(), Planner::default());
    let mut story = String::new();
    for event in 0..=events {
        let at = Timestamp::utc(now);
        let input = Input { cib: &cib, now: at };
        let new = plan(&input).map_err(|error| error.to_string())?;
        let cluster = Cluster::read(&cib, at).map_err(|error| error.to_string())?;
        let graph = planner.plan(&input).map_err(|error| error.to_string())?;
        let (mut kept, mut read) = (encode::graph_xml(graph), encode::graph_xml(&new.graph));
        if life == Life::Wild {
            let again = whole.plan_whole(&input).map_err(|error| error.to_string())?;
            kept += &everything(&cib, &cluster, again, at);
            read += &everything(&cib, &cluster, &new, at);
        }
        if kept != read {
            let mut lines = kept.lines().zip(read.lines());
            let first = lines.find(|(kept, read)| kept != read);
            return Err(format!("seed {seed:#x}, event {event}: {first:#?} after{story}"));
        }
        let kind = match life {
            Life::Wild => random.below(14),
            Life::Calm => [3, 3, 6, 6, 10, 11, 12, 12, 13, 13][random.below(10)],
            Life::Losses => [0, 0, 1, 2, 2, 4, 6, 6, 6, 6, 8, 10, 12, 13][random.below(14)],
        };
        let happened = happen(kind, &mut cib, &mut now, &cluster, &new, &mut random);
        let _ = write!(story, "\n  {happened}");
    }
    Ok(())
}

fn everything(cib: &Document, cluster: &Cluster, plan: &Plan, now: Timestamp) -> String {
    let decided = &plan.decided;
    let world = cluster.world(cib, &decided.constraints, now);
    let mut text = encode::graph_xml(&plan.graph);
    text += &encode::dot(world, &decided.transition, true, true);
    for line in decided.placement.report.lines(world, true, true) {
        text += &line;
        text += "\n";
    }
    for (id, placed) in decided.placement.resource.enumerate() {
        let scores: Vec<_> = placed.allowed.iter().collect();
        let (node, role) = (placed.node, placed.next_role);
        let _ = writeln!(text, "{id:?} {node:?} {role:?} {scores:?}");
    }
    for message in &plan.diagnostics {
        let _ = writeln!(text, "{message:?}");
    }
    text
}

/// Upper bound on the plans that are executed before a cluster is calm.
const UNTIL_CALM: usize = 4;

fn carry_out(cib: &mut Document, now: i64) -> Result<(), String> {
    let settings = Settings {
        schedule: true,
        execute: true,
        quiet: true,
        wall_clock: now,
        ..Settings::default()
    };
    let done = simulate::run(cib, Timestamp::utc(now), &settings);
    done.map(|_| ()).map_err(|error| error.to_string())
}

/// Causes a random event, and describes it.
fn happen(
    kind: usize,
    cib: &mut Document,
    now: &mut i64,
    cluster: &Cluster,
    plan: &Plan,
    random: &mut Random,
) -> String {
    *now += [0, 1, 60, 100_000][random.below(4)];
    let names: Vec<String> = cluster.state.nodes.iter().map(|node| node.name.clone()).collect();
    let node = random.pick(&names).cloned().unwrap_or_default();
    let resources = cluster.state.resources.iter();
    let resources: Vec<String> = resources
        .filter(|resource| resource.agent().is_some())
        .map(|resource| resource.config_id.clone())
        .collect();
    let resource = random.pick(&resources).cloned().unwrap_or_default();
    let mut injections = Injections::default();
    match kind {
        0 => injections.node_fail.push(node),
        1 => injections.node_down.push(node),
        2 => injections.node_up.push(node),
        3 | 4 => {
            // Fences a node after a failed stop.
            let (task, codes) = match random.below(3) {
                0 => ("monitor", [0, 1, 7]),
                1 => ("start", [0, 1, 7]),
                _ => ("stop", [0, i32::from(kind == 4), 7]),
            };
            let rc = codes[random.below(3)];
            injections.operations.push(format!("{resource}_{task}_0@{node}={rc}"));
        }
        5 => match random.below(2) {
            0 => injections.ticket_grant.push("t1".to_owned()),
            _ => injections.ticket_revoke.push("t1".to_owned()),
        },
        6 | 7 => {
            let count = plan.graph.synapses.len();
            return format!("{count} actions are carried out: {:?}", carry_out(cib, *now));
        }
        8 => return set_attribute(cib, random),
        9 => return change_configuration(cib, random),
        10 => return forget_history(cib, random),
        12 => return change_result(cib, random),
        13 => return change_target_role(cib, random),
        _ => {
            let root = cib.root();
            cib.set_attr(root, "num_updates", &now.to_string());
            return "an update is counted".to_owned();
        }
    }
    let settings = Settings {
        quiet: true,
        wall_clock: *now,
        injections: injections.clone(),
        ..Settings::default()
    };
    let at = Timestamp::utc(*now);
    let result = simulate::run(cib, at, &settings).map(|_| ());
    format!("{injections:?}: {result:?}")
}

/// Changes the result of an operation in the history.
fn change_result(cib: &mut Document, random: &mut Random) -> String {
    let operations = elements(cib, &["lrm_rsc_op"]);
    let Some(&operation) = random.pick(&operations) else {
        return "nothing was done".to_owned();
    };
    let rc = random.of(&["0", "1", "7"]);
    cib.set_attr(operation, "rc-code", rc);
    format!("{:?} gives {rc}", cib.id(operation))
}

/// Sets or removes the target role of a resource.
fn change_target_role(cib: &mut Document, random: &mut Random) -> String {
    let resources = elements(cib, &["primitive", "group", "clone"]);
    let Some(&resource) = random.pick(&resources) else {
        return "there is no resource".to_owned();
    };
    let id = cib.id(resource).unwrap_or_default().to_owned();
    let set_id = format!("{id}-role");
    let root = cib.root();
    cib.set_attr(root, "epoch", &random.below(1000).to_string());
    if let Some(set) = cib.children(resource).find(|&e| cib.id(e) == Some(&set_id)) {
        cib.remove(set);
        return format!("{id} has no target role");
    }
    let set = match cib.first_child(resource) {
        Some(first) => cib.insert_before(first, "meta_attributes"),
        None => cib.append(resource, "meta_attributes"),
    };
    cib.set_attr(set, "id", &set_id);
    let role = random.of(&["Stopped", "Stopped", "Started", "Unpromoted"]);
    let pair = cib.append(set, "nvpair");
    for (name, value) in [("id", &*format!("{set_id}-1")), ("name", "target-role"), ("value", role)]
    {
        cib.set_attr(pair, name, value);
    }
    format!("{id} is to be {role}")
}

/// All elements with one of these names.
fn elements(cib: &Document, wanted: &[&str]) -> Vec<ElementId> {
    let all = cib.subtree(cib.root());
    all.filter(|&e| wanted.contains(&cib.name(e))).collect()
}

/// Changes or adds a transient attribute of a node.
fn set_attribute(cib: &mut Document, random: &mut Random) -> String {
    let sets = elements(cib, &["transient_attributes"]);
    let Some(&set) = random.pick(&sets) else {
        return "no node has attributes".to_owned();
    };
    let set = cib.child(set, "instance_attributes").unwrap_or(set);
    let name = ["#health-disk", "color", "standby"][random.below(3)];
    let value = ["red", "green", "true", "false"][random.below(4)];
    let pairs: Vec<ElementId> = cib.children(set).collect();
    let known = pairs.into_iter().find(|&pair| cib.attr(pair, "name") == Some(name));
    let pair = known.unwrap_or_else(|| {
        let pair = cib.append(set, "nvpair");
        let id = format!("{}-{name}", cib.id(set).unwrap_or_default());
        cib.set_attr(pair, "id", &id);
        cib.set_attr(pair, "name", name);
        pair
    });
    cib.set_attr(pair, "value", value);
    format!("{name} of {:?} is {value}", cib.id(set))
}

/// Changes a value, or removes a constraint.
fn change_configuration(cib: &mut Document, random: &mut Random) -> String {
    let constraints = elements(cib, &["rsc_location", "rsc_order", "rsc_colocation"]);
    if random.below(3) == 0
        && let Some(&constraint) = random.pick(&constraints)
    {
        let id = cib.id(constraint).unwrap_or_default().to_owned();
        cib.remove(constraint);
        return format!("{id} is removed");
    }
    let Some(configuration) = cib.child(cib.root(), "configuration") else {
        return "there is no configuration".to_owned();
    };
    let pairs = cib.subtree(configuration);
    let pairs: Vec<ElementId> = pairs.filter(|&e| cib.name(e) == "nvpair").collect();
    let Some(&pair) = random.pick(&pairs) else {
        return "nothing is set".to_owned();
    };
    let value = ["true", "false", "100", "Stopped", "Started"][random.below(5)];
    cib.set_attr(pair, "value", value);
    format!("{:?} is {value}", cib.id(pair))
}

/// Removes the history of a resource on a node, and sometimes compacts the document.
fn forget_history(cib: &mut Document, random: &mut Random) -> String {
    let histories = elements(cib, &["lrm_resource"]);
    let Some(&history) = random.pick(&histories) else {
        return "nothing ever ran".to_owned();
    };
    let id = cib.id(history).unwrap_or_default().to_owned();
    cib.remove(history);
    if random.below(2) == 0 {
        cib.compact();
    }
    format!("{id} is forgotten")
}
