//! The commands of 0.1, in the order of their numbers, and today's commands for them.

use std::collections::BTreeMap;

use bincode::Decode;
use lockstep_base::codec::{self, CodecError};

use crate::cluster::command::{
    Cleanup, Command, ControllerId, Epoch, Lifetime, NodeNews, PowerAction, RequestId, RolloutStep,
    RotationStep, Running, TicketChange,
};
use crate::cluster::safety::life::Spared;
use crate::edit::rename::Names;
use crate::orders::tenure::{Progress, Services, SignOff, Tenant};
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
    Life { node: String, news: OldNews } => { Command::Life { node, news: news.into() }.into() },
    Found { level: u16 },
    Overtake { transition: u64, utc_offset: i32, _term: u64, under_way: Vec<Running> } => {
        Command::Overtake { transition, utc_offset, under_way }.into()
    },
    Rotation { step: RotationStep },
    Annotate { index: u64, message: String } => { OldEntry::Annotate { index, message } },
    Rename { expected: Option<Epoch>, names: Names, tried: BTreeMap<String, u64> },
}

/// The news of `Life`.
#[derive(Debug, Decode)]
enum OldNews {
    Hello { tenant: Tenant, acknowledged: u64, services: Services },
    SignOff(SignOff),
    Spare { tenant: Tenant, spared: Spared },
    ConfirmedDown { process: u64 },
    Located { process: u64, machine: u64 },
    Misnumbered { process: u64, _report: Box<Report> },
    Ahead { tenant: Tenant, progress: Progress, services: Services },
    Differs { process: u64, services: Services },
    Unseen { process: u64 },
}

impl From<OldNews> for NodeNews {
    fn from(old: OldNews) -> Self {
        let doubt = |process, services| {
            let tenant = Tenant { journal: 0, process, tenure: None };
            Self::Doubt { tenant, progress: Progress::default(), services }
        };
        match old {
            OldNews::Hello { tenant, acknowledged, services } => {
                Self::Hello { tenant, acknowledged, services }
            }
            OldNews::SignOff(said) => Self::SignOff(said),
            OldNews::Spare { tenant, spared } => Self::Spare { tenant, spared },
            OldNews::ConfirmedDown { process } => Self::ConfirmedDown { process },
            OldNews::Located { process, machine } => Self::Located { process, machine },
            OldNews::Misnumbered { process, .. } => doubt(process, Services::new()),
            OldNews::Ahead { tenant, progress, services } => {
                Self::Doubt { tenant, progress, services }
            }
            OldNews::Differs { process, services } => doubt(process, services),
            OldNews::Unseen { process } => Self::Unseen { process },
        }
    }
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

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use super::*;
    use crate::cluster::command::Party;
    use crate::cluster::safety::life::Phase;
    use crate::orders::Status;

    /// The variants of an enum in the order of their numbers, each with the size of its fields if all of them are zero.
    fn variants<T: Decode<()> + Debug>() -> String {
        let variant = |number: u8| {
            let bytes = [&[number][..], &[0; 64]].concat();
            let (value, size): (T, _) =
                bincode::decode_from_slice(&bytes, bincode::config::standard()).ok()?;
            let text = format!("{value:?}");
            Some(format!("{}:{}", text.split([' ', '(']).next()?, size - 1))
        };
        Vec::from_iter((0..).map_while(variant)).join(" ")
    }

    /// No stored log has each variant. If this fails, give the import a copy of the type as it was.
    #[test]
    fn enums_in_old_data_keep_their_numbers_and_fields() {
        for (today, released) in [
            (
                variants::<OldNews>(),
                "Hello:5 SignOff:5 Spare:5 ConfirmedDown:1 Located:2 Misnumbered:16 Ahead:7 Differs:2 Unseen:1",
            ),
            (
                variants::<RolloutStep>(),
                "Begin:3 Empty:1 Prepare:0 Restart:1 Rejoin:0 Finish:0 Stop:1 Cancel:0",
            ),
            (
                variants::<Status>(),
                "Done:0 Cancelled:0 Timeout:0 NotSupported:0 Error:0 NotInstalled:0 NoFenceDevice:0",
            ),
            (variants::<RotationStep>(), "Begin:0 Propose:2 Confirm:3 Advance:1"),
            (variants::<Party>(), "Controller:1 Executor:1"),
            (variants::<TicketChange>(), "Grant:0 Revoke:0 Standby:1 Attribute:2 Remove:0"),
            (variants::<Lifetime>(), "Transient:0 Permanent:0"),
            (variants::<PowerAction>(), "Off:0 Reboot:0"),
            (variants::<Phase>(), "Up:0 Lost:0 Parked:1 Down:0 Fenced:0"),
        ] {
            assert!(today.starts_with(released), "{today} was {released}");
        }
    }

    #[test]
    fn decodes_that_a_node_was_unseen() {
        let (_, entry) = decode(&[7, 0, 0, 0, 28, 2, b'n', b'1', 8, 5]).unwrap();
        let unseen = Command::Life { node: "n1".to_owned(), news: NodeNews::Unseen { process: 5 } };
        assert!(matches!(entry, OldEntry::Command(command) if *command == unseen));
    }
}
