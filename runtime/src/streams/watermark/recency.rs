//! The last activity of a partition or a channel, as offsets. Snapshots of end offsets show how long ago it was.

#[derive(Clone, Copy, Debug)]
pub(super) struct Recency {
    /// The offset after its last item that stems from a new source record. The input is idle once that item is settled.
    pub(super) active_until: i64,
    /// The offset of the item that first reached its latest event time. Items that are not later than that have no
    /// further peers to wait for.
    pub(super) advanced_at: i64,
}

impl Recency {
    /// For an input whose items before offset `next` are not known.
    pub(super) const fn after(next: i64) -> Self {
        Self { active_until: next, advanced_at: next - 1 }
    }

    /// Moves past an item that stems from a new source record.
    #[inline]
    pub(super) fn advance(&mut self, offset: i64, has_advanced: bool) {
        self.active_until = offset + 1;
        if has_advanced {
            self.advanced_at = offset;
        }
    }
}
