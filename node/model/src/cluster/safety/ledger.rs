//! The ledger of claims: which service may run on which node, and in which role.
//!
//! It knows neither the CIB nor the engine, so a mistake in either can block a service, but cannot double it.
//!
//! 1. An order that starts, promotes or migrates a service needs a claim. [`Ledger::claim`] refuses one beyond the limit.
//! 2. Evidence raises a claim.
//! 3. Only proof lowers a claim, and only once no earlier order can undo that proof.
//! 4. Nothing else changes it: no cleanup, configuration, expiry or failure. The few [waivers](Ledger::waive) are asked
//!    for by an operator or the configuration.
//!
//! An executor runs the orders for one service in turn, and refuses those of a plan once it has seen a later one. So a
//! result ends all orders of earlier plans for its service on its node.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use crate::orders::OrderKey;

#[cfg(test)]
mod exhaustive;

/// The most that a service may be doing on a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub(crate) enum Role {
    #[default]
    Absent,
    Active,
    Promoted,
}

impl Role {
    /// For an instance whose role is unknown.
    pub(crate) const ANY: Self = Self::Promoted;
}

/// The claims of all services, by service and node. The instances of a unique clone are services of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Ledger(pub(in crate::cluster) BTreeMap<String, BTreeMap<String, Claim>>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Claim {
    /// What evidence and ended orders have left.
    role: Role,
    orders: Vec<OpenOrder>,
    /// The plan during which a migration to this node has ended unseen. Only later plans can prove anything.
    arrived_during: Option<u64>,
    /// Whether it rests only on a failed probe. Nothing was ever ordered or seen.
    is_suspicion: bool,
}

/// An order that may yet raise a claim.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
struct OpenOrder {
    key: OrderKey,
    /// For a migration, the node that carries the order out.
    sender: Option<String>,
    role: Role,
    /// Whether the order may have run although no leader finds it under way.
    is_in_doubt: bool,
}

/// The claim that an order needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) order: OrderKey,
    pub(crate) service: &'a str,
    /// The node on which the service is to run.
    pub(crate) node: &'a str,
    pub(crate) purpose: Purpose<'a>,
    /// The number of instances that may be active, or promoted.
    pub(crate) limit: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose<'a> {
    Start,
    Promote,
    /// The first half of a migration from this node.
    Send(&'a str),
    /// Its second half.
    Receive(&'a str),
}

/// A claim that stands in the way of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rival<'l> {
    pub(crate) service: &'l str,
    pub(crate) node: &'l str,
    pub(crate) claim: &'l Claim,
}

impl Claim {
    fn highest_role(&self) -> Role {
        self.orders.iter().map(|order| order.role).fold(self.role, Role::max)
    }

    /// The nodes that may still send the service here.
    pub(crate) fn senders(&self) -> impl Iterator<Item = &str> {
        self.orders.iter().filter_map(|order| order.sender.as_deref())
    }

    /// Whether the service may reach the node without its executor, also after a fencing or a boot.
    pub(crate) fn is_arrival(&self) -> bool {
        self.arrived_during.is_some() || self.senders().next().is_some()
    }

    fn has_own_orders(&self) -> bool {
        self.orders.iter().any(|order| order.sender.is_none())
    }

    /// Counts some orders as carried out.
    fn end_orders(&mut self, plan: u64, has_ended: impl Fn(&OpenOrder) -> bool) {
        for order in self.orders.extract_if(.., |order| has_ended(order)) {
            self.role = self.role.max(order.role);
            self.arrived_during = order.sender.map(|_| plan).or(self.arrived_during);
        }
    }

    /// Takes in a proof that this plan has ordered.
    fn lower(&mut self, role: Role, plan: u64) {
        if self.arrived_during.is_none_or(|arrived| arrived < plan) {
            (self.role, self.arrived_during) = (self.role.min(role), None);
            self.is_suspicion = false;
        }
    }
}

