//! Checks the promises of the strategy `fit`, and of `rearrange`, on random clusters of guests.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use lockstep_engine::audit::audit;
use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::rearrange::{Goal, rearrange};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Plan, constraint};

use crate::fixture::NOW;
use crate::replanning::Random;

const HOSTS: usize = 4;
const CAPACITY: [usize; 2] = [12, 16];

#[derive(Clone)]
struct Guest {
    needs: [usize; 2],
    priority: usize,
    migrates: bool,
    home: Option<usize>,
    /// The guest with which it must not share a host.
    rival: Option<usize>,
    /// The guest that it prefers to start after.
    after: Option<usize>,
    banned_from: Option<usize>,
}

#[derive(Clone)]
struct Cloud {
    strategy: &'static str,
    stickiness: &'static str,
    guests: Vec<Guest>,
    /// A host that is off.
    without: Option<usize>,
}

impl Cloud {
    /// Hosts that are about three quarters full. Each has a hypervisor, which its guests need.
    fn random(random: &mut Random, strategy: &'static str, priorities: usize) -> Self {
        let stickiness = random.of(&["0", "100"]);
        let mut cloud = Cloud { strategy, stickiness, guests: Vec::new(), without: None };
        for _ in 0..8 + random.below(9) {
            let count = cloud.guests.len();
            let mut earlier =
                |odds| (random.below(odds) == 0 && count > 0).then(|| random.below(count));
            let (rival, after) = (earlier(5), earlier(8));
            cloud.guests.push(Guest {
                needs: [1 + random.below(5), 1 + random.below(7)],
                priority: random.below(priorities),
                migrates: random.below(6) > 0,
                home: Some(random.below(HOSTS)),
                banned_from: (random.below(8) == 0).then(|| random.below(HOSTS)),
                rival,
                after,
            });
            if !cloud.is_valid(&cloud.homes()) {
                cloud.guests.pop();
            }
        }
        cloud
    }

    fn homes(&self) -> Vec<Option<usize>> {
        self.guests.iter().map(|guest| guest.home).collect()
    }

    fn is_valid(&self, places: &[Option<usize>]) -> bool {
        let mut used = [[0; 2]; HOSTS];
        self.guests.iter().zip(places).all(|(guest, &place)| {
            let Some(host) = place else { return true };
            (0..2).for_each(|at| used[host][at] += guest.needs[at]);
            (0..2).all(|at| used[host][at] <= CAPACITY[at])
                && ![guest.banned_from, self.without].contains(&place)
                && guest.rival.is_none_or(|rival| places[rival] != place)
        })
    }

    /// Whether all guests without a place can get one, by trying every combination.
    fn has_placement(&self, places: &mut [Option<usize>]) -> bool {
        let Some(next) = places.iter().position(Option::is_none) else {
            return true;
        };
        let is_found = (0..HOSTS).any(|host| {
            places[next] = Some(host);
            self.is_valid(places) && self.has_placement(places)
        });
        places[next] = None;
        is_found
    }

    fn lose(&mut self, host: usize) {
        self.without = Some(host);
        for guest in &mut self.guests {
            guest.home.take_if(|home| *home == host);
        }
    }

