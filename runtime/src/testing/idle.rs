//! Time that passes in a test without records.

use std::time::Duration;

use super::{Harness, Outcome};

/// A long while passes in so many steps at most, and a short one by seconds as on a cluster. What one part of a flow passes on has to come
/// to the next before its time is over there.
const MOST_STEPS: u32 = 200;
const SHORTEST_STEP: Duration = Duration::from_secs(1);

impl Harness {
    /// A record comes to a partition.
    pub(super) fn hear(&mut self, topic: &'static str, partition: i32) {
        let route = self.route(topic);
        if route.passes_time() {
            let first = route.together()[0];
            self.heard.insert((first, partition), self.now);
        }
    }

    /// Lets flows do what is due meanwhile. Says what has gone wrong with that.
    pub(super) fn pass(&mut self, time: Duration) -> Vec<Outcome> {
        let (end, step) = (self.now + time, (time / MOST_STEPS).max(SHORTEST_STEP));
        let mut outcomes = Vec::new();
        while self.now < end && !matches!(outcomes.last(), Some(Outcome::Stopped(_))) {
            self.now = end.min(self.now + step);
            outcomes.extend(self.tick());
        }
        self.now = end;
        outcomes
    }

    /// Gives the first outcome that is not [`Outcome::Done`].
    fn tick(&mut self) -> Option<Outcome> {
        let places: Vec<(&'static str, i32)> = self.heard.keys().copied().collect();
        places.into_iter().find_map(|place| {
            let outcome = self.run_task(place, Some(self.now.saturating_sub(self.heard[&place])));
            Some(self.drain(outcome)).filter(|outcome| *outcome != Outcome::Done)
        })
    }
}
