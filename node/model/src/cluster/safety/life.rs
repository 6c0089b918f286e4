//! The life cycle of a node: whether anything may still run there.
//!
//! The replicated state has one [`Life`] for each node, and only [`next`] makes a new one. It uses neither the CIB nor
//! a clock. Four rules keep a service from running twice:
//!
//! 1. Absence only adds suspicion. Silence leads to [`Phase::Lost`], and never to [`Phase::Down`]. A tenant that may be
//!    another machine is treated as one.
//! 2. A departure is a record, which names the services that stay.
//! 3. A watchdog proves nothing about the services that its node was allowed to leave behind.
//! 4. An ended tenure never returns, and its successor does not bring its services back.
//!
//! Each event names the tenure that it is about, so one comparison drops everything that is late.

use bincode::{Decode, Encode};

use crate::orders::tenure::{Relation, Services, Tenant, Tenure};

#[cfg(test)]
mod exhaustive;

/// The number of earlier machines that a node remembers.
const FORMER: usize = 8;

/// What the cluster knows about a node's latest tenure.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Life {
    /// The process with which the node has last joined.
    pub tenant: Tenant,
    pub phase: Phase,
    /// Number of times that the node has joined with nothing known about it.
    pub count: u64,
    /// The last plan before this tenure. Results of orders up to that plan are about an earlier one.
    pub joined_after: u64,
    /// The last plan before this process. Recurring operations up to that plan have ended.
    pub resumed_after: u64,
    pub spared: Spared,
    /// Whether the fenced machine has only lost its access. An unfencing of its name could give that back.
    pub is_cut_off: bool,
    /// The last tenants of the machines that were this node before, the latest first.
    pub former: Vec<Tenant>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Phase {
    /// The node takes part.
    Up,
    /// The node is silent. Anything may run there.
    Lost,
    /// The tenure is over, and these services may still run.
    Parked(Services),
    /// The node has left in order, and nothing runs there.
    Down,
    /// The node was switched off or cut off. Whatever still runs there counts as stopped.
    Fenced,
}

/// The services that a node may leave running when it disarms its watchdog without a quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Spared {
    /// The log index at which the node's controller found them unmanaged.
    pub as_of: u64,
    pub services: Services,
}

/// Something that has happened to a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// An executor asks to take part.
    Hello(Hello),
    /// This process has not answered for too long.
    Silence { process: u64 },
    /// A tenure has ended in order, and leaves these services behind.
    SignOff { tenant: Tenant, services: Services },
    /// The node's controller announces what its watchdog will not cover.
    Spare { tenant: Tenant, spared: Spared },
    /// A fencing has succeeded.
    Fenced { target: Target, proof: Proof },
    /// The controller at the node's address names its machine, on which this process has run without naming a tenure.
    Located { process: u64, machine: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Hello {
    pub tenant: Tenant,
    /// Whether the executor holds services from its present boot.
    pub has_services: bool,
    /// Whether the log shows no service that runs on the node, or is being started there.
    pub is_idle: bool,
    /// The number of the latest plan.
    pub plan: u64,
    /// Whether the cluster fences this node before it recovers the node's services.
    pub is_guarded: bool,
}

/// The tenure for which a fencing was meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    /// The one that this plan knew.
    OfPlan(u64),
    /// The one that has last joined with this process.
    Process(u64),
}

/// The reason to believe that a node is fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Proof {
    /// A device has fenced the node, and no unfencing revives its services.
    Device,
    /// A device has cut the node's access, until the cluster unfences that name.
    Access,
    /// The node's own watchdog has had the time to reset it.
    Watchdog,
    /// The device was deleted before it reported. It may have cut the access, or relied on the watchdog.
    Unknown,
    Operator,
}

/// Why an event changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The event is late, or was repeated.
    Late,
    /// The tenure has ended.
    Ended,
    /// The tenure is not later than one that has ended.
    Outdated,
    /// The machine runs services that count as stopped.
    HasServices,
    /// Services may still run on another machine of this name.
    NameIsTaken,
    /// The node takes part, so it cannot be confirmed to be down.
    IsUp,
}

impl Phase {
    /// Whether a service may be running on the node.
    pub fn may_run_services(&self) -> bool {
        !matches!(self, Self::Down | Self::Fenced)
    }

    /// Whether the tenure goes on, as far as the cluster knows.
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Up | Self::Lost)
    }

    /// The phase of a node whose tenure is over, and which leaves these services behind.
    fn leaving(services: &Services, otherwise: Self) -> Self {
        if services.is_empty() { otherwise } else { Self::Parked(services.clone()) }
    }
}

impl Life {
    /// A life in this phase, whose tenure has begun after this plan.
    pub(in crate::cluster) fn new(tenant: Tenant, phase: Phase, plan: u64) -> Self {
        let spared = Spared::default();
        Self {
            tenant,
            phase,
            count: 1,
            joined_after: plan,
            resumed_after: plan,
            spared,
            is_cut_off: false,
            former: Vec::new(),
        }
    }

    /// Whether a service could run twice if another machine became the node.
    pub(crate) fn keeps_name(&self) -> bool {
        self.phase.may_run_services() || self.is_cut_off
    }

    /// Whether this is an open tenure, and the tenant's.
    pub(crate) fn is_open_for(&self, tenant: &Tenant) -> bool {
        self.phase.is_open() && tenant.relation_to(&self.tenant) == Relation::SameTenure
    }

