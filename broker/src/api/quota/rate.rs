//! Measures usage over sliding windows, like Kafka's `Rate` and `TokenBucket`.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use crate::protocol::Timestamp;

/// The sample windows over which usage is measured.
#[derive(Clone, Copy, Debug)]
pub(super) struct Windows {
    count: i64,
    /// The length of one window, in milliseconds.
    pub(super) size: Timestamp,
}

impl Windows {
    /// Reads `<prefix>.window.num` (default: 11) and `<prefix>.window.size.seconds` (default: 1).
    pub(super) fn new(configs: &BTreeMap<String, String>, prefix: &str) -> Self {
        let number = |key: &str, default: i64| {
            let text = configs.get(&format!("{prefix}.window.{key}"));
            text.and_then(|text| text.trim().parse().ok()).filter(|number| *number > 0).unwrap_or(default)
        };
        Self { count: number("num", 11), size: number("size.seconds", 1).saturating_mul(1000) }
    }

    /// Returns the total length of all windows except the current one, in seconds.
    pub(super) fn whole_seconds(self) -> f64 {
        seconds((self.count - 1).saturating_mul(self.size))
    }
}

/// The usage in each window.
#[derive(Debug, Default)]
pub(super) struct Rate {
    /// The start time of each window, and its usage.
    samples: VecDeque<(Timestamp, f64)>,
}

impl Rate {
    /// Records usage. A negative amount reverts an earlier recording.
    pub(super) fn record(&mut self, windows: Windows, now: Timestamp, amount: f64) {
        self.expire(windows, now);
        match self.samples.back_mut() {
            Some((began, used)) if now - *began < windows.size => *used += amount,
            _ => self.samples.push_back((now, amount)),
        }
    }

    /// Returns how many milliseconds the client must pause for its average rate to fall to the limit.
    pub(super) fn throttle(&mut self, windows: Windows, now: Timestamp, limit: f64) -> i64 {
        self.expire(windows, now);
        let span = self.span(windows, now);
        let used: f64 = self.samples.iter().map(|(_, used)| used).sum();
        let rate = used / seconds(span);
        if rate <= limit {
            return 0;
        }
        whole((rate - limit) / limit * seconds(span) * 1000.0)
    }

    pub(super) fn is_empty(&mut self, windows: Windows, now: Timestamp) -> bool {
        self.expire(windows, now);
        self.samples.is_empty()
    }

    /// Returns the period over which usage is averaged: at least the length of all windows except the current one.
    fn span(&self, windows: Windows, now: Timestamp) -> Timestamp {
        let elapsed = self.samples.front().map_or(0, |(began, _)| now - began);
        let missing = (windows.count - 1 - elapsed / windows.size).max(0);
        (elapsed + missing * windows.size).max(1)
    }

    /// Drops expired samples. Also drops samples from the future, which exist after the clock was set back.
    fn expire(&mut self, windows: Windows, now: Timestamp) {
        self.samples.retain(|(began, _)| (0..windows.count * windows.size).contains(&(now - began)));
    }
}

/// A token bucket that can save up tokens for the length of all windows. One request may overdraw it (KIP-599).
#[derive(Debug)]
pub(super) struct Bucket {
    tokens: f64,
    filled: Timestamp,
}

impl Bucket {
    /// Creates a full bucket.
    pub(super) fn new(windows: Windows, now: Timestamp, limit: f64) -> Self {
        Self { tokens: burst(windows, limit), filled: now }
    }

    /// Refills the bucket, and returns the milliseconds until it is no longer overdrawn.
    pub(super) fn throttle(&mut self, windows: Windows, now: Timestamp, limit: f64) -> i64 {
        let since = seconds((now - self.filled).max(0));
        self.tokens = (self.tokens + since * limit).min(burst(windows, limit));
        self.filled = now;
        if self.tokens < 0.0 { whole(-self.tokens / limit * 1000.0) } else { 0 }
    }

    pub(super) fn take(&mut self, amount: f64) {
        self.tokens -= amount;
    }
}

fn burst(windows: Windows, limit: f64) -> f64 {
    limit * seconds(windows.count.saturating_mul(windows.size))
}

#[expect(clippy::cast_precision_loss, reason = "window lengths fit in an `f64` exactly")]
fn seconds(millis: Timestamp) -> f64 {
    millis as f64 / 1000.0
}

#[expect(clippy::cast_possible_truncation, reason = "an excessive throttle time saturates")]
fn whole(millis: f64) -> i64 {
    millis.round() as i64
}
