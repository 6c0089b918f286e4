//! Actions of earlier plans that a new plan takes along, because they are running or still have to run.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use lockstep_engine::graph::{GraphAction, GraphActionKind, GraphPrimitive, NodeRef};

use crate::cluster::command::Running;

/// A synapse of the plan that first had an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Origin {
    pub(super) transition: u64,
    pub(super) synapse: u32,
}

/// An action of an earlier plan.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Carried {
    pub(super) action: StoredAction,
    pub(super) priority: i32,
    /// The carried actions that it waits for, by their positions.
    pub(super) inputs: Vec<u32>,
    pub(super) origin: Origin,
    /// Its order, if it has begun. Otherwise the new plan orders it.
    pub(in crate::cluster) running: Option<Running>,
    /// Whether its plan was abandoned.
    pub(super) is_abandoned: bool,
}

impl Carried {
    /// An action that the cluster itself puts before the plan with this number.
    pub(in crate::cluster) fn ahead_of(transition: u64, action: GraphAction) -> Self {
        Self {
            action: StoredAction(action),
            priority: 0,
            inputs: Vec::new(),
            // The engine's graph has no synapse for it.
            origin: Origin { transition, synapse: u32::MAX },
            running: None,
            is_abandoned: false,
        }
    }

    pub(in crate::cluster) fn action(&self) -> &GraphAction {
        &self.action.0
    }

    /// Whether these actions only wait for each other.
    pub(in crate::cluster) fn are_complete(all: &[Self]) -> bool {
        all.iter().flat_map(|one| &one.inputs).all(|input| (*input as usize) < all.len())
    }
}

/// An action that a snapshot contains. The input of its plan may no longer be saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredAction(pub(super) GraphAction);

const KINDS: [GraphActionKind; 3] =
    [GraphActionKind::Resource, GraphActionKind::Pseudo, GraphActionKind::Cluster];

type StoredPrimitive = (String, Option<String>, String, Option<String>, String);

impl Encode for StoredAction {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let action = &self.0;
        let kind = KINDS.iter().position(|kind| *kind == action.kind);
        let node = action.node.as_ref().map(|node| (&node.name, &node.uuid));
        let primitive = action.primitive.as_ref();
        let primitive =
            primitive.map(|it| (&it.id, &it.long_id, &it.class, &it.provider, &it.agent));
        (kind, node, primitive).encode(encoder)?;
        (action.id, action.mode_cib, &action.task, &action.key, &action.internal_key)
            .encode(encoder)?;
        (&action.router, action.shutdown_lock, &action.attributes, &action.params)
            .encode(encoder)?;
        (&action.downed, &action.maintenance).encode(encoder)
    }
}

impl<Context> Decode<Context> for StoredAction {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let kind = Option::<usize>::decode(decoder)?.and_then(|at| KINDS.get(at));
        let node = Option::<(String, String)>::decode(decoder)?;
        let primitive = Option::<StoredPrimitive>::decode(decoder)?;
        Ok(Self(GraphAction {
            kind: *kind.ok_or(DecodeError::Other("unknown kind of action"))?,
            node: node.map(|(name, uuid)| NodeRef { name, uuid }),
            primitive: primitive.map(|(id, long_id, class, provider, agent)| GraphPrimitive {
                id,
                long_id,
                class,
                provider,
                agent,
            }),
            id: Decode::decode(decoder)?,
            mode_cib: Decode::decode(decoder)?,
            task: Decode::decode(decoder)?,
            key: Decode::decode(decoder)?,
            internal_key: Decode::decode(decoder)?,
            router: Decode::decode(decoder)?,
            shutdown_lock: Decode::decode(decoder)?,
            attributes: Decode::decode(decoder)?,
            params: Decode::decode(decoder)?,
            downed: Decode::decode(decoder)?,
            maintenance: Decode::decode(decoder)?,
        }))
    }
}

bincode::impl_borrow_decode!(StoredAction);
