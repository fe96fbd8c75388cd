//! Paces a loop that waits for a condition, with an optional deadline.
//!
//! The caller checks the condition first and waits afterwards, so a condition that already holds costs no delay.

use std::time::Duration;

use tokio::time::Instant;

/// The interval and the deadline of one polling loop.
#[derive(Debug)]
pub(crate) struct Polling {
    interval: Duration,
    max_interval: Duration,
    deadline: Option<Instant>,
}

impl Polling {
    /// Polls at a fixed interval.
    pub(crate) fn every(interval: Duration) -> Self {
        Self::backoff(interval, interval)
    }

    /// Polls at an interval that doubles after each poll, up to `max_interval`.
    pub(crate) fn backoff(interval: Duration, max_interval: Duration) -> Self {
        Self { interval, max_interval, deadline: None }
    }

    /// Sets the deadline to `timeout` from now.
    pub(crate) fn timeout(self, timeout: Duration) -> Self {
        Self { deadline: Some(Instant::now() + timeout), ..self }
    }

    pub(crate) fn is_expired(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Sleeps until the next poll. Returns `false` without sleeping if the deadline has passed.
    pub(crate) async fn wait(&mut self) -> bool {
        let has_time = !self.is_expired();
        if has_time {
            self.sleep().await;
        }
        has_time
    }

    /// Like [`Self::wait`], but blocks the thread.
    pub(crate) fn wait_blocking(&mut self) -> bool {
        let has_time = !self.is_expired();
        if has_time {
            std::thread::sleep(self.next_interval());
        }
        has_time
    }

    /// Sleeps until the next poll, regardless of the deadline.
    pub(crate) async fn sleep(&mut self) {
        tokio::time::sleep(self.next_interval()).await;
    }

    fn next_interval(&mut self) -> Duration {
        let next = self.max_interval.min(self.interval * 2);
        std::mem::replace(&mut self.interval, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_doubles_up_to_its_maximum() {
        let mut polling = Polling::backoff(Duration::from_millis(25), Duration::from_millis(80));
        assert_eq!([(); 4].map(|()| polling.next_interval().as_millis()), [25, 50, 80, 80]);
    }

    #[test]
    fn waiting_stops_at_the_deadline() {
        assert!(Polling::every(Duration::ZERO).wait_blocking());
        assert!(!Polling::every(Duration::from_hours(1)).timeout(Duration::ZERO).wait_blocking());
    }
}
