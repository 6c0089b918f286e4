//! Commands of the replicated state: the proposals of leaders, executors and operators.

use arbitrary::Arbitrary;
use lockstep_model::cluster::command::{
    Cleanup, CleanupOperation, Command, Epoch, EpochCause, Lifetime, NodeNews, Party, PowerAction,
    RolloutJob, RolloutStep, RotationStep, Running, TicketChange, VERSION,
};
use lockstep_model::cluster::plan::action::is_switching_off;
use lockstep_model::cluster::safety::life::Spared;
use lockstep_model::cluster::{Cluster, as_patch};
use lockstep_model::orders::tenure::{Progress, Services, SignOff, Tenant, Tenure};
use lockstep_model::orders::{AgentName, OrderKey, Outcome, Remains, Report, ResultCode, Status};

use crate::draft::{self, Draft, Edit};
use crate::few;

/// A command; names and numbers are mostly those that mean something in the present state.
#[derive(Clone, Debug, Arbitrary)]
pub enum AnyCommand {
    Lead {
        controller: u8,
        term: u8,
    },
    Configure {
        expected: Option<(u8, u8)>,
        cib: Box<Draft>,
    },
    ConfigureBytes(Vec<u8>),
    Up {
        node: Name,
        journal: u8,
        incarnation: u8,
        acknowledged: u8,
    },
    Lost {
        node: Name,
        incarnation: u8,
        clean: bool,
    },
    /// The result of an action of the plan in force.
    Result {
        action: u8,
        result: Answer,
    },
    /// Any report, of a real action or not.
    Report {
        node: Name,
        journal: u8,
        sequence: u8,
        transition: u8,
        action: u8,
        repeated: bool,
        result: Answer,
    },
    GiveUp {
        transition: u8,
        action: u8,
        reason: String,
    },
    Attribute {
        node: Name,
        name: Name,
        value: Option<String>,
        permanent: bool,
    },
    Plan {
        late: bool,
        offset_minutes: i8,
    },
    Digest {
        controller: u8,
        incarnation: u8,
        wrong: bool,
    },
    Cleanup {
        resource: Option<Name>,
        node: Option<Name>,
        task: Option<(u8, u32)>,
        everything: bool,
    },
    Ticket {
        ticket: Name,
        change: AnyTicketChange,
    },
    ConfirmFenced {
        node: Name,
    },
    Fail {
        node: Name,
        resource: Name,
    },
    Understands {
        controller: u8,
        version: u8,
    },
    /// The end of an action on a connection; mostly of an action that is ready.
    Connection {
        action: u8,
        result: Answer,
    },
    SwitchedOff {
        node: Name,
        incarnation: u8,
        detail: String,
    },
    FencedItself {
        action: u8,
    },
    Hold {
        node: Name,
        name: Name,
        value: Option<String>,
        delay_ms: Option<u16>,
    },
    Release {
        name: Name,
    },
    Rename {
        old: Name,
        new: Name,
    },
    /// The difference between the present configuration and an edited one.
    Patch(#[arbitrary(with = few::<Edit, 4>)] Vec<Edit>),
    PatchBytes(Vec<u8>),
    Disable {
        resource: Name,
    },
    Fence {
        node: Name,
        reboot: Option<bool>,
    },
    Remove {
        node: Name,
    },
    Admit {
        node: Name,
        key: u8,
    },
    Preset,
    Workers(Vec<Name>),
    Rollout {
        step: u8,
        node: Name,
        back: u8,
    },
    Rotation {
        step: u8,
        round: u8,
        node: Name,
    },
    ForgetFencings {
        node: Option<Name>,
    },
    /// News of a tenant whose journal, process, machine and tenure are among the first few.
    Life {
        node: Name,
        news: u8,
        tenant: [u8; 4],
        service: Option<Name>,
    },
    Found {
        level: u8,
    },
    /// A plan while some of the ready actions are under way.
    Overtake {
        running: Vec<u8>,
    },
    BeginEpoch {
        is_forced: bool,
    },
}

/// A new replicated command does not compile until it is listed here. Give [`AnyCommand`] a variant for it first.
const _: fn(&Command) = |command| match command {
    Command::Lead { .. }
    | Command::ReplaceConfig { .. }
    | Command::NodeLost { .. }
    | Command::Report { .. }
    | Command::GiveUp { .. }
    | Command::SetAttribute { .. }
    | Command::Plan { .. }
    | Command::Overtake { .. }
    | Command::BeginEpoch { .. }
    | Command::Digest { .. }
    | Command::Cleanup { .. }
    | Command::Ticket { .. }
    | Command::ConfirmFenced { .. }
    | Command::Understands { .. }
    | Command::Connection { .. }
    | Command::SwitchedOff { .. }
    | Command::FencedItself { .. }
    | Command::HoldAttribute { .. }
    | Command::ReleaseAttribute { .. }
    | Command::Fail { .. }
    | Command::Rename { .. }
    | Command::PatchConfig { .. }
    | Command::Disable { .. }
    | Command::Fence { .. }
    | Command::RemoveNode { .. }
    | Command::Preset
    | Command::Workers { .. }
    | Command::ForgetFencings { .. }
    | Command::Rollout { .. }
    | Command::Rotation { .. }
    | Command::Life { .. }
    | Command::Found { .. }
    | Command::AdmitNode { .. } => {}
};

/// The result of an operation.
#[derive(Clone, Debug, Arbitrary)]
pub struct Answer {
    code: u8,
    status: u8,
    reason: String,
    output: Vec<u8>,
    began_at: i64,
    exec_ms: u64,
    queue_ms: u64,
}

/// A name of the scenes' clusters, or any.
#[derive(Clone, Debug, Arbitrary)]
pub enum Name {
    Node(u8),
    Resource(u8),
    Any(String),
}

/// A change of a ticket.
#[derive(Clone, Debug, Arbitrary)]
pub enum AnyTicketChange {
    Grant,
    Revoke,
    Standby(bool),
    Attribute(Name, Option<String>),
    Remove,
}

impl Name {
    fn text(&self) -> String {
        match self {
            Name::Node(at) => format!("n{}", at % 4 + 1),
            Name::Resource(at) => {
                const FORMS: [&str; 4] = ["p0", "g1", "c0", "p0x0"];
                FORMS[usize::from(*at) % 4].to_owned()
            }
            Name::Any(text) => text.clone(),
        }
    }
}

impl Answer {
    /// The outcome as an executor reports it.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        const CODES: [i32; 10] = [0, 7, 8, 1, 5, 6, 9, 3, -1, 190];
        const STATUSES: [Status; 7] = [
            Status::Done,
            Status::Done,
            Status::Timeout,
            Status::Error,
            Status::NotSupported,
            Status::NotInstalled,
            Status::Cancelled,
        ];
        let code = ResultCode(CODES[usize::from(self.code) % CODES.len()]);
        let status = STATUSES[usize::from(self.status) % STATUSES.len()];
        Outcome {
            began_at: self.began_at,
            exec_ms: self.exec_ms,
            queue_ms: self.queue_ms,
            ..Outcome::new(code, status, self.reason.clone()).with_output(&self.output)
        }
    }
}