    fn cib(&self) -> Document {
        let pairs = |kind: &str, id: &str, pairs: &[(&str, String)]| {
            let each = pairs.iter().map(|(name, value)| {
                format!(r#"<nvpair id="{id}-{kind}-{name}" name="{name}" value="{value}"/>"#)
            });
            format!(r#"<{kind} id="{id}-{kind}">{}</{kind}>"#, String::from_iter(each))
        };
        let amounts = |id: &str, [cpu, memory]: [usize; 2]| {
            pairs("utilization", id, &[("cpu", cpu.to_string()), ("memory", memory.to_string())])
        };
        let agent = r#"class="ocf" provider="p" type="T""#;
        let (mut resources, mut constraints) = (String::new(), String::new());
        for (number, guest) in self.guests.iter().enumerate() {
            let id = format!("g{number}");
            let options = [
                ("priority", guest.priority.to_string()),
                ("allow-migrate", guest.migrates.to_string()),
            ];
            let (options, needs) =
                (pairs("meta_attributes", &id, &options), amounts(&id, guest.needs));
            let _ =
                write!(resources, r#"<primitive id="{id}" {agent}>{options}{needs}</primitive>"#);
            let _ = write!(
                constraints,
                r#"<rsc_colocation id="{id}-on" rsc="{id}" with-rsc="hosts" score="INFINITY"/>
                <rsc_order id="{id}-up" first="hosts" then="{id}" kind="Optional"/>"#
            );
            let own = [
                guest.rival.map(|it| format!(r#"<rsc_colocation id="{id}-apart" rsc="{id}" with-rsc="g{it}" score="-INFINITY"/>"#)),
                guest.after.map(|it| format!(r#"<rsc_order id="{id}-after" first="g{it}" then="{id}" kind="Optional"/>"#)),
                guest.banned_from.map(|it| format!(r#"<rsc_location id="{id}-ban" rsc="{id}" node="h{it}" score="-INFINITY"/>"#)),
            ];
            constraints.extend(own.into_iter().flatten());
        }
        let (mut nodes, mut states) = (String::new(), String::new());
        for host in 0..HOSTS {
            let capacity = amounts(&format!("h{host}"), CAPACITY);
            let _ = write!(nodes, r#"<node id="{host}" uname="h{host}">{capacity}</node>"#);
            let guests = self.guests.iter().enumerate().filter(|(_, it)| it.home == Some(host));
            let running =
                guests.map(|(number, _)| format!("g{number}")).chain(["hypervisor".into()]);
            let histories = String::from_iter(running.map(|id| format!(
                r#"<lrm_resource id="{id}" {agent}><lrm_rsc_op id="{id}_last_0" operation_key="{id}_start_0"
                operation="start" call-id="1" rc-code="0" op-status="0" interval="0"
                transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" crm_feature_set="3.20.5"
                op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>"#
            )));
            if self.without != Some(host) {
                let _ = write!(
                    states,
                    r#"<node_state id="{host}" uname="h{host}" in_ccm="true" crmd="online" join="member"
                    expected="member"><lrm id="{host}"><lrm_resources>{histories}</lrm_resources></lrm></node_state>"#
                );
            }
        }
        let options = [
            ("placement-strategy", self.strategy.to_owned()),
            ("fencing-enabled", "false".to_owned()),
            ("enable-startup-probes", "false".to_owned()),
        ];
        let options = pairs("cluster_property_set", "o", &options);
        let defaults =
            pairs("meta_attributes", "d", &[("resource-stickiness", self.stickiness.into())]);
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0" have-quorum="1" epoch="1" num_updates="0" admin_epoch="0">
            <configuration><crm_config>{options}</crm_config><nodes>{nodes}</nodes><resources>
            <clone id="hosts"><primitive id="hypervisor" {agent}/></clone>{resources}</resources>
            <constraints>{constraints}</constraints><rsc_defaults>{defaults}</rsc_defaults></configuration>
            <status>{states}</status></cib>"#
        );
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is well-formed")
    }

    /// Carries out a plan. Returns the tasks of each guest.
    fn carry_out_plan(&mut self) -> Result<BTreeMap<usize, Vec<String>>, String> {
        let (cib, now) = (self.cib(), Timestamp::utc(NOW));
        let cluster = Cluster::read(&cib, now).map_err(|error| error.to_string())?;
        let Plan { graph, decided, .. } = cluster.plan(&cib, now);
        // With the peer's strategies, a start and a migration can wait for each other.
        let findings = audit(&cib, &cluster, &graph);
        if let Some(finding) = findings.first().filter(|_| self.strategy == "fit") {
            return Err(finding.to_string());
        }
        let mut tasks: BTreeMap<usize, Vec<String>> = BTreeMap::new();
        for action in graph.synapses.iter().map(|synapse| &synapse.action) {
            if let Some(number) = action.primitive.as_ref().and_then(|it| number(&it.id))
                && action.kind == GraphActionKind::Resource
            {
                tasks.entry(number).or_default().push(action.task.clone());
            }
        }
        for (id, resource) in cluster.state.resources.enumerate() {
            let Some(guest) = number(&resource.id) else { continue };
            let node = decided.placement.resource[id].node;
            let node = node.and_then(|node| number(&cluster.state.nodes[node].name));
            let moves = std::mem::replace(&mut self.guests[guest].home, node) != node;
            ensure(!moves || tasks.contains_key(&guest), "a guest moves without an action")?;
        }
        Ok(tasks)
    }

    fn down(&self) -> usize {
        self.guests.iter().filter(|guest| guest.home.is_none()).count()
    }
}

/// The number of a guest or a host.
fn number(name: &str) -> Option<usize> {
    name.get(1..)?.parse().ok()
}

fn ensure(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.to_owned()) }
}

/// Loses a host. Returns whether a guest migrated to make room.
pub(crate) fn check_loss(seed: u64) -> Result<bool, String> {
    let mut random = Random(seed);
    let priorities = 1 + random.below(2);
    let mut cloud = Cloud::random(&mut random, "fit", priorities);
    let tasks = cloud.carry_out_plan()?;
    ensure(tasks.is_empty(), &format!("a cluster with room for all has the tasks {tasks:?}"))?;
    cloud.lose(random.below(HOSTS));
    let before = cloud.clone();
    let tasks = cloud.carry_out_plan()?;
    ensure(cloud.is_valid(&cloud.homes()), "a capacity or a constraint is broken")?;
    let mut disturbed = tasks.iter().filter(|(guest, _)| before.guests[**guest].home.is_some());
    if before.has_placement(&mut before.homes()) {
        ensure(cloud.down() == 0, "a guest stays down, although no move is needed")?;
        ensure(disturbed.next().is_none(), "a guest moves, although no move is needed")?;
    }
    let homeless = before.guests.iter().filter(|guest| guest.home.is_none());
    let highest = homeless.map(|guest| guest.priority).max();
    let (mut has_migrated, migration) = (false, "migrate_to".to_owned());
    for (guest, tasks) in disturbed {
        has_migrated |= tasks.contains(&migration);
        let is_excused =
            tasks.contains(&migration) || Some(cloud.guests[*guest].priority) < highest;
        ensure(is_excused, &format!("g{guest} is stopped for an equal"))?;
    }
    // A plan may leave room that only the next one finds.
    for _ in 0..3 {
        cloud.carry_out_plan()?;
    }
    ensure(cloud.carry_out_plan()?.is_empty(), "the cluster does not come to rest")?;
    Ok(has_migrated)
}

/// Carries out the migrations for a goal one by one, under another strategy. Returns whether there were any.
pub(crate) fn check_rearrangement(seed: u64, goal: Goal) -> Result<bool, String> {
    let mut random = Random(seed);
    let mut cloud = Cloud { stickiness: "100", ..Cloud::random(&mut random, "balanced", 1) };
    if goal == Goal::Room {
        cloud.lose(random.below(HOSTS));
    }
    if (0..4).all(|_| cloud.carry_out_plan().is_ok_and(|tasks| !tasks.is_empty())) {
        return Ok(false);
    }
    let (cib, now) = (cloud.cib(), Timestamp::utc(NOW));
    let cluster = Cluster::read(&cib, now).map_err(|error| error.to_string())?;
    let constraints = constraint::unpack(&cib, &cluster.config, &cluster.state, now);
    let found = rearrange(cluster.world(&cib, &constraints, now), &[goal]);
    let down = cloud.down();
    for migration in &found.migrations {
        let guest = number(&migration.resource).ok_or("it is not a guest")?;
        ensure(cloud.guests[guest].migrates, "the guest cannot migrate")?;
        ensure(cloud.guests[guest].home == number(&migration.from), "the guest is elsewhere")?;
        cloud.guests[guest].home = number(&migration.to);
        ensure(cloud.is_valid(&cloud.homes()), "a migration breaks a capacity or a constraint")?;
        let tasks = cloud.carry_out_plan()?;
        ensure(tasks.values().flatten().all(|task| task == "start"), "a guest is disturbed")?;
    }
    ensure(cloud.down() + found.started.len() == down, "other guests have started")?;
    if let Some(has_reserve) = found.has_reserve {
        let mut fatal = Vec::new();
        for host in 0..HOSTS {
            let mut after = cloud.clone();
            after.lose(host);
            after.carry_out_plan()?;
            let mut guests = after.guests.iter().zip(&cloud.guests);
            fatal.extend(guests.any(|(a, b)| a.home.is_none() && b.home.is_some()).then_some(host));
        }
        ensure(fatal.is_empty() == has_reserve, &format!("it does not survive {fatal:?}"))?;
    }
    Ok(!found.migrations.is_empty())
}