impl OpenOrder {
    fn executor<'a>(&'a self, claimed_node: &'a str) -> &'a str {
        self.sender.as_deref().unwrap_or(claimed_node)
    }
}

/// The names of the services that a change has left without any claim.
pub(crate) type Ended = Vec<String>;

impl Ledger {
    pub(crate) fn get(&self, service: &str, node: &str) -> Option<&Claim> {
        self.0.get(service)?.get(node)
    }

    /// Whether the order of a request has its claim.
    pub(crate) fn covers(&self, request: &Request<'_>) -> bool {
        let claim = self.get(request.service, request.node);
        claim.is_some_and(|claim| claim.orders.iter().any(|order| order.key == request.order))
    }

    /// Whether it has, and the orders for other instances leave room for it.
    pub(crate) fn allows(&self, request: &Request<'_>) -> bool {
        let mut rivals = self.other_instances(request);
        rivals.retain(|it| !it.claim.orders.is_empty());
        self.covers(request) && rivals.len() < request.limit
    }

    /// Whether an order for a service, or for another instance of its clone, has a claim and no result.
    pub(crate) fn has_open_orders(&self, service: &str) -> bool {
        self.instances(service).any(|it| !it.claim.orders.is_empty())
    }

    /// Whether a node may still send a service somewhere.
    pub(crate) fn is_sending(&self, node: &str) -> bool {
        self.0.values().flat_map(BTreeMap::values).flat_map(Claim::senders).any(|it| it == node)
    }

    /// The services that may [reach](Claim::is_arrival) a node without its executor.
    pub(crate) fn arrivals_on<'l>(&'l self, node: &'l str) -> impl Iterator<Item = &'l str> {
        let arriving =
            self.0.iter().filter(move |(_, all)| all.get(node).is_some_and(Claim::is_arrival));
        arriving.map(|(service, _)| service.as_str())
    }

