//! The clock of a store: its watermark, or the latest time of its records if the flow declares no watermark for it.

/// A time that never decreases, unless the record that advanced it is rolled back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    now: i64,
    /// The time before the record in flight.
    before: i64,
    /// Whether the clock follows a watermark, and ignores the event times of records.
    follows_watermark: bool,
}

impl Default for Clock {
    fn default() -> Self {
        Self { now: i64::MIN, before: i64::MIN, follows_watermark: false }
    }
}

impl Clock {
    /// Observes the event time of a record. Returns the current time.
    pub(crate) fn observe(&mut self, time: i64) -> i64 {
        if !self.follows_watermark {
            self.now = self.now.max(time);
        }
        self.now
    }

    /// See [`Store::hold_clock`](super::store::Store::hold_clock).
    pub(crate) fn hold(&mut self, limit: i64, time: i64) {
        if self.now > limit {
            self.now = self.before.max(time);
        }
    }

    /// The timestamp of the changelog record for a value with event time `time`. Without a watermark, a restore sets
    /// the clock from these timestamps, so the timestamp must not be ahead of the clock. It may still be raised to 1,
    /// because the Kafka client replaces a timestamp that is not positive.
    pub(crate) fn timestamp(self, time: i64) -> i64 {
        self.now.max(if self.follows_watermark { time } else { time.min(1) })
    }

    /// Advances to a watermark. From now on records do not move the clock.
    pub(crate) fn advance(&mut self, watermark: i64) {
        (self.now, self.follows_watermark) = (self.now.max(watermark), true);
    }

    /// Resets the clock to the watermark of a checkpoint.
    pub(crate) fn reset(&mut self, watermark: i64) {
        *self = Self { now: watermark, before: watermark, follows_watermark: true };
    }

    pub(crate) fn follows_watermark(self) -> bool {
        self.follows_watermark
    }

    pub(crate) fn now(self) -> i64 {
        self.now
    }

    pub(crate) fn before(self) -> i64 {
        self.before
    }

    pub(crate) fn commit(&mut self) {
        self.before = self.now;
    }

    pub(crate) fn rollback(&mut self) {
        self.now = self.before;
    }

    /// Advances to the time of a committed change.
    pub(crate) fn restore(&mut self, time: i64) {
        self.observe(time);
        self.commit();
    }
}
