//! Detects when all records fail. The records are then unlikely to be the cause, so they are routed to the failure
//! topics one at a time, with exponential backoff.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, watch};
use tokio::time::sleep;

/// The number of consecutive failed records that opens the circuit breaker.
const FAILURE_THRESHOLD: u32 = 20;
/// The maximum pause between two trial records (those let through an open breaker), unless the backoff is longer.
const MAX_PAUSE: Duration = Duration::from_mins(1);

/// Counts the records of a service that have failed since the last success.
#[derive(Debug, Default)]
pub(crate) struct CircuitBreaker {
    failed: AtomicU32,
    /// The number of trial records since the breaker opened.
    trials: AtomicU32,
    /// Locked by the record that is next to be tried. The service's other failed records wait for the lock.
    next: Mutex<()>,
    /// Signalled whenever the breaker closes.
    closed: watch::Sender<()>,
}

impl CircuitBreaker {
    /// Counts a record that has exhausted its retries. Returns whether the breaker is open.
    pub(crate) fn failed(&self) -> bool {
        self.failed.fetch_add(1, Ordering::Relaxed) + 1 >= FAILURE_THRESHOLD
    }

    /// Records a success. Returns whether it closes the breaker.
    pub(crate) fn succeeded(&self) -> bool {
        // Load before swapping, because every record on every thread passes here.
        let was_open =
            self.failed.load(Ordering::Relaxed) > 0 && self.failed.swap(0, Ordering::Relaxed) >= FAILURE_THRESHOLD;
        if was_open {
            self.trials.store(0, Ordering::Relaxed);
            self.closed.send_replace(());
        }
        was_open
    }

    /// Waits until a record may make its last attempt. One record per service is admitted after each pause, which
    /// starts at `min_pause` and doubles. Returns `false` if another record has succeeded meanwhile.
    pub(crate) async fn await_trial(&self, min_pause: Duration) -> bool {
        let mut closed = self.closed.subscribe();
        let await_trial = async {
            let _next = self.next.lock().await;
            sleep(pause(min_pause, self.trials.fetch_add(1, Ordering::Relaxed))).await;
        };
        tokio::select! {
            () = await_trial => true,
            _ = closed.changed() => false,
        }
    }
}

fn pause(min_pause: Duration, trials: u32) -> Duration {
    min_pause.saturating_mul(1 << trials.min(16)).min(MAX_PAUSE.max(min_pause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opens_only_after_consecutive_failures() {
        let circuit_breaker = CircuitBreaker::default();
        assert!((0..100).all(|_| !circuit_breaker.failed() && !circuit_breaker.succeeded()));
        assert_eq!((0..FAILURE_THRESHOLD).filter(|_| circuit_breaker.failed()).count(), 1);
        assert!(circuit_breaker.failed() && circuit_breaker.succeeded() && !circuit_breaker.succeeded());
    }

    #[test]
    fn pauses_double_up_to_a_minute() {
        let pauses =
            |min_pause: u64| [0, 1, 5, 6, 99].map(|trials| pause(Duration::from_secs(min_pause), trials).as_secs());
        assert_eq!(pauses(1), [1, 2, 32, 60, 60]);
        assert_eq!(pauses(90), [90; 5]);
    }

    #[tokio::test]
    async fn a_success_releases_all_waiting_records() {
        let circuit_breaker = CircuitBreaker::default();
        assert!(circuit_breaker.await_trial(Duration::ZERO).await);
        assert!((0..FAILURE_THRESHOLD).any(|_| circuit_breaker.failed()));
        let released = async {
            tokio::task::yield_now().await;
            circuit_breaker.succeeded()
        };
        let hour = Duration::from_hours(1);
        assert_eq!(
            tokio::join!(circuit_breaker.await_trial(hour), circuit_breaker.await_trial(hour), released),
            (false, false, true)
        );
    }
}
