//! What a group member needs from a stateful processor to store its input offsets with the state.

use std::fmt::Debug;

use crate::producer::{Handled, Tally};

/// Stores the input offsets of a stateful processor in its changelogs.
pub(crate) trait Checkpointer: Debug + Send + Sync {
    /// Adds the offset of a stateless task to the transaction that commits it.
    fn record(&self, end: &Handled, tally: &mut Tally);
}
