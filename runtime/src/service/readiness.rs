//! Tracks whether the service is ready and, if not, what it is waiting for. `/ready` reports this state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A precondition of readiness, in the order in which the preconditions are met.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Need {
    Start,
    Schemas,
    Topics,
    Group,
    /// The state stores are restored.
    State,
    Brokers,
    /// The outbox relay is publishing committed records.
    #[cfg_attr(not(feature = "outbox"), expect(dead_code, reason = "only services with an outbox have it"))]
    Outbox,
    Stop,
    /// The service has failed, and the application that embeds it is still running.
    Restart,
}

/// The reasons why the service is not ready; it is ready when there is none.
#[derive(Debug)]
pub(crate) struct Readiness {
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    unmet: BTreeMap<Need, String>,
    /// The reason of each [`Stall`], by its number.
    stalls: BTreeMap<u64, String>,
    next_stall: u64,
    last_error: Option<String>,
    /// Why the last login failed. Cleared when a client connects.
    login_failure: Option<String>,
    stuck: Vec<Stuck>,
    /// When any client last reported a broker connection.
    connected: Option<Instant>,
}

/// A guard that keeps the service unready. Several tasks can stall at once, and cancelling a task ends its stall.
#[derive(Debug)]
#[must_use = "the service is ready again when this is dropped"]
pub(crate) struct Stall {
    readiness: Arc<Readiness>,
    number: u64,
}

impl Drop for Stall {
    fn drop(&mut self) {
        self.readiness.state().stalls.remove(&self.number);
    }
}

/// A record that has been in its handler for too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stuck {
    pub(crate) topic: &'static str,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) since: Instant,
}

impl fmt::Display for Stuck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, partition, offset, since } = self;
        let seconds = since.elapsed().as_secs();
        write!(f, "the record at {topic}[{partition}] offset {offset} has been in flight for {seconds} s")
    }
}

#[derive(Debug)]
pub(crate) struct Report {
    /// Why the service is not ready: unmet preconditions in order, then stalls, then stuck records.
    pub(crate) reasons: Vec<String>,
    pub(crate) last_error: Option<String>,
    pub(crate) stuck: Vec<Stuck>,
}

impl Readiness {
    pub(crate) fn new() -> Self {
        let unmet = BTreeMap::from([(Need::Start, "starting".to_owned())]);
        let stalls = BTreeMap::new();
        let state = State {
            unmet,
            stalls,
            next_stall: 0,
            last_error: None,
            login_failure: None,
            stuck: Vec::new(),
            connected: None,
        };
        Self { state: Mutex::new(state) }
    }

    /// Reports why a task makes no progress. The reason is logged unless another stall has the same reason.
    pub(crate) fn stall(self: &Arc<Self>, reason: String) -> Stall {
        let mut state = self.state();
        let (number, is_new) = (state.next_stall, !state.stalls.values().any(|known| *known == reason));
        state.next_stall += 1;
        state.stalls.insert(number, reason.clone());
        drop(state);
        if is_new {
            tracing::warn!("{reason}");
        }
        Stall { readiness: Arc::clone(self), number }
    }

    /// Records what the service is waiting for. Returns whether the reason has changed, so that it is logged once.
    pub(crate) fn set_waiting(&self, need: Need, reason: impl Into<String>) -> bool {
        let reason = reason.into();
        let mut state = self.state();
        let changed = state.unmet.get(&need) != Some(&reason);
        state.unmet.insert(need, reason);
        changed
    }

    /// Marks a precondition as met. Returns whether it was unmet before.
    pub(crate) fn mark_met(&self, need: Need) -> bool {
        self.state().unmet.remove(&need).is_some()
    }

    /// The reason why a precondition is unmet; `None` if it is met.
    pub(crate) fn reason(&self, need: Need) -> Option<String> {
        self.state().unmet.get(&need).cloned()
    }

    pub(crate) fn started(&self) {
        self.mark_met(Need::Start);
        if !self.state().unmet.contains_key(&Need::Stop) {
            tracing::info!("started");
        }
    }

    /// Records that a client is connected to a broker.
    pub(crate) fn note_connection(&self) {
        let mut state = self.state();
        (state.connected, state.login_failure) = (Some(Instant::now()), None);
    }

    /// Records why a TLS handshake or a SASL login failed. Returns whether the cause has changed.
    pub(crate) fn note_login_failure(&self, cause: &str) -> bool {
        self.state().login_failure.replace(cause.to_owned()).is_none_or(|last| last != cause)
    }

    pub(crate) fn login_failure(&self) -> Option<String> {
        self.state().login_failure.clone()
    }

    /// Whether any client was connected within this duration.
    pub(crate) fn was_connected(&self, within: Duration) -> bool {
        self.state().connected.is_some_and(|connected| connected.elapsed() < within)
    }

    /// Records the latest record or client error for `/ready`.
    pub(crate) fn note_error(&self, error: impl Into<String>) {
        self.state().last_error = Some(error.into());
    }

    /// Replaces the list of stuck records, and returns the previous list.
    pub(crate) fn set_stuck(&self, stuck: Vec<Stuck>) -> Vec<Stuck> {
        std::mem::replace(&mut self.state().stuck, stuck)
    }

    pub(crate) fn report(&self) -> Report {
        let state = self.state();
        let stalls: BTreeSet<&String> = state.stalls.values().collect();
        let reasons = state.unmet.values().chain(stalls).cloned().chain(state.stuck.iter().map(Stuck::to_string));
        Report { reasons: reasons.collect(), last_error: state.last_error.clone(), stuck: state.stuck.clone() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_ready_when_every_need_is_met() {
        let readiness = Readiness::new();
        assert!(readiness.set_waiting(Need::Topics, "topic `a` does not exist"));
        assert!(!readiness.set_waiting(Need::Topics, "topic `a` does not exist"));
        readiness.started();
        assert_eq!(readiness.report().reasons, ["topic `a` does not exist"]);
        assert!(readiness.mark_met(Need::Topics));
        assert!(readiness.report().reasons.is_empty());
    }

    #[test]
    fn is_unready_until_the_last_stall_with_a_reason_ends() {
        let readiness = Arc::new(Readiness::new());
        readiness.started();
        let [first, second] = ["the registry"; 2].map(|reason| readiness.stall(reason.to_owned()));
        assert_eq!(readiness.report().reasons, ["the registry"]);
        drop(first);
        assert_eq!(readiness.report().reasons, ["the registry"]);
        drop(second);
        assert!(readiness.report().reasons.is_empty());
    }
}