    /// The claims for which a request is refused. There are none if it can be granted.
    pub(crate) fn rivals(&self, request: &Request<'_>) -> Vec<Rival<'_>> {
        let Request { service, node, purpose, limit, .. } = *request;
        let own = self.claims_of(service).find(|it| it.node == node);
        // With other parameters, the agent would not find the first instance.
        let is_taken =
            |own: &Rival<'_>| own.claim.role > Role::Absent || own.claim.has_own_orders();
        if matches!(purpose, Purpose::Start | Purpose::Send(_))
            && own.is_some_and(|it| is_taken(&it))
        {
            return Vec::from_iter(own);
        }
        Some(self.other_instances(request)).filter(|all| all.len() >= limit).unwrap_or_default()
    }

    /// The claims that count towards the limit of a request.
    fn other_instances(&self, request: &Request<'_>) -> Vec<Rival<'_>> {
        let Request { service, node, purpose, .. } = *request;
        let is_other = |it: &Rival<'_>| (it.service, it.node) != (service, node);
        let others = self.claims_of(service).filter(is_other);
        match purpose {
            Purpose::Start => others.collect(),
            // The source is only stopped after both halves.
            Purpose::Send(source) | Purpose::Receive(source) => {
                others.filter(|it| it.node != source).collect()
            }
            Purpose::Promote => {
                let all = self.instances(service).filter(is_other);
                all.filter(|it| it.claim.highest_role() == Role::Promoted).collect()
            }
        }
    }

    /// Grants a request, unless it has [rivals](Self::rivals). Returns whether its order is covered now.
    pub(crate) fn claim(&mut self, request: &Request<'_>) -> bool {
        if self.covers(request) {
            return true;
        }
        let is_free = self.rivals(request).is_empty();
        if is_free {
            self.add_order(request, false);
        }
        is_free
    }

    /// Records an order that may have been sent without a claim.
    pub(crate) fn assume_sent(&mut self, request: &Request<'_>) {
        self.add_order(request, true);
    }

    fn add_order(&mut self, request: &Request<'_>, is_in_doubt: bool) {
        let (sender, role) = match request.purpose {
            Purpose::Start | Purpose::Receive(_) => (None, Role::Active),
            Purpose::Promote => (None, Role::Promoted),
            Purpose::Send(source) => (Some(source.to_owned()), Role::ANY),
        };
        let order = OpenOrder { key: request.order, sender, role, is_in_doubt };
        let claim = self.entry(request.service, request.node);
        claim.orders.push(order);
        claim.is_suspicion = false;
    }

    /// Takes in evidence that a service may have a role on a node. Returns whether no claim had allowed for that.
    pub(crate) fn raise(&mut self, service: &str, node: &str, role: Role) -> bool {
        let claim = self.entry(service, node);
        let is_news = claim.highest_role() < role;
        (claim.role, claim.is_suspicion) = (claim.role.max(role), false);
        is_news
    }

    /// Takes in that the first probe of a service has failed on a node. An earlier claim stays as it is.
    pub(crate) fn suspect(&mut self, service: &str, node: &str) {
        let suspicion = Claim { role: Role::ANY, is_suspicion: true, ..Claim::default() };
        self.0.entry(service.to_owned()).or_default().entry(node.to_owned()).or_insert(suspicion);
    }

    /// Whether only a failed probe says that a service may run on a node.
    pub(crate) fn is_only_suspected(&self, service: &str, node: &str) -> bool {
        self.get(service, node).is_some_and(|claim| claim.is_suspicion)
    }

    /// The same for an agent that has seen the service there. So no ended migration can bring it later.
    pub(crate) fn find(&mut self, service: &str, node: &str, role: Role) -> bool {
        self.entry(service, node).arrived_during = None;
        self.raise(service, node, role)
    }

    /// Takes in that the agent for an order has ended on a node, during this plan, whatever its result.
    pub(crate) fn end_order(&mut self, service: &str, node: &str, key: OrderKey, plan: u64) {
        self.change(service, |claimed, claim| {
            claim.end_orders(plan, |order| {
                order.executor(claimed) == node
                    && (order.key == key || order.key.transition < key.transition)
            });
        });
    }

    /// Takes in that an order has left a service with this role at most.
    pub(crate) fn prove(&mut self, service: &str, node: &str, key: OrderKey, role: Role) -> Ended {
        self.change(service, |claimed, claim| {
            if claimed == node {
                claim.lower(role, key.transition);
            }
        })
    }

    /// Takes back an order whose agent was never called.
    pub(crate) fn withdraw(&mut self, service: &str, key: OrderKey) {
        self.change(service, |_, claim| claim.orders.retain(|order| order.key != key));
    }

    /// Takes in a plan. `was_not_sent` says, by an order's executor and key, whether the leader knows that it has no
    /// such order.
    pub(crate) fn withdraw_unsent(&mut self, was_not_sent: impl Fn(&str, OrderKey) -> bool) {
        self.change_all(|_, claimed, claim| {
            claim.orders.retain(|it| it.is_in_doubt || !was_not_sent(it.executor(claimed), it.key));
            claim.orders.iter_mut().for_each(|order| order.is_in_doubt = true);
        });
    }

    /// Takes in that the results of a node's orders may be lost.
    pub(crate) fn doubt_node(&mut self, node: &str) {
        self.change_all(|_, claimed, claim| {
            for order in &mut claim.orders {
                order.is_in_doubt |= order.executor(claimed) == node;
            }
        });
    }

    /// Takes in that an order has no certain result. Its agent may still be at work.
    pub(crate) fn doubt_order(&mut self, service: &str, key: OrderKey) {
        self.change(service, |_, claim| {
            claim.orders.iter_mut().for_each(|order| order.is_in_doubt |= order.key == key);
        });
    }

    /// Takes in that a node sends no more services, from this plan on.
    pub(crate) fn end_sending(&mut self, node: &str, plan: u64) {
        self.change_all(|_, _, claim| {
            claim.end_orders(plan, |order| order.sender.as_deref() == Some(node));
        });
    }

    /// Takes in that only the services that `stay` have outlasted a fencing, a boot or a sign-off. That has happened
    /// after this plan was made.
    pub(crate) fn clear_node(
        &mut self,
        node: &str,
        plan: u64,
        stays: impl Fn(&str) -> bool,
    ) -> Ended {
        self.change_all(|service, claimed, claim| {
            if claimed == node && !stays(service) {
                claim.orders.retain(|order| order.sender.is_some());
                claim.lower(Role::Absent, plan);
            }
        })
    }

    /// The exception that a configuration or an operator can ask for: during this plan, a node counts as rid of a service without proof.
    pub(crate) fn waive(&mut self, service: &str, node: &str, plan: u64) -> Ended {
        self.change(service, |claimed, claim| {
            if claimed == node {
                *claim = Claim::default();
            } else {
                claim.end_orders(plan, |order| order.sender.as_deref() == Some(node));
            }
        })
    }

    /// The nodes on which a service has claims.
    pub(crate) fn nodes_of(&self, service: &str) -> impl Iterator<Item = &str> {
        self.instances(service).map(|it| it.node)
    }

    /// The services that have claims on a node.
    pub(crate) fn services_on(&self, node: &str) -> impl Iterator<Item = &str> {
        let claimed = self.0.iter().filter(move |(_, claims)| claims.contains_key(node));
        claimed.map(|(service, _)| service.as_str())
    }

    /// All services with a claim, each with the nodes of its claims.
    pub(crate) fn places(&self) -> impl Iterator<Item = (&str, impl Iterator<Item = &str>)> {
        self.0.iter().map(|(service, claims)| (service.as_str(), claims.keys().map(String::as_str)))
    }

    /// Moves the claims of a service to a name that has none.
    pub(crate) fn rename(&mut self, old: &str, new: &str) {
        if let Some(claims) = self.0.remove(old) {
            self.0.insert(new.to_owned(), claims);
        }
    }

    fn claims_of(&self, service: &str) -> impl Iterator<Item = Rival<'_>> {
        self.0.get_key_value(service).into_iter().flat_map(rivals_in)
    }

    /// The claims of a service, and of the other instances of its unique clone.
    fn instances(&self, service: &str) -> impl Iterator<Item = Rival<'_>> {
        let name = service.split_once(':').map_or(service, |(name, _)| name);
        let numbered = self.0.range(format!("{name}:")..format!("{name};"));
        self.claims_of(name).chain(numbered.flat_map(rivals_in))
    }