impl AnyCommand {
    /// The command, in this state.
    #[must_use]
    pub fn command(&self, state: &Cluster) -> Command {
        match self {
            AnyCommand::Lead { controller, term } => {
                // The highest terms leap, like those of a take-over by force.
                let term = u64::from(*term) << if *term >= 224 { 20 } else { 0 };
                Command::Lead { controller: (controller % 4).into(), term }
            }
            AnyCommand::Configure { expected, cib } => Command::ReplaceConfig {
                expected: expected
                    .map(|(admin, epoch)| Epoch { admin: admin.into(), epoch: epoch.into() }),
                cib: cib.document().to_xml().into_bytes(),
            },
            AnyCommand::ConfigureBytes(bytes) => {
                Command::ReplaceConfig { expected: None, cib: bytes.clone() }
            }
            AnyCommand::Up { node, journal, incarnation, acknowledged } => hello(
                &node.text(),
                (*journal).into(),
                (*incarnation).into(),
                (*acknowledged).into(),
            ),
            AnyCommand::Lost { node, incarnation, clean } => {
                let node = node.text();
                // Mostly the process that is there.
                let known = state.nodes().get(&node).map(|record| record.incarnation);
                let incarnation =
                    known.filter(|_| incarnation % 4 != 0).unwrap_or((*incarnation).into());
                Command::NodeLost { node, incarnation, clean: *clean }
            }
            AnyCommand::Result { action, result } => result_of(state, *action, result),
            AnyCommand::Report {
                node,
                journal,
                sequence,
                transition,
                action,
                repeated,
                result,
            } => {
                let key = OrderKey { transition: (*transition).into(), action: (*action).into() };
                let report = Report {
                    sequence: (*sequence).into(),
                    key,
                    repeated: *repeated,
                    resource: "p0".into(),
                    task: "monitor".into(),
                    interval_ms: 10_000,
                    outcome: result.outcome(),
                };
                Command::Report { node: node.text(), journal: (*journal).into(), report }
            }
            AnyCommand::GiveUp { transition, action, reason } => Command::GiveUp {
                key: OrderKey { transition: (*transition).into(), action: (*action).into() },
                reason: reason.clone(),
            },
            AnyCommand::Attribute { node, name, value, permanent } => Command::SetAttribute {
                node: node.text(),
                name: name.text(),
                value: value.clone(),
                lifetime: if *permanent { Lifetime::Permanent } else { Lifetime::Transient },
            },
            AnyCommand::Plan { late, offset_minutes } => Command::Plan {
                transition: state.planned() + u64::from(!late),
                utc_offset: i32::from(*offset_minutes) * 60,
            },
            AnyCommand::Digest { controller, incarnation, wrong } => {
                let mut digest = state.transition().map_or([0; 32], |transition| transition.digest);
                digest[0] ^= u8::from(*wrong);
                Command::Digest {
                    transition: state.planned(),
                    controller: (controller % 4).into(),
                    incarnation: (*incarnation).into(),
                    build: (incarnation % 2).into(),
                    digest,
                }
            }
            AnyCommand::Cleanup { resource, node, task, everything } => {
                const TASKS: [&str; 4] = ["start", "stop", "monitor", "promote"];
                let operation = task.map(|(task, interval_ms)| CleanupOperation {
                    task: TASKS[usize::from(task) % 4].into(),
                    interval_ms: interval_ms.into(),
                });
                let (resource, node) =
                    (resource.as_ref().map(Name::text), node.as_ref().map(Name::text));
                Command::Cleanup {
                    what: Cleanup { resource, node, operation, everything: *everything },
                }
            }
            AnyCommand::Ticket { ticket, change } => {
                let change = match change {
                    AnyTicketChange::Grant => TicketChange::Grant,
                    AnyTicketChange::Revoke => TicketChange::Revoke,
                    AnyTicketChange::Standby(is) => TicketChange::Standby(*is),
                    AnyTicketChange::Attribute(name, value) => {
                        TicketChange::Attribute { name: name.text(), value: value.clone() }
                    }
                    AnyTicketChange::Remove => TicketChange::Remove,
                };
                Command::Ticket { ticket: ticket.text(), change }
            }
            AnyCommand::ConfirmFenced { node } => Command::ConfirmFenced { node: node.text() },
            AnyCommand::Life { node, news, tenant, service } => Command::Life {
                node: node.text(),
                news: news_of(state, *news, *tenant, service.as_ref()),
            },
            AnyCommand::Overtake { running } => {
                let running =
                    running.iter().map(|which| Running { key: key_of(state, *which), since: 0 });
                Command::Overtake {
                    transition: state.planned() + 1,
                    utc_offset: 0,
                    under_way: running.collect(),
                }
            }
            AnyCommand::BeginEpoch { is_forced } => Command::BeginEpoch {
                cause: if *is_forced {
                    EpochCause::Force { index: state.index() }
                } else {
                    EpochCause::Restart
                },
            },
            AnyCommand::Found { level } => {
                Command::Found { level: u16::from(*level) % (VERSION + 1) }
            }
            AnyCommand::Fail { node, resource } => {
                Command::Fail { node: node.text(), resource: resource.text() }
            }
            AnyCommand::Understands { controller, version } => Command::Understands {
                controller: (controller % 4).into(),
                version: u16::from(*version) % (VERSION + 1),
            },
            AnyCommand::Connection { action, result } => {
                Command::Connection { key: key_of(state, *action), outcome: result.outcome() }
            }
            AnyCommand::SwitchedOff { node, incarnation, detail } => Command::SwitchedOff {
                node: node.text(),
                incarnation: (*incarnation).into(),
                action: "off".into(),
                by: "n1".into(),
                detail: detail.clone(),
            },
            AnyCommand::FencedItself { action } => {
                Command::FencedItself { key: key_of(state, *action) }
            }
            AnyCommand::Hold { node, name, value, delay_ms } => Command::HoldAttribute {
                node: node.text(),
                name: name.text(),
                value: value.clone(),
                delay_ms: delay_ms.map(u64::from),
            },
            AnyCommand::Release { name } => Command::ReleaseAttribute { name: name.text() },
            AnyCommand::Rename { old, new } => {
                let names = [(old.text(), new.text())].into();
                let tried = state.check_rename(&names).unwrap_or_default();
                Command::Rename { expected: None, names, tried }
            }
            AnyCommand::Patch(edits) => {
                let mut wanted = state.cib().clone();
                draft::apply(&mut wanted, edits);
                let whole =
                    || Command::ReplaceConfig { expected: None, cib: wanted.to_xml().into_bytes() };
                as_patch(state.cib().clone(), &wanted).unwrap_or_else(whole)
            }
            AnyCommand::PatchBytes(patch) => {
                Command::PatchConfig { expected: state.epoch(), patch: patch.clone() }
            }
            AnyCommand::Disable { resource } => Command::Disable { resource: resource.text() },
            AnyCommand::Fence { node, reboot } => Command::Fence {
                node: node.text(),
                action: reboot
                    .map(|reboot| if reboot { PowerAction::Reboot } else { PowerAction::Off }),
            },
            AnyCommand::Rollout { step, node, back } => {
                let steps = [
                    RolloutStep::Begin { job: RolloutJob::default(), nodes: vec![node.text()] },
                    RolloutStep::Empty { node: node.text() },
                    RolloutStep::Prepare,
                    RolloutStep::Restart { life: node.text() },
                    RolloutStep::Rejoin,
                    RolloutStep::Finish,
                    RolloutStep::Stop { why: node.text() },
                    RolloutStep::Cancel,
                ];
                let version = state.index().saturating_sub(u64::from(*back));
                Command::Rollout { version, step: crate::pick(&steps, *step).clone() }
            }
            AnyCommand::Rotation { step, round, node } => {
                let round = u64::from(*round % 8);
                let steps = [
                    RotationStep::Begin,
                    RotationStep::Propose { round, authority: String::new() },
                    RotationStep::Confirm { round, party: Party::Executor(node.text()) },
                    RotationStep::Advance { round },
                ];
                Command::Rotation { step: crate::pick(&steps, *step).clone() }
            }
            AnyCommand::ForgetFencings { node } => {
                Command::ForgetFencings { node: node.as_ref().map(Name::text) }
            }
            AnyCommand::Preset => Command::Preset,
            AnyCommand::Workers(nodes) => {
                Command::Workers { nodes: nodes.iter().map(Name::text).collect() }
            }
            AnyCommand::Remove { node } => Command::RemoveNode { node: node.text() },
            AnyCommand::Admit { node, key } => {
                Command::AdmitNode { node: node.text(), key: [*key; 32] }
            }
        }
    }
}

