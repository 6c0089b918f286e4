//! Tests bundles, whose containers are guests.

use super::*;

/// A bundle of two replicas on n1 and n2, with this in it.
pub(super) fn bundle(inside: &str) -> Sim {
    upgraded(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration>
        <crm_config><cluster_property_set id="options">
          <nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes/>
        <resources><bundle id="web"><podman image="shop" replicas="2"/>
          <network ip-range-start="10.0.0.8"/>{inside}</bundle></resources>
        <constraints><rsc_location id="not-n3" rsc="web" node="n3" score="-INFINITY"/></constraints>
        </configuration><status/></cib>"#
    ))
}

pub(super) const IN_BUNDLE: &str = r#"<primitive id="srv" class="ocf" provider="lockstep" type="Dummy">
    <operations><op id="srv-monitor" name="monitor" interval="2s"/></operations></primitive>"#;

/// Plays on; returns which containers were let in meanwhile: host, container, and the node in it.
pub(super) fn let_in(sim: &mut Sim) -> BTreeSet<[String; 3]> {
    let mut all = BTreeSet::new();
    loop {
        for host in ["n1", "n2", "n3", "web-0"] {
            for container in ["web-podman-0", "web-podman-1", "web-ip-10.0.0.8"] {
                let node = sim.leading().cluster().guest_to_begin(container, host);
                all.extend(node.map(|node| [host.to_owned(), container.to_owned(), node]));
            }
        }
        if !sim.play_one() {
            return all;
        }
    }
}

#[test]
fn what_is_in_a_bundle_runs_on_the_nodes_in_its_containers() {
    let mut sim = bundle(IN_BUNDLE);
    let begun = let_in(&mut sim);
    let [first, second] = ["web-podman-0", "web-podman-1"].map(|id| hosts(&sim, id).join(" "));
    assert_ne!(first, second);
    let expected = [
        [&first, "web-podman-0", "web-0"].map(str::to_owned),
        [&second, "web-podman-1", "web-1"].map(str::to_owned),
    ];
    assert_eq!(begun, BTreeSet::from(expected), "only the host that starts it");
    for node in ["web-0", "web-1"] {
        sim.boot(node, 1);
        sim.play();
    }
    assert_eq!(hosts(&sim, "srv"), ["web-0", "web-1"]);
    let before = sim.ran();
    let inside = sim.journal("web-0").iter().filter_map(|record| match record {
        Record::Began(order) => Some(order.work.resource()),
        _ => None,
    });
    assert_eq!(BTreeSet::from_iter(inside), BTreeSet::from(["srv"]));
    // It ends, with everything in it.
    sim.power_off("web-0");
    sim.services.retain(|(node, resource)| node != "web-0" && resource != "web-podman-0");
    sim.pass_time(1_100);
    assert!(failed(&sim, "web-0_monitor_30000"), "without waiting for its check");
    assert_eq!(let_in(&mut sim).len(), 1, "{:?}", sim.services);
    sim.boot("web-0", 2);
    sim.play();
    assert_eq!(hosts(&sim, "srv"), ["web-0", "web-1"]);
    let since = sim.ran().len() - before.len();
    assert!(since < 12, "the other replica is left alone: {since}");
    sim.assert_equal_states();
}

#[test]
fn a_container_on_a_remote_node_is_connected_once() {
    let bundle = format!(
        r#"{REMOTE}<bundle id="web"><podman image="shop" replicas="1"/><network control-port="4749"/>{IN_BUNDLE}</bundle>"#
    );
    let on_n4 = r#"<rsc_location id="web-n4" rsc="web" node="n4" score="100"/></constraints>"#;
    let mut sim = upgraded(&cib(&bundle, "").replace("</constraints>", on_n4));
    for node in ["n4", "web-0"] {
        sim.boot(node, 1);
        assert!((0..200).any(|_| !sim.play_one()), "the plans do not end");
    }
    assert_eq!([hosts(&sim, "web-podman-0"), hosts(&sim, "srv")], [["n4"], ["web-0"]]);
}

#[test]
fn the_containers_of_a_deleted_bundle_do_not_become_members() {
    let mut sim = bundle(IN_BUNDLE);
    sim.play();
    for node in ["web-0", "web-1"] {
        sim.boot(node, 1);
        sim.play();
    }
    for _ in 0..2 {
        sim.configure_as(&cib(POWER, ""));
        sim.play_but("");
    }
    ["web-0", "web-1"].into_iter().for_each(|node| sim.power_off(node));
    sim.pass_time(1_100);
    sim.play_but("");
    let cluster = sim.leading().cluster();
    assert_eq!(status::node_names(cluster.cib()), ["n1", "n2", "n3"]);
    assert_eq!((cluster.contradiction(), cluster.fencings().iter().count()), (None, 0));
    assert_eq!(hosts(&sim, "db").len(), 1);
}

#[test]
fn a_bundle_may_be_containers_and_nothing_in_them() {
    let mut sim = bundle("");
    assert_eq!(let_in(&mut sim), BTreeSet::new(), "no container is a node");
    for container in ["web-podman-0", "web-podman-1"] {
        assert_eq!(hosts(&sim, container).len(), 1, "{container}");
    }
    assert!(sim.leading().cluster().transition().unwrap().is_over());
}
