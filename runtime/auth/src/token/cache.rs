//! Refreshes a token on a background thread, so that no client waits for the source or needs to be polled.
//!
//! A token is replaced after half of its lifetime. The other half bridges an outage of the source.
#![cfg_attr(not(feature = "kafka"), allow(dead_code, reason = "only librdkafka clients subscribe"))]

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, Once, PoisonError, Weak};
use std::thread;
use std::time::{Duration, SystemTime};

use super::{Source, Token};
use crate::{Error, locked};

/// How often the thread checks whether a refresh is due, and reads a token file.
const TICK: Duration = Duration::from_millis(500);
/// How often a token of unknown lifetime is replaced.
const UNKNOWN_LIFETIME_REFRESH: Duration = Duration::from_secs(60);
const MAX_BACKOFF: Duration = Duration::from_secs(8);
/// How long a caller waits for a token. It exceeds the timeouts of the sources, whose errors are more specific.
const WAIT: Duration = Duration::from_secs(12);

type Subscriber = Box<dyn Fn(Result<&Token, &Error>) + Send>;

/// The current token of a source. The thread starts on first use, and ends when the cache is dropped.
pub(crate) struct TokenCache {
    source: Source,
    started: Once,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    token: Option<Token>,
    /// The error of the last attempt, if it failed.
    failure: Option<Error>,
    subscribers: BTreeMap<u64, Subscriber>,
    next_subscriber: u64,
}

/// Ends a subscription when it is dropped. After that, the subscriber is neither running nor called again.
pub(crate) struct Subscription {
    cache: Arc<TokenCache>,
    id: u64,
}

impl TokenCache {
    pub(crate) fn new(source: Source) -> Arc<Self> {
        Arc::new(Self { source, started: Once::new(), state: Mutex::default(), changed: Condvar::new() })
    }

    /// A token that has not expired, or why there is none.
    pub(crate) fn current(self: &Arc<Self>) -> Result<Token, Error> {
        self.start();
        let waited = self.changed.wait_timeout_while(locked(&self.state), WAIT, |state| state.outcome().is_none());
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let outcome = state.outcome().ok_or_else(|| self.error(format!("no response within {} s", WAIT.as_secs())))?;
        outcome.cloned().map_err(Clone::clone)
    }

    /// The last token, even if it has expired. Never waits.
    pub(crate) fn last(&self) -> Option<Token> {
        locked(&self.state).token.clone()
    }

    /// Passes the current token and each later one to `subscriber`, or the error while there is no valid token.
    pub(crate) fn subscribe(self: &Arc<Self>, subscriber: Subscriber) -> Subscription {
        self.start();
        let mut state = locked(&self.state);
        state.outcome().into_iter().for_each(&subscriber);
        let id = state.next_subscriber;
        state.next_subscriber += 1;
        state.subscribers.insert(id, subscriber);
        Subscription { cache: Arc::clone(self), id }
    }

    fn start(self: &Arc<Self>) {
        self.started.call_once(|| {
            let cache = Arc::downgrade(self);
            if let Err(error) = thread::Builder::new().name("token".to_owned()).spawn(move || refresh(&cache)) {
                self.publish(Err(format!("cannot start a thread: {error}")));
            }
        });
    }

    fn publish(&self, fetched: Result<Token, String>) {
        let mut state = locked(&self.state);
        match fetched.map_err(|reason| self.error(reason)) {
            Ok(token) if state.failure.is_none() && state.token.as_ref() == Some(&token) => return,
            Ok(token) => {
                if state.failure.take().is_some() || state.token.is_none() {
                    tracing::info!(target: "auth", claims = token.claims(), "got a token from {}", self.source);
                }
                state.token = Some(token);
            }
            Err(error) if state.failure.as_ref() == Some(&error) => {}
            Err(error) => {
                tracing::warn!(target: "auth", "{error}; retrying");
                state.failure = Some(error);
            }
        }
        if let Some(outcome) = state.outcome() {
            state.subscribers.values().for_each(|subscriber| subscriber(outcome));
        }
        self.changed.notify_all();
    }

    fn refresh_after(&self, token: &Token) -> Duration {
        match (&self.source, token.expires) {
            (Source::File(_), _) => TICK,
            (_, Some(expires)) => expires.duration_since(SystemTime::now()).unwrap_or_default() / 2,
            (_, None) => UNKNOWN_LIFETIME_REFRESH,
        }
    }

    fn error(&self, reason: String) -> Error {
        Error::Token { origin: self.source.to_string(), reason }
    }
}

/// The loop of the refresh thread. It uses the wall clock, because tokens also expire while a machine is suspended.
fn refresh(cache: &Weak<TokenCache>) {
    let (mut attempted, mut pause, mut backoff) = (SystemTime::now(), Duration::ZERO, TICK);
    while let Some(cache) = cache.upgrade() {
        if !attempted.elapsed().is_ok_and(|elapsed| elapsed < pause) {
            let fetched = cache.source.fetch();
            (pause, backoff) = match &fetched {
                Ok(token) => (cache.refresh_after(token), TICK),
                Err(_) => (backoff, (backoff * 2).min(MAX_BACKOFF)),
            };
            attempted = SystemTime::now();
            cache.publish(fetched);
        }
        drop(cache);
        thread::sleep(TICK);
    }
}

impl State {
    /// The valid token, or else the last error. `None` if there is neither, while a token is being fetched.
    fn outcome(&self) -> Option<Result<&Token, &Error>> {
        self.token.as_ref().filter(|token| token.is_valid()).map(Ok).or(self.failure.as_ref().map(Err))
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        locked(&self.cache.state).subscribers.remove(&self.id);
    }
}
