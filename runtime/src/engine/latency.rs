//! Measures processing latency without reading the clock for every attempt.

use std::time::{Duration, Instant};

use crate::service::metrics::ConsumedTopic;

const MAX_SAMPLE_ATTEMPTS: u32 = 32;
/// Attempts that take longer are timed individually.
const FAST_ATTEMPT: Duration = Duration::from_micros(20);

/// Times consecutive fast attempts as one sample, and slow attempts individually.
#[derive(Debug)]
pub(super) struct LatencySampler {
    started: Instant,
    tries: u32,
    done: u64,
    /// The number of attempts after which the current sample ends.
    length: u32,
    fast_attempt: Duration,
}

impl LatencySampler {
    pub(super) fn new(slowdown: u32) -> Self {
        Self { started: Instant::now(), tries: 0, done: 0, length: 1, fast_attempt: FAST_ATTEMPT * slowdown }
    }

    /// Restarts the clock, to exclude time that belongs to no attempt.
    pub(super) fn restart(&mut self) {
        self.started = Instant::now();
    }

    /// Times the next attempt individually.
    pub(super) fn time_individually(&mut self, metrics: &ConsumedTopic) {
        self.finish(metrics);
        self.length = 1;
    }

    pub(super) fn done(&mut self) {
        self.done += 1;
    }

    /// Counts an attempt. Returns the current time if it ended the sample.
    #[inline]
    pub(super) fn record_attempt(&mut self, metrics: &ConsumedTopic) -> Option<Instant> {
        self.tries += 1;
        (self.tries >= self.length).then(|| self.finish(metrics))
    }

    /// Publishes the counts.
    pub(super) fn finish(&mut self, metrics: &ConsumedTopic) -> Instant {
        let now = Instant::now();
        let tries = std::mem::take(&mut self.tries);
        if tries > 0 {
            let time = now - self.started;
            metrics.took(tries, time);
            self.length = if time / tries < self.fast_attempt { (self.length * 2).min(MAX_SAMPLE_ATTEMPTS) } else { 1 };
        }
        let done = std::mem::take(&mut self.done);
        if done > 0 {
            metrics.done(done);
        }
        self.started = now;
        now
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::metrics::Metrics;

    #[test]
    fn counts_every_attempt_and_every_record() {
        let metrics = Metrics::new();
        let topic = metrics.consumed("orders");
        let mut latency = LatencySampler::new(1);
        for _ in 0..1000 {
            latency.done();
            latency.record_attempt(&topic);
        }
        latency.finish(&topic);
        let text = metrics.text();
        assert!(text.contains("topology_records_consumed_total{topic=\"orders\"} 1000\n"), "{text}");
        assert!(text.contains("topology_handler_seconds_count{topic=\"orders\"} 1000\n"), "{text}");
    }
}
