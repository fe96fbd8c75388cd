//! Times and counts the tries of a partition without a look at the clock for each.

use std::time::{Duration, Instant};

use crate::service::metrics::ConsumedTopic;

/// The longest run of tries that is timed as one.
const LONGEST: u32 = 32;
/// Tries that take longer are timed one by one.
const QUICK: Duration = Duration::from_micros(20);

/// Runs of quick tries are timed together, slow ones alone.
#[derive(Debug)]
pub(super) struct LatencySampler {
    began: Instant,
    tries: u32,
    done: u64,
    /// How many tries this lap has.
    length: u32,
}

impl LatencySampler {
    pub(super) fn new() -> Self {
        Self { began: Instant::now(), tries: 0, done: 0, length: 1 }
    }

    /// Begins anew after time that belongs to no try.
    pub(super) fn restart(&mut self) {
        self.began = Instant::now();
    }

    /// The next try is timed by itself.
    pub(super) fn alone(&mut self, metrics: &ConsumedTopic) {
        self.finish(metrics);
        self.length = 1;
    }

    /// A record is done with.
    pub(super) fn done(&mut self) {
        self.done += 1;
    }

    /// A try has ended. Says the time if this ended the lap.
    pub(super) fn tried(&mut self, metrics: &ConsumedTopic) -> Option<Instant> {
        self.tries += 1;
        (self.tries >= self.length).then(|| self.finish(metrics))
    }

    /// Publishes what was counted.
    pub(super) fn finish(&mut self, metrics: &ConsumedTopic) -> Instant {
        let now = Instant::now();
        let tries = std::mem::take(&mut self.tries);
        if tries > 0 {
            let time = now - self.began;
            metrics.took(tries, time);
            self.length = if time / tries < QUICK { (self.length * 2).min(LONGEST) } else { 1 };
        }
        let done = std::mem::take(&mut self.done);
        if done > 0 {
            metrics.done(done);
        }
        self.began = now;
        now
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::metrics::Metrics;

    #[test]
    fn counts_every_try_and_every_record() {
        let metrics = Metrics::new();
        let topic = metrics.consumed("orders");
        let mut latency = LatencySampler::new();
        for _ in 0..1000 {
            latency.done();
            latency.tried(&topic);
        }
        latency.finish(&topic);
        let text = metrics.text();
        assert!(text.contains("topology_records_consumed_total{topic=\"orders\"} 1000\n"), "{text}");
        assert!(text.contains("topology_handler_seconds_count{topic=\"orders\"} 1000\n"), "{text}");
    }
}
