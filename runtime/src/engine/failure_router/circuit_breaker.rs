//! Notices when everything fails: then the fault is hardly the records', and they are set aside one by one, ever more rarely.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, watch};
use tokio::time::sleep;

/// So many records that fail one after the other are no accident.
const MANY: u32 = 20;
/// The longest pause between two records that are set aside all the same, unless a service wants longer ones.
const LONGEST: Duration = Duration::from_mins(1);

/// How many records of a service have failed since the last one that succeeded.
#[derive(Debug, Default)]
pub(crate) struct CircuitBreaker {
    failed: AtomicU32,
    /// How many had their turn since there were too many.
    turns: AtomicU32,
    /// Held by the record whose turn is next; the others of the service queue up.
    next: Mutex<()>,
    /// Told whenever a long streak ends.
    ended: watch::Sender<()>,
}

impl CircuitBreaker {
    /// A record was given up. Says whether so many were that something else must be wrong.
    pub(crate) fn failed(&self) -> bool {
        self.failed.fetch_add(1, Ordering::Relaxed) + 1 >= MANY
    }

    /// A record succeeded. Says whether that ends a long streak.
    pub(crate) fn succeeded(&self) -> bool {
        // Read first: every record passes here, on all threads.
        let is_over = self.failed.load(Ordering::Relaxed) > 0 && self.failed.swap(0, Ordering::Relaxed) >= MANY;
        if is_over {
            self.turns.store(0, Ordering::Relaxed);
            self.ended.send_replace(());
        }
        is_over
    }

    /// Waits until it is a record's turn to be tried for the last time: one of the service after each pause, which begins
    /// at `least` and doubles. Says whether it is, or else another record has succeeded meanwhile.
    pub(crate) async fn turn(&self, least: Duration) -> bool {
        let mut ended = self.ended.subscribe();
        let turn = async {
            let _next = self.next.lock().await;
            sleep(pause(least, self.turns.fetch_add(1, Ordering::Relaxed))).await;
        };
        tokio::select! {
            () = turn => true,
            _ = ended.changed() => false,
        }
    }
}

fn pause(least: Duration, turns: u32) -> Duration {
    least.saturating_mul(1 << turns.min(16)).min(LONGEST.max(least))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_long_only_without_any_success() {
        let circuit_breaker = CircuitBreaker::default();
        assert!((0..100).all(|_| !circuit_breaker.failed() && !circuit_breaker.succeeded()));
        assert_eq!((0..MANY).filter(|_| circuit_breaker.failed()).count(), 1);
        assert!(circuit_breaker.failed() && circuit_breaker.succeeded() && !circuit_breaker.succeeded());
    }

    #[test]
    fn pauses_double_up_to_a_minute() {
        let pauses = |least: u64| [0, 1, 5, 6, 99].map(|turns| pause(Duration::from_secs(least), turns).as_secs());
        assert_eq!(pauses(1), [1, 2, 32, 60, 60]);
        assert_eq!(pauses(90), [90; 5]);
    }

    #[tokio::test]
    async fn a_success_relieves_all_who_wait() {
        let circuit_breaker = CircuitBreaker::default();
        assert!(circuit_breaker.turn(Duration::ZERO).await);
        assert!((0..MANY).any(|_| circuit_breaker.failed()));
        let relieved = async {
            tokio::task::yield_now().await;
            circuit_breaker.succeeded()
        };
        let hour = Duration::from_hours(1);
        assert_eq!(
            tokio::join!(circuit_breaker.turn(hour), circuit_breaker.turn(hour), relieved),
            (false, false, true)
        );
    }
}