    /// Whether a node whose controller sees this life may disarm its watchdog, although the tenant has left services
    /// running. `announced` is the latest thing that this controller has said about those it may leave behind.
    pub(crate) fn knows_remains(
        &self,
        tenant: &Tenant,
        running: &Services,
        announced: Option<&Spared>,
    ) -> bool {
        let is_spared = announced == Some(&self.spared)
            && running.keys().all(|name| self.spared.services.contains_key(name));
        match tenant.relation_to(&self.tenant) {
            Relation::SameTenure => !self.phase.is_open() || is_spared,
            // The log lacks this tenure, which has started nothing.
            Relation::Later | Relation::Unknown => !self.phase.is_open(),
            Relation::Earlier | Relation::AnotherMachine => false,
        }
    }

    fn is(&self, target: Target) -> bool {
        match target {
            Target::OfPlan(plan) => plan > self.joined_after,
            Target::Process(process) => process == self.tenant.process,
        }
    }
}

/// The life of a node after an event. `life` is `None` for a node that has never joined.
pub fn next(life: Option<&Life>, event: &Event) -> Result<Life, Refusal> {
    let life = match (life, event) {
        (Some(life), _) => life,
        (None, Event::Hello(hello)) => return Ok(Life::new(hello.tenant, Phase::Up, hello.plan)),
        (None, _) => return Err(Refusal::Late),
    };
    let phase = match (event, &life.phase) {
        (Event::Hello(hello), _) => return admit(life, hello),
        (Event::Silence { process }, Phase::Up) if *process == life.tenant.process => Phase::Lost,
        (Event::SignOff { tenant, services }, _) if life.is_open_for(tenant) => {
            Phase::leaving(services, Phase::Down)
        }
        (Event::Spare { tenant, spared }, _)
            if life.is_open_for(tenant) && spared.as_of > life.spared.as_of =>
        {
            return Ok(Life { spared: spared.clone(), ..life.clone() });
        }
        (&Event::Located { process, machine }, _)
            if process == life.tenant.process && life.tenant.tenure.is_none() =>
        {
            // Executors count their tenures from 1.
            let tenure = Some(Tenure { machine, boot: 0, number: 0 });
            return Ok(Life { tenant: Tenant { tenure, ..life.tenant }, ..life.clone() });
        }
        (Event::Fenced { target, proof }, _) if life.is(*target) => return fence(life, *proof),
        _ => return Err(Refusal::Late),
    };
    Ok(Life { phase, ..life.clone() })
}

fn fence(life: &Life, proof: Proof) -> Result<Life, Refusal> {
    let (phase, is_cut_off) = match (proof, &life.phase) {
        (Proof::Operator, Phase::Up) => return Err(Refusal::IsUp),
        (Proof::Device | Proof::Operator, _) => (Phase::Fenced, false),
        (Proof::Access, _) => (Phase::Fenced, life.keeps_name()),
        (Proof::Watchdog | Proof::Unknown, Phase::Up | Phase::Lost) => {
            (Phase::leaving(&life.spared.services, Phase::Fenced), proof == Proof::Unknown)
        }
        // The node has disarmed its watchdog, or will.
        (Proof::Watchdog | Proof::Unknown, _) => return Ok(life.clone()),
    };
    Ok(Life { phase, is_cut_off, ..life.clone() })
}

fn admit(life: &Life, hello: &Hello) -> Result<Life, Refusal> {
    let Hello { tenant, has_services, is_idle, plan, is_guarded } = *hello;
    let is_new_process = tenant.process != life.tenant.process;
    let all = std::iter::once(&life.tenant).chain(&life.former);
    let former = all
        .filter(|it| tenant.relation_to(it) == Relation::AnotherMachine)
        .take(FORMER)
        .copied()
        .collect();
    let fresh =
        Life { count: life.count.wrapping_add(1), former, ..Life::new(tenant, Phase::Up, plan) };
    let is_busy = if life.phase.is_open() { !is_idle } else { life.keeps_name() };
    let was_recovered = life.phase == Phase::Fenced || life.is_cut_off;
    let has_ended =
        |former| matches!(tenant.relation_to(former), Relation::SameTenure | Relation::Earlier);
    match (tenant.relation_to(&life.tenant), &life.phase) {
        (Relation::SameTenure, Phase::Up) if tenant == life.tenant => Err(Refusal::Late),
        // Its services were recovered without a fencing, and nothing has watched them since.
        (Relation::SameTenure, Phase::Lost) if is_new_process && !is_guarded => Ok(fresh),
        (Relation::SameTenure, Phase::Up | Phase::Lost) => {
            let resumed_after = if is_new_process { plan } else { life.resumed_after };
            Ok(Life { tenant, phase: Phase::Up, resumed_after, ..life.clone() })
        }
        (Relation::SameTenure, _) => Err(Refusal::Ended),
        (Relation::Earlier, _) => Err(Refusal::Outdated),
        (Relation::Later | Relation::Unknown, _) if was_recovered && has_services => {
            Err(Refusal::HasServices)
        }
        // A copy has booted, so only the machine itself holds services. Nothing tells a copy from a rebooted original.
        (Relation::Unknown, _) if is_guarded && !has_services && is_busy => {
            Err(Refusal::NameIsTaken)
        }
        (Relation::Later | Relation::Unknown, _) => Ok(fresh),
        (Relation::AnotherMachine, Phase::Up) => Err(Refusal::NameIsTaken),
        (Relation::AnotherMachine, _) if !is_guarded => Ok(fresh),
        (Relation::AnotherMachine, _) if life.keeps_name() => Err(Refusal::NameIsTaken),
        (Relation::AnotherMachine, _) if life.former.iter().any(has_ended) => {
            Err(Refusal::Outdated)
        }
        (Relation::AnotherMachine, _) if has_services => Err(Refusal::HasServices),
        (Relation::AnotherMachine, _) => Ok(fresh),
    }
}