    fn entry(&mut self, service: &str, node: &str) -> &mut Claim {
        self.0.entry(service.to_owned()).or_default().entry(node.to_owned()).or_default()
    }

    fn change(&mut self, service: &str, change: impl Fn(&str, &mut Claim)) -> Ended {
        if self.0.get_mut(service).is_none_or(|claims| any_remain(claims, change)) {
            return Ended::new();
        }
        self.0.remove(service);
        vec![service.to_owned()]
    }

    fn change_all(&mut self, change: impl Fn(&str, &str, &mut Claim)) -> Ended {
        let mut ended = Ended::new();
        self.0.retain(|service, claims| {
            let remains = any_remain(claims, |node, claim| change(service, node, claim));
            ended.extend((!remains).then(|| service.clone()));
            remains
        });
        ended
    }
}

fn rivals_in<'l>(
    (service, claims): (&'l String, &'l BTreeMap<String, Claim>),
) -> impl Iterator<Item = Rival<'l>> {
    claims.iter().map(move |(node, claim)| Rival { service, node, claim })
}

/// Changes the claims of one service, and drops those that are empty afterwards.
fn any_remain(claims: &mut BTreeMap<String, Claim>, change: impl Fn(&str, &mut Claim)) -> bool {
    claims.retain(|node, claim| {
        change(node, claim);
        claim.highest_role() > Role::Absent
    });
    !claims.is_empty()
}