fn news_of(state: &Cluster, kind: u8, tenant: [u8; 4], service: Option<&Name>) -> NodeNews {
    let [journal, process, machine, number] = tenant.map(|part| u64::from(part % 4));
    let tenure = (number > 0).then_some(Tenure { machine, boot: 0, number });
    let tenant = Tenant { journal, process, tenure };
    let agent =
        AgentName { class: "ocf".into(), provider: Some("lockstep".into()), kind: "Dummy".into() };
    let remains = Remains { task: "start".into(), agent, parameters: Vec::new() };
    let services = Services::from_iter(service.map(|name| (name.text(), remains)));
    match kind % 8 {
        0 => NodeNews::Hello { tenant, acknowledged: 0, services },
        1 => NodeNews::SignOff(SignOff { running: services, ..SignOff::without_services(tenant) }),
        2 => NodeNews::SignOff(SignOff {
            stopped: services.into_keys().collect(),
            ..SignOff::without_services(tenant)
        }),
        3 => NodeNews::Spare { tenant, spared: Spared { as_of: state.index(), services } },
        4 => NodeNews::Located { process, machine: tenure.map_or(0, |it| it.machine) },
        5 | 6 => {
            let progress =
                Progress { plan: u64::from(kind / 8), reported: number, acknowledged: number };
            NodeNews::Doubt { tenant, progress, services }
        }
        _ if kind >= 192 => NodeNews::Unseen { process },
        _ => NodeNews::ConfirmedDown { process },
    }
}

