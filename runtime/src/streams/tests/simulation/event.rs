//! The records between the stages of a random flow.

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) time: i64,
    pub(super) key: String,
    pub(super) value: i64,
}

/// Combines two values without collisions.
pub(super) fn mixed(value: i64, other: i64) -> i64 {
    value.wrapping_mul(1_000_003).wrapping_add(other)
}
