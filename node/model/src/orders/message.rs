//! Messages between controllers and executors.

use bincode::{Decode, Encode};

use super::tenure::{Dismissal, Progress, Services, SignOff};
use super::{Order, OrderKey, Report};

/// The id of a connection, assigned by the shell that manages it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectionId(pub u64);

/// Messages from a controller to an executor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ToExecutor {
    /// This controller is the leader of `term`.
    Lead {
        /// The Raft term.
        term: u64,
    },
    /// Carry this out, unless it is already done or under way.
    Order {
        /// The sender's term as leader.
        term: u64,
        order: Order,
    },
    /// All reports up to this one are committed.
    Acknowledge {
        /// The last committed report.
        upto: u64,
    },
    /// From a controller without a quorum, to its own node or to a worker: monitor, demote or stop this resource,
    /// leave, or fence a node to take over from it. Ignored while another leader is followed.
    /// Repeated until it is answered.
    Alone { order: Order },
    /// The executor's tenure may not take part.
    Dismiss { term: u64, why: Dismissal },
    /// All services that other nodes may migrate here.
    Expect { term: u64, services: Services },
}

/// Messages from an executor to a controller.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FromExecutor {
    /// Answer to [`ToExecutor::Lead`]: everything that the leader may not know. From now on, only
    /// orders on its connection are accepted, so that it knows about everything that can still
    /// happen here.
    Standing {
        /// The highest known term. If it is higher than the leader's, that leader is deposed.
        term: u64,
        /// Orders that are queued or running.
        under_way: Vec<OrderKey>,
        /// Unacknowledged reports, in sequence.
        reports: Vec<Report>,
    },
    /// The result of an order.
    Report(Report),
    /// An order that will not be carried out.
    Refused { key: OrderKey, refusal: OrderRefusal },
    /// Never sent. It keeps the numbers of the later variants, because executors of 0.1.6 stay connected during an upgrade.
    Unused,
    /// The services that may run here, according to the journal. It precedes [`Self::Standing`].
    Holds { services: Services, progress: Progress },
    /// The executor has stored what [`ToExecutor::Expect`] said.
    Expecting(Services),
    /// This executor leaves the cluster in order.
    SignedOff(SignOff),
}

/// Why an order is not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum OrderRefusal {
    /// The sender was deposed. As the answer to [`ToExecutor::Lead`], with the key 0:0, it says that the executor has long
    /// been without the leader of that term.
    LowerTerm {
        /// The term that the executor follows.
        followed: u64,
    },
    /// The sender's connection was replaced by another one, or did not begin with
    /// [`ToExecutor::Lead`].
    NotFollowed,
    /// Orders of a later transition arrived earlier.
    Superseded {
        /// The latest transition.
        newest: u64,
    },
    /// The queue is full.
    Full,
    /// Without a quorum, nothing is started or promoted, and nothing is done while there is a
    /// leader. Anything done before that leader is obsolete.
    NotAlone,
}
