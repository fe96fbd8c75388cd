//! Shares one memory budget among the prefetch queues of the process.
//!
//! Each partition has its own queue, so that a blocked partition delays no other. librdkafka limits each queue on its
//! own, and counts a response before it is decompressed. Fixed limits would therefore be too small for a few partitions
//! on a distant cluster, or too large for many. So one thread measures the queues, and sets the limits that each
//! client's [`window`] computes.
//!
//! Nothing is paused or discarded, and an empty queue is always fetched. Each partition can therefore have one record
//! batch in its queue, and one in its task, whatever the budget.

mod window;

pub(crate) use window::QUEUED_OVERHEAD;

use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::Statistics;

use super::config::{is_overridden, number};
use crate::librdkafka::{FetchLimit, PartitionQueue, QueueGauge};
use crate::service::{Service, memory_limit};
use window::{Limits, QueueHistory, Resources, Usage, Window};

/// The budget in bytes: 64 MiB, or an eighth of the container's memory limit if that is less.
static BUDGET: LazyLock<usize> = LazyLock::new(|| (memory_limit::bytes().unwrap_or(usize::MAX) / 8).min(64 << 20));
/// The clients that have queues.
static CLIENTS: Mutex<Vec<Arc<Mutex<ClientQueues>>>> = Mutex::new(Vec::new());
static THREAD: LazyLock<Option<Thread>> = LazyLock::new(|| {
    let spawned = thread::Builder::new().name("prefetch".to_owned()).spawn(run);
    let spawned = spawned.inspect_err(|error| tracing::warn!("cannot adapt prefetching, so it may be slow: {error}"));
    spawned.ok().map(|handle| handle.thread().clone())
});

/// How often the queues are measured while records flow, and otherwise.
const BUSY_INTERVAL: Duration = Duration::from_millis(5);
const IDLE_INTERVAL: Duration = Duration::from_millis(250);
/// The round-trip time of a client that has not measured it.
const ASSUMED_ROUND_TRIP: Duration = Duration::from_millis(50);
/// A client has fixed limits if the user sets a property of responses, and a group member also for one of queues.
const RESPONSE_PROPERTIES: [&str; 3] = ["fetch.max.bytes", "fetch.min.bytes", "receive.message.max.bytes"];
const QUEUE_PROPERTIES: [&str; 3] = ["fetch.message.max.bytes", "queued.min.messages", "queued.max.messages.kbytes"];

/// One client's part in the budget. With the default, the client has fixed limits.
#[derive(Default)]
pub(crate) struct Prefetch(Option<Arc<Mutex<ClientQueues>>>);

struct ClientQueues {
    queues: Vec<(Arc<QueueGauge>, QueueHistory)>,
    window: Window,
    /// The client's configured `queued.min.messages` and `fetch.wait.max.ms`, which are never exceeded.
    max_records: usize,
    max_wait_ms: usize,
    has_fixed_wait: bool,
    /// The shortest time that a request has taken.
    round_trip: Option<Duration>,
    /// The recent response time of the slowest broker, without the time that a fetch may wait for records.
    slowest_response: Duration,
}

impl Prefetch {
    /// For a client outside a group. Its configured limits become upper bounds.
    pub(crate) fn within(config: &ClientConfig) -> Self {
        let is_fixed = RESPONSE_PROPERTIES.iter().any(|property| config.get(property).is_some());
        let bounds =
            number(config, "queued.min.messages").zip(number(config, "fetch.wait.max.ms")).filter(|_| !is_fixed);
        Self(bounds.map(|(max_records, max_wait_ms)| {
            Arc::new(Mutex::new(ClientQueues {
                queues: Vec::new(),
                window: Window::new(Instant::now()),
                max_records,
                max_wait_ms,
                has_fixed_wait: false,
                round_trip: None,
                slowest_response: Duration::ZERO,
            }))
        }))
    }

