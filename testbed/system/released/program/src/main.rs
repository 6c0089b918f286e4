//! A program written against the engine of the first release. It must compile and print the same in every later one.
use lockstep_engine::explain::Explainer;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{
    Cluster, Input, Planner, action, assign, audit, config, constraint, encode, graph, plan, schema, settle, simulate, state, verify, walk,
};

fn main() {
    let path = std::env::args().nth(1).expect("usage: compat-program CIB");
    let now = Timestamp::utc(1_767_225_600);
    let bytes = std::fs::read(path).expect("a readable file");
    let mut cib = Document::parse(&bytes, &Limits::default()).expect("a document");
    schema::upgrade(&mut cib).expect("a CIB");
    let made = plan(&Input { cib: &cib, now }).expect("a plan");
    println!("digest {:?}", encode::digest(&made.graph));
    println!("graph {} bytes, {} messages", encode::graph_xml(&made.graph).len(), made.diagnostics.len());
    let cluster = Cluster::read(&cib, now).expect("a cluster");
    println!("audit {} findings", audit::audit(&cib, &cluster, &made.graph).len());
    let decided = cluster.decide_with_ledger(&cib, now);
    let explainer = Explainer::new(&cluster, &cib, &decided, now);
    let first = explainer.top().next().expect("a resource");
    println!("explained {}", format!("{:?}", explainer.resource(first, None)).len() > 20);
    // Pass by pass.
    let (config, roster) = config::resolve(&cib, now).expect("a configuration");
    let state = state::unpack(&cib, &config, roster, now);
    let constraints = constraint::unpack(&cib, &config, &state, now);
    let cluster = Cluster { config, state };
    let world = cluster.world(&cib, &constraints, now);
    let placement = assign::assign(world);
    let settled = settle::settle(world, &placement, action::act(world, &placement));
    let transition = graph::select(world, &placement, settled);
    let (graph, _) = graph::describe(world, &placement, &transition);
    println!("the same {}", encode::graph_xml(&graph) == encode::graph_xml(&made.graph));
    println!("verify {}", verify::verify(&mut cib.clone(), now).is_fine());
    let simulated = simulate::run(&mut cib, now, &simulate::Settings::default()).expect("a simulation");
    println!("simulated {} bytes", simulated.output.len());
    let _ = lockstep_consensus::group::GroupConfig::new(1, 1, 1);
    // Since fbcc86ad: plans after each event, and graphs that a program carries out itself.
    let mut cib = Document::parse(&bytes, &Limits::default()).expect("a document");
    schema::upgrade(&mut cib).expect("a CIB");
    let mut planner = Planner::default();
    let graph = planner.plan(&Input { cib: &cib, now }).expect("a plan").clone();
    println!("planned again {}", encode::digest(&graph) == encode::digest(&made.graph));
    let mut walk = walk::Walk::new(graph);
    let mut carried_out = 0;
    while !walk.is_over() {
        let begun: Vec<u32> = walk.begin().iter().map(|action| action.id).collect();
        for id in begun {
            let ended = walk::Ended { rc: None, reason: String::new(), at: now, exec_time_ms: 1 };
            walk.end(&mut cib, id, &ended).expect("an action that was begun");
            carried_out += 1;
        }
    }
    println!("carried out {carried_out}");
}
