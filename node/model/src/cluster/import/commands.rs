//! The commands of 0.1, in the order of their numbers, and today's commands for them.

use std::collections::BTreeMap;

use bincode::Decode;
use lockstep_base::codec::{self, CodecError};

use crate::cluster::command::{
    Cleanup, Command, ControllerId, Epoch, Lifetime, NodeNews, PowerAction, RequestId, RolloutStep,
    RotationStep, Running, TicketChange,
};
use crate::edit::rename::Names;
use crate::orders::tenure::{Services, Tenant};
use crate::orders::{OrderKey, Outcome, Report};

/// An entry of 0.1.
#[derive(Clone, Debug)]
pub(super) enum OldEntry {
    Command(Box<Command>),
    /// Names the user behind the change with this index.
    Sign {
        index: u64,
        user: String,
        node: String,
    },
    /// Gives it a message.
    Annotate {
        index: u64,
        message: String,
    },
}

impl From<Command> for OldEntry {
    fn from(command: Command) -> Self {
        Self::Command(Box::new(command))
    }
}

/// Declares the old commands. Each becomes today's command of the same name and fields, unless it names something else.
macro_rules! old_commands {
    ($($name:ident { $($field:ident: $type:ty),* } $(=> $today:block)?,)*) => {
        #[derive(Decode)]
        enum OldCommand {
            $($name { $($field: $type),* },)*
        }

        impl From<OldCommand> for OldEntry {
            fn from(old: OldCommand) -> Self {
                match old {
                    $(OldCommand::$name { $($field),* } => old_commands!(@today $name { $($field),* } $($today)?),)*
                }
            }
        }
    };
    (@today $name:ident { $($field:ident),* }) => { Command::$name { $($field),* }.into() };
    (@today $name:ident { $($field:ident),* } $today:block) => { $today };
}

old_commands! {
    Lead { controller: ControllerId, term: u64 },
    ReplaceConfig { expected: Option<Epoch>, cib: Vec<u8> },
    NodeUp { node: String, journal: u64, incarnation: u64, acknowledged: u64 } => {
        let tenant = Tenant { journal, process: incarnation, tenure: None };
        Command::Life { node, news: NodeNews::Hello { tenant, acknowledged, services: Services::new() } }.into()
    },
    NodeLost { node: String, incarnation: u64, clean: bool },
    Report { node: String, journal: u64, report: Report },
    GiveUp { key: OrderKey, reason: String },
    SetAttribute { node: String, name: String, value: Option<String>, lifetime: Lifetime },
    Plan { transition: u64, utc_offset: i32, _feature_set: String } => {
        Command::Plan { transition, utc_offset }.into()
    },
    Digest { transition: u64, controller: ControllerId, incarnation: u64, digest: [u8; 32] } => {
        Command::Digest { transition, controller, incarnation, build: 0, digest }.into()
    },
    Cleanup { what: Cleanup },
    Ticket { ticket: String, change: TicketChange },
    ConfirmFenced { node: String },
    Understands { controller: ControllerId, version: u16 },
    Connection { key: OrderKey, outcome: Outcome },
    SwitchedOff { node: String, incarnation: u64, action: String, by: String, detail: String },
    FencedItself { key: OrderKey },
    HoldAttribute { node: String, name: String, value: Option<String>, delay_ms: Option<u64> },
    ReleaseAttribute { name: String },
    Fail { node: String, resource: String },
    Sign { index: u64, user: String, node: String } => { OldEntry::Sign { index, user, node } },
    PatchConfig { expected: Epoch, patch: Vec<u8> },
    Disable { resource: String },
    Fence { node: String, action: Option<PowerAction> },
    RemoveNode { node: String },
    AdmitNode { node: String, key: [u8; 32] },
    Preset {},
    Rollout { version: u64, step: RolloutStep },
    ForgetFencings { node: Option<String> },
    Life { node: String, news: NodeNews },
    Found { level: u16 },
    Overtake { transition: u64, utc_offset: i32, term: u64, under_way: Vec<Running> },
    Rotation { step: RotationStep },
    Annotate { index: u64, message: String } => { OldEntry::Annotate { index, message } },
    Rename { expected: Option<Epoch>, names: Names, tried: BTreeMap<String, u64> },
}

/// Whether 0.1 has written this entry. It begins with the level that its command needs.
pub fn is_old_entry(entry: &[u8]) -> bool {
    matches!(entry, [1..=7, 0, ..])
}

/// An entry with its time.
pub(super) fn decode(entry: &[u8]) -> Result<(i64, OldEntry), CodecError> {
    let (at, _, command): (i64, Option<RequestId>, OldCommand) = codec::decode(&entry[2..])?;
    Ok((at, command.into()))
}
