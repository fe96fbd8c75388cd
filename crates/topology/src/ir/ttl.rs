//! What a `ttl` adds to the operation of a stage: a clock, and deletions that wait for it.

use super::Stage;

impl Stage {
    /// Whether its state store has a clock that the watermark advances.
    pub fn has_clock(&self) -> bool {
        self.operation.has_clock() || self.ttl.is_some()
    }

    /// Whether it emits when its watermark advances: results that it has held back, or the deletions of expired rows.
    pub fn fires(&self) -> bool {
        self.operation.holds_back().is_some() || self.ttl.is_some()
    }
}
