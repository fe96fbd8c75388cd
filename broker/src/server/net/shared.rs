//! Shares the state machine between connections: its lock, the channels of parked requests, and its timer.

use std::any::Any;
use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use kafka_protocol::messages::ResponseKind;
use tokio::sync::{Notify, oneshot, watch};

use super::acceptor::Acceptors;
use super::connection::Limits;
use crate::api::machine::dispatch::Request;
use crate::api::machine::{Connection, ConnectionId, Effect, Machine, Outcome, RequestId};
use crate::api::security::sasl;
use crate::protocol::Timestamp;

/// The delay before a tick that panicked is retried, in milliseconds.
const PANIC_BACKOFF_MS: Timestamp = 1000;

/// The state that all connections share.
#[derive(Debug)]
pub(crate) struct Shared {
    inner: Mutex<Inner>,
    timer_wakeup: Notify,
    request_ids: AtomicU64,
    pub(super) acceptors: Acceptors,
    /// Whether any fault is active. If none is, requests skip the fault check.
    pub(super) faulty: AtomicBool,
    /// Counts changes of the active faults, to wake blocked requests.
    pub(super) changes: watch::Sender<u64>,
    pub(super) stop: Notify,
    pub(super) since: Instant,
}

#[derive(Debug)]
struct Inner {
    machine: Machine,
    waiting: HashMap<RequestId, oneshot::Sender<Box<ResponseKind>>>,
}

/// How a connection responds to a request.
#[derive(Debug)]
pub(crate) enum ResponseAction {
    Now(Box<ResponseKind>),
    Later(oneshot::Receiver<Box<ResponseKind>>),
    NoResponse,
    Close,
    /// Send the response after a delay, then close the connection.
    ReplyThenClose(Box<ResponseKind>, Duration),
}

impl Shared {
    pub(crate) fn new(machine: Machine) -> Self {
        let acceptors = Acceptors::new(machine.metadata.brokers.keys().copied());
        let inner = Mutex::new(Inner { machine, waiting: HashMap::new() });
        Self {
            inner,
            timer_wakeup: Notify::new(),
            request_ids: AtomicU64::new(1),
            acceptors,
            faulty: AtomicBool::new(false),
            changes: watch::Sender::new(0),
            stop: Notify::new(),
            since: Instant::now(),
        }
    }

    /// Returns a unique id for a request or a connection.
    pub(crate) fn next_id(&self) -> u64 {
        self.request_ids.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns the limits for a new connection.
    pub(crate) fn limits(&self) -> Limits {
        self.with(|machine| Limits::of(machine.config()))
    }

    /// Handles one request. A panic in the handler closes only this connection, and the state machine keeps any changes
    /// that the handler had already made.
    pub(crate) fn handle(&self, connection: &mut Connection, request: Request) -> ResponseAction {
        let request_id = request.id;
        let mut inner = self.lock();
        let before = inner.machine.deadline();
        let started = inner.machine.times_requests().then(Instant::now);
        let handled = catch_unwind(AssertUnwindSafe(|| inner.machine.handle(now(), &mut *connection, request)));
        if let Some(started) = started {
            connection.spent += u64::try_from(started.elapsed().as_nanos()).unwrap_or(u64::MAX);
        }
        let result = match handled {
            Ok(Outcome::Reply(response)) => ResponseAction::Now(response),
            Ok(Outcome::Parked) => {
                let (sender, receiver) = oneshot::channel();
                inner.waiting.insert(request_id, sender);
                ResponseAction::Later(receiver)
            }
            Ok(Outcome::NoResponse) => ResponseAction::NoResponse,
            Ok(Outcome::Close) => ResponseAction::Close,
            Ok(Outcome::ReplyThenClose { response, after }) => ResponseAction::ReplyThenClose(response, after),
            Err(panic) => {
                tracing::error!(
                    reason = panic_message(&*panic),
                    "the broker panicked while handling a request; the connection is closed"
                );
                ResponseAction::Close
            }
        };
        self.perform_effects(&mut inner, before);
        result
    }

    /// Handles a SASL token without a request header. Returns the response token, or else the delay before the
    /// connection is closed.
    pub(crate) fn raw_token(&self, connection: &mut Connection, token: &[u8]) -> Result<Vec<u8>, Duration> {
        self.with(|machine| sasl::raw_token(machine, connection, now(), token).ok_or(machine.security.failure_delay))
    }

    /// Runs `work` on the state machine outside of a request.
    pub(crate) fn with<T>(&self, work: impl FnOnce(&mut Machine) -> T) -> T {
        let mut inner = self.lock();
        let before = inner.machine.deadline();
        inner.machine.advance_time(now());
        let result = work(&mut inner.machine);
        self.perform_effects(&mut inner, before);
        result
    }

    /// Drops the state and the parked requests of a closed connection.
    pub(crate) fn disconnected(&self, connection: ConnectionId) {
        self.with(|machine| machine.disconnected(connection));
        self.lock().waiting.retain(|_, sender| !sender.is_closed());
    }

    /// Ticks the state machine at each of its deadlines. Never returns.
    pub(crate) async fn run_timer(self: Arc<Self>) {
        loop {
            let ticked = catch_unwind(AssertUnwindSafe(|| self.with(|machine| machine.tick(now()))));
            let deadline = ticked.unwrap_or_else(|panic| {
                tracing::error!(reason = panic_message(&*panic), "the broker panicked in a periodic task");
                Some(now() + PANIC_BACKOFF_MS)
            });
            let wait = deadline.map_or(Duration::from_hours(1), |at| {
                Duration::from_millis(u64::try_from(at - now()).unwrap_or(0).max(1))
            });
            tokio::select! {
                () = tokio::time::sleep(wait) => {}
                () = self.timer_wakeup.notified() => {}
            }
        }
    }

    fn perform_effects(&self, inner: &mut Inner, before: Option<Timestamp>) {
        for effect in inner.machine.take_effects() {
            match effect {
                Effect::Reply(request_id, response) => {
                    if let Some(sender) = inner.waiting.remove(&request_id) {
                        // The send fails if the connection has closed, in which case the response is not needed.
                        drop(sender.send(response));
                    }
                }
                Effect::StopBroker(broker) => self.acceptors.set_open(broker, false),
                Effect::StartBroker(broker) => self.acceptors.set_open(broker, true),
            }
        }
        let after = inner.machine.deadline();
        if after.is_some_and(|after| before.is_none_or(|before| after < before)) {
            self.timer_wakeup.notify_one();
        }
    }

    /// Ignores poisoning, because a panic in one request must not stop the whole cluster.
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no panic message")
}

/// Returns the wall-clock time.
pub(crate) fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
