//! The last activity of a partition or a channel, as offsets. Snapshots of end offsets show how long ago it was.

#[derive(Clone, Copy, Debug)]
pub(super) struct Recency {
    /// The offset after the last item that a new source record caused. The input is idle once that item is settled.
    pub(super) active_until: i64,
    /// The offset of the item that first reached the latest event time. Subsequent items without a later event time
    /// wait for other inputs only as long as that item does.
    pub(super) advanced_at: i64,
}

impl Recency {
    /// The state of an input that resumes at offset `next`, with nothing known about earlier items.
    pub(super) const fn after(next: i64) -> Self {
        Self { active_until: next, advanced_at: next - 1 }
    }

    /// Moves past an item that a new source record caused. `has_advanced` is whether it raised the event time.
    #[inline]
    pub(super) fn advance(&mut self, offset: i64, has_advanced: bool) {
        self.active_until = offset + 1;
        if has_advanced {
            self.advanced_at = offset;
        }
    }
}
