//! Transition keys, which link entries of the history to actions of plans.

use crate::orders::OrderKey;

/// A `transition-key` in Pacemaker's format: `action:transition:expected code:cluster`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) struct TransitionKey<'c> {
    /// The action and its plan.
    pub(in crate::cluster) order: OrderKey,
    /// The result code that the plan expected.
    pub(in crate::cluster) expected: i32,
    /// Identifies the cluster, in 36 characters.
    pub(in crate::cluster) cluster: &'c str,
}

impl<'c> TransitionKey<'c> {
    /// Parses a transition key; `None` if it is malformed.
    pub(super) fn parse(text: &'c str) -> Option<Self> {
        let mut parts = text.splitn(4, ':');
        let action = parts.next()?.parse().ok()?;
        let transition = parts.next()?.parse().ok()?;
        Some(Self {
            order: OrderKey { transition, action },
            expected: parts.next()?.parse().ok()?,
            cluster: parts.next()?,
        })
    }

    /// The expected result code alone. A simulation writes -1 for the plan, so its keys do not parse.
    pub(super) fn expected_in(text: &str) -> Option<i32> {
        text.split(':').nth(2)?.parse().ok()
    }
}

impl std::fmt::Display for TransitionKey<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let OrderKey { transition, action } = self.order;
        write!(f, "{action}:{transition}:{}:{}", self.expected, self.cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_and_nothing_else() {
        let text = "7:12:0:01234567-89ab-cdef-0123-456789abcdef";
        let key = TransitionKey::parse(text).unwrap();
        let order = OrderKey { transition: 12, action: 7 };
        assert_eq!((key.order, key.expected), (order, 0));
        assert_eq!(key.to_string(), text);
        assert_eq!(TransitionKey::expected_in("2:-1:7:c"), Some(7));
        for wrong in ["", "7", "7:12:0", "a:12:0:c", "7:-1:0:c"] {
            assert_eq!(TransitionKey::parse(wrong), None, "{wrong}");
        }
    }
}
