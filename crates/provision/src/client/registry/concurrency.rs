//! Decides how many requests a registry gets at a time, and in a second.
//!
//! The settings of subjects have no bulk listing, so a distant registry needs a burst of concurrent requests. The first
//! sign of overload ends bursts for this client. A request that failed in a burst starts again with all of its retries.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::wire::Refusal;

/// The concurrency for a registry that is close or overloaded.
pub(super) const MIN_CONCURRENCY: usize = 8;
pub(super) const MAX_CONCURRENCY: usize = 100;

/// The average time between two requests of a burst.
const REQUEST_INTERVAL: Duration = Duration::from_micros(250);

/// The time between two requests to Confluent Cloud. This is a third of the 75 reads a second that all API keys of a
/// registry share.
const PACED_INTERVAL: Duration = Duration::from_millis(40);

/// The number of threads of [`try_concurrently`].
const THREADS: usize = 16;

/// The round-trip time and the load of one server.
#[derive(Default)]
pub(super) struct ConcurrencyLimit {
    state: Mutex<LimitState>,
    released: Condvar,
}

#[derive(Default)]
struct LimitState {
    fastest_response: Option<Duration>,
    is_overloaded: bool,
    permits_in_use: usize,
}

/// The permission to send a request to an overloaded server.
pub(super) struct RequestPermit<'l>(&'l ConcurrencyLimit);

impl ConcurrencyLimit {
    pub(super) fn get(&self) -> usize {
        let state = self.state();
        let round_trip = state.fastest_response.filter(|_| !state.is_overloaded).unwrap_or_default();
        let requests = usize::try_from(round_trip.as_micros() / REQUEST_INTERVAL.as_micros());
        requests.unwrap_or(usize::MAX).clamp(MIN_CONCURRENCY, MAX_CONCURRENCY)
    }

    pub(super) fn record_response(&self, time: Duration) {
        let mut state = self.state();
        state.fastest_response = Some(state.fastest_response.map_or(time, |fastest| fastest.min(time)));
    }

    /// Whether a burst may have caused this refusal; if so, bursts end. Some gateways enforce a rate with 401 or 403.
    pub(super) fn backs_off(&self, refusal: &Refusal) -> bool {
        let is_overloaded = matches!(refusal.status, 0 | 401 | 403 | 408 | 429 | 500..);
        self.state().is_overloaded |= is_overloaded;
        is_overloaded
    }

    pub(super) fn is_overloaded(&self) -> bool {
        self.state().is_overloaded
    }

    /// Blocks until fewer than [`MIN_CONCURRENCY`] permits are in use.
    pub(super) fn acquire(&self) -> RequestPermit<'_> {
        let state = self.released.wait_while(self.state(), |state| state.permits_in_use >= MIN_CONCURRENCY);
        state.unwrap_or_else(PoisonError::into_inner).permits_in_use += 1;
        RequestPermit(self)
    }

    fn state(&self) -> MutexGuard<'_, LimitState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for RequestPermit<'_> {
    fn drop(&mut self) {
        self.0.state().permits_in_use -= 1;
        self.0.released.notify_one();
    }
}

/// Blocks until it is the turn of a request to Confluent Cloud. All clients of this process share the rate.
pub(super) fn pace() {
    static NEXT_TURN: Mutex<Option<Instant>> = Mutex::new(None);
    let now = Instant::now();
    let turn = {
        let mut next = NEXT_TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let turn = next.map_or(now, |next| next.max(now));
        *next = Some(turn + PACED_INTERVAL);
        turn
    };
    thread::sleep(turn - now);
}

/// Runs a request for each input on a few threads. Returns the responses in input order, or the first error, after
/// which no request is started. Async callers that need every response use [`super::Client::concurrently`].
pub(crate) fn try_concurrently<I: Sync, R: Send>(
    inputs: &[I],
    request: impl Fn(&I) -> Result<R, Refusal> + Sync,
) -> Result<Vec<(&I, R)>, Refusal> {
    let next = AtomicUsize::new(0);
    let responses: Mutex<BTreeMap<usize, R>> = Mutex::new(BTreeMap::new());
    let first_error = Mutex::new(None);
    let lock = "no thread panics while it holds the lock";
    thread::scope(|scope| {
        for _ in 0..THREADS.min(inputs.len()) {
            scope.spawn(|| {
                while first_error.lock().expect(lock).is_none() {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(input) = inputs.get(index) else { return };
                    match request(input) {
                        Ok(response) => drop(responses.lock().expect(lock).insert(index, response)),
                        Err(refusal) => drop(first_error.lock().expect(lock).get_or_insert(refusal)),
                    }
                }
            });
        }
    });
    match first_error.into_inner().expect(lock) {
        Some(refusal) => Err(refusal),
        None => Ok(inputs.iter().zip(responses.into_inner().expect(lock).into_values()).collect()),
    }
}
