//! Simulates idle time in a test.

use std::time::Duration;

use super::{Harness, Outcome};

/// The maximum number of steps. Time advances in steps so that one sub-topology's output reaches the next before the
/// downstream windows close. A step is one second, as on a cluster, or longer to stay within this limit.
const MAX_STEPS: u32 = 200;
const MIN_STEP: Duration = Duration::from_secs(1);

impl Harness {
    pub(super) fn reset_idle_time(&mut self, topic: &'static str, partition: i32) {
        let route = self.route(topic);
        if route.advances_when_idle() {
            let first = route.co_partitioned_topics()[0];
            self.last_record_at.insert((first, partition), self.now);
        }
    }

    /// Advances time, closing windows and firing timers. Returns the failures.
    pub(super) async fn advance_idle_time(&mut self, time: Duration) -> Vec<Outcome> {
        let (end, step) = (self.now + time, (time / MAX_STEPS).max(MIN_STEP));
        let mut outcomes = Vec::new();
        while self.now < end && !matches!(outcomes.last(), Some(Outcome::Stopped(_))) {
            self.now = end.min(self.now + step);
            outcomes.extend(self.tick().await);
        }
        self.now = end;
        outcomes
    }

    /// Runs every idle task once. Returns the first outcome other than [`Outcome::Done`].
    async fn tick(&mut self) -> Option<Outcome> {
        let tasks: Vec<(&'static str, i32)> = self.last_record_at.keys().copied().collect();
        for task in tasks {
            let outcome = self.run_task(task, Some(self.now.saturating_sub(self.last_record_at[&task]))).await;
            let outcome = self.drain(outcome).await;
            if outcome != Outcome::Done {
                return Some(outcome);
            }
        }
        None
    }
}
