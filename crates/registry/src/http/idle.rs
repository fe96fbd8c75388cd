//! Tracks idle connections, and evicts the oldest when the connection limit is reached.
//!
//! Clients keep connections open for reuse, and some never send a request. At the limit, a new connection, such as a
//! health check, replaces the connection that has been idle the longest. That connection's client reconnects for its
//! next request. A connection with a request or response in flight is never evicted.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

#[derive(Debug, Default)]
pub(super) struct IdleConnections {
    queue: Mutex<IdleQueue>,
}

#[derive(Debug, Default)]
struct IdleQueue {
    last: u64,
    /// The eviction signal of each connection, in the order in which the connections became idle.
    connections: BTreeMap<u64, Arc<Notify>>,
}

/// Tracks whether one connection is idle.
#[derive(Debug)]
pub(super) struct ConnectionState {
    all: Arc<IdleConnections>,
    /// The connection's key in the idle queue, or `None` while a request is in flight.
    number: Mutex<Option<u64>>,
    evict: Arc<Notify>,
    is_writing: Arc<AtomicBool>,
}

/// Marks a connection as busy until it is dropped.
#[derive(Debug)]
pub(super) struct BusyGuard<'a>(&'a ConnectionState);

impl IdleConnections {
    fn lock(&self) -> MutexGuard<'_, IdleQueue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Signals the connection that has been idle the longest to close.
    pub(super) fn evict_oldest(&self) {
        if let Some((_, evict)) = self.lock().connections.pop_first() {
            evict.notify_one();
        }
    }
}

impl ConnectionState {
    pub(super) fn new(all: &Arc<IdleConnections>) -> Self {
        let connection =
            Self { all: Arc::clone(all), number: Mutex::default(), evict: Arc::default(), is_writing: Arc::default() };
        connection.mark_idle();
        connection
    }

    /// The flag that the stream sets while a write is blocked.
    pub(super) fn is_writing(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_writing)
    }

    /// Marks the connection as busy until the returned guard is dropped.
    pub(super) fn begin(&self) -> BusyGuard<'_> {
        self.unmark_idle();
        BusyGuard(self)
    }

    /// Waits until the connection is evicted and can be closed without losing a request or response.
    pub(super) async fn evicted(&self) {
        loop {
            self.evict.notified().await;
            let is_idle = self.number().is_some();
            if is_idle && !self.is_writing.load(Ordering::Relaxed) {
                return;
            }
        }
    }

    fn mark_idle(&self) {
        let mut queue = self.all.lock();
        queue.last += 1;
        let number = queue.last;
        queue.connections.insert(number, Arc::clone(&self.evict));
        *self.number() = Some(number);
    }

    fn unmark_idle(&self) {
        let number = self.number().take();
        if let Some(number) = number {
            self.all.lock().connections.remove(&number);
        }
    }

    fn number(&self) -> MutexGuard<'_, Option<u64>> {
        self.number.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ConnectionState {
    fn drop(&mut self) {
        self.unmark_idle();
    }
}

impl Drop for BusyGuard<'_> {
    fn drop(&mut self) {
        self.0.mark_idle();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    async fn is_evicted(connection: &ConnectionState) -> bool {
        timeout(Duration::from_millis(20), connection.evicted()).await.is_ok()
    }

    #[tokio::test]
    async fn the_longest_idle_connection_is_evicted_first() {
        let all = Arc::default();
        let [first, second, third] =
            [ConnectionState::new(&all), ConnectionState::new(&all), ConnectionState::new(&all)];
        drop(first.begin());
        let busy = second.begin();
        all.evict_oldest();
        assert!(is_evicted(&third).await && !is_evicted(&first).await && !is_evicted(&second).await);
        all.evict_oldest();
        all.evict_oldest();
        assert!(
            is_evicted(&first).await && !is_evicted(&second).await,
            "the second connection has a request in flight"
        );
        drop(busy);
        all.evict_oldest();
        assert!(is_evicted(&second).await);
        drop((first, second, third));
        assert!(all.lock().connections.is_empty());
    }

    #[tokio::test]
    async fn a_connection_with_a_blocked_write_is_not_evicted() {
        let all = Arc::default();
        let connection = ConnectionState::new(&all);
        connection.is_writing().store(true, Ordering::Relaxed);
        all.evict_oldest();
        assert!(!is_evicted(&connection).await);
    }
}