    /// For a group member. Replaces the fixed limits in `config` with upper bounds, unless the user has set one.
    pub(crate) fn for_member(config: &mut ClientConfig, service: &Service) -> Self {
        let is_set = |property: &str| is_overridden(service, property);
        if RESPONSE_PROPERTIES.into_iter().chain(QUEUE_PROPERTIES).any(is_set) {
            return Self::default();
        }
        config
            .set("queued.min.messages", "100000")
            .set("queued.max.messages.kbytes", (*BUDGET / 8000).max(1).to_string())
            // Of the partitions whose next batch exceeds this size, a response includes at most one.
            .set("fetch.message.max.bytes", "2097152");
        let prefetch = Self::within(config);
        prefetch.update(|client| client.has_fixed_wait = is_set("fetch.wait.max.ms"));
        prefetch
    }

    /// Counts a queue of the client until the queue is dropped. Call this before its partition is assigned.
    pub(crate) fn add(&self, queue: &PartitionQueue) {
        let Some(shared) = &self.0 else { return };
        let gauge = queue.gauge();
        THREAD.iter().for_each(|thread| gauge.report_to(thread));
        let mut clients = lock(&CLIENTS);
        let mut client = lock(shared);
        client.queues.push((gauge, QueueHistory::default()));
        if client.queues.len() == 1 {
            client.apply(Limits::INITIAL);
            clients.push(Arc::clone(shared));
        }
    }

    /// Measures the round-trip time by repeating a request, unless it fails.
    pub(crate) fn measure_round_trip<T, E>(&self, request: impl Fn() -> Result<T, E>) {
        for _ in 0..3 {
            let started_at = Instant::now();
            let Ok(_) = request() else { return };
            self.update(|client| client.note_round_trip(started_at.elapsed()));
        }
    }

    /// Notes the response times of the brokers.
    pub(crate) fn note_statistics(&self, statistics: &Statistics) {
        let times = statistics.brokers.values().filter_map(|broker| broker.rtt.as_ref()).filter(|rtt| rtt.cnt > 0);
        let duration = |microseconds: i64| Duration::from_micros(microseconds.unsigned_abs());
        self.update(|client| {
            let mut slowest = Duration::ZERO;
            for time in times {
                client.note_round_trip(duration(time.min));
                slowest = slowest.max(duration(time.min));
            }
            client.slowest_response = slowest.saturating_sub(Duration::from_millis(client.max_wait_ms as u64));
        });
    }

    fn update(&self, change: impl FnOnce(&mut ClientQueues)) {
        if let Some(client) = &self.0 {
            change(&mut lock(client));
        }
    }
}

impl ClientQueues {
    fn note_round_trip(&mut self, time: Duration) {
        self.round_trip = Some(self.round_trip.map_or(time, |shortest| shortest.min(time)));
    }

    /// Reads the queues, and forgets those that were dropped.
    fn measure(&mut self) -> Usage {
        self.queues.retain_mut(|(gauge, history)| {
            let Some(reading) = gauge.read() else { return false };
            history.update(reading, &self.window);
            true
        });
        Usage::of(self.queues.iter().map(|(_, history)| history))
    }

    fn apply(&self, limits: Limits) {
        let Some((gauge, _)) = self.queues.first() else { return };
        gauge.set(FetchLimit::ResponseBytes, limits.response_bytes);
        gauge.set(FetchLimit::QueuedRecords, limits.queued_records.min(self.max_records));
        if !self.has_fixed_wait {
            gauge.set(FetchLimit::WaitMilliseconds, limits.wait_ms.min(self.max_wait_ms));
        }
    }
}

fn run() {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    loop {
        thread::park_timeout(IDLE_INTERVAL);
        adjust(cores);
        thread::sleep(BUSY_INTERVAL);
    }
}

/// Gives each client what the others leave of the budget, and at least an equal share.
fn adjust(cores: usize) {
    let mut clients = lock(&CLIENTS);
    let usages: Vec<Usage> = clients.iter().map(|client| lock(client).measure()).collect();
    let total: usize = usages.iter().map(|usage| usage.bytes).sum();
    for (client, usage) in clients.iter().zip(&usages) {
        let mut client = lock(client);
        let budget = BUDGET.saturating_sub(total - usage.bytes).max(*BUDGET / usages.len());
        let latency = client.round_trip.unwrap_or(ASSUMED_ROUND_TRIP).max(client.slowest_response);
        let limits = client.window.adjust(usage, Resources { budget, latency, cores }, Instant::now());
        client.apply(limits);
    }
    clients.retain(|client| !lock(client).queues.is_empty());
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
