//! Decides how many reads a registry gets at a time.
//!
//! The settings of subjects have no bulk listing, so a distant registry needs a burst of concurrent requests. The first
//! sign of overload ends bursts for this client. A request that failed in a burst starts again with all of its retries.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::wire::Refusal;

/// The concurrency for a registry that is close or overloaded.
pub(super) const MIN_CONCURRENCY: usize = 8;
pub(super) const MAX_CONCURRENCY: usize = 100;

/// The average time between two requests of a burst.
const REQUEST_INTERVAL: Duration = Duration::from_micros(250);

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
