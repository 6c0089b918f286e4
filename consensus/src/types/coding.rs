//! The bytes of [`Members`].

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};

use super::Members;
use crate::codec::{Decode, Encode};

/// Two fields that exclude each other. Stored snapshots have one byte for them.
#[derive(Clone, Copy, Encode, Decode)]
enum Phase {
    Plain,
    AutoLeave,
    Apart { since: u64 },
}

impl Encode for Members {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let phase = match self.apart_since {
            Some(since) => Phase::Apart { since },
            None if self.auto_leave => Phase::AutoLeave,
            None => Phase::Plain,
        };
        let Self { voters, learners, outgoing, learners_next, addresses, names, next_id, .. } =
            self;
        (voters, learners, outgoing, learners_next, phase, addresses, names, next_id)
            .encode(encoder)
    }
}

impl<C> Decode<C> for Members {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (voters, learners, outgoing, learners_next, phase, addresses, names, next_id) =
            Decode::decode(decoder)?;
        let (auto_leave, apart_since) = match phase {
            Phase::Plain => (false, None),
            Phase::AutoLeave => (true, None),
            Phase::Apart { since } => (false, Some(since)),
        };
        Ok(Self {
            voters,
            learners,
            outgoing,
            learners_next,
            auto_leave,
            addresses,
            names,
            next_id,
            apart_since,
        })
    }
}
bincode::impl_borrow_decode!(Members);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};
    use crate::types::{Basis, TakeOver};

    #[test]
    fn stored_members_and_take_overs_keep_their_bytes() {
        let one = Members { voters: [1].into(), next_id: 2, ..Members::default() };
        for (members, phase) in [
            (one.clone(), &[0][..]),
            (Members { auto_leave: true, ..one.clone() }, &[1]),
            (Members { apart_since: Some(9), ..one }, &[2, 9]),
        ] {
            let bytes = [&[1, 1, 1, 0, 0, 0], phase, &[0, 0, 2]].concat();
            assert_eq!(encode(&members), bytes);
            assert_eq!(decode(&bytes), Ok(members));
        }
        for (byte, basis) in [(0, Basis::Fencing), (1, Basis::Force), (2, Basis::Trust)] {
            assert_eq!(decode(&[1, 1, 1, byte]), Ok(TakeOver { voters: [1].into(), basis }));
        }
    }
}
