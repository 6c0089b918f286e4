//! Turns primitives and their constraints into the units of a packing problem.

use std::collections::{BTreeMap, BTreeSet};

use super::problem::{Bond, Mobility, Problem, Relation, Room, Unit, UnitId, add, subtract};
use crate::base::id::{IdSet, NodeId, ResourceId, Table};
use crate::base::stack;
use crate::base::value::Score;
use crate::plan::assign::assigner::Assigner;
use crate::plan::assign::colocation::{Link, Side};
use crate::plan::assign::last_choice::not_packed;
use crate::plan::config::{PlacementStrategy, Role};
use crate::plan::task::{Effects, End, Task};

/// A colocation between two primitives that are packed.
#[derive(Clone, Copy)]
struct Tie {
    primary: ResourceId,
    index: u32,
    link: Link,
    /// Whether only the same node matches.
    is_by_node: bool,
}

impl Tie {
    fn bond(&self) -> Bond {
        match self.link.score {
            score if score.is_infinite() => Bond::Together,
            score if score.is_minus_infinite() => Bond::Apart,
            score => Bond::Preferred(score),
        }
    }
}

/// Primitives that are to run, and must share a node.
#[derive(Default)]
struct Party {
    members: Vec<ResourceId>,
    /// The nodes that all of them permit. It is only listed for several members.
    nodes: Option<Vec<NodeId>>,
}

/// Finds the parties.
struct Gatherer<'a, 'w> {
    assigner: &'a Assigner<'w>,
    ties: &'a BTreeMap<ResourceId, Vec<Tie>>,
    visited: IdSet<ResourceId>,
    /// The primitives that cannot run, whatever the capacities are.
    excluded: IdSet<ResourceId>,
    parties: Vec<Party>,
    party_of: BTreeMap<ResourceId, usize>,
}

impl Gatherer<'_, '_> {
    /// Adds a primitive after those that it must run with.
    fn visit(&mut self, resource: ResourceId) {
        if !self.visited.insert(resource) {
            return;
        }
        let (assigner, ties) = (self.assigner, self.ties);
        let needed = ties.get(&resource).into_iter().flatten();
        let needed: Vec<&Tie> = needed.filter(|tie| tie.bond() == Bond::Together).collect();
        for tie in &needed {
            stack::deeper(|| self.visit(tie.primary));
        }
        let can_follow = |tie: &&Tie| {
            // Without influence, a dependent cannot take its primary to another node.
            let stays_at = assigner.home(tie.primary).filter(|&home| {
                tie.is_by_node
                    && !assigner.has_influence(tie.link, tie.primary)
                    && assigner.permits(tie.primary, home)
            });
            !self.excluded.contains(tie.primary)
                && stays_at.is_none_or(|home| assigner.permits(resource, home))
        };
        let is_possible = assigner.is_to_run(resource) && needed.iter().all(can_follow);
        let hosts = needed.iter().filter(|tie| tie.is_by_node);
        let parties = hosts.filter_map(|tie| self.party_of.get(&tie.primary).copied()).collect();
        if !(is_possible && self.join(resource, &parties)) {
            self.excluded.insert(resource);
        }
    }

    /// Makes one party of a primitive and these parties. Returns whether a node permits all of them.
    fn join(&mut self, resource: ResourceId, parties: &BTreeSet<usize>) -> bool {
        let assigner = self.assigner;
        let Some(&first) = parties.first() else {
            self.party_of.insert(resource, self.parties.len());
            self.parties.push(Party { members: vec![resource], nodes: None });
            return true;
        };
        let permits = |party: &Party, node: NodeId| match &party.nodes {
            Some(nodes) => nodes.binary_search(&node).is_ok(),
            None => party.members.iter().all(|&member| assigner.permits(member, node)),
        };
        let nodes = assigner.nodes.ids().filter(|&node| {
            assigner.permits(resource, node)
                && parties.iter().all(|&party| permits(&self.parties[party], node))
        });
        let nodes: Vec<NodeId> = nodes.collect();
        if nodes.is_empty() {
            return false;
        }
        let others = parties.iter().skip(1).map(|&party| std::mem::take(&mut self.parties[party]));
        let joining: Vec<_> = others.flat_map(|party| party.members).chain([resource]).collect();
        self.party_of.extend(joining.iter().map(|&member| (member, first)));
        self.parties[first].members.extend(joining);
        self.parties[first].nodes = Some(nodes);
        true
    }
}