/// The key of one of the plan's actions that are ready; any key if none is.
fn key_of(state: &Cluster, which: u8) -> OrderKey {
    let ready = state.transition().and_then(|transition| {
        let ready: Vec<u32> = transition.ready().collect();
        Some(transition.order_of(ready[usize::from(which).checked_rem(ready.len())?]))
    });
    ready.unwrap_or(OrderKey { transition: state.planned(), action: which.into() })
}

/// A node joins without a tenure, as it does in an imported log.
pub fn hello(node: &str, journal: u64, process: u64, acknowledged: u64) -> Command {
    let tenant = Tenant { journal, process, tenure: None };
    let news = NodeNews::Hello { tenant, acknowledged, services: Services::new() };
    Command::Life { node: node.to_owned(), news }
}

/// The report about one of the plan's actions that are ready, from the executor that it is for.
fn result_of(state: &Cluster, which: u8, result: &Answer) -> Command {
    let give_up = |key, reason: &str| Command::GiveUp { key, reason: reason.to_owned() };
    let nothing = OrderKey { transition: 0, action: 0 };
    let Some(transition) = state.transition() else {
        return give_up(nothing, "there is no plan");
    };
    let ready: Vec<u32> = transition.ready().collect();
    let Some(at) = usize::from(which).checked_rem(ready.len()) else {
        return give_up(nothing, "nothing is ready");
    };
    let action = transition.action(ready[at]);
    let key = transition.order_of(ready[at]);
    let node = action.node.as_ref().map(|node| node.name.clone()).unwrap_or_default();
    let Some(record) = state.nodes().get(&node) else {
        return give_up(key, "its node is not there");
    };
    let resource = action.primitive.as_ref().map(|primitive| primitive.id.clone());
    let (resource, task) = match action.task.as_str() {
        "stonith" if is_switching_off(action) => (format!("switching off {node}"), "fence"),
        "stonith" => (String::new(), "fence"),
        task => (resource.unwrap_or_default(), task),
    };
    let report = Report {
        sequence: record.applied + 1,
        key,
        repeated: false,
        resource,
        task: task.to_owned(),
        interval_ms: 0,
        outcome: result.outcome(),
    };
    Command::Report { journal: record.journal, node, report }
}
