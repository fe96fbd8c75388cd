//! When a partition or a channel last showed activity, as offsets. Snapshots of end offsets tell how long ago those were written.

#[derive(Clone, Copy, Debug)]
pub(super) struct Recency {
    /// The offset after its last item that shows a new source record. It is idle once that item is settled.
    pub(super) active_until: i64,
    /// The offset of the item that has reached its latest event time. An item that is no later has no further peers to wait for.
    pub(super) advanced_at: i64,
}

impl Recency {
    /// For an input whose items before offset `next` are not known.
    pub(super) const fn after(next: i64) -> Self {
        Self { active_until: next, advanced_at: next - 1 }
    }

    /// Moves past an item that shows a new source record.
    #[inline]
    pub(super) fn pass(&mut self, offset: i64, has_advanced: bool) {
        self.active_until = offset + 1;
        if has_advanced {
            self.advanced_at = offset;
        }
    }
}