impl Assigner<'_> {
    /// The packing problem for these primitives. `covered` also has their groups.
    pub(super) fn problem_of(
        &self,
        primitives: &[ResourceId],
        covered: &IdSet<ResourceId>,
    ) -> Problem {
        let ties = primitives.iter().map(|&resource| (resource, self.ties_of(resource, covered)));
        let ties = ties.filter(|(_, ties)| !ties.is_empty()).collect();
        let mut gatherer = Gatherer {
            assigner: self,
            ties: &ties,
            visited: IdSet::new(),
            excluded: IdSet::new(),
            parties: Vec::new(),
            party_of: BTreeMap::new(),
        };
        primitives.iter().for_each(|&resource| gatherer.visit(resource));
        let ordered = self.ordered_resources(covered);
        let parts = gatherer.parties.into_iter().flat_map(|party| self.split(party.members));
        let units = parts.filter(|members| !members.is_empty());
        let mut problem = self.rooms_for(units.map(|all| self.unit_of(all, &ordered)).collect());
        self.add_relations(&mut problem, &ties);
        for node in not_packed(self.world.state) {
            problem.units.iter_mut().for_each(|unit| unit.keep_off(node));
        }
        problem
    }

    fn ties_of(&self, resource: ResourceId, covered: &IdSet<ResourceId>) -> Vec<Tie> {
        let indexes = BTreeSet::from_iter(self.colocations_of(resource, Side::ThisWith));
        let ties = indexes.into_iter().filter_map(|index| {
            let link = self.lists.link(index);
            let has_role = link.dependent_role.max(link.primary_role) != Role::Unknown;
            if has_role || !covered.contains(link.primary) {
                return None;
            }
            let members = &self.configured(link.primary).children;
            let member = if link.score.is_infinite() { members.last() } else { members.first() };
            let primary = member.copied().unwrap_or(link.primary);
            let is_by_node = self.colocations[index as usize].node_attribute == "#uname";
            Some(Tie { primary, index, link, is_by_node })
        });
        ties.collect()
    }

    /// Whether a primitive runs after this plan, if there is room for it.
    fn is_to_run(&self, resource: ResourceId) -> bool {
        let scratch = &self.resources[resource];
        let options = &self.world.config.options;
        if self.is_fixed(resource) {
            return self.home(resource).is_some();
        }
        self.configured(resource).agent().is_some()
            && scratch.next_role != Role::Stopped
            && !options.stop_all_resources
            && self.any_usable(&scratch.table)
    }

    /// Whether a primitive stays where it is, whatever its scores are.
    fn is_fixed(&self, resource: ResourceId) -> bool {
        let scratch = &self.resources[resource];
        let lacks_fencing =
            self.world.config.options.fencing_enabled && !self.world.state.have_fencing;
        let is_arriving = self.observed(resource).partial_migration.is_some_and(|(_, target)| {
            scratch.table.score(target).is_some_and(|score| self.nodes.usable(target, score))
        });
        !scratch.managed || lacks_fencing || is_arriving && scratch.next_role != Role::Stopped
    }

    /// The node on which a primitive runs, or is arriving.
    fn home(&self, resource: ResourceId) -> Option<NodeId> {
        match (self.observed(resource).partial_migration, self.active_on(resource)) {
            (Some((_, target)), _) => Some(target),
            (None, _) if !self.resources[resource].managed => self.current_node(resource),
            (None, &[node]) if self.nodes.clean(node) => Some(node),
            (None, _) => None,
        }
    }

    fn permits(&self, resource: ResourceId, node: NodeId) -> bool {
        if self.is_fixed(resource) {
            return self.home(resource) == Some(node);
        }
        let score = self.resources[resource].table.score(node);
        score.is_some_and(|score| self.nodes.usable(node, score))
    }

    /// Separates the members that can stay on their node from those that have to join them. A lack
    /// of room for these then does not disturb the first.
    fn split(&self, members: Vec<ResourceId>) -> [Vec<ResourceId>; 2] {
        let mut homes = members.iter().filter_map(|&member| self.home(member));
        match homes.find(|&home| members.iter().all(|&member| self.permits(member, home))) {
            Some(home) => {
                members.into_iter().partition(|&member| self.home(member) == Some(home)).into()
            }
            None => [members, Vec::new()],
        }
    }

    /// The resources whose migration an order could turn into a restart, or delay for ever. An order
    /// after a clone does neither.
    fn ordered_resources(&self, covered: &IdSet<ResourceId>) -> IdSet<ResourceId> {
        let mut ordered = IdSet::new();
        let orderings = self.world.constraints.orderings.iter();
        for ordering in orderings.filter(|one| one.effects != Effects::REQUIRED_SAME_NODE) {
            let [first, then] = [&ordering.first, &ordering.then].map(|end| match end {
                End::Task { resource, task } if covered.contains(*resource) => {
                    Some((*resource, matches!(task, Task::Stop | Task::Stopped)))
                }
                _ => None,
            });
            match (first, then) {
                (Some((_, true)), None) | (None, Some((_, false))) => {}
                _ => ordered.extend(first.into_iter().chain(then).map(|(resource, _)| resource)),
            }
        }
        ordered
    }

    fn unit_of(&self, members: Vec<ResourceId>, ordered: &IdSet<ResourceId>) -> Unit {
        let home = members.iter().find_map(|&member| self.home(member));
        let at_home = members.iter().filter(|&&member| self.home(member) == home);
        let stickiness = at_home.map(|&member| self.configured(member).meta.stickiness.max(0));
        let mut needs = vec![0; self.counted_attributes()];
        members.iter().for_each(|&member| add(&mut needs, &self.capacity.needs_of(member)));
        let priorities = members.iter().flat_map(|&member| [member, self.top_of(member)]);
        let mut unit = Unit {
            scores: members.iter().map(|&member| self.resources[member].table.clone()).collect(),
            needs,
            priority: priorities.map(|one| self.resources[one].priority).max().unwrap_or(0),
            home,
            stickiness: stickiness.fold(Score::ZERO, |sum, one| sum + Score::from(one)),
            mobility: Mobility::Restarts,
            is_stuck: home.is_some_and(|home| members.iter().any(|&it| self.has_to_stay(it, home))),
            relations: Vec::new(),
            members,
        };
        unit.mobility = self.mobility(&unit, ordered);
        unit
    }

    fn mobility(&self, unit: &Unit, ordered: &IdSet<ResourceId>) -> Mobility {
        let migrates = |&member: &ResourceId| {
            let observed = self.observed(member);
            observed.migratable
                && !observed.start_pending
                && !self.resources[member].failed
                && self.home(member).is_some()
        };
        let is_ordered = |&member: &ResourceId| {
            ordered.contains(member) || ordered.contains(self.top_of(member))
        };
        let is_pinned = unit.home.and_then(|home| unit.score(home)) == Some(Score::INFINITY);
        let members = || unit.members.iter();
        if members().any(|&member| self.is_fixed(member)) {
            Mobility::Fixed
        } else if !members().any(migrates) {
            Mobility::Restarts
        } else if is_pinned
            || !self.world.config.options.quorate
            || !members().all(migrates)
            || members().any(is_ordered)
        {
            Mobility::Migrates
        } else {
            Mobility::Yields
        }
    }

    /// Without a placement strategy, utilization has no effect.
    fn counted_attributes(&self) -> usize {
        if self.strategy() == PlacementStrategy::Default { 0 } else { self.capacity.attributes() }
    }

    fn rooms_for(&self, units: Table<UnitId, Unit>) -> Problem {
        let (state, count) = (self.world.state, self.counted_attributes());
        let room = |node| {
            let has = |name| state.nodes[node].utilization.iter().find(|(own, _)| own == name);
            let total =
                (0..count as u32).map(|at| has(self.capacity.name(at)).map_or(0, |it| it.1));
            let free: Vec<i64> =
                self.capacity.left(node).iter().take(count).map(|&left| left.into()).collect();
            let is_host = self.nodes.available(node);
            let total = total.map(|amount| amount.clamp(0, i32::MAX.into())).collect();
            Room { is_host, total, spare: free.clone(), free }
        };
        let mut rooms: Table<NodeId, Room> = self.nodes.ids().map(room).collect();
        for (resource, scratch) in self.resources.enumerate() {
            let assigned = scratch.assigned.map(|assigned| assigned.node);
            let is_primitive = scratch.children.is_empty();
            let nodes = self.active_on(resource).iter();
            for &node in nodes.filter(|&&node| is_primitive && assigned != Some(node)) {
                subtract(&mut rooms[node].spare, &self.capacity.needs_of(resource));
            }
        }
        let mut hosts = state.nodes_by_name.clone();
        hosts.retain(|&node| rooms[node].is_host);
        let mut mean = vec![0; count];
        hosts.iter().for_each(|&host| add(&mut mean, &rooms[host].total));
        mean.iter_mut().for_each(|sum| *sum = (*sum / hosts.len().max(1) as i64).max(1));
        Problem { units, hosts, rooms, mean, classes: Vec::new() }
    }

    /// Gives both ends of each colocation between two units to these units.
    fn add_relations(&self, problem: &mut Problem, ties: &BTreeMap<ResourceId, Vec<Tie>>) {
        let mut unit_of = Table::filled(None, self.resources.len());
        for (id, unit) in problem.units.enumerate() {
            unit.members.iter().for_each(|&member| unit_of[member] = Some(id));
        }
        let (mut known, mut attributes) = (BTreeSet::new(), BTreeMap::new());
        for (&dependent, tie) in
            ties.iter().flat_map(|(of, all)| all.iter().map(move |it| (of, it)))
        {
            let (Some(follower), Some(leader)) = (unit_of[dependent], unit_of[tie.primary]) else {
                continue;
            };
            if follower == leader || !known.insert((follower, tie.index)) {
                continue;
            }
            let attribute = (!tie.is_by_node).then(|| {
                *attributes.entry(tie.link.attribute).or_insert_with(|| {
                    let class = |node| self.class(tie.link.attribute, Some(node), dependent);
                    problem.classes.push(self.nodes.ids().map(class).collect());
                    problem.classes.len() - 1
                })
            });
            let (bond, colocation) = (tie.bond(), tie.index);
            let end = |own, other, is_dependent| Relation {
                other,
                bond,
                attribute,
                is_dependent,
                own,
                colocation,
            };
            problem.units[follower].relations.push(end(dependent, leader, true));
            problem.units[leader].relations.push(end(tie.primary, follower, false));
        }
    }
}
