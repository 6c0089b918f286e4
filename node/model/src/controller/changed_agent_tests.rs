//! Real controllers, executors and the engine, while the agent of something that runs is changed:
//! agents know nothing of what another one started.

use std::sync::Arc;

use super::testing::Sim;
use crate::cluster::command::{Cleanup, Command};
use crate::cluster::event::What;
use crate::cluster::plan::policy::Policy;
use crate::cluster::status;
use crate::policy::Engine;

const NGINX: &str = r#"<primitive id="web" class="ocf" provider="heartbeat" type="nginx">
    <instance_attributes id="i"><nvpair id="i1" name="port" value="80"/></instance_attributes></primitive>"#;

/// A cluster with these resources, and `web` is to run on n1.
fn cib(options: &str, resources: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>{options}
        </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
        <node id="3" uname="n3"/></nodes><resources>{resources}</resources><constraints/>
        </configuration><status/></cib>"#
    )
}

const MAINTENANCE: &str = r#"<nvpair id="m" name="maintenance-mode" value="true"/>"#;

fn running() -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(&cib("", NGINX));
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.upgrade();
    sim.play();
    assert_eq!(runs(&sim), ["n1 nginx"]);
    sim
}

/// The services that really run: their nodes and agents.
fn runs(sim: &Sim) -> Vec<String> {
    let all = sim.started_by.iter();
    all.map(|((node, _), agent)| format!("{node} {}", agent.kind)).collect()
}

/// Changes the configuration while the executor of n1 is away, for a moment.
fn change_behind(sim: &mut Sim, cib: &str) {
    sim.disconnect(|_, node| node == "n1");
    sim.configure_as(cib);
    sim.boot("n1", 2);
}

/// Lets all come to rest.
fn settle(sim: &mut Sim) {
    look(sim);
    let transition = sim.leading().cluster().transition().expect("a plan");
    assert!(transition.is_over() && transition.aborted.is_none());
    sim.assert_equal_states();
}

/// Gives executors the time after which they check resources that no plan asks about.
fn look(sim: &mut Sim) {
    for _ in 0..4 {
        sim.play();
        sim.pass_time(2_000);
    }
    sim.play();
}

#[test]
fn what_runs_is_stopped_by_the_agent_that_started_it() {
    let changed = [
        (NGINX.replace("nginx", "Dummy"), vec!["n1 Dummy"]),
        (NGINX.replace("heartbeat", "other"), vec!["n1 nginx"]),
        (
            NGINX.replace(r#"class="ocf" provider="heartbeat""#, r#"class="systemd""#),
            vec!["n1 nginx"],
        ),
        (
            r#"<primitive id="web" class="stonith" type="fence_web"/>"#.to_owned(),
            vec!["n1 fence_web"],
        ),
        (String::new(), vec![]),
    ];
    for (resources, then) in changed {
        for restarts in ["never", "before", "meanwhile"] {
            let mut sim = running();
            let before = sim.started_by.clone();
            match restarts {
                "meanwhile" => change_behind(&mut sim, &cib("", &resources)),
                "before" => {
                    sim.boot("n1", 2);
                    sim.configure_as(&cib("", &resources));
                }
                _ => sim.configure_as(&cib("", &resources)),
            }
            settle(&mut sim);
            assert_eq!(runs(&sim), then, "{restarts} {resources}");
            assert!(before.iter().all(|one| !sim.started_by.iter().any(|now| now == one)));
            let history = status::resource_history(sim.leading().cluster().cib(), "n1", "web");
            assert_eq!(history.is_some(), !then.is_empty());
        }
    }
}

#[test]
fn parameters_that_changed_while_the_executor_was_away_are_a_restart() {
    let mut sim = running();
    change_behind(&mut sim, &cib("", &NGINX.replace("80", "81")));
    let stopped = |event: &What| matches!(event, What::Done { key, expected: true, .. } if key == "web_stop_0");
    assert!(!sim.events.iter().any(stopped));
    settle(&mut sim);
    assert!(sim.events.iter().any(stopped));
    assert_eq!(runs(&sim), ["n1 nginx"]);
}

#[test]
fn nothing_is_stopped_in_maintenance_and_everything_is_known_after_it() {
    for resources in [NGINX.replace("nginx", "Dummy"), String::new()] {
        let mut sim = running();
        sim.configure_as(&cib(MAINTENANCE, NGINX));
        settle(&mut sim);
        sim.configure_as(&cib(MAINTENANCE, &resources));
        sim.boot("n1", 2);
        settle(&mut sim);
        assert_eq!(runs(&sim), ["n1 nginx"]);
        sim.configure_as(&cib("", &resources));
        settle(&mut sim);
        assert!(!runs(&sim).contains(&"n1 nginx".to_owned()));
        assert_eq!(sim.services.is_empty(), resources.is_empty());
    }
}

/// With a new process of its executor, a node's history starts from scratch: what it found before the
/// cluster heard of that would be forgotten.
#[test]
fn what_remains_is_learned_after_the_node_came_up() {
    let mut sim = running();
    sim.disconnect(|_, node| node == "n1");
    sim.configure_as(&cib("", ""));
    sim.log_swallows = true;
    sim.boot("n1", 2);
    look(&mut sim);
    (sim.log_swallows, sim.log_is_slow) = (false, true);
    sim.elect(1);
    settle(&mut sim);
    assert_eq!(runs(&sim), Vec::<String>::new());
}

fn clean_up(sim: &mut Sim) {
    let what = Cleanup { resource: Some("web".to_owned()), everything: true, ..Cleanup::default() };
    sim.propose(Command::Cleanup { what });
}

#[test]
fn what_is_cleaned_up_and_removed_before_it_is_probed_is_stopped() {
    let mut sim = running();
    let other = NGINX.replace("web", "other").replace(r#"id="i"#, r#"id="o"#);
    // Its probes are under way, and no other plan is made until they end.
    sim.configure_as(&cib("", &format!("{NGINX}{other}")));
    clean_up(&mut sim);
    sim.configure_as(&cib("", ""));
    settle(&mut sim);
    assert_eq!(runs(&sim), Vec::<String>::new());
}

#[test]
fn what_was_removed_in_maintenance_is_stopped_after_it_though_it_was_cleaned_up() {
    let mut sim = running();
    sim.configure_as(&cib(MAINTENANCE, NGINX));
    sim.configure_as(&cib(MAINTENANCE, ""));
    settle(&mut sim);
    // Only a refresh that names it would release it.
    for (resource, everything) in [(Some("web".to_owned()), false), (None, true)] {
        sim.propose(Command::Cleanup {
            what: Cleanup { resource, everything, ..Cleanup::default() },
        });
    }
    settle(&mut sim);
    assert_eq!(runs(&sim), ["n1 nginx"]);
    sim.configure_as(&cib("", ""));
    settle(&mut sim);
    assert_eq!(runs(&sim), Vec::<String>::new());
}
