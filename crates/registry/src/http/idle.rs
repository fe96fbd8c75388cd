//! Tracks idle connections, and evicts the oldest when the connection limit is reached.
//!
//! Clients keep connections open for reuse, and some never send a request. At the limit, a new connection, such as a
//! health check, replaces the connection that has been idle the longest. That connection's client reconnects for its
//! next request. A connection with a request or response in flight is never evicted.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// The idle connections of a server.
#[derive(Debug, Default)]
pub(super) struct Idle {
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    last: u64,
    /// The eviction signal of each connection, in the order in which the connections became idle.
    connections: BTreeMap<u64, Arc<Notify>>,
}

/// Tracks whether one connection is idle.
#[derive(Debug)]
pub(super) struct Place {
    all: Arc<Idle>,
    /// The connection's key in the idle queue, or `None` while a request is in flight.
    number: Mutex<Option<u64>>,
    end: Arc<Notify>,
    is_writing: Arc<AtomicBool>,
}

/// Marks a connection as busy until it is dropped.
#[derive(Debug)]
pub(super) struct Busy<'a>(&'a Place);

impl Idle {
    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Signals the connection that has been idle the longest to close.
    pub(super) fn end_one(&self) {
        if let Some((_, end)) = self.lock().connections.pop_first() {
            end.notify_one();
        }
    }
}

impl Place {
    pub(super) fn new(all: &Arc<Idle>) -> Self {
        let place =
            Self { all: Arc::clone(all), number: Mutex::default(), end: Arc::default(), is_writing: Arc::default() };
        place.wait();
        place
    }

    /// The flag that the stream sets while a write is blocked.
    pub(super) fn is_writing(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_writing)
    }

    /// Marks the connection as busy until the returned guard is dropped.
    pub(super) fn begin(&self) -> Busy<'_> {
        self.leave();
        Busy(self)
    }

    /// Waits until the connection is evicted and can be closed without losing a request or response.
    pub(super) async fn ended(&self) {
        loop {
            self.end.notified().await;
            let is_waiting = self.number().is_some();
            if is_waiting && !self.is_writing.load(Ordering::Relaxed) {
                return;
            }
        }
    }

    fn wait(&self) {
        let mut waiting = self.all.lock();
        waiting.last += 1;
        let number = waiting.last;
        waiting.connections.insert(number, Arc::clone(&self.end));
        *self.number() = Some(number);
    }

    fn leave(&self) {
        let number = self.number().take();
        if let Some(number) = number {
            self.all.lock().connections.remove(&number);
        }
    }

    fn number(&self) -> MutexGuard<'_, Option<u64>> {
        self.number.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.leave();
    }
}

impl Drop for Busy<'_> {
    fn drop(&mut self) {
        self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    async fn ends(place: &Place) -> bool {
        timeout(Duration::from_millis(20), place.ended()).await.is_ok()
    }

    #[tokio::test]
    async fn who_has_waited_the_longest_makes_room() {
        let all = Arc::default();
        let [first, second, third] = [Place::new(&all), Place::new(&all), Place::new(&all)];
        drop(first.begin());
        let busy = second.begin();
        all.end_one();
        assert!(ends(&third).await && !ends(&first).await && !ends(&second).await);
        all.end_one();
        all.end_one();
        assert!(ends(&first).await && !ends(&second).await, "a request is under way on the second");
        drop(busy);
        all.end_one();
        assert!(ends(&second).await);
        drop((first, second, third));
        assert!(all.lock().connections.is_empty());
    }

    #[tokio::test]
    async fn an_answer_on_its_way_is_not_cut_off() {
        let all = Arc::default();
        let place = Place::new(&all);
        place.is_writing().store(true, Ordering::Relaxed);
        all.end_one();
        assert!(!ends(&place).await);
    }
}
